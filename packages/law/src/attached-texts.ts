import { drawable } from './drawn-limits.ts'
import { decodeUtf8, encodeUtf8Into } from './encoding.ts'
import { byteCount, encodeJson, type JsonTail, jsonLength } from './plain-json.ts'

/**
 * The attached form: JSON whose long strings follow it as raw bytes, so that they need no escaping, scanning or
 * parsing:
 *
 * ```
 * JSON | for each string: 0xff, its length in 3 bytes, its UTF-8 | 0xff
 * ```
 *
 * If any string is attached, each empty string among the JSON's values is a placeholder for the next one. UTF-8 never
 * contains the byte 0xff, so the last byte distinguishes this form from plain JSON. Only a request in this form may get
 * an answer in it.
 *
 * Priests compare the bytes of their answers, so a change in this file needs a new feature level.
 */

const MARK = 0xff
const HEAD_BYTES = 4
/** The maximum nesting depth of a string in an operation, an answer or an event. */
const DEPTH_MAX = 3
/** Minimum lengths at which attaching pays off: for any string, and for one that contains quotes. */
let LONG_CHARS = 1_024
const QUOTED_CHARS = 32

export const isAttachedForm = (bytes: Uint8Array): boolean => bytes[bytes.length - 1] === MARK

/** Returns the JSON part of a message, whether or not strings are attached to it. */
export const jsonPartOf = (bytes: Uint8Array): Uint8Array =>
  isAttachedForm(bytes) ? bytes.subarray(0, bytes.indexOf(MARK)) : bytes

/**
 * Whether a string is sent as raw bytes after the JSON. A string with a lone surrogate is not, since it has no UTF-8
 * form.
 */
const getsAttached = (text: string): boolean =>
  (text.length >= LONG_CHARS || (text.length >= QUOTED_CHARS && text.includes('"'))) && text.isWellFormed()

/**
 * Returns a value's encoded size when long strings follow the JSON as raw bytes, excluding their 4-byte header. It
 * never exceeds the size in JSON.
 */
export const attachedBytes = (text: string | null): number =>
  text !== null && getsAttached(text) ? byteCount(text) : jsonLength(text)

/**
 * Encodes `json` with its long strings attached as raw bytes after it. Without such strings, the result is plain JSON.
 * @param json as for {@link encodeJson}
 */
export const encodeAttached = (json: object): Uint8Array => encodeJson(json, new Texts(false))

/**
 * Like {@link encodeAttached}, but always adds the final 0xff byte. That tells the law that its answer may have
 * attached strings too.
 */
export const encodeAsking = (json: object): Uint8Array => encodeJson(json, new Texts(true))

class Texts implements JsonTail {
  private readonly texts: string[] = []
  private readonly isAsking: boolean
  private hasAny = false

  constructor(isAsking: boolean) {
    this.isAsking = isAsking
  }

  takes(text: string): boolean {
    if (getsAttached(text)) this.hasAny = true
    else if (text !== '') return false
    this.texts.push(text)
    return true
  }

  write(bytes: Uint8Array, from: number): number {
    let at = from
    if (this.hasAny) for (const text of this.texts) at = writeText(bytes, at, text)
    if (this.hasAny || this.isAsking) bytes[at++] = MARK
    return at
  }
}

function writeText(bytes: Uint8Array, at: number, text: string): number {
  const { written } = encodeUtf8Into(text, bytes.subarray(at + HEAD_BYTES))
  bytes[at] = MARK
  bytes[at + 1] = written >>> 16
  bytes[at + 2] = written >>> 8
  bytes[at + 3] = written
  return at + HEAD_BYTES + written
}

/**
 * Replaces the placeholders (empty strings) in `json` with the attached strings.
 * @param json parsed from the bytes before `from`
 * @returns false unless each placeholder has one valid UTF-8 string, and no bytes are left over
 */
export function fillIn(json: object, bytes: Uint8Array, from: number): boolean {
  const end = bytes.length - 1
  return from === end || fill(json as Record<string, unknown>, bytes, from, 1) === end
}

/** Fills the placeholders in `json` recursively. Returns the offset of the next attached string, or -1 if malformed. */
function fill(json: Record<string, unknown>, bytes: Uint8Array, from: number, depth: number): number {
  let at = from
  for (const name of Array.isArray(json) ? json.keys() : Object.keys(json)) {
    const value = json[name]
    if (value === '') {
      const to = at + HEAD_BYTES + (((bytes[at + 1] ?? 0) << 16) | ((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0))
      const text = bytes[to] === MARK ? decodeUtf8(bytes.subarray(at + HEAD_BYTES, to)) : null
      if (text === null) return -1
      json[name] = text
      at = to
    } else if (typeof value === 'object' && value !== null && depth < DEPTH_MAX) {
      at = fill(value as Record<string, unknown>, bytes, at, depth + 1)
      if (at < 0) return -1
    }
  }
  return at
}

/** Parses plain JSON or the attached form from a trusted sender. @throws SyntaxError */
export function parseAttached(bytes: Uint8Array): unknown {
  const part = jsonPartOf(bytes)
  const json = JSON.parse(decodeUtf8(part) ?? '')
  if (part === bytes || fillIn(json, bytes, part.length)) return json
  throw new SyntaxError('the attached texts do not fit their JSON')
}

drawable((draw) => {
  LONG_CHARS = draw('LONG_CHARS', LONG_CHARS)
})
