import {
  type Change,
  changesByNote,
  type DecreeOutcome,
  drawable,
  isBuiltInLaw,
  type KeyChange,
  KeyValueLaw,
  type Law,
  noteOf,
  type Operation,
} from '@paxon/law'
import { isTemporaryError, type Ledger, type NotedLaw, type SnapshotStore } from '@paxon/ledger'
import type { Decree } from '@paxon/synod'
import type { FaultLog } from '../logging/fault-log.ts'
import type { Log } from '../logging/log.ts'
import { FirstDate } from './first-date.ts'

/** The key changes made by the decrees in (`after`, `to`]. Decrees that changed no key are omitted. */
export interface Stretch {
  readonly after: number
  readonly to: number
  readonly changed: readonly {
    readonly number: number
    readonly decree: Decree
    readonly changes: readonly KeyChange[]
  }[]
}

/** The snapshots from which earlier states are read. */
export interface PastSource {
  readonly snapshots: Pick<SnapshotStore, 'all' | 'read' | 'hold'>
  readonly onUnreadable: (error: Error) => void
}

/** Why a range of the history cannot be read: it is not available yet, has been truncated, or is damaged on disk. */
export type NoStretch = 'later' | 'cut' | 'damaged'

/** Approximate bytes per read of the history: decrees, and the records of what they changed. */
export let STRETCH_BYTES = 256 * 1024
/** Maximum bytes of recent decrees cached in memory while a watch is behind. */
export let LATEST_BYTES_MAX = 8 * 1024 * 1024
/** Approximate V8 overhead per decree. */
const DECREE_BYTES = 100

const NO_CHANGES: readonly Change[] = []
/**
 * While there are no watches, the last applied decree is not cached if it is larger than this. Caching it would keep
 * its whole network frame in memory.
 */
let UNWATCHED_BYTES_MAX = 64 * 1024

/** Records a note of what each decree changed, and reconstructs earlier changes from the ledger and these notes. */
export class ChangeHistory {
  /** The changes made by the last applied decree. */
  last = NO_CHANGES
  readonly law: KeyValueLaw
  /** Null for a subclass of the store, whose snapshots and decrees may have other forms. */
  readonly pastSource: PastSource | null
  private readonly ledger: Ledger
  private readonly faults: FaultLog
  private changes = NO_CHANGES
  private operation: Operation | null = null
  /**
   * The most recent decrees, cached for lagging watches. They cannot be read from the ledger until it has synced that
   * they passed. So without this cache, a watch could never quite catch up under steady writes.
   */
  private tail: { after: number; bytes: number; readonly decrees: Decree[] } | null = null
  /**
   * The last applied decree. A watch that falls behind needs this decree first, so it becomes the first entry of the
   * cache `tail`.
   */
  private lastDecree: Decree | null = null
  private to = 0
  /** The highest decree for which a read has hit a damaged ledger file or note. */
  private unreadable = 0
  private firstDate = new FirstDate(1)

  /** Null for a law that has no keys. */
  static of(law: Law, ledger: Ledger, log: Log, faults: FaultLog): ChangeHistory | null {
    return law instanceof KeyValueLaw ? new ChangeHistory(law, ledger, log, faults) : null
  }

  private constructor(law: KeyValueLaw, ledger: Ledger, log: Log, faults: FaultLog) {
    this.law = law
    law.tellsLocks = false
    this.ledger = ledger
    this.faults = faults
    const isBuiltIn = isBuiltInLaw(law)
    this.pastSource = isBuiltIn
      ? { snapshots: ledger.snapshots, onUnreadable: (error) => faults.unreadable(error) }
      : null
    law.onChanges = (_, changes, operation = null) => {
      // Append rather than replace: a subclass of the store may run several operations for one decree, including some
      // of its own.
      this.changes = this.changes.length === 0 ? changes : [...this.changes, ...changes]
      this.operation = isBuiltIn ? operation : null
    }
    ledger.notes.onLost = (number, why) =>
      log.warn(
        { event: 'notes lost', number, why },
        `cannot tell watches what changed up to decree ${number} any more, so they ask other priests: ${why}`,
      )
  }

  /** The first decree whose changes can be read. */
  get from(): number {
    return Math.max(this.ledger.historyFrom, this.ledger.notes.from)
  }

  /** Whether some changes after this decree are known to be truncated or unreadable. */
  lacksAfter(after: number): boolean {
    return after + 1 < this.from || after < this.unreadable
  }

  /** The date at which the history begins; null if unknown. It lags briefly after a truncation. */
  get since(): string | null {
    return this.firstDate.date
  }

  /**
   * Continues the search for {@link since}, restarting it if the history's start has moved. @returns whether the search
   * is finished
   */
  findDate(applied: number): boolean {
    const { from } = this
    if (from !== this.firstDate.from) this.firstDate = new FirstDate(from)
    this.firstDate.search(this.readDecrees, applied)
    return !this.firstDate.isOpen(applied)
  }

  /** The decree of the latest snapshot that a majority shares, or 0. */
  get agreedTo(): number {
    return this.ledger.snapshots.all.findLast(({ agreed }) => agreed)?.number ?? 0
  }

  /** Approximate ledger bytes after this decree. */
  bytesAfter(number: number): number {
    return this.ledger.bytesAfter(number)
  }

  /** Records the changes of the decree just applied. Call it before starting a snapshot at that decree. */
  carriedOut(law: NotedLaw, decree: Decree, outcome: DecreeOutcome): void {
    this.ledger.notes.add(law, noteOf(this.changes, this.operation), outcome.kind === 'save')
    this.last = this.changes
    this.changes = NO_CHANGES
    this.lastDecree = decree
    this.to = law.number
    this.firstDate.offer(law.number, decree)
    const { tail } = this
    if (tail === null) return
    tail.decrees.push(decree)
    tail.after = this.to - tail.decrees.length
    tail.bytes += bytesOf(decree)
    if (tail.bytes <= LATEST_BYTES_MAX) return
    for (const dropped of tail.decrees.splice(0, countWithin(tail.decrees, 0, LATEST_BYTES_MAX / 2))) {
      tail.after += 1
      tail.bytes -= bytesOf(dropped)
    }
  }

  /**
   * Called before the law is reset. Clears the cached decrees, and the changes of a decree whose application did not
   * finish.
   */
  rewind(): void {
    this.changes = NO_CHANGES
    this.tail = this.lastDecree = null
  }

  /** Frees a large cached decree. Called while this priest has no watches. */
  unwatched(): void {
    if (this.lastDecree !== null && this.lastDecree.length > UNWATCHED_BYTES_MAX) this.lastDecree = null
  }

  keepTail(isNeeded: boolean): void {
    const decrees = this.lastDecree === null ? [] : [this.lastDecree]
    if (!isNeeded) this.tail = null
    else this.tail ??= { after: this.to - decrees.length, bytes: bytesOf(decrees[0]), decrees }
  }

  /** Reads the changes made by the next few decrees after `after`. `done` may be called synchronously. */
  read(after: number, done: (read: Stretch | NoStretch) => void): void {
    const { tail, ledger } = this
    const damaged = () => {
      this.unreadable = Math.max(this.unreadable, after + 1)
      return 'damaged' as const
    }
    const reported = (error: Error) => {
      this.faults.unreadable(error)
      return damaged()
    }
    const misfit = () => reported(new Error(`the notes after decree ${after} do not fit their decrees`))
    const withNotes = (decrees: readonly Decree[]) =>
      ledger.notes.read(after, decrees.length, (notes, error) => {
        if (error !== undefined) done(isTemporaryError(error) ? 'later' : reported(error))
        else if (notes.length > 0) done(stretchOf(after, decrees, notes) ?? misfit())
        else done(after + 1 < this.from ? 'cut' : 'later')
      })
    if (after + 1 < this.from) return done('cut')
    if (tail !== null && tail.decrees.length > 0 && after >= tail.after) {
      const first = after - tail.after
      return withNotes(tail.decrees.slice(first, first + countWithin(tail.decrees, first, STRETCH_BYTES)))
    }
    this.readDecrees(after, STRETCH_BYTES, ({ decrees }, error) => {
      if (error === null) withNotes(decrees)
      else if (error.isCut) done('cut')
      else done(isTemporaryError(error.cause) ? 'later' : damaged())
    })
  }

  /** Wraps `ledger.read` to log damage. All reads of the history's decrees must use it. */
  private readonly readDecrees: Ledger['read'] = (after, maxBytes, done) =>
    this.ledger.read(after, maxBytes, (run, error) => {
      if (error !== null && !error.isCut && !isTemporaryError(error.cause)) this.faults.unreadable(error)
      done(run, error)
    })
}

const bytesOf = (decree: Decree | undefined): number => (decree === undefined ? 0 : decree.length + DECREE_BYTES)

/** Returns how many decrees, starting at index `first`, it takes to reach `bytesMax`. */
function countWithin(decrees: readonly Decree[], first: number, bytesMax: number): number {
  let end = first
  for (let bytes = 0; end < decrees.length && bytes < bytesMax; end++) bytes += bytesOf(decrees[end])
  return end - first
}

/** @returns null if a note does not fit its decree */
function stretchOf(after: number, decrees: readonly Decree[], notes: readonly Uint8Array[]): Stretch | null {
  const changed: Stretch['changed'][number][] = []
  let number = after
  for (const note of notes) {
    const decree = decrees[number++ - after]
    const changes = decree && changesByNote(note, decree, number)
    if (!decree || !changes) return null
    if (changes.length > 0) changed.push({ number, decree, changes })
  }
  return { after, to: number, changed }
}

drawable((draw) => {
  STRETCH_BYTES = draw('STRETCH_BYTES', STRETCH_BYTES)
  LATEST_BYTES_MAX = draw('LATEST_BYTES_MAX', LATEST_BYTES_MAX)
  UNWATCHED_BYTES_MAX = draw('UNWATCHED_BYTES_MAX', UNWATCHED_BYTES_MAX)
})
