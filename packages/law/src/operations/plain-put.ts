import { encodeUtf8 } from '../encoding.ts'
import { KEY_BYTES_MAX, VALUE_BYTES_MAX } from '../limits.ts'

/**
 * Recognises a plain put without parsing it: one whose key and value are printable ASCII that needs no JSON escapes.
 * Its body can be copied unchanged into a messagebook (message trace).
 */

/** Matches a fixed byte sequence, four bytes at a time. The last four may overlap the previous ones. */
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
/** The two bytes `"}`. */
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

/** Whether a byte is printable ASCII that needs no escape in a JSON string. */
const isPlain = (byte: number): boolean => byte >= 0x20 && byte <= 0x7e && byte !== QUOTE && byte !== 0x5c

/** Checks four bytes at a time, and tests the result only once, since most of the time per decree is spent here. */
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
