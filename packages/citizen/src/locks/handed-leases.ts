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

/** A lease that its new owner has to renew. */
export interface HandedLease {
  readonly lease: number
  /** For how long the owner may rely on it, counted from when it asked, ms. */
  readonly validMs: number
}

/** Runs one write of a request, and may give it a signal. */
export type Writing = <T>(write: (signal: AbortSignal | undefined) => Promise<T>) => Promise<T>

/** Lets the door tell the writes of a lock from its wait in the queue. What gives the lock back is left alone. */
export function writingThrough(calls: LawCalls, writing: Writing): LawCalls {
  const { clock, inquiry, deadlineMs, times, limitSince, parliamentSignal } = calls
  const petition: LawCalls['petition'] = (build, options = {}, read) =>
    isVital(options)
      ? calls.petition(build, options, read)
      : writing((signal) => calls.petition(build, { ...options, signal: options.signal ?? signal }, read))
  return { clock, petition, inquiry, deadlineMs, times, limitSince, parliamentSignal }
}

/** The part of a wait that the caller may count. The rest is for clocks that run at different speeds. */
const WAIT_COUNTED = 9 / 10

/** Leases and locks for somebody else, who renews them from then on: a caller over HTTP. */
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

  /** Unlike `listLocks`, this keeps no page in memory while its reader is slow. */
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
   * Takes a lock with a lease of its own, and renews that only while it waits. If the call fails or is aborted, nobody
   * is told of the lease, and so it is ended.
   * @param onLease is told each lease that is begun for this, before it waits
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
      // Whoever aborts may be about to close the citizen.
      if (options.signal?.aborted) await ended
      throw error
    } finally {
      leases.close(closedError('none'))
    }
  }

  /**
   * @param token of a lock that the lease has to hold
   * @returns the locks that the lease holds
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

/** The TTL runs from the last renewal, so the time that the caller waited until then is added to `validMs`. */
const handed = ({ id, ttlMs, renewedAt }: KeptLease, askedAt: number): HandedLease => ({
  lease: id,
  validMs: Math.floor(LOST_AFTER * ttlMs + WAIT_COUNTED * (renewedAt.now - askedAt)),
})

/** A lock begins another lease only when it has lost the one before. */
class LeasesOfOneLock extends LeaseRenewer {
  /** Null if it could not begin. */
  last: Promise<KeptLease | null> = Promise.resolve(null)
  onBegun: ((lease: number) => void) | undefined

  override begin(ttlMs: number, limits: CallOptions): Promise<KeptLease> {
    const begun = super.begin(ttlMs, limits)
    this.last = begun.catch(() => null)
    void this.last.then((lease) => lease && this.onBegun?.(lease.id))
    return begun
  }
}
