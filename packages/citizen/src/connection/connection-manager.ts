import { type CitizenReply, CLOSE, type ErrorCode, type ParliamentError } from '@paxon/wire'
import { isSlowness, lateError, wrongParliamentError } from '../errors.js'
import { Patience } from './frozen-priest-probe.js'
import type { PriestConnection, PriestConnectionOwner, Welcome } from './priest-connection.js'
import { PriestSearch, type SearchOptions } from './priest-search.js'

export interface ConnectionManagerOwner {
  /** There may be a connection now, or one that takes frames again, or it is time to look for one again. */
  ready(): void
  received(connection: PriestConnection, replies: readonly CitizenReply[]): void
  /** The connection has ended, or its priest is silent. The priest may have handed on what was sent to it. */
  lost(connection: PriestConnection, why: ParliamentError): void
  /** No priest has ever let this citizen in, and what they have said will not change soon. */
  rejected(why: ParliamentError): void
  /** Another parliament has taken the place of this citizen's, and is to be followed. */
  replaced(why: ParliamentError): void
}

const SWITCHED = 'moved to another priest'

type Answered = Pick<Extract<CitizenReply, { type: 'answer' }>, 'parliament' | 'decree' | 'by'>

/**
 * Chooses the priest that the citizen talks to. It keeps one connection while calls wait, preferably to the president,
 * and switches to another priest when this one cannot help. It first connects to the new priest and only then stops
 * using the old one, and calls that were sent to the old one are still answered there. Only if that takes long, and the
 * new priest cannot help either, or if the old one is silent, are they sent again. At most one connection is being
 * made, and one is being left.
 */
export class ConnectionManager implements PriestConnectionOwner {
  readonly #options: SearchOptions
  readonly #owner: ConnectionManagerOwner
  readonly #search: PriestSearch
  readonly #patience: Patience
  #current: PriestConnection | null = null
  /** The connection that is being made. */
  #next: PriestConnection | null = null
  /** `#next` leads to the president, only to save the forwarding: if it fails, the citizen stays where it is. */
  #isToPresident = false
  /** The addresses that had their turn in this switch, first that of the priest that could not help. */
  #triedInSwitch: string[] = []
  /** The connection that is being left, until its calls are answered. */
  #previous: PriestConnection | null = null
  /** Until then another switch does not give up the calls on `#previous`. */
  #keepPreviousUntil = Number.NEGATIVE_INFINITY
  /** A silent priest was left since the last answer. If the next one is silent too, all are probably overloaded. */
  #hasLeftSilent = false
  #nextSwitchAt = Number.NEGATIVE_INFINITY
  #tryPresidentAt = Number.NEGATIVE_INFINITY
  /** What the current priest has said of itself and the others. */
  #welcome: Welcome | null = null
  /** The priest that was last known to preside, until a switch has passed it over. */
  #president: string | null = null
  /** The parliament of the last answer. */
  #keptTo: string | null = null

  constructor(options: SearchOptions, owner: ConnectionManagerOwner) {
    this.#options = options
    this.#owner = owner
    this.#patience = new Patience(options.times.probeMs)
    this.#search = new PriestSearch(options, this)
    options.lastSeen.onForgotten((why) => this.#replaced(why))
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
    return this.#current !== null && this.#next !== null && !this.#isToPresident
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
   * @returns whether it switches
   */
  switchFrom(connection: PriestConnection, why: ErrorCode): boolean {
    const now = this.#options.clock.now()
    const isSlow = isSlowness(why)
    if (connection !== this.#current || this.#next !== null || now < this.#nextSwitchAt) return false
    if (this.#previous !== null) {
      const { majorityCallsUntil } = this.#previous
      if (now < (isSlow ? Math.max(this.#keepPreviousUntil, majorityCallsUntil) : this.#keepPreviousUntil)) return false
    }
    this.#search.markTried(connection.url)
    this.#triedInSwitch = [connection.url]
    let url = this.#nextInSwitch()
    if (url !== null && (isSlow || why === 'NO_PRESIDENT')) url = this.#passOverPresident(connection, url)
    // Where several priests share an address, another connection to it may lead to another one of them.
    if (url === null && this.#isShared(connection.url)) url = connection.url
    if (url === null) return false
    if (this.#previous !== null) {
      const previous = this.#previous
      previous.close(CLOSE.GOING, SWITCHED)
      this.ended(previous, lateError(previous.url))
    }
    this.#nextSwitchAt = now + this.#options.times.switchEveryMs
    this.#dial(url)
    return true
  }

  /** In a switch each other address has one turn, even if it had one earlier in this round. */
  #nextInSwitch(): string | null {
    let url = this.#search.next()
    if (url === null) {
      this.#search.tryAgain(this.#triedInSwitch)
      url = this.#search.next()
    }
    if (url !== null) this.#triedInSwitch.push(url)
    return url
  }

  /**
   * A priest got no answer from the president, so that one has probably failed, and trying it would take a timeout. If
   * it is next, another priest comes before it. That happens once, since it may also be the only one that can help.
   */
  #passOverPresident(from: PriestConnection, next: string): string {
    if (this.#welcome === null || next !== this.#search.presidentUrl(from, this.#welcome, this.#president)) return next
    this.#president = null
    const other = this.#nextInSwitch()
    if (other !== null) this.#triedInSwitch = [from.url, other]
    return other ?? next
  }

  #isShared(url: string): boolean {
    return Object.values(this.#welcome?.priests ?? {}).filter((named) => named === url).length > 1
  }

  /**
   * An answer came from the parliament of this connection, so the connection works. The first answer decides which
   * parliament this citizen belongs to. If another priest gave it, the president, the next calls go there directly.
   */
  answered(connection: PriestConnection, { parliament, decree, by }: Answered): void {
    const { lastSeen, clock } = this.#options
    lastSeen.update(parliament, decree)
    if (this.#keptTo !== parliament) {
      this.#keptTo = parliament
      this.#keepToParliament()
    }
    this.#search.helped()
    this.#hasLeftSilent = false
    this.#president = by
    const now = clock.now()
    if (connection !== this.#current || this.#next !== null || now < this.#tryPresidentAt) return
    this.#tryPresidentAt = now + this.#options.times.switchEveryMs
    this.#goToPresident(by)
  }

  /** Gives up a connection whose priest does not answer, or answers wrongly. */
  drop(connection: PriestConnection, why: ParliamentError): void {
    connection.terminate()
    this.ended(connection, why)
  }

  close(): void {
    this.#search.stop()
    for (const connection of [this.#next, this.#current, this.#previous])
      connection?.close(CLOSE.GOING, 'the citizen leaves')
  }

  welcomed(connection: PriestConnection, welcome: Welcome): void {
    const mismatch = this.#search.mismatch(connection, welcome)
    if (mismatch !== null) return this.#leaveWrongParliament(connection, mismatch)
    this.#search.found()
    const wasToPresident = this.#isToPresident
    const previous = this.#current
    this.#next = null
    this.#current = connection
    this.#welcome = welcome
    if (previous === null) this.#president = welcome.president
    else {
      this.#previous = previous
      const { clock, times } = this.#options
      this.#keepPreviousUntil = clock.now() + times.firstTimeoutMs + (previous.isSilent ? 0 : times.graceMs)
      if (previous.isSilent) this.#silent(previous)
      else if (previous.isIdle) this.idle(previous)
    }
    connection.probe(this.#patience, 'replies', {
      silent: () => this.#silent(connection),
      spoke: () => this.#spoke(connection),
    })
    this.#search.learnFrom(connection, welcome)
    if (!wasToPresident) this.#goToPresident(welcome.president)
    this.#owner.ready()
  }

  welcomedAgain(connection: PriestConnection, welcome: Welcome): void {
    const mismatch = this.#search.mismatch(connection, welcome)
    if (mismatch !== null) return this.#leaveWrongParliament(connection, mismatch)
    if (connection === this.#current) this.#welcome = welcome
    this.#search.learnFrom(connection, welcome)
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
    if (connection.isIdle) this.idle(connection)
  }

  ended(connection: PriestConnection, why: ParliamentError): void {
    if (connection === this.#next) {
      this.#next = null
      this.#search.failed(connection, why)
      if (this.#isToPresident) this.#tryPresidentAt = this.#options.clock.now() + this.#options.times.presidentRetryMs
      else this.#connectNext()
    } else if (connection === this.#current) {
      this.#current = null
      // Behind a balancer the dial to the president may never be answered, and the calls would wait for it.
      if (this.#isToPresident && this.#search.isFront(connection.url)) {
        this.#next?.terminate()
        this.#next = null
      }
      // It may have been dialled out of turn as the president. That counts as its turn, so others come first.
      this.#search.markTried(connection.url)
      this.#search.failed(connection, why)
    } else if (connection === this.#previous) {
      this.#previous = null
    }
    this.#owner.lost(connection, why)
    this.#owner.ready()
  }

  /** After the first answer: leaves priests that were reached before it and may belong to another parliament. */
  #keepToParliament(): void {
    const { lastSeen } = this.#options
    for (const connection of [this.#current, this.#previous])
      if (connection !== null && !lastSeen.admits(connection.parliament))
        this.#leaveWrongParliament(
          connection,
          wrongParliamentError(connection.url, connection.parliament, lastSeen.parliament),
        )
    if (this.#current !== null && this.#welcome !== null) this.#search.learnFrom(this.#current, this.#welcome)
  }

  /** The watches may have found the other parliament, while a priest of the old one hangs on a connection here. */
  #replaced(why: ParliamentError): void {
    this.#keptTo = null
    this.#owner.replaced(why)
    for (const connection of [this.#previous, this.#current, this.#next])
      if (connection !== null) this.drop(connection, why)
  }

  #leaveWrongParliament(connection: PriestConnection, why: ParliamentError): void {
    connection.close(CLOSE.WRONG_PARLIAMENT, 'another parliament')
    this.ended(connection, why)
  }

  #goToPresident(president: string | null): void {
    if (!this.#options.learn || this.#current === null || this.#welcome === null || this.#previous !== null) return
    const url = this.#search.presidentUrl(this.#current, this.#welcome, president)
    if (url === null) return
    this.#isToPresident = true
    this.#next = this.#search.dialPresident(url, this.#current.parliament)
  }

  /**
   * Tries the next address of this round. When all have failed there is a pause; after it a call that still waits
   * begins a new round. Once a priest has let the citizen in, calls only give up at their deadlines.
   */
  #connectNext(): void {
    const url = this.#current === null ? this.#search.next() : this.#nextInSwitch()
    if (url !== null) return this.#dial(url)
    if (this.#current !== null) return
    const reason = this.#search.pause(() => this.#owner.ready())
    if (reason !== null && !this.#search.wasWelcome) this.#owner.rejected(reason)
  }

  #dial(url: string): void {
    this.#isToPresident = false
    this.#next = this.#search.dial(url)
  }
}
