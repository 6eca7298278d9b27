import type { Ballot, Decree, DurableState, Identity, LedgerRecord, Run } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import type { FileNotes } from './snapshots/file-notes.ts'
import type { SnapshotInfo, SnapshotStore } from './snapshots/snapshot-store.ts'

/** The condition in which `openLedger` found the ledger. docs/internals/LEDGER.md has a table of these cases. */
export type OpeningCase = 'new' | 'whole' | 'torn' | 'damaged, restated' | 'in doubt'

/** What recovery found when the ledger was opened, and where the ledger resumes. */
export interface Opened {
  readonly case: OpeningCase
  /**
   * Descriptions of torn writes, damage or lost data, naming the file and offset. If `case` is 'whole', these are only
   * about damaged snapshots.
   */
  readonly findings: readonly string[]
  /**
   * The ledger's identity from now on. If the old ledger was discarded (`case` is 'in doubt'), the identity has a new
   * random id, and the next incarnation number so that operators can see the change.
   */
  readonly me: Identity
  /** Null until the parliament is founded. */
  readonly parliament: string | null
  /** How many times this ledger was opened, this time included. */
  readonly start: number
  /** The number of the last synced batch. */
  readonly batch: number
  /** The format version of the last page. */
  readonly format: number
  /**
   * The majority-agreed snapshot from which the law starts, before it replays later decrees from the ledger. Null if
   * the law starts from decree 1, or if {@link lacksSnapshot} is true.
   */
  readonly snapshot: SnapshotInfo | null
  /**
   * Whether the ledger was truncated and no intact snapshot covers the removed decrees. The law cannot start until the
   * priest has received a snapshot and reopened its ledger.
   */
  readonly lacksSnapshot: boolean
  /** Set if this open skipped ahead to a snapshot and archived the older decrees: the folder that has them now. */
  readonly archive?: string
}

/** Why decrees could not be read. */
export interface ReadError extends ParliamentError {
  /** Whether the decrees were truncated from the ledger, so that their effect is available only in a snapshot. */
  readonly isCut?: boolean
}

export class CutError extends ParliamentError implements ReadError {
  readonly isCut = true

  constructor(number: number, keptFrom: number) {
    super('LEDGER_FAILED', `decree ${number} was cut from the ledger, which is kept from decree ${keptFrom} on`)
  }
}

/**
 * A priest's write-ahead log. Records appended while an fsync is in flight form the next batch and share one fsync
 * (group commit). `read` returns only synced data.
 */
export interface Ledger {
  readonly opened: Opened
  /**
   * The state after all written batches, including the one in flight. Each access makes a copy, whose cost grows with
   * the votes in it.
   */
  readonly durableState: DurableState
  /** The total size of the ledger's pages (log segment files) in bytes. */
  readonly bytes: number
  /** Free bytes on the ledger's disk, queried on each access. Infinity if unknown. */
  readonly freeBytes: number
  readonly snapshots: SnapshotStore
  readonly notes: Pick<FileNotes, 'from' | 'goOnFrom' | 'add' | 'read' | 'onLost'>
  /** The first decree that can be replayed: the ledger holds it, and the state before it is known. */
  readonly historyFrom: number
  /** About how many bytes of the pages were written after this decree. */
  bytesAfter(number: number): number
  /**
   * Sets how much history to keep, in bytes of the ledger. History is replayed from a snapshot, so older snapshots are
   * retained to keep at least half of `bytes` replayable.
   */
  keepHistory(bytes: number): void
  /**
   * Truncates the ledger now, by starting a new page (log segment file) early. Does so only if older pages can then be
   * removed, and `freeBytes` leaves enough space for the new one.
   */
  cutNow(freeBytes: number): void
  /** The first decree retained after truncation; 1 if the ledger was never truncated. */
  readonly keptFrom: number
  /**
   * The durable commit index: according to the synced records, all decrees up to here have passed and are in the
   * ledger.
   */
  readonly heldTo: number
  /**
   * Allows decrees below `before` to be truncated. This happens later: whenever a new page (log segment file) begins,
   * whole old pages are removed, and {@link keptFrom} shows the result. Always retained are:
   * - the decrees after the second-newest snapshot that a majority has agreed on;
   * - the newest pages, totalling `historyBytes`.
   *
   * Has no effect below the feature level that supports snapshots.
   */
  cut(before: number, historyBytes?: number): void
  /**
   * Raises the file format to the feature level (cluster version) that the parliament has reached. Later records go
   * into a new file of that format. A release that is too old for the level then refuses to open the ledger instead of
   * misbehaving. Does nothing if the format is already that high.
   */
  raiseFormat(format: number): void
  /**
   * Adds records to the next batch. Returns the position of the last one, which is the number of records appended since
   * the ledger was opened.
   */
  append(records: readonly LedgerRecord[]): number
  /**
   * Writes the next batch and starts its fsync, if there are records and no fsync is in flight. Call it at the end of
   * an event loop iteration.
   */
  flush(): void
  /** When the fsync in flight began, by the `now` clock given to `openLedger`; null if none is in flight. */
  readonly syncingSince: number | null
  /**
   * Called when all records up to `position` are durable.
   *
   * @param tookMs the time since writing the batch began
   * @param syncs the minimum number of sequential fsyncs in that time: a new page needs one for its file, one for
   * its folder, and one for the mark in the page before it
   */
  onSynced: (position: number, batch: number, tookMs: number, syncs: number) => void
  /**
   * Called when a write or fsync has failed. Nothing after the last `onSynced` is durable, nothing more is written, and
   * the process must stop (exit code 74). Always called asynchronously, since the first write may fail before this
   * callback is set.
   */
  onFailed: (error: NodeJS.ErrnoException) => void
  /**
   * Reads consecutive passed and synced decrees after number `after`: up to about `maxBytes`, but at least one if there
   * is any. Never calls `done` synchronously.
   *
   * `done` gets no decrees and an error in two cases:
   * - They are stored but unreadable: LEDGER_FAILED, with the disk's error as its cause.
   * - They are below {@link keptFrom}: an error whose `isCut` is true.
   */
  read(after: number, maxBytes: number, done: (run: Run, error: ReadError | null) => void): void
  /**
   * Writes and syncs the pending records, releases the lock and calls `done`. Records appended after this call are
   * ignored, and never reported as synced.
   */
  close(done: () => void): void
  /**
   * Releases the lock without writing more or waiting for the fsync in flight. `onSynced` and `onFailed` are not called
   * again. If a new page is being created, the lock is held until that page is renamed into place.
   */
  abandon(): void
}

/**
 * With fewer free bytes than this a priest refuses client writes (DISK_FULL), to leave space for promises and votes.
 */
export const DISK_RESERVE_BYTES = 64 * 1024 * 1024

/** A decree as a ledger holds it. */
export interface HeldDecree {
  readonly number: number
  /** The ballot of the priest's latest vote for it; null where the priest learnt the decree without a vote. */
  readonly ballot: Ballot | null
  readonly decree: Decree
  readonly passed: boolean
}
