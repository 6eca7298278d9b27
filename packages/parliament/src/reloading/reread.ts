import { createReadStream, readFile } from 'node:fs'
import { readdir, stat } from 'node:fs/promises'
import { isDeepStrictEqual, promisify } from 'node:util'
import { type Clock, systemClock } from '@paxon/messenger'
import type { Log } from '@paxon/priest'
import { fileText, ParliamentError } from '@paxon/wire'
import { shownPath } from '../settings/value-parsers.js'

/** How often files are read again. Watching them would miss changes: Kubernetes swaps a link to their folder. */
export const REREAD_MS = 2_000

/**
 * Makes a setting of files. The result is plain data, since it is compared with the one before.
 * @param before what is in force; null at the start
 * @throws ParliamentError with one sentence that names the file, and shows nothing of what is in it
 */
export type ReadFiles<T> = (files: Files, before: T | null) => Promise<T>

/** A setting in files that may be exchanged while the process runs, such as certificates and secrets. */
export class Reread<T> {
  readonly #what: string
  readonly #read: ReadFiles<T>
  readonly #files: Files
  #value: T
  /** What could not be used at the last reading. It was logged then. */
  #complaints: readonly string[] = []

  /**
   * Reads the files for the first time.
   * @param what names them in the log: `the files of TLS`
   * @throws ParliamentError as `read` does; USAGE for what it has skipped
   */
  static async start<T>(what: string, read: ReadFiles<T>): Promise<Reread<T>> {
    const files = new Files()
    const value = await read(files, null)
    const [skipped] = files.takeSkipped()
    if (skipped !== undefined) throw new ParliamentError('USAGE', skipped)
    return new Reread(what, read, files, value)
  }

  private constructor(what: string, read: ReadFiles<T>, files: Files, value: T) {
    this.#what = what
    this.#read = read
    this.#files = files
    this.#value = value
  }

  /** What is in force. */
  get value(): T {
    return this.#value
  }

  /** Whether something could not be used at the last reading. A start would fail for that. */
  get isUnusable(): boolean {
    return this.#complaints.length > 0
  }

  /**
   * Reads the files again and again, one reading at a time. What cannot be used changes nothing, and is logged once.
   * @param use puts a setting in force that differs from the last one; it may refuse it by throwing
   * @returns stops; until then the process stays alive
   */
  follow(log: Log, use: (value: T) => void, clock: Clock = systemClock): () => void {
    let isStopped = false
    const again = async () => {
      const complaints: string[] = []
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
      this.#complain(log, [...this.#files.takeSkipped(), ...complaints])
      cancel = clock.after(REREAD_MS, again)
    }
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
  }
}

/** Reads without blocking, so that a disk which hangs stops no heartbeat. */
export class Files {
  /** What came from pipes, such as `<(vault read …)`. A second reading would find them empty, or wait for ever. */
  readonly #piped = new Map<string, Uint8Array>()
  #skipped: string[] = []

  /**
   * @param what begins the sentence of an error, before the path: `the key file`
   * @param make gets the bytes, and may throw a RangeError that ends this sentence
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

  /** Reports a file that cannot be used, where the others count all the same. At the start it is an error too. */
  skip(why: string): void {
    this.#skipped.push(why)
  }

  /** What was skipped since the last call. */
  takeSkipped(): string[] {
    return this.#skipped.splice(0)
  }

  async #bytes(path: string, bytesMax: number): Promise<Uint8Array> {
    const stats = await stat(path)
    const isFile = stats.isFile()
    // A stream costs an idle priest a tenth of its time, so only what may be too long gets one. Its `end` counts too:
    // one byte more than the limit shows that there are too many.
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
