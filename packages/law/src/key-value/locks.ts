import { drawable } from '../drawn-limits.ts'
import { invariant } from '../invariant.ts'
import { PERMITS_MAX } from '../limits.ts'
import { type Holder, type LockState, WAITING_SHOWN_MAX } from '../operations/lease-operations.ts'
import type { LockEntry, LockRange } from '../operations/lock-list.ts'
import { compare } from '../sorted.ts'
import { memoryOf } from './entries.ts'
import { Tree } from './tree.ts'
import { type Place, WaiterIndex } from './waiter-index.ts'

/**
 * V8's memory for a lock and its holder, excluding the characters of the name and value, measured with
 * bench/scenarios/state-memory.js. A waiter is charged the same, although it takes less.
 */
export const PLACE_BYTES = 650
/** The memory per array element. */
export const REFERENCE_BYTES = 8

/**
 * Estimates the memory of one holder or waiter of a lock. The name is counted once, since the lease and the lock share
 * that string.
 */
export const placeBytes = (name: string, value: string): number => PLACE_BYTES + memoryOf(name) + memoryOf(value)

/** A lock's state. It is immutable, so that copies of the law can share it. */
interface Lock {
  /** Sorted by token. Either all holders are readers, or none is. */
  readonly holders: readonly LockHolder[]
  /** The number of waiters. */
  readonly waiting: number
}

export interface LockHolder extends Place, Omit<Holder, 'shared'> {}

/** The number and time of the decree being applied. */
export interface Moment {
  readonly number: number
  /** The decree's timestamp on the parliament's own clock, in ms. */
  readonly time: number
}

/** Is told of each change of a lock's memory, which counts against the limits of its prefixes. */
export interface LockQuotas {
  countLock(name: string, moreBytes: number): void
}

const NOBODY: Lock = { holders: [], waiting: 0 }

/**
 * The most new locks that are kept unsorted, in `young`. Copying or listing must first move them into the sorted tree,
 * so this bounds that cost.
 */
let YOUNG_MAX = 256

/**
 * Tracks each lock's holders, and decides in which order readers and writers get it. `Leases` ensures that a lease
 * holds or waits for each lock at most once.
 */
export class Locks {
  private locks = new Tree<string, Lock>(compare)
  /** The newest locks, which are not in the tree yet. Most are released before anything needs them sorted. */
  private readonly young = new Map<string, Lock>()
  private queues = new WaiterIndex()
  /** The locks that could be granted to their first waiter; see {@link grant}. */
  private free = new Tree<string, undefined>(compare)
  private usedBytes = 0
  /** The total memory of the holders, waiters and lists ever replaced or removed, whether or not a copy shared them. */
  private droppedBytes = 0
  /** If not null, collects the names of the locks whose holders change. */
  changed: Set<string> | null = null
  private readonly quotas: LockQuotas

  constructor(quotas: LockQuotas) {
    this.quotas = quotas
  }

  get bytes(): number {
    return this.usedBytes
  }

  /**
   * A running total of replaced memory. A copy keeps replaced data alive, so the growth of this total since a `copy()`
   * bounds that copy's memory cost.
   */
  get replacedBytes(): number {
    return this.droppedBytes + this.locks.replacedBytes + this.queues.replacedBytes + this.free.replacedBytes
  }

  /** The number of locks that are held or waited for, and the total number of waiters. */
  get count(): { readonly locks: number; readonly waiters: number } {
    return { locks: this.locks.size + this.young.size, waiters: this.queues.size }
  }

  /** Whether some lock could be granted to a waiter; see {@link grantFree}. */
  get isAnyFree(): boolean {
    return this.free.size > 0
  }

  holdersOf(name: string): readonly LockHolder[] {
    return this.lockOf(name).holders
  }

  holderOf(name: string, lease: number): LockHolder | undefined {
    return this.holdersOf(name).find((holder) => holder.lease === lease)
  }

  placeOf(name: string, lease: number): Place | undefined {
    return this.queues.find(name, lease) ?? this.holderOf(name, lease)
  }

  waitingFor(name: string): number {
    return this.lockOf(name).waiting
  }

  /** Returns a lease's position in the queue, from 1. This scans the queue, but only a repeated request needs it. */
  positionOf(name: string, lease: number): number {
    let position = 0
    for (const waiter of this.queues.of(name)) {
      position += 1
      if (waiter.lease === lease) break
    }
    return position
  }

  /** Whether a request would get the lock without waiting. */
  isFreeFor(name: string, place: Place): boolean {
    const lock = this.lockOf(name)
    return lock.waiting === 0 && this.hasRoomFor(name, lock, place)
  }

  /** Estimates the cost of changing this lock, in units of one key deletion. Used to limit the work of one decree. */
  costOf(name: string): number {
    const { holders, waiting } = this.lockOf(name)
    return 1 + Math.floor((holders.length + waiting) / 250)
  }

  /** Grants the lock to a lease, or appends the lease to the queue. */
  enter(name: string, place: Place, now: Moment): void {
    const before = this.lockOf(name)
    const { holders, waiting } = before
    this.charge(name, placeBytes(name, place.value))
    if (waiting === 0 && this.hasRoomFor(name, before, place))
      return this.set(name, before, { holders: withItem(holders, holders.length, holding(place, now)), waiting })
    this.queues.add(name, place)
    this.set(name, before, this.grant(name, { holders, waiting: waiting + 1 }, now))
  }

  /** Removes a lease from the lock's holders or queue, and grants the lock to the next waiter if possible. */
  leave(name: string, lease: number, now: Moment): void {
    const before = this.lockOf(name)
    const { holders, waiting } = before
    const waiter = waiting === 0 ? undefined : this.queues.remove(name, lease)
    const at = holders.findIndex((holder) => holder.lease === lease)
    const place = waiter ?? holders[at]
    if (place === undefined) return
    this.forget(name, place)
    const after =
      waiter === undefined ? { holders: withoutItem(holders, at), waiting } : { holders, waiting: waiting - 1 }
    this.set(name, before, this.grant(name, after, now))
  }

  /** Makes a lease the only holder, ahead of all waiters. Returns the previous holders. */
  seize(name: string, place: Place, now: Moment): readonly LockHolder[] {
    const before = this.lockOf(name)
    const waiter = this.queues.remove(name, place.lease)
    if (waiter !== undefined) this.forget(name, waiter)
    for (const holder of before.holders) this.forget(name, holder)
    this.charge(name, placeBytes(name, place.value))
    this.set(name, before, { holders: [holding(place, now)], waiting: before.waiting - (waiter === undefined ? 0 : 1) })
    return before.holders
  }

  /**
   * Grants each free lock to its next waiter, within the budget `work`, counted in key deletions. Returns the remaining
   * budget.
   */
  grantFree(work: number, now: Moment): number {
    let left = work
    for (let name = this.free.minKey(); name !== undefined && left > 0; name = this.free.nextHigherKey(name)) {
      const before = this.lockOf(name)
      this.set(name, before, this.grant(name, before, now))
      left -= this.costOf(name)
    }
    return left
  }

  /**
   * Grants the lock to the first waiter, or to all readers at the head of the queue. Readers do not overtake a waiting
   * writer, which could otherwise starve.
   *
   * Each writer needs its own fencing token, which is the decree number. So one decree grants a lock to at most one
   * writer, even if it has room for several, as when several leases end together. Later decrees grant the rest, with
   * {@link grantFree}.
   */
  private grant(name: string, lock: Lock, now: Moment): Lock {
    const first = this.nextFor(name, lock)
    if (first === undefined || (!first.shared && lock.holders.at(-1)?.token === now.number)) return lock
    const granted: LockHolder[] = []
    for (let next: Place | undefined = first; next !== undefined;) {
      this.queues.remove(name, next.lease)
      granted.push(holding(next, now))
      next = first.shared && lock.holders.length + granted.length < PERMITS_MAX ? this.queues.first(name) : undefined
      if (next?.shared === false) break
    }
    return { holders: lock.holders.concat(granted), waiting: lock.waiting - granted.length }
  }

  /** Returns the first waiter, if the lock can be granted to it. */
  private nextFor(name: string, lock: Lock): Place | undefined {
    const first = lock.waiting === 0 ? undefined : this.queues.first(name)
    return first !== undefined && this.hasRoomFor(name, lock, first) ? first : undefined
  }

  private hasRoomFor(name: string, lock: Lock, { shared, permits }: Place): boolean {
    const { holders } = lock
    if (holders.length === 0) return true
    if (holders[0]?.shared !== shared || holders.length >= permits) return false
    return holders.length < this.permitsOf(name, lock)
  }

  /**
   * Returns how many leases may hold the lock at once: the smallest `permits` of its holders and waiters. While readers
   * hold it, this is always `PERMITS_MAX`.
   */
  private permitsOf(name: string, { holders, waiting }: Lock): number {
    if (holders[0]?.shared) return PERMITS_MAX
    let permits = waiting === 0 ? Number.POSITIVE_INFINITY : this.queues.leastPermits(name)
    for (const holder of holders) if (holder.permits < permits) permits = holder.permits
    return permits
  }

  private lockOf(name: string): Lock {
    return this.young.get(name) ?? this.locks.get(name) ?? NOBODY
  }

  /** Moves the locks in `young` into the tree, and returns the complete tree. */
  private sorted(): Tree<string, Lock> {
    for (const [name, lock] of this.young) this.locks.set(name, lock)
    this.young.clear()
    return this.locks
  }

  /** Stores a lock and checks its invariants. Every change by a decree goes through here. */
  private set(name: string, before: Lock, after: Lock): void {
    this.store(name, before, after)
    this.check(after)
  }

  /**
   * Checks a lock's invariants. Comparing the last two holders is enough: new holders are only appended, so earlier
   * pairs were checked before.
   */
  private check({ holders, waiting }: Lock): void {
    const [earlier, last] = [holders.at(-2), holders.at(-1)]
    if (earlier !== undefined && last !== undefined) {
      invariant(earlier.shared === last.shared, 'readers hold a lock together with readers only')
      invariant(
        holders.length <= Math.min(earlier.permits, last.permits),
        'no more hold a lock than its holders permit',
      )
      invariant(last.shared || earlier.token < last.token, 'a later holder has a higher token')
    }
    const waiters = this.queues.size
    invariant(waiting >= 0 && waiting <= waiters, 'those who are counted as waiting have a place in the queue')
    invariant(this.usedBytes >= PLACE_BYTES * (holders.length + waiters), 'the memory of each place is counted')
  }

  private store(name: string, before: Lock, after: Lock): void {
    this.droppedBytes += PLACE_BYTES + REFERENCE_BYTES * before.holders.length
    const home = before === NOBODY || this.young.has(name) ? this.young : this.locks
    if (after.holders.length + after.waiting === 0) home.delete(name)
    else home.set(name, after)
    if (this.young.size > YOUNG_MAX) this.sorted()
    if (this.nextFor(name, after) !== undefined) this.free.set(name, undefined)
    else if (this.free.size > 0) this.free.delete(name)
    if (after.holders !== before.holders) this.changed?.add(name)
  }

  private forget(name: string, { value }: Place): void {
    const bytes = placeBytes(name, value)
    this.charge(name, -bytes)
    this.droppedBytes += bytes
  }

  private charge(name: string, moreBytes: number): void {
    this.usedBytes += moreBytes
    this.quotas.countLock(name, moreBytes)
  }

  /** Returns a lock's holders and waiters. If `lease` is given, only that lease is listed. */
  stateOf(name: string, time: number, lease?: number): LockState {
    const lock = this.lockOf(name)
    if (lock === NOBODY) return { time, permits: null, holders: [], waiting: [] }
    const holders = lease === undefined ? lock.holders : lock.holders.filter((holder) => holder.lease === lease)
    const waiting: LockState['waiting'][number][] = []
    for (const waiter of lease === undefined ? this.queues.of(name) : [this.queues.find(name, lease)]) {
      if (waiter === undefined || waiting.length >= WAITING_SHOWN_MAX) break
      waiting.push({ lease: waiter.lease, value: waiter.value, ...modeOf(waiter) })
    }
    return { time, permits: this.permitsOf(name, lock), holders: holders.map(shownHolder), waiting }
  }

  /** Yields the holders and waiters of a range of locks, each with its index within its lock. */
  *entriesIn({ prefix = '', from = prefix, skip = 0 }: LockRange, time: number): Generator<LockEntry, undefined> {
    for (const [name, { holders }] of this.sorted().entries(from > prefix ? from : prefix)) {
      if (!name.startsWith(prefix)) return
      const first = name === from ? skip : 0
      let at = 0
      for (const { lease, value, shared, token, since } of holders)
        if (at++ >= first) yield [name, at - 1, lease, value, shared, token, Math.max(0, time - since)]
      for (const { lease, value, shared } of this.queues.of(name))
        if (at++ >= first) yield [name, at - 1, lease, value, shared]
    }
  }

  copy(quotas: LockQuotas): Locks {
    const copy = new Locks(quotas)
    copy.locks = this.sorted().copy()
    copy.queues = this.queues.copy()
    copy.free = this.free.copy()
    copy.usedBytes = this.usedBytes
    return copy
  }

  /** Yields each lock's holders and then its waiters, for a snapshot. */
  *places(): Generator<readonly [name: string, place: Place | LockHolder], undefined> {
    for (const [name, { holders, waiting }] of this.sorted().entries()) {
      for (const holder of holders) yield [name, holder]
      if (waiting > 0) for (const waiter of this.queues.of(name)) yield [name, waiter]
    }
  }

  /** Restores one item of {@link places}. The items must come in the same order. */
  restore(name: string, place: Place | LockHolder): void {
    const before = this.lockOf(name)
    const { holders, waiting } = before
    const isHolder = 'token' in place
    if (!isHolder) this.queues.add(name, place)
    this.store(
      name,
      before,
      isHolder ? { holders: appended(holders, place), waiting } : { holders, waiting: waiting + 1 },
    )
    this.charge(name, placeBytes(name, place.value))
  }
}

function holding({ lease, value, permits, shared }: Place, { number, time }: Moment): LockHolder {
  return { lease, value, permits, shared, token: number, since: time }
}

/** Omits `shared` unless it is true, since answers below feature level 4 have no such field. */
const modeOf = ({ shared }: Place): { readonly shared?: true } => (shared ? { shared } : {})

function shownHolder(holder: LockHolder): Holder {
  const { lease, token, value, since } = holder
  return { lease, token, value, since, ...modeOf(holder) }
}

const NONE: readonly never[] = []

/** Returns a copy of `list` with `item` inserted. Most lists are empty, and then an array literal is fastest. */
export const withItem = <T>(list: readonly T[], at: number, item: T): readonly T[] =>
  list.length === 0 ? [item] : list.toSpliced(at, 0, item)

/** Returns a copy of `list` without the item at `at`. All empty results share one array, to save memory. */
export const withoutItem = <T>(list: readonly T[], at: number): readonly T[] =>
  list.length === 1 ? NONE : list.toSpliced(at, 1)

/**
 * Appends to a list that is being loaded from a snapshot. No copy shares it yet, so it may be mutated. A short list is
 * copied anyway, since `push` would reserve space for 16 more items.
 */
export function appended<T>(list: readonly T[], item: T): readonly T[] {
  if (list.length < 16) return list.concat([item])
  const own = list as T[]
  own.push(item)
  return own
}

drawable((draw) => {
  YOUNG_MAX = draw('YOUNG_MAX', YOUNG_MAX)
})
