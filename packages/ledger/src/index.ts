/*
 * Package ledger is a priest's durable storage: its write-ahead log (the ledger) and the snapshots of its state
 * machine. Paxos is safe only if a priest never forgets a promise or vote that it has sent. So the ledger reports when
 * records are durable, and checks at each start whether any may have been lost.
 *
 * Records are written in batches, each with a commit record (seal) and one fsync, to segment files (pages). Every page
 * begins with a checkpoint. The main types are `Ledger`, its `SnapshotStore`, and `Disk`, through which a ledger does
 * its I/O: `NodeDisk` in production, `SimulatedDisk` in crash tests.
 *
 * A caller drives a ledger like this:
 *
 * 1. Call `openLedger`, which locks the folder and recovers. If `opened.case` is 'in doubt', a promise or vote may be
 *    lost: the ledger restarts empty under a new storage id (birth), and the priest rejoins as a non-voting learner.
 * 2. Set `onSynced` and `onFailed`. Restore the protocol from `durableState`, and the state machine from
 *    `opened.snapshot` and the decrees that `read` returns.
 * 3. `append` records, and `flush` at the end of each event loop iteration. Hold back messages that depend on a record
 *    until `onSynced` reports its position. After `onFailed` the process must stop, since a failed fsync cannot be
 *    retried.
 * 4. Save snapshots through `snapshots`, allow truncation with `cut`, and finally `close`.
 *
 * Tools use `readLedger`, which takes no lock and also works while the priest runs.
 *
 * Read ledger.ts first (the interface), then file/page.ts (the layout), file/file-ledger.ts (writing), and
 * opening/opening-cases.ts with opening/torn-write.ts (recovery). See also:
 *
 * - docs/internals/LEDGER.md for the file formats and the recovery cases.
 * - docs/internals/PROTOCOL.md, "A lost ledger" and "Snapshots and cut ledgers", for the peers' part.
 * - docs/internals/WATCHES.md, "The history", for the change records in `Ledger.notes`.
 */

export * from './backup-file.ts'
export { type Cause, causeOf } from './cause.ts'
export {
  asErrno,
  type Disk,
  type DiskFile,
  errorCode,
  finished,
  isDiskFullError,
  isFileError,
  isTemporaryError,
  readSkippingBadSectors,
  writeAll,
  writeText,
} from './disk/disk.ts'
export { IGNORE_FILE, isKeptOutOfGit, keepOutOfGit } from './disk/keep-out-of-git.ts'
export { closeDescriptor, lockedDescriptor, lockHolder } from './disk/kernel-lock.ts'
export * from './disk/node-disk.ts'
export * from './disk/simulated-disk.ts'
export type { FileLedger } from './file/file-ledger.ts'
export { BLOCK_BYTES, layoutOf, readHeader } from './file/page.ts'
export * from './ledger.ts'
export { archivesIn } from './opening/archives.ts'
export * from './opening/open-ledger.ts'
export type { LedgerFolders } from './opening/opening-cases.ts'
export { readBack } from './opening/read-back.ts'
export * from './opening/read-ledger.ts'
export * from './predecessors.ts'
export type { NotedLaw } from './snapshots/file-notes.ts'
export type { SnapshotInfo, SnapshotStore, SnapshotWriter } from './snapshots/snapshot-store.ts'
