import { closeSync, constants, mkdirSync, openSync, renameSync, statSync, write, writeSync } from 'node:fs'
import { dirname } from 'node:path'
import { statOf } from '../stat-of.ts'

// Writes a priest's log to a pipe or a file, and rotates the file when it is full. rotating-file-stream is not used:
// it loses its last lines when the process exits, and stops for good after one failed write, as on a full disk.

/** How many characters are buffered for a stalled reader. Further lines are dropped. */
export const WAITING_MAX = 4 * 1024 * 1024
/** How often `flushSync` retries a full pipe, and the pause between retries. */
const TRIES = 20
const PAUSE_MS = 25

export interface Outlet {
  readonly fd: number
  /**
   * Returns how many bytes of `lines` to write to `fd` next. It may rotate the file and change `fd`, so it is called
   * only while no write is in flight.
   */
  take(lines: Buffer): number
  /** Makes sure that the next write does not block on a slow reader. */
  unblock?(): void
}

/** An outlet for a file or pipe that is never rotated. */
export const plainOutlet = (fd: number): Outlet => ({ fd, take: (lines) => lines.length })

/**
 * Writes lines in the background, so that logging never blocks. `flushSync` writes the rest before the process exits.
 * If the disk is full or the reader has gone, lines are dropped, so that not even exit hangs. (The `flushSync` of
 * sonic-boom, pino's own stream, retries a full disk forever.)
 */
export class LogWriter {
  private readonly outlet: Outlet
  private readonly waitingMax: number
  private waiting = ''
  /** Bytes that the outlet has accepted but that are not written yet. They are written before `waiting`. */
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
   * Writes output other than log lines, such as what a law prints. It is written synchronously, ahead of the buffered
   * lines. While another write is in flight, `outlet.take` is skipped because it might switch files.
   */
  print(bytes: Buffer): void {
    try {
      for (let rest = bytes; rest.length > 0;) {
        const taken = this.isWriting ? rest.length : this.outlet.take(rest)
        rest = rest.subarray(writeSync(this.outlet.fd, rest, 0, taken))
      }
    } catch {
      // The disk is full: these bytes are lost, like log lines.
    }
  }

  /** Writes what is left to the present file or pipe, and gives up after half a second. */
  flushSync(): void {
    // An in-flight write should finish first. It cannot be awaited synchronously, so sleep briefly.
    if (this.isWriting) sleep(PAUSE_MS)
    let bytes = Buffer.concat([this.rest, Buffer.from(this.waiting)])
    this.rest = NOTHING
    this.waiting = ''
    for (let tries = 0; bytes.length > 0 && tries < TRIES;) {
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
    // Keep the unwritten bytes after a partial write or a full pipe. After any other error they are dropped.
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
/** How many rotated files are kept besides the current one. */
const KEPT = 3
const NEWLINE = 0x0a

/**
 * A log file that is rotated when full: `log.jsonl` becomes `log.1.jsonl`, and so on up to `log.3.jsonl`. A line is
 * never split over two files. A renamed file is not written to again, so a reader can move on to the next one. That
 * also holds if another program, such as logrotate, has renamed or removed it.
 */
export class RollingFile implements Outlet {
  private readonly path: string
  private readonly bytesMax: number
  /** The file's size at the last failed rotation, or 0. The size limit counts from there. */
  private from = 0
  private size = 0
  fd: number

  constructor(path: string, bytesMax = BYTES_MAX) {
    this.path = path
    this.bytesMax = bytesMax
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 })
    // Opening a named pipe in non-blocking mode fails without a reader, so open it blocking first, then reopen it.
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
      // Keep writing to the open file; the next write tries again.
    }
  }

  private reopen(): void {
    const { O_WRONLY, O_APPEND, O_CREAT, O_NONBLOCK } = constants
    const old = this.fd
    // Keep the old file's mode, in case it was widened for a log collector.
    const mode = Number(statOf(old).mode) & 0o777
    // Open non-blocking: the path may be a pipe, such as /dev/stdout, and a blocked write would keep the process from
    // exiting.
    this.fd = openSync(this.path, O_WRONLY | O_APPEND | O_CREAT | O_NONBLOCK, mode)
    this.from = 0
    closeSync(old)
  }

  /** The bytes that count towards the limit. The size comes from fstat, since others write to the file too. */
  private get bytes(): number {
    try {
      this.size = Number(statOf(this.fd).size)
    } catch {
      // On a failed disk even fstat may throw. Use the last known size: lines are lost, but the priest keeps running.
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
      // Rotation failed. Keep appending, and try again once the file has grown by another `bytesMax`.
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
