import { crc32 } from 'node:zlib'
import { bytesOf, copyParts } from '@paxon/wire'

/**
 * A frame is the checksummed unit in which every part of a page is written: a JSON head and a binary body.
 *
 *     u32 length of all after the checksum | u32 checksum | u32 length of the head | head | body
 *
 * The checksum is the CRC-32 of everything after it, seeded with the length. Numbers are big-endian. No frame is all
 * zeros, so unwritten space is never mistaken for one.
 */
export interface Frame {
  readonly head: string
  readonly body: Uint8Array
  /** The offset after the frame. */
  readonly end: number
}

const LENGTH_BYTES = 4
const CHECKED_FROM = 8
const HEAD_FROM = 12

/** Reads the frame at `offset`. Returns null if it extends beyond `limit` or its checksum is wrong. */
export function frameAt(bytes: Buffer, offset: number, limit: number): Frame | null {
  if (offset + HEAD_FROM > limit) return null
  const length = bytes.readUInt32BE(offset)
  const end = offset + CHECKED_FROM + length
  if (length < HEAD_FROM - CHECKED_FROM || end > limit) return null
  if (crc32(bytes.subarray(offset + CHECKED_FROM, end), length) !== bytes.readUInt32BE(offset + LENGTH_BYTES))
    return null
  const bodyFrom = offset + HEAD_FROM + bytes.readUInt32BE(offset + CHECKED_FROM)
  if (bodyFrom > end) return null
  return {
    head: bytes.toString('utf8', offset + HEAD_FROM, bodyFrom),
    body: new Uint8Array(bytes.buffer, bytes.byteOffset + bodyFrom, end - bodyFrom),
    end,
  }
}

/**
 * Returns the size of the frame at `offset` from its unverified length field. Requires {@link FRAME_HEAD_BYTES} bytes
 * at `offset`.
 */
export const frameBytes = (bytes: Buffer, offset: number): number => CHECKED_FROM + bytes.readUInt32BE(offset)

const LENGTH_START = 64 * 1024
/**
 * `clear` replaces a buffer larger than this once it is mostly unused, so that one large batch does not pin its memory
 * forever.
 */
const LENGTH_KEPT = 1024 * 1024
const UTF8_BYTES_MAX = 3

/** A growable buffer for encoding frames. The bytes of a body are copied only once. */
export class FrameBuffer {
  private bytes = Buffer.allocUnsafe(LENGTH_START)
  length = 0

  /** Appends a frame and returns its offset. */
  add(head: string, body: readonly Uint8Array[] = []): number {
    const offset = this.length
    this.makeRoom(HEAD_FROM + head.length * UTF8_BYTES_MAX + bytesOf(body))
    const headLength = this.bytes.write(head, offset + HEAD_FROM, 'utf8')
    this.bytes.writeUInt32BE(headLength, offset + CHECKED_FROM)
    const end = copyParts(this.bytes, offset + HEAD_FROM + headLength, body)
    check(this.bytes, offset, end)
    this.length = end
    return offset
  }

  /** Writes a frame without a body into the bytes that {@link skip} left free. */
  put(offset: number, head: string): void {
    writeFrame(this.bytes, offset, head)
  }

  /** Leaves the next bytes free for a later {@link put}. */
  skip(length: number): void {
    this.makeRoom(length)
    this.length += length
  }

  fillTo(length: number, byte: number): void {
    const from = this.length
    this.skip(length - from)
    this.bytes.fill(byte, from, length)
  }

  /** A view of the bytes, valid until the next change. */
  view(): Buffer {
    return this.bytes.subarray(0, this.length)
  }

  clear(): void {
    if (this.bytes.length > Math.max(LENGTH_KEPT, 4 * this.length)) this.bytes = Buffer.allocUnsafe(LENGTH_START)
    this.length = 0
  }

  private makeRoom(more: number): void {
    const needed = this.length + more
    if (needed <= this.bytes.length) return
    const larger = Buffer.allocUnsafe(Math.max(needed, 2 * this.bytes.length))
    this.bytes.copy(larger, 0, 0, this.length)
    this.bytes = larger
  }
}

/** A frame's overhead in bytes, in addition to its head and body. */
export const FRAME_HEAD_BYTES = HEAD_FROM

/** Writes a frame without a body into `bytes`, which must be large enough. Returns the offset after the frame. */
export function writeFrame(bytes: Buffer, offset: number, head: string): number {
  const headLength = bytes.write(head, offset + HEAD_FROM, 'utf8')
  bytes.writeUInt32BE(headLength, offset + CHECKED_FROM)
  const end = offset + HEAD_FROM + headLength
  check(bytes, offset, end)
  return end
}

function check(bytes: Buffer, offset: number, end: number): void {
  const length = end - offset - CHECKED_FROM
  bytes.writeUInt32BE(length, offset)
  bytes.writeUInt32BE(crc32(bytes.subarray(offset + CHECKED_FROM, end), length), offset + LENGTH_BYTES)
}

/** Strict readers for JSON from disk. Each returns a typed value or throws a {@link MalformedError}. */

/** Thrown for stored data that a ledger would not have written, even if its checksum is correct. */
export class MalformedError extends Error {
  override readonly name = 'MalformedError'
}

const refuse = (what: string, found: unknown): never => {
  throw new MalformedError(`${what} expected, found ${JSON.stringify(found)}`)
}

export type Fields = Readonly<Record<string, unknown>>

export const asObject = (value: unknown): Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Fields) : refuse('an object', value)

export const asArray = (value: unknown): readonly unknown[] => (Array.isArray(value) ? value : refuse('a list', value))

export const asString = (value: unknown): string => (typeof value === 'string' ? value : refuse('a text', value))

/** Returns `value` if it is a safe integer of at least `least`. */
export const asInteger = (value: unknown, least: number): number =>
  typeof value === 'number' && Number.isSafeInteger(value) && value >= least
    ? value
    : refuse(`a whole number from ${least}`, value)

export const orNull = <T>(value: unknown, read: (value: unknown) => T): T | null =>
  value === null ? null : read(value)

export function parseJson(json: string): unknown {
  try {
    return JSON.parse(json)
  } catch {
    return refuse('JSON', json.slice(0, 80))
  }
}

/** Returns what `read` returns, or null where it throws a {@link MalformedError}. */
export function nullIfMalformed<T>(read: () => T): T | null {
  try {
    return read()
  } catch (error) {
    if (error instanceof MalformedError) return null
    throw error
  }
}
