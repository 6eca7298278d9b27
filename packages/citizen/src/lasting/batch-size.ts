import { drawable, type KeyChange } from '@paxon/law'
import { BACKLOG_CHANGES, putsIn, type Room } from './backlog.ts'

/** The resources that a batch used, each as a fraction of its limit. */
export interface Load {
  readonly steps: number
  readonly bytes: number
  readonly time: number
}

interface Sample {
  readonly changes: number
  readonly load: Load
}

/**
 * A batch aims to use this fraction of a transaction's limits on steps and bytes. The rest is headroom, since changes
 * vary in cost.
 */
const FILLED = 0.7
/** The maximum growth factor between batches, since a few changes predict little about the rest. */
let GROWTH_MAX = 4

/**
 * Sizes a consumer's batches. Puts have a limit of their own, because handlers often ignore deletions. With a single
 * limit, a cheap batch of deletions would make the next batch of puts too large.
 */
export class BatchSizes {
  readonly #changes = new BatchSize()
  readonly #puts = new BatchSize()

  /** @param most the cap on changes per batch */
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
 * Estimates how many changes a consumer should take in its next batch, from the measured load of earlier ones. It tries
 * never to overshoot, because a failed batch is handled again, which repeats its side effects.
 */
class BatchSize {
  #limit = 1
  /** The size of the smallest batch that has failed, unless one as large has passed since. */
  #tooMany = Number.POSITIVE_INFINITY
  /** The smallest batch since the last failure. Comparing it with a larger one reveals the fixed cost per batch. */
  #smallest: Sample | null = null

  /** The normal limit on the changes in a batch. */
  get limit(): number {
    return this.#limit
  }

  /** A decree with up to this many changes is tried whole, even beyond `limit`. */
  get wholeUpTo(): number {
    return Math.max(this.#limit, this.#tooMany - 1)
  }

  passed(changes: number, load: Load): void {
    const last = { changes, load }
    if (changes >= this.#tooMany) this.#tooMany = Number.POSITIVE_INFINITY
    // Try at least two changes. With batches of one, we could never separate the cost per change from the fixed cost
    // per batch.
    const least = Math.min(2, this.#tooMany - 1)
    const fitting = Math.max(least, Math.floor(Math.min(this.#reaching(last, 'steps'), this.#reaching(last, 'bytes'))))
    const inTime = Math.ceil(this.#reaching(last, 'time'))
    this.#limit = Math.max(1, Math.min(fitting, inTime, Math.max(this.#limit, GROWTH_MAX * changes), BACKLOG_CHANGES))
    if (changes <= (this.#smallest?.changes ?? changes)) this.#smallest = last
  }

  /**
   * Shrinks later batches after a failure.
   * @param maySplit whether a single decree with this many changes should be split from now on
   */
  failed(changes: number, load: Load, maySplit: boolean): void {
    if (maySplit) this.#tooMany = Math.min(this.#tooMany, changes)
    this.#smallest = null
    this.#limit = Math.max(1, Math.floor(Math.min(this.#limit, changes / 2, changes / load.time)))
  }

  /** Estimates the batch size at which `measure` would reach its target. */
  #reaching({ changes, load }: Sample, measure: keyof Load): number {
    const aim = measure === 'time' ? 1 : FILLED
    const [used, smallest] = [load[measure], this.#smallest]
    const proportional = (changes * aim) / used
    if (smallest === null || changes < 2 * smallest.changes) return proportional
    const ofEach = (used - smallest.load[measure]) / (changes - smallest.changes)
    // Subtract the fixed cost per batch, and aim to fill the fraction `aim` of the remaining capacity.
    const fixed = Math.min(used, Math.max(0, used - ofEach * changes))
    return fixed < 1 ? (changes * aim * (1 - fixed)) / (used - fixed) : proportional
  }
}

drawable((draw) => {
  GROWTH_MAX = draw('GROWTH_MAX', GROWTH_MAX)
})
