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
} from './disk.js'
import { keepOutOfGit } from './keep-out-of-git.js'
import { closeDescriptor, takeKernelLock } from './kernel-lock.js'

type Failure = NodeJS.ErrnoException

const SMALL_BLOCK_BYTES = 4096
/** How long the command `stat` may take, which blocks the process once. */
const STAT_MS = 300

/**
 * The disk of this machine. Relative names count from the working folder at the time when the object was made, even if
 * the program changes it later. New files and folders are for their owner alone, since they hold users' data.
 */
export class NodeDisk implements Disk {
  readonly bootId: string | null = readBootId()
  private readonly workingFolder = workingFolder()
  /** What `stat` said for each folder. */
  private readonly units = new Map<string, number>()

  absolute(path: string): string {
    return resolve(this.workingFolder, path)
  }

  makeFolder(folder: string): void {
    if (process.platform === 'win32') throw notOnWindows()
    const path = this.absolute(folder)
    const above = dirname(path)
    if (!isFolder(path)) {
      // Not with Node's option `recursive`: it never returns on a file system that takes no new folders, such as /proc.
      if (above !== path) this.makeFolder(above)
      try {
        fs.mkdirSync(path, 0o700)
      } catch (error) {
        // Another process, such as a priest of the same island, may have made the folder meanwhile.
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

  create(name: string): DiskFile {
    const path = this.absolute(name)
    try {
      fs.unlinkSync(path)
    } catch (error) {
      if (errorCode(error) !== 'ENOENT') throw error
    }
    return new NodeFile(fs.openSync(path, 'wx', 0o600))
  }

  reopen(path: string): DiskFile {
    return new NodeFile(fs.openSync(this.absolute(path), 'r+'))
  }

  rename(from: string, to: string): void {
    fs.renameSync(this.absolute(from), this.absolute(to))
  }

  /**
   * The name is gone at once. The file system frees the room when nobody has the file open any more: for a large one
   * that takes 100 ms, so a thread does it.
   */
  remove(name: string): void {
    const path = this.absolute(name)
    let fd: number | null = null
    try {
      fd = fs.openSync(path, 'r')
    } catch {
      // It cannot be opened, which removing it does not need.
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
      const path = this.absolute(folder)
      const stats = fs.statfsSync(path)
      return stats.bavail * this.unitBytes(path, stats)
    } catch {
      return Number.POSITIVE_INFINITY
    }
  }

  /**
   * What the free space is counted in. That is `frsize`, which Node 20 does not tell. Network and FUSE file systems may
   * have a `bsize` that is 256 times as large, while that of local disks with small blocks is the same.
   */
  private unitBytes(path: string, { bsize, frsize }: fs.StatsFs & { readonly frsize?: number }): number {
    if (frsize !== undefined) return frsize
    if (process.platform !== 'linux' || bsize <= SMALL_BLOCK_BYTES) return bsize
    let unit = this.units.get(path)
    if (unit === undefined) {
      const { stdout } = childProcess.spawnSync('stat', ['-f', '-c', '%S', path], {
        encoding: 'utf8',
        timeout: STAT_MS,
      })
      unit = Number(stdout) || bsize
      this.units.set(path, unit)
    }
    return unit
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

/** After how many ms a file is opened again if the process had no file descriptor left. */
const OPEN_AGAIN_MS = 100

function openLater(path: string, done: (refused: Failure | null, fd: number) => void): void {
  fs.open(path, 'r', (refused, fd) => {
    if (isTemporaryError(refused)) setTimeout(openLater, OPEN_AGAIN_MS, path, done)
    else done(refused, fd)
  })
}

const NO_BYTES = new Uint8Array(0)

class NodeFile implements DiskFile {
  private readonly fd: number

  constructor(fd: number) {
    this.fd = fd
  }

  write(bytes: Uint8Array, offset: number): number {
    return fs.writeSync(this.fd, bytes, 0, bytes.length, offset)
  }

  sync(done: (error: Failure | null) => void): void {
    fs.fdatasync(this.fd, done)
  }

  fill(from: number, to: number, done: (error: Failure | null) => void): void {
    if (from >= to) return this.sync(done)
    // In one call, since each further one would wait for a turn of the loop.
    fs.writev(this.fd, [...zeroParts(to - from)], from, (error, written) => {
      if (error === null && written > 0) this.fill(from + written, to, done)
      else done(error ?? noSpaceError())
    })
  }

  cut(size: number): void {
    fs.ftruncateSync(this.fd, size)
  }

  close(): void {
    closeDescriptor(this.fd)
  }
}

/** If the working folder was removed, only absolute names work, and these do not need it. */
function workingFolder(): string {
  try {
    return process.cwd()
  } catch {
    return '.'
  }
}

const isFolder = (path: string): boolean => fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() === true

/**
 * The process may not read the folder, or its file system cannot be synced. Then nothing can be done here to make names
 * in it durable.
 */
const UNSYNCABLE: readonly (string | null)[] = ['EACCES', 'EINVAL', 'EROFS']

/** Makes the names in a folder durable. */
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
 * Writes a small file so that after a power cut it has either its old text or the new one. Where that fails, it stays
 * as it was.
 * @param need 'written' where an unsynced text is better than none, for example because it is the disk that has failed
 */
export function replaceFile(path: string, text: string, need: 'synced' | 'written' = 'synced'): void {
  const unfinished = `${path}.new`
  const attempt = (step: () => void) => {
    try {
      step()
    } catch (error) {
      // Some file systems find out only now that they are full.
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
      // There is none, or it cannot be removed either.
    }
    throw error
  }
  attempt(() => syncNames(dirname(path)))
}

const notOnWindows = () =>
  new ParliamentError(
    'USAGE',
    'priests do not run on Windows itself, where the names of new files cannot be synced: run them in WSL 2 or in a container',
  )

/**
 * Linux and macOS have a boot id. Where there is none, a sealed batch whose sync never ended counts as damage
 * (docs/internals/LEDGER.md, case "torn").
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
