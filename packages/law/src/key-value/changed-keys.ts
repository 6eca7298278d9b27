import { keyOf, sortKeyOf } from './key-order.js'
import { type Effect, inTurn, type Life, lifeAfter } from './lifetimes.js'

/** A key in a snapshot, or in a state that was worked out from one. */
export type SavedKey = readonly [key: string, value: string, version: number, life: Life]

/** New keys are sorted in once there are so many, or an eighth of all, so that no sort holds up the event loop. */
const UNSORTED_MIN = 4_096

interface Changed {
  readonly value: string | null
  readonly version: number
  readonly effect: Effect
}

/**
 * The keys that have changed since a snapshot. The keys of that snapshot then pass through it in order, and come out as
 * the later state. So only what has changed is ever in memory.
 */
export class ChangedKeys {
  private readonly bySortKey = new Map<string, Changed>()
  /** In order up to `sorted`. Those before `next` have come out. */
  private readonly sortKeys: string[] = []
  private sorted = 0
  private next = 0

  /** Call it in the order of the decrees, and before the first key of the snapshot. @param value null for a deletion */
  change(key: string, value: string | null, version: number, effect: Effect): void {
    const sortKey = sortKeyOf(key)
    const earlier = this.bySortKey.get(sortKey)
    const whole = value === null ? '-' : earlier === undefined ? effect : inTurn(earlier.effect, effect)
    this.bySortKey.set(sortKey, { value, version, effect: whole })
    if (earlier === undefined) this.sortKeys.push(sortKey)
    if (this.sortKeys.length - this.sorted > Math.max(UNSORTED_MIN, this.sorted / 8)) this.sort()
  }

  /** Yields the later state up to this key of the snapshot. @param saved null at the snapshot's end, for the rest */
  *upTo(saved: SavedKey | null): Generator<SavedKey, undefined> {
    this.sort()
    const end = saved && sortKeyOf(saved[0])
    for (let sortKey = this.sortKeys[this.next]; sortKey !== undefined; sortKey = this.sortKeys[this.next]) {
      if (end !== null && sortKey > end) break
      this.next += 1
      const { value, version, effect } = this.bySortKey.get(sortKey) as Changed
      const before = sortKey === end ? saved : null
      if (value !== null) yield [keyOf(sortKey), value, version, lifeAfter(effect, before?.[3] ?? '-')]
      if (before !== null) return
    }
    if (saved !== null) yield saved
  }

  private sort(): void {
    if (this.sorted < this.sortKeys.length) this.sorted = this.sortKeys.sort().length
  }
}
