import type { KeyChange } from '@paxon/law'
import type { ParliamentError } from '@paxon/wire'
import type { Tx } from '../keys/attempt.ts'
import type { Entry } from '../keys/list.ts'
import type { PlainReads } from '../keys/plain-reads.ts'
import type { HeldLock, OwnLock } from '../locks/held-lock.ts'
import type { Watched } from '../options.ts'
import type { Progress } from './backlog.ts'
import { BatchSizes } from './batch-size.ts'
import type { LastingOptions } from './retry-loop.ts'

export type Handle = (changes: readonly KeyChange[], tx: Tx, lock: HeldLock) => unknown
export type OnGap = (state: { readonly decree: number; readonly entries: readonly Entry[] }, lock: HeldLock) => unknown

/** The validated arguments of `consume`, with defaults applied. */
export interface Order {
  readonly name: string
  readonly topic: Watched
  readonly handle: Handle
  readonly onGap: OnGap | undefined
  readonly onError: LastingOptions['onError']
  /** `onError`, or a default that warns of retries. */
  readonly listener: (error: ParliamentError) => void
  readonly maxBatch: number
  readonly retryMs: number
  readonly deadlineMs: number | undefined
  /** How long a batch should take. */
  readonly batchMs: number
}

/** What the handler's runs on the changes after `cursor` have left, while none is committed. */
export interface Tries {
  readonly cursor: string | null
  timesLate: number
  /** When the handler first threw on a single change, and how often. */
  thrown: { readonly since: number; readonly times: number } | null
}

/** The state of one `consume` call that outlives retries and losses of the lock. */
export class Job {
  readonly size = new BatchSizes()
  /** Whether the program has called `end`, or is disposing its citizen. */
  isEnding = false
  /** Resolves when `storeDuty` has no write left to make. */
  storing: Promise<unknown> = Promise.resolve()
  tries: Tries | null = null
  /**
   * The handler's plain reads, and the end of the furthest batch that it was given. A cache may have kept what a failed
   * run has read, so the reads count until all of that batch is committed, in however many parts.
   */
  begun: { readonly plainReads: PlainReads; end: Progress } | null = null
  /** The lock of the latest term; null before the first. */
  lock: OwnLock | null = null
  readonly #stop = new AbortController()
  /** Aborts on `stop`. */
  readonly signal: AbortSignal = this.#stop.signal
  /** What the call is going to reject with. */
  failure: { readonly error: unknown } | null = null
  /** Callbacks waiting for the current work to end; null while idle. */
  #waiting: ((isCommitted: boolean) => void)[] | null = null

  /** Ends the call as if its signal had aborted. */
  stop(why?: unknown): void {
    this.#stop.abort(why)
  }

  /**
   * Makes `consume` reject with `error`. A plain throw would not always do that, since `lead` retries work that throws
   * after its lock was lost.
   */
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

  /** Stops the call once the current work, if any, has ended, and calls `done`. */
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
