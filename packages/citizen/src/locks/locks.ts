import { lockBody, readLockAnswer, readUnlockAnswer, shareBody, stealBody, unlockBody } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import type { ParliamentError } from '@paxon/wire'
import { decode, encode, type LawCalls } from '../calls/law-calls.js'
import { onAbort } from '../calls/sending-and-retries.js'
import { stepOf, vital } from '../deadline.js'
import { DEADLINE_MS_MAX } from '../defaults-and-limits.js'
import { abortedError, ttlTooShortError } from '../errors.js'
import type { CallOptions } from '../options.js'
import { atMost } from '../signals.js'
import type { OpenWatches, PlaceEvent } from '../watches/watch.js'
import type { Turn } from './call-order.js'
import { type HeldLock, OwnLock, Place } from './held-lock.js'
import { Leaders } from './leaders.js'
import { BEGINNINGS_MAX, type KeptLease, type LeaseRenewer } from './lease-renewer.js'
import { type LockOptions, type Wish, wishFrom } from './lock-option-checks.js'

type LockWatches = Pick<OpenWatches, 'watchLock' | 'watchPlace'>

/** Why to try again. `behind others`: it waited in the queue. `taken away`: stolen before the caller had it. */
type Loss = 'lease lost' | 'lease lost behind others' | 'taken away'

/**
 * The locks of a citizen. They share leases, since a lease for each would cost one more decree. A lease can hold or
 * wait for a lock only once, so callers that want the same lock at the same time get different leases.
 */
export class LockTaker {
  readonly leaders: Leaders
  readonly #calls: LawCalls
  readonly #clock: Clock
  readonly #leases: LeaseRenewer
  readonly #watches: LockWatches
  /** The leases that a request may join, the oldest first. */
  readonly #shared = new Set<SharedLease>()
  /** The releases that have no answer yet, with the names of their locks. None of them rejects. */
  readonly #releases = new Map<Promise<unknown>, string>()

  constructor(calls: LawCalls, clock: Clock, leases: LeaseRenewer, watches: LockWatches) {
    this.#calls = calls
    this.#clock = clock
    this.#leases = leases
    this.#watches = watches
    this.leaders = new Leaders(watches)
  }

  /** @returns null if others held the lock for `waitMs` */
  async acquire(name: string, options?: LockOptions): Promise<HeldLock | null> {
    return await this.take(wishFrom(this.#calls.times(), name, options))
  }

  /**
   * @param turn the law is asked in this turn, which ends with its answer. If the wish is aborted, this then settles
   * only when the lease has left the lock, so that later calls can wait for that.
   */
  async take(wish: Wish, turn?: Turn): Promise<OwnLock | null> {
    const giveUpAt = this.#clock.now() + wish.waitMs
    // A lost lease also loses its place in the queue, so the request begins again. Even with `waitMs: 0` there is a
    // second attempt, since the first may have used an idle lease that had ended unnoticed.
    for (let attempts = 1, shortLived = 0; ; attempts++) {
      const begunAt = this.#clock.now()
      const outcome = await this.#try(wish, giveUpAt, turn)
      if (typeof outcome !== 'string') return outcome
      if (outcome === 'taken away') continue
      const now = this.#clock.now()
      const isOver = attempts > 1 && now >= giveUpAt
      if (isOver && outcome === 'lease lost behind others') return null
      shortLived = now - begunAt < SHORT_LIVED_TTLS * wish.ttlMs ? shortLived + 1 : 0
      if (isOver || shortLived >= BEGINNINGS_MAX) throw ttlTooShortError(wish.ttlMs)
    }
  }

  /** A lease holds a lock that nobody wants any more: it was granted after its caller had given up. */
  unclaimed(lease: KeptLease, name: string): void {
    // A renewal's answer may predate our unlock. Unlock again only if that may have failed.
    if (lease.isInDoubt) this.#unlock(lease, name, { deadlineMs: this.#calls.times().deadlineMs }).catch(() => {})
  }

  /**
   * Waits briefly until the parliament has answered this citizen's releases of a lock. A program that exits before that
   * may stay in the queue, get the lock when it is dead, and keep it for a TTL.
   */
  async whenLeft(name: string, deadlineMs: number | undefined): Promise<void> {
    const open = () => [...this.#releases].flatMap(([release, lock]) => (lock === name ? [release] : []))
    const answered = async () => {
      // A release that fails is followed by its repetition.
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
  async #try(wish: Wish, giveUpAt: number, turn: Turn | undefined): Promise<OwnLock | null | Loss> {
    const { name, limits } = wish
    const { signal } = limits
    if (signal?.aborted) throw abortedError(signal, 'none')
    const { shared, lease } = await this.#join(wish)
    const place = new Place(name, lease, wish.lasting?.call)
    place.onLost = () => this.leaders.ended(place)
    lease.claims.set(name, place)
    this.#leases.use(lease)
    let waits: boolean
    try {
      if (turn !== undefined) await abortable(turn.begun, signal)
      // The lease may have been lost while this call waited for its turn, and a new claim would never hear of that.
      if (lease.signal.aborted) {
        this.#leave(shared, name)
        return 'lease lost'
      }
      waits = this.#clock.now() < giveUpAt
      // In a turn the request is not aborted, since it might then pass after the requests of later turns.
      await this.#ask(turn === undefined ? wish : { ...wish, limits: { ...limits, signal: undefined } }, place, waits)
    } catch (error) {
      const { code, outcome } = error as ParliamentError
      if (outcome === 'unknown') this.#freeLater(shared, lease, name)
      this.#leave(shared, name)
      if (code !== 'LEASE_ENDED') throw error
      this.#leases.ended(lease)
      return 'lease lost'
    }
    turn?.end()
    if (place.token === null && waits) wish.lasting?.onQueued()
    if (place.token === null && waits) await this.#wait(place, giveUpAt - this.#clock.now(), signal)
    // The grant may be read after the process stood still for longer than the lease lives.
    this.#leases.check(lease)
    const release = () =>
      this.#release(shared, place, Math.min(this.#calls.deadlineMs(limits.deadlineMs), this.#calls.times().deadlineMs))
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
    // After a steal, renewals over HTTP report this lease as ended, so it is not used again.
    if (place.isTaken) lease.isInDoubt = true
    // One decree leaves the queue, or gives the lock back if it was granted meanwhile.
    const released = release()
    this.#track(name, released)
    if (signal?.aborted && turn !== undefined) await released
    if (signal?.aborted) throw abortedError(signal, 'none')
    if (place.isTaken) return 'taken away'
    if (place.isLost) return token === null ? 'lease lost behind others' : 'lease lost'
    await released
    return null
  }

  #ask({ name, op, permits, value, limits }: Wish, place: Place, wait: boolean): Promise<void> {
    const { id: lease } = place.lease
    const build = {
      lock: () => lockBody(name, { lease, permits, value, wait }),
      share: () => shareBody(name, { lease, value, wait }),
      steal: () => stealBody(name, lease, value),
    }
    const body = () => encode(build[op], {})
    return this.#calls.petition(body, limits, ({ decree, body: answer }) => {
      const { token } = decode(readLockAnswer, answer, 'unknown')
      if (token === null) place.queuedIn = decree
      else place.grant(token)
      if (op === 'steal' && token !== null) this.#leases.stolen(name, token)
    })
  }

  /** Waits until the lock is granted or its lease is lost, the time is over, or the signal aborts. */
  async #wait(place: Place, ms: number, signal: AbortSignal | undefined): Promise<void> {
    if (signal?.aborted || place.isLost) return
    // Waiting has no deadline: with a long lease, the next renewal may be hours away.
    const events = this.#watches.watchPlace(place.name, place.lease.id, { deadlineMs: DEADLINE_MS_MAX })
    const endings: (() => void)[] = []
    const over = new Promise<void>((resolve) => {
      place.onSettled = resolve
      if (ms < Number.POSITIVE_INFINITY) endings.push(this.#clock.after(ms, resolve))
      if (signal !== undefined) endings.push(onAbort(signal, resolve))
    })
    // If this fails, the renewals still say what the lease holds, only later.
    this.#follow(place, events).catch(() => {})
    await over
    for (const end of endings) end()
    void events.return?.()
  }

  async #follow(place: Place, events: AsyncIterable<PlaceEvent>): Promise<void> {
    for await (const { decree, holders, isQueued, mayBeOld } of events) {
      const mine = holders.find(({ lease }) => lease === place.lease.id)
      // The grant may have been freed since, which a renewal shows.
      if (mine !== undefined && mayBeOld) await this.#leases.renew([place.lease])
      if (mine === undefined) place.notHeld(decree, isQueued)
      else place.held(mine.token)
    }
  }

  async #release(shared: SharedLease, place: Place, deadlineMs: number): Promise<boolean> {
    const { name, lease } = place
    // If the process stood still, the lock may be lost without a timer having said so.
    this.#leases.check(lease)
    const wasHeld = !place.isLost
    place.isLeaving = true
    // The caller does not wait for longer than the lease has left.
    const limits = { deadlineMs: Math.min(this.#leases.leftMs(lease), deadlineMs) }
    try {
      return !place.isTaken && (await this.#unlock(lease, name, limits)) && wasHeld
    } catch (error) {
      this.leaders.ended(place)
      this.#freeLater(shared, lease, name)
      const { code } = error as ParliamentError
      // Without an answer, all we know is whether the lock was held when the release began.
      if (code !== 'FORBIDDEN' && code !== 'WRONG_SECRET') return wasHeld
      // We have lost the right to unlock. The lock becomes free only if its lease is no longer renewed.
      this.#leases.ended(lease, `the parliament has refused a release with ${code}`)
      return false
    } finally {
      this.#leave(shared, name)
    }
  }

  /** Repeats an unlock that got no answer. Otherwise a short outage could block others for a TTL of hours. */
  #freeLater({ names }: SharedLease, lease: KeptLease, name: string): void {
    lease.isInDoubt = true
    // With no other lock, `#leave` ends the whole lease, which frees this one too.
    if (names.size > 1)
      this.#track(
        name,
        this.#leases.untilAnswered(lease, (limits) => this.#unlock(lease, name, limits)),
      )
  }

  #unlock(lease: KeptLease, name: string, limits: CallOptions): Promise<boolean> {
    return this.#calls.petition(
      () => encode(() => unlockBody(name, lease.id), {}),
      vital(limits),
      ({ body }) => decode(readUnlockAnswer, body, 'unknown').released,
    )
  }

  /**
   * Finds or begins a lease without a place in this lock. Each call ends by its own deadline, however many locks are
   * asked for together while the parliament is down.
   */
  async #join(wish: Wish): Promise<{ readonly shared: SharedLease; readonly lease: KeptLease }> {
    const { name, limits } = wish
    const until = this.#clock.now() + this.#calls.deadlineMs(limits.deadlineMs)
    for (;;) {
      const { shared, isOwn } = this.#leaseFor(wish, until)
      try {
        return { shared, lease: await abortable(shared.opened, limits.signal) }
      } catch (error) {
        this.#leave(shared, name)
        // Somebody else had begun the lease, and their deadline may have been earlier.
        if (isOwn || limits.signal?.aborted || until - this.#clock.now() < AGAIN_MS_MIN) throw error
      }
    }
  }

  /** Reserves the lease for this lock before it has begun, so that a second caller gets another one. */
  #leaseFor({ name, ttlMs, limits }: Wish, until: number): { readonly shared: SharedLease; readonly isOwn: boolean } {
    for (const shared of this.#shared) {
      if (shared.lease?.signal.aborted) this.#shared.delete(shared)
      else if (shared.ttlMs === ttlMs && shared.isThereBy(until, limits) && shared.hasRoomFor(name)) {
        shared.names.add(name)
        return { shared, isOwn: false }
      }
    }
    // Others share the lease, so the signal of this call must not end it.
    const step = stepOf(
      { failFast: limits.failFast, deadlineMs: this.#calls.deadlineMs(limits.deadlineMs) },
      until - this.#clock.now(),
    )
    const shared = new SharedLease(ttlMs, until, limits, this.#leases.begin(ttlMs, step))
    shared.opened.catch(() => this.#shared.delete(shared))
    shared.names.add(name)
    this.#offer(shared)
    return { shared, isOwn: true }
  }

  /** Keeps only the newest leases, since each waiter has its own, and a request must not search thousands. */
  #offer(shared: SharedLease): void {
    this.#shared.add(shared)
    if (this.#shared.size <= OFFERED_MAX) return
    const [oldest] = this.#shared
    if (oldest !== undefined) this.#shared.delete(oldest)
  }

  /** Forgets that the lease holds or waits for this lock, and ends a lease in doubt once it has no other lock. */
  #leave(shared: SharedLease, name: string): void {
    const { names, lease } = shared
    names.delete(name)
    lease?.claims.delete(name)
    if (lease !== null) this.#offer(shared)
    if (names.size > 0 || lease === null) return
    lease.isIdle = true
    if (!lease.isInDoubt) return
    // Ending the lease also frees a lock that an unanswered request may have got.
    this.#shared.delete(shared)
    this.#track(name, this.#leases.abandon(lease))
  }
}

/** If leases keep being lost within so many TTLs, the parliament is too slow for them, and the call gives up. */
const SHORT_LIVED_TTLS = 10

/** With less time than this, another attempt to begin a lease would only hide why the first one has failed. */
const AGAIN_MS_MIN = 100

/** The answer to a renewal names the locks of each lease, so it would become long with more. */
const SHARING_LOCKS_MAX = 100

/** Among so many leases a request looks for one that it can join. */
const OFFERED_MAX = 64

/** A lease for locks. While it has no lock, it is not renewed. */
class SharedLease {
  readonly ttlMs: number
  /** The locks in which it has a place, or is about to get one. */
  readonly names = new Set<string>()
  readonly opened: Promise<KeptLease>
  /** Null until it has begun. */
  lease: KeptLease | null = null
  readonly #openedBy: number
  readonly #failFast: boolean | undefined

  /** @param openedBy when `opened` has settled at the latest */
  constructor(ttlMs: number, openedBy: number, { failFast }: CallOptions, opened: Promise<KeptLease>) {
    this.ttlMs = ttlMs
    this.#openedBy = openedBy
    this.#failFast = failFast
    this.opened = opened.then((lease) => {
      this.lease = lease
      lease.isIdle = this.names.size === 0
      return lease
    })
  }

  /** Whether it takes another lock, and a caller with this deadline can wait for it. */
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
