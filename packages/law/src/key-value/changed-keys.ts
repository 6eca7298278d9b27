import { keyOf, sortKeyOf } from './key-order.ts'
import { combined, type Effect, type Life, lifeAfter } from './lifetimes.ts'

/** A key and its value in a snapshot, or in a later state derived from one. */
export type SavedKey = readonly [key: string, value: string, version: number, life: Life]

/**
 * Keys are sorted as they accumulate, so that no single sort blocks the event loop. A sort waits for this many new
 * keys, or an eighth of the sorted ones if that is more.
 */
const UNSORTED_MIN = 4_096

interface Changed {
  readonly value: string | null
  readonly version: number
  readonly effect: Effect
}

/**
 * Collects the changes since a snapshot, and merges them with the snapshot's sorted keys to stream the later state.
 * Only the changed keys are held in memory.
 */
export class ChangedKeys {
  private readonly bySortKey = new Map<string, Changed>()
  /** The changed keys. The first `sorted` are in order, and the first `next` have been merged by `upTo`. */
  private readonly sortKeys: string[] = []
  private sorted = 0
  private next = 0

  /** Records a change. Call it in decree order, and before the first `upTo`. @param value null for a deletion */
  change(key: string, value: string | null, version: number, effect: Effect): void {
    const sortKey = sortKeyOf(key)
    const earlier = this.bySortKey.get(sortKey)
    const whole = value === null ? '-' : earlier === undefined ? effect : combined(earlier.effect, effect)
    this.bySortKey.set(sortKey, { value, version, effect: whole })
    if (earlier === undefined) this.sortKeys.push(sortKey)
    if (this.sortKeys.length - this.sorted > Math.max(UNSORTED_MIN, this.sorted / 8)) this.sort()
  }

  /**
   * One step of the merge: yields the changed keys that sort before `saved`, the snapshot's next key, and then `saved`
   * with any change applied. Pass null at the snapshot's end for the rest.
   */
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
