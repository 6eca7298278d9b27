/// <reference lib="esnext.disposable" preserve="true" />
import {
  EMPTY_QUESTION,
  type Holder,
  type KeyChange,
  type LockState,
  parseAttached,
  readGetAnswer,
  readLockState,
} from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { badRequest, countedPlaceOf, cursorOf, nameValue, placeOf, type Topic, textOf, WINDOW_BYTES } from '@paxon/wire'
import type { ListInquiry } from '../calls/law-calls.ts'
import { checkKeys, decode, type LawCalls } from '../calls/law-calls.ts'
import type { LastSeen } from '../connection/last-seen.ts'
import { vital } from '../deadline.ts'
import { EACH_BEFORE, RELAYED } from '../internal-options.ts'
import { type Entry, type Page, pageOf, readPage } from '../keys/list.ts'
import type { Watched } from '../options.ts'
import { type CallOptions, checkCall, OF_EVERY_CALL } from '../options.ts'
import type { Times } from '../scaled-timeouts.ts'
import { yieldingItems } from '../yielding.ts'
import { type HistoryOptions, historyOf, type KeyHistory } from './history.ts'
import { type EventMaker, LiveWatch } from './live-watch.ts'
import { type Confirmed, type Conversion, KeyMirror, type MirrorEvent, type MirrorOptions } from './mirror.ts'
import { type EachBefore, type PastEntry, type PastOptions, PastReading } from './past.ts'
import type { ReadingOptions } from './reading.ts'
import type { Piece } from './state-pages.ts'
import { KINDS, type Kind, notServed } from './subscriber.ts'
import type { WatchEvent } from './watch-event.ts'
import type { WatchFeed } from './watch-feed.ts'

/** Options of `watch`. */
export interface WatchOptions {
  /**
   * Where to resume: the `cursor` of the last handled event, or a decree number. The watch starts with the full state
   * if this is omitted, or if the cursor is from another parliament, from an unfinished state, or older than the
   * history.
   */
  readonly after?: number | string | undefined
  /** Ends the iteration when it aborts, without an error. */
  readonly signal?: AbortSignal | undefined
  /** How long it may take until a priest serves the watch, in ms. After that the watch outlasts any interruption. */
  readonly deadlineMs?: number | undefined
}

/** Who holds a lock. */
export interface LockEvent {
  readonly decree: number
  readonly holders: readonly Pick<Holder, 'lease' | 'token' | 'value'>[]
  /** Set if no majority has confirmed this initial state. */
  readonly unconfirmed?: true
}

/** A `LockEvent` for a waiting lease. `holders` lists at most that lease. */
export interface PlaceEvent extends LockEvent {
  /** Whether the lease waits for the lock. */
  readonly isQueued?: boolean | undefined
  /**
   * Whether the event came from a follower, and may be outdated. A follower without watchers hears of new decrees with
   * a delay.
   */
  readonly mayBeOld?: boolean
}

/** The events of a watch. It ends when its loop or its `await using` block is left. */
export type Watching<Event> = AsyncIterableIterator<Event, undefined> & AsyncDisposable

export interface WatchesOptions {
  readonly feed: WatchFeed
  readonly clock: Clock
  readonly times: Times
  readonly deadlineMs: (given: number | undefined) => number
  readonly inquiry: LawCalls['inquiry']
  readonly list: ListInquiry
  readonly lastSeen: LastSeen
}

/**
 * Creates and tracks a citizen's watches. `STARTS_OVER` in live-watch.ts lists when a watch delivers the full state
 * again.
 */
export class OpenWatches {
  readonly #options: WatchesOptions
  readonly #open = new Set<{ end(): void }>()
  #pagesAwaited = 0

  constructor(options: WatchesOptions) {
    this.#options = options
  }

  /** @param onCorrection called as soon as a priest says that the events so far may have been wrong */
  watch(what: Watched, options: WatchOptions = {}, onCorrection = () => {}): Watching<WatchEvent> {
    const topic = topicFrom(what)
    checkCall('watch', options, { after: true, ...OF_EVERY_CALL })
    return this.#follow(RELAYED in options ? KINDS.relayed : KINDS.changes, topic, options, {
      ...this.#eventsOfKeys(topic),
      seen: (decree) => ({ kind: 'seen', decree, cursor: this.#cursor(decree) }),
      onCorrection,
    })
  }

  history(what: Watched, options: HistoryOptions = {}): KeyHistory {
    const topic = topicFrom(what)
    checkCall('history', options, { after: true, ...OF_EVERY_CALL })
    const { after } = options
    const place = after === undefined ? undefined : countedPlaceOf(after)
    if (place === null)
      throw badRequest(
        `after is ${nameValue(after)}: it must be the number of a decree, or the cursor of a change or of a consumer.`,
      )
    return historyOf(this.#reading(topic, options), place)
  }

  past(
    what: Watched,
    options: PastOptions & { readonly [EACH_BEFORE]?: EachBefore },
  ): AsyncIterableIterator<PastEntry, undefined> {
    const topic = topicFrom(what)
    checkCall('past', options ?? {}, { before: true, ...OF_EVERY_CALL })
    const before = options?.before
    if (!Number.isSafeInteger(before) || before < 1)
      throw badRequest(`before is ${nameValue(before)}: it must be the number of a decree.`)
    const entries = new PastReading(this.#reading(topic, options), before).entries(options[EACH_BEFORE])
    return yieldingItems(this.#options.clock, entries)
  }

  mirror<Value = string>(what: Watched, options: MirrorOptions = {}, conversion?: Conversion<Value>): KeyMirror<Value> {
    const topic = topicFrom(what)
    checkCall('mirror', options, { level: true, ...OF_EVERY_CALL })
    const { level = 'linearizable' } = options
    if (level !== 'local' && level !== 'linearizable')
      throw badRequest(`level is ${nameValue(level)}: a mirror has only "linearizable" and "local".`)
    const { clock, feed, times } = this.#options
    const { signal } = options
    const deadlineMs = this.#options.deadlineMs(options.deadlineMs)
    const plain = this.#follow<WatchEvent | Confirmed>(
      level === 'local' ? KINDS['local mirror'] : KINDS.mirror,
      topic,
      { signal, deadlineMs },
      { ...this.#eventsOfKeys(topic), confirmed: (asOf) => ({ kind: 'confirmed', asOf }) },
    )
    const events =
      conversion === undefined
        ? (plain as AsyncIterableIterator<MirrorEvent<Value>, undefined>)
        : converted(
            plain,
            async (event): Promise<MirrorEvent<Value>> =>
              event.kind === 'confirmed' ? event : await conversion.convert(event),
          )
    return new KeyMirror({
      events,
      clock,
      signal,
      deadlineMs,
      inTouchMs: times.inTouchMs,
      isLocal: level === 'local',
      mayHide: conversion?.mayHide ?? false,
      notServed: () => notServed(deadlineMs, feed.lastError),
    })
  }

  watchLock(name: string, options: Pick<WatchOptions, 'signal'> = {}, onCorrection = () => {}): Watching<LockEvent> {
    checkCall('watchLock', options)
    return this.#follow(KINDS.lock, { lock: name }, options, { ...eventsOfLock(), onCorrection })
  }

  /** Watches one lease's request for a lock: yields its current status, and then the grant. */
  watchPlace(lock: string, lease: number, options: CallOptions): AsyncIterableIterator<PlaceEvent, undefined> {
    const events = eventsOfLock(({ waiting }) => ({
      // `waiting` has this lease if it is queued, and is otherwise empty.
      isQueued: waiting.length > 0,
      mayBeOld: !this.#options.feed.isAtPresident,
    }))
    return this.#follow(KINDS.place, { lock, lease }, options, events)
  }

  close(): void {
    for (const watch of this.#open) watch.end()
    this.#options.feed.close()
  }

  #reading(topic: Topic, options: HistoryOptions | PastOptions): ReadingOptions {
    const { clock, feed, inquiry, lastSeen } = this.#options
    const limits = { signal: options.signal, deadlineMs: this.#options.deadlineMs(options.deadlineMs) }
    return { ...limits, topic, clock, feed, lastSeen, latest: () => latestDecree(inquiry, limits), open: this.#open }
  }

  #follow<E>(kind: Kind, topic: Topic, options: WatchOptions, events: EventMaker<E>) {
    const { after, signal, deadlineMs } = options
    const place = after === undefined ? { parliament: null, decree: null } : placeOf(after)
    if (place === null)
      throw badRequest(`after is ${nameValue(after)}: it must be the cursor of an event, or the number of a decree.`)
    const watch = new LiveWatch<E>({
      kind,
      topic,
      place,
      events,
      signal,
      deadlineMs: this.#options.deadlineMs(deadlineMs),
      clock: this.#options.clock,
      feed: this.#options.feed,
      latest: (ending) =>
        latestDecree(
          this.#options.inquiry,
          vital({ signal: ending, deadlineMs: ending && deadlineMs }, this.#options.times.inTouchMs),
        ),
      lastSeen: this.#options.lastSeen,
      open: this.#open,
    })
    return yieldingItems(this.#options.clock, watch)
  }

  #eventsOfKeys(topic: ReturnType<typeof topicFrom>): EventMaker<WatchEvent> {
    return {
      state: ({ decree, body, by, isSplit }) =>
        this.#piece(
          topic,
          'key' in topic ? pageOfKey(topic.key, decree, body) : pageOf(decree, by, body),
          isSplit ? [] : null,
        ),
      change: (decree, body) => ({ kind: 'change', decree, cursor: this.#cursor(decree), changes: changesIn(body) }),
    }
  }

  #cursor(decree: number | null): string {
    return cursorOf(this.#options.lastSeen.parliament, decree)
  }

  /**
   * Turns one page of a full state into an event, plus a function that fetches the next page.
   *
   * The next page is sized to arrive within `firstTimeoutMs` at the measured speed, so that it does not delay lease
   * renewals for longer. Its minimum size shrinks when several states are being read at once.
   * @param held the earlier pages of a state that is small enough to be one event; null for a larger one
   */
  #piece(topic: Watched, page: Page, held: readonly Entry[] | null, tookMs?: number): Piece<WatchEvent> {
    const { clock, list, times } = this.#options
    const { decree, next } = page
    const entries = held?.concat(page.entries) ?? page.entries
    const [first, more] = [tookMs === undefined || held !== null, next !== null]
    const size = page.entries.reduce((size, { key, value }) => size + key.length + value.length, 0)
    const carried = tookMs === undefined ? 0 : (size * times.firstTimeoutMs) / Math.max(1, tookMs)
    const room = Math.ceil(Math.max(carried, WINDOW_BYTES / 2 / (1 + this.#pagesAwaited)))
    // `room` limits the page's bytes, and `limit` its entries, by the size of those so far.
    const rest = async (limit = Math.ceil((room / size) * page.entries.length)) => {
      const askedAt = clock.now()
      this.#pagesAwaited += 1
      const later = await readPage(list, topic, { after: next ?? undefined, limit }, room).finally(
        () => this.#pagesAwaited--,
      )
      return this.#piece(topic, later, held && entries, clock.now() - askedAt)
    }
    const event = { kind: 'state', decree, cursor: this.#cursor(more ? null : decree), entries, first, more } as const
    return { event: held !== null && more ? null : event, size, more: more ? rest : null }
  }
}

/** Returns the latest decree number, by a linearizable read. */
export const latestDecree = (inquiry: LawCalls['inquiry'], options: Parameters<typeof inquiry>[1]): Promise<number> =>
  inquiry(
    () => EMPTY_QUESTION,
    options,
    ({ decree }) => decree,
  )

/**
 * Maps events through `convert`, and ends them if it throws. Not a generator, since that cannot be ended while it awaits
 * the next event.
 */
export function converted<From, To>(
  events: AsyncIterableIterator<From, undefined>,
  convert: (event: From) => Promise<To>,
): Watching<To> {
  return {
    async next() {
      const next = await events.next()
      try {
        return next.done ? next : { done: false, value: await convert(next.value) }
      } catch (error) {
        await events.return?.()
        throw error
      }
    },
    async return() {
      await events.return?.()
      return { done: true, value: undefined }
    },
    async [Symbol.asyncDispose]() {
      await this.return?.()
    },
    [Symbol.asyncIterator]() {
      return this
    },
  }
}

export function topicFrom(what: Watched): { readonly key: string } | { readonly prefix: string } {
  if (typeof what === 'string')
    throw badRequest(`What to watch is ${nameValue(what)}: write it as { key: … } or { prefix: … }.`)
  checkKeys('what to watch', what, ['key', 'prefix'])
  const { key, prefix } = what
  if ((key === undefined) === (prefix === undefined))
    throw badRequest('A watch is about one key or one prefix: write { key: … } or { prefix: … }.')
  if (key === undefined) return { prefix: prefix ?? '' }
  if (key === '') throw badRequest('key is empty: a key has 1 to 1024 bytes.')
  return { key }
}

const eventsOfLock = (placeIn?: (state: LockState) => Partial<PlaceEvent>): EventMaker<PlaceEvent> => ({
  state({ decree, body }) {
    const state = decode(readLockState, body, 'none')
    return { event: { decree, holders: state.holders, ...placeIn?.(state) }, size: 0, more: null }
  },
  change: (decree, body) => ({ decree, holders: JSON.parse(textOf(body)) }),
})

function pageOfKey(key: string, decree: number, body: Uint8Array): Page {
  const { value, version } = decode(readGetAnswer, body, 'none')
  const entries = value === null || version === null ? [] : [{ key, value, version }]
  return { decree, entries, next: null }
}

const changesIn = (body: Uint8Array): KeyChange[] =>
  (parseAttached(body) as [key: string, value: string | null, version: number][]).map(([key, value, version]) => ({
    key,
    value,
    version,
  }))
