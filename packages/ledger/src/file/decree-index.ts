import {
  applyRecord,
  type Ballot,
  type Decree,
  type DurableState,
  forEachReplaced,
  type LedgerRecord,
} from '@paxon/synod'
import { type Batch, recordsFrom } from './batch.ts'
import { nullIfMalformed } from './checksummed-frame.ts'

/** An in-memory index from decree numbers to their locations in the ledger's pages (log segment files). */

/**
 * The location of decrees `from` to `to`: consecutive records in `page`, between the byte offsets `offset` and `end`.
 */
export interface DecreeRange {
  readonly from: number
  readonly to: number
  readonly page: number
  readonly offset: number
  readonly end: number
}

/**
 * Consecutive records are merged into one `DecreeRange` up to about this size. A range is fetched with a single disk
 * read.
 */
export const RANGE_BYTES_MAX = 256 * 1024

/**
 * Maps decree numbers to byte ranges in the ledger's files.
 *
 * Several records may have the same decree number, and {@link forEachReplaced} decides which one counts. A reader scans
 * a range in order, and takes the first record that has the number it needs. So where a later record must win,
 * {@link add} starts a new range.
 */
export class DecreeIndex {
  /** Sorted by decree number, without overlaps. */
  private ranges: DecreeRange[] = []
  /**
   * The latest range, which the next record may extend. Null if the next record must start a new range, as when the
   * last one ended with decrees that were not indexed.
   */
  private open: DecreeRange | null = null

  /** For each page, the offset at which its last indexed record ends. */
  private readonly used = new Map<number, number>()

  /** Indexes a record's decrees, if it has any. Must be called before the record is applied to `state`. */
  add(state: DurableState, record: LedgerRecord, page: number, offset: number, end: number): void {
    if (!('decrees' in record)) return
    const ballot = record.type === 'Voted' ? record.ballot : null
    forEachReplaced(state, record, ballot, (replaces, from, to) => {
      if (replaces) this.put({ from, to, page, offset, end })
      else this.open = null
    })
  }

  /** Adds decrees of one record. They supersede whatever the index had for their numbers. */
  put(range: DecreeRange): void {
    const { open } = this
    const last = this.ranges.at(-1)
    const joined = open !== null && canExtend(open, range) ? extended(open, range) : range
    if (last === undefined || last.to < joined.from) this.ranges.push(joined)
    else if (last === open && joined !== range) this.ranges[this.ranges.length - 1] = joined
    else this.supersede(joined)
    this.open = joined
    this.used.set(range.page, range.end)
  }

  /**
   * Returns how many bytes of a page are in use. This may be far less than the file's size, since each restart leaves
   * its page unfinished and begins a new one.
   */
  usedBytesOf(page: number): number {
    return this.used.get(page) ?? 0
  }

  /** Estimates how many bytes were written to the pages after decree `number`. */
  bytesAfter(number: number): number {
    const range = this.ranges[this.firstEndingAt(number + 1)]
    if (range === undefined) return 0
    const { from, to, offset, end } = range
    let bytes = -offset - ((end - offset) * Math.max(0, number + 1 - from)) / (to + 1 - from)
    for (const [page, used] of this.used) if (page >= range.page) bytes += used
    return Math.round(bytes)
  }

  find(number: number): DecreeRange | null {
    const range = this.ranges[this.firstEndingAt(number)]
    return range === undefined || range.from > number ? null : range
  }

  /** Returns all ranges, sorted by decree number and without overlaps. */
  all(): readonly DecreeRange[] {
    return this.ranges
  }

  /** Removes all decrees above `number` from the index. */
  cutAfter(number: number): void {
    this.open = null
    const index = this.firstEndingAt(number + 1)
    const across = this.ranges[index]
    this.ranges.length = Math.min(index, this.ranges.length)
    if (across !== undefined && across.from <= number) this.ranges.push({ ...across, to: number })
  }

  /** Removes the decrees stored in `page` from the index. */
  forget(page: number): void {
    this.open = null
    this.ranges = this.ranges.filter((range) => range.page !== page)
  }

  /** Removes all decrees below `number` from the index. */
  cutBefore(number: number): void {
    this.open = null
    const index = this.firstEndingAt(number)
    const across = this.ranges[index]
    this.ranges = this.ranges.slice(index)
    if (across !== undefined && across.from < number) this.ranges[0] = { ...across, from: number }
    const first = this.firstPageOf(number) ?? 0
    for (const page of this.used.keys()) if (page < first) this.used.delete(page)
  }

  /** Returns the first page that holds decree `number` or a later one, or null if there is none. */
  firstPageOf(number: number): number | null {
    const pages = this.ranges.slice(this.firstEndingAt(number)).map(({ page }) => page)
    return pages.length === 0 ? null : pages.reduce((first, page) => Math.min(first, page))
  }

  /** Returns the lowest `from` such that decrees `from` to `number - 1` are all stored in `page` or later pages. */
  unbrokenFrom(number: number, page: number): number {
    let from = number
    for (let at = this.firstEndingAt(number - 1); at >= 0; at--) {
      const range = this.ranges[at]
      if (range === undefined || range.page < page || range.from >= from || range.to < from - 1) break
      from = range.from
    }
    return from
  }

  /** Returns the sorted ranges of decree numbers from `start` to `upTo` that no page holds. */
  missing(upTo: number, start = 1): { from: number; to: number }[] {
    const holes: { from: number; to: number }[] = []
    let next = start
    for (const { from, to } of this.ranges) {
      if (from > upTo) break
      if (from > next) holes.push({ from: next, to: from - 1 })
      next = Math.max(next, to + 1)
    }
    if (next <= upTo) holes.push({ from: next, to: upTo })
    return holes
  }

  private supersede(range: DecreeRange): void {
    const index = this.firstEndingAt(range.from)
    let after = index
    const kept: DecreeRange[] = [range]
    for (let old = this.ranges[after]; old !== undefined && old.from <= range.to; old = this.ranges[after]) {
      if (old.from < range.from) kept.unshift({ ...old, to: range.from - 1 })
      if (old.to > range.to) kept.push({ ...old, from: range.to + 1 })
      after += 1
    }
    this.ranges.splice(index, after - index, ...kept)
  }

  /** Returns the index in `ranges` of the first range that ends at or above `number`. */
  private firstEndingAt(number: number): number {
    let low = 0
    let high = this.ranges.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const range = this.ranges[middle]
      if (range !== undefined && range.to < number) low = middle + 1
      else high = middle
    }
    return low
  }
}

const canExtend = (open: DecreeRange, next: DecreeRange): boolean =>
  open.page === next.page && open.to + 1 === next.from && next.end - open.offset <= RANGE_BYTES_MAX

function extended({ from, page, offset }: DecreeRange, { to, end }: DecreeRange): DecreeRange {
  return { from, to, page, offset, end }
}

/** Decrees of one record, with consecutive numbers. `ballot` is null where they were learnt without a vote. */
export interface StoredRun {
  readonly from: number
  readonly ballot: Ballot | null
  readonly decrees: readonly Decree[]
}

/** Decodes the decrees of `range` from `bytes`, the slice of the page that it points to. @throws MalformedError */
export function* readRuns(bytes: Buffer, range: DecreeRange): Generator<StoredRun> {
  let next = range.from
  for (const record of recordsFrom(bytes, range.offset)) {
    if (!('decrees' in record)) continue
    const skipped = next - record.from
    if (skipped < 0 || skipped >= record.decrees.length) continue
    const decrees = record.decrees.slice(skipped, skipped + range.to - next + 1)
    yield { from: next, ballot: record.type === 'Voted' ? record.ballot : null, decrees }
    next += decrees.length
    if (next > range.to) return
  }
}

/**
 * Decodes the first decrees of `range`, up to about `maxBytes` but at least one. Stops at damage, so the result may be
 * empty.
 */
export function readDecrees(bytes: Buffer, range: DecreeRange, maxBytes: number): Decree[] {
  const taken: Decree[] = []
  let size = 0
  nullIfMalformed(() => {
    for (const { decrees } of readRuns(bytes, range)) {
      for (const decree of decrees) {
        if (taken.length > 0 && size + decree.length > maxBytes) return
        taken.push(decree)
        size += decree.length
      }
    }
  })
  return taken
}

/**
 * Applies the records of a batch to the state, and adds its decrees to the index. @param at the batch's offset in the
 * page
 */
export function applyBatch(state: DurableState, index: DecreeIndex, batch: Batch, page: number, at: number): void {
  for (const { record, offset, end } of batch.records) {
    index.add(state, record, page, at + offset, at + end)
    applyRecord(state, record)
  }
}
