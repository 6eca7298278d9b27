import childProcess from 'node:child_process'
import fs from 'node:fs'
import { dirname, resolve } from 'node:path'
import { ParliamentError } from '@paxon/wire'
import {
  type Disk,
  type DiskFile,
  errorCode,
  isDiskFullError,
  isTemporaryError,
  noSpaceError,
  zeroParts,
} from './disk.ts'
import { keepOutOfGit } from './keep-out-of-git.ts'
import { closeDescriptor, takeKernelLock } from './kernel-lock.ts'

type Failure = NodeJS.ErrnoException

/**
 * The real file system. Relative paths are resolved against the working directory at construction, even if it changes
 * later. New files and folders are accessible only to their owner, since they hold users' data.
 */
export class NodeDisk implements Disk {
  readonly bootId: string | null = readBootId()
  private readonly workingFolder = workingFolder()

  absolute(path: string): string {
    return resolve(this.workingFolder, path)
  }

  makeFolder(folder: string): void {
    if (process.platform === 'win32') throw notOnWindows()
    const [major = 0, minor = 0] = process.versions.node.split('.').map(Number)
    if (major < 26 || (major === 26 && minor < 6)) throw nodeTooOld()
    if (process.permission !== undefined) throw notPermitted()
    const path = this.absolute(folder)
    const above = dirname(path)
    if (!isFolder(path)) {
      // Avoid Node's `recursive` option: it hangs on a file system that does not allow new folders, such as /proc.
      if (above !== path) this.makeFolder(above)
      try {
        fs.mkdirSync(path, 0o700)
      } catch (error) {
        // Another process, such as a priest that shares the parent folder, may have just created it.
        if (!isFolder(path)) throw error
      }
    }
    syncNames(above)
  }

  keepOutOfGit(folder: string, isOwn?: (name: string) => boolean): void {
    keepOutOfGit(this.absolute(folder), isOwn)
  }

  list(folder: string): string[] | null {
    try {
      return fs.readdirSync(this.absolute(folder)).sort()
    } catch (error) {
      const { code } = error as Failure
      if (code === 'ENOENT' || code === 'ENOTDIR') return null
      throw error
    }
  }

  read(path: string, offset: number, length: number, into?: Uint8Array): Uint8Array {
    const fd = fs.openSync(this.absolute(path), 'r')
    try {
      const wanted = Math.max(0, Math.min(length, fs.fstatSync(fd).size - offset))
      const bytes = into?.subarray(0, wanted) ?? Buffer.allocUnsafe(wanted)
      let done = 0
      while (done < bytes.length) {
        const count = fs.readSync(fd, bytes, done, bytes.length - done, offset + done)
        if (count === 0) break
        done += count
      }
      return bytes.subarray(0, done)
    } finally {
      closeDescriptor(fd)
    }
  }

  size(path: string): number {
    return fs.statSync(this.absolute(path)).size
  }

  isShared(path: string): boolean {
    return fs.statSync(this.absolute(path)).nlink > 1
  }

  create(name: string): DiskFile {
    const path = this.absolute(name)
    try {
      fs.unlinkSync(path)
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error
    }
    return new NodeFile(fs.openSync(path, 'wx', 0o600), this)
  }

  reopen(path: string): DiskFile {
    return new NodeFile(fs.openSync(this.absolute(path), 'r+'), this)
  }

  rename(from: string, to: string): void {
    fs.renameSync(this.absolute(from), this.absolute(to))
  }

  /**
   * Unlinks the file immediately, but frees its space in the background. Freeing a large file takes 100 ms and happens
   * at the last close, so we hold the file open and close it asynchronously.
   */
  remove(name: string): void {
    const path = this.absolute(name)
    let fd: number | null = null
    try {
      fd = fs.openSync(path, 'r')
    } catch {
      // The file can be unlinked even if it cannot be opened.
    }
    try {
      fs.unlinkSync(path)
    } finally {
      if (fd !== null) fs.close(fd, () => {})
    }
  }

  syncFolder(folder: string, done: (error: Failure | null) => void): void {
    openLater(this.absolute(folder), (refused, fd) => {
      if (refused !== null) return done(refused)
      fs.fsync(fd, (error) => {
        closeDescriptor(fd)
        done(error)
      })
    })
  }

  freeBytes(folder: string): number {
    try {
      // `bsize` can be 256 times too large on network and FUSE file systems.
      const { bavail, frsize } = fs.statfsSync(this.absolute(folder))
      return bavail * frsize
    } catch {
      return Number.POSITIVE_INFINITY
    }
  }

  lock(path: string, signed?: 'signed'): (() => void) | null {
    return takeKernelLock(this.absolute(path), signed)
  }

  readLater(
    path: string,
    offset: number,
    length: number,
    done: (error: Failure | null, bytes: Uint8Array) => void,
    into?: Uint8Array,
  ): void {
    openLater(this.absolute(path), (refused, fd) => {
      if (refused !== null) return done(refused, NO_BYTES)
      fs.read(fd, into ?? Buffer.allocUnsafe(length), 0, length, offset, (error, count, bytes) => {
        closeDescriptor(fd)
        done(error, bytes.subarray(0, count))
      })
    })
  }
}

/** Delay before retrying an open that failed for lack of file descriptors or memory. */
const OPEN_AGAIN_MS = 100

function openLater(path: string, done: (refused: Failure | null, fd: number) => void): void {
  fs.open(path, 'r', (refused, fd) => {
    if (isTemporaryError(refused)) setTimeout(openLater, OPEN_AGAIN_MS, path, done)
    else done(refused, fd)
  })
}

const NO_BYTES = new Uint8Array(0)

/**
 * Two changes of a folder within this time can leave it the same `ctime`: some file systems count in steps of 2 s, on a
 * clock that lags by a tick of the kernel.
 */
const COARSEST_TIME_MS = 2_100
/** After this time a file is looked at again anyway, since some file systems never change the times of a folder. */
const TRUSTED_MS = 1_000

const isSameFile = (one: fs.Stats, other: fs.Stats): boolean => one.ino === other.ino && one.dev === other.dev

class NodeFile implements DiskFile {
  private readonly fd: number
  private readonly disk: Disk
  /** Where {@link isAt} has last found this file and when, and since when it has seen that state of the folder. */
  private found: { path: string; at: number; folder: fs.Stats; since: number } | null = null
  /** The file's modification time before the first write; null if there has been no write. */
  private firstTimeMs: number | null = null

  constructor(fd: number, disk: Disk) {
    this.fd = fd
    this.disk = disk
  }

  write(bytes: Uint8Array, offset: number): number {
    this.firstTimeMs ??= fs.fstatSync(this.fd).mtimeMs
    return fs.writeSync(this.fd, bytes, 0, bytes.length, offset)
  }

  sync(done: (error: Failure | null) => void): void {
    fs.fdatasync(this.fd, done)
  }

  fill(from: number, to: number, done: (error: Failure | null) => void): void {
    if (from >= to) return this.sync(done)
    // Use a single `writev`, since each further call would wait for an event loop iteration.
    fs.writev(this.fd, [...zeroParts(to - from)], from, (error, written) => {
      if (error === null && written > 0) this.fill(from + written, to, done)
      else done(error ?? noSpaceError())
    })
  }

  /**
   * Rarely looks at the file while its folder is unchanged. Once a file's times have been read, recent Linux kernels
   * update them at its next write, which makes that write and its fsync a third slower.
   *
   * The folder's `ctime` is compared only with itself, since a file server has a clock of its own.
   */
  isAt(path: string): boolean {
    try {
      const [absolute, found] = [this.disk.absolute(path), this.found]
      const folder = fs.statSync(dirname(absolute))
      const now = performance.now()
      const isSame = found?.path === path && isSameFile(found.folder, folder) && found.folder.ctimeMs === folder.ctimeMs
      if (isSame && found.at - found.since > COARSEST_TIME_MS && now - found.at < TRUSTED_MS) return true
      const isThere = isSameFile(fs.statSync(absolute), fs.fstatSync(this.fd))
      this.found = isThere ? { path, at: now, folder, since: isSame ? found.since : now } : null
      return isThere
    } catch (error) {
      return errorCode(error) !== 'ENOENT' && errorCode(error) !== 'ENOTDIR'
    }
  }

  cut(size: number): void {
    fs.ftruncateSync(this.fd, size)
  }

  close(): void {
    if (this.firstTimeMs !== null) this.advanceTime(this.firstTimeMs)
    closeDescriptor(this.fd)
  }

  /**
   * Moves the modification time into a second that it has never had. rsync takes a file for unchanged if its size and
   * that second are the same, and a write does not change a page's size. A second `rsync` would miss the last writes.
   */
  private advanceTime(firstTimeMs: number): void {
    try {
      const { atime, mtimeMs } = fs.fstatSync(this.fd)
      fs.futimesSync(this.fd, atime, Math.floor(Math.max(firstTimeMs, mtimeMs) / 1_000) + 1)
    } catch {
      // Only the owner may set the time, and the file's content does not depend on it.
    }
  }
}

/** Returns the working directory, or '.' if it was deleted. Only absolute paths work then, and they do not need it. */
function workingFolder(): string {
  try {
    return process.cwd()
  } catch {
    return '.'
  }
}

const isFolder = (path: string): boolean => fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() === true

/**
 * Error codes that mean the process may not read a folder, or its file system does not support fsync. `syncNames`
 * ignores them, since it has no other way to make the entries durable.
 */
const UNSYNCABLE: readonly (string | null)[] = ['EACCES', 'EINVAL', 'EROFS']

/** Fsyncs a folder, making its directory entries durable. */
export function syncNames(folder: string): void {
  try {
    sync(folder, 'r')
  } catch (error) {
    if (!UNSYNCABLE.includes(errorCode(error))) throw error
  }
}

function sync(path: string, flags: 'r' | 'r+'): void {
  const fd = fs.openSync(path, flags)
  try {
    fs.fsyncSync(fd)
  } finally {
    closeDescriptor(fd)
  }
}

/**
 * Atomically replaces a small file: after a power cut it has either the old text or the new. If the replacement fails,
 * the file is unchanged.
 *
 * @param need 'written' tolerates a failed fsync. Use it if unsynced text is better than none, as when reporting a disk
 * failure
 */
export function replaceFile(path: string, text: string, need: 'synced' | 'written' = 'synced'): void {
  const unfinished = `${path}.new`
  const attempt = (step: () => void) => {
    try {
      step()
    } catch (error) {
      // Some file systems report a full disk only at fsync.
      if (need === 'synced' || isDiskFullError(error)) throw error
    }
  }
  try {
    fs.writeFileSync(unfinished, text, { mode: 0o600 })
    attempt(() => sync(unfinished, 'r+'))
    fs.renameSync(unfinished, path)
  } catch (error) {
    try {
      fs.unlinkSync(unfinished)
    } catch {
      // The temporary file does not exist, or cannot be removed.
    }
    throw error
  }
  attempt(() => syncNames(dirname(path)))
}

/** An older Node has no `frsize`, so a priest would never notice that its disk is nearly full. */
const nodeTooOld = () =>
  new ParliamentError('USAGE', `priests need Node 26.6 or later, and this is ${process.versions.node}: upgrade Node`)

const notPermitted = () =>
  new ParliamentError(
    'USAGE',
    'priests cannot run under node --permission, which forbids syncing a file: leave that flag out',
  )

const notOnWindows = () =>
  new ParliamentError(
    'USAGE',
    'priests do not run on Windows itself, where the names of new files cannot be synced: run them in WSL 2 or in a container',
  )

/**
 * Returns the boot id on Linux and macOS, or null. Without one, a write torn by a crash cannot be distinguished from
 * damage (docs/internals/LEDGER.md, case "torn").
 */
function readBootId(): string | null {
  if (process.platform === 'darwin') {
    const { stdout } = childProcess.spawnSync('/usr/sbin/sysctl', ['-n', 'kern.bootsessionuuid'], { encoding: 'utf8' })
    return stdout?.trim() || null
  }
  try {
    return fs.readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()
  } catch {
    return null
  }
}
