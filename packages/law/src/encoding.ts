import { drawable } from './drawn-limits.ts'

/**
 * Encodes numbers, strings and JSON as bytes. This package also runs in browsers and is compiled without Node or DOM
 * types, so the globals that it uses are declared here.
 */

/** The encoded size of an integer from 0 to 2^53 - 1, which is written big-endian. */
export const INTEGER_BYTES = 7

const TWO_TO_32 = 0x1_0000_0000

/** @throws RangeError unless the value is an integer from 0 to 2^53 - 1 */
export function writeInteger(bytes: Uint8Array, at: number, value: number): void {
  if (!Number.isSafeInteger(value) || value < 0)
    throw new RangeError(`${value} is not a whole number from 0 to 2^53 - 1`)
  const high = Math.floor(value / TWO_TO_32)
  const low = value >>> 0
  bytes[at] = high >>> 16
  bytes[at + 1] = high >>> 8
  bytes[at + 2] = high
  bytes[at + 3] = low >>> 24
  bytes[at + 4] = low >>> 16
  bytes[at + 5] = low >>> 8
  bytes[at + 6] = low
}

/**
 * Reads what {@link writeInteger} wrote. The caller checks that 7 bytes are left. Arbitrary bytes may exceed 2^53 - 1.
 */
export function readInteger(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0)
  const low =
    ((bytes[at + 3] ?? 0) << 24) | ((bytes[at + 4] ?? 0) << 16) | ((bytes[at + 5] ?? 0) << 8) | (bytes[at + 6] ?? 0)
  return high * TWO_TO_32 + (low >>> 0)
}

/** Writes into a buffer that grows. */
export class ByteWriter {
  private buffer = new Uint8Array(1024)
  private length = 0

  /** How many bytes were written. */
  get size(): number {
    return this.length
  }

  byte(value: number): void {
    // Call `reserve` first, because it may replace `this.buffer`.
    const at = this.reserve(1)
    this.buffer[at] = value
  }

  /** @throws RangeError unless the value is an integer from 0 to 2^53 - 1 */
  integer(value: number): void {
    const at = this.reserve(INTEGER_BYTES)
    writeInteger(this.buffer, at, value)
  }

  bytes(bytes: Uint8Array): void {
    const at = this.reserve(bytes.length)
    this.buffer.set(bytes, at)
  }

  /** Returns a view of all that was written. Nothing may be written after this. */
  done(): Uint8Array {
    return this.buffer.subarray(0, this.length)
  }

  private reserve(count: number): number {
    const at = this.length
    this.length += count
    if (this.length > this.buffer.length) {
      const grown = new Uint8Array(Math.max(this.length, 2 * this.buffer.length))
      grown.set(this.buffer)
      this.buffer = grown
    }
    return at
  }
}

/** The approximate chunk size for writing a large state, small enough that no chunk takes long. */
export let PIECE_BYTES = 64 * 1024

export function joined(pieces: Iterable<Uint8Array>): Uint8Array {
  const all = [...pieces]
  const bytes = new Uint8Array(all.reduce((size, piece) => size + piece.length, 0))
  let at = 0
  for (const piece of all) {
    bytes.set(piece, at)
    at += piece.length
  }
  return bytes
}

/**
 * Reads what a {@link ByteWriter} wrote, in the same order. Each method throws a RangeError if the input is truncated.
 */
export class ByteReader {
  private readonly buffer: Uint8Array
  private at = 0

  constructor(buffer: Uint8Array) {
    this.buffer = buffer
  }

  get left(): number {
    return this.buffer.length - this.at
  }

  byte(): number {
    return this.buffer[this.advance(1)] ?? 0
  }

  /** @throws RangeError if the input is truncated or the number exceeds `max` */
  integer(max = Number.MAX_SAFE_INTEGER): number {
    const value = readInteger(this.buffer, this.advance(INTEGER_BYTES))
    if (value > max) throw new RangeError(`${value} is above ${max}`)
    return value
  }

  /** Returns a view, not a copy. */
  bytes(count: number): Uint8Array {
    const from = this.advance(count)
    return this.buffer.subarray(from, this.at)
  }

  private advance(count: number): number {
    if (count > this.left) throw new RangeError('the bytes end too early')
    const from = this.at
    this.at += count
    return from
  }
}

declare const TextEncoder: new () => {
  encode(text: string): Uint8Array
  encodeInto(text: string, to: Uint8Array): { readonly read: number; readonly written: number }
}
declare const TextDecoder: new (
  label: string,
  options: { fatal: boolean; ignoreBOM: boolean },
) => { decode(bytes: Uint8Array): string }
declare const btoa: (binary: string) => string

const encoder = new TextEncoder()
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/** For strings up to this length, a loop is faster than `TextEncoder`. */
const SHORT_CHARS_MAX = 64

/** Encodes a string as UTF-8. Lone surrogates become U+FFFD; JSON has none, since `JSON.stringify` escapes them. */
export function encodeUtf8(text: string): Uint8Array {
  if (text.length > SHORT_CHARS_MAX) return encoder.encode(text)
  const bytes = new Uint8Array(text.length)
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (unit > 0x7f) return encoder.encode(text)
    bytes[i] = unit
  }
  return bytes
}

/** Encodes as much of `text` as fits into `to`. Returns the code units read and the bytes written. */
export const encodeUtf8Into = (text: string, to: Uint8Array): { readonly read: number; readonly written: number } =>
  encoder.encodeInto(text, to)

/** Returns null for invalid UTF-8. Replacing bad bytes instead would map different inputs to the same string. */
export function decodeUtf8(bytes: Uint8Array): string | null {
  try {
    return decoder.decode(bytes)
  } catch {
    return null
  }
}

/** The length of the text in bytes of UTF-8. A lone surrogate counts as 3. */
export function utf8Length(text: string): number {
  // Fast path for ASCII: the regular expression is several times faster than the loop.
  if (!/[\u0080-\uffff]/.test(text)) return text.length
  let length = 0
  for (let i = 0; i < text.length; i++) {
    const point = text.codePointAt(i) ?? 0
    if (point > 0xffff) i++
    length += point < 0x80 ? 1 : point < 0x800 ? 2 : point < 0x10000 ? 3 : 4
  }
  return length
}

export function base64(bytes: Uint8Array): string {
  let binary = ''
  for (const byte of bytes) binary += String.fromCharCode(byte)
  return btoa(binary)
}

const BILLION = 1_000_000_000
const DIGIT_0 = 0x30

/** Writes an integer, 0 or larger, in decimal digits. @returns the offset after them */
export function writeDecimal(target: Uint8Array, at: number, whole: number): number {
  if (whole < BILLION) return writeDigits(target, at, whole, digitsOf(whole))
  const high = Math.floor(whole / BILLION)
  return writeDigits(target, writeDigits(target, at, high, digitsOf(high)), whole - high * BILLION, 9)
}

/** How many digits {@link writeDecimal} writes. */
export function digitsOf(whole: number): number {
  let digits = 1
  for (let bound = 10; bound <= whole; bound *= 10) digits += 1
  return digits
}

function writeDigits(target: Uint8Array, at: number, whole: number, digits: number): number {
  let rest = whole | 0
  for (let i = at + digits - 1; i >= at; i--) {
    const higher = (rest / 10) | 0
    target[i] = DIGIT_0 + rest - 10 * higher
    rest = higher
  }
  return at + digits
}

/** JSON up to this length is parsed in a fraction of a ms, whatever it contains. */
export const SHORT_JSON_BYTES = 4_096
/** The maximum nesting depth of arrays and objects in JSON longer than `SHORT_JSON_BYTES`. */
const DEPTH_MAX = 16

const [QUOTE, BACKSLASH, COMMA, COLON] = [0x22, 0x5c, 0x2c, 0x3a]
const [LIST, LIST_END, OBJECT, OBJECT_END] = [0x5b, 0x5d, 0x7b, 0x7d]

/**
 * Whether JSON is too expensive to parse: it is long, and is nested too deeply or has too many values. A MiB of
 * brackets takes fifty times as long to parse as a MiB of text, so a peer or citizen could block a priest with it. The
 * result is unspecified for invalid JSON.
 * @param valuesMax the limit on values in all arrays and objects together; an empty one counts as one value
 * @param text the decoded JSON, if available, which speeds up the check for long ASCII
 */
export function isCostlyJson(json: Uint8Array, valuesMax = Number.POSITIVE_INFINITY, text = ''): boolean {
  return json.length > SHORT_JSON_BYTES && typeof countJsonFields(json, DEPTH_MAX, valuesMax, text) !== 'number'
}

/** Counts the fields of all objects in `json` without parsing it, or returns the first limit that it exceeds. */
export function countJsonFields(
  json: Uint8Array,
  depthMax: number,
  valuesMax: number,
  text: string,
): number | 'too deep' | 'too many values' {
  const { length } = json
  let depth = 0
  let values = 0
  let fields = 0
  for (let at = 0; at < length; at++) {
    const byte = json[at]
    if (byte === QUOTE) at = textEnd(json, at + 1, text)
    else if (byte === COLON) fields += 1
    else if (byte === LIST_END || byte === OBJECT_END) depth -= 1
    else if (byte === COMMA || byte === LIST || byte === OBJECT) {
      if (byte !== COMMA && ++depth > depthMax) return 'too deep'
      if (++values > valuesMax) return 'too many values'
    }
  }
  return fields
}

/** Returns the offset of the closing quote of the JSON string whose content starts at `from`. */
function textEnd(json: Uint8Array, from: number, text: string): number {
  const { length } = json
  // Searching a string is a hundred times as fast as scanning bytes, but the offsets match only for ASCII.
  const quote = text.length === length ? text.indexOf('"', from) : -1
  if (quote >= 0 && json[quote - 1] !== BACKSLASH) return quote
  let at = from
  while (at < length && json[at] !== QUOTE) at += json[at] === BACKSLASH ? 2 : 1
  return at
}

drawable((draw) => {
  PIECE_BYTES = draw('PIECE_BYTES', PIECE_BYTES)
})
