import type { KeyChange } from '@paxon/law'
import type { ParliamentError } from '@paxon/wire'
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
  readonly retryMs: number
  /** How long a batch should take. */
  readonly batchMs: number
}

/** One call of `consume`: what lasts from one attempt to the next, and from one term to the next. */
export class Job {
  readonly size = new BatchSizes()
  /** The program has called `end`, or ends its citizen in order. */
  isEnding = false
  /** How often the one change after this cursor has taken too long. */
  late: { readonly cursor: string | null; readonly attempts: number } | null = null
  /** When the handler first threw at the one change after this cursor, and how often it has. */
  thrown: { readonly cursor: string | null; readonly since: number; readonly times: number } | null = null
  readonly #stop = new AbortController()
  /** Aborts when the call ends itself. */
  readonly signal: AbortSignal = this.#stop.signal
  /** What the call is going to reject with. */
  failure: { readonly error: unknown } | null = null
  /** Those who wait for the work that is under way; null while there is none. */
  #waiting: ((isCommitted: boolean) => void)[] | null = null

  /** Ends the call as its signal does. */
  stop(why?: unknown): void {
    this.#stop.abort(why)
  }

  /** Rejects the call. To throw does not do that once the term has ended. */
  giveUp(error: unknown): void {
    this.failure ??= { error }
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
}

export const isWithin = (topic: Watched, key: string): boolean =>
  topic.key === undefined ? key.startsWith(topic.prefix) : key === topic.key
