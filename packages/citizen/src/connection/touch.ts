import { type Clock, inBackground, SharedTimer } from '@paxon/messenger'
import { badRequest, nameValue, ParliamentError } from '@paxon/wire'
import { type Moment, momentOf, msSince } from '../moment.js'
import type { Times } from '../scaled-timeouts.js'

export type TouchListener = (inTouch: boolean, reason: ParliamentError | null) => void

/** The answer of a majority to the call `id`: nothing after `decree` had passed when that call was made. */
export interface Confirmation {
  readonly id: number
  readonly asOf: Moment
  readonly decree: number
}

export interface TouchOwner {
  isConnected(): boolean
  hasCalls(): boolean
  /** When the watches need a check, ms of the clock; infinity without watches. */
  watchesDueAt(latest: Confirmation | null, everyMs: number): number
  /**
   * Makes a read that needs a majority, and is repeated at other priests like any call.
   * @returns tells why it has no answer so far
   */
  check(ended: (error: ParliamentError | null) => void): () => ParliamentError
  outageBegan(): void
}

/**
 * Knows when a majority has last answered. The program's own calls show that. After half of `inTouchMs` without such an
 * answer a check is made, which leaves time for an election or for another priest. Nothing is timed or sent unless the
 * program watches, has asked for the state, or makes calls with `failFast`.
 */
export class Touch {
  /** How much longer than others a call may wait for its priest, if it has the time. */
  slackMs = 0
  /** The priest serves so many watchers that it has asked for a pace. */
  isInCrowd = false
  readonly #clock: Clock
  readonly #times: Times
  readonly #owner: TouchOwner
  readonly #alarm: SharedTimer
  readonly #listeners = new Set<TouchListener>()
  #state: 'unknown' | 'in touch' | 'away' | 'closed' = 'unknown'
  /** Why the parliament is away, and when that was last found. */
  #outage: { readonly why: ParliamentError; readonly at: Moment } | null = null
  /** The program has asked for the state, so that is kept up to date also without calls. */
  #isObserved = false
  /** `awaited`: no majority has answered since the last call with `failFast` was made. */
  #failFast: 'unused' | 'awaited' | 'answered' = 'unused'
  #latest: Confirmation | null = null
  /** When a majority last answered, or else when the alarm was started. Null while that rests. */
  #quietSince: number | null = null
  #everyMs: number
  /** The check that is under way. It shows no outage before `until`. */
  #check: { readonly why: () => ParliamentError; until: number } | null = null
  #nextCheckAt = Number.NEGATIVE_INFINITY

  constructor({ clock, times }: { readonly clock: Clock; readonly times: Times }, owner: TouchOwner) {
    this.#clock = clock
    this.#times = times
    this.#owner = owner
    this.#everyMs = times.inTouchMs / 2
    this.#alarm = new SharedTimer(clock, (setTo) => this.#tick(setTo))
  }

  get inTouch(): boolean {
    this.#observe()
    return this.#state === 'in touch'
  }

  onTouch(listener: TouchListener): () => void {
    if (typeof listener !== 'function')
      throw badRequest(`The listener is ${nameValue(listener)}: it must be a function.`)
    this.#observe()
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** The error for a call with `failFast` that was never sent; null unless an outage is known. */
  refusal(): ParliamentError | null {
    this.#failFast = 'awaited'
    const cause = this.#knownOutage()
    if (this.#quietSince === null) this.wake(cause === null ? this.#everyMs : 0)
    if (cause === null) return null
    const message = `The parliament is away, so this call with failFast was not sent. The last check: ${cause.message}`
    return new ParliamentError(cause.code, message, 'none', { cause })
  }

  /** A majority has answered. @param confirmation null if the answer names no decree */
  answered(confirmation: Confirmation | null, now: number): void {
    if (confirmation !== null && confirmation.id > (this.#latest?.id ?? 0)) this.#latest = confirmation
    if (this.#quietSince !== null) this.#quietSince = now
    if (this.#failFast === 'awaited') this.#failFast = 'answered'
    this.#outage = null
    this.#become('in touch', null)
  }

  /**
   * Where answers are slow, checks begin earlier and get longer. A priest with a crowd asks for a pace, and gets all of
   * the time that is left: the probes and handshakes of thousands would keep it from recovering.
   */
  paced(tookMs: number, paceMs: number | null): void {
    const { inTouchMs, firstTimeoutMs } = this.#times
    const mostMs = 2 * firstTimeoutMs
    this.isInCrowd = paceMs !== null
    this.slackMs = paceMs === null ? Math.min(tookMs, mostMs) : mostMs
    this.#everyMs = Math.min(inTouchMs - mostMs, Math.max(firstTimeoutMs, paceMs ?? inTouchMs / 2 - tookMs))
  }

  /** A call that needs a majority has reached its deadline after so many ms. */
  missed(id: number, waitedMs: number, why: ParliamentError): void {
    const isAway = why.code === 'UNREACHABLE' || why.code === 'NO_PRESIDENT' || why.code === 'NO_MAJORITY'
    if (isAway && this.#quietSince === null && id > (this.#latest?.id ?? 0) && waitedMs >= this.#times.inTouchMs)
      this.#outage = { why, at: momentOf(this.#clock) }
  }

  /** The decrees of another parliament count from now on. */
  forget(): void {
    this.#latest = null
  }

  /** Looks within this time whether a check is due. */
  wake(ms: number): void {
    if (this.#state === 'closed') return
    const now = this.#clock.now()
    this.#outage = this.#knownOutage() === null ? null : this.#outage
    if (this.#outage !== null) this.#state = 'away'
    this.#quietSince ??= this.#outage === null ? now : Number.NEGATIVE_INFINITY
    this.#alarm.setBy(now + ms)
  }

  close(): void {
    this.#state = 'closed'
    this.#outage = null
    this.#alarm.stop()
  }

  /** A program that was frozen has not looked for the end of the outage, and neither has one whose alarm rests. */
  #knownOutage(): ParliamentError | null {
    const ms = this.#quietSince === null ? this.#times.firstTimeoutMs : this.#times.inTouchMs
    return this.#outage !== null && msSince(this.#outage.at, this.#clock) < ms ? this.#outage.why : null
  }

  #observe(): void {
    if (this.#isObserved || this.#state === 'closed') return
    this.#isObserved = true
    if (this.#quietSince === null || this.#state === 'unknown')
      this.#state = this.#owner.isConnected() ? 'in touch' : 'unknown'
    this.wake(0)
  }

  #tick(setTo: number): void {
    const now = this.#clock.now()
    const { inTouchMs, firstTimeoutMs, probeMs } = this.#times
    const quietSince = this.#quietSince ?? now
    const isWanted =
      this.#isObserved || this.#failFast === 'awaited' || (this.#failFast === 'answered' && this.#owner.hasCalls())
    const ownDueAt = this.#state === 'in touch' ? quietSince + this.#everyMs : now
    const watchesDueAt = this.#owner.watchesDueAt(this.#latest, this.#everyMs)
    const dueAt = Math.max(this.#nextCheckAt, isWanted ? Math.min(ownDueAt, watchesDueAt) : watchesDueAt)
    if (dueAt === Number.POSITIVE_INFINITY) {
      this.#quietSince = null
      return
    }
    // Timers stand still while the machine sleeps, and a check is due soon after that.
    if (this.#check === null && now < dueAt) return this.#alarm.setBy(Math.min(dueAt, now + firstTimeoutMs))
    const until = now + inTouchMs - this.#everyMs
    this.#check ??= { why: this.#owner.check((error) => this.#checked(error)), until }
    // An alarm that is late shows that this program stood still, and nothing about the parliament.
    if (now - setTo > firstTimeoutMs) this.#check.until = until
    const awayAt = Math.max(quietSince + inTouchMs, this.#check.until)
    this.#alarm.setBy(Math.min(now + firstTimeoutMs, now < awayAt ? awayAt : Number.POSITIVE_INFINITY))
    if (now >= awayAt && (this.#state !== 'away' || now - setTo < probeMs)) this.#failed(this.#check.why())
  }

  /** @param error null after an answer, and at the deadline, of which the alarm has judged already */
  #checked(error: ParliamentError | null): void {
    if (this.#state === 'closed') return
    const now = this.#clock.now()
    this.#check = null
    this.#nextCheckAt = error === null ? now : now + this.#times.firstTimeoutMs
    if (error !== null) this.#failed(error)
    this.#alarm.setBy(now)
  }

  #failed(why: ParliamentError): void {
    // A law of one's own may refuse the question, and a parliament that is overloaded is not away.
    if (why.code === 'REFUSED_BY_LAW' || (why.code === 'OVERLOADED' && this.#owner.isConnected()))
      return this.answered(null, this.#clock.now())
    if (this.#knownOutage() === null) soon(() => this.#owner.outageBegan())
    this.#outage = { why, at: momentOf(this.#clock) }
    this.#become('away', why)
  }

  #become(state: 'in touch' | 'away', reason: ParliamentError | null): void {
    if (this.#state === state || this.#state === 'closed') return
    this.#state = state
    for (const listener of this.#listeners)
      soon(() => this.#state !== 'closed' && this.#listeners.has(listener) && listener(reason === null, reason))
  }
}

/** Later, so that nobody can change the calls while they are gone through, or break that off by throwing. */
const soon = (call: () => void): void => inBackground(() => void Promise.resolve().then(call))
