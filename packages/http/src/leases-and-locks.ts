import { randomBytes } from 'node:crypto'
import { type CallOptions, Citizen, internals, type LeaseOptions, type LockOptions } from '@paxon/citizen'
import {
  ACQUIRE_LEVEL,
  abandonBody,
  acquireBody,
  endBody,
  leaseBody,
  lockBody,
  readAcquireAnswer,
  readEndAnswer,
  readLockAnswer,
  readRenewAnswer,
  renewQuestion,
  shareBody,
  withdrawBody,
  withTag,
} from '@paxon/law'
import { type ErrorCode, ParliamentError, repeatsRelease } from '@paxon/wire'
import type { OpenRequest } from './open-request.ts'
import { petition } from './petitions.ts'

// Each lock over HTTP has a lease of its own, which the priest renews until it answers, and the caller afterwards.
// docs/internals/STORE.md says how the attempts of a request with an `Idempotency-Key` share one lease.

/** The lease of a waiting request is renewed after this fraction of its TTL. */
const RENEWED_AFTER = 1 / 5
/** The part of the time from a request to its last renewal that `validMs` includes. The rest covers clock drift. */
const WAIT_COUNTED = 9 / 10
/** A request gives up after this many leases in a row that were lost within `ttls` times their TTL. */
const SHORT_LIVED = { max: 3, ttls: 10 }
/** The errors after which a caller does not repeat its request for a lock. */
const FINAL = new Set<ErrorCode>(['LOCKED', 'LEASE_ENDED', 'REFUSED_BY_LAW', 'FORBIDDEN', 'BAD_REQUEST'])

/**
 * Takes a lock, in one decree from `ACQUIRE_LEVEL` on and in two below it.
 * @throws ParliamentError LOCKED after `waitMs`; OUTCOME_UNKNOWN if the request may still hold or get the lock
 */
export async function takeLock(citizen: Citizen, request: OpenRequest, name: string, options: LockOptions) {
  const { clock, times } = Citizen.partsOf(citizen).calls
  const wish = internals.wishFrom(times(), name, options)
  const arrivedAt = clock.now()
  for (let shortLived = 0; ;) {
    const begunAt = clock.now()
    const attempt = new LockAttempt(citizen, request, wish, arrivedAt)
    try {
      const token = await attempt.take().catch((error) => attempt.giveUp(error))
      return { token, ...attempt.handedOver }
    } catch (error) {
      shortLived = clock.now() - begunAt < SHORT_LIVED.ttls * wish.ttlMs ? shortLived + 1 : 0
      // With a key, a new lease could take the request back from a repeat, or begin it anew after a repeat's 409.
      const asksAgain = request.once === null && error instanceof ParliamentError && error.code === 'LEASE_ENDED'
      if (!asksAgain || shortLived >= SHORT_LIVED.max) throw error
    }
  }
}

export async function beginLease(citizen: Citizen, request: OpenRequest, options: LeaseOptions) {
  const { clock, times } = Citizen.partsOf(citizen).calls
  const wish = internals.leaseWishFrom(times(), options)
  const attempt = new LeaseAttempt(citizen, request, wish, clock.now())
  await attempt.begin(leaseBody(wish.ttlMs))
  if (attempt.needsRenewal) await attempt.renew()
  return attempt.handedOver
}

/**
 * Renews a lease, and returns the locks that it holds.
 * @param token if given, the lease must hold a lock with this token
 * @throws ParliamentError LEASE_ENDED
 */
export function renewLease(calls: internals.LawCalls, lease: number, token: number | undefined, options: CallOptions) {
  const read = ({ decree, body }: internals.Answer) => {
    const [renewed = null] = internals.decode(readRenewAnswer, body, 'none').leases
    if (renewed === null) throw internals.leaseLostError('the parliament has ended it')
    const locks = renewed.locks.map(({ lock, token }) => ({ name: lock, token }))
    if (token !== undefined && !locks.some((lock) => lock.token === token))
      throw internals.leaseLostError(`it holds no lock with the token ${token}`)
    return { decree, locks }
  }
  return calls.inquiry(() => renewQuestion([lease]), internals.vital(options), read)
}

/** Sends a petition that ends a lease. It is retried even if the caller has hung up. */
export function release(calls: internals.LawCalls, body: Uint8Array, options: CallOptions) {
  return calls.petition(
    () => body,
    internals.vital(options),
    ({ decree, body: answer }) => ({ decree, ended: internals.decode(readEndAnswer, answer, 'unknown').ended }),
  )
}

/** Obtains one lease for a request: a new one, or that of an earlier attempt with the same key. */
class LeaseAttempt<Wish extends Pick<internals.Wish, 'ttlMs' | 'limits'>> {
  protected readonly parts: ReturnType<typeof Citizen.partsOf>
  protected readonly request: OpenRequest
  protected readonly wish: Wish
  protected readonly arrivedAt: number
  /** 0 until the lease is known. */
  protected lease = 0
  /** The decree in which this attempt has asked for the lease. */
  protected askedIn = 0
  /** A time before the lease's TTL last began. A repeat knows none until it has renewed the lease. */
  protected renewedAt = Number.NEGATIVE_INFINITY

  constructor(citizen: Citizen, request: OpenRequest, wish: Wish, arrivedAt: number) {
    this.parts = Citizen.partsOf(citizen)
    this.request = request
    this.wish = wish
    this.arrivedAt = arrivedAt
  }

  /** The lease, and for how many ms the caller may rely on it, counted from when it sent its request. */
  get handedOver(): { readonly lease: number; readonly validMs: number } {
    const validMs = internals.LOST_AFTER * this.wish.ttlMs + WAIT_COUNTED * (this.renewedAt - this.arrivedAt)
    return { lease: this.lease, validMs: Math.floor(validMs) }
  }

  /** Whether the caller would get a lease that may have little time left, or none. */
  get needsRenewal(): boolean {
    return this.parts.clock.now() - this.renewedAt > this.wish.ttlMs / 2
  }

  /** Sends a `lease` or an `acquire`. @returns the `token` of its answer */
  async begin(body: Uint8Array): Promise<number | null | undefined> {
    const { request } = this
    const sentAt = this.parts.clock.now()
    return await this.write(body, (answer) => {
      const first = request.once?.firstAnswer(answer) ?? answer
      const { lease = 0, token } = internals.decode(readAcquireAnswer, first.body, 'unknown')
      this.lease = lease
      this.askedIn = answer.decree
      if (first === answer) this.renewedAt = sentAt
      if (lease !== 0) request.caller.record?.keeps(lease)
      return token
    })
  }

  /** @returns the token of the lease's lock, if it holds one @throws ParliamentError LEASE_ENDED */
  async renew(limits = this.wish.limits): Promise<number | undefined> {
    const sentAt = this.parts.clock.now()
    const { locks } = await renewLease(this.parts.calls, this.lease, undefined, limits)
    this.renewedAt = Math.max(this.renewedAt, sentAt)
    return locks[0]?.token
  }

  /** Sends a write with the request's tag. Only these count against a rate limit, not the wait for the lock. */
  protected write<T>(body: Uint8Array, read: (answer: internals.Answer) => T): Promise<T> {
    const { parts, request, wish } = this
    return request.asWrite({ kind: 'lock', deadlineMs: wish.limits.deadlineMs }, () =>
      petition(parts.calls, request, { body, tag: request.once?.tagOf(0) }, wish.limits, read),
    )
  }
}

/** Asks for a lock with one lease, and waits for it. */
class LockAttempt extends LeaseAttempt<internals.Wish> {
  /** Whether the lease may hold the lock or wait for it. */
  private mayHavePlace = false
  /** Without a key: the name of the lease, in case `acquire` gets no answer. */
  private handle: number | undefined

  /** @returns the token. After an error, {@link giveUp} must follow */
  async take(): Promise<number> {
    const { signal } = this.request
    signal.throwIfAborted()
    let token = await this.begin(this.firstBody())
    if (this.lease === 0) throw this.lockedError()
    const isRepeat = this.askedIn !== this.lease
    this.mayHavePlace = isRepeat || token !== undefined
    if (isRepeat) token = await this.renew()
    if (token === undefined) token = await this.ask()
    token ??= await this.wait()
    if (this.needsRenewal && (await this.renew()) !== token)
      throw internals.leaseLostError('the lock was lost as soon as it was granted')
    signal.throwIfAborted()
    return token
  }

  private get waitsMs(): number {
    return this.arrivedAt + this.wish.waitMs - this.parts.clock.now()
  }

  private firstBody(): Uint8Array {
    const { name: lock, ttlMs: ttl, op, permits, value } = this.wish
    const { once, level } = this.request
    if (level < ACQUIRE_LEVEL) return leaseBody(ttl)
    if (once === null) this.handle = Math.max(1, Number(randomBytes(8).readBigUInt64BE() >> 11n))
    const request = { lock, ttl, permits, value, wait: this.waitsMs > 0, shared: op === 'share' }
    return acquireBody({ ...request, handle: this.handle, seen: once?.arrivedAfter })
  }

  /** Asks for the lock with a lease that has begun. @returns the token, or null if others hold the lock */
  private async ask(): Promise<number | null> {
    const { request, lease, mayHavePlace: hadPlace } = this
    const { name, op, permits, value } = this.wish
    request.signal.throwIfAborted()
    const body = (op === 'share' ? shareBody : lockBody)(name, { lease, permits, value, wait: this.waitsMs > 0 })
    // A rate limit can delay the write for longer than the TTL. If the lease ends anyway, the law refuses the write.
    const over = new AbortController()
    this.keepAlive(over.signal, () => this.renewPatiently(over.signal)).catch(() => {})
    try {
      const { token, waiting } = await this.write(body, (got) => internals.decode(readLockAnswer, got.body, 'unknown'))
      // With a key, another attempt's request for the lock may still be in flight, which only a withdrawal rules out.
      this.mayHavePlace = request.once !== null || token !== null || waiting !== undefined
      return token
    } catch (error) {
      this.mayHavePlace = hadPlace || !(error instanceof ParliamentError) || error.outcome === 'unknown'
      throw error
    } finally {
      over.abort()
    }
  }

  /** Calls `renew` whenever a renewal is due, until `signal` aborts. */
  private async keepAlive(signal: AbortSignal, renew: () => Promise<unknown>): Promise<void> {
    const { clock } = this.parts
    while (!signal.aborted) {
      await internals.pause(clock, Math.max(0, this.renewedAt + RENEWED_AFTER * this.wish.ttlMs - clock.now()), signal)
      if (!signal.aborted) await renew()
    }
  }

  /** Like {@link renew}, but fails in an outage only when that has lasted about as long as the lease. */
  private renewPatiently(signal: AbortSignal): Promise<number | undefined> {
    const { limits, ttlMs } = this.wish
    const deadlineMs = Math.max(this.parts.calls.deadlineMs(limits.deadlineMs), (3 / 5) * ttlMs)
    return this.renew({ signal, deadlineMs: Math.min(deadlineMs, internals.DEADLINE_MS_MAX) })
  }

  /** Keeps the lease alive until it gets the lock. @returns the token */
  private async wait(): Promise<number> {
    const { clock, watches } = this.parts
    const { request, wish, waitsMs } = this
    if (waitsMs <= 0) throw this.lockedError()
    const { promise: granted, resolve, reject } = Promise.withResolvers<number>()
    const over = new AbortController()
    const { signal } = over
    const renew = async () => {
      const token = await this.renewPatiently(signal)
      if (token !== undefined) resolve(token)
    }
    const follow = async () => {
      const events = watches.watchPlace(wish.name, this.lease, { signal, deadlineMs: internals.DEADLINE_MS_MAX })
      for await (const { holders, isQueued, mayBeOld } of events) {
        const mine = holders.find(({ lease }) => lease === this.lease)
        // A follower's event may be outdated, so a renewal has to confirm it.
        if (mine !== undefined && !mayBeOld) resolve(mine.token)
        else if (mine !== undefined || isQueued === false) await renew().catch(reject)
      }
    }
    const endings = [internals.whenAborted(request.signal, () => reject(request.signal.reason)), () => over.abort()]
    if (Number.isFinite(waitsMs)) endings.push(clock.after(waitsMs, () => reject(this.lockedError())))
    this.keepAlive(signal, renew).catch(reject)
    // If the watch fails, the renewals still report the grant, only later.
    follow().catch(() => {})
    try {
      return await granted
    } finally {
      for (const end of endings) end()
    }
  }

  /**
   * Cleans up after a failed {@link take}, and throws what the caller is to be told.
   * @returns the token, if the request has a key and has got the lock before it could be withdrawn
   */
  async giveUp(error: unknown): Promise<number> {
    if (!(error instanceof ParliamentError)) throw error
    const { parts, request, lease, handle } = this
    if (lease === 0) {
      if (handle !== undefined && error.outcome === 'unknown') void this.end(abandonBody(handle))
      throw error
    }
    if (request.once !== null) return await this.withdraw(error)
    const ended = this.end(endBody(lease))
    // A priest that leaves waits for this request, and so for the end of its lease.
    if (this.mayHavePlace || request.signal.aborted)
      await internals.atMost(parts.clock, parts.calls.deadlineMs(this.wish.limits.deadlineMs), ended)
    throw this.inDoubt(error)
  }

  /** Ends the lease, retrying through any outage. Never rejects. */
  private async end(body: Uint8Array): Promise<void> {
    const { clock, calls } = this.parts
    const attempt = async () => {
      await release(calls, body, {})
      this.mayHavePlace = false
    }
    const pauseAfter = (error: ParliamentError) => (repeatsRelease(error) ? internals.PAUSE_MS_MAX : null)
    await internals.repeating(clock, attempt, pauseAfter).catch(() => {})
  }

  /**
   * After a final answer, ends the lease of a request with a key and drops its record. Otherwise the lease is left to a
   * repeat. The law ignores the withdrawal if the lease has got the lock, or another attempt has asked for it since.
   */
  private async withdraw(error: ParliamentError): Promise<number> {
    const { parts, request, wish } = this
    const { once } = request
    const unknown = (): never => {
      throw this.inDoubt(error)
    }
    if (request.signal.aborted || !FINAL.has(error.code)) unknown()
    if (once?.isLatest) {
      const body = withTag(withdrawBody(this.lease, this.askedIn), once.tagOf(0))
      const send = () => request.inLine(wish.limits, (limits) => release(parts.calls, body, limits))
      const call = { kind: 'release', deadlineMs: wish.limits.deadlineMs } as const
      if ((await request.asWrite(call, send).catch(unknown)).ended) throw error
    }
    const token = await this.renew().catch((why: ParliamentError) => {
      if (why.code === 'LEASE_ENDED') throw error.code === 'FORBIDDEN' ? error : why
    })
    return token ?? unknown()
  }

  /** Returns `cause`, or an unknown outcome if the request may still hold or get the lock. */
  private inDoubt(cause: ParliamentError): ParliamentError {
    if (!this.mayHavePlace) return cause
    const why = `${cause.message} The request was not withdrawn, so it may still hold or get the lock.`
    return new ParliamentError('OUTCOME_UNKNOWN', why, 'unknown', { cause, reason: cause.reason })
  }

  private lockedError(): ParliamentError {
    return internals.lockedError(this.wish.name, this.wish.waitMs)
  }
}
