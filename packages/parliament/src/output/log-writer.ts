import { closeSync, constants, mkdirSync, openSync, renameSync, statSync, write, writeSync } from 'node:fs'
import { dirname } from 'node:path'
import { statOf } from '../stat-of.js'

// Writes a priest's log into a pipe or a file, and rolls the file when it is full.

/** How many characters may wait for a reader that takes nothing. Further lines are lost. */
export const WAITING_MAX = 4 * 1024 * 1024
/** How often a full pipe is tried again when the process ends, and the pause between two tries. */
const TRIES = 20
const PAUSE_MS = 25

/** Where lines are written to. */
export interface Outlet {
  readonly fd: number
  /**
   * Asks how many of these bytes go to `fd` next. It is called only while no write is under way, since it may open
   * another file and change `fd`.
   */
  take(lines: Buffer): number
  /** Makes sure that the next write does not wait for a reader. */
  unblock?(): void
}

/** A file or pipe that takes everything. */
export const plainOutlet = (fd: number): Outlet => ({ fd, take: (lines) => lines.length })

/**
 * Writes lines in the background, so that logging never blocks. `flushSync` writes the rest before the process ends. If
 * the disk is full or the reader has gone, lines are lost and nothing waits, not even the end of the process. (The
 * `flushSync` of sonic-boom, pino's own stream, retries a full disk forever.)
 */
export class LogWriter {
  private readonly outlet: Outlet
  private readonly waitingMax: number
  private waiting = ''
  /** Bytes that the outlet has taken and the system has not written yet. They go before `waiting`. */
  private rest: Buffer = NOTHING
  private isWriting = false

  constructor(outlet: Outlet, waitingMax = WAITING_MAX) {
    this.outlet = outlet
    this.waitingMax = waitingMax
  }

  write(line: string): void {
    if (this.waiting.length + line.length > this.waitingMax) return
    this.waiting += line
    if (!this.isWriting) this.next()
  }

  /**
   * Writes at once, before the lines that wait. It is for what others print, such as a law. While a write is under way
   * the outlet must not change its file, so it is not asked then.
   */
  print(bytes: Buffer): void {
    try {
      for (let rest = bytes; rest.length > 0; ) {
        const taken = this.isWriting ? rest.length : this.outlet.take(rest)
        rest = rest.subarray(writeSync(this.outlet.fd, rest, 0, taken))
      }
    } catch {
      // The disk is full: these bytes are lost, like log lines.
    }
  }

  /** Writes what is left to the present file or pipe, and gives up after half a second. */
  flushSync(): void {
    // A write that is under way comes first. It cannot be waited for, so it gets a moment.
    if (this.isWriting) sleep(PAUSE_MS)
    let bytes = Buffer.concat([this.rest, Buffer.from(this.waiting)])
    this.rest = NOTHING
    this.waiting = ''
    for (let tries = 0; bytes.length > 0 && tries < TRIES; ) {
      try {
        this.outlet.unblock?.()
        bytes = bytes.subarray(writeSync(this.outlet.fd, bytes))
      } catch (error) {
        if (!isFullPipe(error)) return
        tries += 1
        sleep(PAUSE_MS)
      }
    }
  }

  private next(): void {
    const bytes = this.rest.length > 0 ? this.rest : this.take()
    this.rest = NOTHING
    this.isWriting = bytes.length > 0
    if (!this.isWriting) return
    this.outlet.unblock?.()
    write(this.outlet.fd, bytes, (error, written) => this.onWritten(bytes, error, written))
  }

  private take(): Buffer {
    const lines = Buffer.from(this.waiting)
    const taken = lines.length === 0 ? 0 : this.outlet.take(lines)
    this.waiting = taken === lines.length ? '' : lines.toString('utf8', taken)
    return lines.subarray(0, taken)
  }

  private onWritten(bytes: Buffer, error: Error | null, written: number): void {
    const isFull = error !== null && isFullPipe(error)
    // After any other error the bytes are lost.
    if (error === null || isFull) this.rest = bytes.subarray(isFull ? 0 : written)
    this.isWriting = false
    if (isFull) setTimeout(() => !this.isWriting && this.next(), PAUSE_MS).unref()
    else this.next()
  }
}

const NOTHING = Buffer.alloc(0)

const isFullPipe = (error: unknown): boolean =>
  typeof error === 'object' && error !== null && 'code' in error && error.code === 'EAGAIN'

/** Blocks the whole process. */
const sleep = (ms: number): void => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms)

const BYTES_MAX = 16 * 1024 * 1024
/** How many full files are kept besides the one that is written. */
const KEPT = 3
const NEWLINE = 0x0a

/**
 * A log file that is rolled when it is full: `log.jsonl` becomes `log.1.jsonl`, and so on up to `log.3.jsonl`. A line
 * is never split over two files. A file that was renamed is not written to again, so whoever follows the log can go on
 * to the next one. That also holds if another program, such as logrotate, has renamed or removed it.
 */
export class RollingFile implements Outlet {
  private readonly path: string
  private readonly bytesMax: number
  /** Size of the file when it was full but could not be renamed. The limit counts from there. */
  private from = 0
  /** The last known size of the file. */
  private size = 0
  fd: number

  /** Opens the file. @throws Error when it cannot be opened */
  constructor(path: string, bytesMax = BYTES_MAX) {
    this.path = path
    this.bytesMax = bytesMax
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    // A named pipe can be opened without waiting only while it has a reader, so the first call waits for one.
    this.fd = openSync(path, 'a', 0o600)
    if (statOf(this.fd).isFIFO()) this.reopen()
  }

  take(lines: Buffer): number {
    this.followPath()
    if (this.bytes > 0 && this.fitting(lines) === 0) this.roll()
    // A line that is longer than the limit gets a file of its own.
    return this.fitting(lines) || lines.indexOf(NEWLINE) + 1 || lines.length
  }

  private followPath(): void {
    try {
      const [named, open] = [statSync(this.path, { bigint: true, throwIfNoEntry: false }), statOf(this.fd)]
      if (named?.ino !== open.ino || named.dev !== open.dev) this.reopen()
    } catch {
      // The lines go to the file that is open, and the next ones try again.
    }
  }

  private reopen(): void {
    const { O_WRONLY, O_APPEND, O_CREAT, O_NONBLOCK } = constants
    const old = this.fd
    // If somebody has let a log collector read the old file, it may read the next one too.
    const mode = Number(statOf(old).mode) & 0o777
    // The path may be a pipe, such as /dev/stdout. A write that waits for its reader would keep the process from
    // ending.
    this.fd = openSync(this.path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, mode)
    this.from = 0
    closeSync(old)
  }

  /** Asks the system, since others write into the file too. */
  private get bytes(): number {
    try {
      this.size = Number(statOf(this.fd).size)
    } catch {
      // A disk that has failed may not even tell the size. Lines are lost then, but the priest goes on.
    }
    return this.size - this.from
  }

  /** How many bytes of whole lines still fit. */
  private fitting(lines: Buffer): number {
    const room = this.bytesMax - this.bytes
    if (lines.length <= room) return lines.length
    return room <= 0 ? 0 : lines.lastIndexOf(NEWLINE, room - 1) + 1
  }

  private roll(): void {
    this.from += this.bytes
    try {
      for (let n = KEPT - 1; n >= 0; n--) renameIfThere(rolledPath(this.path, n), rolledPath(this.path, n + 1))
      this.reopen()
    } catch {
      // The file grows on, and is rolled when it has grown by the limit again.
    }
  }
}

/** `DIR/log.jsonl` for 0, `DIR/log.2.jsonl` for 2. */
export const rolledPath = (path: string, n: number): string => (n === 0 ? path : path.replace(/(\.\w+)?$/, `.${n}$1`))

/** The paths of all files that a log may have, the oldest first. */
export const rolledPaths = (path: string): string[] =>
  Array.from({ length: KEPT + 1 }, (_, index) => rolledPath(path, KEPT - index))

function renameIfThere(from: string, to: string): void {
  try {
    renameSync(from, to)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
  }
}
