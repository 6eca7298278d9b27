import { SharedTimer } from '@paxon/messenger'
import { NumberMap } from '@paxon/synod'
import {
  badRequest,
  CHANGES_VERSION,
  type CitizenReply,
  type CitizenRequest,
  CLOSE,
  ParliamentError,
  type PriestStatus,
  WATCH_VERSION,
} from '@paxon/wire'
import type { Answer } from '../calls/call.js'
import { Patience } from '../connection/frozen-priest-probe.js'
import type { PriestConnection, PriestConnectionOwner, Welcome } from '../connection/priest-connection.js'
import { PriestSearch, type SearchOptions } from '../connection/priest-search.js'
import { WATCH_IDLE_MS } from '../defaults-and-limits.js'
import { closedError, isFinal, lateError, wrongParliamentError } from '../errors.js'
import type { Moment } from '../moment.js'
import { type Follower, isLacking } from './follower.js'
import { Confirmations } from './mirror-in-touch.js'
import { OtherPriests } from './other-priests.js'

interface Followed {
  readonly follower: Follower
  /** When a priest was last asked for it; null once one has begun to serve it. */
  askedAt: number | null
}

/**
 * The connection over which everything arrives that a citizen watches. It is not the one for calls: that one prefers
 * the president, and any priest can serve watches. When a priest fails, is silent, or hears no president while another
 * one does, the watches go on at another one, each from where it was.
 */
export class WatchFeed implements PriestConnectionOwner {
  readonly #options: SearchOptions
  readonly #search: PriestSearch
  readonly #confirmations: Confirmations
  readonly #others: OtherPriests
  readonly #followed = new NumberMap<Followed>()
  readonly #ids = new Map<Follower, number>()
  #lastId = 0
  /** The question of {@link inquire} that is under way. */
  #inquiry: {
    readonly id: number
    readonly request: CitizenRequest
    readonly settle: (answer: Answer | null) => void
  } | null = null
  #connection: PriestConnection | null = null
  #welcome: Welcome | null = null
  /** A connection that only finds out whether another priest hears a president. */
  #scout: PriestConnection | null = null
  /** How many statuses in a row have said that the priest hears none. */
  #withoutPresident = 0
  readonly #patience: Patience
  /** When the present connection was made. */
  #since = 0
  #tryPresidentAt = Number.NEGATIVE_INFINITY
  #stopIdle: (() => void) | null = null
  #isClosed = false
  readonly #alarm: SharedTimer
  /** What had arrived by the time of the alarm is read first, in case the program was busy. */
  readonly #checkAlarm: SharedTimer

  constructor(options: SearchOptions) {
    this.#options = options
    const { chance, clock, lastSeen } = options
    this.#patience = new Patience(options.times.watchProbeMs)
    // Citizens that know the same addresses begin at different ones.
    this.#search = new PriestSearch(options, this, chance())
    this.#confirmations = new Confirmations(options, {
      nextId: () => ++this.#lastId,
      wanting: () => this.#wantingConfirmations(),
      confirmed: (ids, asOf) => this.#confirmed(ids, asOf),
      failed: (connection, why) => this.#notConfirmed(connection, why),
    })
    this.#others = new OtherPriests({
      clock,
      lastSeen,
      silenceMs: options.times.watchSilenceMs,
      dial: (url, owner) => new PriestSearch(options, owner, 0).dialPresident(url, lastSeen.parliament),
      giveBack: (follower) => this.follow(follower),
    })
    lastSeen.onForgotten((why) => this.#replaced(why))
    this.#alarm = new SharedTimer(clock, () => this.#checkAlarm.setBy(clock.now()))
    this.#checkAlarm = new SharedTimer(clock, () => this.#check())
  }

  get isConnected(): boolean {
    return this.#welcome !== null
  }

  /** Why no priest serves the watches; null while one does, or none was tried. */
  get lastError(): ParliamentError | null {
    return this.#welcome === null ? this.#search.lastError : null
  }

  /** Begins to follow, or begins again where the follower wants to go on. */
  follow(follower: Follower): void {
    if (this.#isClosed) return follower.fail(closedError('none'))
    this.#others.leave(follower)
    this.#forget(follower)
    this.#lastId += 1
    this.#ids.set(follower, this.#lastId)
    this.#followed.set(this.#lastId, { follower, askedAt: this.#options.clock.now() })
    this.#stopIdle?.()
    this.#stopIdle = null
    if (this.#welcome === null) return this.#connect()
    this.#connection?.send([follower.request(this.#lastId, this.#welcome.parliament)])
    this.#alarm.setBy(this.#options.clock.now() + this.#options.times.watchSilenceMs)
    if (follower.wantsConfirmations) this.#confirmations.askSoon()
  }

  /** The follower has room for so many more bytes. */
  more(follower: Follower, room: number): void {
    const id = this.#ids.get(follower)
    if (id === undefined) this.#others.more(follower, room)
    else if ((this.#welcome?.version ?? 0) >= CHANGES_VERSION) this.#connection?.send([{ type: 'more', id, room }])
  }

  leave(follower: Follower): void {
    this.#others.leave(follower)
    this.#forget(follower)
    if (this.#followed.size > 0 || this.#isClosed || this.#stopIdle !== null) return
    this.#stopIdle = this.#options.clock.after(WATCH_IDLE_MS, () => this.#end())
  }

  /**
   * Asks a linearizable question over this connection, or over the next one if that is being made.
   * @returns null if nothing is watched, a question is under way, or there is no answer in half of the usual deadline.
   * A connection that is being made gets the whole, since a second one would come no sooner.
   */
  inquire(body: Uint8Array): Promise<Answer | null> {
    const { clock, lastSeen, times } = this.#options
    const left = Math.ceil(times.deadlineMs / 2)
    return new Promise((resolve) => {
      if (this.#followed.size === 0 || this.#isClosed || this.#inquiry !== null) return resolve(null)
      const settle = (answer: Answer | null) => {
        stopTimer()
        this.#inquiry = null
        resolve(answer)
      }
      const stopTimer = clock.after(this.isConnected ? left : times.deadlineMs, () => settle(null))
      const [id, seen] = [++this.#lastId, lastSeen.decree]
      const request = { type: 'inquiry', id, level: 'linearizable', seen, hasSeen: true, left, body } as const
      this.#inquiry = { id, request, settle }
      if (this.#welcome !== null) this.#connection?.send([request])
    })
  }

  close(): void {
    this.#isClosed = true
    this.#end()
  }

  welcomed(connection: PriestConnection, welcome: Welcome): void {
    const { parliament, version, name } = welcome
    if (connection === this.#scout) {
      const isBetter = welcome.president !== null && this.#search.mismatch(connection, welcome) === null
      if (!isBetter || this.#withoutPresident === 0) return this.#stopScouting()
      this.#connection?.close(CLOSE.GOING, 'moved to another priest')
      this.#confirmations.stop()
      this.#connection = connection
      this.#scout = this.#welcome = null
    }
    if (parliament === null)
      return this.#next(
        connection,
        new ParliamentError('UNREACHABLE', `${name} belongs to no parliament yet, or still reads its ledger`),
      )
    const mismatch = this.#search.mismatch(connection, welcome)
    if (mismatch !== null) return this.#next(connection, mismatch)
    if (version < WATCH_VERSION)
      return this.#next(connection, badRequest(`${name} runs a release that knows no watches`))
    this.#search.found()
    this.#search.learnFrom(connection, welcome)
    const nearer = this.#nearerForLocks(connection, welcome)
    if (nearer !== null) {
      connection.close(CLOSE.GOING, 'moved to the president')
      this.#connection = this.#search.dialPresident(nearer, parliament)
      return
    }
    this.#welcome = welcome
    this.#since = this.#options.clock.now()
    const requests: CitizenRequest[] = []
    for (const [follower, id] of this.#ids) {
      this.#followed.set(id, { follower, askedAt: this.#since })
      requests.push(follower.request(id, parliament))
    }
    if (this.#inquiry !== null) requests.push(this.#inquiry.request)
    for (let i = 0; i < requests.length; i += REQUESTS_PER_FRAME)
      connection.send(requests.slice(i, i + REQUESTS_PER_FRAME))
    this.#alarm.setBy(this.#since + this.#options.times.watchSilenceMs)
    this.#confirmations.start(connection, name)
    this.#withoutPresident = 0
    connection.probe(this.#patience, 'anything', {
      silent: () => this.#silent(connection),
      told: (status) => this.#told(connection, status),
    })
  }

  /** A large frame may be the reason, so the next priest gets more time unless it shows that it is in touch. */
  #silent(connection: PriestConnection): void {
    this.#patience.double(this.#options.clock.now())
    connection.terminate()
    this.ended(connection, lateError(connection.url))
  }

  /** A status does not advance `after`, since the priest's law may be ahead of the events that it has sent. */
  #told({ url }: PriestConnection, { president }: PriestStatus): void {
    this.#patience.reset()
    this.#withoutPresident = president === null ? this.#withoutPresident + 1 : 0
    if (this.#withoutPresident < 2 || this.#scout !== null || this.#followed.size === 0) return
    // Each other priest is asked once. If none of them hears a president, changing priests cannot help.
    const other = this.#options.book.all().filter((each) => each !== url)[this.#withoutPresident - 2]
    if (other !== undefined) this.#scout = this.#search.dial(other)
  }

  #stopScouting(): void {
    this.#scout?.close(CLOSE.GOING, 'stays with its priest')
    this.#scout = null
  }

  welcomedAgain(connection: PriestConnection, welcome: Welcome): void {
    const mismatch = this.#search.mismatch(connection, welcome)
    if (mismatch === null) this.#search.learnFrom(connection, welcome)
    else this.#next(connection, mismatch)
  }

  /** The address of the president while a lock is watched, since a waiter hears of its grant there first. */
  #nearerForLocks(connection: PriestConnection, welcome: Welcome): string | null {
    const url = this.#search.presidentUrl(connection, welcome, welcome.president)
    const isLock = ({ follower }: Followed) => 'lock' in follower.topic
    if (url === null || !this.#followed.values().some(isLock)) return null
    const now = this.#options.clock.now()
    if (now < this.#tryPresidentAt) return null
    this.#tryPresidentAt = now + this.#options.times.presidentRetryMs
    return url
  }

  received(connection: PriestConnection, replies: readonly CitizenReply[]): void {
    const { lastSeen } = this.#options
    // The first answer to a call may have come from another parliament since the welcome.
    if (!lastSeen.admits(connection.parliament))
      return this.#next(connection, wrongParliamentError(connection.url, connection.parliament, lastSeen.parliament))
    for (const reply of replies) if (connection === this.#connection) this.#receive(connection, reply)
    if (connection === this.#connection) this.#confirmations.received(replies)
  }

  drained(): void {}

  idle(): void {}

  ended(connection: PriestConnection, why: ParliamentError): void {
    if (connection === this.#scout) this.#scout = null
    if (connection !== this.#connection) return
    this.#stopScouting()
    this.#connection = null
    this.#welcome = null
    this.#confirmations.stop()
    this.#search.failed(connection, why)
    this.#connect()
  }

  #receive(connection: PriestConnection, reply: CitizenReply): void {
    switch (reply.type) {
      case 'seen': {
        this.#saw(connection, reply.decree)
        this.#search.helped()
        this.#patience.reset()
        this.#withoutPresident = 0
        const behind = new Set(reply.behind)
        for (const [follower, id] of this.#ids)
          if (this.#followed.get(id)?.askedAt === null && !behind.has(id)) follower.seen(reply.decree)
        return
      }
      case 'watching':
      case 'state':
      case 'event': {
        const followed = this.#followed.get(reply.id)
        if (followed === undefined) return
        if (followed.askedAt !== null && followed.follower.wantsConfirmations) this.#confirmations.askNow()
        const { follower, askedAt } = followed
        followed.askedAt = null
        this.#saw(connection, reply.decree)
        if (isLacking(follower, reply, askedAt === null)) {
          follower.received({ type: 'watching', id: reply.id, decree: follower.after ?? 0 }, '')
          const urls = this.#options.book.all().filter((url) => url !== connection.url)
          if (this.#others.take(follower, urls)) return this.#forget(follower)
        }
        return follower.received(reply, this.#welcome?.name ?? '')
      }
      case 'answer':
        if (reply.id !== this.#inquiry?.id || reply.parliament !== connection.parliament) return
        this.#saw(connection, reply.decree)
        return this.#inquiry.settle(reply)
      case 'error': {
        if (reply.id === this.#inquiry?.id) return this.#inquiry.settle(null)
        const followed = this.#followed.get(reply.id)
        if (followed === undefined) return
        const error = new ParliamentError(reply.code, reply.message, 'none')
        if (!isFinal(reply.code)) return this.#next(connection, error)
        this.#forget(followed.follower)
        followed.follower.fail(error)
        return
      }
      default:
    }
  }

  #wantingConfirmations(): number[] | null {
    const ids = [...this.#ids].filter(([follower]) => follower.wantsConfirmations).map(([, id]) => id)
    return ids.length === 0 ? null : ids.filter((id) => this.#followed.get(id)?.askedAt === null)
  }

  #confirmed(ids: readonly number[], asOf: Moment): void {
    this.#search.helped()
    for (const id of ids) this.#followed.get(id)?.follower.confirmed(asOf)
  }

  #notConfirmed(connection: PriestConnection, why: ParliamentError): void {
    if (isFinal(why.code))
      for (const { follower } of this.#followed.values()) if (follower.wantsConfirmations) follower.fail(why)
    // A priest that is frozen would not answer a request to close.
    connection.terminate()
    this.ended(connection, why)
  }

  /** A later answer to a call must not show an earlier state. */
  #saw({ parliament }: PriestConnection, decree: number): void {
    if (parliament !== null) this.#options.lastSeen.update(parliament, decree)
  }

  #forget(follower: Follower): void {
    const id = this.#ids.get(follower)
    if (id === undefined) return
    this.#ids.delete(follower)
    this.#followed.delete(id)
    if (this.#welcome !== null) this.#connection?.send([{ type: 'unwatch', id }])
  }

  /** Leaves a priest that cannot help, for the next one. */
  #next(connection: PriestConnection, why: ParliamentError): void {
    connection.close(CLOSE.GOING, 'moved to another priest')
    this.ended(connection, why)
  }

  /** The calls may have found the other parliament, while a priest of the old one hangs on the connection here. */
  #replaced(why: ParliamentError): void {
    this.#inquiry?.settle(null)
    for (const { follower } of this.#followed.values()) follower.startOver()
    if (this.#connection !== null) this.#next(this.#connection, why)
    for (const follower of this.#others.followers) {
      follower.startOver()
      this.follow(follower)
    }
  }

  /** Tries the next address of this round; after each round there is a pause. */
  #connect(): void {
    if (this.#isClosed || this.#connection !== null || this.#search.isPausing || this.#followed.size === 0) return
    const url = this.#search.next()
    if (url !== null) {
      this.#connection = this.#search.dial(url)
      return
    }
    const reason = this.#search.pause(() => this.#connect())
    // A watch has the time to wait until a priest has room.
    if (reason === null || reason.code === 'OVERLOADED') return
    for (const { follower } of this.#followed.values()) {
      this.#forget(follower)
      follower.fail(reason)
    }
  }

  /**
   * A priest that hears a president says regularly that nothing was missed. One that only answers for its status is
   * behind, or cut off from the majority. Another one may also be nearer to a decree that a watch waits for.
   */
  #check(): void {
    const { clock, times } = this.#options
    const connection = this.#connection
    if (connection === null || this.#welcome === null || this.#followed.size === 0) return
    const now = clock.now()
    let dueAt = Math.max(this.#since, connection.heardAt) + times.watchSilenceMs
    for (const { follower, askedAt } of this.#followed.values()) {
      if (askedAt === null) continue
      dueAt = Math.min(dueAt, askedAt + times.watchSilenceMs)
      if (askedAt + times.watchSilenceMs <= now) follower.delayed()
    }
    if (now < dueAt) return this.#alarm.setBy(dueAt)
    connection.terminate()
    this.ended(connection, lateError(connection.url))
  }

  #end(): void {
    this.#stopScouting()
    this.#search.stop()
    this.#inquiry?.settle(null)
    this.#confirmations.stop()
    this.#stopIdle?.()
    this.#stopIdle = null
    this.#alarm.stop()
    this.#checkAlarm.stop()
    this.#connection?.close(CLOSE.GOING, 'nothing is watched any more')
    this.#connection = this.#welcome = null
  }
}

/** With keys of the greatest length, so many requests fit into a frame. */
const REQUESTS_PER_FRAME = 256
