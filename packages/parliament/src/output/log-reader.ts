import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { escapeLineEnds, jsonLine } from '@paxon/law'
import { rolledPaths } from './log-writer.js'

// Reads the logs of priests for `parliament logs` and `up`, over files that were rolled.

/** How often the files are read. File watchers do not work on every kind of file system. */
export const POLL_MS = 100
/** In the folder of each priest of an island. */
export const LOG_FILE = 'log.jsonl'

export interface LogLine {
  /** Ms of the wall clock of the priest; 0 where the line has no time. */
  readonly time: number
  readonly text: string
  /**
   * False for a line that is not a JSON object. A law may print anything, and a priest may fail before it has a logger.
   */
  readonly isObject: boolean
}

/** Reports all lines that are kept, then every new one. Files may be rolled, or may not exist yet. Never ends. */
export async function followLogs(files: readonly string[], onLine: (line: LogLine) => void): Promise<never> {
  const tails = files.map((file) => new Tail(file))
  for (;;) {
    for (const line of newLines(tails)) onLine(line)
    await new Promise((resolve) => setTimeout(resolve, POLL_MS))
  }
}

/**
 * Follows one event in some logs, from now on.
 * @param files is asked at each look, since priests come and go
 * @returns a function that gives the records of that event which have come since its last call, by time
 */
export function followEvent(event: string, files: () => readonly string[]): () => Readonly<Record<string, unknown>>[] {
  const tails = new Map<string, Tail>()
  const tailOf = (file: string): Tail => {
    const tail = tails.get(file) ?? new Tail(file).skipPast()
    tails.set(file, tail)
    return tail
  }
  files().forEach(tailOf)
  const isOfEvent = (line: string) => line.includes(`"event":"${event}"`)
  return () =>
    byTime(files().map((file) => tailOf(file).more().filter(isOfEvent))).flatMap(({ text }) => objectIn(text) ?? [])
}

/** All lines that are kept, by time. The last one may be cut off, where a process ended while it wrote. */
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
 * The lines that have come since the last call, by time, so that a candidacy comes before the reports of its success.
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
    const json: unknown = JSON.parse(text)
    return typeof json === 'object' && !Array.isArray(json) ? json : null
  } catch {
    return null
  }
}

/** The line as a JSON object. A line that is none becomes the message of one. */
export const jsonText = ({ text, time, isObject }: LogLine): string =>
  isObject ? escapeLineEnds(text) : jsonLine({ ...(time > 0 ? { time } : {}), msg: text })

/** Reads one log from its oldest file on. A file that was renamed is complete, so reading goes on with the next one. */
export class Tail {
  private readonly path: string
  /** The file that is being read. */
  private fd: number | null = null
  private offset = 0
  /** The beginning of a line whose end has not been written yet. */
  private rest = Buffer.alloc(0)

  constructor(path: string) {
    this.path = path
  }

  /** Leaves out all that the log has so far. Call it before the first {@link more}. */
  skipPast(): this {
    this.fd = open(this.path)
    this.offset = this.fd === null ? 0 : fstatSync(this.fd).size
    return this
  }

  /** The complete lines that have come since the last call; at the first call, all that are kept. */
  more(): string[] {
    // Look for newer files before reading the present one: if there are any, the present one is complete.
    const newer = this.newer()
    return [this.read(), ...newer.map((fd) => [...this.turnTo(fd), ...this.read()])].flat()
  }

  /**
   * Opens the files that came after the present one, the oldest first. If the present one is not kept any more, because
   * so much was written since the last call, these are all files.
   */
  private newer(): number[] {
    const present = this.fd === null ? null : fstatSync(this.fd).ino
    const found = new Map<number, number>()
    // From the newest to the oldest: a file that is renamed meanwhile is met twice, and known by its inode. None is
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

  /** The last line as far as it has been written. More of it may follow. */
  torn(): string[] {
    return linesIn(this.rest.toString('utf8'))
  }

  close(): void {
    if (this.fd !== null) closeSync(this.fd)
    this.fd = null
  }

  /** @returns the beginning of a last line that a full disk cut off */
  private turnTo(fd: number): string[] {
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
    // Somebody has emptied the file to make room.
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
