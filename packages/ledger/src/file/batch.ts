import { createHash, hash } from 'node:crypto'
import { FIRST_LEVEL, SHORT_CHAIN_LEVEL } from '@paxon/law'
import type { LedgerRecord } from '@paxon/synod'
import {
  asInteger,
  asObject,
  FRAME_HEAD_BYTES,
  type Frame,
  FrameBuffer,
  frameAt,
  MalformedError,
  nullIfMalformed,
  parseJson,
} from './checksummed-frame.ts'
import { readRecord, writeRecord } from './record.ts'

/** Encodes and decodes batches (the records that share one fsync), and computes the hash chain over them. */

/**
 * Batches are padded to whole sectors. Several can share a block, which `SealEncoder` in page.ts protects against a
 * power loss.
 */
export const SECTOR_BYTES = 512
/**
 * Fills the last sector of a batch. It is not zero, so that a sector that was written differs from one that never was.
 */
export const PADDING = 0xff
export const HEAD_BYTES = 64

/** The length of a chain hash in hex digits. */
const CHAIN_BYTES = 32

/**
 * Records that are made durable together, with one fsync. Encoded as a fixed-length head {batch, bytes}, the records,
 * and padding.
 */
export interface Batch {
  /** The batch's sequence number. It restarts at 1 when a ledger is discarded and begun anew. */
  readonly number: number
  readonly bytes: Buffer
  /**
   * Whether the hash chain over the batches covers only the first bytes of each record here. That is enough, since
   * those bytes include the record's checksum.
   */
  readonly hasShortChain: boolean
  readonly records: readonly PlacedRecord[]
}

/** A record and its byte range, relative to the start of its batch. */
export interface PlacedRecord {
  readonly record: LedgerRecord
  readonly offset: number
  readonly end: number
}

export const roundUpToSector = (length: number): number => Math.ceil(length / SECTOR_BYTES) * SECTOR_BYTES

/** Collects records and encodes them as a batch. */
export class BatchBuilder {
  private readonly buffer = new FrameBuffer()
  private added: LedgerRecord[] = []
  private records: PlacedRecord[] = []

  constructor() {
    this.clear()
  }

  get isEmpty(): boolean {
    return this.records.length + this.added.length === 0
  }

  add(record: LedgerRecord): void {
    this.added.push(record)
  }

  /**
   * Encodes the records added so far. {@link build} does this too; calling it earlier takes the work off the critical
   * path.
   */
  encode(): void {
    for (const record of this.added) {
      const offset = writeRecord(this.buffer, record)
      this.records.push({ record, offset, end: this.buffer.length })
    }
    this.added = []
  }

  /** Returns the finished batch. Its bytes are valid until {@link clear}. */
  build(number: number, format = FIRST_LEVEL): Batch {
    this.encode()
    const { length } = this.buffer
    // Record in the batch itself how it is hashed. The page's format would not tell us: opening a ledger copies its
    // last batch into a new page, whose format may be newer.
    const hasShortChain = format >= SHORT_CHAIN_LEVEL
    const head = `{"batch":${number},"bytes":${length - HEAD_BYTES}${hasShortChain ? ',"v":2' : ''}}`
    this.buffer.put(0, head.padEnd(HEAD_BYTES - FRAME_HEAD_BYTES))
    this.buffer.fillTo(roundUpToSector(length), PADDING)
    return { number, bytes: this.buffer.view(), hasShortChain, records: this.records }
  }

  clear(): void {
    this.added = []
    this.records = []
    this.buffer.clear()
    this.buffer.skip(HEAD_BYTES)
  }
}

/** What the head of a batch says. The offsets are in the page. */
export interface BatchHead {
  readonly number: number
  readonly from: number
  readonly recordsEnd: number
  readonly end: number
  readonly hasShortChain: boolean
}

/** Reads the head of a batch at `from`, or returns null if there is no intact one. */
export function batchHeadAt(page: Buffer, from: number): BatchHead | null {
  const head = frameAt(page, from, Math.min(page.length, from + HEAD_BYTES))
  if (head === null || head.end !== from + HEAD_BYTES) return null
  return nullIfMalformed(() => {
    const { batch, bytes, v } = asObject(parseJson(head.head))
    const recordsEnd = head.end + asInteger(bytes, 0)
    const end = from + roundUpToSector(recordsEnd - from)
    return { number: asInteger(batch, 1), from, recordsEnd, end, hasShortChain: v === 2 }
  })
}

/** Reads batch `number` at `offset`, or returns null if it is missing or damaged. The decrees are views of `page`. */
export function batchAt(page: Buffer, offset: number, number: number): Batch | null {
  const head = batchHeadAt(page, offset)
  if (head?.number !== number) return null
  const { recordsEnd, end, hasShortChain } = head
  if (end > page.length || page.subarray(recordsEnd, end).some((byte) => byte !== PADDING)) return null
  const records = nullIfMalformed(() => recordsIn(page, offset, recordsEnd))
  return records && { number, bytes: page.subarray(offset, end), hasShortChain, records }
}

function recordsIn(page: Buffer, batchFrom: number, recordsEnd: number): PlacedRecord[] {
  const records: PlacedRecord[] = []
  for (let offset = batchFrom + HEAD_BYTES; offset < recordsEnd;) {
    const frame = frameAt(page, offset, recordsEnd)
    if (frame === null) throw new MalformedError('no record')
    records.push({ record: readRecord(frame), offset: offset - batchFrom, end: frame.end - batchFrom })
    offset = frame.end
  }
  return records
}

/**
 * Yields the records in a slice of a page, skipping padding and batch heads.
 *
 * @param at the offset of `bytes` in the page
 * @throws MalformedError
 */
export function* recordsFrom(bytes: Buffer, at: number): Generator<LedgerRecord> {
  for (let offset = 0; offset < bytes.length;) {
    if (bytes[offset] === PADDING) {
      offset = roundUpToSector(at + offset + 1) - at
      continue
    }
    const frame = frameAt(bytes, offset, bytes.length)
    if (frame === null) throw new MalformedError('no record')
    if (!isBatchHead(frame)) yield readRecord(frame)
    offset = frame.end
  }
}

const isBatchHead = (frame: Frame): boolean => frame.head.startsWith('{"batch":')

/**
 * A position in the hash chain over all batches. `chain` is the SHA-256 of the previous `chain` and this batch, cut to
 * 128 bits, in hex. If two links are equal, so are all batches up to there.
 */
export interface ChainLink {
  readonly batch: number
  readonly chain: string
}

export const CHAIN_START: ChainLink = { batch: 0, chain: '0'.repeat(CHAIN_BYTES) }

export const sameLink = (a: ChainLink, b: ChainLink): boolean => a.batch === b.batch && a.chain === b.chain

export const nextLink = (before: ChainLink, batch: Batch): ChainLink => ({
  batch: batch.number,
  chain: chainHash(before.chain, batch).slice(0, CHAIN_BYTES),
})

/**
 * How many leading bytes of each record are hashed if `hasShortChain` is set. Hashing whole values cost a fifth of the
 * large-write throughput on a CPU without SHA-256 instructions.
 */
const CHAINED_BYTES = 256

function chainHash(before: string, { bytes, records, hasShortChain }: Batch): string {
  if (!hasShortChain) return createHash('sha256').update(before).update(bytes).digest('hex')
  const starts = Buffer.allocUnsafe(CHAIN_BYTES + HEAD_BYTES + CHAINED_BYTES * records.length)
  let at = starts.write(before, 'latin1')
  at += bytes.copy(starts, at, 0, HEAD_BYTES)
  for (const { offset, end } of records) at += bytes.copy(starts, at, offset, Math.min(end, offset + CHAINED_BYTES))
  return hash('sha256', starts.subarray(0, at), 'hex')
}

const ZEROS = Buffer.alloc(SECTOR_BYTES)

export function zeroSectors(bytes: Buffer): number {
  let count = 0
  for (let from = 0; from < bytes.length; from += SECTOR_BYTES) if (isZero(bytes, from)) count += 1
  return count
}

export const isAllZeros = (bytes: Buffer): boolean => zeroSectors(bytes) * SECTOR_BYTES >= bytes.length

function isZero(bytes: Buffer, from: number): boolean {
  const end = Math.min(from + SECTOR_BYTES, bytes.length)
  return bytes[from] === 0 && bytes.compare(ZEROS, 0, end - from, from, end) === 0
}
