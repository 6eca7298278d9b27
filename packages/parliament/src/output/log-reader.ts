import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { escapeLineEnds, jsonLine } from '@paxon/law'
import { mayBeObject } from './log-format.ts'
import { rolledPaths } from './log-writer.ts'

// Reads priests' logs for `parliament logs` and `up`, across rotated files.

/** The polling interval. File watchers are not used, since they do not work on every file system. */
export const POLL_MS = 100
export const LOG_FILE = 'log.jsonl'

export interface LogLine {
  /** The priest's wall clock time in ms, or 0 if the line has none. */
  readonly time: number
  readonly text: string
  /**
   * False for a line that is not a JSON object. A law may print anything, and a priest may fail before it has a logger.
   */
  readonly isObject: boolean
}

/** Calls `onLine` for all existing lines, then for each new one, forever. Files may be rotated or not exist yet. */
export async function followLogs(files: readonly string[], onLine: (line: LogLine) => void): Promise<never> {
  const tails = files.map((file) => new Tail(file))
  for (;;) {
    for (const line of newLines(tails)) onLine(line)
    await new Promise((resolve) => setTimeout(resolve, POLL_MS))
  }
}

/**
 * Follows one kind of event in several logs, starting at their current end.
 * @param files called at each poll, since priests are added and removed
 * @returns a function that returns the event's records since its last call, sorted by time
 */
export function followEvent(event: string, files: () => readonly string[]): () => Readonly<Record<string, unknown>>[] {
  const tails = new Map<string, Tail>()
  const tailOf = (file: string): Tail => {
    return tails.getOrInsertComputed(file, () => new Tail(file).skipPast())
  }
  files().forEach(tailOf)
  const isOfEvent = (line: string) => line.includes(`"event":"${event}"`)
  return () =>
    byTime(files().map((file) => tailOf(file).more().filter(isOfEvent))).flatMap(({ text }) => objectIn(text) ?? [])
}

/** Returns all existing lines, sorted by time. A log's last line may be partial if its process died while writing. */
export function keptLines(files: readonly string[]): LogLine[] {
  const logs = files.map((file) => {
    const tail = new Tail(file)
    const lines = [...tail.more(), ...tail.torn()]
    tail.close()
    return lines
  })
  return byTime(logs)
}

/**
 * Returns the lines added to all logs since the last call. They are sorted by time, so that events of different priests
 * appear in order.
 */
export const newLines = (tails: readonly Tail[]): LogLine[] => byTime(tails.map((tail) => tail.more()))

const byTime = (logs: readonly (readonly string[])[]): LogLine[] =>
  logs.flatMap(timedLines).sort((a, b) => a.time - b.time)

/** A line without a time gets that of the line before it. */
function timedLines(lines: readonly string[]): LogLine[] {
  let time = 0
  return lines.map((line) => {
    const parsed = parseLogLine(line)
    if (parsed.time > 0) time = parsed.time
    return { ...parsed, time }
  })
}

/** Escape sequences at the beginning of a line: some versions of Docker Compose write them even into pipes. */
const ESCAPES = new RegExp(`^(?:${String.fromCharCode(27)}\\[[0-9;]*[A-Za-z])+`)

/** What `docker compose logs` and `kubectl logs --prefix` put before a line, perhaps with colours and a timestamp. */
const PREFIX = /^(?:[\w.-]{1,200} {1,200}\||\[pod\/|\d{4}-\d\d-\d\dT)[^{]{0,300}(?=\{"(?:level|time)")/

export function parseLogLine(line: string): LogLine {
  const whole = line.replace(ESCAPES, '')
  const bare = whole.replace(PREFIX, '')
  const json = objectIn(bare)
  const text = json === null ? whole : bare
  return { text, time: typeof json?.time === 'number' ? json.time : 0, isObject: json !== null }
}

function objectIn(text: string): { readonly time?: unknown } | null {
  try {
    return mayBeObject(text) ? JSON.parse(text) : null
  } catch {
    return null
  }
}

/** Returns the line as a JSON object. A non-JSON line is wrapped as the `msg` field. */
export const jsonText = ({ text, time, isObject }: LogLine): string =>
  isObject ? escapeLineEnds(text) : jsonLine({ ...(time > 0 ? { time } : {}), msg: text })

/**
 * Follows one rotating log, starting at its oldest file. A renamed file is complete, so reading continues with the
 * next.
 */
export class Tail {
  private readonly path: string
  private fd: number | null = null
  private offset = 0
  /** The beginning of a line whose end has not been written yet. */
  private rest = Buffer.alloc(0)

  constructor(path: string) {
    this.path = path
  }

  /** Skips to the current end of the log. Call it before the first {@link more}. */
  skipPast(): this {
    this.fd = open(this.path)
    this.offset = this.fd === null ? 0 : fstatSync(this.fd).size
    return this
  }

  /** Returns the complete lines added since the last call. The first call returns all existing lines. */
  more(): string[] {
    // Look for newer files first, and read the current file afterwards. In the other order, we could miss lines that
    // are written just before a rotation.
    const newer = this.newer()
    return [this.read(), ...newer.map((fd) => [...this.switchTo(fd), ...this.read()])].flat()
  }

  /**
   * Opens the files that are newer than the current one, oldest first. If rotation has already deleted the current
   * file, that is all of them.
   */
  private newer(): number[] {
    const present = this.fd === null ? null : fstatSync(this.fd).ino
    const found = new Map<number, number>()
    // Scan from newest to oldest: a file that is rotated meanwhile is then seen twice (and recognized by inode), not
    // missed.
    for (const path of rolledPaths(this.path).reverse()) {
      const fd = open(path)
      if (fd === null) continue
      const { ino } = fstatSync(fd)
      if (ino !== present && !found.has(ino)) found.set(ino, fd)
      else closeSync(fd)
      if (ino === present) break
    }
    return [...found.values()].reverse()
  }

  /** Returns the unterminated last line, if any. More of it may follow. */
  torn(): string[] {
    return linesIn(this.rest.toString('utf8'))
  }

  close(): void {
    if (this.fd !== null) closeSync(this.fd)
    this.fd = null
  }

  /** Switches to the file `fd`. @returns the old file's unterminated last line, as a full disk leaves it */
  private switchTo(fd: number): string[] {
    const torn = this.torn()
    this.close()
    this.fd = fd
    this.restart()
    return torn
  }

  private restart(): void {
    this.offset = 0
    this.rest = Buffer.alloc(0)
  }

  private read(): string[] {
    if (this.fd === null) return []
    const { size } = fstatSync(this.fd)
    // The file was truncated, for example to free disk space.
    if (size < this.offset) this.restart()
    if (size === this.offset) return []
    const bytes = Buffer.alloc(size - this.offset)
    this.offset += readSync(this.fd, bytes, 0, bytes.length, this.offset)
    const all = Buffer.concat([this.rest, bytes])
    const end = all.lastIndexOf(0x0a) + 1
    this.rest = all.subarray(end)
    return linesIn(all.subarray(0, end).toString('utf8'))
  }
}

const linesIn = (text: string): string[] => text.split('\n').filter((line) => line !== '')

function open(path: string): number | null {
  try {
    return openSync(path, 'r')
  } catch {
    return null
  }
}
