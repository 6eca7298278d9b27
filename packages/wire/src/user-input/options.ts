import { type ErrorReason, isThenable, nameValue, ParliamentError, quoted } from '../error-codes.js'
import { nearestName } from './spelling.js'

// Checks of what programs hand over, for those that are written without types. Each error names the argument.

export const badRequest = (message: string, reason?: ErrorReason): ParliamentError =>
  new ParliamentError('BAD_REQUEST', message, 'none', { reason })

/**
 * The table of a call's options. The type sees to it that none is left out. A misspelling of an option is refused,
 * unless the option is `rare`: a program's own `lock` is no misspelt `clock`.
 */
export type OptionNames<Options = Record<string, unknown>> = Readonly<Record<keyof Options, true | 'rare'>>

export interface OptionRules {
  /** Names the argument in errors. Default: `the options of CALL`. */
  readonly what?: string
  /** What the warning advises, by the name of the ignored field. */
  readonly advice?: ReadonlyMap<string, string>
  /** Set it for calls on the store. Elsewhere a field such as `version` is harmless. */
  readonly refusesConditions?: boolean
}

/** Makes the checks that warn. This package does no I/O, so `messenger` gives it the platform's way to do that. */
export function optionChecks(warn: (code: string, message: string) => void) {
  const warned = new Set<string>()

  /**
   * The one check of a call's options. It refuses what is no object, and misspelt options. Other fields only cause a
   * warning, since a program may hand over an object of its own that has more in it.
   * @param call names the call in messages: `cas`, `a Priest`
   * @throws ParliamentError BAD_REQUEST
   */
  function checkOptionsOf(call: string, given: unknown, names: OptionNames, rules: OptionRules = {}): void {
    if (isObject(given) && Object.keys(given).every((name) => Object.hasOwn(names, name))) return
    const common = Object.keys(names).filter((name) => names[name] === true)
    checkOptions(rules.what ?? `the options of ${call}`, given, common)
    if (rules.refusesConditions)
      for (const [name, value] of Object.entries(given))
        if (!Object.hasOwn(names, name)) refuseCondition(call, name, value)
    warnOfIgnored(call, given, names, rules.advice)
  }

  /** Warns once for each call and unknown field, and never throws. It shows no values, since one may be a secret. */
  function warnOfIgnored(call: string, given: unknown, names: OptionNames, advice?: OptionRules['advice']): void {
    const ignored: string[] = []
    for (const name of isObject(given) ? Object.keys(given) : []) {
      const field = `${call} ${name}`
      if (Object.hasOwn(names, name) || Reflect.get(Object(given), name) === undefined) continue
      if (warned.has(field) || warned.size >= REMEMBERED_MAX) continue
      warned.add(field)
      ignored.push(name)
    }
    if (ignored.length === 0) return
    const options = `Its options are ${Object.keys(names).join(', ') || 'none'}.`
    const what = new Set(ignored.map((name) => advice?.get(name) ?? options))
    warn(
      'PAXON_IGNORED_OPTION',
      `${call} ignores ${ignored.map((name) => quoted(name)).join(', ')}. ${[...what].join(' ')}`,
    )
  }

  return { checkOptionsOf, warnOfIgnored }
}

/** A promise has no fields, so a lock that was not awaited would pass for empty options, and fence nothing. */
const isObject = (given: unknown): given is object =>
  typeof given === 'object' && given !== null && !Array.isArray(given) && !isThenable(given)

/** The most fields that are remembered, since their names may come from data. */
const REMEMBERED_MAX = 1_000
/** Fields that resemble no option. To find that out again would cost more than the rest of a call. */
const harmless = new Set<string>()

/**
 * Refuses what is no object, and misspelt names. Use it alone where the caller refuses other fields by itself.
 * @param what names the argument in messages: `the range of keys`
 * @throws ParliamentError BAD_REQUEST
 */
export function checkOptions(what: string, given: unknown, names: readonly string[]): asserts given is object {
  if (!isObject(given)) throw badRequest(`The argument with ${what} must be an object, and not ${nameValue(given)}.`)
  for (const name of Object.keys(given)) {
    if (names.includes(name) || (name.length < MISSPELT_LETTERS && !(name.toLowerCase() in OTHER_NAMES))) continue
    const field = `${names} ${name}`
    if (harmless.has(field)) continue
    const meant = optionMeant(name, names)
    if (meant === null && harmless.size < REMEMBERED_MAX) harmless.add(field)
    if (meant === null || meant in given) continue
    const advice = meant === 'deadlineMs' && names.includes('waitMs') ? TIMES_OF_LOCK : meant
    throw badRequest(`"${name}" is not among ${what}: write ${advice}.`)
  }
}

const TIMES_OF_LOCK = 'waitMs to limit the wait for the lock, since deadlineMs limits only each request'

/** Names that other libraries have for an option, in small letters. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  timeout: 'deadlineMs',
  timeoutms: 'deadlineMs',
  ttl: 'ttlMs',
  wait: 'waitMs',
  ifavailable: 'waitMs',
  // A word of its own, and no misspelt `lease`.
  release: 'release',
}

/** A shorter name resembles too many others, unless it is one of those above. */
const MISSPELT_LETTERS = 4

/** The option that a name is a misspelling of: `deadlineMS`, `deadline`, `levl`. */
function optionMeant(name: string, names: readonly string[]): string | null {
  const letters = name.toLowerCase().replace(/[^a-z]/g, '')
  const known = new Map(names.map((each) => [each.toLowerCase(), each]))
  const nearest = OTHER_NAMES[letters] ?? known.get(nearestName(letters, [...known.keys()]) ?? '')
  return nearest !== undefined && names.includes(nearest) ? nearest : null
}

/** How this store and others name conditions, in small letters and without separators. */
const CONDITION_NAMES = [
  /^(?:if|onlyif|onlywhen|unless|prev(?!iew|ent)|expect|(?:pre)?cond|compare|must|fenc(?:e|ing))/,
  /^(?:nx|xx|gt|lt|cas|is|when|where|held|match|checks?|guard|(?:not)?exists?|absent|(?:create|insert|update)only)$/,
  /^(?:old|last|current|base|match|mod|modify|create)?(?:version|versionstamp|rev|revision|etag)$/,
  /^(?:old|last|current)value$|^(?:modify|cas)index$|if(?:not)?(?:absent|present|missing|exists?|match|unchanged)$/,
]

/**
 * Refuses a field that a call does not know, if it reads as a condition. Ignoring it would overwrite or delete what the
 * caller meant to protect.
 * @throws ParliamentError BAD_REQUEST
 */
export function refuseCondition(call: string, name: string, value: unknown): void {
  if (value === undefined) return
  const letters = name.toLowerCase().replace(/[^a-z]/g, '')
  const isCondition =
    CONDITION_NAMES.some((pattern) => pattern.test(letters)) ||
    (value === false && /overwrite$|^(?:replace|upsert|create)$/.test(letters)) ||
    (typeof value === 'string' && /^[nx]x$/i.test(value))
  if (isCondition)
    throw badRequest(
      `${call} cannot take ${quoted(name)}, which reads as a condition. Use cas, with "if", "ifVersion" or "ifAbsent" beside "to", or the list "if" of transact. To fence a write, give { lock }.`,
    )
}

/**
 * Checks a time in ms. A text is refused, although JavaScript would compare it like a number: added to another time it
 * gives a wrong one.
 * @throws ParliamentError BAD_REQUEST
 */
export function checkMs(name: string, given: unknown, most: number): number {
  if (typeof given === 'number' && given > 0 && given <= most) return given
  const advice = typeof given === 'string' ? ': make it a number, as with Number(text)' : ''
  throw badRequest(`${name} is ${nameValue(given)}, and must be a number above 0, up to ${most}${advice}.`)
}

/** Like `Partial`, but a field may also be given as `undefined`, such as a variable of the environment that is not set. */
export type Optional<T> = { readonly [Name in keyof T]?: T[Name] | undefined }

/** Leaves out the fields that are `undefined`: spread over defaults, they would replace these. */
export const definedOf = <T extends object>(given: T | undefined) =>
  Object.fromEntries(Object.entries(given ?? {}).filter(([, value]) => value !== undefined)) as {
    readonly [Name in keyof T]?: Exclude<T[Name], undefined>
  }
