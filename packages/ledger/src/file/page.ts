import { crc32 } from 'node:zlib'
import { WHOLE_BLOCKS_LEVEL } from '@paxon/law'
import type { Identity } from '@paxon/synod'
import { batchHeadAt, CHAIN_START, type ChainLink, SECTOR_BYTES } from './batch.ts'
import {
  asInteger,
  asObject,
  asString,
  frameAt,
  MalformedError,
  nullIfMalformed,
  orNull,
  parseJson,
  writeFrame,
} from './checksummed-frame.ts'
import { readBirth, readName } from './record.ts'

/**
 * The layout of a page (WAL segment file): a header, two seals (commit records), a checkpoint, and then batches. The
 * header and each seal have a block of their own, so that writing one never touches another. See
 * docs/internals/LEDGER.md.
 */
export const BLOCK_BYTES = 4096
/** The end of the seals' blocks. */
export const SEALS_END = 3 * BLOCK_BYTES
const MAGIC = Buffer.from('PAXONLGR', 'latin1')

/** What differs between the formats of pages. */
export interface Layout {
  /** The offset of the sector for the {@link FOLLOWED_MARK}. */
  readonly markOffset: number
  /** The offset of the checkpoint. */
  readonly bodyFrom: number
  /** The checkpoint is padded to a multiple of this. */
  readonly checkpointUnit: number
  /** Whether each seal is followed by a copy of the page's tail (see {@link SealEncoder}). */
  readonly copiesTail: boolean
}

/** The mark shares a block with a seal, which no longer matters once the next page exists. */
const SECTOR_LAYOUT: Layout = {
  markOffset: BLOCK_BYTES + SECTOR_BYTES,
  bodyFrom: SEALS_END,
  checkpointUnit: SECTOR_BYTES,
  copiesTail: false,
}

/** No write touches a block that holds the only copy of something synced. */
const BLOCK_LAYOUT: Layout = {
  markOffset: SEALS_END,
  bodyFrom: SEALS_END + BLOCK_BYTES,
  checkpointUnit: BLOCK_BYTES,
  copiesTail: true,
}

export const layoutOf = (format: number): Layout => (format < WHOLE_BLOCKS_LEVEL ? SECTOR_LAYOUT : BLOCK_LAYOUT)

/** The first block of a page. Identifies the ledger, and the batch that precedes the page. */
export interface Header {
  readonly format: number
  readonly page: number
  readonly me: Identity
  /** Null if the parliament was not founded yet when the page was made. */
  readonly parliament: string | null
  /** How many times the ledger had been opened when the page was made. */
  readonly start: number
  /**
   * The number of this ledger's first page. Pages with lower numbers belong to an earlier ledger, which was discarded
   * as untrustworthy.
   */
  readonly since: number
  /** Why the priest's previous ledger was discarded; null if this is its first ledger. */
  readonly doubt: string | null
  /** The last batch before this page's first. The checkpoint holds the state after that batch. */
  readonly before: ChainLink
  /** The first page and decree retained after truncation; null if the ledger was never truncated. */
  readonly kept: Kept | null
  /** The size and the checksum of the checkpoint. The name of this field is part of the file format. */
  readonly restatement: { readonly bytes: number; readonly crc: number }
}

/** A truncation point: the first page and the first decree that are retained. Earlier pages may be deleted. */
export interface Kept {
  readonly page: number
  readonly from: number
}

export const pageName = (page: number): string => `${String(page).padStart(8, '0')}.page`

const PAGE_NAME = /^(\d{8,})\.page$/

/** The number in a page's file name; null for other files. */
export function pageNumber(name: string): number | null {
  const digits = PAGE_NAME.exec(name)?.[1]
  return digits === undefined ? null : Number(digits)
}

export function encodeHeader(header: Header): Buffer {
  const { me, before, kept, ...rest } = header
  const block = Buffer.alloc(BLOCK_BYTES)
  MAGIC.copy(block)
  writeFrame(block, MAGIC.length, JSON.stringify({ ...rest, ...me, ...before, ...(kept && { kept }) }))
  return block
}

/** Decodes a page header, or returns null if the block is damaged. */
export function readHeader(block: Buffer): Header | null {
  const frame = frameAt(block, MAGIC.length, Math.min(block.length, BLOCK_BYTES))
  if (frame === null || MAGIC.compare(block, 0, MAGIC.length) !== 0) return null
  return nullIfMalformed(() => {
    const json = asObject(parseJson(frame.head))
    const format = asInteger(json.format, 1)
    const { bytes, crc } = asObject(json.restatement)
    return {
      format,
      page: asInteger(json.page, 1),
      me: { name: readName(json.name), incarnation: asInteger(json.incarnation, 1), birth: readBirth(json.birth) },
      parliament: orNull(json.parliament, asString),
      start: asInteger(json.start, 1),
      since: asInteger(json.since, 1),
      doubt: orNull(json.doubt, asString),
      before: readChainLink(json),
      // `kept` is present only if the ledger was truncated, which requires a format of at least `SNAPSHOTS_LEVEL`.
      kept: json.kept === undefined ? null : readKept(json.kept),
      restatement: { bytes: asInteger(bytes, 1), crc: asInteger(crc, 0) },
    }
  })
}

function readKept(value: unknown): Kept {
  const { page, from } = asObject(value)
  return { page: asInteger(page, 1), from: asInteger(from, 1) }
}

function readChainLink(json: Readonly<Record<string, unknown>>): ChainLink {
  const chain = asString(json.chain)
  if (chain.length !== CHAIN_START.chain.length) throw new MalformedError(`no chain: ${chain}`)
  return { batch: asInteger(json.batch, 0), chain }
}

/**
 * A batch's commit record: its byte range in the page, and the chain hash up to it. Recovery ignores a batch that was
 * never sealed.
 */
export interface Seal extends ChainLink {
  readonly from: number
  readonly end: number
  /** How many sectors of the batch were all zeros when written. If recovery finds more, some never reached the disk. */
  readonly zeros: number
  /** The boot id of the machine when the batch was written; null where it has none. */
  readonly boot: string | null
}

interface StoredSeal extends Seal {
  /** The CRC-32 of the copy of the tail; null in a format that has no such copy. */
  readonly tail: number | null
  /**
   * From this offset up to `end`, each sector that begins with a batch's head is a real batch, and no stored value.
   * Null in a format that does not record this.
   */
  readonly plainFrom: number | null
}

/**
 * Encodes the seals of one page, in order. A seal is one sector, which a disk writes atomically.
 *
 * The page's *tail* is the used part of its last block. The next batch writes that block again, so a power loss could
 * spoil synced batches there. Therefore a copy of the tail follows the seal, in a block that the next batch leaves
 * alone. It costs the disk nothing, since the seal's whole block is written anyway.
 */
export class SealEncoder {
  private readonly block = Buffer.alloc(BLOCK_BYTES)
  private readonly copiesTail: boolean
  private plainFrom: number

  constructor({ copiesTail, bodyFrom }: Layout) {
    this.copiesTail = copiesTail
    this.plainFrom = bodyFrom
  }

  /** Returns what to write at {@link sealOffset}. It is valid until the next call. @param bytes the seal's batch */
  encode({ batch, chain, from, end, zeros, boot }: Seal, bytes: Buffer): Buffer {
    const { block, copiesTail } = this
    const tail = block.subarray(SECTOR_BYTES, SECTOR_BYTES + (copiesTail ? end % BLOCK_BYTES : 0))
    // If the batch is shorter than the tail, the rest of the tail is still there from earlier calls.
    const added = Math.min(bytes.length, tail.length)
    bytes.copy(tail, tail.length - added, bytes.length - added)
    // Produces the same text as `JSON.stringify`, in a quarter of the time.
    const head = `{"batch":${batch},"chain":"${chain}","from":${from},"end":${end},"zeros":${zeros},"boot":${JSON.stringify(boot)}`
    const more = copiesTail ? `,"tail":${crc32(tail)},"plainFrom":${this.plainFromAfter(bytes, end)}` : ''
    block.fill(0, writeFrame(block, 0, `${head}${more}}`), SECTOR_BYTES)
    return block.subarray(0, SECTOR_BYTES + tail.length)
  }

  /** Moves `plainFrom` behind each imitation of a batch's head in `bytes`, which end at `end` in the page. */
  private plainFromAfter(bytes: Buffer, end: number): number {
    for (let at = SECTOR_BYTES; at < bytes.length; at += SECTOR_BYTES)
      if (batchHeadAt(bytes, at) !== null) this.plainFrom = end - bytes.length + at + SECTOR_BYTES
    return this.plainFrom
  }
}

/**
 * Puts the seals' intact copies of the tail back into `page`.
 * @returns the offset of the first block that this has changed; null if none
 */
export function mendTail(page: Buffer): number | null {
  let first: number | null = null
  for (const offset of [sealOffset(0), sealOffset(1)]) {
    const seal = readSeal(page, offset)
    if (seal === null || seal.tail === null || seal.end > page.length) continue
    const from = seal.end - (seal.end % BLOCK_BYTES)
    const copy = page.subarray(offset + SECTOR_BYTES, offset + SECTOR_BYTES + seal.end - from)
    if (crc32(copy) !== seal.tail || copy.equals(page.subarray(from, seal.end))) continue
    copy.copy(page, from)
    first = Math.min(first ?? from, from)
  }
  return first
}

/**
 * Returns the offset of a batch's seal (commit record). Batches alternate between two slots, so that the previous seal
 * survives if writing the new one fails.
 */
export const sealOffset = (batch: number): number => BLOCK_BYTES * (1 + (batch % 2))

/**
 * The sector with which a page records that a later page exists. Without it, a ledger that has lost its newest page
 * would look whole, and vote without the promises in that page. Releases before 0.14.0 never read this sector.
 */
export const FOLLOWED_MARK = Buffer.alloc(SECTOR_BYTES)
writeFrame(FOLLOWED_MARK, 0, '{"followed":true}')

/**
 * Whether a sector has most of the nonzero bytes of {@link FOLLOWED_MARK}. So a few flipped bits neither hide a mark,
 * which would hide the loss of the next page, nor turn the zeros in the newest page into one.
 */
export function isFollowedMark(sector: Uint8Array): boolean {
  const nonzero = FOLLOWED_MARK.filter((byte) => byte !== 0)
  const intact = FOLLOWED_MARK.filter((byte, at) => byte !== 0 && sector[at] === byte)
  return intact.length > nonzero.length / 2
}

/** Decodes the seal at `offset`, or returns null if it is missing or damaged. */
export function readSeal(page: Buffer, offset: number): StoredSeal | null {
  const frame = frameAt(page, offset, Math.min(page.length, offset + SECTOR_BYTES))
  if (frame === null) return null
  return nullIfMalformed(() => {
    const json = asObject(parseJson(frame.head))
    return {
      ...readChainLink(json),
      from: asInteger(json.from, SEALS_END),
      end: asInteger(json.end, SEALS_END),
      zeros: asInteger(json.zeros, 0),
      boot: orNull(json.boot, asString),
      tail: json.tail === undefined ? null : asInteger(json.tail, 0),
      plainFrom: json.plainFrom === undefined ? null : asInteger(json.plainFrom, SEALS_END),
    }
  })
}
