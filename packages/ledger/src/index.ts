export * from './backup-file.js'
export { type Cause, causeOf } from './cause.js'
export {
  asErrno,
  type Disk,
  type DiskFile,
  isDiskFullError,
  isFileError,
  isTemporaryError,
  readSkippingBadSectors,
  writeAll,
} from './disk/disk.js'
export { IGNORE_FILE, isKeptOutOfGit, keepOutOfGit } from './disk/keep-out-of-git.js'
export { closeDescriptor, lockedDescriptor, lockHolder } from './disk/kernel-lock.js'
export * from './disk/node-disk.js'
export * from './disk/simulated-disk.js'
export type { FileLedger } from './file/file-ledger.js'
export { BLOCK_BYTES, readHeader } from './file/page.js'
export * from './ledger.js'
export { archivesIn } from './opening/archives.js'
export * from './opening/open-ledger.js'
export type { LedgerFolders } from './opening/opening-cases.js'
export * from './opening/read-ledger.js'
export type { NotedLaw } from './snapshots/file-notes.js'
export type { SnapshotInfo, SnapshotStore, SnapshotWriter } from './snapshots/snapshot-store.js'
