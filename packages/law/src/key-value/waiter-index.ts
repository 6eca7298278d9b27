import { compare } from './entries.js'
import { Tree } from './tree.js'

/** What a lease has asked of a lock. */
export interface Place {
  readonly lease: number
  readonly value: string
  /** How many it allows to hold the lock together with it. For a reader that is `PERMITS_MAX`. */
  readonly permits: number
  /** It is a reader, which holds the lock together with readers only. */
  readonly shared: boolean
}

interface Waiter extends Place {
  readonly lock: string
  /** Higher than that of all who came before. It differs between priests, so no answer and no snapshot has it. */
  readonly turn: number
}

type By<K extends keyof Waiter> = Pick<Waiter, 'lock' | K>

const byTurn = (a: By<'turn'>, b: By<'turn'>): number => compare(a.lock, b.lock) || a.turn - b.turn
const byLease = (a: By<'lease'>, b: By<'lease'>): number => compare(a.lock, b.lock) || a.lease - b.lease
const byPermits = (a: By<'permits' | 'turn'>, b: By<'permits' | 'turn'>): number =>
  compare(a.lock, b.lock) || a.permits - b.permits || a.turn - b.turn

/**
 * Those who wait for locks, sorted in three ways. So no step goes through a queue or copies one, however long it is.
 * This only finds them: `Locks` decides who gets a lock next.
 */
export class WaiterIndex {
  private inTurn = new Tree<By<'turn'>, Waiter>(byTurn)
  private ofLeases = new Tree<By<'lease'>, Waiter>(byLease)
  private ofPermits = new Tree<By<'permits' | 'turn'>, undefined>(byPermits)
  private lastTurn = 0

  /** How many wait, for all locks together. */
  get size(): number {
    return this.inTurn.size
  }

  get replacedBytes(): number {
    return this.inTurn.replacedBytes + this.ofLeases.replacedBytes + this.ofPermits.replacedBytes
  }

  /** @param place of a lease that does not wait for this lock yet */
  add(lock: string, { lease, value, permits, shared }: Place): void {
    this.lastTurn += 1
    const waiter = { lease, value, permits, shared, lock, turn: this.lastTurn }
    this.inTurn.set(waiter, waiter)
    this.ofLeases.set(waiter, waiter)
    this.ofPermits.set(waiter, undefined)
  }

  /** @returns the place that the lease had, if it waited */
  remove(lock: string, lease: number): Place | undefined {
    const waiter = this.ofLeases.get({ lock, lease })
    if (waiter === undefined) return undefined
    this.inTurn.delete(waiter)
    this.ofLeases.delete(waiter)
    this.ofPermits.delete(waiter)
    return waiter
  }

  find(lock: string, lease: number): Place | undefined {
    return this.ofLeases.get({ lock, lease })
  }

  first(lock: string): Place | undefined {
    const waiter = this.inTurn.nextHigherPair({ lock, turn: 0 })?.[1]
    return waiter?.lock === lock ? waiter : undefined
  }

  /** Those who wait for a lock, in the order in which they came. */
  *of(lock: string): Generator<Place, undefined> {
    for (const waiter of this.inTurn.values({ lock, turn: 0 })) {
      if (waiter.lock !== lock) return
      yield waiter
    }
  }

  /** The smallest number of permits that one of those who wait has given; infinite if nobody waits. */
  leastPermits(lock: string): number {
    const least = this.ofPermits.nextHigherKey({ lock, permits: 0, turn: 0 })
    return least?.lock === lock ? least.permits : Number.POSITIVE_INFINITY
  }

  copy(): WaiterIndex {
    const copy = new WaiterIndex()
    copy.inTurn = this.inTurn.copy()
    copy.ofLeases = this.ofLeases.copy()
    copy.ofPermits = this.ofPermits.copy()
    copy.lastTurn = this.lastTurn
    return copy
  }
}
