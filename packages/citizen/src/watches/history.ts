import { parseAttached } from '@paxon/law'
import { type Clock, inBackground, SharedTimer } from '@paxon/messenger'
import { badRequest, type CountedPlace, ParliamentError, type Topic } from '@paxon/wire'
import { onAbort } from '../calls/sending-and-retries.js'
import type { LastSeen } from '../connection/last-seen.js'
import { abortedError, closedError } from '../errors.js'
import { yieldingItems } from '../yielding.js'
import { Inbox } from './inbox.js'
import type { News, Served } from './news.js'
import { KINDS, notPassed, notServed, type Subscriber, type WatchRequest } from './subscriber.js'
import type { WatchFeed } from './watch-feed.js'

/** What a decree did to a key. */
export interface HistoryChange {
  readonly decree: number
  /** In ISO 8601, by the clock of the president that proposed it; null where the decree has no date. */
  readonly time: string | null
  /** The entry of the rights; null for the parliament's own secret, and when a TTL or a lease has run out. */
  readonly who: string | null
  /** `put`, `delete`, `cas`, `increment`, `deletePrefix`, `transact`, `ttl` or `leaseEnd`. */
  readonly operation: string
  readonly key: string
  /** Null for a deletion. */
  readonly value: string | null
}

/** Which decrees a history covers. */
export interface HistoryReach {
  /** The oldest decree whose changes the priest knows. If it is 1, nothing is missing. */
  readonly from: number
  /** The last decree that is read. */
  readonly to: number
  /** The date at which the history begins, in ISO 8601; null if its first decrees have none. */
  readonly since: string | null
}

/** What `history` returns. It can be iterated once. */
export interface KeyHistory extends AsyncIterable<HistoryChange> {
  /** How far back it reaches. Call it before, in or after the loop. */
  reach(): Promise<HistoryReach>
}

/** Options of `history`. */
export interface HistoryOptions {
  /**
   * Only the changes after this decree, or after this cursor of a watch or a consumer. If some of them are older than
   * the history, or the cursor is from before a restore, the loop throws `STATE_GONE`.
   */
  readonly after?: number | string | undefined
  /** When it aborts, the loop throws `ABORTED`. */
  readonly signal?: AbortSignal | undefined
  /** How long the reading may make no progress, in ms. */
  readonly deadlineMs?: number | undefined
}

type Cause = Pick<HistoryChange, 'time' | 'who' | 'operation'>

interface ReadingOptions extends Pick<HistoryOptions, 'signal'> {
  readonly place: CountedPlace | undefined
  readonly lastSeen: LastSeen
  readonly topic: Topic
  readonly deadlineMs: number
  readonly clock: Clock
  readonly feed: WatchFeed
  /** Asks a majority for the last decree. */
  readonly latest: () => Promise<number>
  /** Those that end when the citizen is closed. */
  readonly open: Set<{ end(): void }>
}

export function historyOf(options: ReadingOptions): KeyHistory {
  const reading = new Reading(options)
  const changes = yieldingItems(options.clock, reading.changes())
  async function reach(): Promise<HistoryReach> {
    if (reading.hasBegun) return await reading.waitForReach()
    // The loop may never follow, so this leaves no watch open. If it follows, it must reach as far as was said.
    const told = await new Reading(options).waitForReach()
    if (!reading.hasBegun) reading.after ??= told.from - 1
    return told
  }
  return { reach, [Symbol.asyncIterator]: () => changes }
}

/** A watch that ends. Unlike other watches it never ends early without an error, since a part would pass for all. */
class Reading implements Subscriber {
  readonly kind = KINDS.history
  after: number | null
  reach: HistoryReach | null = null
  hasBegun = false
  readonly #options: ReadingOptions
  readonly #deadline: SharedTimer
  #upTo = Number.POSITIVE_INFINITY
  readonly #inbox = new Inbox<Extract<Served, { is: 'change' }>>((bytes) => this.#options.feed.more(this, bytes))
  #error: ParliamentError | null = null
  readonly #waiting: (() => void)[] = []
  #stopListening: () => void = () => {}

  constructor(options: ReadingOptions) {
    const { place, clock, deadlineMs, feed } = options
    this.#options = options
    this.after = place?.decree ?? null
    this.#deadline = new SharedTimer(clock, () => this.fail(notServed(deadlineMs, feed.lastError)))
  }

  async *changes(): AsyncGenerator<HistoryChange, undefined> {
    try {
      await this.#begin()
      const { place } = this.#options
      while (this.#inbox.first !== undefined || !this.#isComplete) {
        const change = this.#inbox.take()
        if (change === undefined) {
          await this.#progress()
          continue
        }
        const { decree, body } = change
        const [{ time, who, operation }, changes] = parseAttached(body) as [Cause, [string, string | null][]]
        for (const [key, value] of changes.slice(place?.decree === decree - 1 ? place.count : 0)) {
          if (this.#error !== null) throw this.#error
          yield { decree, time, who, operation, key, value }
        }
      }
    } finally {
      this.end()
    }
  }

  async waitForReach(): Promise<HistoryReach> {
    const isAlone = !this.hasBegun
    try {
      if (isAlone) await this.#begin()
      while (this.reach === null || (this.#needsReach && this.#error === null)) await this.#progress()
      return this.reach
    } finally {
      if (isAlone) this.end()
    }
  }

  request(id: number): WatchRequest {
    const [{ topic }, { after }, upTo] = [this.#options, this, this.#upTo]
    return { type: 'watch', id, topic, after, upTo, seen: upTo, room: this.#inbox.renewCredit(), attached: true }
  }

  /** It never starts over: where a watch would, it fails. */
  receive(news: News): void {
    const after = this.after ?? 0
    if (news.is === 'too old') return this.fail(tooOld(news.by))
    if (news.is === 'replaced') return this.fail(gone(after))
    if (news.is === 'gap' && this.#options.feed.searchElsewhere(this)) return this.#wake()
    if (news.is === 'gap' || news.is === 'state')
      return this.fail(news.isDamaged ? damaged(news.by, after) : gone(after))
    if (news.is === 'change') this.#inbox.add(news, news.body)
    else if (news.is !== 'progress') return
    else if (news.reach !== undefined && this.#needsReach)
      this.reach = { from: news.reach.from, to: this.#upTo, since: news.reach.since }
    this.after = news.decree
    if (this.#isComplete) this.#options.feed.leave(this)
    this.#wake()
  }

  fail(error: ParliamentError): void {
    this.#error ??= error
    this.#stopListening()
    this.#options.feed.leave(this)
    this.#options.open.delete(this)
    this.#wake()
  }

  end(): void {
    this.fail(closedError('none'))
  }

  /** Whether no priest so far has had the first changes that are wanted. */
  get #needsReach(): boolean {
    return this.reach === null || (!this.#isComplete && this.reach.from > (this.after ?? 0) + 1)
  }

  get #isComplete(): boolean {
    return this.reach !== null && (this.after ?? 0) >= this.#upTo
  }

  async #begin(): Promise<void> {
    const { latest, signal, feed, open, place, lastSeen } = this.#options
    const { decree: after = 0, parliament = null } = place ?? {}
    this.hasBegun = true
    try {
      this.#upTo = await latest()
      if (parliament !== null && parliament !== lastSeen.parliament) throw foreignCursor()
      if (after > this.#upTo) throw notPassed(after, this.#upTo)
      if (signal?.aborted) throw abortedError(signal, 'none')
    } catch (error) {
      if (error instanceof ParliamentError) return this.fail(error)
      throw error
    }
    open.add(this)
    if (signal !== undefined) this.#stopListening = onAbort(signal, () => this.fail(abortedError(signal, 'none')))
    inBackground(() => feed.follow(this))
  }

  /** Waits for the next reply. The time that the program takes does not count against the deadline. */
  async #progress(): Promise<void> {
    if (this.#error !== null) throw this.#error
    this.#deadline.setBy(this.#options.clock.now() + this.#options.deadlineMs)
    await new Promise<void>((resolve) => this.#waiting.push(resolve))
  }

  #wake(): void {
    this.#deadline.stop()
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}

const foreignCursor = (): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    'after is a cursor of another parliament, as after a restore: leave it out to read the history of this one.',
  )

const gone = (after: number): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `The changes after decree ${after} are no longer in the history: read it again from its beginning.`,
  )

const damaged = (name: string, after: number): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    `${name} cannot read the changes after decree ${after}, since its ledger is damaged there: see its log, and look at its disk.`,
  )

const tooOld = (name: string): ParliamentError =>
  badRequest(
    `${name || 'The priest'} runs a release before 0.7, which cannot tell a history: upgrade it, or read its folder with "parliament history FOLDER KEY".`,
  )
