import { LOCK_TEXT_BYTES_MAX } from '../limits.ts'
import { type Fields, fieldsOf, fits, isVersion, isWhole, type Reason } from './fields.ts'

/** The JSON for listing locks, from feature level 4 on. */

/** Lists the holders and waiters of locks, in the UTF-16 order of the locks' names. */
export interface LocksQuestion {
  readonly locks: LockRange
}
/** The locks to list. A page may end within a long queue, and the answer's `next` says where to continue. */
export interface LockRange {
  /** Only locks whose names begin with this text. */
  readonly prefix?: string
  /** Only locks from this one on. */
  readonly from?: string
  /** The number of holders and waiters to skip in the lock `from`. */
  readonly skip?: number
}

/**
 * A holder or waiter of a lock; `before` is its index within that lock. Holders come first, and only they have `token`
 * and `heldMs`.
 */
export type LockEntry = readonly [
  lock: string,
  before: number,
  lease: number,
  value: string,
  shared: boolean,
  token?: number,
  heldMs?: number,
]
export interface LocksAnswer {
  readonly places: readonly LockEntry[]
  /** Null on the last page. */
  readonly next: { readonly from: string; readonly skip: number } | null
}

const BAD_RANGE = `a list of locks has texts of up to ${LOCK_TEXT_BYTES_MAX} bytes as "prefix" and "from", and a whole number as "skip"`

export function locksQuestionOf(range: unknown): LocksQuestion | Reason {
  const fields = fieldsOf<LockRange>(range)
  if (fields === null) return BAD_RANGE
  const { prefix = '', from = '', skip = 0 } = fields
  return isPart(prefix) && isPart(from) && isWhole(skip) ? { locks: { prefix, from, skip } } : BAD_RANGE
}

const isPart = (text: unknown): text is string => typeof text === 'string' && fits(text, LOCK_TEXT_BYTES_MAX)

export const isLocksAnswer = ({ places, next }: Fields<LocksAnswer>): boolean =>
  typeof next === 'object' &&
  Array.isArray(places) &&
  places.every((place) => Array.isArray(place) && isVersion(place[2]))
