import { constants } from 'node:os'
import { dirname } from 'node:path'
import { ParliamentError } from '@paxon/wire'

/**
 * The file system operations that a ledger needs. Written bytes are durable only after a successful fsync of their
 * file; creating, renaming or removing a file only after an fsync of its folder. `SimulatedDisk` may drop anything else
 * in a crash.
 */
export interface Disk {
  /** Returns an absolute path, which stays valid if the program changes its working directory. */
  absolute(path: string): string
  /**
   * Creates the folder and any missing parents. Their directory entries are durable on return, whoever created them.
   */
  makeFolder(folder: string): void
  /** Keeps a folder that has only our own files out of `git add` and `npm pack`. Only a real disk needs that. */
  keepOutOfGit?: ((folder: string, isOwn?: (name: string) => boolean) => void) | undefined
  /** Returns the names in the folder, sorted, or null if the folder does not exist. */
  list(folder: string): string[] | null
  /**
   * Reads `length` bytes at `offset`, or fewer at the end of the file.
   * @param into a buffer of at least `length` bytes to read into, instead of allocating one
   * @throws ENOENT
   */
  read(path: string, offset: number, length: number, into?: Uint8Array): Uint8Array
  size(path: string): number
  /** Whether the file has further names (hard links), under which a write to it would show too. @throws ENOENT */
  isShared?: ((path: string) => boolean) | undefined
  /**
   * Creates a file and opens it for writing. An existing file is unlinked first, not truncated. A write of an earlier,
   * abandoned ledger may still be in flight, and must not land in the new file.
   */
  create(path: string): DiskFile
  /** Opens an existing file for writing, without truncating it. @throws ENOENT */
  reopen(path: string): DiskFile
  rename(from: string, to: string): void
  remove(path: string): void
  /** fsync of a folder. If the process has no file descriptor left, it waits for one, as {@link readLater} does. */
  syncFolder(folder: string, done: (error: NodeJS.ErrnoException | null) => void): void
  /** Returns the free bytes available to non-root users, or Infinity if unknown. */
  freeBytes(folder: string): number
  /**
   * Locks a file. The kernel releases the lock when the process dies.
   * @param signed also write the holder's process id into the file; meant for locks held for the life of a process
   * @returns the function that unlocks the file, or null if another process holds the lock
   */
  lock(path: string, signed?: 'signed'): (() => void) | null
  /** Asynchronous version of {@link read}. `into` must not be used until `done` is called. */
  readLater(
    path: string,
    offset: number,
    length: number,
    done: (error: NodeJS.ErrnoException | null, bytes: Uint8Array) => void,
    into?: Uint8Array,
  ): void
  /** An id that changes with each boot of the machine; null if the system provides none. */
  readonly bootId: string | null
}

export interface DiskFile {
  /**
   * Returns how many bytes were written, which may be fewer than given, as with write(2). @throws ENOSPC and the like
   */
  write(bytes: Uint8Array, offset: number): number
  /** Runs fdatasync. Never calls `done` synchronously. */
  sync(done: (error: NodeJS.ErrnoException | null) => void): void
  /**
   * Asynchronously writes zeros between two offsets and fsyncs them. Both steps still happen if the ledger is abandoned
   * meanwhile. Never calls `done` synchronously.
   */
  fill(from: number, to: number, done: (error: NodeJS.ErrnoException | null) => void): void
  /** Whether `path` still names this file. False only if it is known to name no file, or another one. */
  isAt?(path: string): boolean
  /** Truncates the file to `size`. Only for discarding bytes that were never synced. @throws EIO and the like */
  cut(size: number): void
  /**
   * Must be called once, after the last operation on the file. Ignores I/O errors, since all data that matters was
   * already synced.
   */
  close(): void
}

export const errorCode = (error: unknown): string | null =>
  typeof error === 'object' && error !== null && 'code' in error && typeof error.code === 'string' ? error.code : null

/**
 * Whether `error` comes from the file system. A `code` alone does not show that, since a `ParliamentError` has one too.
 */
export const isFileError = (error: unknown): boolean => errorCode(error) !== null && !(error instanceof ParliamentError)

/**
 * Whether the process or machine ran out of file descriptors or memory. The disk is not at fault, and the operation
 * never reached it.
 */
export const isTemporaryError = (error: unknown): boolean =>
  ['EMFILE', 'ENFILE', 'ENOMEM'].includes(errorCode(error) ?? '')

/** Whether the disk is full or the user's quota is exceeded. Node reports EDQUOT only by `errno`, not by `code`. */
export const isDiskFullError = (error: unknown): boolean =>
  errorCode(error) === 'ENOSPC' || asErrno(error).errno === -constants.errno.EDQUOT

/**
 * Converts a thrown value to an error. Avoids `instanceof Error`, which is false for file system errors inside jest.
 */
export const asErrno = (error: unknown): NodeJS.ErrnoException =>
  typeof error === 'object' && error !== null && 'message' in error
    ? (error as NodeJS.ErrnoException)
    : new Error(String(error))

/**
 * Like `disk.read`, but returns null if some of the bytes are unreadable (EIO). It tries twice, since a read of a
 * network volume can fail although every byte is intact.
 */
export const readOrNull: typeof readOnce = (...read) => readOnce(...read) ?? readOnce(...read)

/** Like `disk.readLater`, but tries twice, as {@link readOrNull} does. */
export function readLaterOrAgain(
  disk: Disk,
  ...[path, offset, length, done, into]: Parameters<Disk['readLater']>
): void {
  const again: typeof done = (error, bytes) =>
    errorCode(error) === 'EIO' ? disk.readLater(path, offset, length, done, into) : done(error, bytes)
  disk.readLater(path, offset, length, again, into)
}

function readOnce(disk: Disk, path: string, offset: number, length: number, into?: Uint8Array): Buffer | null {
  try {
    return asBuffer(disk.read(path, offset, length, into))
  } catch (error) {
    if (errorCode(error) === 'EIO') return null
    throw error
  }
}

/** How many bytes are read at a time after a larger read has failed. */
const RETRY_BYTES = 4096
/** After this many failed reads the rest is treated as unreadable, since each failure is slow on a dying disk. */
const UNREADABLE_MAX = 16
/**
 * Filler for unreadable bytes. It cannot be mistaken for a frame, for padding, or for zeros, which mean "never
 * written".
 */
const UNREADABLE = 0x55

/**
 * Reads a part of a file. Where the disk cannot read all of it, small pieces are read one by one, so that only the bad
 * sectors are lost.
 */
export const readSkippingBadSectors = (...read: Parameters<typeof readWithGaps>): Buffer => readWithGaps(...read).bytes

/** Like {@link readSkippingBadSectors}. `unreadTo` is where in `bytes` the last unread piece ends; 0 if there is none. */
export function readWithGaps(
  disk: Disk,
  path: string,
  offset: number,
  length: number,
): { bytes: Buffer; unreadTo: number } {
  const whole = readOnce(disk, path, offset, length)
  if (whole !== null) return { bytes: whole, unreadTo: 0 }
  const bytes = Buffer.alloc(Math.max(0, Math.min(length, disk.size(path) - offset)), UNREADABLE)
  let unreadTo = 0
  for (let at = 0, unreadable = 0; at < bytes.length; at += RETRY_BYTES) {
    const end = Math.min(at + RETRY_BYTES, bytes.length)
    const piece = unreadable < UNREADABLE_MAX ? readOnce(disk, path, offset + at, end - at) : null
    if (piece === null) [unreadable, unreadTo] = [unreadable + 1, end]
    else bytes.set(piece, at)
  }
  return { bytes, unreadTo }
}

export const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

/** Writes all of the bytes, with as many writes as that takes. */
export function writeAll(file: DiskFile, bytes: Uint8Array, offset: number): void {
  for (let done = 0; done < bytes.length;) {
    const written = file.write(done === 0 ? bytes : bytes.subarray(done), offset + done)
    if (written <= 0) throw noSpaceError()
    done += written
  }
}

/** Runs an operation that reports its end to a callback, as the syncs of a {@link Disk} do. */
export const finished = (begin: (done: (error: Error | null) => void) => void): Promise<void> =>
  new Promise((resolve, reject) => begin((error) => (error === null ? resolve() : reject(error))))

/** Creates a file with this text, and syncs its content but not its name. */
export async function writeText(disk: Disk, path: string, text: string): Promise<void> {
  const file = disk.create(path)
  try {
    writeAll(file, Buffer.from(text), 0)
    await finished((done) => file.sync(done))
  } finally {
    file.close()
  }
}

/**
 * Creates a missing folder, but not its parent. If somebody has moved a priest's folder and we made it again, `mv`
 * would put the moved one inside it.
 */
export function makeSubfolder(disk: Disk, folder: string): void {
  if (disk.list(folder) === null && disk.list(dirname(folder)) !== null) disk.makeFolder(folder)
}

/** Removes a file, ignoring errors. For files that the next open of the ledger tries to remove again. */
export function removeIfThere(disk: Disk, path: string): void {
  try {
    disk.remove(path)
  } catch {}
}

export const noSpaceError = (): NodeJS.ErrnoException =>
  Object.assign(new Error('the disk takes no more bytes'), { code: 'ENOSPC' })

const ZEROS: Uint8Array = Buffer.alloc(256 * 1024)

/** Yields `length` zero bytes in total, as views of one shared buffer. */
export function* zeroParts(length: number): Generator<Uint8Array> {
  for (let left = length; left > 0; left -= ZEROS.length) yield ZEROS.subarray(0, left)
}

/** Writes zeros synchronously, without fsync. */
export function writeZeros(file: DiskFile, from: number, to: number): void {
  for (let at = from; at < to; at += ZEROS.length)
    writeAll(file, ZEROS.subarray(0, Math.min(ZEROS.length, to - at)), at)
}
