import { type Clock, inBackground, SharedTimer } from '@paxon/messenger'
import { ParliamentError, type Topic } from '@paxon/wire'
import { onAbort } from '../calls/sending-and-retries.ts'
import type { LastSeen } from '../connection/last-seen.ts'
import { abortedError, closedError } from '../errors.ts'
import { Inbox } from './inbox.ts'
import type { News } from './news.ts'
import { type Kind, notServed, type Subscriber, type WatchRequest } from './subscriber.ts'
import type { WatchFeed } from './watch-feed.ts'

export interface ReadingOptions {
  readonly topic: Topic
  readonly signal: AbortSignal | undefined
  /** How long the read may go without progress. */
  readonly deadlineMs: number
  readonly clock: Clock
  readonly feed: WatchFeed
  readonly lastSeen: LastSeen
  /** Returns the latest decree number, by a linearizable read. */
  readonly latest: () => Promise<number>
  /** The open watches, which are ended when the citizen closes. */
  readonly open: Set<{ end(): void }>
}

/**
 * A watch with an end, for `history` and `past`. Unlike a live watch, it cannot skip to a newer state. If it must stop
 * early it throws, since a partial result would look complete.
 */
export abstract class Reading<Item> implements Subscriber {
  abstract readonly kind: Kind
  abstract readonly after: number | null
  protected readonly options: ReadingOptions
  protected readonly inbox: Inbox<Item>
  /** Why the read has ended; null until then. */
  protected error: ParliamentError | null = null
  readonly #deadline: SharedTimer
  readonly #waiting: (() => void)[] = []
  #stopListening = () => {}

  constructor(options: ReadingOptions) {
    const { clock, deadlineMs, feed } = options
    this.options = options
    this.inbox = new Inbox((bytes) => feed.more(this, bytes))
    this.#deadline = new SharedTimer(clock, () => this.fail(notServed(deadlineMs, feed.lastError)))
  }

  abstract request(id: number): WatchRequest
  abstract receive(news: News): void

  fail(error: ParliamentError): void {
    this.error ??= error
    this.#stopListening()
    this.options.feed.leave(this)
    this.options.open.delete(this)
    this.wake()
  }

  end(): void {
    this.fail(closedError('none'))
  }

  /** Starts the read. @param check gets the latest decree number, and throws if the request is invalid for it */
  protected async begin(check: (latest: number) => void): Promise<void> {
    const { latest, signal, open } = this.options
    try {
      check(await latest())
      if (signal?.aborted) throw abortedError(signal, 'none')
    } catch (error) {
      if (error instanceof ParliamentError) return this.fail(error)
      throw error
    }
    open.add(this)
    if (signal !== undefined) this.#stopListening = onAbort(signal, () => this.fail(abortedError(signal, 'none')))
    this.subscribe()
  }

  protected subscribe(): void {
    inBackground(() => this.options.feed.follow(this))
  }

  /** Waits for the next reply. The time that the program takes does not count against the deadline. */
  protected async progress(): Promise<void> {
    if (this.error !== null) throw this.error
    this.#deadline.setBy(this.options.clock.now() + this.options.deadlineMs)
    await new Promise<void>((resolve) => this.#waiting.push(resolve))
  }

  /**
   * Wakes the callers of `progress`.
   * @param hasAdvanced whether the reply brought anything new. If not, the deadline keeps running.
   */
  protected wake(hasAdvanced = true): void {
    if (hasAdvanced) this.#deadline.stop()
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}

/** @param what the requested data, such as "the changes after decree 7" */
export const damaged = (name: string, what: string): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `${name} cannot read ${what}, since its ledger is damaged there: see its log, and look at its disk.`,
  )

export const wentWrong = (name: string): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `${name} has found that its state was wrong, so what it has sent may be wrong too: read it again from the beginning.`,
  )
