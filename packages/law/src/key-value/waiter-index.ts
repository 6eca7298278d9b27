import { compare } from '../sorted.ts'
import { Tree } from './tree.ts'

/** A lease's claim on a lock, as a holder or a waiter. */
export interface Place {
  readonly lease: number
  readonly value: string
  /** The maximum number of concurrent holders that this lease accepts; `PERMITS_MAX` for a reader. */
  readonly permits: number
  /** Whether the lease is a reader, which shares the lock only with other readers. */
  readonly shared: boolean
}

interface Waiter extends Place {
  readonly lock: string
  /** An increasing arrival number. It differs between priests, so it must not appear in answers or snapshots. */
  readonly place: number
}

type By<K extends keyof Waiter> = Pick<Waiter, 'lock' | K>

const byPlace = (a: By<'place'>, b: By<'place'>): number => compare(a.lock, b.lock) || a.place - b.place
const byLease = (a: By<'lease'>, b: By<'lease'>): number => compare(a.lock, b.lock) || a.lease - b.lease
const byPermits = (a: By<'permits' | 'place'>, b: By<'permits' | 'place'>): number =>
  compare(a.lock, b.lock) || a.permits - b.permits || a.place - b.place

/**
 * The waiters of all locks, indexed by arrival, lease and permits, so that no update scans or copies a queue. `Locks`
 * decides who gets a lock next.
 */
export class WaiterIndex {
  private inOrder = new Tree<By<'place'>, Waiter>(byPlace)
  private ofLeases = new Tree<By<'lease'>, Waiter>(byLease)
  private ofPermits = new Tree<By<'permits' | 'place'>, undefined>(byPermits)
  private lastPlace = 0

  /** The total number of waiters. */
  get size(): number {
    return this.inOrder.size
  }

  get replacedBytes(): number {
    return this.inOrder.replacedBytes + this.ofLeases.replacedBytes + this.ofPermits.replacedBytes
  }

  /** Appends a waiter to the lock's queue. Its lease must not be in that queue yet. */
  add(lock: string, { lease, value, permits, shared }: Place): void {
    this.lastPlace += 1
    const waiter = { lease, value, permits, shared, lock, place: this.lastPlace }
    this.inOrder.set(waiter, waiter)
    this.ofLeases.set(waiter, waiter)
    this.ofPermits.set(waiter, undefined)
  }

  /** Removes and returns the lease's entry in the lock's queue, if it has one. */
  remove(lock: string, lease: number): Place | undefined {
    const waiter = this.ofLeases.get({ lock, lease })
    if (waiter === undefined) return undefined
    this.inOrder.delete(waiter)
    this.ofLeases.delete(waiter)
    this.ofPermits.delete(waiter)
    return waiter
  }

  find(lock: string, lease: number): Place | undefined {
    return this.ofLeases.get({ lock, lease })
  }

  first(lock: string): Place | undefined {
    const waiter = this.inOrder.nextHigherPair({ lock, place: 0 })?.[1]
    return waiter?.lock === lock ? waiter : undefined
  }

  /** Yields a lock's waiters in order of arrival. */
  *of(lock: string): Generator<Place, undefined> {
    for (const waiter of this.inOrder.values({ lock, place: 0 })) {
      if (waiter.lock !== lock) return
      yield waiter
    }
  }

  /** Returns the smallest `permits` among a lock's waiters; Infinity if it has none. */
  leastPermits(lock: string): number {
    const least = this.ofPermits.nextHigherKey({ lock, permits: 0, place: 0 })
    return least?.lock === lock ? least.permits : Number.POSITIVE_INFINITY
  }

  copy(): WaiterIndex {
    const copy = new WaiterIndex()
    copy.inOrder = this.inOrder.copy()
    copy.ofLeases = this.ofLeases.copy()
    copy.ofPermits = this.ofPermits.copy()
    copy.lastPlace = this.lastPlace
    return copy
  }
}
