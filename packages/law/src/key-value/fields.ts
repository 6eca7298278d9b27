import { decodeUtf8, isCostlyJson, utf8Length } from '../encoding.js'
import { encodeJson } from '../json-writer.js'

/** What the JSON of operations, questions and answers is checked with. */

/** The longest key, in bytes of UTF-8. */
export const KEY_BYTES_MAX = 1_024
/** The longest value, in bytes of UTF-8. */
export const VALUE_BYTES_MAX = 1_048_576

/** Why the law refuses an operation or a question, as a sentence. */
export type Reason = string

/** The fields of any JSON object of the form T: each may be missing or have any type. */
export type Fields<T> = Readonly<Partial<Record<T extends unknown ? keyof T : never, unknown>>>

export const BAD_KEY = `the key is not a string of 1 to ${KEY_BYTES_MAX} bytes in UTF-8`
export const BAD_VALUE = `a value is not a string of up to ${VALUE_BYTES_MAX} bytes in UTF-8`

export const BAD_LEASE = 'a lease is a whole number from 1'

export const isKey = (key: unknown): key is string =>
  typeof key === 'string' && key.length > 0 && fits(key, KEY_BYTES_MAX)

export const isValue = (value: unknown): value is string => typeof value === 'string' && fits(value, VALUE_BYTES_MAX)

export const isWhole = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0

/** Also for the numbers of leases and tokens, which are those of decrees too. */
export const isVersion = (version: unknown): version is number => Number.isSafeInteger(version) && Number(version) >= 1

/** A code unit takes one to three bytes in UTF-8, so most texts need not be measured. */
export const fits = (text: string, bytesMax: number): boolean =>
  3 * text.length <= bytesMax || (text.length <= bytesMax && utf8Length(text) <= bytesMax)

/** How many of these fields are there. */
export const countGiven = (a: unknown, b: unknown, c: unknown, d?: unknown): number =>
  Number(a !== undefined) + Number(b !== undefined) + Number(c !== undefined) + Number(d !== undefined)

/** Null for bytes that are no JSON object in UTF-8. */
export const decodeFields = <T>(bytes: Uint8Array): Fields<T> | null => parsed(decodeUtf8(bytes) ?? '')

/** The same for bytes that anybody may have sent. @param valuesMax as for {@link isCostlyJson} */
export function decodeUnlessCostly<T>(bytes: Uint8Array, valuesMax: number): Fields<T> | 'costly' | null {
  const text = decodeUtf8(bytes) ?? ''
  return isCostlyJson(bytes, valuesMax, text) ? 'costly' : parsed(text)
}

function parsed<T>(text: string): Fields<T> | null {
  try {
    return fieldsOf(JSON.parse(text))
  } catch {
    return null
  }
}

/** Null for what is no object. */
export const fieldsOf = <T>(json: unknown): Fields<T> | null =>
  typeof json === 'object' && json !== null ? (json as Fields<T>) : null

/** Whether bytes begin with these. */
export function startsWith(bytes: Uint8Array, start: Uint8Array): boolean {
  for (let i = 0; i < start.length; i++) if (bytes[i] !== start[i]) return false
  return true
}

/** @throws RangeError with the reason, if it is one */
export function encodeChecked(json: object | Reason): Uint8Array {
  if (typeof json === 'string') throw new RangeError(json)
  return encodeJson(json)
}
