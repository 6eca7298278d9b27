import { compare, keyOf, sortKeyOf } from './entries.js'
import { type Effect, inTurn, type Life, lifeAfter } from './lifetimes.js'
import { Tree } from './tree.js'

/** A key in a snapshot, or in a state that was worked out from one. */
export type SavedKey = readonly [key: string, value: string, version: number, life: Life]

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
  private readonly bySortKey = new Tree<string, Changed>(compare)
  /** The first that has not come out yet; undefined before the first key of the snapshot. */
  private ahead:
    | { readonly rest: Iterator<[string, Changed], undefined>; next: [string, Changed] | undefined }
    | undefined

  /** Call it in the order of the decrees, and before the first key of the snapshot. @param value null for a deletion */
  change(key: string, value: string | null, version: number, effect: Effect): void {
    const sortKey = sortKeyOf(key)
    const earlier = this.bySortKey.get(sortKey)
    const whole = value === null ? '-' : earlier === undefined ? effect : inTurn(earlier.effect, effect)
    this.bySortKey.set(sortKey, { value, version, effect: whole })
  }

  /** Yields the later state up to this key of the snapshot. @param saved null at the snapshot's end, for the rest */
  *upTo(saved: SavedKey | null): Generator<SavedKey, undefined> {
    if (this.ahead === undefined) {
      const rest = this.bySortKey.entries()
      this.ahead = { rest, next: rest.next().value }
    }
    const { ahead } = this
    const end = saved && sortKeyOf(saved[0])
    while (ahead.next !== undefined && (end === null || ahead.next[0] <= end)) {
      const [sortKey, { value, version, effect }] = ahead.next
      ahead.next = ahead.rest.next().value
      const before = sortKey === end ? saved : null
      if (value !== null) yield [keyOf(sortKey), value, version, lifeAfter(effect, before?.[3] ?? '-')]
      if (before !== null) return
    }
    if (saved !== null) yield saved
  }
}
