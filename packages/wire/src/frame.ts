import { FIRST_LEVEL, isCostlyJson, LATEST_LEVEL, shortLivedBytes } from '@paxon/law'
import { asciiInto, bytesOf, copyParts, textOf, utf8 } from './bytes.js'
import { HEAD_BYTES_MAX, RUN_MAX } from './limits.js'

/**
 * The subprotocol that both sides name in a WebSocket handshake. Its number changes when frames have another form
 * than below.
 */
export const SUBPROTOCOL = 'parliament.v1'

/** The lowest and the highest version of the messages of god that this build speaks. */
export const VERSIONS: readonly [lowest: number, highest: number] = [1, 1]

/**
 * The same for messages between citizens and priests. Both name theirs when they meet, and neither sends what the other
 * does not know: watches, kept copies for pages, and the codes of errors that belong to them need version 2.
 */
export const CITIZEN_VERSIONS: readonly [lowest: number, highest: number] = [1, 5]
/** From this version of {@link CITIZEN_VERSIONS} on there are watches and pages. */
export const WATCH_VERSION = 2
/** From this version on there are requests about the roll, and a citizen learns from each `welcome`. */
export const ROLL_VERSION = 3
/** From this version on inquiries may share a head. */
export const INQUIRIES_VERSION = 3
/** From this version on a citizen knows the code FORBIDDEN. */
export const FORBIDDEN_VERSION = 3
/** From this version on a watch may say how much room its reader has. */
export const CHANGES_VERSION = 4
/** From this version on there are requests about accounts. */
export const ACCOUNTS_VERSION = 5

/**
 * The same for messages between priests. These versions are the feature levels: a priest whose parliament has reached a
 * level speaks no lower one.
 */
export const PEER_VERSIONS: readonly [lowest: number, highest: number] = [FIRST_LEVEL, LATEST_LEVEL]

/** The highest version that both sides speak, or null. */
export function commonVersion(theirs: readonly [number, number], ours = VERSIONS): number | null {
  const highest = Math.min(theirs[1], ours[1])
  return highest >= Math.max(theirs[0], ours[0]) ? highest : null
}

/**
 * A frame has three parts: the length of its head (4 bytes, little-endian), the head in JSON, and the bytes of
 * decrees and bodies. Decrees are never encoded again: their bytes are handed on as they are.
 */
export type FrameParts = readonly Uint8Array[]

/** Where the head begins. */
export const HEAD_AT = 4

/** The text of a BadFrame goes into logs, and may quote the frame. */
const REASON_CHARS_MAX = 200

/** A frame that cannot be decoded. Its sender loses that connection, and nothing else happens. */
export class BadFrame extends Error {
  override readonly name = 'BadFrame'

  constructor(reason: string) {
    super(reason.slice(0, REASON_CHARS_MAX))
  }
}

/** @returns what `decode` makes of the frame, or the reason why it could not be decoded */
export function tryDecode<T>(decode: (frame: Uint8Array) => T, frame: Uint8Array): T | BadFrame {
  try {
    return decode(frame)
  } catch (error) {
    if (error instanceof BadFrame) return error
    throw error
  }
}

export const encodeFrame = (head: unknown, bytes: readonly Uint8Array[]): FrameParts =>
  encodeFrameOf(JSON.stringify(head), bytes)

/** @param json the head as text */
export function encodeFrameOf(json: string, bytes: readonly Uint8Array[]): FrameParts {
  // Nearly all heads are ASCII: the length of their text is that of their bytes, so they are encoded in place.
  let frame = shortLivedBytes(HEAD_AT + json.length + bytesOf(bytes))
  let length = json.length
  if (!asciiInto(json, frame.subarray(HEAD_AT, HEAD_AT + length))) {
    const head = utf8(json)
    length = head.length
    frame = new Uint8Array(HEAD_AT + length + bytesOf(bytes))
    frame.set(head, HEAD_AT)
  }
  for (let i = 0; i < HEAD_AT; i++) frame[i] = length >>> (8 * i)
  copyParts(frame, HEAD_AT + length, bytes)
  return [frame]
}

/** From this average length on, to hand the parts of a frame to the kernel one by one is faster than to join them. */
const LONG_PART_BYTES = 16 * 1024

/**
 * The same, but long parts are not copied. They must not change any more, and what they are views of is kept until they
 * are sent. So this is not for replies, whose reader may be slow on purpose.
 */
export const encodeFrameAround = (json: string, bytes: readonly Uint8Array[]): FrameParts =>
  bytesOf(bytes) > LONG_PART_BYTES * bytes.length ? [...encodeFrameOf(json, []), ...bytes] : encodeFrameOf(json, bytes)

/** Where the head ends. @throws BadFrame */
export function headEnd(frame: Uint8Array): number {
  if (frame.length < HEAD_AT) throw new BadFrame('the frame has fewer than 4 bytes')
  const byte = (at: number) => frame[at] ?? 0
  const length = ((byte(3) << 24) | (byte(2) << 16) | (byte(1) << 8) | byte(0)) >>> 0
  if (length > HEAD_BYTES_MAX || HEAD_AT + length > frame.length)
    throw new BadFrame('the head is longer than the frame or the limit')
  return HEAD_AT + length
}

/** @param end see {@link headEnd} @throws BadFrame */
export function parseHead(frame: Uint8Array, end: number): unknown {
  const head = frame.subarray(HEAD_AT, end)
  if (isCostlyJson(head)) throw new BadFrame('the head is nested too deeply')
  try {
    return JSON.parse(textOf(head))
  } catch {
    throw new BadFrame('the head is not JSON')
  }
}

/** @throws BadFrame */
export function decodeFrame(frame: Uint8Array): { head: unknown; bytes: Uint8Array } {
  const end = headEnd(frame)
  return { head: parseHead(frame, end), bytes: frame.subarray(end) }
}

/** Splits the bytes behind a head, in the order in which the head names their lengths. */
export class BodySplitter {
  private readonly buffer: ArrayBufferLike
  /** Into the buffer. */
  private offset: number
  private readonly to: number
  private decrees = 0

  /** @param from where the head ended */
  constructor(bytes: Uint8Array, from = 0) {
    this.buffer = bytes.buffer
    this.offset = bytes.byteOffset + from
    this.to = bytes.byteOffset + bytes.length
  }

  /** @throws BadFrame */
  take(length: number): Uint8Array {
    const end = this.offset + length
    if (end > this.to) throw new BadFrame('the frame is shorter than its head says')
    const part = new Uint8Array(this.buffer, this.offset, length)
    this.offset = end
    return part
  }

  /**
   * Counts the decrees that the head announces. Olive-day decrees take no bytes, so a short frame could announce any
   * number of them without this limit.
   * @throws BadFrame
   */
  count(decrees: number): void {
    this.decrees += decrees
    if (this.decrees > RUN_MAX) throw new BadFrame(`the frame has more than ${RUN_MAX} decrees`)
  }

  /** @throws BadFrame when bytes are left over. */
  end(): void {
    if (this.offset !== this.to) throw new BadFrame('the frame is longer than its head says')
  }
}

/** @deprecated It is called {@link BodySplitter}. */
export { BodySplitter as ByteReader }
