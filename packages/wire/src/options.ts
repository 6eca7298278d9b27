import { nameValue, ParliamentError, quoted } from './errors.js'
import { nearestName } from './user-text.js'

// Checks of what programs hand over, for those that are written without types. Each error names the argument.

export const badRequest = (message: string): ParliamentError => new ParliamentError('BAD_REQUEST', message)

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

/**
 * Refuses a list, what is no object, and an object with a misspelt option, which would be ignored. Fields that resemble
 * no option are let through: a program may hand over an object of its own that has more in it.
 * @param what names the options in the message: `the options of a call`
 * @param names the options that users are likely to write; others need not be in the list
 * @throws ParliamentError BAD_REQUEST
 */
export function checkOptions(what: string, given: unknown, names: readonly string[]): void {
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw badRequest(`The argument with ${what} must be an object, and not ${nameValue(given)}.`)
  for (const name of Object.keys(given)) {
    if (names.includes(name) || (name.length < MISSPELT_LETTERS && !(name.toLowerCase() in OTHER_NAMES))) continue
    if (harmless.get(names)?.has(name)) continue
    const meant = optionMeant(name, names)
    if (meant === null) noteHarmless(name, names)
    if (meant !== null && !(meant in given)) throw badRequest(`"${name}" is not among ${what}: write ${meant}.`)
  }
}

/** Fields that resemble none of these options. To find that out again would cost more than the rest of a call. */
const harmless = new WeakMap<readonly string[], Set<string>>()
/** The names of fields may come from data. */
const HARMLESS_MAX = 64

function noteHarmless(name: string, names: readonly string[]): void {
  const noted = harmless.get(names) ?? new Set()
  if (noted.size < HARMLESS_MAX) harmless.set(names, noted.add(name))
}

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
      `${call} cannot take ${quoted(name)}, which reads as a condition. Use cas, with "if", "ifVersion" or "ifAbsent" beside "to", or the list "if" of transact.`,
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
