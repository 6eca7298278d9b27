import { compareBallots, type LedgerRecord } from '@paxon/synod'
import {
  type BatchHead,
  batchAt,
  batchHeadAt,
  HEAD_BYTES,
  PADDING,
  roundUpToSector,
  SECTOR_BYTES,
} from '../file/batch.ts'
import { readCheckpoint } from '../file/checkpoint.ts'
import { frameAt } from '../file/checksummed-frame.ts'
import { layoutOf, mendTail, readHeader, readSeal, SEALS_END, sealOffset } from '../file/page.ts'
import type { HeldDecree } from '../ledger.ts'
import { batchesFrom, hasIntactCheckpoint } from './read-pages.ts'

/** Collects the decrees that are still intact in damaged pages, for `refound`. No priest may vote with them. */
export class Salvage {
  private readonly found = new Map<number, HeldDecree>()
  /** The numbers voted for since the last gap in the records, and not yet known to have passed. */
  private readonly open = new Set<number>()

  /** Adds the decrees of a page, unless that page is whole. Pages must be added in order. */
  addPage(page: Buffer): void {
    mendTail(page)
    const header = readHeader(page)
    const start = header && { number: header.before.batch, end: batchesFrom(header) }
    const isIntact = header !== null && hasIntactCheckpoint(header, page)
    const checkpoint = isIntact ? readCheckpoint(page.subarray(layoutOf(header.format).bodyFrom, start?.end)) : null
    const { heads, isComplete } = findBatches(page, start)
    const batches = heads.map(({ from, number }) => batchAt(page, from, number))
    if (isComplete && checkpoint !== null && !batches.includes(null)) return
    this.open.clear()
    for (const { from, to, value } of checkpoint?.state.entries.within() ?? [])
      for (let number = from; number <= to; number++) this.add({ number, ...value, passed: value.ballot === null })
    let last = start?.number
    for (const batch of batches) {
      if (batch === null) continue
      // A lost record may have replaced an open vote. So such a vote stays, but no later record shows that it passed.
      if (batch.number - 1 !== last) this.open.clear()
      last = batch.number
      for (const { record } of batch.records) this.apply(record)
    }
  }

  /** Returns the decrees from number `first` on, sorted. */
  decreesFrom(first: number): HeldDecree[] {
    return [...this.found.values()].filter(({ number }) => number >= first).sort((a, b) => a.number - b.number)
  }

  private apply(record: LedgerRecord): void {
    if ('decrees' in record) {
      const ballot = record.type === 'Voted' ? record.ballot : null
      for (const [place, decree] of record.decrees.entries())
        this.add({ number: record.from + place, ballot, decree, passed: ballot === null })
    }
    if (record.type !== 'PassedTo') return
    for (const number of this.open) {
      const held = this.found.get(number)
      if (held === undefined || number > record.number) continue
      this.found.set(number, { ...held, passed: true })
      this.open.delete(number)
    }
  }

  private add(held: HeldDecree): void {
    const old = this.found.get(held.number)
    if (old !== undefined && (old.passed || (!held.passed && compareBallots(held.ballot, old.ballot) < 0))) return
    this.found.set(held.number, held)
    if (!held.passed) this.open.add(held.number)
  }
}

/** The number of a batch, and where it ends. */
type Edge = Pick<BatchHead, 'number' | 'end'>

/**
 * Locates a page's batches, whether or not their records are intact. Each head says where the next begins. A stored
 * value can look like a batch, so after a lost head only a place counts that cannot lie within a value.
 *
 * @param start where the checkpoint ends; null if the header is lost
 * @returns `isComplete`: whether the page has both seals, and the heads lead up to the newer one
 */
function findBatches(page: Buffer, start: Edge | null): { heads: BatchHead[]; isComplete: boolean } {
  const seals = [0, 1].flatMap((slot) => readSeal(page, sealOffset(slot)) ?? [])
  const afterLost = (at: number): number | null => {
    let next = Math.min(...seals.flatMap(({ from, end }) => [from, end]).filter((edge) => edge > at))
    for (const { plainFrom, end } of seals)
      for (let from = Math.max(at + SECTOR_BYTES, plainFrom ?? end); from < Math.min(end, next); from += SECTOR_BYTES)
        if (batchHeadAt(page, from) !== null) next = from
    return next < page.length ? next : null
  }
  const heads: BatchHead[] = []
  let isUnbroken = start !== null
  let at = start?.end ?? afterFrames(page, SEALS_END) ?? afterLost(SEALS_END)
  while (at !== null) {
    const [head, last] = [batchHeadAt(page, at), heads.at(-1) ?? start]
    if (head !== null && (last === null || canFollow(last, head))) {
      heads.push(head)
      at = head.end
    } else {
      if (seals.some(({ end }) => end > (last?.end ?? 0))) isUnbroken = false
      at = afterFrames(page, at + HEAD_BYTES) ?? afterLost(at)
    }
  }
  return { heads, isComplete: isUnbroken && seals.length === 2 }
}

/** Returns where the next batch begins, if only intact frames and their padding lie between `from` and there. */
function afterFrames(page: Buffer, from: number): number | null {
  // Erased flash memory reads as padding.
  if (page[from - (from % SECTOR_BYTES)] === PADDING) return null
  let at = from
  for (let frame = frameAt(page, at, page.length); frame !== null; frame = frameAt(page, at, page.length)) {
    if (batchHeadAt(page, at) !== null) return at
    at = frame.end
  }
  const padding = page.subarray(at, roundUpToSector(at))
  return padding.length > 0 && padding.every((byte) => byte === PADDING) ? roundUpToSector(at) : null
}

/** Whether the room between two batches fits the numbers that are missing between them. */
function canFollow(before: Edge, { number, from }: BatchHead): boolean {
  const [lost, room] = [number - before.number - 1, from - before.end]
  return lost === 0 ? room === 0 : lost > 0 && room >= lost * SECTOR_BYTES
}
