import { type CitizenReply, CLOSE, type ErrorCode, type ParliamentError } from '@paxon/wire'
import { BUSY_CALLS, CALM_MS } from '../defaults-and-limits.js'
import { isSlowness, lateError } from '../errors.js'
import { Patience } from './frozen-priest-probe.js'
import type { PriestConnection, PriestConnectionOwner, Welcome } from './priest-connection.js'
import { PriestSearch, type SearchOptions } from './priest-search.js'
import { Touch, type TouchOwner } from './touch.js'

export interface LinkOwner extends TouchOwner {
  /** There may be a connection now, or one that takes frames again, or it is time to look for one again. */
  ready(): void
  received(connection: PriestConnection, replies: readonly CitizenReply[]): void
  /** The connection has ended, or its priest is silent. The priest may have handed on what was sent to it. */
  lost(connection: PriestConnection, why: ParliamentError): void
  /** What the priests have said will not change soon. @param wasWelcome whether one has ever let this citizen in */
  rejected(why: ParliamentError, wasWelcome: boolean): void
  /** Another parliament has taken the place of this citizen's, and is to be followed. */
  replaced(why: ParliamentError): void
}

const SWITCHED = 'moved to another priest'

/**
 * Why another priest is dialled. `nearer` and `needless` are no trouble: if the dial fails, no other one follows.
 * `needless`: the trouble has ended meanwhile. The dial goes on, since a priest logs a handshake that is broken off.
 */
type Reason = 'unable' | 'silent' | 'no president' | 'nearer' | 'needless'

/**
 * Keeps the one connection of a citizen, and alone decides when to leave its priest. ARCHITECTURE has the table of its
 * states. It first connects to the new priest and only then stops using the old one, where calls that were sent are
 * still answered. At most one connection is being made, and one is being left.
 */
export class Link implements PriestConnectionOwner {
  readonly touch: Touch
  readonly #options: SearchOptions
  readonly #owner: LinkOwner
  readonly #search: PriestSearch
  readonly #patience: Patience
  readonly #stopListening: () => void
  #current: PriestConnection | null = null
  /** The connection that is being made. */
  #next: PriestConnection | null = null
  #reason: Reason = 'unable'
  /** The addresses that had their turn in this switch, first that of the priest that could not help. */
  #triedInSwitch: string[] = []
  /** The connection that is being left, until its calls are answered. */
  #previous: PriestConnection | null = null
  /** Until then another switch does not give up the calls on `#previous`. */
  #keepPreviousUntil = Number.NEGATIVE_INFINITY
  /** A silent priest was left since the last answer. If the next one is silent too, all are probably overloaded. */
  #hasLeftSilent = false
  #nextSwitchAt = Number.NEGATIVE_INFINITY
  #tryNearerAt = Number.NEGATIVE_INFINITY
  /** How many calls the president has answered since when, and when they were last enough to be worth a handshake. */
  readonly #busy = { calls: 0, since: 0, at: 0 }
  /** The address that the citizen has left for the president, and returns to when it is no longer busy. */
  #home: string | null = null
  /** The last such move that has failed, until the citizen gets to that address. */
  #missed: { readonly url: string; readonly at: number } | null = null
  /** The parliament of the last answer. */
  #keptTo: string | null = null

  constructor(options: SearchOptions, owner: LinkOwner) {
    this.#options = options
    this.#owner = owner
    this.#patience = new Patience(options.times.probeMs)
    this.#search = new PriestSearch(options, this)
    this.touch = new Touch(options, owner)
    this.#stopListening = options.lastSeen.onForgotten((why) => this.#replaced(why))
  }

  /** Where to send, or null. After the first answer it leads to the parliament that gave that answer. */
  get current(): PriestConnection | null {
    return this.#current
  }

  /** Why there is no connection; null when there is one, or none was tried. */
  get lastError(): ParliamentError | null {
    return this.#current === null ? this.#search.lastError : null
  }

  /** Whether the current priest could not help and another one is being looked for. */
  get isSwitching(): boolean {
    return this.#current !== null && this.#next !== null && this.#isInTrouble
  }

  /** Whether writes wait, since they would overtake those at a priest that is being left in good order. */
  get isHandingOver(): boolean {
    return this.#reason === 'nearer' && this.#previous?.hasWrites === true
  }

  /** Where the other priests may be. An address that is not this priest's alone gets two turns for each of them. */
  get elsewhere(): string[] {
    const { book } = this.#options
    const [url = '', named] = [this.#current?.url, Object.values(this.#current?.welcome.priests ?? {})]
    const isOwn = named.filter((each) => book.dialledAs(each) === url).length === 1
    return [...book.all().filter((each) => each !== url), ...(isOwn ? [] : named.slice(1).flatMap(() => [url, url]))]
  }

  get #isInTrouble(): boolean {
    return this.#reason !== 'nearer' && this.#reason !== 'needless'
  }

  /** Looks for a priest, unless there is one or the search has begun. */
  connect(): void {
    if (this.#current === null && this.#next === null && !this.#search.isPausing) this.#connectNext()
  }

  /**
   * The priest at this connection cannot help: begins to switch to another one, if there is one and the last switch was
   * some time ago.
   * @param why if the parliament was too slow, it may be as slow at the next priest: then calls that have waited for
   * long on the previous connection are not given up for this
   * @param needsMajority whether only a priest with a president could do better
   * @returns whether it dials
   */
  switchFrom(connection: PriestConnection, why: ErrorCode, needsMajority = false): boolean {
    const now = this.#options.clock.now()
    const isSlow = isSlowness(why)
    if (connection !== this.#current || this.#next !== null || now < this.#nextSwitchAt) return false
    if (this.#previous !== null) {
      const { majorityCallsUntil } = this.#previous
      if (now < (isSlow ? Math.max(this.#keepPreviousUntil, majorityCallsUntil) : this.#keepPreviousUntil)) return false
    }
    this.#search.leave(connection)
    this.#triedInSwitch = []
    const lacksPresident = needsMajority && (isSlow || why === 'NO_PRESIDENT')
    let url = this.#nextInSwitch(connection) ?? connection.url
    if (lacksPresident) url = this.#passOverPresident(connection, url)
    if (this.#previous !== null) {
      const previous = this.#previous
      previous.close(CLOSE.GOING, SWITCHED)
      this.ended(previous, lateError(previous.url))
    }
    this.#nextSwitchAt = now + this.#options.times.switchEveryMs
    // A president without a majority is probably the one that is cut off, while the others may still be electing.
    this.#reason = connection.isSilent ? 'silent' : lacksPresident && !connection.presides ? 'no president' : 'unable'
    this.#next = this.#search.dial(url, this.touch.slackMs)
    return true
  }

  /** Each other address has one turn, and then the present one, which may be a balancer or have several records. */
  #nextInSwitch(from: PriestConnection): string | null {
    let url = this.#search.next()
    if (url === null) {
      this.#search.tryAgain([from.url, ...this.#triedInSwitch])
      url = this.#search.next() ?? (this.#triedInSwitch.includes(from.url) ? null : from.url)
    }
    if (url !== null) this.#triedInSwitch.push(url)
    return url
  }

  /**
   * A priest got no answer from the president, so that one has probably failed, and trying it would take a timeout. If
   * it is next, another priest comes before it. That happens once, since it may also be the only one that can help.
   */
  #passOverPresident(from: PriestConnection, next: string): string {
    if (next !== this.#search.presidentUrl(from)) return next
    from.president = null
    const other = this.#nextInSwitch(from)
    const url = other === null || other === from.url ? next : other
    this.#triedInSwitch = [url]
    return url
  }

  /** The connection works. The first answer decides which parliament this citizen belongs to. */
  answered(connection: PriestConnection, decree: number): void {
    const { parliament } = connection
    if (parliament === null) return
    this.#options.lastSeen.update(parliament, decree)
    if (this.#keptTo !== parliament) {
      this.#keptTo = parliament
      for (const earlier of [this.#current, this.#previous]) earlier?.endIfForeign()
      if (this.#current !== null) this.#search.learnFrom(this.#current)
    }
    this.#search.helped()
    this.#hasLeftSilent = false
    connection.hasHelped = true
  }

  /**
   * A majority has answered through this priest. A busy citizen moves to the president, and returns when it is calm.
   * @param calls as how many it counts; 0 for what the library asks by itself, which a follower may answer
   */
  served(connection: PriestConnection, by: string, calls: number, now: number): void {
    if (connection !== this.#current) return
    if (this.#reason === 'no president') this.#reason = 'needless'
    if (calls > 0 || by !== connection.name) connection.president = by
    this.#count(connection, calls, now)
  }

  /**
   * Bulk makes a citizen busy before it is sent: forwarded, it would hold up all renewals on a narrow link twice.
   * @returns until when it should wait for the president's welcome
   */
  bulkAhead(connection: PriestConnection, now: number): number {
    this.#count(connection, BUSY_CALLS, now)
    const isHopeful = this.#next !== null && this.#reason === 'nearer' && this.#next.url !== this.#missed?.url
    return isHopeful ? this.#tryNearerAt + connection.welcomeMs : now
  }

  #count(connection: PriestConnection, calls: number, now: number): void {
    const { learn, times } = this.#options
    const busy = this.#busy
    if (now - busy.since > times.presidentRetryMs) Object.assign(busy, { calls: 0, since: now })
    busy.calls += calls
    const isBusy = calls > 0 && busy.calls >= BUSY_CALLS
    if (isBusy) busy.at = now
    if (!learn || this.#next !== null || this.#previous !== null || now < this.#tryNearerAt) return
    const url = isBusy ? this.#search.presidentUrl(connection) : now - busy.at > CALM_MS ? this.#home : null
    if (url === null || url === connection.url || now < connection.pagesUntil) return
    if (url === this.#missed?.url && now < this.#missed.at + times.presidentRetryMs) return
    this.#home = isBusy ? (this.#home ?? connection.url) : null
    this.#tryNearerAt = now + times.switchEveryMs
    this.#reason = 'nearer'
    this.#next = this.#search.dialPresident(url, connection.parliament)
  }

  /** Gives up a connection whose priest does not answer, or answers wrongly. */
  drop(connection: PriestConnection, why: ParliamentError): void {
    connection.terminate()
    this.ended(connection, why)
  }

  close(): void {
    this.#stopListening()
    this.touch.close()
    this.#search.stop()
    for (const connection of [this.#next, this.#current, this.#previous])
      connection?.close(CLOSE.GOING, 'the citizen leaves')
  }

  welcomed(connection: PriestConnection, welcome: Welcome): void {
    const objection = this.#options.objectionTo?.(welcome)
    if (objection) return this.drop(connection, objection)
    this.#search.found()
    const previous = this.#current
    this.#next = null
    if (previous !== null && !this.#isBetter(connection, previous)) {
      connection.close(CLOSE.GOING, 'stays with its priest')
      if (this.#reason === 'nearer') this.#missed = { url: connection.url, at: this.#options.clock.now() }
      const isMajorityLeft = 2 * (1 + this.#triedInSwitch.length) < Object.keys(welcome.priests).length
      if ((welcome.name === previous.name || isMajorityLeft) && this.#isInTrouble) this.#connectNext()
      return this.#owner.ready()
    }
    this.#current = connection
    if (connection.url === this.#missed?.url) this.#missed = null
    if (previous !== null) {
      // The new priest may still name a president that has just been left or passed over.
      if (this.#isInTrouble && !connection.presides)
        connection.president = previous.presides ? null : previous.president
      this.#previous = previous
      const { clock, times } = this.#options
      this.#keepPreviousUntil = clock.now() + times.firstTimeoutMs + (previous.isSilent ? 0 : times.graceMs)
      if (previous.isSilent) this.#silent(previous)
      else if (previous.isIdle) this.idle(previous)
    }
    connection.probe(this.#patience, {
      silent: () => this.#silent(connection),
      spoke: () => this.#spoke(connection),
    })
    this.#search.learnFrom(connection)
    this.#owner.ready()
  }

  #isBetter({ name, president }: PriestConnection, current: PriestConnection): boolean {
    if (current.isSilent) return true
    if (name === current.name || this.#reason === 'needless') return false
    if (this.#reason === 'nearer' && this.#options.clock.now() - this.#busy.at <= CALM_MS) return president === name
    return this.#reason === 'unable' || president !== null
  }

  welcomedAgain(connection: PriestConnection): void {
    this.#search.learnFrom(connection)
  }

  received(connection: PriestConnection, replies: readonly CitizenReply[]): void {
    this.#owner.received(connection, replies)
  }

  drained(connection: PriestConnection): void {
    if (connection === this.#current) this.#owner.ready()
  }

  idle(connection: PriestConnection): void {
    if (connection !== this.#previous || connection.isSilent) return
    this.#previous = null
    connection.close(CLOSE.GOING, SWITCHED)
  }

  /**
   * Its calls go to the next priest as soon as there is one. The connection stays for a while, so that a false alarm is
   * noticed. Until then the citizen does not move to the president, which the others may still take this one to be.
   */
  #silent(connection: PriestConnection): void {
    const why = lateError(connection.url)
    if (connection !== this.#previous) this.#hasLeftSilent ||= this.switchFrom(connection, why.code)
    else if (this.#options.clock.now() < this.#keepPreviousUntil) this.#owner.lost(connection, why)
    else this.drop(connection, why)
  }

  /** A silent priest has sent something after all. If it does so soon, the alarm was false. */
  #spoke(connection: PriestConnection): void {
    const now = this.#options.clock.now()
    if (connection === this.#current || now < this.#keepPreviousUntil) this.#patience.double(now)
    if (connection === this.#current && this.#reason === 'silent') this.#reason = 'needless'
    if (connection.isIdle) this.idle(connection)
  }

  ended(connection: PriestConnection, why: ParliamentError): void {
    if (connection === this.#next) {
      this.#next = null
      this.#search.failed(connection, why)
      if (this.#isInTrouble) this.#connectNext()
      else this.#missed = { url: connection.url, at: this.#options.clock.now() }
    } else if (connection === this.#current) {
      this.#current = null
      // Behind a balancer the dial to the president may never be answered, and the calls would wait for it.
      if (!this.#isInTrouble && this.#search.isFront(connection.url)) {
        this.#next?.terminate()
        this.#next = null
      }
      // It may have been dialled out of turn as the president. That counts as its turn, so others come first.
      this.#search.leave(connection)
      this.#search.failed(connection, why)
    } else if (connection === this.#previous) {
      this.#previous = null
    }
    this.#owner.lost(connection, why)
    this.#owner.ready()
  }

  /** A second link may have found the other parliament, while a priest of the old one hangs on a connection here. */
  #replaced(why: ParliamentError): void {
    this.#keptTo = this.#home = null
    this.touch.forget()
    this.#owner.replaced(why)
    for (const connection of [this.#previous, this.#current, this.#next])
      if (connection !== null) this.drop(connection, why)
  }

  /**
   * Tries the next address of this round. When all have failed there is a pause; after it a call that still waits
   * begins a new round. Once a priest has let the citizen in, calls only give up at their deadlines.
   */
  #connectNext(): void {
    const url = this.#current === null ? this.#search.next() : this.#nextInSwitch(this.#current)
    if (this.#current === null) this.#reason = 'unable'
    if (url !== null) this.#next = this.#search.dial(url, this.touch.slackMs)
    if (url !== null || this.#current !== null) return
    const reason = this.#search.pause(() => this.#owner.ready())
    if (reason !== null) this.#owner.rejected(reason, this.#search.wasWelcome)
  }
}
