import type { KeyChange } from '@paxon/law'
import { BACKLOG_CHANGES, putsIn, type Room } from './backlog.js'

/** What a batch has used, each as a part of what it may use. */
export interface Load {
  readonly steps: number
  readonly bytes: number
  readonly time: number
}

interface Sample {
  readonly changes: number
  readonly load: Load
}

/** A batch aims at this part of a transaction's steps and bytes, since changes differ. */
const FILLED = 0.7
/** A batch is at most so many times as large as the last, since a few changes say little about the others. */
const GROWTH_MAX = 4

/** Puts have a limit of their own, since handlers often pass over deletions, as when the keys of an outbox expire. */
export class BatchSizes {
  readonly #changes = new BatchSize()
  readonly #puts = new BatchSize()

  /** @param most changes in any batch */
  room(most: number): Room {
    const [changes, puts] = [this.#changes, this.#puts]
    return {
      usual: { changes: Math.min(most, changes.limit), puts: puts.limit },
      whole: { changes: Math.min(most, changes.wholeUpTo), puts: puts.wholeUpTo },
    }
  }

  passed(changes: readonly KeyChange[], load: Load): void {
    for (const [size, count] of this.#counted(changes)) size.passed(count, load)
  }

  failed(changes: readonly KeyChange[], load: Load, maySplit: boolean): void {
    for (const [size, count] of this.#counted(changes)) size.failed(count, load, maySplit)
  }

  #counted(changes: readonly KeyChange[]): [BatchSize, number][] {
    const puts = putsIn(changes)
    const all: [BatchSize, number] = [this.#changes, changes.length]
    return puts === 0 ? [all] : [all, [this.#puts, puts]]
  }
}

/**
 * How many changes a consumer takes next. The effects of a batch that fails are repeated, so the size comes from what
 * the last batches have used, and not from trying.
 */
class BatchSize {
  #limit = 1
  /** The size of the smallest batch that has failed, unless one as large has passed since. */
  #tooMany = Number.POSITIVE_INFINITY
  /** The smallest batch since the last failure. Beside a larger one, it shows what a batch uses whatever its size. */
  #smallest: Sample | null = null

  /** The most changes in a batch of several decrees, or in a part of one. */
  get limit(): number {
    return this.#limit
  }

  /** A decree of up to so many changes is tried whole, also beyond the limit. */
  get wholeUpTo(): number {
    return Math.max(this.#limit, this.#tooMany - 1)
  }

  passed(changes: number, load: Load): void {
    const last = { changes, load }
    if (changes >= this.#tooMany) this.#tooMany = Number.POSITIVE_INFINITY
    // Only a second change shows whether the first has needed so much room for itself.
    const least = Math.min(2, this.#tooMany - 1)
    const fitting = Math.max(least, Math.floor(Math.min(this.#reaching(last, 'steps'), this.#reaching(last, 'bytes'))))
    const inTime = Math.ceil(this.#reaching(last, 'time'))
    this.#limit = Math.max(1, Math.min(fitting, inTime, Math.max(this.#limit, GROWTH_MAX * changes), BACKLOG_CHANGES))
    if (changes <= (this.#smallest?.changes ?? changes)) this.#smallest = last
  }

  /** @param maySplit whether decrees of this size are split from now on */
  failed(changes: number, load: Load, maySplit: boolean): void {
    if (maySplit) this.#tooMany = Math.min(this.#tooMany, changes)
    this.#smallest = null
    this.#limit = Math.max(1, Math.floor(Math.min(this.#limit, changes / 2, changes / load.time)))
  }

  /** The size at which a batch would reach its aim in one measure. */
  #reaching({ changes, load }: Sample, measure: keyof Load): number {
    const aim = measure === 'time' ? 1 : FILLED
    const [used, smallest] = [load[measure], this.#smallest]
    const proportional = (changes * aim) / used
    if (smallest === null || changes < 2 * smallest.changes) return proportional
    const ofEach = (used - smallest.load[measure]) / (changes - smallest.changes)
    // What every batch uses cannot be saved, so the aim is a part of the room that is left beside it.
    const fixed = Math.min(used, Math.max(0, used - ofEach * changes))
    return fixed < 1 ? (changes * aim * (1 - fixed)) / (used - fixed) : proportional
  }
}
