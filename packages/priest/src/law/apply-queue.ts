import { type DecreeOutcome, drawable } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import type { Decree, Effects, RollChange } from '@paxon/synod'
import { rollChangeBy } from './roll-conversions.ts'

export interface ApplyQueueOptions {
  /** `apply` returns null if the outcome is not known yet, as during a rebuild. */
  readonly law: { apply(number: number, decree: Decree): DecreeOutcome | null }
  readonly clock: Clock
  readonly onApplied: (number: number, outcome: DecreeOutcome, decree: Decree) => void
}

/**
 * How long the law may apply decrees without a break, ms. Without this limit, a busy president could miss its
 * heartbeats and have to resign.
 */
const SLICE_MS = 50
/** The clock is read once for this many decrees. Reading it for each would slow a fast law down. */
const DECREES_PER_CLOCK_READ = 8
/**
 * Before a decree of at least this size, the clock is always read. One large transaction can trigger a garbage
 * collection that uses up the whole time slice.
 */
const LONG_DECREE_BYTES = 2_048
/**
 * While more decrees or bytes than this are queued, the law keeps applying them even after its time slice has ended.
 * Otherwise the queue of a slow law could grow without bound.
 */
let WAITING_MAX = 65_536
let WAITING_BYTES_MAX = 64 * 1024 * 1024

/** Starts a time slice. @returns a function to call before each decree, which returns whether the slice is over */
export function beginSlice(clock: Clock): (next: Decree) => boolean {
  const end = clock.now() + SLICE_MS
  let count = 0
  let isOver = false
  return (next) => {
    const readsClock = count % DECREES_PER_CLOCK_READ === 0 || next.length >= LONG_DECREE_BYTES
    if (!isOver && count > 0 && readsClock) isOver = clock.now() >= end
    count += 1
    return isOver
  }
}

const bytesFrom = (waiting: Effects['passed'], from: number): number =>
  waiting.slice(from).reduce((sum, { decree }) => sum + decree.length, 0)

/**
 * Passed decrees that the law has not applied yet. They are applied in order and in time slices, between which the
 * priest answers heartbeats and votes.
 */
export class ApplyQueue {
  private readonly options: ApplyQueueOptions
  private waiting: Effects['passed'] = []
  private wasCutShort = false

  constructor(options: ApplyQueueOptions) {
    this.options = options
  }

  get isEmpty(): boolean {
    return this.waiting.length === 0
  }

  get count(): number {
    return this.waiting.length
  }

  /** Whether the last time slice ended before the queue was empty. */
  get isBehind(): boolean {
    return this.wasCutShort
  }

  /** While true, the priest should not ask peers for more missed decrees. */
  get isHalfFull(): boolean {
    return this.waiting.length > WAITING_MAX / 2 || bytesFrom(this.waiting, 0) > WAITING_BYTES_MAX / 2
  }

  get decrees(): readonly Decree[] {
    return this.waiting.map(({ decree }) => decree)
  }

  add(passed: Effects['passed']): void {
    if (passed.length > 0) this.waiting = this.waiting.length === 0 ? passed : [...this.waiting, ...passed]
  }

  /** Applies decrees for one time slice. @returns the roll changes among them */
  applySlice(): RollChange[] {
    const { law, clock, onApplied } = this.options
    const { waiting } = this
    this.waiting = []
    const rolls: RollChange[] = []
    const isOver = beginSlice(clock)
    let done = 0
    let bytesLeft: number | null = null
    for (const { number, decree } of waiting) {
      if (isOver(decree)) {
        bytesLeft ??= bytesFrom(waiting, done)
        if (waiting.length - done <= WAITING_MAX && bytesLeft <= WAITING_BYTES_MAX) break
        bytesLeft -= decree.length
      }
      done += 1
      const outcome = law.apply(number, decree)
      if (outcome === null) continue
      const change = rollChangeBy(outcome)
      if (change !== null) rolls.push(change)
      onApplied(number, outcome, decree)
    }
    this.wasCutShort = done < waiting.length
    if (this.wasCutShort) this.waiting = [...waiting.slice(done), ...this.waiting]
    return rolls
  }
}

drawable((draw) => {
  WAITING_MAX = draw('WAITING_MAX', WAITING_MAX)
  WAITING_BYTES_MAX = draw('WAITING_BYTES_MAX', WAITING_BYTES_MAX)
})
