import { endBody, readEndAnswer, readRenewAnswer, renewQuestion } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { type ErrorCode, ParliamentError } from '@paxon/wire'
import type { ListInquiry } from '../calls/law-calls.ts'
import { decode, encode, type LawCalls } from '../calls/law-calls.ts'
import type { AccountLimit } from '../calls/limit-pace.ts'
import { type Once, withPetition } from '../calls/once.ts'
import { isVital, vital } from '../deadline.ts'
import { closedError, leaseLostError, lockedError } from '../errors.ts'
import type { CallOptions } from '../options.ts'
import { HandedAttempt } from './handed-attempt.ts'
import { type KeptLease, type LeaseOptions, LeaseRenewer, LOST_AFTER, leaseWishFrom, ttlFrom } from './lease-renewer.ts'
import type { LockOptions } from './lock-option-checks.ts'
import { LockPages } from './lock-status.ts'
import type { LockTaker } from './locks.ts'

/** A lease obtained for an HTTP caller, which must renew it from now on. */
export interface HandedLease {
  readonly lease: number
  /** How long the owner may rely on the lease, in ms from when it sent its request. */
  readonly validMs: number
}

export interface HandedLock extends HandedLease {
  readonly token: number
}

/**
 * A wrapper that the HTTP API puts around each write that it makes for a request. It may delay the write, and pass
 * it an abort signal and the time that is left.
 */
export type Writing = <T>(write: (limits: CallOptions) => Promise<T>) => Promise<T>

/**
 * Returns `calls` with each petition wrapped in `writing`. That lets the HTTP API tell whether a lock request is
 * writing, or only waiting for the lock. Releases are not wrapped.
 */
export function writingThrough(calls: LawCalls, writing: Writing): LawCalls {
  return withPetition(calls, (build, options = {}, read) =>
    isVital(options)
      ? calls.petition(build, options, read)
      : writing(({ signal, deadlineMs: leftMs = Number.POSITIVE_INFINITY }) => {
          const deadlineMs = Math.min(leftMs, calls.deadlineMs(options.deadlineMs))
          return calls.petition(build, { ...options, signal: options.signal ?? signal, deadlineMs }, read)
        }),
  )
}

/**
 * An HTTP caller's lease is renewed here while it waits for a lock. This fraction of the wait is added to the `validMs`
 * that the caller gets. The rest is a margin for clock drift.
 */
const WAIT_COUNTED = 9 / 10

/** Obtains leases and locks on behalf of an HTTP caller, which then renews them itself. */
export class HandedLeases {
  readonly limit: AccountLimit
  readonly #calls: LawCalls
  readonly #clock: Clock
  readonly #locksOver: (calls: LawCalls, leases: LeaseRenewer) => LockTaker
  readonly #list: ListInquiry

  constructor(
    calls: LawCalls,
    clock: Clock,
    locksOver: (calls: LawCalls, leases: LeaseRenewer) => LockTaker,
    list: ListInquiry,
    limit: AccountLimit,
  ) {
    this.limit = limit
    this.#calls = calls
    this.#clock = clock
    this.#locksOver = locksOver
    this.#list = list
  }

  /** Lists locks page by page. Unlike `listLocks`, this keeps no page in memory for a slow reader. */
  lockPages(prefix: string | undefined, limits: CallOptions): LockPages {
    return new LockPages(this.#list, prefix, limits)
  }

  async lease(options: LeaseOptions, once: Once | null = null): Promise<HandedLease> {
    const { ttlMs, limits } = leaseWishFrom(this.#calls.times(), options)
    const askedAt = this.#clock.now()
    const leases = new LeaseRenewer(this.#attempt(once).calls, this.#clock, () => {})
    const lease = await leases.begin(ttlMs, limits).finally(() => leases.close(closedError('none')))
    return handed(lease.id, ttlMs, lease.renewedAt.now - askedAt)
  }

  /**
   * Acquires a lock for an HTTP caller, with a lease of its own. That lease is renewed here until the lock is granted,
   * and by the caller afterwards. If the call fails or is aborted, the lease is ended. With `once`, it is left to a
   * repeat instead, unless the answer is final.
   * @param onLease called with each new lease, before the wait for the lock
   * @throws ParliamentError LOCKED after `waitMs`; OUTCOME_UNKNOWN if the request may still hold or get the lock
   */
  async lock(
    name: string,
    options: LockOptions,
    onLease?: (lease: number) => void,
    once: Once | null = null,
  ): Promise<HandedLock> {
    const askedAt = this.#clock.now()
    const attempt = this.#attempt(once)
    const leases = new LeasesOfOneLock(attempt.calls, this.#clock, () => {})
    leases.onBegun = onLease
    try {
      const held = await this.#locksOver(attempt.calls, leases).acquire(name, options)
      if (held === null) throw lockedError(name, options.waitMs ?? 0)
      const lease = await leases.last
      if (!lease?.claims.has(name) || held.signal.aborted)
        throw leaseLostError('the lock was lost as soon as it was granted')
      return { token: held.token, ...handed(lease.id, lease.ttlMs, lease.renewedAt.now - askedAt) }
    } catch (error) {
      if (!(error instanceof ParliamentError)) throw error
      if (attempt.sharedLease !== null) return await this.#settle(attempt, attempt.sharedLease, error, options, askedAt)
      const ended = leases.last.then((lease) => lease?.[Symbol.asyncDispose]())
      // After an abort, wait until the lease has ended: the caller may be about to close the citizen.
      if (options.signal?.aborted) await ended
      throw attempt.mayHavePlace ? stillPlaced(error) : error
    } finally {
      leases.close(closedError('none'))
    }
  }

  /**
   * Ends an attempt of a request with a key that has not got the lock. After a final answer, the request is withdrawn.
   * @returns the lock, if it was granted before that
   */
  async #settle(
    attempt: HandedAttempt,
    lease: number,
    error: ParliamentError,
    options: LockOptions,
    askedAt: number,
  ): Promise<HandedLock> {
    const { deadlineMs, signal } = options
    const unknown = (): never => {
      throw attempt.mayHavePlace ? stillPlaced(error) : error
    }
    if (signal?.aborted || !FINAL_FOR_LOCKS.has(error.code)) unknown()
    if (await attempt.withdraw({ deadlineMs }).catch(unknown)) throw error
    const renewedAt = this.#clock.now()
    const { locks } = await this.renew(lease, undefined, { deadlineMs }).catch((why: ParliamentError) => {
      if (why.code === 'LEASE_ENDED') throw error.code === 'FORBIDDEN' ? error : why
      return unknown()
    })
    const [{ token } = unknown()] = locks
    return { token, ...handed(lease, ttlFrom(this.#calls.times(), options.ttlMs), renewedAt - askedAt) }
  }

  #attempt(once: Once | null): HandedAttempt {
    return new HandedAttempt(this.#calls, once, (lease, options) => this.renew(lease, undefined, options))
  }

  /**
   * Renews a lease, and returns the locks that it holds.
   * @param token if given, the lease must hold a lock with this token
   * @throws ParliamentError LEASE_ENDED
   */
  renew(lease: number, token: number | undefined, options: CallOptions) {
    return this.#calls.inquiry(
      () => encode(() => renewQuestion([lease]), {}),
      vital(options),
      ({ decree, body }) => {
        const [renewed = null] = decode(readRenewAnswer, body, 'none').leases
        if (renewed === null) throw leaseLostError('the parliament has ended it')
        const locks = renewed.locks.map(({ lock, token }) => ({ name: lock, token }))
        if (token !== undefined && !locks.some((lock) => lock.token === token))
          throw leaseLostError(`it holds no lock with the token ${token}`)
        return { decree, locks }
      },
    )
  }

  end(lease: number, options: CallOptions) {
    return this.#calls.petition(
      () => encode(() => endBody(lease), {}),
      vital(options),
      ({ decree, body }) => ({ decree, ended: decode(readEndAnswer, body, 'unknown').ended }),
    )
  }
}

/**
 * Computes how long the HTTP caller may rely on a lease, counted from when it sent its request. We may have renewed the
 * lease since then, so the time up to that renewal is added.
 */
const handed = (lease: number, ttlMs: number, renewedAfterMs: number): HandedLease => ({
  lease,
  validMs: Math.floor(LOST_AFTER * ttlMs + WAIT_COUNTED * renewedAfterMs),
})

/** The errors after which a caller does not repeat its request for a lock. */
const FINAL_FOR_LOCKS = new Set<ErrorCode>(['LOCKED', 'LEASE_ENDED', 'REFUSED_BY_LAW', 'FORBIDDEN', 'BAD_REQUEST'])

function stillPlaced(cause: ParliamentError): ParliamentError {
  const why = `${cause.message} The request was not withdrawn, so it may still hold or get the lock.`
  return new ParliamentError('OUTCOME_UNKNOWN', why, 'unknown', { cause, reason: cause.reason })
}

/** Tracks the latest lease of one lock request. The request starts a new lease only after losing the previous one. */
class LeasesOfOneLock extends LeaseRenewer {
  /** Resolves to null if no lease could be started. */
  last: Promise<KeptLease | null> = Promise.resolve(null)
  onBegun: ((lease: number) => void) | undefined

  override begin(ttlMs: number, limits: CallOptions): Promise<KeptLease> {
    const begun = super.begin(ttlMs, limits)
    this.last = begun.catch(() => null)
    void this.last.then((lease) => lease && this.onBegun?.(lease.id))
    return begun
  }
}
