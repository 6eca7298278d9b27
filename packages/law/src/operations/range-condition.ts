import { KEY_BYTES_MAX, RANGE_KEYS_MAX } from '../limits.ts'
import { type Fields, fits, isWhole, type Reason } from './fields.ts'

/**
 * A condition that a range of keys still has the keys and versions that a list has shown. It needs feature level 11.
 *
 * Two numbers are enough, because a write gives its key a version above all earlier ones. If `newest` is unchanged, no
 * key in the range was written since the list. If `count` is unchanged too, none was deleted.
 */
export interface RangeCondition {
  /** Only keys that begin with this string. */
  readonly prefix?: string | undefined
  /** The start of the range, inclusive. */
  readonly from?: string | undefined
  /** The end of the range, exclusive. */
  readonly to?: string | undefined
  /** The number of keys in the range. */
  readonly count: number
  /** The highest version of a key in the range; 0 if it is empty. */
  readonly newest: number
}

export type KeyBounds = Pick<RangeCondition, 'prefix' | 'from' | 'to'>

/** Returns the condition that a range still has exactly these entries, which were all read as of one decree. */
export function rangeCondition(
  { prefix, from, to }: KeyBounds,
  entries: readonly { readonly version: number }[],
): RangeCondition {
  const newest = entries.reduce((most, { version }) => Math.max(most, version), 0)
  return { prefix, from, to, count: entries.length, newest }
}

/** A range that ends or begins just after a key names that key with a NUL appended. */
const BOUND_BYTES_MAX = KEY_BYTES_MAX + 1

const BAD_BOUNDS = `"prefix", "from" and "to" of a range are strings of up to ${BOUND_BYTES_MAX} bytes in UTF-8`
const BAD_COUNT =
  'a range has "count", the number of its keys, and "newest", their highest version; both are 0 only for an empty range'

export function rangeConditionOf({ prefix, from, to, count, newest }: Fields<RangeCondition>): RangeCondition | Reason {
  const bounds = Object.entries({ prefix, from, to }).filter(([, bound]) => bound !== undefined)
  if (!bounds.every(([, bound]) => typeof bound === 'string' && fits(bound, BOUND_BYTES_MAX))) return BAD_BOUNDS
  if (!isWhole(count) || !isWhole(newest) || (count === 0) !== (newest === 0)) return BAD_COUNT
  return { ...Object.fromEntries(bounds), count, newest }
}

/** The law visits at most one key beyond each `count`, so their sum bounds the work of a decree, whatever the state. */
export function refusalOfRanges(ranges: readonly RangeCondition[]): Reason | null {
  const keys = ranges.reduce((sum, { count }) => sum + count, 0)
  return keys > RANGE_KEYS_MAX
    ? `the ranges of the transaction have ${keys} keys, and may have ${RANGE_KEYS_MAX}`
    : null
}
