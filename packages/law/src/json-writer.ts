import { digitsOf, encodeUtf8, encodeUtf8Into, writeDecimal } from './encoding.js'
import { HEAP_BYTES_MAX, SHARING_BYTES_MAX, shortLivedBytes } from './short-lived-bytes.js'

/**
 * Writes JSON straight to bytes. Operations, questions and answers are small objects, for which `JSON.stringify` and
 * the platform's encoder take longer to begin than to do the work, and they go over a long value several times.
 *
 * A text is "plain" if JSON needs no escape for it. Any other text is left to `JSON.stringify`.
 */

const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const LIST = 0x5b
const BACKSLASH = 0x5c
const LIST_END = 0x5d
const OBJECT = 0x7b
const OBJECT_END = 0x7d

/** Up to this length a loop is faster than the platform's encoder. */
const LOOP_CHARS_MAX = 32

/**
 * JSON is written here, where V8 knows the address of each byte. Nothing in it lasts beyond a call, and the
 * system gives memory only to the part in use. Behind its end is room for an end mark and the words that it lies in.
 */
const SCRATCH_BYTES = 2 * 1024 * 1024
const scratchBuffer = new ArrayBuffer(SCRATCH_BYTES + 16)
const scratch = new Uint8Array(scratchBuffer)
const scratchWords = new DataView(scratchBuffer)
const scratchPart = (from: number, to: number): Uint8Array => new Uint8Array(scratchBuffer, from, to - from)

/** Where in the scratch the next byte is written. */
let at = 0

/** Whether a character, or a byte of one, stands in a JSON string as it is. */
const isPlain = (unit: number): boolean => unit >= 0x20 && unit !== QUOTE && unit !== BACKSLASH

/** The offset of the first byte that is not plain. There must be one. */
function plainEnd(from: number): number {
  let to = from
  while ((marksOf(scratchWords.getInt32(to, true)) | marksOf(scratchWords.getInt32(to + 4, true))) === 0) to += 8
  while (isPlain(scratch[to] ?? 0)) to += 1
  return to
}

/**
 * Zero if all four bytes are plain. A subtraction sets the high bit of a byte that was lower. The first one finds
 * control characters and the quote, which has changed places with the space; the second one finds the backslash.
 */
const marksOf = (word: number): number =>
  (((word ^ 0x02020202) - 0x21212121) | ((word ^ 0x5c5c5c5c) - 0x01010101)) & ~word & 0x80808080

/**
 * The bytes of `JSON.stringify(json)`. They may be a view of a buffer that other results share.
 * @param json only data: no object in it has a `toJSON`
 */
export function encodeJson(json: unknown): Uint8Array {
  at = 0
  writeValue(json)
  return at < SCRATCH_BYTES ? copyOfWritten() : encodeUtf8(JSON.stringify(json))
}

const PUT_ANSWER_START = encodeUtf8('{"version":')

/** Writes the most frequent answer, faster than {@link encodeJson}. */
export function encodePutAnswer(version: number): Uint8Array {
  const from = PUT_ANSWER_START.length
  const bytes = new Uint8Array(from + digitsOf(version) + 1)
  for (let i = 0; i < from; i++) bytes[i] = PUT_ANSWER_START[i] ?? 0
  bytes[writeDecimal(bytes, from, version)] = OBJECT_END
  return bytes
}

/** What does not fit into the scratch is dropped, and `at` is then beyond {@link SCRATCH_BYTES}. */
function writeValue(value: unknown): void {
  if (typeof value === 'string') writeText(value)
  else if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) at = writeDecimal(scratch, at, value)
  else if (typeof value === 'boolean') writeAscii(value ? 'true' : 'false')
  else if (value === null || value === undefined) writeAscii('null')
  else if (Array.isArray(value)) writeList(value)
  else if (typeof value === 'object') writeObject(value as Record<string, unknown>)
  else writeAscii(JSON.stringify(value))
}

/** Within `for in`, V8 knows the result of this without a call, unlike that of `Object.hasOwn`. */
const isOwn = Object.prototype.hasOwnProperty

function writeObject(object: Readonly<Record<string, unknown>>): void {
  scratch[at++] = OBJECT
  const from = at
  for (const name in object) {
    const value = object[name]
    if (value === undefined || !isOwn.call(object, name)) continue
    if (at > from) scratch[at++] = COMMA
    writeText(name)
    scratch[at++] = COLON
    writeValue(value)
  }
  scratch[at++] = OBJECT_END
}

function writeList(list: readonly unknown[]): void {
  scratch[at++] = LIST
  for (let i = 0; i < list.length; i++) {
    if (i > 0) scratch[at++] = COMMA
    writeValue(list[i])
  }
  scratch[at++] = LIST_END
}

function writeText(text: string): void {
  const from = at + 1
  const to = from + text.length
  if (to < SCRATCH_BYTES && copiesPlainAscii(text, from)) {
    scratch[at] = scratch[to] = QUOTE
    at = to + 1
  } else at += encodeUtf8Into(JSON.stringify(text), scratch.subarray(at)).written
}

/** @returns false for any other text, of which a part may have been copied */
function copiesPlainAscii(text: string, from: number): boolean {
  const to = from + text.length
  if (text.length > LOOP_CHARS_MAX) {
    scratch[to] = QUOTE
    return encodeUtf8Into(text, scratchPart(from, to)).read === text.length && plainEnd(from) === to
  }
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit >= 0x80 || !isPlain(unit)) return false
    scratch[from + i] = unit
  }
  return true
}

function writeAscii(text: string): void {
  for (let i = 0; i < text.length; i++) scratch[at++] = text.charCodeAt(i)
}

function copyOfWritten(): Uint8Array {
  const length = at
  if (length > SHARING_BYTES_MAX) return scratch.slice(0, length)
  const bytes = shortLivedBytes(length)
  if (length > HEAP_BYTES_MAX) bytes.set(scratchPart(0, length))
  else for (let i = 0; i < length; i++) bytes[i] = scratch[i] ?? 0
  return bytes
}
