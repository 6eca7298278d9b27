import { parseAttached } from '@paxon/law'
import { type Clock, inBackground, SharedTimer } from '@paxon/messenger'
import {
  badRequest,
  type CitizenReply,
  type CitizenRequest,
  type CountedPlace,
  EVENT_ROOM_BYTES,
  ParliamentError,
  type Topic,
} from '@paxon/wire'
import { onAbort } from '../calls/sending-and-retries.js'
import type { LastSeen } from '../connection/last-seen.js'
import { WATCH_ROOM_BYTES } from '../defaults-and-limits.js'
import { abortedError, closedError } from '../errors.js'
import { yieldingItems } from '../yielding.js'
import type { Follower } from './follower.js'
import { notPassed, notServed } from './following.js'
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
class Reading implements Follower {
  readonly topic: Topic
  readonly wantsEachChange = true
  readonly wantsConfirmations = false
  after: number | null
  reach: HistoryReach | null = null
  hasBegun = false
  readonly #options: ReadingOptions
  readonly #deadline: SharedTimer
  #upTo = Number.POSITIVE_INFINITY
  #queue: Extract<CitizenReply, { type: 'event' }>[] = []
  /** The bytes of the events that the program has not got yet, and of those that the priest may still send. */
  #bytes = 0
  #granted = 0
  #isFirstReply = true
  #error: ParliamentError | null = null
  readonly #waiting: (() => void)[] = []
  #stopListening: () => void = () => {}

  constructor(options: ReadingOptions) {
    const { topic, place, clock, deadlineMs, feed } = options
    this.#options = options
    this.topic = topic
    this.after = place?.decree ?? null
    this.#deadline = new SharedTimer(clock, () => this.fail(notServed(deadlineMs, feed.lastError)))
  }

  async *changes(): AsyncGenerator<HistoryChange, undefined> {
    try {
      await this.#begin()
      while (this.#queue.length > 0 || !this.#isComplete) {
        if (this.#queue.length === 0) await this.#progress()
        for (const { decree, body } of this.#queue.splice(0)) {
          const [{ time, who, operation }, changes] = parseAttached(body) as [Cause, [string, string | null][]]
          this.#took(EVENT_ROOM_BYTES + body.length)
          const { place } = this.#options
          for (const [key, value] of changes.slice(place?.decree === decree - 1 ? place.count : 0)) {
            if (this.#error !== null) throw this.#error
            yield { decree, time, who, operation, key, value }
          }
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

  request(id: number): CitizenRequest {
    const { topic, after } = this
    this.#isFirstReply = true
    this.#granted = Math.max(0, WATCH_ROOM_BYTES - this.#bytes)
    return { type: 'watch', id, topic, after, upTo: this.#upTo, seen: this.#upTo, room: this.#granted, attached: true }
  }

  canBeginWith(reply: CitizenReply): boolean {
    return reply.type === 'watching' && reply.reach !== undefined
  }

  received(reply: CitizenReply, by: string): void {
    if (reply.type !== 'watching' && reply.type !== 'state' && reply.type !== 'event') return
    if (this.#isFirstReply) {
      if (reply.type !== 'watching' || reply.reach === undefined) return this.fail(tooOld(by))
      if (this.#needsReach) this.reach = { from: reply.reach.from, to: this.#upTo, since: reply.reach.since }
      this.#isFirstReply = false
    }
    if (reply.type === 'state') return reply.isDamaged ? this.fail(damaged(by, this.after ?? 0)) : this.startOver()
    if (reply.type === 'event') {
      this.#queue.push(reply)
      this.#bytes += EVENT_ROOM_BYTES + reply.body.length
      this.#granted -= EVENT_ROOM_BYTES + reply.body.length
    }
    this.after = reply.decree
    if (this.#isComplete) this.#options.feed.leave(this)
    this.#wake()
  }

  startOver(): void {
    const why = `The changes after decree ${this.after ?? 0} are no longer in the history: read it again from its beginning.`
    this.fail(new ParliamentError('STATE_GONE', why))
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

  seen(): void {}
  confirmed(): void {}
  delayed(): void {}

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

  #took(bytes: number): void {
    this.#bytes -= bytes
    const room = WATCH_ROOM_BYTES - this.#bytes - this.#granted
    if (room < WATCH_ROOM_BYTES / 2) return
    this.#granted += room
    this.#options.feed.more(this, room)
  }
}

const foreignCursor = (): ParliamentError =>
  new ParliamentError(
    'STATE_GONE',
    'after is a cursor of another parliament, as after a restore: leave it out to read the history of this one.',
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
