import { drawable } from '../drawn-limits.ts'
import { isOwner } from '../executor/owner.ts'
import { LOCK_MODES_LEVEL } from '../feature-level.ts'
import { invariant } from '../invariant.ts'
import { KEY_BYTES_MAX, LOCKS_OF_LEASE_MAX, PERMITS_MAX, WAITING_MAX } from '../limits.ts'
import { isKey, isValue, isVersion, isWhole, type Reason } from '../operations/fields.ts'
import {
  type AnyLockRequest,
  type FreeLock,
  type FreeToken,
  type FreeTokenAnswer,
  type LockAnswer,
  type LockRequest,
  type LockState,
  leaseEnded,
  type RenewedLease,
  type ShareRequest,
} from '../operations/lease-operations.ts'
import type { LockEntry, LockRange } from '../operations/lock-list.ts'
import type { LockQuestion } from '../operations/questions.ts'
import { compare } from '../sorted.ts'
import { memoryOf } from './entries.ts'
import { keyOf, sortKeyOf } from './key-order.ts'
import {
  appended,
  type LockHolder,
  type LockQuotas,
  Locks,
  type Moment,
  placeBytes,
  REFERENCE_BYTES,
  withItem,
  withoutItem,
} from './locks.ts'
import { Tree } from './tree.ts'
import type { Place } from './waiter-index.ts'

/** V8's memory per lease, measured with bench/scenarios/state-memory.js. */
export const LEASE_BYTES = 100

/** V8's memory for a lease's handle, which is in two trees. */
const HANDLE_BYTES = 80

interface Lease {
  readonly ttl: number
  /** The account or rights-file entry that created the lease; null for the main secret or a removed account. */
  readonly owner: string | null
  /** The sorted names of the locks that the lease holds or waits for. */
  locks: readonly string[]
}

/** A key that is deleted when its lease ends. */
interface Owned {
  readonly lease: number
  readonly sortKey: string
}

const byNumber = (a: number, b: number): number => a - b
const byLease = (a: Owned, b: Owned): number => a.lease - b.lease || compare(a.sortKey, b.sortKey)

/**
 * The leases, with their locks and keys.
 *
 * Everything is stored in copy-on-write trees, whose values are never mutated once a copy may share them. So copying
 * takes constant time.
 */
export class Leases {
  private living = new Tree<number, Lease>(byNumber)
  /**
   * A cache of live leases whose objects were created after the last `copy()`. No copy shares these objects, so they
   * can be mutated in place.
   */
  private readonly unshared = new Map<number, Lease>()
  /** The leases that have ended and still have keys. */
  private ended = new Tree<number, undefined>(byNumber)
  private owned = new Tree<Owned, undefined>(byLease)
  /** The live leases that lost a lock to `steal` or `free`; see {@link renewed}. */
  private deprived = new Tree<number, undefined>(byNumber)
  /** The handles of the live leases that have one (see `Acquire`), by lease, and those leases by handle. */
  private handles = new Tree<number, number>(byNumber)
  private byHandle = new Tree<number, number>(byNumber)
  private locks: Locks
  /** The memory of the leases, excluding their locks. */
  private usedBytes = 0
  /** The total memory of the leases and lock lists ever replaced or removed, whether or not a copy shared them. */
  private droppedBytes = 0
  /** The memory of each owner's leases, excluding their locks. */
  private bytesByOwner = new Map<string, number>()

  constructor(quotas: LockQuotas) {
    this.locks = new Locks(quotas)
  }

  /** The estimated memory of leases and locks. Attaching a key to a lease is not charged. */
  get bytes(): number {
    return this.usedBytes + HANDLE_BYTES * this.handles.size + this.locks.bytes
  }

  /** How many leases have not ended. */
  get size(): number {
    return this.living.size
  }

  get lockCount(): Locks['count'] {
    return this.locks.count
  }

  /**
   * A running total of replaced memory. A copy keeps replaced data alive, so the growth of this total since a `copy()`
   * bounds that copy's memory cost.
   */
  get replacedBytes(): number {
    const { living, ended, owned, deprived, locks } = this
    const ofTrees = living.replacedBytes + ended.replacedBytes + owned.replacedBytes + deprived.replacedBytes
    const ofHandles = this.handles.replacedBytes + this.byHandle.replacedBytes
    return this.droppedBytes + ofTrees + ofHandles + locks.replacedBytes
  }

  /**
   * Whether cleanup is pending: ended leases still have keys, or free locks have waiters. {@link KeyValueLaw.expire}
   * finishes both.
   */
  get isUnfinished(): boolean {
    return this.ended.size > 0 || this.locks.isAnyFree
  }

  has(lease: number): boolean {
    return this.living.has(lease)
  }

  /**
   * Returns the account that owns a lease: null for the parliament's main secret, and undefined if the lease has ended.
   */
  ownerOf(lease: number): string | null | undefined {
    return this.living.get(lease)?.owner
  }

  /** Yields the live leases with an id of at least `number`, in ascending order. */
  *from(number: number): Generator<{ readonly lease: number; readonly ttl: number }, undefined> {
    // Fast path: the president calls this in every event loop iteration, and there usually is no new lease.
    if (number > (this.living.maxKey() ?? 0)) return
    for (const [lease, { ttl }] of this.living.entries(number)) yield { lease, ttl }
  }

  /** Creates a lease. Its id `lease` must be higher than all earlier ones. */
  grant(lease: number, ttl: number, owner: string | null = null, handle?: number): void {
    this.living.set(lease, { ttl, owner, locks: NO_LOCKS })
    this.count(owner, 1)
    if (handle === undefined) return
    this.handles.set(lease, handle)
    this.byHandle.set(handle, lease)
  }

  /** Returns the live lease with this handle, if there is one. */
  withHandle(handle: number): number | undefined {
    return this.byHandle.get(handle)
  }

  /** The memory of an owner's leases, excluding their locks. */
  bytesOf(owner: string): number {
    return this.bytesByOwner.get(owner) ?? 0
  }

  private count(owner: string | null, sign: 1 | -1): void {
    const moreBytes = sign * leaseBytes(owner)
    this.usedBytes += moreBytes
    if (owner === null) return
    const bytes = this.bytesOf(owner) + moreBytes
    if (bytes === 0) this.bytesByOwner.delete(owner)
    else this.bytesByOwner.set(owner, bytes)
  }

  /**
   * Leaves all leases of `owner` without an owner, so that no account can renew or end them. They then expire. Ending
   * them now would free locks whose holders still rely on the TTL.
   */
  orphan(owner: string): void {
    if (!this.bytesByOwner.has(owner)) return
    const own: [number, Lease][] = []
    this.living.forEachPair((id, lease) => void (lease.owner === owner && own.push([id, lease])))
    for (const [id, { ttl, locks }] of own) {
      this.living.set(id, { ttl, owner: null, locks })
      this.unshared.delete(id)
      this.count(owner, -1)
      this.count(null, 1)
      this.droppedBytes += leaseBytes(owner)
    }
  }

  /** Ends a lease, and removes it from all locks and queues. The caller must delete its keys afterwards. */
  end(lease: number, now: Moment): void {
    for (const name of this.living.get(lease)?.locks ?? []) this.locks.leave(name, lease, now)
    const owner = this.ownerOf(lease) ?? null
    if (!this.living.delete(lease)) return
    this.unshared.delete(lease)
    if (this.deprived.size > 0) this.deprived.delete(lease)
    const handle = this.handles.get(lease)
    if (handle !== undefined) {
      this.handles.delete(lease)
      this.byHandle.delete(handle)
    }
    this.count(owner, -1)
    this.droppedBytes += leaseBytes(owner)
    if (this.hasKeys(lease)) this.ended.set(lease, undefined)
    invariant(this.usedBytes >= LEASE_BYTES * this.size, 'the memory of each lease is counted')
    invariant(this.size > 0 || this.bytes === 0, 'no leases and locks take memory after the last lease has ended')
  }

  /** Estimates the cost of {@link end}, in units of one key deletion. */
  costOf(lease: number): number {
    const locks = this.living.get(lease)?.locks ?? []
    return locks.reduce((cost, name) => cost + this.locks.costOf(name), 1)
  }

  /** The oldest lease that has ended but still has keys. */
  get oldestEnded(): number | undefined {
    return this.ended.minKey()
  }

  /** Returns up to `max` of a lease's keys. */
  keysOf(lease: number, max: number): string[] {
    const keys: string[] = []
    for (const owned of this.owned.keys({ lease, sortKey: '' })) {
      if (owned.lease !== lease || keys.length >= max) break
      keys.push(keyOf(owned.sortKey))
    }
    return keys
  }

  /** Whether all of a lease's keys, and all locks that it holds or waits for, begin with one of the prefixes. */
  isWithin(lease: number, prefixes: readonly string[]): boolean {
    const prefixOf = (name: string) => prefixes.find((prefix) => name.startsWith(prefix))
    if (this.living.get(lease)?.locks.some((name) => prefixOf(name) === undefined)) return false
    // A lease may have a million keys, so check one key per prefix and skip the rest of that prefix.
    for (let sortKey = ''; ;) {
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
   * Attaches a key to a lease. The lease may already have ended, when a snapshot is loaded or a refused transaction is
   * rolled back.
   */
  own(lease: number, sortKey: string): void {
    this.owned.set({ lease, sortKey }, undefined)
    if (!this.has(lease)) this.ended.set(lease, undefined)
  }

  disown(lease: number, sortKey: string): void {
    this.owned.delete({ lease, sortKey })
    if (this.ended.size > 0 && this.ended.has(lease) && !this.hasKeys(lease)) this.ended.delete(lease)
  }

  /**
   * Handles a `lock`, `share` or `steal` request. @param memory returns a refusal if `moreBytes` would exceed the limit
   */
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
   * Answers a lock request that changes nothing: either it is a repeat, or the lock is busy and the request will not
   * wait. Returns null for all others.
   * @param isNew whether the lease neither holds the lock nor waits for it yet
   */
  private answerAtOnce(request: AnyLockRequest, isNew: boolean): LockAnswer | Reason | null {
    const { locks } = this
    const { lock, lease } = request
    const had = isNew ? undefined : locks.placeOf(lock, lease)
    const held = had && locks.holderOf(lock, lease)
    // A steal counts as repeated only if the lease holds the lock exclusively. Otherwise it must evict the other
    // holders.
    if (request.op === 'steal') return held?.permits === 1 ? { token: held.token } : null
    if (had === undefined) return this.isFailedTry(request) ? { token: null } : null
    // A lease may not switch between shared and exclusive. Treated as a repeat, a reader's request to write would
    // succeed while others still read.
    if (had.shared !== (request.op === 'share'))
      return `lease ${lease} holds the lock or waits for it in another mode: use another lease`
    return held === undefined ? { token: null, waiting: locks.positionOf(lock, lease) } : { token: held.token }
  }

  /** Whether a lease without a place at the lock would have to wait, and the request does not want that. */
  isFailedTry(request: LockRequest | ShareRequest): boolean {
    return !request.wait && !this.locks.isFreeFor(request.lock, placeFor(request))
  }

  /** Returns a refusal if the request would exceed the limit on locks per lease, or on waiters per lock. */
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

  /** Takes a lock from one holder. Returns false if the lease does not hold it with this token. */
  free({ lock: name, lease, token }: FreeLock, now: Moment): boolean {
    if (this.locks.holderOf(name, lease)?.token !== token) return false
    this.deprive(lease, name)
    this.locks.leave(name, lease, now)
    return true
  }

  /** Takes a lock from those that hold it with this token. Several readers lose it only with `all`. */
  freeToken({ lock, token, all }: FreeToken, now: Moment): FreeTokenAnswer {
    const holders = this.locks.holdersOf(lock).filter((holder) => holder.token === token)
    const freed = holders.length === 1 || (all && holders.length > 0)
    if (freed) for (const { lease } of holders) this.free({ op: 'free', lock, lease, token }, now)
    return { freed, holders: holders.length }
  }

  private deprive(lease: number, name: string): void {
    this.dropLockOf(lease, name)
    this.deprived.set(lease, undefined)
  }

  /** Removes a lock from the lease's list, and returns whether it was there. */
  private dropLockOf(lease: number, name: string): boolean {
    const of = this.leaseOf(lease)
    if (of === undefined) return false
    const at = placeAmong(of.locks, name)
    if (of.locks[at] !== name) return false
    this.setLocksOf(lease, of, withoutItem(of.locks, at))
    return true
  }

  /**
   * Grants free locks to their waiters, within the budget `work`, counted in key deletions. Returns the remaining
   * budget.
   */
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

  /** Whether the lease holds the lock or waits for it. */
  hasPlace(name: string, lease: number): boolean {
    return this.locks.placeOf(name, lease) !== undefined
  }

  /** Whether some lease holds the lock with this token. */
  isHeld(name: string, token: number): boolean {
    return this.holdersOf(name).some((holder) => holder.token === token)
  }

  holdersOf(name: string): readonly LockHolder[] {
    return this.locks.holdersOf(name)
  }

  /** Starts collecting in `names` the locks whose holders change. Null stops the collection. */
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

  /** Adds up the memory of the locks with a prefix. This scans them. */
  lockBytesWith(prefix: string): number {
    let bytes = 0
    for (const [name, , , value] of this.locksIn({ prefix }, 0)) bytes += placeBytes(name, value)
    return bytes
  }

  /**
   * Returns a lease's entry in the answer to a renewal; null if the lease has ended.
   *
   * A waiter may be granted a lock and have it stolen before its client hears of either. With `withQueues`, the client
   * sees that it is no longer queued. Without, it would wait forever. So such a client is told that a lease that lost a
   * lock has ended. The lease keeps its other locks until it really ends.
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

  copy(quotas: LockQuotas): Leases {
    this.unshared.clear()
    const copy = new Leases(quotas)
    copy.living = this.living.copy()
    copy.ended = this.ended.copy()
    copy.owned = this.owned.copy()
    copy.locks = this.locks.copy(quotas)
    copy.deprived = this.deprived.copy()
    copy.handles = this.handles.copy()
    copy.byHandle = this.byHandle.copy()
    copy.usedBytes = this.usedBytes
    copy.bytesByOwner = new Map(this.bytesByOwner)
    return copy
  }

  /**
   * Yields the snapshot lines of leases and locks:
   *
   * - `[lease,ttl]` for each lease, with its owner as a third value and its handle as a fourth, if it has them
   * - `[null,null,lease]` for each lease that lost a lock to `steal` or `free`
   * - `[null,lock,lease,permits,value]` for each holder or waiter. A holder adds its token and grant time, and a reader
   *   has "shared" as its permits
   *
   * A key's own line names its lease.
   */
  *lines(): Generator<readonly unknown[], undefined> {
    for (const [lease, { ttl, owner }] of this.living.entries()) {
      const handle = this.handles.get(lease)
      yield handle !== undefined ? [lease, ttl, owner, handle] : owner === null ? [lease, ttl] : [lease, ttl, owner]
    }
    for (const lease of this.deprived.keys()) yield [null, null, lease]
    for (const [name, place] of this.locks.places()) {
      const line = [null, name, place.lease, place.shared ? SHARED : place.permits, place.value]
      yield 'token' in place ? [...line, place.token, place.since] : line
    }
  }

  /**
   * Restores one of the {@link lines}, which must come in order. Keys are attached afterwards with {@link own}.
   * @returns false if the line is malformed
   */
  read([first, name, lease, mode, value, token, since]: readonly unknown[]): boolean {
    if (isVersion(first) && isVersion(name)) {
      const handle = isVersion(mode) ? mode : undefined
      this.grant(first, name, isOwner(lease) ? lease : null, handle)
      return isOwner(lease) || lease === (handle === undefined ? undefined : null)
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

/** Returns the index at which `name` is or belongs in the sorted list. */
function placeAmong(names: readonly string[], name: string): number {
  let from = 0
  for (let to = names.length; from < to;) {
    const middle = (from + to) >> 1
    if ((names[middle] ?? '') < name) from = middle + 1
    else to = middle
  }
  return from
}

/** The size limit of the `unshared` cache. It is small because the cache's memory is not counted. */
let UNSHARED_MAX = 256
const SHARED = 'shared'
const AFTER_ALL_KEYS = '\uffff'.repeat(KEY_BYTES_MAX + 1)
const NO_LOCKS: readonly string[] = []

/** Estimates a lease's memory. Its owner's name is a separate string, with a 24-byte header. */
export const leaseBytes = (owner: string | null): number => LEASE_BYTES + (owner === null ? 0 : 24 + memoryOf(owner))

drawable((draw) => {
  UNSHARED_MAX = draw('UNSHARED_MAX', UNSHARED_MAX)
})
