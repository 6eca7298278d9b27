import { createReadStream, readFile } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { isDeepStrictEqual, promisify } from 'node:util'
import { type Clock, systemClock } from '@paxon/messenger'
import type { Log } from '@paxon/priest'
import { fileText, ParliamentError } from '@paxon/wire'
import { shownPath } from '../input/value-parsers.ts'

/** The polling interval. A file watcher would miss changes, since Kubernetes swaps a symlink to the files' folder. */
export const REREAD_MS = 2_000
/** A file is gone once this many polls in a row have missed it, which is about 5 s after it was deleted. */
const POLLS_UNTIL_GONE = 3

/**
 * Builds a setting from files. The result must be plain data, since it is compared with the previous one.
 * @param before the current setting; null at startup
 * @throws ParliamentError with one sentence that names the file and reveals none of its content
 */
export type ReadFiles<T> = (files: Files, before: T | null) => Promise<T>

/** A setting read from files that may be replaced while the process runs, such as certificates and secrets. */
export class Reread<T> {
  readonly #what: string
  readonly #read: ReadFiles<T>
  readonly #files: Files
  #value: T
  /** The errors of the last read, which have already been logged. */
  #complaints: readonly string[] = []
  /** The files that the last read has done without, which have already been logged. */
  #losses: readonly string[] = []

  /**
   * Reads the files for the first time.
   * @param what names them in the log: `the files of TLS`
   * @throws ParliamentError as `read` does; USAGE if `read` skipped a file
   */
  static async start<T>(what: string, read: ReadFiles<T>): Promise<Reread<T>> {
    const files = new Files()
    const value = await read(files, null)
    const [skipped] = files.skipped
    if (skipped !== undefined) throw new ParliamentError('USAGE', skipped)
    return new Reread(what, read, files, value)
  }

  private constructor(what: string, read: ReadFiles<T>, files: Files, value: T) {
    this.#what = what
    this.#read = read
    this.#files = files
    this.#value = value
  }

  get value(): T {
    return this.#value
  }

  /** Says which files the last read has done without. */
  get losses(): readonly string[] {
    return this.#files.losses
  }

  /** Whether the last read found an unusable file. A restart would then fail. */
  get isUnusable(): boolean {
    return this.#complaints.length > 0
  }

  /**
   * Polls the files, one read at a time. An unusable file changes nothing, and is logged once.
   * @param use applies a changed setting; it may reject it by throwing
   * @returns a function that stops polling; until then the process stays alive
   */
  follow(log: Log, use: (value: T) => void, clock: Clock = systemClock): () => void {
    let isStopped = false
    const again = async () => {
      const complaints: string[] = []
      this.#files.beginPoll()
      try {
        const value = await this.#read(this.#files, this.#value)
        if (isStopped) return
        if (!isDeepStrictEqual(value, this.#value)) {
          use(value)
          this.#value = value
          log.info(
            { event: 'files changed', what: this.#what },
            `finds that ${this.#what} have changed, and are in force`,
          )
        }
      } catch (error) {
        complaints.push((error as Error).message)
      }
      if (isStopped) return
      this.#complain(log, [...this.#files.skipped, ...complaints])
      cancel = clock.after(REREAD_MS, again)
    }
    this.#complain(log, [])
    let cancel = clock.after(REREAD_MS, again)
    return () => {
      isStopped = true
      cancel()
    }
  }

  #complain(log: Log, complaints: readonly string[]): void {
    for (const why of new Set(complaints))
      if (!this.#complaints.includes(why))
        log.warn(
          { event: 'files unusable', what: this.#what, why },
          `cannot use a file: ${why}; what was in force stays in force, but the next start would fail`,
        )
    this.#complaints = complaints
    for (const why of new Set(this.losses))
      if (!this.#losses.includes(why))
        log.warn({ event: 'file missing', what: this.#what, why }, `gives no access by a missing file: ${why}`)
    this.#losses = this.losses
  }
}

/** Reads files asynchronously, so that a hung disk does not block heartbeats. */
export class Files {
  /** Caches what was read from pipes, such as `<(vault read …)`. A second read would get nothing, or block forever. */
  readonly #piped = new Map<string, Uint8Array>()
  /** Why files of this poll could not be used, which does not fail the others. At startup it is still an error. */
  skipped: string[] = []
  /** Says which files this poll has done without, since they are gone. */
  losses: string[] = []
  /** How many polls in a row have missed each path, as of this poll and of the previous one. */
  #missed = new Map<string, number>()
  #missedBefore: ReadonlyMap<string, number> | null = null

  beginPoll(): void {
    this.skipped = []
    this.losses = []
    this.#missedBefore = this.#missed
    this.#missed = new Map()
  }

  /** Whether a path is missing at startup, or for longer than it takes to replace a file. */
  async isGone(path: string): Promise<boolean> {
    const code = await stat(path).then(
      () => null,
      (error: NodeJS.ErrnoException) => error.code,
    )
    if (this.#piped.has(path) || (code !== 'ENOENT' && code !== 'ENOTDIR')) return false
    const polls = this.#missedBefore === null ? POLLS_UNTIL_GONE : (this.#missedBefore.get(path) ?? 0) + 1
    this.#missed.set(path, polls)
    return polls >= POLLS_UNTIL_GONE
  }

  /**
   * Reads a file and parses it with `make`.
   * @param what precedes the path in errors: `the key file`
   * @param make may throw a RangeError, whose message follows the path
   * @throws ParliamentError USAGE, also for more than `bytesMax`
   */
  async read<T>(what: string, path: string, bytesMax: number, make: (bytes: Uint8Array) => T): Promise<T> {
    try {
      return make(this.#piped.get(path) ?? (await this.#bytes(path, bytesMax)))
    } catch (error) {
      throw unusable(what, path, error)
    }
  }

  /** The text of a file in UTF-8 or UTF-16, without a byte order mark. @throws ParliamentError as {@link read} */
  text(what: string, path: string, bytesMax: number): Promise<string> {
    return this.read(what, path, bytesMax, fileText)
  }

  /**
   * The names in a folder, sorted. Those that begin with a dot are left out: editors and Kubernetes make such names.
   * @throws ParliamentError as {@link read}
   */
  async namesIn(what: string, folder: string): Promise<string[]> {
    try {
      return (await readdir(folder)).filter((name) => !name.startsWith('.')).sort()
    } catch (error) {
      throw unusable(what, folder, error)
    }
  }

  async #bytes(path: string, bytesMax: number): Promise<Uint8Array> {
    const stats = await stat(path)
    const isFile = stats.isFile()
    // Read a file of known, acceptable size at once: polling with streams would add a tenth to an idle priest's CPU
    // time. Stream anything else, to limit its size. `end` is inclusive, so one extra byte reveals an oversized file.
    const bytes =
      isFile && stats.size > 0 && stats.size <= bytesMax
        ? await promisify(readFile)(path)
        : Buffer.concat(await createReadStream(path, { end: bytesMax }).toArray())
    if (bytes.length > bytesMax)
      throw new RangeError(`has more than ${bytesMax} bytes: check that it is the right file`)
    if (!isFile) this.#piped.set(path, bytes)
    return bytes
  }
}

function unusable(what: string, path: string, error: unknown): unknown {
  const { code, syscall, message } = error as NodeJS.ErrnoException
  if (!(error instanceof RangeError) && syscall === undefined) return error
  const why = syscall === undefined ? message : `cannot be read (${code}): check the path, or make it readable`
  return new ParliamentError('USAGE', `${what} ${shownPath(path)} ${why}`, 'none', { cause: error })
}
