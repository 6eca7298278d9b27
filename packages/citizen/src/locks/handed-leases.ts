import { endBody, readEndAnswer, readRenewAnswer, renewQuestion } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { decode, encode, type LawCalls } from '../calls/law-calls.js'
import type { AccountLimit } from '../calls/limit-pace.js'
import { isVital, vital } from '../deadline.js'
import { closedError, leaseLostError, lockedError } from '../errors.js'
import type { ListInquiry } from '../keys/list.js'
import type { CallOptions } from '../options.js'
import { type KeptLease, type LeaseOptions, LeaseRenewer, LOST_AFTER, leaseWishFrom } from './lease-renewer.js'
import type { LockOptions } from './lock-option-checks.js'
import { LockPages } from './lock-status.js'
import type { LockTaker } from './locks.js'

/** A lease obtained for an HTTP caller, which must renew it from now on. */
export interface HandedLease {
  readonly lease: number
  /** How long the owner may rely on the lease, in ms from when it sent its request. */
  readonly validMs: number
}

/**
 * A wrapper that the HTTP API puts around each write that it makes for a request. It may pass the write an abort
 * signal.
 */
export type Writing = <T>(write: (signal: AbortSignal | undefined) => Promise<T>) => Promise<T>

/**
 * Returns `calls` with each petition wrapped in `writing`. That lets the HTTP API tell whether a lock request is
 * writing, or only waiting for the lock. Releases are not wrapped.
 */
export function writingThrough(calls: LawCalls, writing: Writing): LawCalls {
  const { clock, inquiry, deadlineMs, times, limitSince, outageSince, eras, storeLevel } = calls
  const petition: LawCalls['petition'] = (build, options = {}, read) =>
    isVital(options)
      ? calls.petition(build, options, read)
      : writing((signal) => calls.petition(build, { ...options, signal: options.signal ?? signal }, read))
  return { clock, petition, inquiry, deadlineMs, times, limitSince, outageSince, eras, storeLevel }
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
  readonly #locksOver: (leases: LeaseRenewer) => LockTaker
  readonly #list: ListInquiry

  constructor(
    calls: LawCalls,
    clock: Clock,
    locksOver: (leases: LeaseRenewer) => LockTaker,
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

  async lease(options: LeaseOptions): Promise<HandedLease> {
    const { ttlMs, limits } = leaseWishFrom(this.#calls.times(), options)
    const askedAt = this.#clock.now()
    const leases = new LeaseRenewer(this.#calls, this.#clock, () => {})
    const lease = await leases.begin(ttlMs, limits).finally(() => leases.close(closedError('none')))
    return handed(lease, askedAt)
  }

  /**
   * Acquires a lock for an HTTP caller, with a lease of its own. That lease is renewed here until the lock is granted,
   * and by the caller afterwards. If the call fails or is aborted, the lease is ended.
   * @param onLease called with each new lease, before the wait for the lock
   * @throws ParliamentError LOCKED after `waitMs`
   */
  async lock(
    name: string,
    options: LockOptions,
    onLease?: (lease: number) => void,
  ): Promise<HandedLease & { readonly token: number }> {
    const askedAt = this.#clock.now()
    const leases = new LeasesOfOneLock(this.#calls, this.#clock, () => {})
    leases.onBegun = onLease
    try {
      const held = await this.#locksOver(leases).acquire(name, options)
      if (held === null) throw lockedError(name, options.waitMs ?? 0)
      const lease = await leases.last
      if (!lease?.claims.has(name) || held.signal.aborted)
        throw leaseLostError('the lock was lost as soon as it was granted')
      return { token: held.token, ...handed(lease, askedAt) }
    } catch (error) {
      const ended = leases.last.then((lease) => lease?.[Symbol.asyncDispose]())
      // After an abort, wait until the lease has ended: the caller may be about to close the citizen.
      if (options.signal?.aborted) await ended
      throw error
    } finally {
      leases.close(closedError('none'))
    }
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
const handed = ({ id, ttlMs, renewedAt }: KeptLease, askedAt: number): HandedLease => ({
  lease: id,
  validMs: Math.floor(LOST_AFTER * ttlMs + WAIT_COUNTED * (renewedAt.now - askedAt)),
})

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
