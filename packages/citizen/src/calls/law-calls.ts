import {
  asPlainJson,
  type GetAnswer,
  isRefusal,
  KEY_BYTES_MAX,
  KEY_TTL_MS_MAX,
  type Answer as LawAnswer,
  type Refusal,
  STEP_NAMES,
  VALUE_BYTES_MAX,
} from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import {
  badRequest,
  checkMs,
  checkOptions,
  isThenable,
  limitInRefusal,
  type NamedLimit,
  nameValue,
  type Outcome,
  ParliamentError,
  reasonOfRefusal,
  says,
  utf8,
} from '@paxon/wire'
import { BODY_BYTES_MAX } from '../defaults-and-limits.js'
import type { CallOptions, InquiryOptions } from '../options.js'
import type { Times } from '../scaled-timeouts.js'
import type { Answer, Numbered } from './call.js'

// How the calls of a citizen become decrees and questions of the key-value law, and its answers become results.

/** What the calls in other files use of a citizen. Both reject like every call, also when `build` or `read` throws. */
export interface LawCalls {
  readonly clock: Clock
  petition<T>(
    build: () => Uint8Array,
    options: CallOptions | undefined,
    read: (answer: Answer) => T,
    numbered?: Numbered,
  ): Promise<T>
  inquiry<T>(build: () => Uint8Array, options: InquiryOptions | undefined, read: (answer: Answer) => T): Promise<T>
  /** The deadline of a call that was given this one, for calls that ask several times. */
  deadlineMs(given: number | undefined): number
  times(): Times
  /** The last refusal by the limit of the account, if that has held up writes after this time of the clock. */
  limitSince(time: number): ParliamentError | null
  /** Aborts when the citizen leaves its present parliament for another one, as `followRestore` allows. */
  parliamentSignal(): AbortSignal
}

/** What a key has. In TypeScript, a check of one of the two for null also holds for the other. */
export type Stored<Value = string> =
  | {
      readonly value: Value
      /** The number of the decree that wrote the value, for `cas` with `ifVersion`. */
      readonly version: number
      /** What is left of its time to live, if it has one, ms. It may be a minute too much. */
      readonly ttlMs?: number
    }
  /** The key does not exist. */
  | { readonly value: null; readonly version: null; readonly ttlMs?: never }

/** The law gives a value and its version together, or neither. */
export function storedIn({ value, version, ttlMs }: GetAnswer): Stored {
  if (value === null || version === null) return { value: null, version: null }
  return ttlMs === undefined ? { value, version } : { value, version, ttlMs }
}

/** Checks the time to live of a key. @throws ParliamentError BAD_REQUEST */
export function keyTtlFrom(name: string, ttlMs: unknown): number {
  // A part of a millisecond, as from a division, makes the key live a little longer.
  return Math.ceil(checkMs(name, ttlMs, KEY_TTL_MS_MAX))
}

/** Checks what is added to a counter. @throws ParliamentError BAD_REQUEST */
export function stepFrom(name: string, by: unknown): number {
  if (typeof by === 'number' && Number.isSafeInteger(by)) return by
  throw badRequest(`${name} is ${nameValue(by)}, and must be a whole number, such as 1 or -5, up to 2^53 - 1.`)
}

/**
 * Encodes a call for the key-value law. Its functions throw RangeErrors, which become errors of this library.
 * @param texts those of the call, by the names of its arguments
 * @throws ParliamentError TOO_LARGE, BAD_REQUEST; nothing was sent
 */
export function encode(build: () => Uint8Array, texts: Readonly<Record<string, string>>): Uint8Array {
  for (const name in texts) checkText(name, texts[name])
  try {
    const body = build()
    if (body.length <= BODY_BYTES_MAX) return body
    // JSON is a few bytes shorter if nothing in it needs an escape.
    const json = asPlainJson(body)
    if (json.length <= BODY_BYTES_MAX) return json
    const why = `The keys and values of one write may take ${BODY_BYTES_MAX} bytes together, and these take ${body.length}.`
    throw new ParliamentError('TOO_LARGE', why)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    const isTooLarge = Object.entries(texts).some(([name, text]) =>
      exceeds(text, isKeyName(name) ? KEY_BYTES_MAX : VALUE_BYTES_MAX),
    )
    throw new ParliamentError(isTooLarge ? 'TOO_LARGE' : 'BAD_REQUEST', `${error.message}.`, 'none', { cause: error })
  }
}

/**
 * A value may have half of a character of two code units, as JSON can write it. In the name of a key or lock it is
 * refused: the name would have no UTF-8, so the command line could not write it, and would print different ones alike.
 * @throws ParliamentError BAD_REQUEST
 */
export function checkText(name: string, text: unknown, isOfKeys = false): asserts text is string {
  if (typeof text !== 'string') {
    const advice = (name === 'value' || name === 'to') && !isThenable(text) ? ' For other values use json().' : ''
    throw badRequest(`${name} is ${nameValue(text)}: it must be a string.${advice}`)
  }
  // Browsers from before 2023 do not have the method.
  if ((text as { readonly isWellFormed?: () => boolean }).isWellFormed?.() === false && (isOfKeys || isKeyName(name)))
    throw badRequest(`${name} has half of a character (a lone surrogate): cut texts between whole characters.`)
}

/**
 * Checks an object that says which keys are meant. Nothing else may be in it: without a misspelt `prefix` it would mean
 * all keys, or one key where several were meant.
 * @param what names the object in the message: `the range of keys`
 * @throws ParliamentError BAD_REQUEST, TOO_LARGE
 */
export function checkKeys(what: string, given: object, names: readonly string[]): void {
  checkOptions(what, given, names)
  for (const [name, text] of Object.entries(given)) {
    if (text === undefined) continue
    if (!names.includes(name))
      throw badRequest(`The argument with ${what} has "${name}", and may only have ${names.join(', ')}.`)
    checkText(name, text, true)
    if (exceeds(text, KEY_BYTES_MAX))
      throw new ParliamentError('TOO_LARGE', `${name} has more than ${KEY_BYTES_MAX} bytes of UTF-8.`)
  }
}

/** Whether an argument of this name, or such a field of a transaction, is the name of a key or a lock. */
const isKeyName = (name: string): boolean => KEY_NAMES.has(name.slice(name.lastIndexOf('.') + 1))
const KEY_NAMES = new Set(['key', 'name', 'held', ...STEP_NAMES])

const exceeds = (text: string, bytesMax: number): boolean => utf8(text).length > bytesMax

/** The value looks right to a person if the cause is invisible, so the advice names it. */
const COUNTER_ADVICE =
  ' If it looks like one, it has a line end, as from echo or a file, or a space, a byte order mark, quotation marks, a plus or a leading zero: write it again without that.'

/**
 * Decodes an answer of the key-value law.
 * @param outcome that of the call if its answer cannot be read
 * @throws ParliamentError REFUSED_BY_LAW; BAD_REQUEST when the parliament has another law, or an older release of it
 */
export function decode<T extends LawAnswer>(
  read: (bytes: Uint8Array) => T | Refusal,
  bytes: Uint8Array,
  outcome: Outcome,
): Exclude<T, Refusal> {
  const answer = readOrExplain(read, bytes, outcome)
  if (isRefusal(answer)) throw errorOfRefusal(answer.refused)
  return answer as Exclude<T, Refusal>
}

/** The memory limits for which the law has refused writes. */
export const limitsOfErrors = new WeakMap<ParliamentError, NamedLimit | null>()

function errorOfRefusal(refusal: string): ParliamentError {
  if (says('unknown-call', refusal))
    return badRequest(
      'This needs a higher feature level, and a priest runs an older release: upgrade all priests, which "parliament status" shows.',
    )
  const reason = reasonOfRefusal(refusal)
  const message = `The law refused it: ${refusal}.${reason === 'not-a-counter' ? COUNTER_ADVICE : ''}`
  const code = says('lease-ended', refusal) ? 'LEASE_ENDED' : 'REFUSED_BY_LAW'
  const error = new ParliamentError(code, message, 'none', { reason })
  limitsOfErrors.set(error, limitInRefusal(refusal))
  return error
}

function readOrExplain<T>(read: (bytes: Uint8Array) => T, bytes: Uint8Array, outcome: Outcome): T {
  try {
    return read(bytes)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    const message =
      'This parliament keeps a law of its own, not key-value: use propose() and inquire(), or the commands "decree propose" and "inquire --raw".'
    throw new ParliamentError('BAD_REQUEST', message, outcome, { cause: error })
  }
}
