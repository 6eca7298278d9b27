import { constants } from 'node:os'
import { ParliamentError } from '@paxon/wire'

/**
 * The operations that a ledger needs of a disk. Bytes are durable only after a sync of their file that succeeded; a
 * file that was made, renamed or removed only after a sync of its folder. When the simulated machine goes down, its
 * disk drops any of the rest.
 */
export interface Disk {
  /** An absolute name for a file, which is good even if the program changes its working folder. */
  absolute(path: string): string
  /**
   * Makes the folder and the folders above it that are missing. Their names are durable when it returns, whoever made
   * them.
   */
  makeFolder(folder: string): void
  /** Keeps a folder that has only our own files out of `git add` and `npm pack`. Only a real disk needs that. */
  keepOutOfGit?: ((folder: string, isOwn?: (name: string) => boolean) => void) | undefined
  /** The names in the folder, sorted. Null where there is no such folder. */
  list(folder: string): string[] | null
  /**
   * Reads from an offset on. Gives fewer bytes where the file ends.
   * @param into a buffer of that length at least, which takes the bytes in place of a new one
   * @throws ENOENT
   */
  read(path: string, offset: number, length: number, into?: Uint8Array): Uint8Array
  size(path: string): number
  /**
   * Makes a file and opens it for writing. A file of that name is removed before, so that the new file is always
   * another one: a thread may still write to the old file for a ledger that was abandoned.
   */
  create(path: string): DiskFile
  /** Opens a file for writing, with all that is in it. @throws ENOENT */
  reopen(path: string): DiskFile
  rename(from: string, to: string): void
  remove(path: string): void
  /** fsync of a folder. If the process has no file descriptor left, it waits for one, as {@link readLater} does. */
  syncFolder(folder: string, done: (error: NodeJS.ErrnoException | null) => void): void
  /** Free bytes for users other than root. Infinity where the disk does not tell. */
  freeBytes(folder: string): number
  /**
   * Takes a lock on a file, which the kernel releases when the process dies. Returns null where another process holds
   * it, and else the function that releases it. With `signed`, the process id of the holder is written into the file:
   * for locks that are held as long as a process lives.
   */
  lock(path: string, signed?: 'signed'): (() => void) | null
  /** As {@link read}, without blocking the event loop. Nobody may use `into` until it calls back. */
  readLater(
    path: string,
    offset: number,
    length: number,
    done: (error: NodeJS.ErrnoException | null, bytes: Uint8Array) => void,
    into?: Uint8Array,
  ): void
  /** Another text after each boot of the machine; null where the system has none. */
  readonly bootId: string | null
}

export interface DiskFile {
  /**
   * Returns how many bytes were written, which may be fewer than given, as with write(2). @throws ENOSPC and the like
   */
  write(bytes: Uint8Array, offset: number): number
  /** fdatasync. Never calls back in the same turn. */
  sync(done: (error: NodeJS.ErrnoException | null) => void): void
  /**
   * Writes zeros from one offset to another and syncs them, without blocking the event loop. Both still happen if the
   * ledger is abandoned meanwhile. Never calls back in the same turn.
   */
  fill(from: number, to: number, done: (error: NodeJS.ErrnoException | null) => void): void
  /** Cuts the file to this size. Only for bytes that were never synced. @throws EIO and the like */
  cut(size: number): void
  /**
   * Must be called once, after the last operation on the file. Never fails, since all that counts was synced before.
   */
  close(): void
}

export const errorCode = (error: unknown): string | null =>
  typeof error === 'object' && error !== null && 'code' in error && typeof error.code === 'string' ? error.code : null

/** Whether this is an error of the file system. Errors of a parliament have codes too. */
export const isFileError = (error: unknown): boolean => errorCode(error) !== null && !(error instanceof ParliamentError)

/**
 * The process or its machine has no file descriptor or no memory left. The disk is not at fault, and nothing was tried
 * on it.
 */
export const isTemporaryError = (error: unknown): boolean =>
  ['EMFILE', 'ENFILE', 'ENOMEM'].includes(errorCode(error) ?? '')

/** The disk is full, or the user's quota is used up. For the latter (EDQUOT) Node has a number and no code. */
export const isDiskFullError = (error: unknown): boolean =>
  errorCode(error) === 'ENOSPC' || asErrno(error).errno === -constants.errno.EDQUOT

/** Not by `instanceof Error`, since errors of the file system fail that test inside jest. */
export const asErrno = (error: unknown): NodeJS.ErrnoException =>
  typeof error === 'object' && error !== null && 'message' in error
    ? (error as NodeJS.ErrnoException)
    : new Error(String(error))

/** Null where the disk cannot read some of the bytes (EIO). */
export function readOrNull(disk: Disk, path: string, offset: number, length: number, into?: Uint8Array): Buffer | null {
  try {
    return asBuffer(disk.read(path, offset, length, into))
  } catch (error) {
    if (errorCode(error) === 'EIO') return null
    throw error
  }
}

/** How many bytes are read at a time after a larger read has failed. */
const RETRY_BYTES = 4096
/** A dying disk takes long for each read that fails. After this many failures the rest counts as unreadable. */
const UNREADABLE_MAX = 16
/**
 * Fills the place of bytes that cannot be read. It is neither a frame nor padding, nor zeros, which stand for bytes
 * that were never written.
 */
const UNREADABLE = 0x55

/**
 * Reads a part of a file. Where the disk cannot read all of it, small pieces are read one by one, so that only the bad
 * sectors are lost.
 */
export function readSkippingBadSectors(disk: Disk, path: string, offset: number, length: number): Buffer {
  const whole = readOrNull(disk, path, offset, length)
  if (whole !== null) return whole
  const bytes = Buffer.alloc(Math.max(0, Math.min(length, disk.size(path) - offset)), UNREADABLE)
  for (let at = 0, unreadable = 0; at < bytes.length && unreadable < UNREADABLE_MAX; at += RETRY_BYTES) {
    const piece = readOrNull(disk, path, offset + at, Math.min(RETRY_BYTES, bytes.length - at))
    if (piece === null) unreadable += 1
    else bytes.set(piece, at)
  }
  return bytes
}

export const asBuffer = (bytes: Uint8Array): Buffer => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)

/** Writes all of the bytes, with as many writes as that takes. */
export function writeAll(file: DiskFile, bytes: Uint8Array, offset: number): void {
  for (let done = 0; done < bytes.length; ) {
    const written = file.write(done === 0 ? bytes : bytes.subarray(done), offset + done)
    if (written <= 0) throw noSpaceError()
    done += written
  }
}

/** For files whose removal may fail: the next opening tries again. */
export function removeIfThere(disk: Disk, path: string): void {
  try {
    disk.remove(path)
  } catch {}
}

export const noSpaceError = (): NodeJS.ErrnoException =>
  Object.assign(new Error('the disk takes no more bytes'), { code: 'ENOSPC' })

const ZEROS: Uint8Array = Buffer.alloc(256 * 1024)

/** So many zeros, in parts that take no memory of their own. */
export function* zeroParts(length: number): Generator<Uint8Array> {
  for (let left = length; left > 0; left -= ZEROS.length) yield ZEROS.subarray(0, left)
}

/** Writes zeros before it returns. */
export function writeZeros(file: DiskFile, from: number, to: number): void {
  for (let at = from; at < to; at += ZEROS.length)
    writeAll(file, ZEROS.subarray(0, Math.min(ZEROS.length, to - at)), at)
}
