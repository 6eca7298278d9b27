import { isOwner } from '../executor/owner.js'
import { LOCK_MODES_LEVEL } from '../feature-level.js'
import { invariant } from '../invariant.js'
import { KEY_BYTES_MAX, LOCKS_OF_LEASE_MAX, PERMITS_MAX, WAITING_MAX } from '../limits.js'
import { isKey, isValue, isVersion, isWhole, type Reason } from '../operations/fields.js'
import {
  type AnyLockRequest,
  type FreeLock,
  type LockAnswer,
  type LockState,
  leaseEnded,
  type RenewedLease,
} from '../operations/lease-operations.js'
import type { LockEntry, LockRange } from '../operations/lock-list.js'
import type { LockQuestion } from '../operations/questions.js'
import { compare, memoryOf } from './entries.js'
import { keyOf, sortKeyOf } from './key-order.js'
import {
  appended,
  type LockHolder,
  Locks,
  type Moment,
  placeBytes,
  REFERENCE_BYTES,
  withItem,
  withoutItem,
} from './locks.js'
import { Tree } from './tree.js'
import type { Place } from './waiter-index.js'

/** What V8 needs for a lease, measured with bench/scenarios/state-memory.js. */
export const LEASE_BYTES = 100

interface Lease {
  readonly ttl: number
  /** The entry of the rights that began it; null for the shared secret. */
  readonly owner: string | null
  /** The names of the locks that it holds or waits for, sorted. */
  locks: readonly string[]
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
 * Everything is in trees, whose values never change once a copy may have them. So a copy takes the same short time
 * whatever there is.
 */
export class Leases {
  private living = new Tree<number, Lease>(byNumber)
  /** Some of the living leases that no copy has, since they were replaced after the last one. They change in place. */
  private readonly unshared = new Map<number, Lease>()
  /** The leases that have ended and still have keys. */
  private ended = new Tree<number, undefined>(byNumber)
  private owned = new Tree<Owned, undefined>(byLease)
  /** The living leases from which a lock was taken away; see {@link renewed}. */
  private deprived = new Tree<number, undefined>(byNumber)
  private locks = new Locks()
  /** The memory of the leases alone. */
  private usedBytes = 0
  /** The memory of all leases and lists that were ever replaced or removed, whether or not a copy had them. */
  private droppedBytes = 0

  /** The memory that leases and locks take, about. A key takes no more because it belongs to a lease. */
  get bytes(): number {
    return this.usedBytes + this.locks.bytes
  }

  /** How many leases have not ended. */
  get size(): number {
    return this.living.size
  }

  get lockCount(): Locks['count'] {
    return this.locks.count
  }

  /** A running total of the memory that was replaced. Copies retain no more than it has grown since they were taken. */
  get replacedBytes(): number {
    const { living, ended, owned, deprived, locks } = this
    const ofTrees = living.replacedBytes + ended.replacedBytes + owned.replacedBytes + deprived.replacedBytes
    return this.droppedBytes + ofTrees + locks.replacedBytes
  }

  /** Whether ended leases still have keys, or locks could be granted: {@link KeyValueLaw.expire} goes on with both. */
  get isUnfinished(): boolean {
    return this.ended.size > 0 || this.locks.isAnyFree
  }

  has(lease: number): boolean {
    return this.living.has(lease)
  }

  /** Null for a lease of the shared secret, and undefined for one that has ended. */
  ownerOf(lease: number): string | null | undefined {
    return this.living.get(lease)?.owner
  }

  /** All that live, from this number on, in the order of their numbers. */
  *from(number: number): Generator<{ readonly lease: number; readonly ttl: number }, undefined> {
    // The president asks in each turn, and mostly there is none.
    if (number > (this.living.maxKey() ?? 0)) return
    for (const [lease, { ttl }] of this.living.entries(number)) yield { lease, ttl }
  }

  /** @param lease higher than all before */
  grant(lease: number, ttl: number, owner: string | null = null): void {
    this.living.set(lease, { ttl, owner, locks: NO_LOCKS })
    this.usedBytes += leaseBytes(owner)
  }

  /** Ends a lease: it leaves all locks and queues at once. Its keys must be deleted after that. */
  end(lease: number, now: Moment): void {
    for (const name of this.living.get(lease)?.locks ?? []) this.locks.leave(name, lease, now)
    const bytes = leaseBytes(this.ownerOf(lease) ?? null)
    if (!this.living.delete(lease)) return
    this.unshared.delete(lease)
    if (this.deprived.size > 0) this.deprived.delete(lease)
    this.usedBytes -= bytes
    this.droppedBytes += bytes
    if (this.hasKeys(lease)) this.ended.set(lease, undefined)
    invariant(this.usedBytes >= LEASE_BYTES * this.size, 'the memory of each lease is counted')
    invariant(this.size > 0 || this.bytes === 0, 'no leases and locks take memory after the last lease has ended')
  }

  /** About how long {@link end} takes, compared with the deletion of a key. */
  costOf(lease: number): number {
    const locks = this.living.get(lease)?.locks ?? []
    return locks.reduce((cost, name) => cost + this.locks.costOf(name), 1)
  }

  /** A lease that has ended, and of which there are still keys; the one that is the oldest. */
  get oldestEnded(): number | undefined {
    return this.ended.minKey()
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

  /** Whether each of its keys, and each lock that it holds or waits for, begins with one of the prefixes. */
  isWithin(lease: number, prefixes: readonly string[]): boolean {
    const prefixOf = (name: string) => prefixes.find((prefix) => name.startsWith(prefix))
    if (this.living.get(lease)?.locks.some((name) => prefixOf(name) === undefined)) return false
    // A lease may have a million keys, so this looks at only one for each prefix.
    for (let sortKey = ''; ; ) {
      const [next] = this.owned.keys({ lease, sortKey })
      if (next?.lease !== lease) return true
      const prefix = prefixOf(keyOf(next.sortKey))
      if (prefix === undefined) return false
      sortKey = sortKeyOf(prefix) + AFTER_ALL_KEYS
    }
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

  /** @param memory says why leases and locks may not take so many bytes more */
  request(request: AnyLockRequest, now: Moment, memory: (moreBytes: number) => Reason | null): LockAnswer | Reason {
    const of = this.leaseOf(request.lease)
    if (of === undefined) return leaseEnded(request.lease)
    const at = placeAmong(of.locks, request.lock)
    const isNew = of.locks[at] !== request.lock
    const answer =
      this.answerAtOnce(request, isNew) ??
      this.refusalFor(request, of, isNew) ??
      memory(placeBytes(request.lock, request.value))
    if (answer !== null) return answer
    const { locks } = this
    const { lock: name, lease } = request
    if (request.op !== 'steal') locks.enter(name, placeFor(request), now)
    else
      for (const holder of locks.seize(name, placeFor(request), now))
        if (holder.lease !== lease) this.deprive(holder.lease, name)
    if (isNew) this.setLocksOf(lease, of, withItem(of.locks, at, name))
    const isHolder = locks.holdersOf(name).at(-1)?.lease === lease
    return isHolder ? { token: now.number } : { token: null, waiting: locks.waitingFor(name) }
  }

  /**
   * The answer to a repeated request, and to one that neither gets the lock nor may wait. Null for all others.
   * @param isNew the lease has no place in the lock yet
   */
  private answerAtOnce(request: AnyLockRequest, isNew: boolean): LockAnswer | Reason | null {
    const { locks } = this
    const { lock, lease } = request
    const had = isNew ? undefined : locks.placeOf(lock, lease)
    const held = had && locks.holderOf(lock, lease)
    // A steal is a repetition only if the lease holds the lock alone. One of several holders must still evict the
    // others.
    if (request.op === 'steal') return held?.permits === 1 ? { token: held.token } : null
    if (had === undefined) return request.wait || locks.isFreeFor(lock, placeFor(request)) ? null : { token: null }
    // If a reader asked again as a writer and got its old token, it would write while others read.
    if (had.shared !== (request.op === 'share'))
      return `lease ${lease} holds the lock or waits for it in another mode: use another lease`
    return held === undefined ? { token: null, waiting: locks.positionOf(lock, lease) } : { token: held.token }
  }

  /** Why there is no room for a request that {@link answerAtOnce} does not answer. */
  private refusalFor({ op, lock, lease }: AnyLockRequest, of: Lease, isNew: boolean): Reason | null {
    if (isNew && of.locks.length >= LOCKS_OF_LEASE_MAX)
      return `lease ${lease} holds or waits for ${LOCKS_OF_LEASE_MAX} locks already: use another lease`
    if (op !== 'steal' && this.locks.waitingFor(lock) >= WAITING_MAX)
      return `${WAITING_MAX} leases wait for the lock already: try again later`
    return null
  }

  /** @returns false if the lease neither held the lock nor waited for it */
  release(name: string, lease: number, now: Moment): boolean {
    if (!this.dropLockOf(lease, name)) return false
    this.locks.leave(name, lease, now)
    return true
  }

  /** Takes a lock from one holder. @returns false if the lease does not hold it with this token */
  free({ lock: name, lease, token }: FreeLock, now: Moment): boolean {
    if (this.locks.holderOf(name, lease)?.token !== token) return false
    this.deprive(lease, name)
    this.locks.leave(name, lease, now)
    return true
  }

  private deprive(lease: number, name: string): void {
    this.dropLockOf(lease, name)
    this.deprived.set(lease, undefined)
  }

  /** @returns whether the lock was among those of the lease */
  private dropLockOf(lease: number, name: string): boolean {
    const of = this.leaseOf(lease)
    if (of === undefined) return false
    const at = placeAmong(of.locks, name)
    if (of.locks[at] !== name) return false
    this.setLocksOf(lease, of, withoutItem(of.locks, at))
    return true
  }

  /** Grants locks that are free, each once. @param work how much may be done, as in {@link costOf} @returns the rest */
  grantFree(work: number, now: Moment): number {
    return this.locks.grantFree(work, now)
  }

  private leaseOf(lease: number): Lease | undefined {
    return this.unshared.get(lease) ?? this.living.get(lease)
  }

  private setLocksOf(lease: number, before: Lease, locks: readonly string[]): void {
    this.droppedBytes += LEASE_BYTES + REFERENCE_BYTES * before.locks.length
    const own = this.unshared.get(lease)
    if (own !== undefined) {
      own.locks = locks
      return
    }
    const after = { ttl: before.ttl, owner: before.owner, locks }
    this.living.set(lease, after)
    if (this.unshared.size >= UNSHARED_MAX) this.unshared.clear()
    this.unshared.set(lease, after)
  }

  /** Whether somebody holds the lock with this token. */
  hasPlace(name: string, lease: number): boolean {
    return this.locks.placeOf(name, lease) !== undefined
  }

  isHeld(name: string, token: number): boolean {
    return this.holdersOf(name).some((holder) => holder.token === token)
  }

  holdersOf(name: string): readonly LockHolder[] {
    return this.locks.holdersOf(name)
  }

  /** From now on the names of the locks whose holders change are added to this set. Null ends that. */
  noteChangesIn(names: Set<string> | null): void {
    this.locks.changed = names
  }

  /** @param level the feature level */
  stateOf({ lock, lease }: LockQuestion, time: number, level: number): LockState {
    const state = this.locks.stateOf(lock, time, lease)
    return level < LOCK_MODES_LEVEL ? state : Object.assign(state, { waitingCount: this.locks.waitingFor(lock) })
  }

  locksIn(range: LockRange, time: number): Iterable<LockEntry> {
    return this.locks.entriesIn(range, time)
  }

  /**
   * What the answer to a renewal says of a lease; null if it has ended.
   *
   * A waiter may be granted a lock and lose it again before it hears of either. A client that does not ask for its
   * queues would then wait for ever. So it is told that the lease has ended, although its other locks stay until then.
   */
  renewed(lease: number, withQueues = false): RenewedLease | null {
    const of = this.living.get(lease)
    if (of === undefined || (!withQueues && this.deprived.has(lease))) return null
    const locks: RenewedLease['locks'][number][] = []
    const queues: string[] = []
    for (const lock of of.locks) {
      const holder = this.locks.holderOf(lock, lease)
      if (holder === undefined) queues.push(lock)
      else locks.push({ lock, token: holder.token })
    }
    return withQueues ? { lease, locks, queues } : { lease, locks }
  }

  copy(): Leases {
    this.unshared.clear()
    const copy = new Leases()
    copy.living = this.living.copy()
    copy.ended = this.ended.copy()
    copy.owned = this.owned.copy()
    copy.locks = this.locks.copy()
    copy.deprived = this.deprived.copy()
    copy.usedBytes = this.usedBytes
    return copy
  }

  /**
   * For a snapshot: `[lease,ttl]` for each lease, and `[null,null,lease]` for each from which a lock was taken away.
   * Then `[null,lock,lease,permits,value]` for each that holds a lock or waits for it, with the token and the time of
   * the grant for a holder; a reader has "shared" for its permits. The entries say which keys belong to a lease.
   * A lease that has an owner has its name as a third value.
   */
  *lines(): Generator<readonly unknown[], undefined> {
    for (const [lease, { ttl, owner }] of this.living.entries())
      yield owner === null ? [lease, ttl] : [lease, ttl, owner]
    for (const lease of this.deprived.keys()) yield [null, null, lease]
    for (const [name, place] of this.locks.places()) {
      const line = [null, name, place.lease, place.shared ? SHARED : place.permits, place.value]
      yield 'token' in place ? [...line, place.token, place.since] : line
    }
  }

  /**
   * Reads back one of the {@link lines}, in their order. The keys follow with {@link own}.
   * @returns false if the line is malformed
   */
  read([first, name, lease, mode, value, token, since]: readonly unknown[]): boolean {
    if (isVersion(first) && isVersion(name)) {
      this.grant(first, name, isOwner(lease) ? lease : null)
      return lease === undefined || isOwner(lease)
    }
    const of = isVersion(lease) ? this.living.get(lease) : undefined
    if (first !== null || !isVersion(lease) || of === undefined) return false
    if (name === null) return this.deprived.set(lease, undefined)
    const shared = mode === SHARED
    const permits = shared ? PERMITS_MAX : mode
    if (!isKey(name) || !isVersion(permits) || !isValue(value) || name <= (of.locks.at(-1) ?? '')) return false
    if (token === undefined) this.locks.restore(name, { lease, value, permits, shared })
    else if (isVersion(token) && isWhole(since))
      this.locks.restore(name, { lease, value, permits, shared, token, since })
    else return false
    this.setLocksOf(lease, of, appended(of.locks, name))
    return true
  }
}

function placeFor(request: AnyLockRequest): Place {
  const { op, lease, value } = request
  const permits = request.op === 'lock' ? request.permits : op === 'share' ? PERMITS_MAX : 1
  return { lease, value, permits, shared: op === 'share' }
}

/** Where a name is in a sorted list, or would be. */
function placeAmong(names: readonly string[], name: string): number {
  let from = 0
  for (let to = names.length; from < to; ) {
    const middle = (from + to) >> 1
    if ((names[middle] ?? '') < name) from = middle + 1
    else to = middle
  }
  return from
}

/** The memory of this table is not counted, so it stays small. */
const UNSHARED_MAX = 256
const SHARED = 'shared'
const AFTER_ALL_KEYS = '\uffff'.repeat(KEY_BYTES_MAX + 1)
const NO_LOCKS: readonly string[] = []

/** The memory that a lease takes. The name of its owner is a text of its own, which has a head of 24 bytes. */
export const leaseBytes = (owner: string | null): number => LEASE_BYTES + (owner === null ? 0 : 24 + memoryOf(owner))
