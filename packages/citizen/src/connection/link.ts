import { warn } from '@paxon/messenger'
import { type CitizenReply, CLOSE, type ErrorCode, ParliamentError, whereToRetry } from '@paxon/wire'
import { BUSY_CALLS } from '../defaults-and-limits.js'
import { isSlowness, lateError } from '../errors.js'
import { Patience } from './frozen-priest-probe.js'
import { Moves } from './moving-nearer.js'
import type { PriestConnection, PriestConnectionOwner } from './priest-connection.js'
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

/**
 * Calls are sent to `current`, and `next` has not sent its welcome yet. To leave a priest is to move to a better one:
 * the calls at the `previous` one are still answered there, even if `current` ends first. To drop a priest is to end
 * its connection at once, whether or not there is another.
 */
type State =
  | { readonly is: 'no priest'; readonly previous: Previous | null }
  | {
      readonly is: 'searching'
      readonly previous: Previous | null
      readonly next: PriestConnection
      readonly reason: Reason
    }
  | { readonly is: 'settled'; readonly current: PriestConnection }
  | Looking
  | {
      readonly is: 'leaving'
      readonly current: PriestConnection
      readonly previous: Previous
      readonly holdsWrites: boolean
    }

interface Looking {
  readonly is: 'looking'
  readonly current: PriestConnection
  readonly next: PriestConnection
  readonly reason: Reason
  /** The addresses that were dialled because of this trouble. */
  readonly tried: readonly string[]
}

/** Until `keptUntil` its calls are not given up, neither for its silence nor for another switch. */
type Previous = { readonly connection: PriestConnection; readonly keptUntil: number }

/**
 * Why `next` was dialled. `nearer` and `needless` are no trouble: if the dial fails, no other one follows.
 * `needless`: the trouble has ended meanwhile. The dial goes on, since a priest logs a handshake that is broken off.
 */
type Reason = 'unable' | 'silent' | 'no president' | 'nearer' | 'needless'
const isTrouble = (reason: Reason): boolean => reason !== 'nearer' && reason !== 'needless'

/** What is known of a call that a priest has not served. */
export interface RefusedCall {
  readonly needsMajority: boolean
  /** Its first attempt has ended well before its time was over. */
  readonly failedEarly?: boolean
  /** It was made a moment ago. */
  readonly isNew?: boolean
}

const SWITCHED = 'moved to another priest'

/**
 * Keeps the one connection of a citizen, and alone decides when to leave its priest. Calls and watches only report.
 *
 * - It drops a priest from which nothing arrives in the time of an attempt: `overdue` and `readTo`.
 * - It looks for another if the priest cannot serve (`refused`, `watchRefused`) or ignores a probe (`#silent`).
 * - It looks for a nearer one if the citizen becomes busy or calm: `#moveIfDue`.
 *
 * After looking, it leaves only if the other priest `#isBetter`. ARCHITECTURE has a table of all transitions.
 */
export class Link implements PriestConnectionOwner {
  readonly touch: Touch
  readonly #options: SearchOptions
  readonly #owner: LinkOwner
  readonly #search: PriestSearch
  readonly #patience: Patience
  readonly #moves: Moves
  readonly #stopListening: () => void
  #state: State = { is: 'no priest', previous: null }
  /** A silent priest was left since the last answer. If the next one is silent too, all are probably overloaded. */
  #hasLeftSilent = false
  #nextSwitchAt = Number.NEGATIVE_INFINITY
  /** The parliament of the last answer. */
  #keptTo: string | null = null

  constructor(options: SearchOptions, owner: LinkOwner) {
    this.#options = options
    this.#owner = owner
    this.#patience = new Patience(options.times.probeMs)
    this.#moves = new Moves(options.times)
    this.#search = new PriestSearch(options, this)
    this.touch = new Touch(options, owner)
    this.#stopListening = options.lastSeen.onForgotten((why) => this.#replaced(why))
  }

  /** Where to send, or null. After the first answer it leads to the parliament that gave that answer. */
  get current(): PriestConnection | null {
    return 'current' in this.#state ? this.#state.current : null
  }

  get #previous(): Previous | null {
    return 'previous' in this.#state ? this.#state.previous : null
  }

  get #connections(): PriestConnection[] {
    const next = 'next' in this.#state ? this.#state.next : null
    return [this.#previous?.connection ?? null, this.current, next].filter((each) => each !== null)
  }

  /** Why there is no connection; null when there is one, or none was tried. */
  get lastError(): ParliamentError | null {
    return this.current === null ? this.#search.lastError : null
  }

  /** Whether the current priest could not help and another one is being looked for. */
  get isSwitching(): boolean {
    return this.#state.is === 'looking' && isTrouble(this.#state.reason)
  }

  /** Whether writes wait, since they would overtake those at a priest that is being left in good order. */
  get isHandingOver(): boolean {
    return this.#state.is === 'leaving' && this.#state.holdsWrites && this.#state.previous.connection.hasWrites
  }

  /** Where the other priests may be. */
  get elsewhere(): string[] {
    return this.#search.elsewhere(this.current)
  }

  /** Searches for a priest, unless there is one or the search has begun. */
  connect(): void {
    if (this.#state.is !== 'no priest' || this.#search.isPausing) return
    const url = this.#search.next()
    if (url !== null) {
      this.#state = { is: 'searching', previous: this.#previous, next: this.#dial(url), reason: 'unable' }
      return
    }
    // All addresses have failed. After the pause, a call that still waits begins a new round.
    const why = this.#search.pause(() => this.#owner.ready())
    if (why !== null) this.#owner.rejected(why, this.#search.wasWelcome)
  }

  close(): void {
    this.#stopListening()
    this.touch.close()
    this.#search.stop()
    for (const connection of this.#connections.reverse()) connection.close(CLOSE.GOING, 'the citizen leaves')
  }

  // What calls and watches report.

  /** The connection works. The first answer decides which parliament this citizen belongs to. */
  answered(connection: PriestConnection, decree: number): void {
    const { parliament } = connection
    if (parliament === null) return
    this.#options.lastSeen.update(parliament, decree)
    if (this.#keptTo !== parliament) {
      this.#keptTo = parliament
      for (const earlier of [this.current, this.#previous?.connection]) earlier?.endIfForeign()
      if (this.current !== null) this.#search.learnFrom(this.current)
    }
    this.#search.helped()
    this.#hasLeftSilent = false
    connection.hasHelped = true
  }

  /**
   * A majority has answered through this priest.
   * @param calls as how many it counts; 0 for what the library asks by itself, which a follower may answer
   */
  served(connection: PriestConnection, by: string, calls: number, now: number): void {
    if (connection !== this.current) return
    this.#troubleEnded('no president')
    if (calls > 0 || by !== connection.name) connection.president = by
    this.#moveIfDue(calls, now)
  }

  /**
   * Bulk makes a citizen busy before it is sent: forwarded, it would hold up all renewals on a narrow link twice.
   * @returns until when it should wait for the president's welcome
   */
  bulkAhead(connection: PriestConnection, now: number): number {
    this.#moveIfDue(BUSY_CALLS, now)
    const state = this.#state
    const isHopeful = state.is === 'looking' && state.reason === 'nearer' && state.next.url !== this.#moves.missed?.url
    return isHopeful ? this.#moves.nextAt + connection.welcomeMs : now
  }

  /** A call got an error, or too old an answer. @returns whether the link now looks for another priest */
  refused(connection: PriestConnection, code: ErrorCode, call: RefusedCall): boolean {
    // Another priest helps only if the cause is local to this one. Other errors would be the same everywhere.
    if (whereToRetry(code) !== 'elsewhere') return false
    // The priest has lost its president, and will probably hear of the next one as soon as any other.
    if (code === 'OUTCOME_UNKNOWN' && call.failedEarly && !connection.presides) return false
    // A follower passes an answer on a moment before it has that decree itself.
    if (code === 'BEHIND' && call.isNew) return false
    return this.#switchFrom(connection, code, call.needsMajority)
  }

  /** Each priest serves its watches by itself, so another may help even if this one is overloaded. */
  watchRefused(connection: PriestConnection, code: ErrorCode): void {
    this.#switchFrom(connection, code, false)
  }

  /** An attempt got no reply. If anything else has arrived lately, only this reply was lost. */
  overdue(connection: PriestConnection, now: number): void {
    if (!this.#isInUse(connection)) return this.#broken(connection, 'calls wait only at connections in use')
    if (now - connection.heardAt > this.#options.times.graceMs) this.#drop(connection)
  }

  /**
   * Drops the priest if a reply is overdue, even one to a call that has ended.
   * @param now the sockets have been read up to this time, so the reply is not just waiting in this process
   */
  readTo(now: number): void {
    if (this.current !== null && this.current.overdue.replyDueAt <= now) this.#drop(this.current)
  }

  // What connections report.

  welcomed(next: PriestConnection): void {
    const state = this.#state
    if (!('next' in state) || next !== state.next) return this.#broken(next, 'only the last dial is welcomed')
    const objection = this.#options.objectionTo?.(next)
    if (objection) return this.#drop(next, objection)
    this.#search.found(next)
    if (state.is === 'searching') this.#rest(next, state.previous)
    else if (this.#isBetter(state)) this.#leave(state)
    else return this.#stay(state)
    if (next.url === this.#moves.missed?.url) this.#moves.missed = null
    next.probe(this.#patience, { silent: () => this.#silent(next), spoke: () => this.#spoke(next) })
    this.#search.learnFrom(next)
    this.#owner.ready()
  }

  welcomedAgain(connection: PriestConnection): void {
    this.#search.learnFrom(connection)
  }

  received(connection: PriestConnection, replies: readonly CitizenReply[]): void {
    if (!this.#isInUse(connection)) return this.#broken(connection, 'replies come only from connections in use')
    this.#owner.received(connection, replies)
  }

  drained(connection: PriestConnection): void {
    if (connection === this.current) this.#owner.ready()
  }

  idle(connection: PriestConnection): void {
    if (connection !== this.#previous?.connection || connection.isSilent) return
    this.#forgetPrevious()
    connection.close(CLOSE.GOING, SWITCHED)
  }

  ended(connection: PriestConnection, why: ParliamentError): void {
    const state = this.#state
    if ('next' in state && connection === state.next) {
      this.#rest(this.current, this.#previous)
      this.#search.failed(connection, why)
      if (!isTrouble(state.reason)) this.#moves.missed = { url: connection.url, at: this.#options.clock.now() }
      else if (state.is === 'looking') this.#lookFurther(state)
      else this.connect()
    } else if (connection === this.current) {
      this.#rest(null, this.#previous)
      if (state.is === 'looking') {
        // Behind a balancer the dial to the president may never be answered, and the calls would wait for it.
        if (!isTrouble(state.reason) && this.#search.isFront(connection.url)) state.next.terminate()
        else this.#state = { is: 'searching', previous: null, next: state.next, reason: state.reason }
      }
      // It may have been dialled out of turn as the president. That counts as its turn, so others come first.
      this.#search.leave(connection)
      this.#search.failed(connection, why)
    } else if (connection === this.#previous?.connection) this.#forgetPrevious()
    this.#owner.lost(connection, why)
    this.#owner.ready()
  }

  /**
   * Its calls go to the next priest as soon as there is one. The connection stays for a while, so that a false alarm is
   * noticed. Until then the citizen does not move to the president, which the others may still take this one to be.
   */
  #silent(connection: PriestConnection): void {
    const why = lateError(connection.url)
    if (connection === this.current) {
      if (!this.#hasLeftSilent) this.#hasLeftSilent = this.#switchFrom(connection, why.code, false)
    } else if (connection !== this.#previous?.connection) this.#broken(connection, 'only connections in use are probed')
    else if (this.#options.clock.now() < this.#previous.keptUntil) this.#owner.lost(connection, why)
    else this.#drop(connection)
  }

  /** A silent priest has sent something after all. If it does so soon, the alarm was false. */
  #spoke(connection: PriestConnection): void {
    const now = this.#options.clock.now()
    if (connection === this.current || now < (this.#previous?.keptUntil ?? now)) this.#patience.double(now)
    if (connection === this.current) this.#troubleEnded('silent')
    if (connection.isIdle) this.idle(connection)
  }

  // The transitions.

  /** From `settled` or `leaving` to `looking`, unless the last switch was only just now. @returns whether it dials */
  #switchFrom(current: PriestConnection, why: ErrorCode, needsMajority: boolean): boolean {
    const [state, now] = [this.#state, this.#options.clock.now()]
    if (current !== this.current || state.is === 'looking' || now < this.#nextSwitchAt) return false
    if (state.is === 'leaving') {
      const { connection, keptUntil } = state.previous
      // A slow parliament is as slow at the next priest, where the calls that have waited here would begin again.
      if (now < keptUntil || (isSlowness(why) && now < connection.majorityCallsUntil)) return false
      connection.close(CLOSE.GOING, SWITCHED)
      this.ended(connection, lateError(connection.url))
    }
    this.#nextSwitchAt = now + this.#options.times.switchEveryMs
    const lacksPresident = needsMajority && (isSlowness(why) || why === 'NO_PRESIDENT')
    const url = this.#search.firstInsteadOf(current, lacksPresident)
    // A president without a majority is probably the one that is cut off, while the others may still be electing.
    const reason = current.isSilent ? 'silent' : lacksPresident && !current.presides ? 'no president' : 'unable'
    this.#state = { is: 'looking', current, next: this.#dial(url), reason, tried: [url] }
    return true
  }

  /** From `settled` to `looking`, although the priest serves well. */
  #moveIfDue(calls: number, now: number): void {
    const load = this.#moves.count(calls, now)
    if (this.#state.is !== 'settled' || !this.#options.learn) return
    const { current } = this.#state
    const url = this.#moves.begin(current, load, this.#search.presidentUrl(current), now)
    if (url === null) return
    const next = this.#search.dialPresident(url, current.parliament)
    this.#state = { is: 'looking', current, next, reason: 'nearer', tried: [] }
  }

  #troubleEnded(reason: Reason): void {
    if (this.#state.is === 'looking' && this.#state.reason === reason)
      this.#state = { ...this.#state, reason: 'needless' }
  }

  #isBetter({ current, next, reason }: Looking): boolean {
    // Only the connection may be dead, so even a new one to the same priest is better.
    if (current.isSilent) return true
    if (next.name === current.name || reason === 'needless') return false
    if (reason === 'nearer' && !this.#moves.isCalm(this.#options.clock.now())) return next.presides
    return reason === 'unable' || next.president !== null
  }

  /** From `looking` to `leaving`. */
  #leave({ current: old, next, reason }: Looking): void {
    const { clock, times } = this.#options
    // The welcome may name the president that was just left or passed over, and a busy citizen would move there. So
    // the citizen keeps what it knew, until an answer names the president.
    if (isTrouble(reason) && !next.presides) next.president = old.presides ? null : old.president
    const previous = {
      connection: old,
      keptUntil: clock.now() + times.firstTimeoutMs + (old.isSilent ? 0 : times.graceMs),
    }
    this.#state = { is: 'leaving', current: next, previous, holdsWrites: reason === 'nearer' }
    if (old.isSilent) this.#silent(old)
    else if (old.isIdle) this.idle(old)
  }

  /** From `looking` to `settled`, unless another address may still help. */
  #stay(looking: Looking): void {
    const { current, next, reason, tried } = looking
    this.#rest(current, null)
    next.close(CLOSE.GOING, 'stays with its priest')
    if (reason === 'nearer') this.#moves.missed = { url: next.url, at: this.#options.clock.now() }
    // Neither `current` nor those that were tried have a president. The others can have one only as a majority.
    const areOthersMajority = 2 * (1 + tried.length) < Object.keys(next.welcome.priests).length
    if (isTrouble(reason) && (next.name === current.name || areOthersMajority)) this.#lookFurther(looking)
    this.#owner.ready()
  }

  #lookFurther(looking: Looking): void {
    const url = this.#search.nextInsteadOf(looking.current, looking.tried)
    if (url !== null) this.#state = { ...looking, next: this.#dial(url), tried: [...looking.tried, url] }
  }

  /** To the state that has these connections and no dial. */
  #rest(current: PriestConnection | null, previous: Previous | null): void {
    if (current === null) this.#state = { is: 'no priest', previous }
    else this.#state = previous ? { is: 'leaving', current, previous, holdsWrites: false } : { is: 'settled', current }
  }

  #forgetPrevious(): void {
    if (this.#state.is === 'searching') this.#state = { ...this.#state, previous: null }
    else this.#rest(this.current, null)
  }

  #dial(url: string): PriestConnection {
    return this.#search.dial(url, this.touch.slackMs)
  }

  #drop(connection: PriestConnection, why = lateError(connection.url)): void {
    connection.terminate()
    this.ended(connection, why)
  }

  /** A second link may have found the other parliament, while a priest of the old one hangs on a connection here. */
  #replaced(why: ParliamentError): void {
    this.#keptTo = this.#moves.homeUrl = null
    this.touch.forget()
    this.#owner.replaced(why)
    for (const connection of this.#connections) this.#drop(connection, why)
  }

  #isInUse(connection: PriestConnection): boolean {
    return connection === this.current || connection === this.#previous?.connection
  }

  /** An assertion has failed. To throw would end the user's program, so the link begins anew, as after an outage. */
  #broken(stray: PriestConnection, rule: string): void {
    const message = `The client reconnects, since a rule was broken in the state "${this.#state.is}": ${rule}. Please report this bug.`
    const all = new Set([stray, ...this.#connections])
    this.#rest(null, null)
    for (const connection of all) this.#drop(connection, new ParliamentError('UNREACHABLE', message))
    warn('PAXON_LINK_RESET', message)
  }
}
