import type { DecreeOutcome } from '@paxon/law'
import { isTemporaryError, type Ledger } from '@paxon/ledger'
import type { Decree } from '@paxon/synod'
import { ParliamentError, type PriestStatus } from '@paxon/wire'
import type { LawGuard } from './law-guard.js'
import { errorOf, type RestoreOptions, restoreLaw } from './restore-law.js'

/** A law, with all that it is built from. */
export interface LawParts extends Omit<RestoreOptions, 'upTo' | 'isWanted' | 'onRead'> {
  readonly ledger: Ledger
  readonly guard: LawGuard
  /** The law has carried out a decree, for the first time or again. */
  readonly onCarriedOut: (number: number, decree: Decree, outcome: DecreeOutcome) => void
  /** How far a replay has got; null once it is over. */
  readonly onProgress?: (progress: NonNullable<PriestStatus['progress']> | null) => void
}

export interface ReplayOptions {
  /** The last decree to carry out. The ledger may hold later ones that have passed; they must wait. */
  readonly upTo: () => number
  /** How much of the ledger is read at once. Between two reads the event loop does its other work. */
  readonly readBytes: number
  /** Limits for how long the law works after each read. */
  readonly beginSlice?: () => (next: Decree) => boolean
  /** Once it is false, nothing more is carried out or called back. */
  readonly isWanted: () => boolean
  readonly onApplied?: (number: number, outcome: DecreeOutcome) => void
  /** It cannot go on for now, as with too many open files. `goOn` tries again. */
  readonly onStuck?: (error: Error) => void
  /** Without an error, the law has reached `upTo` or must halt. */
  readonly onEnd: (error: Error | null) => void
}

interface PassedDecree {
  readonly number: number
  readonly decree: Decree
}

/**
 * The most recent decrees are kept in memory too. The ledger returns a decree only after a record says that it has
 * passed, and that record is written with the next batch. What it cannot return yet is less than two windows of decrees
 * under way, of a few MiB each.
 */
const RECENT_MAX = 16_384
const RECENT_BYTES_MAX = 128 * 1024 * 1024

/**
 * Restores a law from its last agreed snapshot and carries out the decrees that follow: at a start, or in a rebuild.
 */
export class Replay {
  private readonly law: LawParts
  private readonly options: ReplayOptions
  private recent: PassedDecree[] = []
  private recentBytes = 0
  /** The decree of the state that it has begun with. */
  private restoredTo = 0
  /** What `goOn` does; null while the disk is being read, and after the end. */
  private next: (() => void) | null

  /** @param snapshotUpTo no snapshot of a later decree is used */
  constructor(law: LawParts, snapshotUpTo: number, options: ReplayOptions) {
    this.law = law
    this.options = options
    this.next = () => this.restore(snapshotUpTo)
  }

  /** Begins, or tries again if it is stuck. */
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
      onApplied?.(number, outcome)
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
