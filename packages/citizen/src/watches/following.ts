import { type Clock, inBackground } from '@paxon/messenger'
import { badRequest, ParliamentError, type Topic } from '@paxon/wire'
import { onAbort } from '../calls/sending-and-retries.js'
import { WATCH_LAG_BYTES_MAX } from '../defaults-and-limits.js'
import { isFinal } from '../errors.js'
import type { Moment } from '../moment.js'
import type { Follower, WatchFeed } from './watch-feed.js'

/** An event, and how to get the rest if it is a part of something longer. */
export interface Piece<E> {
  readonly event: E
  /** Its approximate size in bytes. */
  readonly size: number
  readonly more: (() => Promise<Piece<E>>) | null
}

/** Makes events of what arrives. Whatever it throws ends the iteration. */
export interface EventReader<E> {
  state(decree: number, body: Uint8Array, by: string): Piece<E>
  change(decree: number, body: Uint8Array): E
  /** Null where this is no event. */
  seen(decree: number): E | null
  /** If this is given, a majority confirms regularly that the events before lack nothing. */
  confirmed?(asOf: Moment): E
}

export interface FollowingOptions<E> {
  readonly topic: Topic
  readonly after: number | null
  readonly reader: EventReader<E>
  readonly signal: AbortSignal | undefined
  /** How long it may take until a priest serves it. After that it goes on whatever happens. */
  readonly deadlineMs: number
  readonly clock: Clock
  readonly feed: WatchFeed
  /** Asks a majority for the last decree. Rejects with `WRONG_PARLIAMENT` if the citizen has seen a later one. */
  readonly latest: () => Promise<number>
  /** Whether the citizen itself has seen this decree. */
  readonly hasSeen: (decree: number) => boolean
  /** Called when the first event is asked for, and when it has ended. */
  readonly onBegun: () => void
  readonly onEnded: () => void
}

interface Queued<E> extends Omit<Piece<E>, 'size'> {
  readonly bytes: number
  readonly isSeen: boolean
}

interface Waiting<E> {
  readonly resolve: (result: IteratorResult<E, undefined>) => void
  readonly reject: (error: unknown) => void
}

/**
 * One iteration over what changes. It begins with the first `next`, and ends without an error by `return` (as `break`
 * calls it), when its signal aborts, and when the citizen is closed.
 *
 * Events wait here until the program asks for them. If too many wait, they are dropped, and nothing is sent until the
 * program asks again; it then gets the state. The parts of a long state are only fetched when they are asked for.
 */
export class Following<E> implements Follower, AsyncIterableIterator<E, undefined> {
  readonly topic: Topic
  readonly #options: FollowingOptions<E>
  #after: number | null
  #queue: Queued<E>[] = []
  #bytes = 0
  /** The rest of a state, which comes before the queue. */
  #more: Piece<E>['more'] = null
  #isFetching = false
  /** How much of the present state was read so far. As many changes may wait in addition: a state is no lag. */
  #stateSize = 0
  /** Raised whenever what was fetched or is being fetched has become outdated. */
  #generation = 0
  #state: 'new' | 'following' | 'paused' | 'over' = 'new'
  #error: unknown = null
  readonly #waiting: Waiting<E>[] = []
  #stopListening: () => void = () => {}
  #stopDeadline: () => void = () => {}

  constructor(options: FollowingOptions<E>) {
    this.#options = options
    this.topic = options.topic
    this.#after = options.after
  }

  get after(): number | null {
    return this.#after
  }

  get wantsConfirmations(): boolean {
    return this.#options.reader.confirmed !== undefined
  }

  next(): Promise<IteratorResult<E, undefined>> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ resolve, reject })
      if (this.#state === 'new') this.#begin()
      this.#give()
    })
  }

  async return(): Promise<IteratorResult<E, undefined>> {
    this.end()
    return { done: true, value: undefined }
  }

  [Symbol.asyncIterator](): this {
    return this
  }

  /** Ends the iteration without an error. */
  end(): void {
    if (this.#state === 'over') return
    this.#state = 'over'
    this.#forgetEvents()
    this.#stopListening()
    this.#stopDeadline()
    this.#options.feed.leave(this)
    this.#options.onEnded()
    this.#give()
  }

  fail(error: unknown): void {
    if (this.#state === 'over') return
    this.#error = error
    this.end()
  }

  watching(decree: number): void {
    this.#stopDeadline()
    this.#after = decree
  }

  state(decree: number, body: Uint8Array, by: string): void {
    this.#stopDeadline()
    this.#forgetEvents()
    this.#after = decree
    this.#read(() => {
      const { size, ...piece } = this.#options.reader.state(decree, body, by)
      this.#stateSize = size
      this.#add({ ...piece, bytes: 0, isSeen: false })
    })
  }

  event(decree: number, body: Uint8Array): void {
    this.#after = decree
    const bytes = body.length + EVENT_BYTES
    this.#read(() => this.#add({ event: this.#options.reader.change(decree, body), more: null, bytes, isSeen: false }))
    if (this.#bytes <= WATCH_LAG_BYTES_MAX + this.#stateSize || this.#state !== 'following') return
    this.#state = 'paused'
    this.startOver()
    this.#options.feed.leave(this)
    // The program may be waiting for the rest of a state, which is outdated now.
    this.#give()
  }

  seen(decree: number): void {
    this.#after = decree
    this.#addSeen(this.#options.reader.seen(decree))
  }

  confirmed(asOf: Moment): void {
    this.#addSeen(this.#options.reader.confirmed?.(asOf) ?? null)
  }

  startOver(): void {
    this.#forgetEvents()
    this.#after = null
  }

  /** Only the latest of consecutive `seen` events is kept, so that an unread watch does not grow. */
  #addSeen(event: E | null): void {
    if (event === null) return
    if (this.#queue.at(-1)?.isSeen) this.#queue.pop()
    this.#add({ event, more: null, bytes: 0, isSeen: true })
  }

  #begin(): void {
    const { signal, clock, deadlineMs, feed, hasSeen } = this.#options
    if (signal?.aborted) return this.end()
    this.#state = 'following'
    this.#options.onBegun()
    if (signal !== undefined) this.#stopListening = onAbort(signal, () => this.end())
    this.#stopDeadline = clock.after(deadlineMs, () => this.fail(notServed(deadlineMs, feed.lastError)))
    if (this.#after !== null && !hasSeen(this.#after)) this.delayed()
    inBackground(() => feed.follow(this))
  }

  /** A priest would wait for ever for an `after` that never passes, as after a restore. So a majority is asked. */
  delayed(): void {
    const { after } = this
    this.#options.latest().then(
      (latest) => {
        if (after !== null && after === this.#after && after > latest) this.fail(notPassed(after, latest))
      },
      (error) => {
        if (isFinal(error.code) && error.code !== 'REFUSED_BY_LAW') this.fail(error)
      },
    )
  }

  #add(queued: Queued<E>): void {
    if (this.#state !== 'following') return
    this.#queue.push(queued)
    this.#bytes += queued.bytes
    this.#give()
  }

  #read(read: () => void): void {
    try {
      read()
    } catch (error) {
      this.fail(error)
    }
  }

  #forgetEvents(): void {
    this.#generation += 1
    this.#queue = []
    this.#bytes = 0
    this.#more = null
    this.#isFetching = false
    this.#stateSize = 0
  }

  /** Gives events to those who wait for them. */
  #give(): void {
    while (this.#waiting.length > 0) {
      if (this.#state === 'over') {
        const { resolve, reject } = this.#waiting.shift() as Waiting<E>
        const error = this.#error
        this.#error = null
        if (error === null) resolve({ done: true, value: undefined })
        else reject(error)
        continue
      }
      if (this.#more !== null) return this.#fetch(this.#more)
      const next = this.#queue.shift()
      if (next === undefined) return this.#resume()
      this.#bytes -= next.bytes
      this.#more = next.more
      this.#waiting.shift()?.resolve({ done: false, value: next.event })
    }
  }

  #resume(): void {
    if (this.#state !== 'paused') return
    this.#state = 'following'
    inBackground(() => this.#options.feed.follow(this))
  }

  #fetch(more: () => Promise<Piece<E>>): void {
    if (this.#isFetching) return
    this.#isFetching = true
    const generation = this.#generation
    const settle = (act: () => void) => {
      if (generation !== this.#generation) return
      this.#isFetching = false
      this.#more = null
      act()
    }
    more().then(
      ({ size, ...piece }) =>
        settle(() => {
          this.#stateSize += size
          this.#queue.unshift({ ...piece, bytes: 0, isSeen: false })
          this.#give()
        }),
      (error) => settle(() => this.#restart(error)),
    )
  }

  /** The rest of the state cannot be had any more. */
  #restart(error: unknown): void {
    const { code } = error as Partial<ParliamentError>
    if (code !== undefined && code !== 'STATE_GONE' && isFinal(code)) return this.fail(error)
    this.startOver()
    inBackground(() => this.#options.feed.follow(this))
  }
}

const notPassed = (after: number, latest: number): ParliamentError =>
  badRequest(`after is ${after}, and the parliament has only come to decree ${latest}: it must have passed.`)

/** Roughly what an event takes besides its body. */
const EVENT_BYTES = 100

export function notServed(ms: number, last: ParliamentError | null): ParliamentError {
  const why = last === null ? '' : ` (the last try: ${last.message})`
  const code = last === null || !isFinal(last.code) ? 'UNREACHABLE' : last.code
  return new ParliamentError(code, `No priest has served this watch in ${ms} ms${why}.`, 'none', { cause: last })
}
