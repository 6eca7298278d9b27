import { drawable } from '@paxon/law'
import type { SnapshotInfo } from '@paxon/ledger'
import { BadFrame } from '@paxon/wire'
import { SNAPSHOTS } from '../carrier.ts'

/*
 * The messages about snapshots between priests. The messenger carries them as opaque parts, like digests
 * (law/digest-comparison.ts) and forwarded requests.
 */

/** Names a snapshot: two with the same number and digest have the same bytes. */
export type SnapshotId = Pick<SnapshotInfo, 'number' | 'digest'>

/** A priest's snapshot list, and the first decree that its ledger still holds. */
export interface Held {
  readonly kind: 'held'
  readonly keptFrom: number
  readonly snapshots: readonly ListedSnapshot[]
  /**
   * How many voting priests are present and absent, excluding the receiver. Both are 0 if the sender cannot vote or is
   * catching up, since its roll may be outdated.
   */
  readonly seats?: { readonly present: number; readonly absent: number }
}

export interface ListedSnapshot extends SnapshotInfo {
  /** Ledger bytes after this snapshot. Set only in lists that have `seats`. */
  readonly bytesAfter?: number
}

/**
 * Returns the peer's snapshots that another priest can start from: a majority has agreed on them, and the peer still
 * has the decrees that follow. An old snapshot that is kept only for a download may fail the second test.
 */
export const startsIn = ({ keptFrom, snapshots }: Held): ListedSnapshot[] =>
  snapshots.filter(({ agreed, number }) => agreed && number + 1 >= keptFrom)

/** Asks for the bytes of a snapshot from an offset on. */
export interface PieceWanted extends SnapshotId {
  readonly kind: 'wanted'
  readonly offset: number
}

export interface Piece extends SnapshotId {
  readonly kind: 'piece'
  readonly offset: number
  readonly bytes: Uint8Array
}

export type SnapshotPart = Held | PieceWanted | Piece

/**
 * Maximum size of a snapshot chunk. It is kept below that of a batch of missed decrees, so that votes on the same
 * connection are not delayed.
 */
export let PIECE_BYTES_MAX = 512 * 1024

/**
 * Maximum length of a snapshot list. A priest has fewer: the last two agreed ones, two awaiting agreement, and those
 * being fetched.
 */
export const HELD_MAX = 64

const [HELD, WANTED, PIECE, HELD_WITH_SEATS] = [0, 1, 2, 3]
const NUMBER_BYTES = 8
const DIGEST_BYTES = 16
/** A message starts with two type bytes. A record consists of a number, a digest and a second number. */
const HEAD_BYTES = 2
const RECORD_BYTES = NUMBER_BYTES + DIGEST_BYTES + NUMBER_BYTES
/** In a list, each record has an extra byte for the `agreed` flag. */
const LISTED_BYTES = RECORD_BYTES + 1
const SEATS_AT = HEAD_BYTES + NUMBER_BYTES

/** Where the records of a list begin, and how long each is. */
const layoutOf = (hasSeats: boolean) =>
  hasSeats ? { first: SEATS_AT + 2, each: LISTED_BYTES + NUMBER_BYTES } : { first: SEATS_AT, each: LISTED_BYTES }

export function encodeSnapshotPart(part: SnapshotPart): Uint8Array {
  if (part.kind === 'held') {
    const snapshots = part.snapshots.slice(-HELD_MAX)
    const { seats } = part
    const { first, each } = layoutOf(seats !== undefined)
    const bytes = Buffer.alloc(first + snapshots.length * each)
    bytes[0] = SNAPSHOTS
    bytes[1] = seats ? HELD_WITH_SEATS : HELD
    if (seats) bytes.set([seats.present, seats.absent], SEATS_AT)
    bytes.writeBigUInt64BE(BigInt(part.keptFrom), HEAD_BYTES)
    for (const [i, info] of snapshots.entries()) {
      const at = first + i * each
      writeRecord(bytes, at, info, info.bytes)
      bytes[at + RECORD_BYTES] = info.agreed ? 1 : 0
      if (seats) bytes.writeBigUInt64BE(BigInt(Math.max(0, Math.round(info.bytesAfter ?? 0))), at + LISTED_BYTES)
    }
    return bytes
  }
  const content = part.kind === 'piece' ? part.bytes : new Uint8Array(0)
  const bytes = Buffer.alloc(HEAD_BYTES + RECORD_BYTES + content.length)
  bytes[0] = SNAPSHOTS
  bytes[1] = part.kind === 'piece' ? PIECE : WANTED
  writeRecord(bytes, HEAD_BYTES, part, part.offset)
  bytes.set(content, HEAD_BYTES + RECORD_BYTES)
  return bytes
}

/** @throws BadFrame */
export function decodeSnapshotPart(part: Uint8Array): SnapshotPart {
  const bytes = Buffer.from(part.buffer, part.byteOffset, part.length)
  const [kind, type] = bytes
  const hasSeats = type === HELD_WITH_SEATS
  const isList = hasSeats || type === HELD
  const { first, each } = layoutOf(hasSeats)
  const isComplete = bytes.length >= (isList ? first : HEAD_BYTES + RECORD_BYTES)
  if (kind !== SNAPSHOTS || !isComplete) throw new BadFrame('a carried part about snapshots is too short')
  if (isList) {
    const count = (bytes.length - first) / each
    if (!Number.isInteger(count) || count > HELD_MAX) throw new BadFrame('a carried part is not a list of snapshots')
    const snapshots = Array.from({ length: count }, (_, i): ListedSnapshot => {
      const at = first + i * each
      const { id, value } = readRecord(bytes, at)
      return {
        ...id,
        bytes: value,
        agreed: bytes[at + RECORD_BYTES] === 1,
        ...(hasSeats && { bytesAfter: readNumber(bytes, at + LISTED_BYTES) }),
      }
    })
    const seats = hasSeats && { present: bytes.readUInt8(SEATS_AT), absent: bytes.readUInt8(SEATS_AT + 1) }
    return { kind: 'held', keptFrom: readNumber(bytes, HEAD_BYTES), snapshots, ...(seats && { seats }) }
  }
  const { id, value: offset } = readRecord(bytes, HEAD_BYTES)
  if (type === PIECE) return { kind: 'piece', ...id, offset, bytes: bytes.subarray(HEAD_BYTES + RECORD_BYTES) }
  if (type !== WANTED || bytes.length > HEAD_BYTES + RECORD_BYTES)
    throw new BadFrame('a carried part about snapshots has an unknown form')
  return { kind: 'wanted', ...id, offset }
}

function writeRecord(bytes: Buffer, at: number, { number, digest }: SnapshotId, value: number): void {
  bytes.writeBigUInt64BE(BigInt(number), at)
  bytes.write(digest, at + NUMBER_BYTES, DIGEST_BYTES, 'hex')
  bytes.writeBigUInt64BE(BigInt(value), at + NUMBER_BYTES + DIGEST_BYTES)
}

function readRecord(bytes: Buffer, at: number): { readonly id: SnapshotId; readonly value: number } {
  const digest = bytes.toString('hex', at + NUMBER_BYTES, at + NUMBER_BYTES + DIGEST_BYTES)
  return { id: { number: readNumber(bytes, at), digest }, value: readNumber(bytes, at + NUMBER_BYTES + DIGEST_BYTES) }
}

function readNumber(bytes: Buffer, at: number): number {
  const number = Number(bytes.readBigUInt64BE(at))
  if (!Number.isSafeInteger(number)) throw new BadFrame('a carried part about snapshots has a number above 2^53 - 1')
  return number
}

drawable((draw) => {
  PIECE_BYTES_MAX = draw('PIECE_BYTES_MAX', PIECE_BYTES_MAX)
})
