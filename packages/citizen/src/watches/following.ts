import { type Clock, inBackground } from '@paxon/messenger'
import {
  badRequest,
  type CitizenReply,
  type CitizenRequest,
  EVENT_ROOM_BYTES,
  KEEP_STATE_MS,
  ParliamentError,
  type Place,
  type Topic,
} from '@paxon/wire'
import { onAbort } from '../calls/sending-and-retries.js'
import type { LastSeen } from '../connection/last-seen.js'
import { WATCH_LAG_BYTES_MAX, WATCH_ROOM_BYTES } from '../defaults-and-limits.js'
import { isFinal } from '../errors.js'
import type { Moment } from '../moment.js'
import { FirstState } from './first-state.js'
import type { Follower } from './follower.js'
import type { WatchFeed } from './watch-feed.js'

/** An event, and how to get the rest if it is a part of something longer. */
export interface Piece<E> {
  /** Null if a later piece includes this one. */
  readonly event: E | null
  /** Its approximate size in bytes. */
  readonly size: number
  readonly more: Rest<E> | null
}

/** Fetches the next piece, with so many entries at most. */
type Rest<E> = (limit?: number) => Promise<Piece<E>>

/** Makes events of what arrives. Whatever it throws ends the iteration. */
export interface EventReader<E> {
  state(decree: number, body: Uint8Array, by: string, isSplit?: boolean): Piece<E>
  change(decree: number, body: Uint8Array): E
  /** Null where this is no event. */
  seen(decree: number): E | null
  /** If this is given, a majority confirms regularly that the events before lack nothing. */
  confirmed?(asOf: Moment): E
  /** If this is given, a majority confirms the first state. It marks one for which no majority has answered. */
  unconfirmed?(state: E): E
}

export interface FollowingOptions<E> {
  readonly topic: Topic
  readonly place: Place
  readonly wantsEachChange: boolean
  readonly reader: EventReader<E>
  readonly signal: AbortSignal | undefined
  /** How long it may take until a priest serves it. After that it goes on whatever happens. */
  readonly deadlineMs: number
  readonly clock: Clock
  readonly feed: WatchFeed
  /** Asks a majority for the last decree. Rejects with `WRONG_PARLIAMENT` if the citizen has seen a later one. */
  readonly latest: (signal?: AbortSignal) => Promise<number>
  readonly lastSeen: LastSeen
  /** Called when the first event is asked for, and when it has ended. */
  readonly onBegun: () => void
  readonly onEnded: () => void
}

interface Queued<E> extends Omit<Piece<E>, 'size'> {
  readonly bytes: number
  readonly kind: 'state' | 'change' | 'seen'
}

interface Waiting<E> {
  readonly resolve: (result: IteratorResult<E, undefined>) => void
  readonly reject: (error: unknown) => void
}

/**
 * One iteration over what changes. It begins with the first `next`, and ends without an error by `return` (as `break`
 * calls it), when its signal aborts, and when the citizen is closed.
 *
 * Events wait here until the program asks for them, and the priest is asked for more as they make room. The parts of a
 * long state are only fetched when they are asked for.
 */
export class Following<E> implements Follower, AsyncIterableIterator<E, undefined> {
  readonly topic: Topic
  readonly #options: FollowingOptions<E>
  readonly wantsEachChange: boolean
  #after: number | null
  /** The one that `after` belongs to, while no priest serves the watch; null for the citizen's own. */
  #parliament: string | null
  /** How many more bytes the priest was allowed to send than have arrived. */
  #granted = 0
  #queue: Queued<E>[] = []
  #bytes = 0
  /** The rest of a state, which comes before the queue. */
  #more: Piece<E>['more'] = null
  #isFetching = false
  /** A state was lost before its end. The next one is fetched at once, or a slow reader might never finish any. */
  #readsAhead = false
  #stopKeeping: () => void = () => {}
  /** How much of the present state was read so far. As many changes may wait in addition: a state is no lag. */
  #stateSize = 0
  /** Raised whenever what was fetched or is being fetched has become outdated. */
  #generation = 0
  #state: 'new' | 'following' | 'paused' | 'over' = 'new'
  /** Null once the first event may be given, and where it needs no confirmation. */
  #first: FirstState | null
  /** The last decree as of which the first state is known to be right. */
  #stateDecree = 0
  /** The last request was one that only a voting priest serves. */
  #hasAskedVoter = false
  /** The pieces of the present state are marked as unconfirmed. */
  #isUnconfirmed = false
  #error: unknown = null
  readonly #waiting: Waiting<E>[] = []
  #stopListening: () => void = () => {}
  #stopDeadline: () => void = () => {}

  constructor(options: FollowingOptions<E>) {
    this.#options = options
    this.topic = options.topic
    this.wantsEachChange = options.wantsEachChange
    this.#after = options.place.decree
    this.#parliament = options.place.parliament
    this.#first = options.reader.unconfirmed ? new FirstState(options, () => this.#give()) : null
  }

  get after(): number | null {
    return this.#isOf(this.#options.lastSeen.parliament) ? this.#after : null
  }

  get wantsConfirmations(): boolean {
    return this.#options.reader.confirmed !== undefined
  }

  next(): Promise<IteratorResult<E, undefined>> {
    return new Promise((resolve, reject) => {
      if (this.#state === 'new') this.#begin()
      this.#waiting.push({ resolve, reject })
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
    this.#first?.stop()
    this.#options.feed.leave(this)
    this.#options.onEnded()
    this.#give()
  }

  fail(error: unknown): void {
    if (this.#state === 'over') return
    this.#error = error
    this.end()
  }

  request(id: number, parliament: string | null): CitizenRequest {
    const after = this.#isOf(parliament) ? this.#after : null
    this.#granted = Math.max(0, WATCH_ROOM_BYTES - this.#bytes)
    const room = this.wantsEachChange && { room: this.#granted }
    this.#hasAskedVoter = this.#first?.isUnconfirmed === true
    const voter = this.#hasAskedVoter && { unconfirmed: true as const }
    const checks = after === null && this.#first?.isAwaited && { checks: true as const }
    return {
      type: 'watch',
      attached: true,
      id,
      topic: this.topic,
      after,
      seen: this.#options.lastSeen.decree,
      ...room,
      ...voter,
      ...checks,
    }
  }

  received(reply: CitizenReply, by: string): void {
    if (reply.type !== 'watching' && reply.type !== 'state' && reply.type !== 'event') return
    const isHeldBack = this.#first !== null && this.#queue[0]?.kind === 'state'
    if (reply.type === 'state') this.#stateDecree = reply.decree
    else if (isHeldBack && !this.#queue.some(({ kind }) => kind === 'change'))
      this.#stateDecree = reply.type === 'event' ? reply.decree - 1 : reply.decree
    if (this.#first === null ? reply.type !== 'event' : reply.type === 'watching' && this.#queue.length === 0)
      this.#stopDeadline()
    // In a long replay of a quiet prefix, nothing else tells the program that the watch gets on.
    const hasGotOn = reply.type === 'watching' && reply.decree > (this.after ?? reply.decree)
    this.#parliament = null
    this.#after = reply.decree
    if (hasGotOn && !isHeldBack) this.seen(reply.decree)
    try {
      if (reply.type === 'state')
        this.#addState(this.#options.reader.state(reply.decree, reply.body, by, reply.isSplit), reply.lacks)
      if (reply.type === 'event') this.#addChange(reply.decree, reply.body)
    } catch (error) {
      this.fail(error)
    }
  }

  #isOf(parliament: string | null): boolean {
    return this.#parliament === null || parliament === null || this.#parliament === parliament
  }

  /** @param isAfterGap the changes before it are right, and the program still gets them */
  #addState(first: Piece<E>, isAfterGap = false): void {
    const hasState = this.#more !== null || this.#queue.some(({ kind }) => kind === 'state')
    if (hasState || !isAfterGap) this.#forgetEvents()
    const { size, ...piece } = this.#readsAhead ? this.#ahead(first, this.#generation) : first
    this.#stateSize = size
    this.#keep(piece.more)
    this.#add({ ...piece, bytes: 0, kind: 'state' })
  }

  #ahead(piece: Piece<E>, generation: number): Piece<E> {
    if (piece.more === null || generation !== this.#generation) return piece
    const next = piece.more().then((fetched) => this.#ahead(fetched, generation))
    next.catch(() => {})
    return { ...piece, more: () => next }
  }

  /** Shows the priest that the rest of a state is still wanted. */
  #keep(rest: Rest<E> | null): void {
    this.#stopKeeping()
    // The cancelled timer would keep the last page in memory.
    this.#stopKeeping = NOTHING
    if (rest === null) return
    this.#stopKeeping = this.#options.clock.after(KEEP_STATE_MS, () => {
      this.#keep(rest)
      rest(1).catch(() => {})
    })
  }

  #addChange(decree: number, body: Uint8Array): void {
    const bytes = body.length + EVENT_ROOM_BYTES
    this.#granted -= bytes
    this.#add({ event: this.#options.reader.change(decree, body), more: null, bytes, kind: 'change' })
    if (this.#bytes <= WATCH_LAG_BYTES_MAX + this.#stateSize || this.#state !== 'following') return
    this.#state = 'paused'
    if (this.wantsEachChange) this.#parliament = this.#options.lastSeen.parliament
    else this.startOver()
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
    // A cursor that no priest has served yet may be of the new parliament.
    if (this.#parliament === null) this.#after = null
  }

  /** Only the latest of consecutive `seen` events is kept, so that an unread watch does not grow. */
  #addSeen(event: E | null): void {
    if (event === null) return
    if (this.#queue.at(-1)?.kind === 'seen') this.#queue.pop()
    this.#add({ event, more: null, bytes: 0, kind: 'seen' })
  }

  #begin(): void {
    const { signal, clock, deadlineMs, feed, lastSeen } = this.#options
    if (signal?.aborted) return this.end()
    this.#state = 'following'
    this.#options.onBegun()
    if (signal !== undefined) this.#stopListening = onAbort(signal, () => this.end())
    this.#stopDeadline = clock.after(deadlineMs, () => this.fail(notServed(deadlineMs, feed.lastError)))
    if ((this.after ?? 0) > lastSeen.decree) this.delayed()
    inBackground(() => feed.follow(this))
    if (this.after === null && this.#state === 'following') this.#first?.ask()
  }

  /** A priest would wait for ever for an `after` that never passes, as after a restore. So a majority is asked. */
  delayed(): void {
    const { after } = this
    this.#options.latest().then(
      (latest) => {
        if (after !== null && after === this.after && after > latest) this.fail(notPassed(after, latest))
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

  #forgetEvents(): void {
    this.#generation += 1
    this.#keep(null)
    this.#queue = []
    this.#bytes = 0
    this.#more = null
    this.#isFetching = false
    this.#stateSize = 0
  }

  /** Whether the first event may be given. If it is a state that may be old, a newer one is asked for. */
  #admitsFirst(first: FirstState): boolean {
    if (this.#queue[0]?.kind === 'state') {
      first.ask()
      const verdict = first.judge(this.#stateDecree, this.#hasAskedVoter)
      if (verdict === 'ask again') this.#askForState()
      if (verdict === 'ask again' || verdict === 'wait') return false
      this.#isUnconfirmed = verdict === 'unconfirmed'
    }
    first.stop()
    this.#first = null
    this.#stopDeadline()
    return true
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
      if (this.#first !== null && this.#queue.length > 0 && !this.#admitsFirst(this.#first)) return
      const next = this.#queue.shift()
      if (next === undefined) return this.#resume()
      this.#bytes -= next.bytes
      this.#more = next.more
      this.#grant()
      if (next.event === null) continue
      const marked = this.#isUnconfirmed ? this.#options.reader.unconfirmed?.(next.event) : undefined
      this.#isUnconfirmed &&= next.more !== null
      this.#waiting.shift()?.resolve({ done: false, value: marked ?? next.event })
    }
  }

  #grant(): void {
    const room = WATCH_ROOM_BYTES - this.#bytes - this.#granted
    if (!this.wantsEachChange || room < WATCH_ROOM_BYTES / 2) return
    this.#granted += room
    this.#options.feed.more(this, room)
  }

  #resume(): void {
    if (this.#state !== 'paused') return
    this.#state = 'following'
    inBackground(() => this.#options.feed.follow(this))
  }

  #fetch(more: Rest<E>): void {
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
          this.#keep(piece.more)
          this.#queue.unshift({ ...piece, bytes: 0, kind: 'state' })
          this.#give()
        }),
      (error) => settle(() => this.#restart(error)),
    )
  }

  /** The rest of the state cannot be had any more. */
  #restart(error: unknown): void {
    const { code } = error as Partial<ParliamentError>
    if (code !== undefined && code !== 'STATE_GONE' && isFinal(code)) return this.fail(error)
    this.#readsAhead = this.wantsEachChange
    this.#askForState()
  }

  #askForState(): void {
    this.#state = 'following'
    this.#parliament = null
    this.startOver()
    inBackground(() => this.#options.feed.follow(this))
  }
}

const NOTHING = (): void => {}

export const notPassed = (after: number, latest: number): ParliamentError =>
  badRequest(`after is ${after}, and the parliament has only come to decree ${latest}: it must have passed.`)

export function notServed(ms: number, last: ParliamentError | null): ParliamentError {
  const why = last === null ? '' : ` (the last try: ${last.message})`
  const code = last === null || !isFinal(last.code) ? 'UNREACHABLE' : last.code
  return new ParliamentError(code, `No priest has served this watch in ${ms} ms${why}.`, 'none', { cause: last })
}
