import { encodeUtf8, writeDecimal } from '../encoding.js'
import { envelopeAt } from '../executor/date.js'
import { DECREE_HEAD_BYTES, INTEGERS_AT, isDecree } from '../executor/envelope.js'
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.js'

/**
 * Writes the most frequent decree into messagebooks without a parser: a plain put. Its key and value are printable
 * ASCII without characters that JSON escapes, so its body is already the JSON that a messagebook shows.
 */

/** Compares bytes with fixed ones, four at a time. The last four may overlap those before. */
class BytePattern {
  private readonly words: number[] = []
  private readonly lastAt: number
  private readonly last: number

  constructor(bytes: Uint8Array) {
    const view = new DataView(bytes.buffer)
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
const QUOTE = 0x22
const AROUND_BYTES = START.length + MIDDLE.length + END.length

/** Whether a body is a plain put. */
export const isPlainPut = (body: Uint8Array): boolean =>
  isPlainPutIn(new DataView(body.buffer), body.byteOffset, body.byteOffset + body.length)

function isPlainPutIn(view: DataView, from: number, to: number): boolean {
  const keyAt = from + START.length
  const valueEnd = to - END.length
  if (to - from <= AROUND_BYTES || !START_PATTERN.isAt(view, from)) return false
  let keyEnd = keyAt
  while (keyEnd < valueEnd && isPlain(view.getUint8(keyEnd))) keyEnd += 1
  const valueAt = keyEnd + MIDDLE.length
  if (keyEnd === keyAt || keyEnd - keyAt > KEY_BYTES_MAX || valueEnd < valueAt) return false
  if (valueEnd - valueAt > VALUE_BYTES_MAX || !MIDDLE_PATTERN.isAt(view, keyEnd)) return false
  return view.getUint16(valueEnd) === END_WORD && areAllPlain(view, valueAt, valueEnd)
}

/** Whether a character is ASCII that stands in a JSON string as it is. */
const isPlain = (byte: number): boolean => byte >= 0x20 && byte <= 0x7e && byte !== QUOTE && byte !== 0x5c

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
    const from = envelopeAt(decree)
    const headBytes = from + DECREE_HEAD_BYTES
    if (decree.length < headBytes) return -1
    let bodyAt = at + head.text.length
    target.set(decree, bodyAt - headBytes)
    if (!head.turnToNext(number, view, bodyAt - DECREE_HEAD_BYTES)) {
      if (!isDecree(decree.subarray(from))) return -1
      head.turnTo(number, view, bodyAt - DECREE_HEAD_BYTES)
      bodyAt = at + head.text.length
      target.set(decree, bodyAt - headBytes)
    }
    const end = bodyAt + decree.length - headBytes
    if (!isPlainPutIn(view, bodyAt, end)) return -1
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
