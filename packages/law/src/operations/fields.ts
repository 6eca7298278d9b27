import { fillIn, isAttachedForm, jsonPartOf } from '../attached-texts.ts'
import { decodeUtf8, isCostlyJson, SHORT_JSON_BYTES, utf8Length } from '../encoding.ts'
import { ATTACHED_LEVEL, LATEST_LEVEL, LONG_TRANSACTIONS_LEVEL, TRANSACTIONS_LEVEL } from '../feature-level.ts'
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts'
import { encodeJson, readPlainJson } from '../plain-json.ts'

/**
 * Helpers that validate the JSON of operations, questions and answers.
 *
 * A refusal's message is part of the law's answer, which must be the same on every priest forever. So the messages are
 * fixed in this folder, and never taken from the JavaScript engine, whose messages differ between versions.
 */

/** Why the law refuses an operation or a question, as a sentence. */
export type Reason = string

/** An unvalidated JSON object with the field names of T. Each field may be missing or have any type. */
export type Fields<T> = Readonly<Partial<Record<T extends unknown ? keyof T : never, unknown>>>

export const BAD_KEY = `the key is not a string of 1 to ${KEY_BYTES_MAX} bytes in UTF-8`
export const BAD_VALUE = `a value is not a string of up to ${VALUE_BYTES_MAX} bytes in UTF-8`

export const BAD_LEASE = 'a lease is a whole number from 1'

export const isKey = (key: unknown): key is string =>
  typeof key === 'string' && key.length > 0 && fits(key, KEY_BYTES_MAX)

export const isValue = (value: unknown): value is string => typeof value === 'string' && fits(value, VALUE_BYTES_MAX)

export const isWhole = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0

/** Whether the value is a valid decree number. Versions, lease ids and lock tokens are all decree numbers. */
export const isVersion = (version: unknown): version is number => Number.isSafeInteger(version) && Number(version) >= 1

/**
 * Whether `text` has at most `bytesMax` bytes in UTF-8. A code unit takes one to three, so most strings need no count.
 */
export const fits = (text: string, bytesMax: number): boolean =>
  3 * text.length <= bytesMax || (text.length <= bytesMax && utf8Length(text) <= bytesMax)

/**
 * Parses a JSON object, whose long strings may follow it as raw bytes (attached-texts.ts). Returns null if the bytes
 * are not one.
 */
export function decodeFields<T>(bytes: Uint8Array): Fields<T> | null {
  const json = jsonPartOf(bytes)
  const fields = fieldsOf<T>(readPlainJson(json)) ?? parsed<T>(decodeUtf8(json) ?? '')
  return fields === null || json === bytes || fillIn(fields, bytes, json.length) ? fields : null
}

/**
 * Like {@link decodeFields}, for untrusted bytes. Refuses JSON that is too expensive to parse.
 * @param what the start of the refusal's message
 */
export function decodeUnlessCostly<T>(bytes: Uint8Array, level: number, what: string): Fields<T> | Reason {
  if (level < ATTACHED_LEVEL || !isAttachedForm(bytes)) return parseUnlessCostly(bytes, level, what)
  const json = jsonPartOf(bytes)
  const fields = parseUnlessCostly<T>(json, level, what)
  if (typeof fields === 'string' || fillIn(fields, bytes, json.length)) return fields
  return `${what}: its attached texts are not UTF-8, or do not fit their lengths and places`
}

/**
 * Converts a request whose long strings follow the JSON as raw bytes into plain JSON, for a law that accepts only that.
 * Malformed bytes are returned unchanged, for the law to refuse.
 */
export function asPlainJson(bytes: Uint8Array): Uint8Array {
  const json = jsonPartOf(bytes)
  if (json.length >= bytes.length - 1) return json.length > 0 ? json : bytes
  const fields = decodeUnlessCostly(bytes, LATEST_LEVEL, '')
  return typeof fields === 'string' ? bytes : encodeJson(fields)
}

function parseUnlessCostly<T>(bytes: Uint8Array, level: number, what: string): Fields<T> | Reason {
  const plain = fieldsOf<T>(readPlainJson(bytes))
  if (plain !== null) return plain
  const text = decodeUtf8(bytes) ?? ''
  // Limit the number of JSON values, so that parsing cannot block the priest. Below TRANSACTIONS_LEVEL a valid request
  // has at most 4, so the limit can be low. From there on it is eight for each step of the longest transaction.
  const valuesMax = level < TRANSACTIONS_LEVEL ? 16 : level < LONG_TRANSACTIONS_LEVEL ? 1_024 : 16_384
  if (!isCostlyJson(bytes, valuesMax, text)) return parsed(text) ?? 'not a JSON object in UTF-8'
  return `${what}: its JSON is over ${SHORT_JSON_BYTES} bytes long and has more than ${valuesMax} values`
}

function parsed<T>(text: string): Fields<T> | null {
  try {
    return fieldsOf(JSON.parse(text))
  } catch {
    return null
  }
}

/** Returns `json` if it is an object, and otherwise null. */
export const fieldsOf = <T>(json: unknown): Fields<T> | null =>
  typeof json === 'object' && json !== null ? (json as Fields<T>) : null

/** Whether `bytes` begins with `start`. */
export function startsWith(bytes: Uint8Array, start: Uint8Array): boolean {
  for (let i = 0; i < start.length; i++) if (bytes[i] !== start[i]) return false
  return true
}

/** Encodes a validator's result. @throws RangeError if that is a refusal's reason instead of an object */
export function encodeChecked(json: object | Reason, encode: (json: object) => Uint8Array = encodeJson): Uint8Array {
  if (typeof json === 'string') throw new RangeError(json)
  return encode(json)
}
