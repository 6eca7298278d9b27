import type { DurableState, Identity, LedgerRecord, Run } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import type { FileNotes } from './snapshots/file-notes.js'
import type { SnapshotInfo, SnapshotStore } from './snapshots/snapshot-store.js'

/** What an opening found the ledger to be. docs/internals/LEDGER.md has the table of these cases. */
export type OpeningCase = 'new' | 'whole' | 'torn' | 'damaged, restated' | 'in doubt'

/** What an opening found, and what the ledger goes on with. */
export interface Opened {
  readonly case: OpeningCase
  /**
   * What was torn, damaged or in doubt: sentences that name the file and the offset. Of a ledger that is whole only
   * damaged snapshots.
   */
  readonly findings: readonly string[]
  /**
   * Whose ledger this is from now on. A ledger in doubt gets a new birth, and the next incarnation so that people can
   * tell.
   */
  readonly me: Identity
  /** Null until the parliament is founded. */
  readonly parliament: string | null
  /** How many times this ledger was opened, this time included. */
  readonly start: number
  /** The number of the last synced batch. */
  readonly batch: number
  /** The format of its last page. */
  readonly format: number
  /**
   * The agreed snapshot from which the law starts; the decrees after it follow from the ledger. Null where the law
   * starts from decree 1, or where {@link lacksSnapshot} is true.
   */
  readonly snapshot: SnapshotInfo | null
  /**
   * The first decrees were cut from the ledger, and no snapshot that stands for them is intact. The law cannot start
   * before the priest has received one and opened its ledger again.
   */
  readonly lacksSnapshot: boolean
  /** The folder into which this opening has moved older decrees, since it goes on from a snapshot. */
  readonly archive?: string
}

/** Why decrees could not be read. */
export interface ReadError extends ParliamentError {
  /** Whether they are not in the ledger any more because it was cut: only a snapshot has what they did. */
  readonly isCut?: boolean
}

export class CutError extends ParliamentError implements ReadError {
  readonly isCut = true

  constructor(number: number, keptFrom: number) {
    super('LEDGER_FAILED', `decree ${number} was cut from the ledger, which is kept from decree ${keptFrom} on`)
  }
}

/**
 * The write-ahead log of a priest: what it must not forget. While a sync is under way, further records gather, and then
 * share the next sync. Nothing is read back that is not synced.
 */
export interface Ledger {
  readonly opened: Opened
  /**
   * The state after all records, including those of the batch under way. Each read makes a copy, which is as large as
   * the votes in it.
   */
  readonly durableState: DurableState
  /** The size of all pages together. */
  readonly bytes: number
  /** Free bytes on the disk of the pages, asked of the disk each time. Infinity where the disk does not tell. */
  readonly freeBytes: number
  readonly snapshots: SnapshotStore
  readonly notes: Pick<FileNotes, 'from' | 'goOnFrom' | 'add' | 'read' | 'onLost'>
  /** The first decree that can be carried out again: the ledger has it, and the state before it is known. */
  readonly historyFrom: number
  /** About how many bytes of the pages were written after this decree. */
  bytesAfter(number: number): number
  /** Keeps the snapshots from which at least half of so many bytes of the pages can be carried out again. */
  keepHistory(bytes: number): void
  /** Begins a page now if that lets older ones go, and if it fits into so many bytes. */
  cutNow(freeBytes: number): void
  /** The first decree in the pages: 1 if none was cut. */
  readonly keptFrom: number
  /** By its synced records, all decrees up to here have passed, and the ledger holds them. */
  readonly heldTo: number
  /**
   * Lets decrees below `before` go: whole pages, each time that a page is begun. What the older of the last two agreed
   * snapshots needs stays, and so do the newest pages of `historyBytes` together. {@link keptFrom} tells what went.
   * Below the feature level that knows snapshots nothing goes.
   */
  cut(before: number, historyBytes?: number): void
  /**
   * The parliament has reached a feature level, which is also the format of pages. Further records go into a page of
   * that format, so that a program that does not support the level cannot open the ledger and go on wrongly. Does
   * nothing for a format that the ledger has already.
   */
  raiseFormat(format: number): void
  /**
   * Adds records to the next batch. Returns the position of the last one: the number of records given since the ledger
   * was opened.
   */
  append(records: readonly LedgerRecord[]): number
  /**
   * Writes the next batch and begins its sync, if there are records and no sync is under way. Call it at the end of a
   * turn.
   */
  flush(): void
  /** When the sync under way began, by the clock given at the opening; null where none is under way. */
  readonly syncingSince: number | null
  /**
   * Called when all records up to `position` are durable.
   * @param tookMs since the batch was begun
   * @param syncs how many syncs in a row it has needed at least: a new page needs one for its file and one for its name
   */
  onSynced: (position: number, batch: number, tookMs: number, syncs: number) => void
  /**
   * Called when a write or sync has failed. Nothing after the last `onSynced` is durable, no more is written, and the
   * process must stop (exit code 74). Never called in the turn of the failure, since the first write may fail before
   * anybody listens.
   */
  onFailed: (error: NodeJS.ErrnoException) => void
  /**
   * Reads the decrees after number `after`: those that have passed, are synced, and follow without a gap. Stops at
   * about `maxBytes`, but gives at least one decree if there is one. Where decrees are there and cannot be read, the
   * run is empty and the error LEDGER_FAILED, with the error of the disk as its cause. Decrees below {@link keptFrom}
   * give an error whose `isCut` is true. Never calls back in the same turn.
   */
  read(after: number, maxBytes: number, done: (run: Run, error: ReadError | null) => void): void
  /**
   * Writes what has gathered, waits until it is synced, releases the lock and calls back. Records that are appended
   * after this call are ignored, and never reported as synced.
   */
  close(done: () => void): void
  /**
   * Releases the lock without another write and without waiting for the sync under way. `onSynced` and `onFailed` are
   * not called any more. Only where a new page is being made, the lock is held until that page has its name.
   */
  abandon(): void
}

/**
 * With fewer free bytes than this a priest refuses petitions (DISK_FULL), so that there is still room for promises and
 * votes.
 */
export const DISK_RESERVE_BYTES = 64 * 1024 * 1024
