import { type DecreeOutcome, drawable } from '@paxon/law'
import { isTemporaryError, type Ledger } from '@paxon/ledger'
import type { Decree } from '@paxon/synod'
import { ParliamentError, type PriestStatus } from '@paxon/wire'
import type { LawGuard } from './law-guard.ts'
import { errorOf, type RestoreOptions, restoreLaw } from './restore-law.ts'

/** A law, with everything needed to rebuild it. */
export interface LawParts extends Omit<RestoreOptions, 'upTo' | 'isWanted' | 'onRead'> {
  readonly ledger: Ledger
  readonly guard: LawGuard
  /** Called after the law has applied a decree, for the first time or again. */
  readonly onCarriedOut: (number: number, decree: Decree, outcome: DecreeOutcome) => void
  /** Reports the progress of a replay; null once it is over. */
  readonly onProgress?: (progress: NonNullable<PriestStatus['progress']> | null) => void
}

export interface ReplayOptions {
  /** Returns the last decree to apply. The ledger may hold later passed ones, which must wait. */
  readonly upTo: () => number
  /** Bytes per ledger read. The event loop runs between reads. */
  readonly readBytes: number
  /** Limits how long the law runs after each read. */
  readonly beginSlice?: () => (next: Decree) => boolean
  /** Returning false cancels the replay and its callbacks. */
  readonly isWanted: () => boolean
  readonly onApplied?: (number: number, outcome: DecreeOutcome, decree: Decree) => void
  /** Called on a temporary failure, such as too many open files. `goOn` retries. */
  readonly onStuck?: (error: Error) => void
  /** Called at the end. Without an error, the law has reached `upTo` or must halt. */
  readonly onEnd: (error: Error | null) => void
}

interface PassedDecree {
  readonly number: number
  readonly decree: Decree
}

/**
 * Limits on the decrees that pass during a replay and are buffered in memory. The buffer is needed because the newest
 * passed decrees cannot be read from the ledger until a later write marks them as passed. Normally that is only a few
 * MiB: less than twice what may be in flight.
 */
let RECENT_MAX = 16_384
let RECENT_BYTES_MAX = 128 * 1024 * 1024

/** Restores a law from its last agreed snapshot and applies the decrees that follow, at startup or in a rebuild. */
export class Replay {
  private readonly law: LawParts
  private readonly options: ReplayOptions
  private recent: PassedDecree[] = []
  private recentBytes = 0
  /** The decree number of the restored state. */
  private restoredTo = 0
  /** The step that `goOn` runs; null during a disk read, and after the end. */
  private next: (() => void) | null

  /** @param snapshotUpTo no snapshot of a later decree is used */
  constructor(law: LawParts, snapshotUpTo: number, options: ReplayOptions) {
    this.law = law
    this.options = options
    this.next = () => this.restore(snapshotUpTo)
  }

  /** Starts the replay, or retries after `onStuck`. */
  goOn(): void {
    const { next } = this
    this.next = null
    if (this.isWanted()) next?.()
  }

  private readonly isWanted = (): boolean => {
    if (this.options.isWanted()) return true
    this.law.onProgress?.(null)
    return false
  }

  /** Buffers a decree that passed during the replay. Called in decree order. */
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

  private restore(upTo: number): void {
    const { isWanted } = this
    const onRead = (done: number, of: number) => this.law.onProgress?.({ step: 'loading', done, of })
    restoreLaw({ ...this.law, upTo, isWanted, onRead }, (error) => {
      if (!isWanted()) return
      if (error !== null && isTemporaryError(error.cause)) return this.stuck(error, () => this.restore(upTo))
      if (error !== null) return this.end(error)
      this.law.guard.restored()
      this.restoredTo = this.law.executor.number
      this.read()
    })
  }

  private read(): void {
    const { ledger, executor, guard } = this.law
    const { upTo, readBytes } = this.options
    const { isWanted, restoredTo } = this
    const before = executor.number
    if (before >= upTo() || guard.halt !== null) return this.end(null)
    this.law.onProgress?.({ step: 'replaying', done: before - restoredTo, of: upTo() - restoredTo })
    ledger.read(before, readBytes, ({ from, decrees }, unreadable) => {
      if (!isWanted()) return
      if (unreadable !== null && !isTemporaryError(unreadable.cause)) return this.end(unreadable)
      const error = errorOf(() => this.carryOut(from, decrees))
      if (error !== null) return this.end(error)
      if (!isWanted()) return
      if (executor.number > before || guard.halt !== null) this.read()
      else this.stuck(unreadable ?? missing(before + 1), () => this.read())
    })
  }

  private carryOut(from: number, decrees: readonly Decree[]): void {
    const { executor, guard, onCarriedOut } = this.law
    const { upTo, beginSlice, isWanted, onApplied } = this.options
    const isOver = beginSlice?.()
    for (const { number, decree } of [...decrees.map((decree, i) => ({ number: from + i, decree })), ...this.recent]) {
      if (number !== executor.number + 1) continue
      if (number > upTo() || !isWanted() || isOver?.(decree)) break
      const outcome = guard.apply(number, decree)
      if (outcome === null) break
      onCarriedOut(number, decree, outcome)
      onApplied?.(number, outcome, decree)
    }
    this.keep(this.recent.filter(({ number }) => number > executor.number))
  }

  private end(error: Error | null): void {
    this.law.onProgress?.(null)
    this.options.onEnd(error)
  }

  private stuck(error: Error, next: () => void): void {
    this.next = next
    this.options.onStuck?.(error)
  }

  private keep(recent: PassedDecree[]): void {
    this.recent = recent
    this.recentBytes = recent.reduce((sum, { decree }) => sum + decree.length, 0)
  }
}

const missing = (number: number): ParliamentError =>
  new ParliamentError(
    'LEDGER_FAILED',
    `decree ${number} is missing from the ledger, although its records say that it is there`,
  )

drawable((draw) => {
  RECENT_MAX = draw('RECENT_MAX', RECENT_MAX)
  RECENT_BYTES_MAX = draw('RECENT_BYTES_MAX', RECENT_BYTES_MAX)
})
