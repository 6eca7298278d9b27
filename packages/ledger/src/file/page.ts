import type { Identity } from '@paxon/synod'
import { CHAIN_START, type ChainLink, SECTOR_BYTES } from './batch.js'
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
} from './checksummed-frame.js'
import { readBirth, readName } from './record.js'

/**
 * The layout of a page (docs/internals/LEDGER.md has it as a table): a header, two seals, a checkpoint, and then
 * batches. The header and each seal have a block of their own, so that writing one never touches another.
 */
export const BLOCK_BYTES = 4096
export const BODY_FROM = 3 * BLOCK_BYTES
const MAGIC = Buffer.from('PAXONLGR', 'latin1')

/** Block 0: whose page this is, and which batch comes before it. */
export interface Header {
  readonly format: number
  readonly page: number
  readonly me: Identity
  /** Null if the parliament was not founded yet when the page was made. */
  readonly parliament: string | null
  /** How many times the ledger had been opened when the page was made. */
  readonly start: number
  /** The first page of this birth. All pages before it are in doubt. */
  readonly since: number
  /** Why the ledger got a new birth; null for the first birth of a ledger. */
  readonly doubt: string | null
  /** The last batch before the first one of this page. The checkpoint is the state after it. */
  readonly before: ChainLink
  /** What is left of a ledger that was cut; null where nothing was. */
  readonly kept: Kept | null
  /** The size and the checksum of the checkpoint. The name of this field is part of the file format. */
  readonly restatement: { readonly bytes: number; readonly crc: number }
}

/** The ledger is kept from a page and from a decree on. All pages before that page may go. */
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

/** Null where the block is damaged. */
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
      // Only a page of a ledger that was cut has this field, and its format is at least SNAPSHOTS_LEVEL.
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

/** A batch counts only with a seal, which says where in the page the batch lies and what the chain is up to it. */
export interface Seal extends ChainLink {
  readonly from: number
  readonly end: number
  /** How many sectors of the batch are all zeros. If more are found later, some were never written. */
  readonly zeros: number
  /** The boot id of the machine when the batch was written; null where it has none. */
  readonly boot: string | null
}

/** A seal fits into one sector, which a disk writes whole or not at all. */
export function encodeSeal({ batch, chain, from, end, zeros, boot }: Seal): Buffer {
  const sector = Buffer.allocUnsafe(SECTOR_BYTES)
  // The same text as JSON.stringify makes, in a quarter of the time.
  const head = `{"batch":${batch},"chain":"${chain}","from":${from},"end":${end},"zeros":${zeros},"boot":${JSON.stringify(boot)}}`
  return sector.fill(0, writeFrame(sector, 0, head))
}

/**
 * Batches use the two slots in turn, so that the seal of the batch before is still there if writing the new one fails.
 */
export const sealOffset = (batch: number): number => BLOCK_BYTES * (1 + (batch % 2))

/** Null where the sector holds no intact seal. */
export function readSeal(page: Buffer, offset: number): Seal | null {
  const frame = frameAt(page, offset, Math.min(page.length, offset + SECTOR_BYTES))
  if (frame === null) return null
  return nullIfMalformed(() => {
    const json = asObject(parseJson(frame.head))
    return {
      ...readChainLink(json),
      from: asInteger(json.from, BODY_FROM),
      end: asInteger(json.end, BODY_FROM),
      zeros: asInteger(json.zeros, 0),
      boot: orNull(json.boot, asString),
    }
  })
}
