import type { DecreeOutcome, LawExecutor } from '@paxon/law'
import { isTemporaryError, type Ledger } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import type { Decree } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { beginSlice } from './apply-queue.js'
import { type LawGuard, unguarded } from './law-state.js'

/** How much of the ledger is read at once at the start. */
const REPLAY_BYTES = 4 * 1024 * 1024

export interface ReplayOptions {
  /** Asked before each page; once it is false nothing more is applied, and `done` is not called. */
  readonly isWanted?: () => boolean
  /** Once it halts the law, the replay is done. */
  readonly guard?: LawGuard | undefined
  readonly onApplied?: (number: number, decree: Decree, outcome: DecreeOutcome) => void
}

/**
 * At the start of a priest: applies the decrees of the ledger up to a number, page by page, so that the event loop
 * stays free for other work.
 */
export function replayLedger(
  ledger: Ledger,
  executor: LawExecutor,
  upTo: number,
  done: (error: Error | null) => void,
  options: ReplayOptions = {},
): void {
  const { isWanted = () => true, guard = unguarded(executor), onApplied } = options
  if (!isWanted()) return
  if (executor.number >= upTo || guard.halt !== null) return done(null)
  ledger.read(executor.number, REPLAY_BYTES, (run, unreadable) => {
    if (!isWanted()) return
    if (unreadable !== null) return done(unreadable)
    if (run.decrees.length === 0) {
      const number = executor.number + 1
      return done(
        new ParliamentError(
          'LEDGER_FAILED',
          `decree ${number} is missing from the ledger, although its records say that it is there`,
        ),
      )
    }
    try {
      for (const [i, decree] of run.decrees.entries()) {
        const number = run.from + i
        if (number !== executor.number + 1 || number > upTo) continue
        const outcome = guard.apply(number, decree)
        if (outcome === null) break
        onApplied?.(number, decree, outcome)
      }
    } catch (error) {
      return done(error instanceof Error ? error : new Error(String(error)))
    }
    replayLedger(ledger, executor, upTo, done, options)
  })
}

export interface LawRebuildOptions {
  readonly ledger: Ledger
  readonly clock: Clock
  readonly executor: LawExecutor
  /** Puts the law back to an earlier state, from which it goes on. May call back in the same turn. */
  readonly restore: (done: (error: Error | null) => void) => void
  /**
   * The last decree that the priest has asked the law to apply. The ledger may hold later ones that have passed; they
   * must wait.
   */
  readonly requestedTo: () => number
  readonly apply: (number: number, decree: Decree) => void
  /** The law has caught up with `requestedTo`. */
  readonly onDone: () => void
  /** The law cannot be restored, the ledger cannot be read, or the law threw. */
  readonly onBroken: (error: Error) => void
}

interface PassedDecree {
  readonly number: number
  readonly decree: Decree
}

/** How much of the ledger is read at once during a rebuild. Between two reads the event loop does its other work. */
const REBUILD_BYTES = 1024 * 1024
/**
 * The most recent decrees are kept in memory too. The ledger returns a decree only after a record says that it has
 * passed, and that record is written with the next batch. What it cannot return yet is less than two windows of decrees
 * under way, of a few MiB each.
 */
const RECENT_MAX = 16_384
const RECENT_BYTES_MAX = 128 * 1024 * 1024

/**
 * While a priest goes on voting: puts its law back to an earlier state, and brings it up to the last decree that has
 * passed.
 */
export class LawRebuild {
  private readonly options: LawRebuildOptions
  private recent: PassedDecree[] = []
  private recentBytes = 0
  /** The law is being restored, or a part of the ledger is being read. */
  private isReading = false
  private isRestored = false
  private isStopped = false

  constructor(options: LawRebuildOptions) {
    this.options = options
  }

  begin(): void {
    this.isReading = true
    this.options.restore((error) => {
      this.isReading = false
      // After a temporary error, such as too little memory, the next tick tries again.
      if (this.isStopped || isTemporaryError(error?.cause)) return
      this.isRestored = error === null
      if (error === null) return this.readOn()
      this.stop()
      this.options.onBroken(error)
    })
  }

  /** Another decree has passed; called in the order of the numbers. */
  decreePassed(number: number, decree: Decree): void {
    this.recent.push({ number, decree })
    this.recentBytes += decree.length
    if (this.recent.length < 2 * RECENT_MAX && this.recentBytes < 2 * RECENT_BYTES_MAX) return
    const last = this.recent.slice(-RECENT_MAX)
    let bytes = 0
    const tooMany = last.findLastIndex((one) => {
      bytes += one.decree.length
      return bytes > RECENT_BYTES_MAX
    })
    this.keep(last.slice(tooMany + 1))
  }

  /**
   * Reads on in the ledger, unless a read is under way. Called regularly, since the ledger may have had nothing more to
   * return before.
   */
  readOn(): void {
    if (this.isReading || this.isStopped) return
    if (!this.isRestored) return this.begin()
    this.isReading = true
    const { ledger, executor, clock } = this.options
    ledger.read(executor.number, REBUILD_BYTES, (run, unreadable) => {
      this.isReading = false
      if (this.isStopped) return
      try {
        // After a temporary error, such as too many open files, the next tick tries again.
        if (unreadable !== null && !isTemporaryError(unreadable.cause)) throw unreadable
        const before = executor.number
        const isOver = beginSlice(clock)
        for (const [i, decree] of run.decrees.entries()) this.apply(run.from + i, decree, isOver)
        for (const { number, decree } of this.recent) this.apply(number, decree, isOver)
        if (this.isStopped) return
        this.keep(this.recent.filter(({ number }) => number > executor.number))
        if (executor.number >= this.options.requestedTo()) return this.done()
        if (executor.number > before) this.readOn()
      } catch (error) {
        this.stop()
        this.options.onBroken(error instanceof Error ? error : new Error(String(error)))
      }
    })
  }

  stop(): void {
    this.isStopped = true
  }

  private keep(recent: PassedDecree[]): void {
    this.recent = recent
    this.recentBytes = recent.reduce((sum, { decree }) => sum + decree.length, 0)
  }

  private done(): void {
    this.stop()
    this.options.onDone()
  }

  private apply(number: number, decree: Decree, isOver: () => boolean): void {
    const { executor, requestedTo, apply } = this.options
    if (this.isStopped || number !== executor.number + 1 || number > requestedTo() || isOver()) return
    apply(number, decree)
  }
}
