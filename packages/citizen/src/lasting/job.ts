import type { KeyChange } from '@paxon/law'
import { warn } from '@paxon/messenger'
import { badRequest, commandLine, type ParliamentError, quoted } from '@paxon/wire'
import type { Tx } from '../keys/attempt.js'
import type { Entry } from '../keys/list.js'
import type { HeldLock } from '../locks/held-lock.js'
import type { Watched } from '../watches/watch.js'
import { BatchSizes } from './batch-size.js'
import type { LastingOptions } from './retry-loop.js'

export type Handle = (changes: readonly KeyChange[], tx: Tx, lock: HeldLock) => unknown
export type OnGap = (state: { readonly decree: number; readonly entries: readonly Entry[] }, lock: HeldLock) => unknown

/** What the program has given to `consume`, checked and with the defaults. */
export interface Order {
  readonly name: string
  readonly topic: Watched
  readonly handle: Handle
  readonly onGap: OnGap | undefined
  readonly onError: LastingOptions['onError']
  /** That one, or else one that warns of retries. */
  readonly listener: (error: ParliamentError) => void
  readonly maxBatch: number
  /** How long a batch should take. */
  readonly batchMs: number
}

/** One run of the handler. */
export interface Run {
  readonly number: number
  /** The value of the cursor's key before it. */
  readonly cursor: string | null
  readonly firstDecree: number
  readonly lastDecree: number
}

/** A run of the consumer `name` has used `key` after it had returned. */
type Stray = { readonly name: string; readonly run: Run; readonly key: string }

/** One call of `consume`: what lasts from one attempt to the next, and from one term to the next. */
export class Job {
  readonly size = new BatchSizes()
  /** How many runs there were. */
  runs = 0
  /** The last run whose commit is under way, or may have passed. */
  committed: Run | null = null
  /** The program has called `end`, or ends its citizen in order. */
  isEnding = false
  /** How often the one change after this cursor has taken too long. */
  late: { readonly cursor: string | null; readonly attempts: number } | null = null
  readonly #stop = new AbortController()
  /** Aborts when the call ends itself. */
  readonly signal: AbortSignal = this.#stop.signal
  #failure: { readonly error: unknown } | null = null
  /** The first run that has used its transaction after it had returned. */
  #stray: Stray | null = null
  #isOver = false
  /** Those who wait for the work that is under way; null while there is none. */
  #waiting: ((isCommitted: boolean) => void)[] | null = null

  /** Whether the call is going to reject. */
  get isFailing(): boolean {
    return this.#failure !== null || this.#stray !== null
  }

  /** Ends the call as its signal does. */
  stop(why?: unknown): void {
    this.#stop.abort(why)
  }

  /** Rejects the call. To throw does not do that once the term has ended. */
  giveUp(error: unknown): void {
    this.#failure ??= { error }
    this.stop(error)
  }

  /** The handler or `onGap` is about to run. */
  workBegins(): void {
    this.#waiting ??= []
  }

  workEnded(isCommitted: boolean): void {
    const waiting = this.#waiting ?? []
    this.#waiting = null
    for (const callback of waiting) callback(isCommitted)
  }

  get isWorking(): boolean {
    return this.#waiting !== null
  }

  /** Ends the call before any further work begins, and calls back then. */
  finish(done: (isCommitted: boolean) => void): void {
    this.isEnding = true
    const stop = (isCommitted: boolean) => {
      done(isCommitted)
      this.stop()
    }
    if (this.#waiting === null) stop(true)
    else this.#waiting.push(stop)
  }

  /**
   * A run has used a key after it had returned. The program may catch the error of that, so the call ends too.
   * @returns the message of that error
   */
  strayed(name: string, run: Run, key: string): string {
    if (this.#stray !== null && this.#stray.run.number <= run.number) return this.#strayText(this.#stray)
    this.#stray = { name, run, key }
    const text = this.#strayText(this.#stray)
    if (this.#isOver) warn('PAXON_LATE_WRITE', text)
    else this.stop()
    return text
  }

  /** The call is over, and it is known which commits were sent. @throws what it rejects with */
  conclude(): void {
    this.#isOver = true
    if (this.#stray !== null) throw badRequest(this.#strayText(this.#stray))
    if (this.#failure !== null) throw this.#failure.error
  }

  #strayText({ name, run, key }: Stray): string {
    const { committed } = this
    const what = `The function of the consumer ${quoted(name)} has used ${quoted(key)} after it had returned, which writes nothing: await all of its work, as forEach(async …) does not.`
    if (committed === null || committed.number < run.number) return `${what} Nothing of that batch was committed.`
    const [from, to] = [run.firstDecree, committed.lastDecree]
    return `${what} The work for ${from < to ? `decrees ${from} to ${to}` : `decree ${from}`} may be incomplete, although the cursor has moved on. This line lets a mended consumer handle those changes again, with your URL or charter: ${commandLine('put', [name, run.cursor ?? ''])}`
  }
}

export const isWithin = (topic: Watched, key: string): boolean =>
  topic.key === undefined ? key.startsWith(topic.prefix) : key === topic.key
