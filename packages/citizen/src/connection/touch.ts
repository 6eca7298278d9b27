import { type Clock, inBackground, SharedTimer } from '@paxon/messenger'
import { badRequest, type CitizenReply, nameValue, ParliamentError } from '@paxon/wire'
import { type Moment, momentBefore, momentOf, msSince } from '../moment.ts'
import type { Times } from '../scaled-timeouts.ts'

export type TouchListener = (inTouch: boolean, reason: ParliamentError | null) => void

/**
 * What a majority's answer to call `id` proves: when the call was made (`asOf`), no decree after `decree` had passed.
 */
export interface Confirmation {
  readonly id: number
  readonly asOf: Moment
  readonly decree: number
}

/** A priest's message that it has made a linearizable read for all its watchers. */
export type Push = Extract<CitizenReply, { type: 'current' }>

/** Our clock advances by at least this much while a priest's advances by 1, since their rates differ by up to 10 %. */
const SLOWEST_RATE = 0.9

export interface TouchOwner {
  isConnected(): boolean
  hasCalls(): boolean
  /** Returns when the watches next need a check, in clock ms; infinity without watches. */
  watchesDueAt(latest: Confirmation | null, everyMs: number): number
  /**
   * Sends a linearizable read, which is retried at other priests like any call.
   * @returns a function that reports why there is no answer yet
   */
  check(ended: (error: ParliamentError | null) => void): () => ParliamentError
  outageBegan(): void
}

/**
 * Detects outages by tracking when a majority last answered any call. After half of `inTouchMs` without an answer, it
 * sends a check (a linearizable read). If the other half also goes by, it reports an outage. That leaves time for an
 * election or a change of priest.
 *
 * It stays idle unless the program uses watches, `inTouch`, `onTouch` or `failFast`.
 */
export class Touch {
  /** How many extra ms a liveness check or lease renewal may wait for a slow priest. */
  slackMs = 0
  /** Whether the priest has so many watchers that it has asked for less frequent checks. */
  isInCrowd = false
  readonly #clock: Clock
  readonly #times: Times
  readonly #owner: TouchOwner
  readonly #alarm: SharedTimer
  readonly #listeners = new Set<TouchListener>()
  #state: 'unknown' | 'in touch' | 'away' | 'closed' = 'unknown'
  /** The cause of the current outage, and when it was last observed. */
  #outage: { readonly why: ParliamentError; readonly at: Moment } | null = null
  /** Whether the program has used `inTouch` or `onTouch`, so that `#state` must stay current even without calls. */
  #isObserved = false
  /**
   * Tracks calls with `failFast`: `unused` until the first one, `awaited` after each, and `answered` once a majority
   * has answered since.
   */
  #failFast: 'unused' | 'awaited' | 'answered' = 'unused'
  #latest: Confirmation | null = null
  /** When a majority last answered, or when monitoring began if none has since. Null while monitoring is idle. */
  #quietSince: number | null = null
  #everyMs: number
  /** How long the last check took. */
  #tookMs = 0
  /** The liveness check in flight. If it is still unanswered at `until`, that may count as an outage. */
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

  /**
   * During a known outage, returns the error with which a `failFast` call is rejected without being sent. Otherwise
   * null.
   */
  refusal(): ParliamentError | null {
    this.#failFast = 'awaited'
    const cause = this.#knownOutage()
    if (this.#quietSince === null) this.wake(cause === null ? this.#everyMs : 0)
    if (cause === null) return null
    const message = `The parliament is away, so this call with failFast was not sent. The last check: ${cause.message}`
    return new ParliamentError(cause.code, message, 'none', { cause })
  }

  /** Records that a majority has answered. @param confirmation null if the answer has no decree number */
  answered(confirmation: Confirmation | null, now: number): void {
    if (confirmation !== null && confirmation.id > (this.#latest?.id ?? 0)) this.#latest = confirmation
    if (this.#quietSince !== null) this.#quietSince = Math.max(this.#quietSince, now)
    if (this.#failFast === 'awaited') this.#failFast = 'answered'
    this.#outage = null
    this.#become('in touch', null)
  }

  /**
   * Converts a push into a confirmation on our clock. The priest's read began `ms` after our request `after` had
   * arrived, and `#latest` says when we made that request. So no delay can make a push look newer than it is. The
   * allowance for drift grows with the age of that request, until a check is due, which is a newer one.
   * @returns null if the push is of no use. `checked` is when a check would have been sent that the push replaces.
   */
  pushed({ decree, after, ms, paceMs }: Push): (Confirmation & { readonly checked: Moment }) | null {
    const latest = this.#latest
    if (latest?.id !== after) return null
    const ageMs = msSince(latest.asOf, this.#clock) - SLOWEST_RATE * ms
    // A read cannot have begun in the future, so one of the clocks is wrong.
    if (ageMs < 0) return null
    this.paced(this.#tookMs, paceMs ?? null)
    const lateMs = Math.max(0, ageMs - this.#overlookedMs)
    if (lateMs >= this.#everyMs) return null
    const checked = momentBefore(lateMs, this.#clock)
    this.answered(null, checked.now)
    return { id: latest.id, decree, asOf: momentBefore(ageMs, this.#clock), checked }
  }

  /**
   * How much of a push's age does not bring the next check forward. On a fast link, most of that age is the allowance
   * for drift, which is no sign of trouble. On a slow link, a change of priest needs all the time that is left.
   */
  get #overlookedMs(): number {
    const { graceMs } = this.#times
    return this.#tookMs < graceMs / 2 ? Math.min(graceMs, this.#everyMsMax - this.#everyMs) : 0
  }

  /** The longest time between checks, which leaves two attempts before an outage is reported. */
  get #everyMsMax(): number {
    return this.#times.inTouchMs - 2 * this.#times.firstTimeoutMs
  }

  /**
   * Adapts the liveness checks to how long the last one took. After a slow check, the next starts earlier and waits
   * longer.
   * @param paceMs the check interval that an overloaded priest asks for, or null. Such a priest gets the longest
   * timeout. Otherwise thousands of clients would probe it and reconnect, adding to its load.
   */
  paced(tookMs: number, paceMs: number | null): void {
    const { inTouchMs, firstTimeoutMs } = this.#times
    const mostMs = 2 * firstTimeoutMs
    this.#tookMs = tookMs
    this.isInCrowd = paceMs !== null
    this.slackMs = paceMs === null ? Math.min(tookMs, mostMs) : mostMs
    this.#everyMs = Math.min(this.#everyMsMax, Math.max(firstTimeoutMs, paceMs ?? inTouchMs / 2 - tookMs))
  }

  /**
   * Records that a call which needs a majority has timed out after `waitedMs`. If no liveness checks are running, a
   * long enough wait counts as an outage.
   */
  missed(id: number, waitedMs: number, why: ParliamentError): void {
    const isAway = why.code === 'UNREACHABLE' || why.code === 'NO_PRESIDENT' || why.code === 'NO_MAJORITY'
    if (isAway && this.#quietSince === null && id > (this.#latest?.id ?? 0) && waitedMs >= this.#times.inTouchMs)
      this.#outage = { why, at: momentOf(this.#clock) }
  }

  /** Forgets the latest confirmation when the citizen switches parliaments. */
  forget(): void {
    this.#latest = null
  }

  /** Schedules a tick within `ms`, which sends a check if one is due. */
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

  /**
   * Returns the cause of the current outage, or null. An outage that was not observed recently is ignored: it may have
   * ended while this process was frozen or not checking.
   */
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

  /** Sends a check if one is due, and declares an outage if it stays unanswered. @param setTo when `#alarm` was due */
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
    // Sleep in short steps. Timers stop while the machine is suspended, so one long timer would delay the check after
    // it resumes.
    if (this.#check === null && now < dueAt) return this.#alarm.setBy(Math.min(dueAt, now + firstTimeoutMs))
    const until = now + inTouchMs - this.#everyMs
    this.#check ??= { why: this.#owner.check((error) => this.#checked(error)), until }
    // If this timer fired late, our own process was paused. Give the check more time instead of reporting an outage.
    if (now - setTo > firstTimeoutMs) this.#check.until = until
    const awayAt = Math.max(quietSince + inTouchMs, this.#check.until)
    this.#alarm.setBy(Math.min(now + firstTimeoutMs, now < awayAt ? awayAt : Number.POSITIVE_INFINITY))
    if (now >= awayAt && (this.#state !== 'away' || now - setTo < probeMs)) this.#failed(this.#check.why())
  }

  /**
   * Handles the end of a liveness check.
   * @param error why the check was refused; null if it was answered. Also null after a timeout, which `#tick` has
   * already reported as an outage.
   */
  #checked(error: ParliamentError | null): void {
    if (this.#state === 'closed') return
    const now = this.#clock.now()
    this.#check = null
    this.#nextCheckAt = error === null ? now : now + this.#times.firstTimeoutMs
    if (error !== null) this.#failed(error)
    this.#alarm.setBy(now)
  }

  #failed(why: ParliamentError): void {
    // Neither error is an outage: a custom law may refuse the check's question, and an overloaded parliament is still
    // reachable.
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

/**
 * Runs `call` in a microtask. The caller may be iterating over the pending calls, and a direct call could change that
 * set or throw.
 */
const soon = (call: () => void): void => inBackground(() => void Promise.resolve().then(call))
