import { decodeUtf8, encodeUtf8, encodeUtf8Into, viewOf, writeDecimal } from '../encoding.js'
import { DECREE_HEAD_BYTES, INTEGERS_AT, isDecree } from '../executor/envelope.js'

/**
 * A fast path for the most frequent decree of the key-value law: a put whose key and value are printable ASCII without
 * characters that JSON escapes. It is read and written byte by byte, and gives the same result as the JSON parser,
 * which handles all other bodies.
 *
 * "Plain" below means: text that stands in JSON as it is.
 */

/** The longest key, in bytes of UTF-8. */
export const KEY_BYTES_MAX = 1_024
/** The longest value, in bytes of UTF-8. */
export const VALUE_BYTES_MAX = 1_048_576

export interface Put {
  readonly op: 'put'
  readonly key: string
  readonly value: string
}

/** Compares bytes with fixed ones, four at a time. The last four may overlap those before. */
class BytePattern {
  private readonly words: number[] = []
  private readonly lastAt: number
  private readonly last: number

  constructor(bytes: Uint8Array) {
    const view = viewOf(bytes.buffer)
    this.lastAt = bytes.length - 4
    this.last = view.getInt32(bytes.byteOffset + this.lastAt)
    for (let at = 0; at < this.lastAt; at += 4) this.words.push(view.getInt32(bytes.byteOffset + at))
  }

  isAt(view: DataView, from: number): boolean {
    for (let i = 0; i < this.words.length; i++) if (view.getInt32(from + 4 * i) !== this.words[i]) return false
    return view.getInt32(from + this.lastAt) === this.last
  }
}

const START = encodeUtf8('{"op":"put","key":"')
const MIDDLE = encodeUtf8('","value":"')
const END = encodeUtf8('"}')
const START_PATTERN = new BytePattern(START)
const MIDDLE_PATTERN = new BytePattern(MIDDLE)
/** `"}` */
const END_WORD = 0x227d
const AROUND_BYTES = START.length + MIDDLE.length + END.length

/** Bodies up to this length share a buffer, which is cheaper to make and to copy from than a buffer for each. */
const SHORT_BYTES_MAX = 1_024
const SHARED_BYTES = 8 * 1_024
/** For texts up to this length a loop is faster than the platform's encoder. */
const LOOP_CHARS_MAX = 40
let shared = new Uint8Array(0)
let sharedView = new DataView(shared.buffer)
let sharedTo = 0

/**
 * Writes the body of a put. Null for a long body and for one that is not plain. @param key has at least one character
 */
export function plainPutBody(key: string, value: string): Uint8Array | null {
  const length = AROUND_BYTES + key.length + value.length
  if (length > SHORT_BYTES_MAX) return null
  if (sharedTo + length > shared.length) {
    shared = new Uint8Array(SHARED_BYTES)
    sharedView = new DataView(shared.buffer)
    sharedTo = 0
  }
  const from = sharedTo
  const keyAt = from + START.length
  const valueAt = keyAt + key.length + MIDDLE.length
  if (!writePlain(key, keyAt) || !writePlain(value, valueAt)) return null
  sharedTo = from + length
  writeBytes(START, shared, from)
  writeBytes(MIDDLE, shared, valueAt - MIDDLE.length)
  writeBytes(END, shared, sharedTo - END.length)
  return new Uint8Array(sharedView.buffer, from, length)
}

/** Writes into the shared buffer. @returns false for text that is not plain, of which a part may have been written */
function writePlain(text: string, at: number): boolean {
  if (text.length > LOOP_CHARS_MAX)
    return encodeUtf8Into(text, shared, at) === text.length && areAllPlain(sharedView, at, at + text.length)
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    if (!isPlain(unit)) return false
    shared[at + i] = unit
  }
  return true
}

/** Reads the body of a put. Null for other bodies, and for a put that is not plain. */
export function readPlainPut(body: Uint8Array): Put | null {
  const keyLength = plainKeyLength(body)
  if (keyLength < 0) return null
  const keyEnd = START.length + keyLength
  if (keyLength > KEPT_KEY_CHARS_MAX) {
    const value = decodeUtf8(body.subarray(keyEnd + MIDDLE.length, body.length - END.length))
    return value === null ? null : { op: 'put', key: asciiAt(body, START.length, keyEnd), value }
  }
  const text = decodeUtf8(body)
  if (text === null) return null
  const key = keyLength < REFERENCE_CHARS_MIN ? text.slice(START.length, keyEnd) : asciiAt(body, START.length, keyEnd)
  return { op: 'put', key, value: text.slice(keyEnd + MIDDLE.length, text.length - END.length) }
}

/** V8 makes a slice of this length or more into a reference to the whole text, and compares it more slowly. */
const REFERENCE_CHARS_MIN = 13
/** A value that refers to the whole text keeps its key in memory a second time, which the store does not count. */
const KEPT_KEY_CHARS_MAX = 16

function asciiAt(bytes: Uint8Array, from: number, to: number): string {
  const codes = new Array<number>(to - from)
  for (let i = 0; i < codes.length; i++) codes[i] = bytes[from + i] ?? 0
  return String.fromCharCode(...codes)
}

/** The length of the key of a plain put; -1 for other bodies. */
export function plainKeyLength(body: Uint8Array): number {
  const { byteOffset } = body
  return plainKeyLengthIn(viewOf(body.buffer), byteOffset, byteOffset + body.length)
}

/** The same for a body that lies between other bytes. */
export function plainKeyLengthIn(view: DataView, from: number, to: number): number {
  const keyAt = from + START.length
  const valueEnd = to - END.length
  if (to - from <= AROUND_BYTES || !START_PATTERN.isAt(view, from)) return -1
  let keyEnd = keyAt
  while (keyEnd < valueEnd && isPlain(view.getUint8(keyEnd))) keyEnd += 1
  const valueAt = keyEnd + MIDDLE.length
  if (keyEnd === keyAt || keyEnd - keyAt > KEY_BYTES_MAX || valueEnd < valueAt) return -1
  if (valueEnd - valueAt > VALUE_BYTES_MAX || !MIDDLE_PATTERN.isAt(view, keyEnd)) return -1
  if (view.getUint16(valueEnd) !== END_WORD) return -1
  return areAllPlain(view, valueAt, valueEnd) ? keyEnd - keyAt : -1
}

/** Whether a character is ASCII that stands in a JSON string as it is. */
const isPlain = (byte: number): boolean => byte >= 0x20 && byte <= 0x7e && byte !== 0x22 && byte !== 0x5c

/** Looks at four bytes at a time, and at the result once: most of the time for a decree is spent here. */
function areAllPlain(view: DataView, from: number, to: number): boolean {
  let at = from
  let marks = 0
  for (; at + 4 <= to; at += 4) marks |= marksOf(view.getInt32(at))
  if ((marks & HIGH_BITS) !== 0) return false
  for (; at < to; at++) if (!isPlain(view.getUint8(at))) return false
  return true
}

const HIGH_BITS = 0x80808080 | 0

/**
 * Sets the high bit of each of the four bytes that is not {@link isPlain}. If all bytes are below 0x80, no addition
 * here carries from one byte into the next; if one is not, its own high bit is set already.
 */
function marksOf(word: number): number {
  const isNotQuote = (word ^ 0x22222222) + 0x7f7f7f7f
  const isNotBackslash = (word ^ 0x5c5c5c5c) + 0x7f7f7f7f
  const isFromSpace = word + 0x60606060
  const isDelete = word + 0x01010101
  return word | isDelete | ~(isNotQuote & isNotBackslash & isFromSpace)
}

function writeBytes(bytes: Uint8Array, to: Uint8Array, at: number): void {
  for (let i = 0; i < bytes.length; i++) to[at + i] = bytes[i] ?? 0
}

/** The most bytes that {@link PutJsonWriter} writes beside the body of a decree. */
export const PUT_JSON_HEAD_BYTES_MAX = 160

const [SESSION_AT, SEQ_AT, ACKED_AT, TIME_AT] = INTEGERS_AT
const SESSION = encodeUtf8(',{"session":')
const SEQ = encodeUtf8(',"seq":')
const ACKED = encodeUtf8(',"acked":')
const TIME = encodeUtf8(',"time":')
const BODY = encodeUtf8(',"body":')
const [OPEN, CLOSE, COMMA, BRACE] = [0x5b, 0x5d, 0x2c, 0x7d]
const [DIGIT_0, DIGIT_9] = [0x30, 0x39]

/** Where the lower four bytes of the seq are in an envelope. */
const SEQ_LOW_AT = SEQ_AT + 3
/** The four bytes from each of these offsets on cover all the rest of an envelope's head. */
const OTHERS_AT = [0, 4, 8, 12, SEQ_AT - 1, ACKED_AT, ACKED_AT + 3]

/**
 * The JSON before the body of a decree: `[number,{"session":…,"body":`. For the next decree mostly only the number and
 * the seq are larger by one, so that the text is changed in place.
 */
class JsonHead {
  private readonly bytes = new Uint8Array(PUT_JSON_HEAD_BYTES_MAX)
  text = this.bytes
  private number = Number.NaN
  private numberEnd = 0
  private seqLow = 0
  private seqEnd = 0
  /** The bytes of the envelope at {@link OTHERS_AT}. */
  private readonly others = OTHERS_AT.map(() => 0)

  /** @param at where the envelope begins in the view @returns false if the text must be written again from the start */
  turnToNext(number: number, view: DataView, at: number): boolean {
    const seqLow = view.getInt32(at + SEQ_LOW_AT)
    // From 2^32 - 1 to 0 the higher bytes would have to change too. If they are the same, this is a much earlier seq.
    if (number !== this.number + 1 || seqLow !== this.seqLow + 1 || seqLow === 0) return false
    for (let i = 0; i < OTHERS_AT.length; i++)
      if (view.getInt32(at + (OTHERS_AT[i] ?? 0)) !== this.others[i]) return false
    this.number = number
    this.seqLow = seqLow
    return this.countUp(this.numberEnd) && this.countUp(this.seqEnd)
  }

  turnTo(number: number, view: DataView, at: number): void {
    this.number = number
    this.seqLow = view.getInt32(at + SEQ_LOW_AT)
    for (const [i, offset] of OTHERS_AT.entries()) this.others[i] = view.getInt32(at + offset)
    const { bytes } = this
    bytes[0] = OPEN
    this.numberEnd = writeDecimal(bytes, 1, number)
    const sessionEnd = writeDecimal(bytes, write(bytes, this.numberEnd, SESSION), integerIn(view, at + SESSION_AT))
    this.seqEnd = writeDecimal(bytes, write(bytes, sessionEnd, SEQ), integerIn(view, at + SEQ_AT))
    const ackedEnd = writeDecimal(bytes, write(bytes, this.seqEnd, ACKED), integerIn(view, at + ACKED_AT))
    const timeEnd = writeDecimal(bytes, write(bytes, ackedEnd, TIME), integerIn(view, at + TIME_AT))
    const end = write(bytes, timeEnd, BODY)
    if (this.text.length !== end) this.text = bytes.subarray(0, end)
  }

  /**
   * Adds one to the number whose digits end at this offset. @returns false if it needs another digit: then the digits
   * are wrong
   */
  private countUp(end: number): boolean {
    const { bytes } = this
    for (let i = end - 1; ; i--) {
      const digit = bytes[i] ?? 0
      if (digit < DIGIT_0) return false
      if (digit < DIGIT_9) {
        bytes[i] = digit + 1
        return true
      }
      bytes[i] = DIGIT_0
    }
  }
}

/** Writes decrees that are plain puts as JSON, without a parser. */
export class PutJsonWriter {
  private readonly target: Uint8Array
  private readonly view: DataView
  private readonly head = new JsonHead()

  constructor(target: Uint8Array) {
    this.target = target
    this.view = new DataView(target.buffer, target.byteOffset, target.length)
  }

  /**
   * Writes `[number,decree],`, with the decree as {@link decreeJsonString} gives it. The body is such JSON already, so
   * it is copied.
   *
   * The whole decree is copied first, so that its body lies where it belongs if the text before it has the same length
   * as the last one, and its head is read from there. To read the buffer of the decree, or to make a view of its body,
   * would cost as much as a copy.
   * @param at from here on there must be room for the decree and {@link PUT_JSON_HEAD_BYTES_MAX} more bytes. All of
   * that may be overwritten, whatever is returned
   * @returns the offset after it; -1 for any other decree
   */
  write(at: number, number: number, decree: Uint8Array): number {
    const { target, view, head } = this
    if (decree.length < DECREE_HEAD_BYTES) return -1
    let bodyAt = at + head.text.length
    target.set(decree, bodyAt - DECREE_HEAD_BYTES)
    if (!head.turnToNext(number, view, bodyAt - DECREE_HEAD_BYTES)) {
      if (!isDecree(decree)) return -1
      head.turnTo(number, view, bodyAt - DECREE_HEAD_BYTES)
      bodyAt = at + head.text.length
      target.set(decree, bodyAt - DECREE_HEAD_BYTES)
    }
    const end = bodyAt + decree.length - DECREE_HEAD_BYTES
    if (plainKeyLengthIn(view, bodyAt, end) < 0) return -1
    target.set(head.text, at)
    target[end] = BRACE
    target[end + 1] = CLOSE
    target[end + 2] = COMMA
    return end + 3
  }
}

/** Reads what writeInteger wrote. Also reads the byte before it, which must be there. */
const integerIn = (view: DataView, at: number): number =>
  (view.getUint32(at - 1) & 0xff_ffff) * 0x1_0000_0000 + view.getUint32(at + 3)

function write(target: Uint8Array, at: number, part: Uint8Array): number {
  target.set(part, at)
  return at + part.length
}
