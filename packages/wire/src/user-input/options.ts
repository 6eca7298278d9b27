import { type ErrorReason, isThenable, nameValue, ParliamentError, quoted } from '../error-codes.ts'
import { nearestName } from './spelling.ts'

// Run-time checks of API arguments, for callers without type checking. Each error names the argument.

export const badRequest = (message: string, reason?: ErrorReason): ParliamentError =>
  new ParliamentError('BAD_REQUEST', message, 'none', { reason })

/** Lists all options of a call; the type ensures that none is missing. */
export type OptionNames<Options = Record<string, unknown>> = Readonly<Record<keyof Options, true>>

/** Returns the names of all fields of `example`, such as an object with defaults. */
export const namesOf = (example: object): OptionNames =>
  Object.fromEntries(Object.keys(example).map((name) => [name, true]))

/** Returns what to do in place of a refused option, as a sentence; undefined if there is nothing special to say. */
export type OptionAdvice = (name: string, value: unknown) => string | undefined

/**
 * Refuses each option that `call` does not have. If it were ignored, as `dryRun` or `ifAbsent` would be, the call would
 * succeed at something that its caller did not want.
 * @param call names the call in messages: `cas`, `a Priest`
 * @throws ParliamentError BAD_REQUEST
 */
export const checkOptionsOf = (call: string, given: unknown, names: OptionNames, advice?: OptionAdvice): void =>
  checkFields(`the options of ${call}`, given, names, advice)

/**
 * Checks that `given` is an object with no fields but `names`. A field whose value is `undefined` counts as absent. The
 * error shows no value, since one may be a secret.
 * @param what names the argument in messages: `the range of keys`
 * @throws ParliamentError BAD_REQUEST
 */
export function checkFields(what: string, given: unknown, names: OptionNames, advice?: OptionAdvice): void {
  // A promise, a `Map` and a signal have no fields of their own, and would look like `{}`. So a write with a lock that
  // was not awaited would go ahead without the lock's protection.
  if (typeof given !== 'object' || given === null || Symbol.iterator in given || isThenable(given))
    throw badRequest(`The argument with ${what} must be an object, and not ${nameValue(given)}.`)
  if ('throwIfAborted' in given) throw badRequest(`The argument with ${what} is a signal: write { signal }.`)
  for (const name of Object.keys(given)) {
    if (Object.hasOwn(names, name)) continue
    const value: unknown = Reflect.get(given, name)
    if (value === undefined) continue
    throw badRequest(`${quoted(name)} is not among ${what}. ${advice?.(name, value) ?? suggestionFor(name, names)}`)
  }
}

/** Suggests the option that `name` misspells, as `deadlineMS`, `deadline` or `levl` do, or else lists all. */
function suggestionFor(name: string, names: OptionNames): string {
  const known = new Map(Object.keys(names).map((each) => [each.toLowerCase(), each]))
  const nearest = known.get(nearestName(name.toLowerCase(), [...known.keys()]) ?? '')
  const all = known.size === 0 ? 'Leave it out.' : `Allowed: ${[...known.values()].join(', ')}.`
  return nearest === undefined ? all : `Did you mean ${nearest}?`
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
