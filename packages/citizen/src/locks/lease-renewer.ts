/// <reference lib="esnext.disposable" preserve="true" />

import {
  drawable,
  endBody,
  LEASE_TTL_MS_MAX,
  LEASE_TTL_MS_MIN,
  leaseBody,
  RENEWED_MAX,
  type RenewedLease,
  readEndAnswer,
  readLeaseAnswer,
  readRenewAnswer,
  readUnlockAnswer,
  renewQuestion,
  unlockBody,
} from '@paxon/law'
import { type Clock, inBackground, SharedTimer } from '@paxon/messenger'
import { badRequest, endsCall, nameValue, type OptionNames, type ParliamentError, repeatsRelease } from '@paxon/wire'
import { decode, encode, type LawCalls } from '../calls/law-calls.ts'
import { stepOf, vital } from '../deadline.ts'
import { DEADLINE_MS_MAX } from '../defaults-and-limits.ts'
import { closedError, leaseLostError, ttlTooShortError } from '../errors.ts'
import { IS_LEASE, type Lease } from '../keys/lease.ts'
import { type Moment, momentOf, msBetween, msSince } from '../moment.ts'
import { type CallOptions, checkCall, OF_EVERY_CALL } from '../options.ts'
import { type Eras, PREMISES, Premise, restingOn } from '../premises.ts'
import { repeating } from '../repeating.ts'
import { PAUSE_MS_MAX } from '../retry-backoff.ts'
import type { Times } from '../scaled-timeouts.ts'
import { atMost } from '../signals.ts'

/** Options of `lease`. */
export interface LeaseOptions extends CallOptions {
  /**
   * How long the lease lasts without a renewal. Default 10,000 ms; from 1,000 to 86,400,000 (a day). A longer lease
   * survives longer network outages. The default and the minimum grow with `roundTripMs`.
   */
  readonly ttlMs?: number | undefined
}

/** A lock that a lease holds or waits for. */
export interface Claim {
  /** The kind of call that requested the lock, such as "a lock". */
  readonly call: string
  /** Whether a function of the program, such as the work of `lock`, holds the lock and has not ended. */
  readonly isInUse: boolean
  /** Called when the lock is no longer in use. */
  onUnused: (() => void) | null
  /** Called when a renewal shows that the lease holds the lock. */
  held(token: number): void
  /**
   * Called when a renewal shows that the lease does not hold the lock as of `decree`.
   * @param isQueued whether the lease waits for the lock; undefined if the parliament does not report that
   */
  notHeld(decree: number, isQueued: boolean | undefined): void
  /** Called when `decree` has stolen the lock from all earlier holders. */
  stolen(decree: number): void
  /** Called when the lease is lost. */
  lost(why: ParliamentError): void
}

/** A lease that may exist and hold a lock, but that is not kept alive, as when its id is not known. */
export interface UnknownLease {
  end(limits: CallOptions): Promise<unknown>
}

const REPLACED = 'the parliament was replaced, as by a restore'

/** A lease is renewed after this fraction of its TTL, so three renewals may fail before it counts as lost. */
const RENEWED_AFTER = 1 / 4
/**
 * A lease with a TTL under `belowMs` is renewed sooner than others, and by an exact timer. Otherwise an election could
 * delay its renewal until the lease counted as lost.
 */
const SHORT = { belowMs: 5_000, renewedAfter: 1 / 5 }
/** When any lease is due, leases past this fraction of their TTL join the same renewal. */
const RENEWED_ALONG_AFTER = 1 / 6
/** A lease counts as lost after this fraction of its TTL. The rest lets the program stop, and covers clock drift. */
export const LOST_AFTER = 4 / 5
/** A lease that holds no lock is not renewed, and is ended after this fraction of its TTL. */
const IDLE_UNTIL = 1 / 2
/**
 * How many times a call tries to start a lease before it gives up. A new lease may expire before it can be used, for
 * example during an election.
 */
export const BEGINNINGS_MAX = 3
/**
 * How many times per TTL a lease's age is checked. A single timer would not do, since timers stop while the machine
 * sleeps.
 */
const CHECKS = 10
const CHECK_MS_MAX = 1_000
const CHECK_MS_MIN = LEASE_TTL_MS_MIN / CHECKS
/** How many lost leases with unreleased locks are remembered. */
let LAPSED_MAX = 100

/**
 * Keeps the leases of a citizen alive. One inquiry renews all that are due, so many leases cost little more than one.
 *
 * The citizen counts a lease's TTL from when it sent the last acknowledged renewal, and the parliament from a later
 * time. So the citizen counts a lease as lost before the parliament can expire it and hand its locks to somebody else.
 */
export class LeaseRenewer {
  readonly unknown = new Set<UnknownLease>()
  readonly #calls: LawCalls
  readonly #clock: Clock
  readonly #alarm: SharedTimer
  readonly #kept = new Set<KeptLease>()
  /** Leases whose end request has not been answered yet. */
  readonly #ending = new Set<KeptLease>()
  /** The latest leases that ran out with locks. A restore brings them back with their full TTL, so we end them then. */
  readonly #lapsed = new Set<KeptLease>()
  /** Leases of a former parliament that wait for their holders to stop, each with a function that cancels its timer. */
  readonly #leaving = new Map<KeptLease, () => void>()
  #isClosed = false
  /** When `#checkAll` last ran. */
  #checkedAt: Moment | null = null
  /** Called when a renewal shows that a lease holds a lock that no caller has claimed. */
  readonly #onUnclaimed: (lease: KeptLease, lock: string) => void

  constructor(calls: LawCalls, clock: Clock, onUnclaimed: (lease: KeptLease, lock: string) => void) {
    this.#calls = calls
    this.#clock = clock
    this.#alarm = new SharedTimer(clock, () => this.#checkAll())
    this.#onUnclaimed = onUnclaimed
  }

  get ids(): number[] {
    return [...this.#kept].map(({ id }) => id)
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** Starts a lease and keeps it alive. */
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
      const lease = new KeptLease(id, ttlMs, sentAt, this.#calls.eras(), this)
      if (this.#isClosed) {
        this.end(lease).catch(() => {})
        throw closedError('unknown')
      }
      // The lease may have expired before the answer arrived. Nobody relies on it yet, so start another.
      if (this.#ageOf(lease) >= LOST_AFTER * ttlMs) continue
      this.keep(lease)
      return lease
    }
    throw ttlTooShortError(ttlMs)
  }

  keep(lease: KeptLease): void {
    this.#kept.add(lease)
    this.check(lease)
  }

  end(lease: KeptLease, options?: CallOptions): Promise<boolean> {
    return this.#whileEnding(lease, () => this.#askToEnd(lease, options))
  }

  /** Ends a lease that is not needed any more, retrying through any outage. Never rejects. */
  abandon(lease: KeptLease): Promise<void> {
    return this.#whileEnding(lease, () => this.untilAnswered((limits) => this.#askToEnd(lease, limits)))
  }

  /** Ends an idle lease of locks, which would otherwise take memory in the store for the rest of its TTL. */
  dropSpare(lease: KeptLease): void {
    if (!this.#kept.has(lease)) return
    this.#lose(lease, leaseLostError('it was not needed any more'))
    void inBackground(() => this.abandon(lease))
  }

  /** Calls `abandon`, and waits for it no longer than a call's deadline. */
  dispose(lease: KeptLease, deadlineMs?: number): Promise<void> {
    return atMost(this.#clock, this.#calls.deadlineMs(deadlineMs), this.abandon(lease))
  }

  /**
   * Retries a request that releases a lock or ends a lease, until it is answered or permanently refused. It does not
   * give up after the TTL, because each new president restarts the lease's countdown. Never rejects.
   */
  async untilAnswered(ask: (limits: CallOptions) => Promise<unknown>): Promise<void> {
    let { parliament } = this.#calls.eras()
    const attempt = () => {
      parliament = this.#calls.eras().parliament
      return ask({ deadlineMs: this.#calls.times().deadlineMs })
    }
    // Also repeat a request that was in flight at a switch, since a restored parliament may have the lease.
    const pauseAfter = (error: ParliamentError) => (repeatsRelease(error) || parliament.isOver ? PAUSE_MS_MAX : null)
    await inBackground(() => repeating(this.#clock, attempt, pauseAfter)).catch(() => {})
  }

  async #whileEnding<T>(lease: KeptLease, end: () => Promise<T>): Promise<T> {
    this.#kept.delete(lease)
    this.#lapsed.delete(lease)
    this.#leaving.get(lease)?.()
    this.#leaving.delete(lease)
    this.#ending.add(lease)
    try {
      return await end()
    } finally {
      this.#ending.delete(lease)
    }
  }

  #askToEnd(lease: KeptLease, options: CallOptions | undefined): Promise<boolean> {
    const ending = this.#calls.petition(
      () => encode(() => endBody(lease.id), {}),
      restingOn(vital(options), lease[PREMISES]),
      ({ body }) => decode(readEndAnswer, body, 'unknown').ended,
    )
    return ending.catch((error: ParliamentError) =>
      lease.isForeign && error.outcome === 'none' ? false : Promise.reject(error),
    )
  }

  /**
   * Gives up all locks after a switch to another parliament. A backup may show them with earlier tokens, or show locks
   * that were released since. Other leases are renewed at once, which tells whether the new parliament has them.
   */
  parliamentReplaced(): void {
    const ofLocks = [...this.#kept, ...this.#lapsed].filter(({ isIdle, claims }) => isIdle || claims.size > 0)
    this.#lapsed.clear()
    for (const lease of ofLocks) {
      // The lease ends when its last lock is released, or when the holders have had their usual time to stop.
      const graceMs = lease.isIdle ? 0 : Math.min((1 - LOST_AFTER) * lease.ttlMs, this.leftMs(lease))
      lease.isInDoubt = true
      this.#leaving.set(
        lease,
        this.#clock.after(graceMs, () => void this.abandon(lease)),
      )
    }
    for (const lease of ofLocks) this.ended(lease, REPLACED)
    void inBackground(() => this.renew([...this.#kept]))
  }

  /** Marks a lease as lost after the parliament has refused a request for it. */
  ended(lease: KeptLease, why = 'the parliament has ended it'): void {
    this.#lose(lease, leaseLostError(why))
  }

  /** Returns the minimum time for which the parliament keeps the lease without another renewal; at least 1 ms. */
  leftMs(lease: KeptLease): number {
    return Math.max(1, lease.ttlMs - this.#ageOf(lease))
  }

  /** Marks a possibly idle lease as in use, and renews it if it is due. */
  use(lease: KeptLease): void {
    lease.isIdle = false
    this.check(lease)
  }

  claimsTo(lock: string): Claim[] {
    return [...this.#kept].flatMap(({ claims }) => claims.get(lock) ?? [])
  }

  /** Notifies every claim on `lock` that `decree` has stolen it. */
  stolen(lock: string, decree: number): void {
    for (const claim of this.claimsTo(lock)) claim.stolen(decree)
  }

  /**
   * Checks whether `lease` has expired. Call this before relying on a lease: after a process pause, the expiry timer
   * may not have fired yet.
   *
   * It also checks all other leases, but at most once per `CHECK_MS_MIN`, since that is slow when there are many.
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

  /** Marks expired leases as lost, and sets the alarm for the others. @returns whether any is due for renewal */
  #check(leases: Iterable<KeptLease>, moment: Moment): boolean {
    let isAnyDue = false
    const { now } = moment
    let next = Number.POSITIVE_INFINITY
    for (const lease of leases) {
      const { ttlMs } = lease
      const age = msBetween(lease.renewedAt, moment)
      if (lease.isForeign) {
        this.ended(lease, REPLACED)
        continue
      }
      if (lease.isIdle && age >= IDLE_UNTIL * ttlMs) {
        this.dropSpare(lease)
        continue
      }
      if (age >= LOST_AFTER * ttlMs) {
        if (lease.claims.size > 0) this.#noteLapsed(lease)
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
    // Wait at least 1 ms, or rounding could set the alarm to the current time in an endless loop.
    if (next < Number.POSITIVE_INFINITY) this.#alarm.setBy(now + Math.max(1, next))
    return isAnyDue
  }

  #noteLapsed(lease: KeptLease): void {
    const [oldest = lease] = this.#lapsed.add(lease)
    if (this.#lapsed.size > LAPSED_MAX) this.#lapsed.delete(oldest)
  }

  /** Aborts the signals of all leases and locks, and refuses new leases. Existing leases are still renewed. */
  abortAll(why: ParliamentError): void {
    this.#isClosed = true
    for (const lease of this.#kept) lease.lose(why)
  }

  /** Stops renewing, and marks all leases as lost. */
  close(why: ParliamentError): void {
    this.#isClosed = true
    this.#alarm.stop()
    for (const cancel of this.#leaving.values()) cancel()
    for (const lease of this.#kept) this.#lose(lease, why)
  }

  /** Resolves when the functions that hold locks now have ended. */
  async whenUnused(): Promise<void> {
    const inUse = [...this.#kept, ...this.#leaving.keys()].flatMap(claimsInUse)
    await Promise.all(inUse.map((claim) => new Promise<void>((resolve) => Object.assign(claim, { onUnused: resolve }))))
  }

  /**
   * Calls `close`, and ends the leases so that nobody has to wait for them to expire. Never rejects.
   *
   * A lease with a lock in use is left to expire, or the next holder would work beside the present one. Its other locks
   * are released one by one.
   */
  async endAll(why: ParliamentError, deadlineMs: number): Promise<void> {
    const leases = [...this.#kept, ...this.#ending, ...this.#leaving.keys()]
    this.close(why)
    // A spare lease blocks nobody, so its end is not worth waiting through an outage.
    const spare = { deadlineMs: Math.min(deadlineMs, this.#calls.times().firstTimeoutMs), failFast: true }
    const ends = leases.flatMap((lease) => {
      if (claimsInUse(lease).length === 0)
        return this.end(lease, lease.isIdle && !lease.isInDoubt ? spare : { deadlineMs })
      const unused = [...lease.claims].filter(([, { isInUse }]) => !isInUse)
      return unused.map(([name]) => unlock(this.#calls, lease, name, { deadlineMs }))
    })
    await Promise.allSettled([...ends, ...[...this.unknown].map((lease) => lease.end({ deadlineMs }))])
  }

  async renew(leases: readonly KeptLease[]): Promise<void> {
    const sentAt = momentOf(this.#clock)
    for (const lease of leases) lease.askedAt = sentAt.now
    // The priest may truncate a long answer, and leave out the last leases. Loop until all are renewed.
    for (let rest = leases; rest.length > 0;) {
      const answered = await this.#renewFirst(rest.slice(0, RENEWED_MAX), sentAt)
      if (answered === 0) break
      rest = rest.slice(answered)
    }
    this.#checkAll()
  }

  /** Sends one renewal request. @returns how many of `leases`, from the start, the answer covered */
  async #renewFirst(leases: readonly KeptLease[], sentAt: Moment): Promise<number> {
    const eachLeftMs = leases.map((lease) => LOST_AFTER * lease.ttlMs - this.#ageOf(lease))
    const leftMs = Math.max(...eachLeftMs)
    const spareMs = Math.max(1, Math.min(...eachLeftMs) / 4)
    const ids = leases.map(({ id }) => id)
    const limits = vital({ deadlineMs: Math.min(Math.max(leftMs, 1), DEADLINE_MS_MAX) }, spareMs)
    const premises = leases.map((lease) => lease[PREMISES][0])
    try {
      return await this.#calls.inquiry(
        () => encode(() => renewQuestion(ids, true), {}),
        restingOn(limits, premises),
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
      // No retry is needed: the next renewal is sent on schedule anyway. If none is answered, the lease is lost.
      return 0
    }
  }

  #renewed(lease: KeptLease, sentAt: Moment, { locks, queues }: RenewedLease, decree: number): void {
    if (!this.#kept.has(lease)) return
    if (sentAt.now > lease.renewedAt.now) lease.renewedAt = sentAt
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

const claimsInUse = ({ claims }: KeptLease): Claim[] => [...claims.values()].filter(({ isInUse }) => isInUse)

/** Takes `lease` off the holders and waiters of a lock. @returns whether it was among them */
export const unlock = (calls: LawCalls, lease: KeptLease, name: string, limits: CallOptions): Promise<boolean> =>
  calls.petition(
    () => encode(() => unlockBody(name, lease.id), {}),
    restingOn(vital(limits), lease[PREMISES]),
    ({ body }) => decode(readUnlockAnswer, body, 'unknown').released,
  )

/**
 * Explains, for an error message, why a lease was not renewed. Renewals are sent every quarter of the TTL. If ours were
 * not sent on schedule, this program must have been paused.
 */
function obstacleOf({ askedAt, renewedAt, ttlMs, refusal }: KeptLease, now: number): string {
  if (refusal !== null) return `that was refused (${refusal})`
  return askedAt <= renewedAt.now || now - askedAt > 2 * RENEWED_AFTER * ttlMs
    ? 'this program stood still, as when its event loop is blocked or its machine sleeps'
    : 'the parliament did not answer in time'
}

export class KeptLease implements Lease {
  readonly [IS_LEASE]: Lease = this
  readonly id: number
  readonly ttlMs: number
  /** The locks that this lease holds or waits for, by name. */
  readonly claims = new Map<string, Claim>()
  /** Whether the lease is unused. An idle lease is not renewed. */
  isIdle = false
  /**
   * Set when a lock or unlock request of this lease got no answer, so that we do not know which locks it holds. The
   * lease is then not used for new locks, and is ended once its remaining locks are released.
   */
  isInDoubt = false
  /** When the last acknowledged renewal was sent. */
  renewedAt: Moment
  /** When the last renewal was sent, by the monotonic clock. */
  askedAt: number
  /** The error message of a refused renewal. Reset by the next successful one. */
  refusal: string | null = null
  /** What a request with this lease's id rests on. After a new founding, that id can be another client's. */
  readonly [PREMISES]: readonly [Premise]
  /** What a request for a lock, or a write under one, rests on. */
  readonly lockPremises: readonly [Premise]
  readonly #leases: LeaseRenewer
  readonly #loss = new AbortController()

  constructor(id: number, ttlMs: number, sentAt: Moment, eras: Eras, leases: LeaseRenewer) {
    this.id = id
    this.ttlMs = ttlMs
    this.renewedAt = sentAt
    this.askedAt = sentAt.now
    this[PREMISES] = [new Premise('LEASE_ENDED', eras.lineage)]
    this.lockPremises = [new Premise('LEASE_ENDED', eras.parliament)]
    this.#leases = leases
  }

  get signal(): AbortSignal {
    return this.#loss.signal
  }

  /** Whether the citizen has switched to a newly founded parliament since this lease began. */
  get isForeign(): boolean {
    return this[PREMISES][0].isVoid
  }

  /** False once the lease is lost or its parliament is replaced, even before its locks have been told. */
  get keepsLocks(): boolean {
    return !this.signal.aborted && !this.lockPremises[0].isVoid
  }

  /**
   * Marks the lease and its locks as lost. The lease's signal must abort first. Otherwise a lock's abort listener could
   * request a new lock, and be given this dead lease.
   */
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

/** Validates `ttlMs`, or returns the default. @throws ParliamentError BAD_REQUEST */
export function ttlFrom({ leaseTtlMs, leaseTtlMsMin, roundTripMs }: Times, ttlMs: unknown = leaseTtlMs): number {
  if (Number.isSafeInteger(ttlMs) && Number(ttlMs) >= leaseTtlMsMin && Number(ttlMs) <= LEASE_TTL_MS_MAX)
    return Number(ttlMs)
  const range = `a whole number of ms from ${leaseTtlMsMin} to ${LEASE_TTL_MS_MAX}`
  const why = leaseTtlMsMin > LEASE_TTL_MS_MIN ? `, to be renewed in time with round trips of ${roundTripMs} ms` : ''
  throw badRequest(`ttlMs is ${nameValue(ttlMs)}, and must be ${range}${why}.`)
}

drawable((draw) => {
  LAPSED_MAX = draw('LAPSED_MAX', LAPSED_MAX)
})
