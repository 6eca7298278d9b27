import type { Birth } from '@paxon/synod'
import { type Disk, readOrNull } from '../disk/disk.js'
import {
  asInteger,
  asObject,
  asString,
  FRAME_HEAD_BYTES,
  type FrameBuffer,
  frameAt,
  nullIfMalformed,
  orNull,
  parseJson,
  writeFrame,
} from '../file/checksummed-frame.js'
import { BLOCK_BYTES } from '../file/page.js'
import { readBirth } from '../file/record.js'
import type { SnapshotInfo } from './snapshot-store.js'

/**
 * The layout of a snapshot's file: a block with the header, and then frames of one size, so that each piece is found by
 * its offset. Only the last frame may be shorter. The header is written last.
 */
const MAGIC = Buffer.from('PAXONSNP', 'latin1')
/** A frame is written at a time. Between two of them a batch has its turn at the disk. */
const STEP_BYTES = 256 * 1024
/** The head of a frame says where its bytes belong, so that no frame can take another's place. */
const PLACE_CHARACTERS = 16
/** How many bytes of a snapshot are in one frame. */
export const PIECE_BYTES = STEP_BYTES - FRAME_HEAD_BYTES - PLACE_CHARACTERS

export interface SnapshotHeader {
  readonly number: number
  readonly digest: string
  readonly bytes: number
  readonly parliament: string | null
  /** The ledger that the snapshot belongs to: one of an earlier birth does not count. */
  readonly birth: Birth
}

/**
 * What a file is tells its name, so that one rename changes it:
 *
 * - `agreed`: a majority has the same snapshot.
 * - `saved`: this priest has written it, and it was read back.
 * - `writing`: this priest writes it. The next opening removes it.
 * - `receiving`: another priest sends it. The digest in the name tells whether it can be gone on with.
 */
export type SnapshotFile =
  | { readonly kind: 'agreed' | 'saved' | 'writing'; readonly number: number }
  | { readonly kind: 'receiving'; readonly number: number; readonly digest: string }

export const snapshotFileName = (file: SnapshotFile): string =>
  file.kind === 'receiving'
    ? `${file.number}.${file.digest}.receiving`
    : `${file.number}.${file.kind === 'agreed' ? 'snapshot' : file.kind}`

const FILE_NAME = /^(\d{1,16})\.(?:(snapshot|saved|writing)|([0-9a-f]{32})\.receiving)$/

/** Null for other files. */
export function snapshotFileOf(name: string): SnapshotFile | null {
  const [, digits, kind, digest] = FILE_NAME.exec(name) ?? []
  const number = Number(digits)
  if (digest !== undefined) return { kind: 'receiving', number, digest }
  if (kind === undefined) return null
  return { kind: kind === 'snapshot' ? 'agreed' : (kind as 'saved' | 'writing'), number }
}

export function encodeSnapshotHeader(header: SnapshotHeader): Buffer {
  const block = Buffer.alloc(BLOCK_BYTES)
  MAGIC.copy(block)
  writeFrame(block, MAGIC.length, JSON.stringify(header))
  return block
}

/** Null where the block is damaged. */
export function readSnapshotHeader(block: Buffer): SnapshotHeader | null {
  const frame = frameAt(block, MAGIC.length, Math.min(block.length, BLOCK_BYTES))
  if (frame === null || MAGIC.compare(block, 0, MAGIC.length) !== 0) return null
  return nullIfMalformed(() => {
    const { number, digest, bytes, parliament, birth } = asObject(parseJson(frame.head))
    return {
      number: asInteger(number, 0),
      digest: asString(digest),
      bytes: asInteger(bytes, 0),
      parliament: orNull(parliament, asString),
      birth: readBirth(birth),
    }
  })
}

/** Where the frame lies that has the byte at this offset of the snapshot. */
export const frameOffset = (offset: number): number => BLOCK_BYTES + Math.floor(offset / PIECE_BYTES) * STEP_BYTES

/** Encodes the bytes that begin at an offset, which is a multiple of {@link PIECE_BYTES}. */
export function encodePiece(buffer: FrameBuffer, offset: number, piece: Uint8Array): Buffer {
  buffer.clear()
  buffer.add(placeOf(offset), [piece])
  return buffer.view()
}

/**
 * Reads back what {@link encodePiece} wrote. Null where it is damaged.
 * @param bytes of the file, from {@link frameOffset} on
 */
export function readPiece(bytes: Buffer, offset: number, total: number): Uint8Array | null {
  const frame = frameAt(bytes, 0, bytes.length)
  const isRight = frame?.head === placeOf(offset) && frame.body.length === Math.min(PIECE_BYTES, total - offset)
  return isRight ? frame.body : null
}

const placeOf = (offset: number): string => String(offset).padEnd(PLACE_CHARACTERS)

/** How many bytes of the file a piece takes at most. */
export const PIECE_FRAME_BYTES = STEP_BYTES

/**
 * Room for one frame. Whoever reads many frames uses it for all of them: after each 64 MiB of new buffers V8 marks the
 * whole heap, which takes seconds with a large store.
 */
export const frameBuffer = (): Buffer => Buffer.allocUnsafe(STEP_BYTES)

/**
 * How much of a snapshot that was being received can be gone on with. Each frame was written after the one before it
 * was synced. So only the last one may be torn, or its sync may have failed: it is written again.
 */
export const receivedBytes = (fileSize: number): number =>
  Math.max(0, Math.ceil((fileSize - BLOCK_BYTES) / STEP_BYTES) - 1) * PIECE_BYTES

/** All bytes of a snapshot of this length; null where it is damaged. */
export function readWhole(disk: Disk, path: string, length: number): Uint8Array | null {
  const bytes = new Uint8Array(length)
  const buffer = frameBuffer()
  for (let offset = 0; offset < length; offset += PIECE_BYTES) {
    const frame = readOrNull(disk, path, frameOffset(offset), STEP_BYTES, buffer)
    const piece = frame && readPiece(frame, offset, length)
    if (piece === null) return null
    bytes.set(piece, offset)
  }
  return bytes
}

/** Reads all of a snapshot, and yields after each piece. @returns whether all of it is intact */
export function* isIntact(disk: Disk, path: string, { bytes }: SnapshotInfo): Generator<void, boolean> {
  const buffer = frameBuffer()
  for (let offset = 0; offset < bytes; offset += PIECE_BYTES) {
    const frame = readOrNull(disk, path, frameOffset(offset), STEP_BYTES, buffer)
    if (frame === null || readPiece(frame, offset, bytes) === null) return false
    yield
  }
  return true
}
