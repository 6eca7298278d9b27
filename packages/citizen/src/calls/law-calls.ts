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
  checkFields,
  checkMs,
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
import { BODY_BYTES_MAX } from '../defaults-and-limits.ts'
import type { CallOptions, InquiryOptions } from '../options.ts'
import type { Eras } from '../premises.ts'
import type { Times } from '../scaled-timeouts.ts'
import type { Answer, KeyWrite, Numbered, StateCopy } from './call.ts'

// Encodes a citizen's calls for the key-value law, and decodes its answers.

/**
 * The part of a citizen through which other modules make calls. If `build` or `read` throws, `petition` and `inquiry`
 * reject.
 */
export interface LawCalls {
  readonly clock: Clock
  /** @param writes filled by `build`; the petition overtakes no earlier one that has given one of those keys */
  petition<T>(
    build: () => Uint8Array,
    options: CallOptions | undefined,
    read: (answer: Answer) => T,
    numbered?: Numbered,
    writes?: readonly KeyWrite[],
  ): Promise<T>
  inquiry<T>(build: () => Uint8Array, options: InquiryOptions | undefined, read: (answer: Answer) => T): Promise<T>
  /** Returns `given`, validated, or the default deadline. For operations that make several requests. */
  deadlineMs(given: number | undefined): number
  times(): Times
  /** If the account's rate limit has delayed any write since `time`, returns its latest refusal; otherwise null. */
  limitSince(time: number): ParliamentError | null
  /** If an outage has taken most of the time since `time`, returns its cause; otherwise null. */
  outageSince(time: number): ParliamentError | null
  /** The present eras, which end when the citizen switches to another parliament, as `followRestore` allows. */
  eras(): Eras
  /** The feature level of the parliament's store. Until a priest has reported it, `assumed`: by default the latest. */
  storeLevel(assumed?: number): number
}

/** A key's value and version. In TypeScript, checking either one for null narrows both. */
export type Stored<Value = string> =
  | {
      readonly value: Value
      /** The number of the decree that wrote the value, for `cas` with `ifVersion`. */
      readonly version: number
      /** The key's remaining time to live in ms, if it has one. It may be overstated by up to a minute. */
      readonly ttlMs?: number
    }
  /** The key does not exist. */
  | { readonly value: null; readonly version: null; readonly ttlMs?: never }

/** Converts a `get` answer to `Stored`. The law returns both value and version, or neither. */
export function storedIn({ value, version, ttlMs }: Omit<GetAnswer, 'lease'>): Stored {
  if (value === null || version === null) return { value: null, version: null }
  return ttlMs === undefined ? { value, version } : { value, version, ttlMs }
}

/** Checks the time to live of a key. @throws ParliamentError BAD_REQUEST */
export function keyTtlFrom(name: string, ttlMs: unknown): number {
  // Round up, so that a fractional TTL never expires the key early.
  return Math.ceil(checkMs(name, ttlMs, KEY_TTL_MS_MAX))
}

/** Validates a counter's increment or bound. @throws ParliamentError BAD_REQUEST */
export function stepFrom(name: string, by: unknown): number {
  if (typeof by === 'number' && Number.isSafeInteger(by)) return by
  throw badRequest(`${name} is ${nameValue(by)}, and must be a whole number, such as 1 or -5, up to 2^53 - 1.`)
}

/**
 * Encodes a call for the key-value law, converting a RangeError from `build` to a ParliamentError.
 * @param texts the call's string arguments, by name
 * @throws ParliamentError TOO_LARGE, BAD_REQUEST; nothing was sent
 */
export function encode(build: () => Uint8Array, texts: Readonly<Record<string, string>>): Uint8Array {
  for (const name in texts) checkText(name, texts[name])
  try {
    const body = build()
    if (body.length <= BODY_BYTES_MAX) return body
    // The body is too large in the compact encoding. Try plain JSON, which is a few bytes shorter when nothing needs
    // escaping.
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
 * Checks that `text` is a string. Keys and lock names must also contain no lone surrogates (halves of a UTF-16 pair).
 * Those have no UTF-8 form, so the CLI could neither accept nor print such a name correctly. Values may contain them,
 * since JSON can escape them.
 * @throws ParliamentError BAD_REQUEST
 */
export function checkText(name: string, text: unknown, isOfKeys = false): asserts text is string {
  if (typeof text !== 'string') {
    const advice = (name === 'value' || name === 'to') && !isThenable(text) ? ' For other values use json().' : ''
    throw badRequest(`${name} is ${nameValue(text)}: it must be a string.${advice}`)
  }
  if (!text.isWellFormed() && (isOfKeys || isKeyName(name)))
    throw badRequest(`${name} has half of a character (a lone surrogate): cut texts between whole characters.`)
}

/**
 * Validates an object that selects keys, such as `{ prefix: 'a/' }`. Unknown fields are rejected. If a misspelt
 * `prefix` were ignored, the call could select all keys.
 * @param what names the object in error messages, e.g. `the range of keys`
 * @throws ParliamentError BAD_REQUEST, TOO_LARGE
 */
export function checkKeys(what: string, given: object, names: readonly string[]): void {
  checkFields(what, given, Object.fromEntries(names.map((name) => [name, true])))
  for (const [name, text] of Object.entries(given)) {
    if (text === undefined) continue
    checkText(name, text, true)
    if (exceeds(text, KEY_BYTES_MAX))
      throw new ParliamentError('TOO_LARGE', `${name} has more than ${KEY_BYTES_MAX} bytes of UTF-8.`)
  }
}

/** Whether the argument or transaction field called `name` holds a key or a lock name. */
const isKeyName = (name: string): boolean => KEY_NAMES.has(name.slice(name.lastIndexOf('.') + 1))
const KEY_NAMES = new Set(['key', 'name', 'held', ...STEP_NAMES])

const exceeds = (text: string, bytesMax: number): boolean => utf8(text).length > bytesMax

/** Lists the easily overlooked reasons why a value that looks like a number is not a valid counter. */
const COUNTER_ADVICE =
  ' If it looks like one, it has a line end, as from echo or a file, or a space, a byte order mark, quotation marks, a plus or a leading zero: write it again without that.'

/**
 * Decodes an answer of the key-value law.
 * @param outcome the outcome to report if the answer cannot be decoded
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

/** Maps the error of a refused write to the memory limit that caused it, if any. */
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

/**
 * Requests a page. For the first page `copy` is null, which makes the priest keep a snapshot. For later pages, `copy`
 * identifies that snapshot.
 */
export type ListInquiry = <T>(
  build: () => Uint8Array,
  options: InquiryOptions,
  copy: StateCopy | null,
  read: (answer: Answer) => T,
) => Promise<T>
