import { LOCK_TEXT_BYTES_MAX } from '../limits.js'
import { type Fields, fieldsOf, fits, isVersion, isWhole, type Reason } from './fields.js'

/** The JSON of the list of locks. It exists from feature level 4 on. */

/** Asks who holds locks and who waits for them, in the order of the locks' names as UTF-16. */
export interface LocksQuestion {
  readonly locks: LockRange
}
/** A page may end within a long queue. The `next` of its answer says where to go on. */
export interface LockRange {
  /** Only locks whose names begin with this text. */
  readonly prefix?: string
  /** Only locks from this one on. */
  readonly from?: string
  /** Without the first so many places of the lock `from`. */
  readonly skip?: number
}

/**
 * A place in a lock, and how many come before it there. The holders come first; only they have a token, and the time
 * for which they have held the lock.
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
