import {
  ACQUIRE_LEVEL,
  abandonBody,
  acquireBody,
  FIRST_LEVEL,
  leaseBody,
  readAcquireAnswer,
  readRenewAnswer,
  renewQuestion,
} from '@paxon/law'
import type { ParliamentError } from '@paxon/wire'
import { decode, encode, type LawCalls } from '../calls/law-calls.ts'
import { vital } from '../deadline.ts'
import { closedError } from '../errors.ts'
import { momentOf, msSince } from '../moment.ts'
import type { CallOptions } from '../options.ts'
import { restingOn } from '../premises.ts'
import { KeptLease, type LeaseRenewer, LOST_AFTER, type UnknownLease } from './lease-renewer.ts'
import type { Wish } from './lock-option-checks.ts'

/** What `decree` has answered to a request for a lock. Without a token, the request waits or was a failed try. */
export interface LockReply {
  readonly decree: number
  readonly token: number | null
}

export interface Begun {
  /** Null after a failed try, and if the lease was lost before its answer arrived. */
  readonly lease: KeptLease | null
  /** Undefined if the lock has still to be asked for. */
  readonly reply?: LockReply | undefined
}

/**
 * Begins a lease and asks for a lock with it, in one decree. The lease's id is known only from the answer, so the
 * request also gives it a random *handle*, by which it can be ended without that answer.
 */
export class Acquisition implements UnknownLease {
  readonly #calls: LawCalls
  readonly #leases: LeaseRenewer
  readonly #handle: number

  constructor(calls: LawCalls, leases: LeaseRenewer, randomHex: (bytes: number) => string) {
    this.#calls = calls
    this.#leases = leases
    this.#handle = Number.parseInt(randomHex(7).slice(1), 16) + 1
  }

  /** Unless this returns a lease, {@link abandon} must follow. */
  async begin(wish: Wish, wait: boolean): Promise<Begun> {
    if (this.#leases.isClosed) throw closedError('none')
    const { lease, reply } = await this.#ask(wish, wait)
    if (lease !== null && !this.#hasTime(lease) && !(await this.#renew(lease, wish.limits))) return { lease: null }
    if (lease !== null && this.#leases.isClosed) throw closedError('unknown')
    this.#leases.unknown.delete(this)
    if (lease !== null) this.#leases.keep(lease)
    return { lease, reply }
  }

  /** Ends the lease if it may exist, retrying through any outage. Never rejects. */
  async abandon(): Promise<void> {
    if (this.#leases.unknown.has(this)) await this.#leases.untilAnswered((limits) => this.end(limits))
    this.#leases.unknown.delete(this)
  }

  /** This cannot overtake the request, since a write that begins after an unknown outcome first settles that. */
  end(limits: CallOptions): Promise<unknown> {
    const body = () => abandonBody(this.#handle)
    return this.#calls.petition(body, vital(limits), () => {})
  }

  async #ask({ name: lock, ttlMs: ttl, op, permits, value, limits }: Wish, wait: boolean): Promise<Begun> {
    const calls = this.#calls
    const request = { lock, ttl, permits, value, wait, shared: op === 'share', handle: this.#handle }
    const body = encode(() => acquireBody(request), {})
    let sentAt = momentOf(calls.clock)
    // A new client learns the feature level only when it connects, so the body is chosen just before it is sent.
    const numbered = () => {
      sentAt = momentOf(calls.clock)
      if (calls.storeLevel(FIRST_LEVEL) < ACQUIRE_LEVEL) return leaseBody(ttl)
      this.#leases.unknown.add(this)
      return body
    }
    const read = ({ decree, body }: { readonly decree: number; readonly body: Uint8Array }): Begun => {
      const { lease: id, token } = decode(readAcquireAnswer, body, 'unknown')
      const lease = id === undefined ? null : new KeptLease(id, ttl, sentAt, calls.eras(), this.#leases)
      return { lease, reply: token === undefined ? undefined : { decree, token } }
    }
    try {
      return await calls.petition(() => body, limits, read, numbered)
    } catch (error) {
      if ((error as ParliamentError).outcome === 'none') this.#leases.unknown.delete(this)
      throw error
    }
  }

  /**
   * Whether the lease would last through a renewal that takes as long as its last request. The TTL is counted from the
   * first attempt, so after an outage the lock could otherwise be lost as soon as its work begins.
   */
  #hasTime({ renewedAt, ttlMs }: KeptLease): boolean {
    return 2 * msSince(renewedAt, this.#calls.clock) < LOST_AFTER * ttlMs
  }

  /** @returns whether the lease has time now, is in the parliament that began it, and has not lost its lock */
  async #renew(lease: KeptLease, limits: CallOptions): Promise<boolean> {
    const sentAt = momentOf(this.#calls.clock)
    const renewal = this.#calls.inquiry(
      () => renewQuestion([lease.id]),
      restingOn(vital(limits), lease.lockPremises),
      ({ body }) => decode(readRenewAnswer, body, 'none').leases[0] ?? null,
    )
    const renewed = await renewal.catch((error: ParliamentError) =>
      error.code === 'LEASE_ENDED' ? null : Promise.reject(error),
    )
    if (renewed === null) return false
    lease.renewedAt = sentAt
    lease.askedAt = sentAt.now
    return this.#hasTime(lease)
  }
}
