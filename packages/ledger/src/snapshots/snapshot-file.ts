import type { Birth } from '@paxon/synod'
import { type Disk, readOrNull } from '../disk/disk.ts'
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
} from '../file/checksummed-frame.ts'
import { BLOCK_BYTES } from '../file/page.ts'
import { readBirth } from '../file/record.ts'
import type { SnapshotInfo } from './snapshot-store.ts'

/**
 * The layout of a snapshot's file: a block with the header, and then frames of one size, so that each piece is found by
 * its offset. Only the last frame may be shorter. The header is written last.
 */
const MAGIC = Buffer.from('PAXONSNP', 'latin1')
/**
 * The size of a frame on disk. Frames are written one at a time, so that ledger batches can use the disk in between.
 */
const STEP_BYTES = 256 * 1024
/**
 * The length of a frame's head, which holds the frame's offset in the snapshot so that a misplaced frame is detected.
 */
const PLACE_CHARACTERS = 16
/** How many bytes of a snapshot are in one frame. */
export const PIECE_BYTES = STEP_BYTES - FRAME_HEAD_BYTES - PLACE_CHARACTERS

export interface SnapshotHeader {
  readonly number: number
  readonly digest: string
  readonly bytes: number
  readonly parliament: string | null
  /** The storage id of the ledger that the snapshot belongs to. Snapshots of an earlier ledger are not used. */
  readonly birth: Birth
}

/**
 * A snapshot file's state, which is encoded in its name so that one rename changes it:
 *
 * - `agreed`: a majority has the same snapshot.
 * - `saved`: this priest has written and verified it.
 * - `writing`: this priest is writing it. The next open removes it.
 * - `receiving`: another priest is sending it. The digest in the name shows whether a transfer can resume it.
 */
export type SnapshotFile =
  | { readonly kind: 'agreed' | 'saved' | 'writing'; readonly number: number }
  | { readonly kind: 'receiving'; readonly number: number; readonly digest: string }

export const snapshotFileName = (file: SnapshotFile): string =>
  file.kind === 'receiving'
    ? `${file.number}.${file.digest}.receiving`
    : `${file.number}.${file.kind === 'agreed' ? 'snapshot' : file.kind}`

const FILE_NAME = /^(\d{1,16})\.(?:(snapshot|saved|writing)|([0-9a-f]{32})\.receiving)$/

/** Parses a snapshot's file name. Returns null for other files. */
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

/** Decodes a snapshot header, or returns null if the block is damaged. */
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

/** Returns the file offset of the frame that contains byte `offset` of the snapshot. */
export const frameOffset = (offset: number): number => BLOCK_BYTES + Math.floor(offset / PIECE_BYTES) * STEP_BYTES

/** Encodes a chunk of a snapshot as a frame. `offset` must be a multiple of {@link PIECE_BYTES}. */
export function encodePiece(buffer: FrameBuffer, offset: number, piece: Uint8Array): Buffer {
  buffer.clear()
  buffer.add(placeOf(offset), [piece])
  return buffer.view()
}

/**
 * Reads back what {@link encodePiece} wrote, or returns null if it is damaged.
 *
 * @param bytes the file's bytes from {@link frameOffset} on
 */
export function readPiece(bytes: Buffer, offset: number, total: number): Uint8Array | null {
  const frame = frameAt(bytes, 0, bytes.length)
  const isRight = frame?.head === placeOf(offset) && frame.body.length === Math.min(PIECE_BYTES, total - offset)
  return isRight ? frame.body : null
}

const placeOf = (offset: number): string => String(offset).padEnd(PLACE_CHARACTERS)

/** The maximum size of one encoded chunk in the file. */
export const PIECE_FRAME_BYTES = STEP_BYTES

/**
 * Allocates a buffer for one frame. Reuse it across frames: after each 64 MiB of new buffers V8 marks the whole heap,
 * which takes seconds with a large store.
 */
export const frameBuffer = (): Buffer => Buffer.allocUnsafe(STEP_BYTES)

/**
 * Returns the snapshot offset at which an interrupted transfer resumes. Each frame was written after the previous one
 * was synced, so only the last may be torn or unsynced. That frame is received again.
 */
export const receivedBytes = (fileSize: number): number =>
  Math.max(0, Math.ceil((fileSize - BLOCK_BYTES) / STEP_BYTES) - 1) * PIECE_BYTES

/** Reads a whole snapshot of `length` bytes, or returns null if it is damaged. */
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

/** Returns whether every frame of a snapshot is intact; null if the disk cannot read one. Yields after each frame. */
export function* isIntact(disk: Disk, path: string, { bytes }: SnapshotInfo): Generator<void, boolean | null> {
  const buffer = frameBuffer()
  for (let offset = 0; offset < bytes; offset += PIECE_BYTES) {
    const frame = readOrNull(disk, path, frameOffset(offset), STEP_BYTES, buffer)
    if (frame === null) return null
    if (readPiece(frame, offset, bytes) === null) return false
    yield
  }
  return true
}
