import { decodeUtf8, digitsOf, encodeUtf8, encodeUtf8Into, SHORT_JSON_BYTES, writeDecimal } from './encoding.ts'
import { HEAP_BYTES_MAX, SHARING_BYTES_MAX, shortLivedBytes } from './short-lived-bytes.ts'

/**
 * A fast JSON codec that works directly on bytes. Operations, questions and answers are small objects. For those, the
 * built-in functions spend more on call overhead than on the work, and they scan a long value several times. With
 * `JSON.parse` alone, a parliament passed 4 to 9 % fewer writes under load.
 *
 * It handles only "plain" JSON: few values, no spaces, no escapes, and only non-negative integers. Anything else goes
 * to `JSON.parse` and `JSON.stringify`, and the results always equal theirs.
 */

const QUOTE = 0x22
const COMMA = 0x2c
const DIGIT_0 = 0x30
const DIGIT_9 = 0x39
const COLON = 0x3a
const LIST = 0x5b
const BACKSLASH = 0x5c
const LIST_END = 0x5d
const OBJECT = 0x7b
const OBJECT_END = 0x7d

/** Above this many values, counted as by `isCostlyJson`, `JSON.parse` is faster. */
const VALUES_MAX = 64
/** Up to this length a loop is faster than `TextEncoder` and `TextDecoder`. */
const LOOP_CHARS_MAX = 32

/**
 * The size of the scratch buffer in which all JSON is read and written, so that V8 can use fixed addresses. Its
 * contents do not outlive a call, and the OS commits only the part in use. The 16 extra bytes hold an end marker, and
 * let multi-byte reads run past it.
 */
const SCRATCH_BYTES = 2 * 1024 * 1024
const scratchBuffer = new ArrayBuffer(SCRATCH_BYTES + 16)
const scratch = new Uint8Array(scratchBuffer)
const scratchWords = new DataView(scratchBuffer)
const scratchPart = (from: number, to: number): Uint8Array => new Uint8Array(scratchBuffer, from, to - from)

/** The offset in `scratch` of the next byte to read or write. */
let at = 0
let valuesLeft = 0
let tail: JsonTail | undefined

/** Parses a short, plain JSON object. Returns null for all other bytes, which may still be valid JSON. */
export function readPlainJson(bytes: Uint8Array): object | null {
  if (bytes[0] !== OBJECT || !begins(bytes)) return null
  const object = readPut() ?? readLock() ?? readObject()
  return object !== undefined && at === bytes.length ? object : null
}

/** Copies the input into `scratch` and resets the parser. Returns false if the input is too long. */
function begins(bytes: Uint8Array): boolean {
  const { length } = bytes
  if (length > SHORT_JSON_BYTES) return false
  scratch.set(bytes)
  // A sentinel: plain JSON has no zero byte, so the parser stops here.
  scratch[length] = 0
  at = 0
  valuesLeft = VALUES_MAX
  return true
}

/** Fast path for a put. The most frequent objects have dedicated parsers, which need not look up field names. */
function readPut(): object | undefined {
  const key = textAfter('{"op":"put","key":')
  const value = key === undefined ? undefined : textAfter(',"value":')
  if (value !== undefined && skips('}')) return { op: 'put', key, value }
  at = 0
  return undefined
}

function readLock(): object | undefined {
  const op = skips('{"op":"lock"') ? 'lock' : skips('{"op":"unlock"') ? 'unlock' : undefined
  const lock = op === undefined ? undefined : textAfter(',"lock":')
  const lease = lock === undefined ? undefined : wholeAfter(',"lease":')
  if (lease !== undefined && skips('}')) return { op, lock, lease }
  const permits = lease === undefined ? undefined : wholeAfter(',"permits":')
  const value = permits === undefined ? undefined : textAfter(',"value":')
  const wait = value !== undefined && skips(',"wait":') ? readBoolean() : undefined
  if (wait !== undefined && skips('}')) return { op, lock, lease, permits, value, wait }
  at = 0
  return undefined
}

const textAfter = (start: string): string | undefined =>
  skips(start) && scratch[at] === QUOTE ? readText() : undefined

const wholeAfter = (start: string): number | undefined =>
  skips(start) && isDigit(scratch[at] ?? 0) ? readWhole() : undefined

const isDigit = (byte: number): boolean => byte >= DIGIT_0 && byte <= DIGIT_9

const readBoolean = (): boolean | undefined => (skips('true') ? true : skips('false') ? false : undefined)

/** Parses any value. Like the other `read` functions, it returns undefined for JSON that is not plain. */
function readValue(): unknown {
  const first = scratch[at] ?? 0
  if (first === QUOTE) return readText()
  if (isDigit(first)) return readWhole()
  if (first === OBJECT) return readObject()
  if (first === LIST) return readList()
  return skips('null') ? null : readBoolean()
}

function readObject(): object | undefined {
  const object: Record<string, unknown> = {}
  do {
    at += 1
    const name = --valuesLeft < 0 ? undefined : readName()
    const value = name === undefined ? undefined : readValue()
    if (name === undefined || value === undefined) return undefined
    object[name] = value
  } while (scratch[at] === COMMA)
  return scratch[at++] === OBJECT_END ? object : undefined
}

function readList(): unknown[] | undefined {
  const list: unknown[] = []
  do {
    at += 1
    if (--valuesLeft < 0) return undefined
    if (list.length === 0 && scratch[at] === LIST_END) break
    const value = readValue()
    if (value === undefined) return undefined
    list.push(value)
  } while (scratch[at] === COMMA)
  return scratch[at++] === LIST_END ? list : undefined
}

/**
 * A cache of recent field names, indexed by hash. Reusing them is faster, because V8 must intern each newly built
 * string that is used as a property name.
 */
const names = new Array<string>(1_024).fill('')
const NAME = /^[a-zA-Z]{1,32}$/

/** Reads `"name":`. */
function readName(): string | undefined {
  if (scratch[at] !== QUOTE) return undefined
  const from = at + 1
  let to = from
  let hash = 0
  for (let byte = scratch[to] ?? 0; byte > QUOTE; byte = scratch[++to] ?? 0) hash = (31 * hash + byte) & 1_023
  if (to === from || scratch[to] !== QUOTE || scratch[to + 1] !== COLON) return undefined
  at = to + 2
  const known = names[hash] ?? ''
  if (known.length === to - from && isAt(from, known)) return known
  const name = textBetween(from, to) ?? ''
  // Reject names that objects inherit, such as `__proto__`, since assigning to one may do something other than create a
  // field.
  if (!NAME.test(name) || name in {}) return undefined
  names[hash] = Object.keys({ [name]: 0 })[0] ?? name
  return name
}

function readText(): string | undefined {
  const from = at + 1
  const to = plainEnd(from)
  at = to + 1
  return scratch[to] === QUOTE ? textBetween(from, to) : undefined
}

/**
 * Decodes a range of `scratch` into a new string. A slice of a longer string would retain memory that the store does
 * not count.
 */
function textBetween(from: number, to: number): string | undefined {
  if (to - from <= LOOP_CHARS_MAX) {
    const units = new Array<number>(to - from)
    let bits = 0
    for (let i = 0; i < units.length; i++) {
      const unit = scratch[from + i] ?? 0
      units[i] = unit
      bits |= unit
    }
    if (bits < 0x80) return String.fromCharCode(...units)
  }
  return decodeUtf8(scratchPart(from, to)) ?? undefined
}

function readWhole(): number | undefined {
  if (skips('0')) return 0
  let whole = 0
  for (let byte = scratch[at] ?? 0; isDigit(byte); byte = scratch[++at] ?? 0) whole = 10 * whole + (byte - DIGIT_0)
  return Number.isSafeInteger(whole) ? whole : undefined
}

function skips(word: string): boolean {
  if (!isAt(at, word)) return false
  at += word.length
  return true
}

function isAt(from: number, ascii: string): boolean {
  for (let i = 0; i < ascii.length; i++) if (scratch[from + i] !== ascii.charCodeAt(i)) return false
  return true
}

/** Whether a character or UTF-8 byte needs no escape in a JSON string. */
const isPlain = (unit: number): boolean => unit >= 0x20 && unit !== QUOTE && unit !== BACKSLASH

/** Returns the offset of the first byte from `from` on that fails `isPlain`. There must be one. */
function plainEnd(from: number): number {
  let to = from
  while ((marksOf(scratchWords.getInt32(to, true)) | marksOf(scratchWords.getInt32(to + 4, true))) === 0) to += 8
  while (isPlain(scratch[to] ?? 0)) to += 1
  return to
}

/**
 * Returns zero if none of the four bytes needs a JSON escape. Subtracting n sets the high bit of each byte below n.
 * - The first XOR turns the quote into 0x20, so "below 0x21" finds it along with the control characters.
 * - The second turns the backslash into 0, which "below 1" finds.
 */
const marksOf = (word: number): number =>
  (((word ^ 0x02020202) - 0x21212121) | ((word ^ 0x5c5c5c5c) - 0x01010101)) & ~word & 0x80808080

/** Writes data after the JSON in the same buffer; see attached-texts.ts. */
export interface JsonTail {
  /** Offers a string value to the tail. If this returns true, the JSON gets an empty string in its place. */
  takes(text: string): boolean
  /** Writes the tail at `from`, dropping what does not fit. Returns the offset after it. */
  write(bytes: Uint8Array, from: number): number
}

/**
 * Returns the bytes of `JSON.stringify(json)`. They may be a view of a buffer that other results share.
 * @param json plain data, without any `toJSON` method
 * @param ownTail moves long strings out of the JSON, to follow it as raw bytes. Ignored if the result is too long for
 * any request or answer
 */
export function encodeJson(json: unknown, ownTail?: JsonTail): Uint8Array {
  at = 0
  tail = ownTail
  writeValue(json)
  at = tail?.write(scratch, at) ?? at
  tail = undefined
  return at < SCRATCH_BYTES ? copyOfWritten() : encodeUtf8(JSON.stringify(json))
}

/** Returns the length of {@link encodeJson}'s result. Above 2 MiB it is inexact, but at least 2 MiB. */
export function jsonLength(json: unknown): number {
  at = 0
  writeValue(json)
  return at
}

/** Returns a string's UTF-8 length, up to about 2 MiB. Encoding it is faster than counting. */
export const byteCount = (text: string): number => encodeUtf8Into(text, scratch).written

const PUT_ANSWER_START = encodeUtf8('{"version":')

/** Writes the most frequent answer, faster than {@link encodeJson}. */
export function encodePutAnswer(version: number): Uint8Array {
  const from = PUT_ANSWER_START.length
  const bytes = new Uint8Array(from + digitsOf(version) + 1)
  for (let i = 0; i < from; i++) bytes[i] = PUT_ANSWER_START[i] ?? 0
  bytes[writeDecimal(bytes, from, version)] = OBJECT_END
  return bytes
}

/** Writes a value into `scratch`. On overflow the excess is dropped, and `at` ends beyond {@link SCRATCH_BYTES}. */
function writeValue(value: unknown): void {
  if (typeof value === 'string') writeText(tail?.takes(value) ? '' : value)
  else if (typeof value === 'number' && Number.isSafeInteger(value) && value >= 0) at = writeDecimal(scratch, at, value)
  else if (typeof value === 'boolean') writeAscii(value ? 'true' : 'false')
  else if (value === null || value === undefined) writeAscii('null')
  else if (Array.isArray(value)) writeList(value)
  else if (typeof value === 'object') writeObject(value as Record<string, unknown>)
  else writeAscii(JSON.stringify(value))
}

/** Inside `for in`, V8 optimises `hasOwnProperty` away, but not `Object.hasOwn`. */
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

/**
 * Copies `text` into `scratch` if it is ASCII that needs no escapes. Otherwise returns false, possibly after a partial
 * copy.
 */
function copiesPlainAscii(text: string, from: number): boolean {
  const to = from + text.length
  if (text.length > LOOP_CHARS_MAX) {
    if (text.includes('"')) return false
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
