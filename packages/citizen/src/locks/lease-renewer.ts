/// <reference lib="esnext.disposable" preserve="true" />

import {
  endBody,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  leaseBody,
  RENEWED_MAX,
  type RenewedLease,
  readEndAnswer,
  readLeaseAnswer,
  readRenewAnswer,
  renewQuestion,
} from '@paxon/law'
import { type Clock, inBackground, SharedTimer } from '@paxon/messenger'
import { badRequest, endsCall, nameValue, type OptionNames, type ParliamentError, repeatsRelease } from '@paxon/wire'
import { decode, encode, type LawCalls } from '../calls/law-calls.js'
import { stepOf, vital } from '../deadline.js'
import { DEADLINE_MS_MAX } from '../defaults-and-limits.js'
import { closedError, leaseLostError, ttlTooShortError } from '../errors.js'
import { type Moment, momentOf, msBetween, msSince } from '../moment.js'
import { type CallOptions, checkCall, OF_EVERY_CALL } from '../options.js'
import { repeating } from '../repeating.js'
import { PAUSE_MS_MAX } from '../retry-backoff.js'
import type { Times } from '../scaled-timeouts.js'
import { atMost } from '../signals.js'

/** A lease that `Citizen.lease` has begun. The library renews it until it is ended or lost. */
export interface Lease {
  /** The number of the decree that began the lease. */
  readonly id: number
  /** The lease ends when the parliament has not heard of this program for so long. Each new president counts anew. */
  readonly ttlMs: number
  /**
   * Aborts when the lease is lost, or could not be renewed for four fifths of its time, so that the program has the
   * last fifth to react. This is final, whatever is heard later. `signal.reason` is a `ParliamentError` that says why.
   */
  readonly signal: AbortSignal
  /**
   * Ends the lease and deletes its keys. If no majority can be reached for that, they are deleted after `ttlMs`.
   * @returns whether the lease went on until now
   * @throws ParliamentError as `put`
   */
  end(options?: CallOptions): Promise<boolean>
  /** Ends the lease where the block of `await using` ends. It never rejects, and goes on trying after an outage. */
  [Symbol.asyncDispose](): Promise<void>
}

/** Options of `lease`. */
export interface LeaseOptions extends CallOptions {
  /**
   * How long the lease goes on when nothing is heard of this program. Default 10,000 ms; from 1,000 to 86,400,000 (a
   * day). A longer one outlasts longer interruptions of the network. With `roundTripMs` the default and the least
   * value grow.
   */
  readonly ttlMs?: number | undefined
}

/** A lock that a lease holds or waits for. */
export interface Claim {
  /** Names the kind of call that has made it. */
  readonly call: string
  /** A renewal has shown that the lease holds the lock. */
  held(token: number): void
  /**
   * A renewal has shown that the lease does not hold the lock as of this decree.
   * @param isQueued whether it waits for the lock; undefined where the parliament does not tell
   */
  notHeld(decree: number, isQueued: boolean | undefined): void
  /** This decree has taken the lock from all who held it before. */
  stolen(decree: number): void
  /** The lease is lost, and everything with it. */
  lost(why: ParliamentError): void
}

/** A lease is renewed when this part of its time is over, so three renewals may fail before it counts as lost. */
const RENEWED_AFTER = 1 / 4
/** A short lease is renewed earlier, and on time, since what is left of it must outlast an election. */
const SHORT = { belowMs: 5_000, renewedAfter: 1 / 5 }
/** Leases of which this part is over are renewed along with others. */
const RENEWED_ALONG_AFTER = 1 / 6
/** A lease counts as lost when this part is over. The rest is for the program to stop, and for clocks that differ. */
export const LOST_AFTER = 4 / 5
/** An idle lease is given up when this part is over. */
const IDLE_UNTIL = 1 / 2
/** How many leases a call begins before it gives up. An election may explain the loss of one or two. */
export const BEGINNINGS_MAX = 3
/** Timers stand still while the machine sleeps, so the wall clock is read this often within one TTL. */
const CHECKS = 10
const CHECK_MS_MAX = 1_000
const CHECK_MS_MIN = LEASE_TTL_MS_MIN / CHECKS

/**
 * Keeps the leases of a citizen alive. One inquiry renews all that are due, so many leases cost little more than one.
 *
 * The time of a lease runs from when its last answered renewal was sent. The parliament counts from a later time, so it
 * never gives anything to somebody else before this citizen knows that it has lost it.
 */
export class LeaseRenewer {
  readonly #calls: LawCalls
  readonly #clock: Clock
  readonly #alarm: SharedTimer
  readonly #kept = new Set<KeptLease>()
  /** Those whose end was asked for, and has no answer yet. */
  readonly #ending = new Set<KeptLease>()
  #isClosed = false
  /** When all leases were last looked at. */
  #checkedAt: Moment | null = null
  /** A renewal has shown that a lease holds a lock without a claim to it. */
  readonly #onUnclaimed: (lease: KeptLease, lock: string) => void

  constructor(calls: LawCalls, clock: Clock, onUnclaimed: (lease: KeptLease, lock: string) => void) {
    this.#calls = calls
    this.#clock = clock
    this.#alarm = new SharedTimer(clock, () => this.#checkAll())
    this.#onUnclaimed = onUnclaimed
  }

  /** Of the leases that are kept alive. */
  get ids(): number[] {
    return [...this.#kept].map(({ id }) => id)
  }

  /** Begins a lease and keeps it alive. */
  async begin(ttlMs: number, limits: CallOptions): Promise<KeptLease> {
    const deadlineMs = this.#calls.deadlineMs(limits.deadlineMs)
    const until = this.#clock.now() + deadlineMs
    for (let attempts = 1; attempts <= BEGINNINGS_MAX; attempts++) {
      if (this.#isClosed) throw closedError('none')
      const sentAt = momentOf(this.#clock)
      const id = await this.#calls.petition(
        () => encode(() => leaseBody(ttlMs), {}),
        stepOf({ ...limits, deadlineMs }, until - sentAt.now),
        ({ body }) => decode(readLeaseAnswer, body, 'unknown').lease,
      )
      const lease = new KeptLease(id, ttlMs, sentAt, this.#calls.parliamentSignal(), this)
      if (this.#isClosed) {
        this.end(lease).catch(() => {})
        throw closedError('unknown')
      }
      // The lease may have run out before its answer arrived. Nobody relies on it yet, so another one is begun.
      if (this.#ageOf(lease) >= LOST_AFTER * ttlMs) continue
      this.#kept.add(lease)
      this.check(lease)
      return lease
    }
    throw ttlTooShortError(ttlMs)
  }

  end(lease: KeptLease, options?: CallOptions): Promise<boolean> {
    return this.#whileEnding(lease, () => this.#askToEnd(lease, options))
  }

  /** Ends a lease that nobody relies on any more, however long the parliament is away. It never rejects. */
  abandon(lease: KeptLease): Promise<void> {
    return this.#whileEnding(lease, () => this.untilAnswered(lease, (limits) => this.#askToEnd(lease, limits)))
  }

  /** Abandons a lease, and waits for that as long as a call would. */
  dispose(lease: KeptLease, deadlineMs?: number): Promise<void> {
    return atMost(this.#clock, this.#calls.deadlineMs(deadlineMs), this.abandon(lease))
  }

  /**
   * Repeats a request that gives back what a lease holds, until it is answered or refused for good. The age of the
   * lease is no reason to stop, since each new president counts its time anew. It never rejects.
   */
  async untilAnswered(lease: KeptLease, ask: (limits: CallOptions) => Promise<unknown>): Promise<void> {
    // In another parliament, the number of a lost lease may be that of somebody else's.
    const signal = lease.signal.aborted ? lease.parliamentSignal : this.#calls.parliamentSignal()
    const attempt = () => ask({ signal, deadlineMs: this.#calls.times().deadlineMs })
    const pauseAfter = (error: ParliamentError) => (!signal.aborted && repeatsRelease(error) ? PAUSE_MS_MAX : null)
    await inBackground(() => repeating(this.#clock, attempt, pauseAfter)).catch(() => {})
  }

  async #whileEnding<T>(lease: KeptLease, end: () => Promise<T>): Promise<T> {
    this.#kept.delete(lease)
    this.#ending.add(lease)
    try {
      return await end()
    } finally {
      this.#ending.delete(lease)
    }
  }

  #askToEnd({ id }: KeptLease, options: CallOptions | undefined): Promise<boolean> {
    return this.#calls.petition(
      () => encode(() => endBody(id), {}),
      vital(options),
      ({ body }) => decode(readEndAnswer, body, 'unknown').ended,
    )
  }

  /** The parliament has refused something since the lease has ended. */
  ended(lease: KeptLease, why = 'the parliament has ended it'): void {
    this.#lose(lease, leaseLostError(why))
  }

  /** How long the parliament keeps the lease at least if it is not renewed any more; more than 0. */
  leftMs(lease: KeptLease): number {
    return Math.max(1, lease.ttlMs - this.#ageOf(lease))
  }

  /** Renews the lease again, if it is due. It may have been idle. */
  use(lease: KeptLease): void {
    lease.isIdle = false
    this.check(lease)
  }

  claimsTo(lock: string): Claim[] {
    return [...this.#kept].flatMap(({ claims }) => claims.get(lock) ?? [])
  }

  /** Tells the claims of all leases to a lock that this decree has stolen it. */
  stolen(lock: string, decree: number): void {
    for (const claim of this.claimsTo(lock)) claim.stolen(decree)
  }

  /**
   * Call this before you rely on a lease, since its timer is late if the process stood still. It checks the other
   * leases only now and then, so that a grant costs the same however many wait. The alarm renews those that are due.
   */
  check(lease: KeptLease): void {
    const moment = momentOf(this.#clock)
    if (this.#checkedAt === null || msBetween(this.#checkedAt, moment) >= CHECK_MS_MIN) this.#checkAll()
    else if (this.#kept.has(lease) && this.#check([lease], moment)) this.#alarm.setBy(moment.now)
  }

  #checkAll(): void {
    this.#checkedAt = momentOf(this.#clock)
    if (!this.#check(this.#kept, this.#checkedAt)) return
    const now = this.#clock.now()
    const isNearlyDue = ({ askedAt, ttlMs, isIdle }: KeptLease) =>
      !isIdle && now - askedAt >= RENEWED_ALONG_AFTER * ttlMs
    void inBackground(() => this.renew([...this.#kept].filter(isNearlyDue)))
  }

  /** Finds which of these are lost, and sets the alarm for the others. @returns whether one is due for a renewal */
  #check(leases: Iterable<KeptLease>, moment: Moment): boolean {
    let isAnyDue = false
    const { now } = moment
    let next = Number.POSITIVE_INFINITY
    for (const lease of leases) {
      const { ttlMs } = lease
      const age = msBetween(lease.renewedAt, moment)
      if (age >= (lease.isIdle ? IDLE_UNTIL : LOST_AFTER) * ttlMs) {
        this.#lose(
          lease,
          leaseLostError(`it could not be renewed for ${Math.round(age)} ms, since ${obstacleOf(lease, now)}`),
        )
        continue
      }
      const isShort = ttlMs < SHORT.belowMs
      const dueInMs = lease.askedAt + (isShort ? SHORT.renewedAfter : RENEWED_AFTER) * ttlMs - now
      if (dueInMs <= 0 && !lease.isIdle) isAnyDue = true
      if (dueInMs > 0 && isShort && !lease.isIdle) next = Math.min(next, dueInMs)
      next = Math.min(next, LOST_AFTER * ttlMs - age, ttlMs / CHECKS, CHECK_MS_MAX)
    }
    // With less than a ms, rounding could set the alarm to the present time again and again.
    if (next < Number.POSITIVE_INFINITY) this.#alarm.setBy(now + Math.max(1, next))
    return isAnyDue
  }

  /** Aborts the signals of all leases and locks, and begins no more. Those that there are are still renewed. */
  abortAll(why: ParliamentError): void {
    this.#isClosed = true
    for (const lease of this.#kept) lease.lose(why)
  }

  /** No lease can be renewed any more. */
  close(why: ParliamentError): void {
    this.#isClosed = true
    this.#alarm.stop()
    for (const lease of this.#kept) this.#lose(lease, why)
  }

  /** Closes, and ends the leases so that nobody waits for their TTL. It never rejects. */
  async endAll(why: ParliamentError, deadlineMs: number): Promise<void> {
    const inUse = [...this.#kept, ...this.#ending].filter(({ isIdle, isInDoubt }) => !isIdle || isInDoubt)
    this.close(why)
    await Promise.allSettled(inUse.map((lease) => this.end(lease, { deadlineMs })))
  }

  async renew(leases: readonly KeptLease[]): Promise<void> {
    const sentAt = momentOf(this.#clock)
    for (const lease of leases) lease.askedAt = sentAt.now
    // An answer lists the locks of each lease, and leaves out the last leases if it gets too long.
    for (let rest = leases; rest.length > 0; ) {
      const answered = await this.#renewFirst(rest.slice(0, RENEWED_MAX), sentAt)
      if (answered === 0) break
      rest = rest.slice(answered)
    }
    this.#checkAll()
  }

  /** @returns how many of the leases were answered for */
  async #renewFirst(leases: readonly KeptLease[], sentAt: Moment): Promise<number> {
    const eachLeftMs = leases.map((lease) => LOST_AFTER * lease.ttlMs - this.#ageOf(lease))
    const leftMs = Math.max(...eachLeftMs)
    const spareMs = Math.max(1, Math.min(...eachLeftMs) / 4)
    const ids = leases.map(({ id }) => id)
    try {
      return await this.#calls.inquiry(
        () => encode(() => renewQuestion(ids, true), {}),
        vital({ deadlineMs: Math.min(Math.max(leftMs, 1), DEADLINE_MS_MAX) }, spareMs),
        ({ decree, body }) => {
          const answers = decode(readRenewAnswer, body, 'none').leases
          for (const [at, answer] of answers.entries()) {
            const lease = leases[at]
            if (lease === undefined) continue
            if (answer === null) this.ended(lease)
            else this.#renewed(lease, sentAt, answer, decree)
          }
          return answers.length
        },
      )
    } catch (error) {
      const { code, message } = error as ParliamentError
      if (endsCall(code)) for (const lease of leases) lease.refusal = message
      // The next renewal is sent in time, whether or not this one was answered. Without any answer the lease is lost.
      return 0
    }
  }

  #renewed(lease: KeptLease, sentAt: Moment, { locks, queues }: RenewedLease, decree: number): void {
    if (!this.#kept.has(lease)) return
    if (sentAt.now > lease.renewedAt.now) lease.renewedAt = sentAt
    lease.parliamentSignal = this.#calls.parliamentSignal()
    lease.refusal = null
    const held = new Map(locks.map(({ lock, token }) => [lock, token]))
    for (const [lock, claim] of lease.claims) {
      const token = held.get(lock)
      if (token === undefined) claim.notHeld(decree, queues?.includes(lock))
      else claim.held(token)
    }
    for (const lock of held.keys()) if (!lease.claims.has(lock)) this.#onUnclaimed(lease, lock)
  }

  #lose(lease: KeptLease, why: ParliamentError): void {
    if (this.#kept.delete(lease)) lease.lose(why)
  }

  #ageOf({ renewedAt }: KeptLease): number {
    return msSince(renewedAt, this.#clock)
  }
}

/** Why a lease was not renewed. A program that runs sends a renewal after each quarter of its time. */
function obstacleOf({ askedAt, renewedAt, ttlMs, refusal }: KeptLease, now: number): string {
  if (refusal !== null) return `that was refused (${refusal})`
  return askedAt <= renewedAt.now || now - askedAt > 2 * RENEWED_AFTER * ttlMs
    ? 'this program stood still, as when its event loop is blocked or its machine sleeps'
    : 'the parliament did not answer in time'
}

/** Also a copy made by `{ ...lease }` has it, while a program's own object with `id` and `ttlMs` has not. */
const IS_LEASE = Symbol.for('paxon.lease')

export const isLease = (given: unknown): given is Lease => Object(given)[IS_LEASE] === true

export class KeptLease implements Lease {
  readonly [IS_LEASE] = true
  readonly id: number
  readonly ttlMs: number
  /** By the names of the locks. */
  readonly claims = new Map<string, Claim>()
  /** Nobody uses the lease at present. It is not renewed then. */
  isIdle = false
  /** A request of this lease may still pass. So it takes no other lock, and is ended with its last one. */
  isInDoubt = false
  /** When the last renewal was sent that was answered. */
  renewedAt: Moment
  /** When the last renewal was sent, by the monotonic clock. */
  askedAt: number
  /** Why a renewal was refused since the last one that was answered. */
  refusal: string | null = null
  /** Aborts when the citizen leaves the parliament that has last confirmed this lease. */
  parliamentSignal: AbortSignal
  readonly #leases: LeaseRenewer
  readonly #loss = new AbortController()

  constructor(id: number, ttlMs: number, sentAt: Moment, parliamentSignal: AbortSignal, leases: LeaseRenewer) {
    this.id = id
    this.ttlMs = ttlMs
    this.renewedAt = sentAt
    this.askedAt = sentAt.now
    this.parliamentSignal = parliamentSignal
    this.#leases = leases
  }

  get signal(): AbortSignal {
    return this.#loss.signal
  }

  /** Aborts the lease before its locks, so that a listener which asks for another lock does not get this lease. */
  lose(why: ParliamentError): void {
    this.#loss.abort(why)
    for (const claim of this.claims.values()) claim.lost(why)
  }

  async end(options?: CallOptions): Promise<boolean> {
    checkCall('the end of a lease', options)
    return await this.#leases.end(this, options)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#leases.dispose(this)
  }
}

const OF_LEASE: OptionNames<LeaseOptions> = { ttlMs: true, ...OF_EVERY_CALL }

/** Checks the options of `lease`. @throws ParliamentError BAD_REQUEST */
export function leaseWishFrom(
  times: Times,
  options: LeaseOptions = {},
): { readonly ttlMs: number; readonly limits: CallOptions } {
  checkCall('lease', options, OF_LEASE)
  const { ttlMs, signal, deadlineMs, failFast } = options
  return { ttlMs: ttlFrom(times, ttlMs), limits: { signal, deadlineMs, failFast } }
}

/** Checks the time of a lease, or gives the default. @throws ParliamentError BAD_REQUEST */
export function ttlFrom({ leaseTtlMs, leaseTtlMsMin, roundTripMs }: Times, ttlMs: unknown = leaseTtlMs): number {
  if (Number.isSafeInteger(ttlMs) && Number(ttlMs) >= leaseTtlMsMin && Number(ttlMs) <= LEASE_TTL_MS_MAX)
    return Number(ttlMs)
  const range = `a whole number of ms from ${leaseTtlMsMin} to ${LEASE_TTL_MS_MAX}`
  const why = leaseTtlMsMin > LEASE_TTL_MS_MIN ? `, to be renewed in time with round trips of ${roundTripMs} ms` : ''
  throw badRequest(`ttlMs is ${nameValue(ttlMs)}, and must be ${range}${why}.`)
}

/** Takes a lease or its id, given as the argument `name`. @throws ParliamentError BAD_REQUEST */
export function leaseId(name: string, given: unknown): number {
  const id: unknown = typeof given === 'object' && given !== null && 'id' in given ? given.id : given
  if (Number.isSafeInteger(id) && Number(id) >= 1) return Number(id)
  throw badRequest(`${name} is ${nameValue(given)}: give what citizen.lease() resolves with, or its id.`)
}
