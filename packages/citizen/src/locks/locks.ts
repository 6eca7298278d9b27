import { ACQUIRE_LEVEL, drawable, lockBody, readLockAnswer, shareBody, stealBody } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { endsCall, type ParliamentError } from '@paxon/wire'
import { decode, encode, type LawCalls } from '../calls/law-calls.ts'
import { onAbort } from '../calls/sending-and-retries.ts'
import { stepOf } from '../deadline.ts'
import { DEADLINE_MS_MAX } from '../defaults-and-limits.ts'
import { abortedError, ttlTooShortError } from '../errors.ts'
import type { CallOptions } from '../options.ts'
import { restingOn } from '../premises.ts'
import { atMost } from '../signals.ts'
import type { OpenWatches, PlaceEvent } from '../watches/watch.ts'
import { Acquisition, type Begun } from './acquisition.ts'
import type { CallTicket } from './call-order.ts'
import { type HeldLock, OwnLock, OwnPlace } from './held-lock.ts'
import { Leaders } from './leaders.ts'
import { BEGINNINGS_MAX, type KeptLease, type LeaseRenewer, unlock } from './lease-renewer.ts'
import { type LockOptions, type Wish, wishFrom } from './lock-option-checks.ts'

type LockWatches = Pick<OpenWatches, 'watchLock' | 'watchPlace'>

/**
 * Why an attempt to take a lock must be repeated:
 * - `lease lost`: the attempt's lease ended.
 * - `lease lost behind others`: it ended while the request was waiting in the lock's queue.
 * - `taken away`: the lock was freed or stolen before the caller received it.
 */
type Loss = 'lease lost' | 'lease lost behind others' | 'taken away'

/**
 * Acquires and releases a citizen's locks. Locks share leases, since each lease has to be renewed and ended. A lease
 * can hold or wait for a given lock only once, so concurrent callers of the same lock get different leases.
 */
export class LockTaker {
  readonly leaders: Leaders
  readonly #calls: LawCalls
  readonly #clock: Clock
  readonly #leases: LeaseRenewer
  readonly #watches: LockWatches
  readonly #randomHex: (bytes: number) => string
  /** The leases that a new request may share, oldest first. */
  readonly #shared = new Set<SharedLease>()
  /** For each lock with calls that still wait for a lease, a promise that resolves when none of them does any more. */
  readonly #joining = new Map<string, Promise<unknown>>()
  /** Releases in flight, with their lock names. These promises never reject. */
  readonly #releases = new Map<Promise<unknown>, string>()

  constructor(
    calls: LawCalls,
    clock: Clock,
    leases: LeaseRenewer,
    watches: LockWatches,
    randomHex: (bytes: number) => string,
  ) {
    this.#calls = calls
    this.#clock = clock
    this.#leases = leases
    this.#watches = watches
    this.#randomHex = randomHex
    this.leaders = new Leaders(watches)
  }

  /** @returns null if others held the lock for `waitMs` */
  async acquire(name: string, options?: LockOptions): Promise<HeldLock | null> {
    return await this.take({ ...wishFrom(this.#calls.times(), name, options), isForWork: false })
  }

  /**
   * Acquires a lock. Resolves to null after `waitMs`.
   * @param ticket keeps requests in call order: this one is sent after the earlier ones are answered, and holds back
   * the later ones until its own answer. With a `ticket`, an aborted `take` rejects only once the request has left the
   * lock's queue.
   */
  async take(wish: Wish, ticket?: CallTicket): Promise<OwnLock | null> {
    const giveUpAt = this.#clock.now() + wish.waitMs
    // Loop, because losing the lease also loses our place in the lock's queue. Even `waitMs: 0` gets a second attempt:
    // the first may have reused a lease that had already expired.
    for (let attempts = 1, shortLived = 0; ; attempts++) {
      const begunAt = this.#clock.now()
      const outcome = await this.#try(wish, giveUpAt, ticket)
      if (typeof outcome !== 'string') return outcome
      if (outcome === 'taken away') continue
      const now = this.#clock.now()
      const isOver = attempts > 1 && now >= giveUpAt
      if (isOver && outcome === 'lease lost behind others') return null
      shortLived = now - begunAt < SHORT_LIVED_TTLS * wish.ttlMs ? shortLived + 1 : 0
      if (isOver || shortLived >= BEGINNINGS_MAX) throw ttlTooShortError(wish.ttlMs)
      // The next attempt could otherwise find the lock held by this one.
      await abortable(this.whenLeft(wish.name, wish.limits.deadlineMs), wish.limits.signal)
    }
  }

  /** Called when a renewal shows that `lease` holds a lock that no caller wants any more. */
  unclaimed(lease: KeptLease, name: string): void {
    // Unlock only if a request of this lease went unanswered (`isInDoubt`). Otherwise we have already unlocked, and the
    // renewal's answer is just out of date.
    if (lease.isInDoubt)
      unlock(this.#calls, lease, name, { deadlineMs: this.#calls.times().deadlineMs }).catch(() => {})
  }

  /**
   * Waits briefly until this citizen's releases of a lock are answered. A program that exited sooner could stay in the
   * lock's queue. It would then be granted the lock, and block others until its lease expired.
   */
  async whenLeft(name: string, deadlineMs: number | undefined): Promise<void> {
    const open = () => [...this.#releases].flatMap(([release, lock]) => (lock === name ? [release] : []))
    const answered = async () => {
      // Loop, since a failed release adds its retry to `#releases`.
      for (let releases = open(); releases.length > 0; releases = open()) await Promise.all(releases)
    }
    await atMost(
      this.#clock,
      Math.min(this.#calls.deadlineMs(deadlineMs), this.#calls.times().firstTimeoutMs),
      answered(),
    )
  }

  #track(name: string, release: Promise<unknown>): void {
    this.#releases.set(release, name)
    void release.then(() => this.#releases.delete(release))
  }

  /** Asks for the lock once, and waits until it is granted. */
  async #try(wish: Wish, giveUpAt: number, ticket: CallTicket | undefined): Promise<OwnLock | null | Loss> {
    const { name, limits } = wish
    const { signal } = limits
    if (signal?.aborted) throw abortedError(signal, 'none')
    if (ticket !== undefined) await abortable(ticket.begun, signal)
    const waits = this.#clock.now() < giveUpAt
    const joining = this.#join(wish, waits, ticket !== undefined, this.#joining.get(name))
    this.#noteJoining(name, joining)
    const { shared, lease, reply } = await joining
    if (lease === null) return reply === undefined ? 'lease lost' : null
    const place = new OwnPlace(name, lease, wish.isForWork, wish.lasting?.call)
    place.onLost = () => this.leaders.ended(place)
    lease.claims.set(name, place)
    this.#leases.use(lease)
    // If the lease was lost before `place` was registered with it, `place` was not notified.
    if (lease.signal.aborted) {
      if (reply !== undefined) lease.isInDoubt = true
      this.#leave(shared, name)
      return 'lease lost'
    }
    try {
      // A request with a `ticket` must pass before later ones, so send it without the abort signal. An abort would let
      // the later requests start while this one could still pass.
      const asked = ticket === undefined ? wish : { ...wish, limits: { ...limits, signal: undefined } }
      if (reply === undefined) await this.#ask(asked, place, waits)
      else place.answered(reply)
    } catch (error) {
      const { code, outcome } = error as ParliamentError
      if (outcome === 'unknown') this.#freeLater(shared, lease, name)
      this.#leave(shared, name)
      if (code !== 'LEASE_ENDED') throw error
      this.#leases.ended(lease)
      return 'lease lost'
    }
    ticket?.end()
    if (place.token === null && waits) wish.lasting?.onQueued()
    if (place.token === null && waits) await this.#wait(place, giveUpAt - this.#clock.now(), signal)
    // Check that the lease is still alive. This process may have been paused for longer than the TTL since the grant.
    this.#leases.check(lease)
    const release = this.#releaseOnce(shared, place, limits)
    const { token } = place
    if (token !== null && !place.isLost && !signal?.aborted) {
      const held = new OwnLock(place, token, release)
      OwnLock.limit(held, this.#clock, wish.holdMs)
      return held
    }
    if (token === null && !waits) {
      this.#leave(shared, name)
      return null
    }
    // The lock was freed or stolen, so stop using this lease for new locks. A renewal over HTTP would report the lease
    // as ended.
    if (place.isTaken) lease.isInDoubt = true
    // The caller will not get the lock, so send an unlock. That removes us from the lock's queue, or releases the lock
    // if it was granted meanwhile.
    const released = release()
    this.#track(name, released)
    if (signal?.aborted && ticket !== undefined) await released
    if (signal?.aborted) throw abortedError(signal, 'none')
    if (place.isTaken) return 'taken away'
    if (place.isLost) return token === null ? 'lease lost behind others' : 'lease lost'
    await released
    return null
  }

  #ask({ name, op, permits, value, limits }: Wish, place: OwnPlace, wait: boolean): Promise<void> {
    const { id: lease } = place.lease
    const build = {
      lock: () => lockBody(name, { lease, permits, value, wait }),
      share: () => shareBody(name, { lease, value, wait }),
      steal: () => stealBody(name, lease, value),
    }
    const body = () => encode(build[op], {})
    return this.#calls.petition(body, restingOn(limits, place.lease.lockPremises), ({ decree, body: answer }) => {
      const { token } = decode(readLockAnswer, answer, 'unknown')
      place.answered({ decree, token })
      if (op === 'steal' && token !== null) this.#leases.stolen(name, token)
    })
  }

  /** Waits until the lock is granted, the lease is lost, `ms` has elapsed, or `signal` aborts. */
  async #wait(place: OwnPlace, ms: number, signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted || place.isLost) return
    // Give the watch the maximum deadline: without the watch, a grant is noticed only at the next renewal, which may be
    // hours away.
    const events = this.#watches.watchPlace(place.name, place.lease.id, { deadlineMs: DEADLINE_MS_MAX })
    const endings: (() => void)[] = []
    const { promise: over, resolve } = Promise.withResolvers<void>()
    place.onSettled = resolve
    if (ms < Number.POSITIVE_INFINITY) endings.push(this.#clock.after(ms, resolve))
    if (signal !== undefined) endings.push(onAbort(signal, resolve))
    // If the watch fails, the renewals still report the grant, only later.
    this.#follow(place, events).catch(() => {})
    await over
    for (const end of endings) end()
    void events.return?.()
  }

  async #follow(place: OwnPlace, events: AsyncIterable<PlaceEvent>): Promise<void> {
    for await (const { decree, holders, isQueued, mayBeOld } of events) {
      const mine = holders.find(({ lease }) => lease === place.lease.id)
      // The event may be outdated if it came from a follower: the lock may have been freed again since. Verify it with
      // a renewal.
      if (mine !== undefined && mayBeOld) await this.#leases.renew([place.lease])
      if (mine === undefined) place.notHeld(decree, isQueued)
      else place.held(mine.token)
    }
  }

  /** Returns a function that releases `place`. Only its first call sends an unlock: another could end a later hold. */
  #releaseOnce(shared: SharedLease, place: OwnPlace, { deadlineMs }: CallOptions): () => Promise<boolean> {
    let released: Promise<boolean> | null = null
    return () => {
      // After a process pause, the lease may have expired before its timer could fire. This check runs abort listeners,
      // which may release this very lock, so `released` is read again after it.
      if (released === null) this.#leases.check(place.lease)
      released ??= this.#release(
        shared,
        place,
        Math.min(this.#calls.deadlineMs(deadlineMs), this.#calls.times().deadlineMs),
      )
      return released
    }
  }

  async #release(shared: SharedLease, place: OwnPlace, deadlineMs: number): Promise<boolean> {
    const { name, lease } = place
    // Ask the lease too. Locks are told of a loss one by one, and an earlier one's listener may be releasing this one.
    const wasHeld = !place.isLost && lease.keepsLocks
    place.isLeaving = true
    place.onUnused?.()
    // Wait for the answer no longer than the lease has left.
    const limits = { deadlineMs: Math.min(this.#leases.leftMs(lease), deadlineMs) }
    try {
      return !place.isTaken && (await unlock(this.#calls, lease, name, limits)) && wasHeld
    } catch (error) {
      this.leaders.ended(place)
      this.#freeLater(shared, lease, name)
      const { code } = error as ParliamentError
      // The unlock got no answer. Report whether the lock was still held when the release began.
      if (code !== 'FORBIDDEN' && code !== 'WRONG_SECRET') return wasHeld
      // This client may no longer unlock. Stop renewing the lease, so that the lock becomes free when the lease
      // expires.
      this.#leases.ended(lease, `the parliament has refused a release with ${code}`)
      return false
    } finally {
      this.#leave(shared, name)
    }
  }

  /** Retries an unanswered unlock in the background. Otherwise a short outage could block others for a TTL of hours. */
  #freeLater({ names }: SharedLease, lease: KeptLease, name: string): void {
    lease.isInDoubt = true
    // If this is the lease's only lock, no retry is needed: `#leave` ends the lease, which frees the lock.
    if (names.size > 1)
      this.#track(
        name,
        this.#leases.untilAnswered((limits) => unlock(this.#calls, lease, name, limits)),
      )
  }

  #noteJoining(name: string, joining: Promise<unknown>): void {
    const all = Promise.allSettled([this.#joining.get(name), joining]).then(() => {
      if (this.#joining.get(name) === all) this.#joining.delete(name)
    })
    this.#joining.set(name, all)
  }

  /**
   * Finds or starts a lease that neither holds nor waits for this lock. If it waits for a lease that another call is
   * starting, it still keeps to this call's own deadline.
   * @param leavesFirst whether an abort rejects only once the request has left the lock's queue
   * @param earlier the calls for this lock that still wait for their leases, and that this one must not overtake
   */
  async #join(
    wish: Wish,
    waits: boolean,
    leavesFirst: boolean,
    earlier: Promise<unknown> | undefined,
  ): Promise<Begun & { readonly shared: SharedLease }> {
    const { name, limits } = wish
    const deadlineMs = this.#calls.deadlineMs(limits.deadlineMs)
    let until = this.#clock.now() + deadlineMs
    const mayAcquire = earlier === undefined && wish.op !== 'steal' && this.#calls.storeLevel() >= ACQUIRE_LEVEL
    // Only the first round asks for the lock together with a new lease. A failed try leaves no lease, so many tries
    // that wait for each other's leases would otherwise pass one at a time.
    for (let isFirst = true; ; isFirst = false) {
      const found = this.#leaseFor(wish, until)
      const isAtHand = found !== null && found.lease !== null
      const isAcquiring = found === null && isFirst && mayAcquire
      const shared =
        found ?? this.#start(wish, until, isAcquiring ? this.#acquire(wish, waits) : this.#begin(wish, until))
      try {
        const { lease, reply } = await (isAcquiring ? shared.opened : abortable(shared.opened, limits.signal))
        if (lease === null) this.#leave(shared, name)
        // Without a lease at hand, this call has just had an answer, so the earlier ones are about to get theirs.
        else if (earlier !== undefined && !isAtHand)
          await abortable(atMost(this.#clock, deadlineMs, earlier), limits.signal)
        if (isAcquiring || lease !== null) return { shared, lease, reply: isAcquiring ? reply : undefined }
        // Another call's failed try must not use up the deadline of this call's own request for a lease.
        if (isFirst) until = this.#clock.now() + deadlineMs
      } catch (error) {
        this.#leave(shared, name)
        if (leavesFirst && limits.signal?.aborted) await this.whenLeft(name, limits.deadlineMs)
        if (found === null || limits.signal?.aborted) throw error
        // Another call has failed to start the lease. It may have had an earlier deadline, or a reason of its own.
        const { code } = error as ParliamentError
        if (until - this.#clock.now() < AGAIN_MS_MIN && !endsCall(code) && code !== 'ABORTED') throw error
      }
    }
  }

  /** Picks a lease, and reserves it for this lock at once, so that a second caller of the lock gets another lease. */
  #leaseFor({ name, ttlMs, limits }: Wish, until: number): SharedLease | null {
    for (const shared of this.#shared) {
      if (shared.lease?.signal.aborted) this.#shared.delete(shared)
      else if (shared.ttlMs === ttlMs && shared.isThereBy(until, limits) && shared.hasRoomFor(name)) {
        shared.names.add(name)
        return shared
      }
    }
    return null
  }

  /** Offers a lease that is being begun to other requests. */
  #start({ name, ttlMs, limits }: Wish, until: number, begun: Promise<Begun>): SharedLease {
    const shared = new SharedLease(ttlMs, until, limits, begun, () => this.#shared.delete(shared))
    shared.names.add(name)
    this.#offer(shared)
    return shared
  }

  async #acquire(wish: Wish, waits: boolean): Promise<Begun> {
    const acquisition = new Acquisition(this.#calls, this.#leases, this.#randomHex)
    try {
      return await acquisition.begin(wish, waits)
    } finally {
      this.#track(wish.name, acquisition.abandon())
    }
  }

  async #begin({ ttlMs, limits }: Wish, until: number): Promise<Begun> {
    // Omit this call's `signal`: other calls share the lease, so an abort must not cancel it.
    const whole = { failFast: limits.failFast, deadlineMs: this.#calls.deadlineMs(limits.deadlineMs) }
    return { lease: await this.#leases.begin(ttlMs, stepOf(whole, until - this.#clock.now())) }
  }

  /**
   * Adds a lease to the pool that new lock requests search. The pool keeps only the newest leases, so that the search
   * stays fast. There could be thousands, since every waiter for the same lock needs its own lease.
   */
  #offer(shared: SharedLease): void {
    this.#shared.add(shared)
    if (this.#shared.size <= OFFERED_MAX) return
    const [oldest] = this.#shared
    if (oldest === undefined) return
    this.#shared.delete(oldest)
    // A lease that still has locks returns to the pool when it releases one.
    if (oldest.names.size === 0 && oldest.lease !== null) this.#leases.dropSpare(oldest.lease)
  }

  /**
   * Detaches a lock from its lease. A lease without locks stays idle for reuse, unless one of its requests went
   * unanswered (`isInDoubt`). Then it is ended.
   */
  #leave(shared: SharedLease, name: string): void {
    const { names, lease } = shared
    names.delete(name)
    lease?.claims.delete(name)
    if (lease !== null) this.#offer(shared)
    if (names.size > 0 || lease === null) return
    lease.isIdle = true
    if (!lease.isInDoubt) return
    // Ending the lease also frees any lock that an unanswered request has acquired.
    this.#shared.delete(shared)
    this.#track(name, this.#leases.abandon(lease))
  }
}

/**
 * A lease that is lost within this many TTLs counts as short-lived. After several in a row, `take` concludes that the
 * parliament is too slow for this TTL, and gives up.
 */
const SHORT_LIVED_TTLS = 10

/**
 * The least time that a call must have left to try again to start a lease. A shorter attempt would only time out, and
 * hide the first attempt's error.
 */
const AGAIN_MS_MIN = 100

/** The maximum number of locks per lease. Renewal answers list each lease's locks, and must stay short. */
let SHARING_LOCKS_MAX = 100

/** The maximum number of leases that a request searches for one to share. */
let OFFERED_MAX = 64

/** A lease that several locks share. It is not renewed while it has no lock. */
class SharedLease {
  readonly ttlMs: number
  /** The locks that the lease holds, waits for, or is about to request. */
  readonly names = new Set<string>()
  readonly opened: Promise<Begun>
  /** Null until `opened` resolves. */
  lease: KeptLease | null = null
  readonly #openedBy: number
  readonly #failFast: boolean | undefined

  /**
   * @param openedBy the time by which `opened` will have settled
   * @param onNoLease called before `opened` settles without a lease
   */
  constructor(
    ttlMs: number,
    openedBy: number,
    { failFast }: CallOptions,
    begun: Promise<Begun>,
    onNoLease: () => void,
  ) {
    this.ttlMs = ttlMs
    this.#openedBy = openedBy
    this.#failFast = failFast
    this.opened = begun.then((result) => {
      this.lease = result.lease
      if (result.lease === null) onNoLease()
      else result.lease.isIdle = this.names.size === 0
      return result
    })
    this.opened.catch(onNoLease)
  }

  /** Whether the lease accepts new locks and will be ready by the caller's `deadline`. */
  isThereBy(deadline: number, { failFast }: CallOptions): boolean {
    return this.lease === null ? this.#openedBy <= deadline && this.#failFast === failFast : !this.lease.isInDoubt
  }

  hasRoomFor(name: string): boolean {
    return this.names.size < SHARING_LOCKS_MAX && !this.names.has(name)
  }
}

/** Rejects with ABORTED as soon as the signal aborts. */
function abortable<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise
  if (signal.aborted) return Promise.reject(abortedError(signal, 'none'))
  let stopListening = () => {}
  const aborted = new Promise<never>((_, reject) => {
    stopListening = onAbort(signal, () => reject(abortedError(signal, 'none')))
  })
  return Promise.race([promise, aborted]).finally(stopListening)
}

drawable((draw) => {
  SHARING_LOCKS_MAX = draw('SHARING_LOCKS_MAX', SHARING_LOCKS_MAX)
  OFFERED_MAX = draw('OFFERED_MAX', OFFERED_MAX)
})
