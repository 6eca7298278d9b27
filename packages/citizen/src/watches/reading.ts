import { type Clock, inBackground, SharedTimer } from '@paxon/messenger'
import { ParliamentError, type Topic } from '@paxon/wire'
import { onAbort } from '../calls/sending-and-retries.js'
import type { LastSeen } from '../connection/last-seen.js'
import { abortedError, closedError } from '../errors.js'
import { Inbox } from './inbox.js'
import type { News } from './news.js'
import { type Kind, notServed, type Subscriber, type WatchRequest } from './subscriber.js'
import type { WatchFeed } from './watch-feed.js'

export interface ReadingOptions {
  readonly topic: Topic
  readonly signal: AbortSignal | undefined
  /** How long it may make no progress. */
  readonly deadlineMs: number
  readonly clock: Clock
  readonly feed: WatchFeed
  readonly lastSeen: LastSeen
  /** Asks a majority for the last decree. */
  readonly latest: () => Promise<number>
  /** Those that end when the citizen is closed. */
  readonly open: Set<{ end(): void }>
}

/**
 * A watch that ends, for `history` and `past`. It never starts over, and never ends early without an error, since a
 * part would pass for all.
 */
export abstract class Reading<Item> implements Subscriber {
  abstract readonly kind: Kind
  abstract readonly after: number | null
  protected readonly options: ReadingOptions
  protected readonly inbox: Inbox<Item>
  /** Why it has ended; null until then. */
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

  /** @param check gets the last decree, and throws if the reading makes no sense with it */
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

  /** @param hasAdvanced false for a reply that tells nothing new, as from a priest whose disk is stuck */
  protected wake(hasAdvanced = true): void {
    if (hasAdvanced) this.#deadline.stop()
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}

/** @param what is wanted, such as "the changes after decree 7" */
export const damaged = (name: string, what: string): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `${name} cannot read ${what}, since its ledger is damaged there: see its log, and look at its disk.`,
  )
