import { isBefore, type KeyBounds, type RangeCondition, rangeCondition } from '@paxon/law'
import type { Entry, Page, PageOptions } from './list.ts'
import { isInRange, nameOfRange } from './ranges.ts'

/** Reads one page of a range for a transaction. */
export type ReadPage = (range: KeyBounds, options: Pick<PageOptions, 'after' | 'limit' | 'values'>) => Promise<Page>

/** A write that the transaction has buffered. A null value deletes the key. */
export interface OwnWrite {
  readonly key: string
  readonly value: string | null
}

/**
 * One `tx.list`, and what the commit must check for it. That is the range up to the last entry that the function has
 * taken, so a function that takes the first job of a queue does not conflict with one that appends a job.
 */
export class ListedRange {
  readonly name: string
  /** The decree as of which the range was read; null until its first page has arrived. */
  decree: number | null = null
  /** The condition for the part that the function has taken. */
  condition: RangeCondition
  readonly #range: KeyBounds

  constructor({ prefix, from, to }: KeyBounds) {
    this.#range = { prefix, from, to }
    this.name = nameOfRange(this.#range)
    // The part is empty at first. It must still lie within the range, since the caller may have rights only there.
    this.condition = { prefix, from, to: from ?? '', count: 0, newest: 0 }
  }

  has(key: string): boolean {
    return isInRange(this.#range, key)
  }

  /**
   * Yields the stored entries, with the transaction's own writes in their place.
   * @param writes those in this range
   * @param onStored is called before each stored entry is counted, and may refuse it
   */
  async *entries(
    readPage: ReadPage,
    { limit = Number.POSITIVE_INFINITY, values }: Pick<PageOptions, 'limit' | 'values'>,
    writes: readonly OwnWrite[],
    onStored: () => void,
  ): AsyncGenerator<Entry, undefined> {
    const own = writes.toSorted((a, b) => (isBefore(a.key, b.key) ? 1 : -1))
    const stored = storedEntries(this.#range, values, limit + own.length, async (...page) => {
      const found = await readPage(...page)
      this.decree ??= found.decree
      return found
    })
    let next = await stored.next()
    for (let left = limit; left > 0;) {
      const [entry, write] = [next.value, own.at(-1)]
      const isOwn = write !== undefined && (entry === undefined || !isBefore(entry.key, write.key))
      const key = isOwn ? write.key : entry?.key
      if (key === undefined) {
        this.condition = { ...this.condition, to: this.#range.to }
        break
      }
      const taken = entry?.key === key ? entry : undefined
      if (taken !== undefined) onStored()
      const { count, newest } = this.condition
      this.condition = {
        ...this.#range,
        to: `${key}\0`,
        count: taken === undefined ? count : count + 1,
        newest: Math.max(newest, taken?.version ?? 0),
      }
      if (isOwn) own.pop()
      const shown = isOwn ? ownEntry(write, values) : taken
      if (shown !== undefined) {
        left -= 1
        yield shown
      }
      if (taken !== undefined && left > 0) next = await stored.next()
    }
  }

  /** Lists the taken part again. The law does not report which condition of a commit has failed. */
  async hasChanged(readPage: ReadPage): Promise<boolean> {
    const { prefix, from, to, count, newest } = this.condition
    const entries: Entry[] = []
    // A list refuses a `to` just behind a key of the maximum length, so its end is checked here.
    for await (const entry of storedEntries(this.#range, false, count + 1, readPage))
      if (isInRange({ prefix, from, to }, entry.key)) entries.push(entry)
    const now = rangeCondition(this.#range, entries)
    return now.count !== count || now.newest !== newest
  }
}

/** Yields the first `most` entries of a range, all as of one decree. */
async function* storedEntries(
  range: KeyBounds,
  values: boolean | undefined,
  most: number,
  readPage: ReadPage,
): AsyncGenerator<Entry, undefined> {
  let after: string | undefined
  for (let left = most; left > 0;) {
    const page = await readPage(range, { after, values, limit: Number.isSafeInteger(left) ? left : undefined })
    yield* page.entries
    if (page.next === null) break
    after = page.next
    left -= page.entries.length
  }
}

function ownEntry({ key, value }: OwnWrite, values: boolean | undefined): Entry | undefined {
  if (value === null) return undefined
  return (values === false ? { key, version: 0 } : { key, value, version: 0 }) as Entry
}
