import { compare, keyOf, memoryOf } from './entries.js'
import { isKey, isValue, isVersion, isWhole, type Reason } from './fields.js'
import {
  type LockAnswer,
  type LockRequest,
  type LockState,
  leaseEnded,
  type RenewedLease,
  WAITING_SHOWN_MAX,
} from './lease-operations.js'
import {
  canGrant,
  granted,
  type Lock,
  type LockHolder,
  type Moment,
  permitsOf,
  released,
  requested,
  type Waiter,
} from './locks.js'
import { Tree } from './tree.js'

/** The most locks that a lease may hold or wait for: the answer to its renewal names those that it holds. */
export const LOCKS_OF_LEASE_MAX = 1_000
/** The most leases that may wait for a lock. */
export const WAITING_MAX = 10_000
/** What V8 needs for a lease, measured with bench/state-memory.js. */
export const LEASE_BYTES = 100
/**
 * What V8 needs for a lock and its holder, beside the characters of the name and the value, measured likewise. One who
 * waits counts as much, and takes less.
 */
export const PLACE_BYTES = 650
/** What a list needs for each item. */
const REFERENCE_BYTES = 8

interface Lease {
  readonly ttl: number
  /** The names of the locks that it holds or waits for, sorted. */
  readonly locks: readonly string[]
}

/** A key that ends with a lease. */
interface Owned {
  readonly lease: number
  readonly sortKey: string
}

const byNumber = (a: number, b: number): number => a - b
const byLease = (a: Owned, b: Owned): number => a.lease - b.lease || compare(a.sortKey, b.sortKey)

/**
 * Leases with their locks, and the keys that belong to them.
 *
 * Everything is in trees of values that never change. So a copy takes the same short time whatever there is.
 */
export class Leases {
  private living = new Tree<number, Lease>(byNumber)
  /** The leases that have ended and still have keys. */
  private ended = new Tree<number, undefined>(byNumber)
  private owned = new Tree<Owned, undefined>(byLease)
  private locks = new Tree<string, Lock>(compare)
  /** Locks that the first in the queue could have; see {@link granted}. */
  private free = new Tree<string, undefined>(compare)
  private usedBytes = 0
  /** The memory of all leases, places and lists that were ever replaced or removed, whether or not a copy had them. */
  private replacedBytes = 0
  /** Locks whose holders have changed since {@link takeChanged}. */
  private changed = new Set<string>()

  /** The memory that leases and locks take, about. A key takes no more because it belongs to a lease. */
  get bytes(): number {
    return this.usedBytes
  }

  /** How many leases have not ended. */
  get size(): number {
    return this.living.size
  }

  /** No less than the memory that was ever left to copies. */
  get leftBytes(): number {
    const { living, ended, owned, locks, free } = this
    return this.replacedBytes + living.leftBytes + ended.leftBytes + owned.leftBytes + locks.leftBytes + free.leftBytes
  }

  /** Whether ended leases still have keys, or locks could be granted: {@link KeyValueLaw.expire} goes on with both. */
  get isUnfinished(): boolean {
    return this.ended.size + this.free.size > 0
  }

  has(lease: number): boolean {
    return this.living.has(lease)
  }

  /** All that live, from this number on, in the order of their numbers. */
  *from(number: number): Generator<{ readonly lease: number; readonly ttl: number }, undefined> {
    for (const [lease, { ttl }] of this.living.entries(number)) yield { lease, ttl }
  }

  /** @param lease higher than all before */
  grant(lease: number, ttl: number): void {
    this.living.set(lease, { ttl, locks: NO_LOCKS })
    this.usedBytes += LEASE_BYTES
  }

  /** Ends a lease: it leaves all locks and queues at once. Its keys must be deleted after that. */
  end(lease: number, now: Moment): void {
    for (const name of this.living.get(lease)?.locks ?? []) this.leave(name, lease, now)
    if (!this.living.delete(lease)) return
    this.usedBytes -= LEASE_BYTES
    this.replacedBytes += LEASE_BYTES
    if (this.hasKeys(lease)) this.ended.set(lease, undefined)
  }

  /** About how long {@link end} takes, compared with the deletion of a key. */
  costOf(lease: number): number {
    const locks = this.living.get(lease)?.locks ?? []
    return locks.reduce((cost, name) => cost + this.costOfLock(name), 1)
  }

  /** A lease that has ended, and of which there are still keys; the one that is the oldest. */
  get oldestEnded(): number | undefined {
    return this.ended.minKey()
  }

  private costOfLock(name: string): number {
    const { holders, waiting } = this.locks.get(name) ?? NOBODY
    return 1 + Math.floor((holders.length + waiting.length) / 250)
  }

  /** The first keys that belong to a lease. */
  keysOf(lease: number, max: number): string[] {
    const keys: string[] = []
    for (const owned of this.owned.keys({ lease, sortKey: '' })) {
      if (owned.lease !== lease || keys.length >= max) break
      keys.push(keyOf(owned.sortKey))
    }
    return keys
  }

  private hasKeys(lease: number): boolean {
    return this.keysOf(lease, 1).length > 0
  }

  /**
   * The key belongs to the lease. That may have ended: in a snapshot, and when a refused transaction gives back a key
   * that it had changed.
   */
  own(lease: number, sortKey: string): void {
    this.owned.set({ lease, sortKey }, undefined)
    if (!this.has(lease)) this.ended.set(lease, undefined)
  }

  disown(lease: number, sortKey: string): void {
    this.owned.delete({ lease, sortKey })
    if (this.ended.size > 0 && this.ended.has(lease) && !this.hasKeys(lease)) this.ended.delete(lease)
  }

  /** The answer to a repeated request, and to one that neither gets the lock nor may wait. Null for all others. */
  answerAtOnce({ lock, lease, permits, wait }: LockRequest): LockAnswer | null {
    const before = this.locks.get(lock) ?? NOBODY
    if (this.living.get(lease)?.locks.includes(lock)) {
      const held = before.holders.find((holder) => holder.lease === lease)
      if (held !== undefined) return { token: held.token }
      return { token: null, waiting: before.waiting.findIndex((waiter) => waiter.lease === lease) + 1 }
    }
    if (wait) return null
    const isFree = before.waiting.length === 0 && before.holders.length < Math.min(permits, permitsOf(before))
    return isFree ? null : { token: null }
  }

  /** Why there is no room for a request that {@link answerAtOnce} does not answer. */
  refusalFor({ lock, lease }: LockRequest): Reason | null {
    const of = this.living.get(lease)
    if (of === undefined) return leaseEnded(lease)
    if (of.locks.length >= LOCKS_OF_LEASE_MAX)
      return `lease ${lease} holds or waits for ${LOCKS_OF_LEASE_MAX} locks already: use another lease`
    if ((this.locks.get(lock)?.waiting.length ?? 0) >= WAITING_MAX)
      return `${WAITING_MAX} leases wait for the lock already: try again later`
    return null
  }

  /** Carries out a request that {@link refusalFor} allows. */
  request({ lock: name, lease, permits, value }: LockRequest, now: Moment): LockAnswer {
    const of = this.living.get(lease)
    if (of === undefined) throw new RangeError(leaseEnded(lease))
    const before = this.locks.get(name) ?? NOBODY
    const after = requested(before, { lease, value, permits }, now)
    this.setLock(name, before, after)
    const place = of.locks.findIndex((other) => other > name)
    this.setLocksOf(lease, of, of.locks.toSpliced(place < 0 ? of.locks.length : place, 0, name))
    this.usedBytes += placeBytes(name, value)
    const isHolder = after.holders.at(-1)?.lease === lease
    return isHolder ? { token: now.number } : { token: null, waiting: after.waiting.length }
  }

  /** @returns false if the lease neither held the lock nor waited for it */
  release(name: string, lease: number, now: Moment): boolean {
    const of = this.living.get(lease)
    if (of === undefined || !of.locks.includes(name)) return false
    this.leave(name, lease, now)
    this.setLocksOf(lease, of, of.locks.toSpliced(of.locks.indexOf(name), 1))
    return true
  }

  private leave(name: string, lease: number, now: Moment): void {
    const before = this.locks.get(name) ?? NOBODY
    const isOf = (place: Waiter) => place.lease === lease
    const place = before.holders.find(isOf) ?? before.waiting.find(isOf)
    if (place === undefined) return
    const bytes = placeBytes(name, place.value)
    this.usedBytes -= bytes
    this.replacedBytes += bytes
    this.setLock(name, before, released(before, lease, now))
  }

  /** Grants locks that are free, each once. @param work how much may be done, as in {@link costOf} @returns the rest */
  grantFree(work: number, now: Moment): number {
    let left = work
    for (let name = this.free.minKey(); name !== undefined && left > 0; name = this.free.nextHigherKey(name)) {
      const before = this.locks.get(name) ?? NOBODY
      this.setLock(name, before, granted(before, now))
      left -= this.costOfLock(name)
    }
    return left
  }

  private setLocksOf(lease: number, before: Lease, locks: readonly string[]): void {
    this.replacedBytes += LEASE_BYTES + REFERENCE_BYTES * before.locks.length
    this.living.set(lease, { ttl: before.ttl, locks: locks.length === 0 ? NO_LOCKS : locks })
  }

  private setLock(name: string, before: Lock, after: Lock): void {
    this.replacedBytes += PLACE_BYTES + REFERENCE_BYTES * (before.holders.length + before.waiting.length)
    if (after.holders.length + after.waiting.length === 0) this.locks.delete(name)
    else this.locks.set(name, after)
    if (canGrant(after)) this.free.set(name, undefined)
    else if (this.free.size > 0) this.free.delete(name)
    if (after.holders !== before.holders) this.changed.add(name)
  }

  /** Whether somebody holds the lock with this token. */
  isHeld(name: string, token: number): boolean {
    return this.holdersOf(name).some((holder) => holder.token === token)
  }

  holdersOf(name: string): readonly LockHolder[] {
    return this.locks.get(name)?.holders ?? []
  }

  /** The names of the locks whose holders have changed since the last call. */
  takeChanged(): Iterable<string> {
    const { changed } = this
    if (changed.size > 0) this.changed = new Set()
    return changed
  }

  stateOf(name: string, time: number): LockState {
    const lock = this.locks.get(name)
    if (lock === undefined) return { time, permits: null, holders: [], waiting: [] }
    return {
      time,
      permits: permitsOf(lock),
      holders: lock.holders.map(({ lease, token, value, since }) => ({ lease, token, value, since })),
      waiting: lock.waiting.slice(0, WAITING_SHOWN_MAX).map(({ lease, value }) => ({ lease, value })),
    }
  }

  /** What the answer to a renewal says of a lease; null if it has ended. */
  renewed(lease: number): RenewedLease | null {
    const of = this.living.get(lease)
    if (of === undefined) return null
    const held = of.locks.flatMap((lock) =>
      this.holdersOf(lock).flatMap((holder) => (holder.lease === lease ? [{ lock, token: holder.token }] : [])),
    )
    return { lease, locks: held }
  }

  copy(): Leases {
    const copy = new Leases()
    copy.living = this.living.copy()
    copy.ended = this.ended.copy()
    copy.owned = this.owned.copy()
    copy.locks = this.locks.copy()
    copy.free = this.free.copy()
    copy.usedBytes = this.usedBytes
    return copy
  }

  /**
   * For a snapshot: `[lease,ttl]` for each lease, then `[null,lock,lease,permits,value]` for each that holds a lock or
   * waits for it, with the token and the time of the grant for a holder. The entries say which keys belong to a lease.
   */
  *lines(): Generator<readonly unknown[], undefined> {
    for (const [lease, { ttl }] of this.living.entries()) yield [lease, ttl]
    for (const [name, { holders, waiting }] of this.locks.entries()) {
      for (const { lease, permits, value, token, since } of holders)
        yield [null, name, lease, permits, value, token, since]
      for (const { lease, permits, value } of waiting) yield [null, name, lease, permits, value]
    }
  }

  /**
   * Reads back one of the {@link lines}, in their order. The keys follow with {@link own}.
   * @returns false if the line is malformed
   */
  read([first, name, lease, permits, value, token, since]: readonly unknown[]): boolean {
    if (isVersion(first) && isVersion(name)) {
      this.grant(first, name)
      return true
    }
    const of = isVersion(lease) ? this.living.get(lease) : undefined
    if (first !== null || !isKey(name) || !isVersion(lease) || of === undefined) return false
    if (!isVersion(permits) || !isValue(value) || name <= (of.locks.at(-1) ?? '')) return false
    const before = this.locks.get(name) ?? NOBODY
    let { holders, waiting } = before
    if (token === undefined) waiting = appended(waiting, { lease, value, permits })
    else if (isVersion(token) && isWhole(since)) holders = appended(holders, { lease, value, permits, token, since })
    else return false
    this.setLock(name, before, { holders, waiting })
    this.changed.clear()
    this.setLocksOf(lease, of, appended(of.locks, name))
    this.usedBytes += placeBytes(name, value)
    return true
  }
}

/**
 * For lists that are being read, which no copy has yet. A short one is replaced, since a list that grows in place takes
 * room for 16 more.
 */
function appended<T>(list: readonly T[], item: T): readonly T[] {
  if (list.length < 16) return list.concat([item])
  const own = list as T[]
  own.push(item)
  return own
}

const NO_LOCKS: readonly string[] = []
const NOBODY: Lock = { holders: [], waiting: [] }

/** The memory that a place in a lock takes. The lease and the lock itself have the name too. */
export const placeBytes = (name: string, value: string): number => PLACE_BYTES + memoryOf(name) + memoryOf(value)
