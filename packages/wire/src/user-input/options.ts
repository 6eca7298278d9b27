import { type ErrorReason, isThenable, nameValue, ParliamentError, quoted } from '../error-codes.ts'
import { nearestName } from './spelling.ts'

// Run-time checks of API arguments, for callers without type checking. Each error names the argument.

export const badRequest = (message: string, reason?: ErrorReason): ParliamentError =>
  new ParliamentError('BAD_REQUEST', message, 'none', { reason })

/**
 * Lists all options of a call; the type ensures that none is missing. A field that closely resembles an option is
 * rejected as a typo, unless that option is marked `rare`. For example, marking `clock` as rare lets a caller pass its
 * own field `lock`.
 */
export type OptionNames<Options = Record<string, unknown>> = Readonly<Record<keyof Options, true | 'rare'>>

export interface OptionRules {
  /** Names the argument in errors. Default: `the options of CALL`. */
  readonly what?: string
  /** Advice for the warning, keyed by the name of the ignored field. */
  readonly advice?: ReadonlyMap<string, string>
  /**
   * Rejects unknown fields that look like write conditions. Set it for store calls; elsewhere a field like `version` is
   * harmless.
   */
  readonly refusesConditions?: boolean
}

/** Creates the option checks that emit warnings. This package does no I/O, so `messenger` supplies `warn`. */
export function optionChecks(warn: (code: string, message: string) => void) {
  const warned = new Set<string>()

  /**
   * Validates a call's options. Rejects non-objects and misspelt options. Other unknown fields only cause a warning,
   * since a caller may pass its own object with extra fields.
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

/**
 * Whether `given` can be an options object. A promise cannot: a lock passed without `await` would look like empty
 * options, and the write would go ahead without the lock's protection.
 */
const isObject = (given: unknown): given is object =>
  typeof given === 'object' && given !== null && !Array.isArray(given) && !isThenable(given)

/** Caps the caches of field names, since the names may come from data. */
const REMEMBERED_MAX = 1_000
/** Caches fields known to resemble no option, since the spelling check costs more than the rest of a call. */
const harmless = new Set<string>()

/**
 * Rejects non-objects and misspelt option names. Other unknown fields are left for the caller to handle.
 *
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

/** Maps other libraries' option names, in lower case, to ours. */
const OTHER_NAMES: Readonly<Record<string, string>> = {
  timeout: 'deadlineMs',
  timeoutms: 'deadlineMs',
  ttl: 'ttlMs',
  wait: 'waitMs',
  ifavailable: 'waitMs',
  // Maps to itself, so that `release` is not taken for a misspelt `lease`.
  release: 'release',
}

/** Shorter names resemble too many options, so they are checked only if they are in `OTHER_NAMES`. */
const MISSPELT_LETTERS = 4

/** Returns the option that `name` misspells (as `deadlineMS`, `deadline` or `levl` do), or null. */
function optionMeant(name: string, names: readonly string[]): string | null {
  const letters = name.toLowerCase().replace(/[^a-z]/g, '')
  const known = new Map(names.map((each) => [each.toLowerCase(), each]))
  const nearest = OTHER_NAMES[letters] ?? known.get(nearestName(letters, [...known.keys()]) ?? '')
  return nearest !== undefined && names.includes(nearest) ? nearest : null
}

/** Names for write conditions in this store and others, in lower case and without separators. */
const CONDITION_NAMES = [
  /^(?:if|onlyif|onlywhen|unless|prev(?!iew|ent)|expect|(?:pre)?cond|compare|must|fenc(?:e|ing))/,
  /^(?:nx|xx|gt|lt|cas|is|when|where|held|match|checks?|guard|(?:not)?exists?|absent|(?:create|insert|update)only)$/,
  /^(?:old|last|current|base|match|mod|modify|create)?(?:version|versionstamp|rev|revision|etag)$/,
  /^(?:old|last|current)value$|^(?:modify|cas)index$|if(?:not)?(?:absent|present|missing|exists?|match|unchanged)$/,
]

/**
 * Rejects an unknown option that looks like a write condition. Ignoring it would overwrite or delete what the caller
 * meant to protect.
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
 * Validates a duration in ms. A numeric string is rejected, since adding it to a time would concatenate.
 * @throws ParliamentError BAD_REQUEST
 */
export function checkMs(name: string, given: unknown, most: number): number {
  if (typeof given === 'number' && given > 0 && given <= most) return given
  const advice = typeof given === 'string' ? ': make it a number, as with Number(text)' : ''
  throw badRequest(`${name} is ${nameValue(given)}, and must be a number above 0, up to ${most}${advice}.`)
}

/** Like `Partial`, but a field may also be explicitly `undefined`, such as an unset environment variable. */
export type Optional<T> = { readonly [Name in keyof T]?: T[Name] | undefined }

/** Omits `undefined` fields, which would overwrite defaults when spread over them. */
export const definedOf = <T extends object>(given: T | undefined) =>
  Object.fromEntries(Object.entries(given ?? {}).filter(([, value]) => value !== undefined)) as {
    readonly [Name in keyof T]?: Exclude<T[Name], undefined>
  }
