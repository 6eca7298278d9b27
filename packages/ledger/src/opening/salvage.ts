import { compareBallots, type LedgerRecord } from '@paxon/synod'
import { type BatchHead, batchAt, batchHeadAt, roundUpToSector, SECTOR_BYTES } from '../file/batch.js'
import { readCheckpoint } from '../file/checkpoint.js'
import { frameAt } from '../file/checksummed-frame.js'
import { layoutOf, mendTail, readHeader, readSeal, SEALS_END, sealOffset } from '../file/page.js'
import type { HeldDecree } from '../ledger.js'
import { batchesFrom, hasIntactCheckpoint } from './read-pages.js'

/** Collects the decrees that are still intact in damaged pages, for `refound`. No priest may vote with them. */
export class Salvage {
  private readonly found = new Map<number, HeldDecree>()
  /** The numbers voted for since the last gap in the records, and not yet known to have passed. */
  private readonly open = new Set<number>()

  /** Adds the decrees of a page, unless that page is whole. Pages must be added in order. */
  addPage(page: Buffer): void {
    mendTail(page)
    const header = readHeader(page)
    const start = header === null ? guessStart(page) : { number: header.before.batch, end: batchesFrom(header) }
    if (start === null) return
    const isIntact = header !== null && hasIntactCheckpoint(header, page)
    const checkpoint = isIntact ? readCheckpoint(page.subarray(layoutOf(header.format).bodyFrom, start.end)) : null
    const { extents, isComplete } = findBatches(page, start)
    const batches = extents.map(({ from, number }) => batchAt(page, from, number))
    if (isComplete && checkpoint !== null && !batches.includes(null)) return
    this.open.clear()
    for (const { from, to, value } of checkpoint?.state.entries.within() ?? [])
      for (let number = from; number <= to; number++) this.add({ number, ...value, passed: value.ballot === null })
    let last = start.number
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

/** Where a batch lies, whether or not its records are intact. */
type Extent = Pick<BatchHead, 'number' | 'from' | 'end'>
/** The place after a batch. */
type Edge = Pick<Extent, 'number' | 'end'>

/**
 * Locates a page's batches. Each head says where the next begins, so only a lost head makes a search necessary. But a
 * stored value can look like a batch. So what the search finds must fit between the batches that lead on from the
 * checkpoint and those that lead up to the seal.
 *
 * @param start where the checkpoint ends
 * @returns `isComplete`: whether the page has both seals, and the heads lead up to the newer one
 */
function findBatches(page: Buffer, start: Edge): { extents: Extent[]; isComplete: boolean } {
  const seals = [0, 1].flatMap((slot) => readSeal(page, sealOffset(slot)) ?? [])
  const sealed = seals.map(({ batch, from, end }) => ({ number: batch, from, end })).sort((a, b) => a.number - b.number)
  const front = followHeads(page, start)
  const known = front.at(-1) ?? start
  const newest = sealed.at(-1)
  if (newest === undefined || newest.number <= known.number) return { extents: front, isComplete: seals.length === 2 }

  const heads: Extent[] = []
  for (let from = known.end + SECTOR_BYTES; from < Math.min(newest.from, page.length); from += SECTOR_BYTES) {
    const head = batchHeadAt(page, from)
    // The batch after `known` has lost its head, so whatever else has its number is an imitation.
    if (head !== null && head.number > known.number + 1) heads.push(head)
  }
  const back = leadingUpTo(newest, [...sealed, ...heads])
  const [next = newest] = back
  const between = outermost(heads.filter(({ from }) => from < next.from))
  const fits = [...between, next].every((extent, place) => canFollow(between[place - 1] ?? known, extent))
  return { extents: [...front, ...(fits ? between : []), ...back, ...followHeads(page, newest)], isComplete: false }
}

/** Finds the first batch of a page without a header. It skips whole frames, so as not to look into the checkpoint's. */
function guessStart(page: Buffer): Edge | null {
  for (let at = SEALS_END; at < page.length; at = frameAt(page, at, page.length)?.end ?? roundUpToSector(at + 1)) {
    const head = batchHeadAt(page, at)
    if (head !== null) return { number: head.number - 1, end: at }
  }
  return null
}

/** Returns the batches that follow `start` without a gap. */
function followHeads(page: Buffer, start: Edge): Extent[] {
  const extents: Extent[] = []
  for (let last = start; ; ) {
    const head = batchHeadAt(page, last.end)
    if (head?.number !== last.number + 1) return extents
    extents.push(head)
    last = head
  }
}

/** Returns the longest run of batches that ends with `last`. Of two candidates for one place, the first wins. */
function leadingUpTo(last: Extent, candidates: readonly Extent[]): Extent[] {
  const byEnd = new Map(candidates.toReversed().map((extent) => [`${extent.number} ${extent.end}`, extent]))
  const run: Extent[] = []
  for (let next: Extent | undefined = last; next !== undefined; next = byEnd.get(`${next.number - 1} ${next.from}`))
    run.push(next)
  return run.reverse()
}

/** Leaves out the heads that lie within an earlier batch. */
function outermost(heads: readonly Extent[]): Extent[] {
  const kept: Extent[] = []
  for (const head of heads) if (head.from >= (kept.at(-1)?.end ?? 0)) kept.push(head)
  return kept
}

/** Whether there is room between two batches exactly if numbers are missing between them. */
function canFollow(before: Edge, { number, from }: Extent): boolean {
  const [lost, room] = [number - before.number - 1, from - before.end]
  return lost === 0 ? room === 0 : lost > 0 && room > 0
}
