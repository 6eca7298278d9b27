import { SharedTimer } from '@paxon/messenger'
import { NumberMap } from '@paxon/synod'
import {
  CITIZEN_VERSIONS,
  type CitizenReply,
  type CitizenRequest,
  CLOSE,
  ParliamentError,
  type Topic,
  WATCH_VERSION,
} from '@paxon/wire'
import { AddressBook } from '../addresses.js'
import type { ConnectionManagerOptions } from '../connection-manager.js'
import { closedError, isFinal, lateError } from '../errors.js'
import {
  CONNECT_MS_MAX,
  PRESIDENT_RETRY_MS,
  retryPauseMs,
  WATCH_IDLE_MS,
  WATCH_SILENCE_MS,
  WELCOME_MS_MAX,
} from '../limits.js'
import { type Hello, PriestConnection, type PriestConnectionOwner, type Welcome } from '../priest-connection.js'

/** Somebody who follows a topic. */
export interface Follower {
  readonly topic: Topic
  /** Where to go on: after this decree; null for the state. */
  readonly after: number | null
  /** The priest sends what has changed after this decree. */
  watching(decree: number): void
  /** What was sent before is outdated: this is the state as of a decree. @param by the priest that sends it */
  state(decree: number, body: Uint8Array, by: string): void
  event(decree: number, body: Uint8Array): void
  /** All events up to this decree have arrived. */
  seen(decree: number): void
  /** The priest waits for a decree that it does not have, and has for long. */
  delayed(): void
  /** No other attempt can help. */
  fail(error: ParliamentError): void
}

interface Followed {
  readonly follower: Follower
  /** When a priest was last asked for it; null once one has begun to serve it. */
  askedAt: number | null
}

export interface WatchFeedOptions extends Omit<ConnectionManagerOptions, 'book'> {
  readonly addresses: readonly string[]
}

/**
 * The connection over which everything arrives that a citizen watches. It is not the one for calls: that one prefers
 * the president, and any priest can serve watches. When a priest fails, or says for too long that nothing has changed,
 * the watches go on at another one, each from where it was.
 */
export class WatchFeed implements PriestConnectionOwner {
  readonly #options: WatchFeedOptions
  readonly #book: AddressBook
  readonly #followed = new NumberMap<Followed>()
  readonly #ids = new Map<Follower, number>()
  #lastId = 0
  #connection: PriestConnection | null = null
  #welcome: Welcome | null = null
  /** The only one whose priests are asked; null until one has let this citizen in. */
  #parliament: string | null = null
  /** The last decree in anything that arrived. */
  #decree = 0
  /** When the present connection was made. */
  #since = 0
  #tryPresidentAt = Number.NEGATIVE_INFINITY
  #failedRounds = 0
  /** Why the addresses of this round have failed. */
  #errorsInRound: ParliamentError[] = []
  #lastError: ParliamentError | null = null
  #stopPause: (() => void) | null = null
  #stopIdle: (() => void) | null = null
  #isClosed = false
  readonly #alarm: SharedTimer
  /** What had arrived by the time of the alarm is read first, in case the program was busy. */
  readonly #checkAlarm: SharedTimer

  constructor(options: WatchFeedOptions) {
    this.#options = options
    const { addresses, chance, clock } = options
    // Citizens that know the same addresses begin at different ones.
    const first = Math.floor(chance() * addresses.length)
    this.#book = new AddressBook([...addresses.slice(first), ...addresses.slice(0, first)])
    this.#alarm = new SharedTimer(clock, () => this.#checkAlarm.setBy(clock.now()))
    this.#checkAlarm = new SharedTimer(clock, () => this.#check())
  }

  /** Why no priest serves the watches; null while one does, or none was tried. */
  get lastError(): ParliamentError | null {
    return this.#welcome === null ? this.#lastError : null
  }

  /** Begins to follow, or begins again where the follower wants to go on. */
  follow(follower: Follower): void {
    if (this.#isClosed) return follower.fail(closedError('none'))
    this.#forget(follower)
    this.#lastId += 1
    this.#ids.set(follower, this.#lastId)
    this.#followed.set(this.#lastId, { follower, askedAt: this.#options.clock.now() })
    this.#stopIdle?.()
    this.#stopIdle = null
    if (this.#welcome === null) return this.#connect()
    this.#connection?.send([this.#request(this.#lastId, follower)])
    this.#alarm.setBy(this.#options.clock.now() + WATCH_SILENCE_MS)
  }

  leave(follower: Follower): void {
    this.#forget(follower)
    if (this.#followed.size > 0 || this.#isClosed || this.#stopIdle !== null) return
    this.#stopIdle = this.#options.clock.after(WATCH_IDLE_MS, () => this.#end())
  }

  close(): void {
    this.#isClosed = true
    this.#end()
  }

  welcomed(connection: PriestConnection, welcome: Welcome): void {
    const { lastSeen, learn, clock } = this.#options
    const { parliament, version, name, priests } = welcome
    if (parliament === null)
      return this.#next(connection, `${name} belongs to no parliament yet, or still reads its ledger`)
    if (!connection.isOf(parliament) || !lastSeen.admits(parliament))
      return this.#next(connection, `${name} belongs to parliament ${parliament}`, 'WRONG_PARLIAMENT')
    if (version < WATCH_VERSION)
      return this.#next(connection, `${name} runs a release that knows no watches`, 'BAD_REQUEST')
    this.#parliament = parliament
    if (learn) this.#book.learn(Object.values(priests), parliament)
    const nearer = this.#nearerForLocks(welcome)
    if (nearer !== null) {
      connection.close(CLOSE.GOING, 'moved to the president')
      return this.#dial(nearer)
    }
    this.#welcome = welcome
    this.#since = clock.now()
    const requests: CitizenRequest[] = []
    for (const [follower, id] of this.#ids) {
      this.#followed.set(id, { follower, askedAt: this.#since })
      requests.push(this.#request(id, follower))
    }
    for (let i = 0; i < requests.length; i += REQUESTS_PER_FRAME)
      connection.send(requests.slice(i, i + REQUESTS_PER_FRAME))
    this.#alarm.setBy(this.#since + WATCH_SILENCE_MS)
  }

  /**
   * The address of the president, if a lock is watched. Who waits for a lock hears there of its grant about 16 ms
   * earlier than at any other priest. If it cannot be reached, any other one does.
   */
  #nearerForLocks({ name, president, priests }: Welcome): string | null {
    const url = president === null || president === name ? undefined : priests[president]
    const isLock = ({ follower }: Followed) => 'lock' in follower.topic
    if (url === undefined || !this.#book.knows(url) || !this.#followed.values().some(isLock)) return null
    const now = this.#options.clock.now()
    if (now < this.#tryPresidentAt) return null
    this.#tryPresidentAt = now + PRESIDENT_RETRY_MS
    return url
  }

  received(connection: PriestConnection, replies: readonly CitizenReply[]): void {
    for (const reply of replies) if (connection === this.#connection) this.#receive(connection, reply)
  }

  drained(): void {}

  idle(): void {}

  ended(connection: PriestConnection, why: ParliamentError): void {
    if (connection !== this.#connection) return
    this.#connection = null
    this.#welcome = null
    this.#lastError = why
    this.#errorsInRound.push(why)
    this.#connect()
  }

  #receive(connection: PriestConnection, reply: CitizenReply): void {
    switch (reply.type) {
      case 'seen':
        this.#saw(reply.decree)
        this.#failedRounds = 0
        this.#errorsInRound = []
        for (const { follower, askedAt } of this.#followed.values()) if (askedAt === null) follower.seen(reply.decree)
        return
      case 'watching':
      case 'state':
      case 'event': {
        const followed = this.#followed.get(reply.id)
        if (followed === undefined) return
        followed.askedAt = null
        this.#saw(reply.decree)
        if (reply.type === 'watching') followed.follower.watching(reply.decree)
        else if (reply.type === 'event') followed.follower.event(reply.decree, reply.body)
        else followed.follower.state(reply.decree, reply.body, this.#welcome?.name ?? '')
        return
      }
      case 'error': {
        const followed = this.#followed.get(reply.id)
        if (followed === undefined) return
        const error = new ParliamentError(reply.code, reply.message, 'none')
        if (!isFinal(reply.code)) return this.#next(connection, reply.message, reply.code)
        this.#forget(followed.follower)
        followed.follower.fail(error)
        return
      }
      default:
    }
  }

  /** A later answer to a call must not show an earlier state. */
  #saw(decree: number): void {
    const { lastSeen } = this.#options
    this.#decree = Math.max(this.#decree, decree)
    if (this.#parliament !== null && lastSeen.admits(this.#parliament)) lastSeen.update(this.#parliament, decree)
  }

  #request(id: number, { topic, after }: Follower): CitizenRequest {
    const { lastSeen } = this.#options
    const seen = lastSeen.parliament === this.#parliament ? Math.max(lastSeen.decree, this.#decree) : this.#decree
    return { type: 'watch', id, topic, after, seen }
  }

  #forget(follower: Follower): void {
    const id = this.#ids.get(follower)
    if (id === undefined) return
    this.#ids.delete(follower)
    this.#followed.delete(id)
    if (this.#welcome !== null) this.#connection?.send([{ type: 'unwatch', id }])
  }

  /** Leaves a priest that cannot help, for the next one. */
  #next(connection: PriestConnection, why: string, code: ParliamentError['code'] = 'UNREACHABLE'): void {
    connection.close(CLOSE.GOING, 'moved to another priest')
    this.ended(connection, new ParliamentError(code, why, 'none'))
  }

  /** Tries the next address of this round; after each round there is a pause. */
  #connect(): void {
    if (this.#isClosed || this.#connection !== null || this.#stopPause !== null || this.#followed.size === 0) return
    const url = this.#book.next()
    if (url !== null) return this.#dial(url)
    const { clock, chance, followRestore, lastSeen } = this.#options
    const isReplaced = followRestore && this.#errorsInRound.some(({ code }) => code === 'WRONG_PARLIAMENT')
    const refusal = isReplaced ? null : refusalIn(this.#errorsInRound, this.#parliament !== null)
    if (isReplaced) {
      lastSeen.forget()
      this.#parliament = null
      this.#decree = 0
    }
    this.#errorsInRound = []
    this.#stopPause = clock.after(retryPauseMs(this.#failedRounds, chance()), () => {
      this.#stopPause = null
      this.#book.newRound()
      this.#connect()
    })
    this.#failedRounds += 1
    if (refusal === null) return
    for (const { follower } of this.#followed.values()) {
      this.#forget(follower)
      follower.fail(refusal)
    }
  }

  #dial(url: string): void {
    const { lastSeen } = this.#options
    const hello = (): Hello => ({
      type: 'hello',
      versions: [CITIZEN_VERSIONS[0], CITIZEN_VERSIONS[1]],
      parliament: lastSeen.parliament ?? this.#parliament ?? this.#book.parliamentOf(url),
      seen: lastSeen.decree,
    })
    const limits = { connectMs: CONNECT_MS_MAX, welcomeMs: WELCOME_MS_MAX }
    this.#connection = new PriestConnection(url, limits, this.#options, hello, this)
  }

  /**
   * A priest that hears a president says regularly that nothing was missed. One that is silent is frozen, or cut off
   * from the majority. Another one may also be nearer to a decree that a watch waits for.
   */
  #check(): void {
    const { clock } = this.#options
    const connection = this.#connection
    if (connection === null || this.#welcome === null || this.#followed.size === 0) return
    const now = clock.now()
    let dueAt = Math.max(this.#since, connection.heardAt) + WATCH_SILENCE_MS
    for (const { follower, askedAt } of this.#followed.values()) {
      if (askedAt === null) continue
      dueAt = Math.min(dueAt, askedAt + WATCH_SILENCE_MS)
      if (askedAt + WATCH_SILENCE_MS <= now) follower.delayed()
    }
    if (now < dueAt) return this.#alarm.setBy(dueAt)
    connection.terminate()
    this.ended(connection, lateError(connection.url))
  }

  #end(): void {
    this.#stopPause?.()
    this.#stopIdle?.()
    this.#stopPause = this.#stopIdle = null
    this.#alarm.stop()
    this.#checkAlarm.stop()
    this.#connection?.close(CLOSE.GOING, 'nothing is watched any more')
    this.#connection = this.#welcome = null
    this.#book.newRound()
  }
}

/** With keys of the greatest length, so many requests fit into a frame. */
const REQUESTS_PER_FRAME = 256

/**
 * Why it does not help to go on: all priests have said so alike, or one has refused the secret and none has ever let
 * this citizen in.
 */
function refusalIn(errors: readonly ParliamentError[], wasWelcome: boolean): ParliamentError | null {
  const refused = errors.findLast(({ code }) => code === 'WRONG_SECRET')
  if (refused !== undefined && !wasWelcome) return refused
  const [first] = errors
  const isSame = first !== undefined && errors.every(({ code }) => code === first.code)
  return isSame && (isFinal(first.code) || refused !== undefined) ? first : null
}
