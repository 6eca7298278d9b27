import { type Change, memoryOf } from '@paxon/law'

/** What one decree has changed. */
export interface Changes {
  readonly number: number
  readonly changes: readonly Change[]
}

/**
 * How much is kept, with {@link CHANGE_BYTES} for each change. A citizen whose connection has ended needs a second or
 * two to find another priest, and goes on there without a fresh state if the changes since then are still kept.
 */
export const CHANGES_BYTES_MAX = 16 * 1024 * 1024
/** What V8 needs for a change beside the characters of its key and value, about. */
const CHANGE_BYTES = 160
/** What it needs for the changes of a decree beside these. */
const DECREE_BYTES = 100
/** What it needs for each holder of a lock, about: every change of a lock lists all of them. */
const HOLDER_BYTES = 100

const bytesOf = ({ number, changes }: Changes): number => {
  let bytes = DECREE_BYTES + CHANGE_BYTES * changes.length
  for (let i = 0; i < changes.length; i++) {
    const change = changes[i]
    if (change === undefined) continue
    if ('key' in change) bytes += memoryOf(change.key) + memoryOf(change.value ?? '')
    else {
      bytes += memoryOf(change.lock) + HOLDER_BYTES * change.holders.length
      // The texts of those who held the lock before are those of earlier changes.
      for (const { token, value } of change.holders) if (token === number) bytes += memoryOf(value)
    }
  }
  return bytes
}

const DROPPED: Changes = { number: 0, changes: [] }

/** The last changes that the law has made, in their order, so that a watch can go on where it was interrupted. */
export class RecentChanges {
  /** The last changes are kept even if they take more, since they have yet to be sent. */
  bytesMax: number
  private kept: Changes[] = []
  /** The first one in `kept` that counts; the empty places before it are removed together, from time to time. */
  private first = 0
  private keptBytes = 0
  /** All changes after this decree are kept; null before the first is known. */
  private droppedTo: number | null = null
  private addedBytes = 0

  constructor(bytesMax = CHANGES_BYTES_MAX) {
    this.bytesMax = bytesMax
  }

  get bytes(): number {
    return this.keptBytes
  }

  /** Bytes that were ever added. */
  get added(): number {
    return this.addedBytes
  }

  /** The changes of the last decree that has made any. */
  get last(): Changes | undefined {
    return this.first < this.kept.length ? this.kept.at(-1) : undefined
  }

  /** Called in the order of the decrees' numbers. */
  add(changes: Changes): void {
    this.droppedTo ??= changes.number - 1
    this.kept.push(changes)
    const bytes = bytesOf(changes)
    this.keptBytes += bytes
    this.addedBytes += bytes
    while (this.keptBytes > this.bytesMax && this.first < this.kept.length - 1) this.dropFirst()
  }

  /** The law is at this decree; if nothing was added so far, nothing is known from before. */
  startAt(number: number): void {
    this.droppedTo ??= number
  }

  /** The law has another state, from which its decrees are carried out anew. */
  clear(): void {
    this.kept = []
    this.first = 0
    this.keptBytes = 0
    this.droppedTo = null
  }

  hasAllAfter(number: number): boolean {
    return this.droppedTo !== null && number >= this.droppedTo
  }

  /** All changes after this decree that are kept. */
  after(number: number): readonly Changes[] {
    let [from, to] = [this.first, this.kept.length]
    while (from < to) {
      const middle = (from + to) >>> 1
      if ((this.kept[middle]?.number ?? 0) <= number) from = middle + 1
      else to = middle
    }
    return this.kept.slice(from)
  }

  private dropFirst(): void {
    const first = this.kept[this.first]
    if (first === undefined) return
    this.droppedTo = first.number
    this.keptBytes -= bytesOf(first)
    this.kept[this.first] = DROPPED
    this.first += 1
    if (this.first < 1_024 || 2 * this.first < this.kept.length) return
    this.kept = this.kept.slice(this.first)
    this.first = 0
  }
}
