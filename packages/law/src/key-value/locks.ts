import { invariant } from '../invariant.js'
import { PERMITS_MAX } from '../limits.js'
import { type Holder, type LockState, WAITING_SHOWN_MAX } from '../operations/lease-operations.js'
import type { LockEntry, LockRange } from '../operations/lock-list.js'
import { compare, memoryOf } from './entries.js'
import { Tree } from './tree.js'
import { type Place, WaiterIndex } from './waiter-index.js'

/**
 * What V8 needs for a lock and its holder, beside the characters of the name and the value, measured with
 * bench/scenarios/state-memory.js. One who waits counts as much, and takes less.
 */
export const PLACE_BYTES = 650
/** What a list needs for each item. */
export const REFERENCE_BYTES = 8

/** The memory that a place in a lock takes. The lease and the lock itself have the name too. */
export const placeBytes = (name: string, value: string): number => PLACE_BYTES + memoryOf(name) + memoryOf(value)

/** A change replaces a lock and never alters it. So a copy of the state can share it. */
interface Lock {
  /** In the order of their tokens. Either all of them are readers, or none is. */
  readonly holders: readonly LockHolder[]
  /** How many wait. */
  readonly waiting: number
}

export interface LockHolder extends Place, Omit<Holder, 'shared'> {}

/** What a step needs to know of its decree. */
export interface Moment {
  readonly number: number
  /** Parliament time in ms. */
  readonly time: number
}

const NOBODY: Lock = { holders: [], waiting: 0 }

/** A copy or a list first sorts the young locks, so this bounds how long that takes. */
const YOUNG_MAX = 256

/**
 * Who holds each lock, and in which order readers and writers get it. `Leases` sees to it that a lease has one place at
 * most in each.
 */
export class Locks {
  private locks = new Tree<string, Lock>(compare)
  /** The newest locks, which are not in the tree yet. Most are given back before anybody needs their order. */
  private readonly young = new Map<string, Lock>()
  private queues = new WaiterIndex()
  /** Locks that the first in the queue could have; see {@link grant}. */
  private free = new Tree<string, undefined>(compare)
  private usedBytes = 0
  /** The memory of all places and lists that were ever replaced or removed, whether or not a copy had them. */
  private droppedBytes = 0
  /** While somebody wants to know, this gathers the names of the locks whose holders change. */
  changed: Set<string> | null = null

  get bytes(): number {
    return this.usedBytes
  }

  /** A running total of the memory that was replaced. Copies retain no more than it has grown since they were taken. */
  get replacedBytes(): number {
    return this.droppedBytes + this.locks.replacedBytes + this.queues.replacedBytes + this.free.replacedBytes
  }

  /** How many locks somebody holds or waits for, and how many wait for all of them together. */
  get count(): { readonly locks: number; readonly waiters: number } {
    return { locks: this.locks.size + this.young.size, waiters: this.queues.size }
  }

  /** Whether {@link grantFree} has something to do. */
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

  /** Where in the queue a lease is, from 1. This goes through the queue, and only a repeated request needs it. */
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

  /** What a step in this lock counts as, compared with the deletion of a key. It decides how much one decree does. */
  costOf(name: string): number {
    const { holders, waiting } = this.lockOf(name)
    return 1 + Math.floor((holders.length + waiting) / 250)
  }

  /** Gives a lease the lock, or the last place in its queue. */
  enter(name: string, place: Place, now: Moment): void {
    const before = this.lockOf(name)
    const { holders, waiting } = before
    this.usedBytes += placeBytes(name, place.value)
    if (waiting === 0 && this.hasRoomFor(name, before, place))
      return this.set(name, before, { holders: withItem(holders, holders.length, holding(place, now)), waiting })
    this.queues.add(name, place)
    this.set(name, before, this.grant(name, { holders, waiting: waiting + 1 }, now))
  }

  /** Takes away what a lease holds, or its place in the queue. */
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

  /** Makes a lease the only holder, ahead of all who wait. @returns those who have held the lock until now */
  seize(name: string, place: Place, now: Moment): readonly LockHolder[] {
    const before = this.lockOf(name)
    const waiter = this.queues.remove(name, place.lease)
    if (waiter !== undefined) this.forget(name, waiter)
    for (const holder of before.holders) this.forget(name, holder)
    this.usedBytes += placeBytes(name, place.value)
    this.set(name, before, { holders: [holding(place, now)], waiting: before.waiting - (waiter === undefined ? 0 : 1) })
    return before.holders
  }

  /** Grants locks that are free, each once. @param work how much may be done, as in {@link costOf} @returns the rest */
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
   * Gives the lock to the first in the queue, or to all readers at its head. Readers do not overtake a writer that
   * waits, or it could wait for ever.
   *
   * The token is the number of the decree, and only readers may share one. So a decree grants a lock to one writer at
   * most, even if several permits are free: after several leases have ended at once, or after the one with the fewest
   * permits has left. Later decrees grant the rest, with {@link grantFree}.
   */
  private grant(name: string, lock: Lock, now: Moment): Lock {
    const first = this.nextFor(name, lock)
    if (first === undefined || (!first.shared && lock.holders.at(-1)?.token === now.number)) return lock
    const granted: LockHolder[] = []
    for (let next: Place | undefined = first; next !== undefined; ) {
      this.queues.remove(name, next.lease)
      granted.push(holding(next, now))
      next = first.shared && lock.holders.length + granted.length < PERMITS_MAX ? this.queues.first(name) : undefined
      if (next?.shared === false) break
    }
    return { holders: lock.holders.concat(granted), waiting: lock.waiting - granted.length }
  }

  /** The first in the queue, if it can have the lock. */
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

  /** The smallest number of permits that was given holds. Those who wait do not lower that of readers. */
  private permitsOf(name: string, { holders, waiting }: Lock): number {
    if (holders[0]?.shared) return PERMITS_MAX
    let permits = waiting === 0 ? Number.POSITIVE_INFINITY : this.queues.leastPermits(name)
    for (const holder of holders) if (holder.permits < permits) permits = holder.permits
    return permits
  }

  private lockOf(name: string): Lock {
    return this.young.get(name) ?? this.locks.get(name) ?? NOBODY
  }

  /** Moves the young locks into the tree, which then has all. */
  private sorted(): Tree<string, Lock> {
    for (const [name, lock] of this.young) this.locks.set(name, lock)
    this.young.clear()
    return this.locks
  }

  /** Each change by a decree goes through here. */
  private set(name: string, before: Lock, after: Lock): void {
    this.store(name, before, after)
    this.check(after)
  }

  /** Holders are only added at the end, so each is checked against the one before it when it is granted the lock. */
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
    this.usedBytes -= bytes
    this.droppedBytes += bytes
  }

  /** @param lease if it is given, only its own place is named */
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

  /** The places in a range of locks, each with how many of its lock come before it. */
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

  copy(): Locks {
    const copy = new Locks()
    copy.locks = this.sorted().copy()
    copy.queues = this.queues.copy()
    copy.free = this.free.copy()
    copy.usedBytes = this.usedBytes
    return copy
  }

  /** For a snapshot: the holders of each lock, then those who wait for it. */
  *places(): Generator<readonly [name: string, place: Place | LockHolder], undefined> {
    for (const [name, { holders, waiting }] of this.sorted().entries()) {
      for (const holder of holders) yield [name, holder]
      if (waiting > 0) for (const waiter of this.queues.of(name)) yield [name, waiter]
    }
  }

  /** Takes back one of the {@link places}, in their order. */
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
    this.usedBytes += placeBytes(name, place.value)
  }
}

function holding({ lease, value, permits, shared }: Place, { number, time }: Moment): LockHolder {
  return { lease, value, permits, shared, token: number, since: time }
}

/** Below feature level 4 there are no readers, and answers have no such field. */
const modeOf = ({ shared }: Place): { readonly shared?: true } => (shared ? { shared } : {})

function shownHolder(holder: LockHolder): Holder {
  const { lease, token, value, since } = holder
  return { lease, token, value, since, ...modeOf(holder) }
}

const NONE: readonly never[] = []

/** A copy of a list with one more item. Most lists are empty before, and a literal is the fastest way to a new one. */
export const withItem = <T>(list: readonly T[], at: number, item: T): readonly T[] =>
  list.length === 0 ? [item] : list.toSpliced(at, 0, item)

/** A copy of a list with one item less. Empty lists are all the same one, which takes no memory. */
export const withoutItem = <T>(list: readonly T[], at: number): readonly T[] =>
  list.length === 1 ? NONE : list.toSpliced(at, 1)

/**
 * For lists that are being read, which no copy has yet. A short one is replaced, since a list that grows in place takes
 * room for 16 more.
 */
export function appended<T>(list: readonly T[], item: T): readonly T[] {
  if (list.length < 16) return list.concat([item])
  const own = list as T[]
  own.push(item)
  return own
}
