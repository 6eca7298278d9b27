import { decodeUtf8, encodeUtf8Into } from './encoding.js'
import { byteCount, encodeJson, type JsonTail, jsonLength } from './plain-json.js'

/**
 * JSON whose long strings follow it as their own bytes, so that nobody escapes, scans or parses them:
 *
 *     JSON | for each text: 0xff, its length in 3 bytes, its UTF-8 | 0xff
 *
 * If any text is attached, each empty string among the values of the JSON stands for the next one. No UTF-8 has the
 * byte 0xff, so the last byte tells this form from JSON. Only a request in this form may get an answer in it.
 *
 * Priests compare the bytes of their answers, so a change in this file needs a new feature level.
 */

const MARK = 0xff
const HEAD_BYTES = 4
/** No string of an operation, an answer or an event lies deeper. */
const DEPTH_MAX = 3
/** From these lengths on it pays to attach any text, and one with quotes. */
const LONG_CHARS = 1_024
const QUOTED_CHARS = 32

export const isAttachedForm = (bytes: Uint8Array): boolean => bytes[bytes.length - 1] === MARK

/** The JSON in bytes of either form. */
export const jsonPartOf = (bytes: Uint8Array): Uint8Array =>
  isAttachedForm(bytes) ? bytes.subarray(0, bytes.indexOf(MARK)) : bytes

/** Half of a character has no UTF-8, so its text stays in the JSON. Browsers from before 2023 attach nothing. */
const getsAttached = (text: string): boolean =>
  (text.length >= LONG_CHARS || (text.length >= QUOTED_CHARS && text.includes('"'))) &&
  (text as { readonly isWellFormed?: () => boolean }).isWellFormed?.() === true

/** What a value takes in this form, apart from its mark and length. It is never more than in JSON. */
export const attachedBytes = (text: string | null): number =>
  text !== null && getsAttached(text) ? byteCount(text) : jsonLength(text)

/** Gives JSON if there is nothing to attach. @param json as for {@link encodeJson} */
export const encodeAttached = (json: object): Uint8Array => encodeJson(json, new Texts(false))

/** The same for a request that wants its answer in this form, even if it has nothing to attach itself. */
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
 * Puts the attached texts into their places.
 * @param json parsed from the bytes before `from`
 * @returns false unless there is one text in UTF-8 for each place, and their lengths fill the bytes
 */
export function fillIn(json: object, bytes: Uint8Array, from: number): boolean {
  const end = bytes.length - 1
  return from === end || fill(json as Record<string, unknown>, bytes, from, 1) === end
}

/** @returns the offset of the next text, or -1 */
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

/** Reads either form from a sender that is trusted. @throws SyntaxError */
export function parseAttached(bytes: Uint8Array): unknown {
  const part = jsonPartOf(bytes)
  const json = JSON.parse(decodeUtf8(part) ?? '')
  if (part === bytes || fillIn(json, bytes, part.length)) return json
  throw new SyntaxError('the attached texts do not fit their JSON')
}
