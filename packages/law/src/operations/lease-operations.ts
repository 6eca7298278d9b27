import { utf8Length } from '../encoding.js'
import { LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN, LOCK_TEXT_BYTES_MAX, PERMITS_MAX } from '../limits.js'
import { BAD_LEASE, type Fields, fieldsOf, isVersion, isWhole, type Reason } from './fields.js'

/** The JSON of leases and locks. They exist from feature level 3 on; `share`, `steal` and `free` from 4 on. */

/** A lease ends when its owner has not renewed it for `ttl` ms. Its number is that of this decree. */
export interface GrantLease {
  readonly op: 'lease'
  readonly ttl: number
}
export interface EndLease {
  readonly op: 'end'
  readonly lease: number
}
/** Takes a lock for a lease, or a place in the queue of those who wait for it. */
export interface LockRequest {
  readonly op: 'lock'
  readonly lock: string
  readonly lease: number
  /** How many may hold the lock at the same time. Where the requests differ, the smallest number holds. */
  readonly permits: number
  /** Others can read it, for instance the address of a leader. */
  readonly value: string
  /** Whether to wait where the lock is not free. */
  readonly wait: boolean
}
/** Gives a lock back, or the place in its queue. */
export interface Unlock {
  readonly op: 'unlock'
  readonly lock: string
  readonly lease: number
}
/** The request of a reader: it holds the lock together with other readers, and with nobody else. */
export interface ShareRequest extends Omit<LockRequest, 'op' | 'permits'> {
  readonly op: 'share'
}
/** Takes a lock from all who hold it, for this lease alone. Those who wait keep their places. */
export interface StealRequest extends Omit<LockRequest, 'op' | 'permits' | 'wait'> {
  readonly op: 'steal'
}
export type AnyLockRequest = LockRequest | ShareRequest | StealRequest
/**
 * Takes a lock from one holder, whoever asks. It names the token, so that a repeated or late one does not hit the next
 * holder; and the holder's lease, since readers may share a token.
 */
export interface FreeLock {
  readonly op: 'free'
  readonly lock: string
  readonly lease: number
  readonly token: number
}
export type LeaseOperation = GrantLease | EndLease | AnyLockRequest | Unlock | FreeLock

export interface LeaseAnswer {
  readonly lease: number
}
/** False where the lease had ended before. */
export interface EndAnswer {
  readonly ended: boolean
}
/**
 * The token is the number of the decree that granted the lock; null where others hold it. `waiting` is the place in the
 * queue, from 1. A request that is repeated by the same lease gets no second place.
 */
export interface LockAnswer {
  readonly token: number | null
  readonly waiting?: number
}
/** False where the lease neither held the lock nor waited for it. */
export interface UnlockAnswer {
  readonly released: boolean
}

/** False where the lease did not hold the lock with that token. */
export interface FreeAnswer {
  readonly freed: boolean
}

/** How the law refuses what needs a lease that has ended, or that never was. */
export const leaseEnded = (lease: number): Reason => `lease ${lease} has ended`

const BAD_TTL = `the "ttl" of a lease is a whole number of ms from ${LEASE_TTL_MS_MIN} to ${LEASE_TTL_MS_MAX}`
export const BAD_LOCK = `the name of a lock is not a string of 1 to ${LOCK_TEXT_BYTES_MAX} bytes as JSON`
const BAD_LOCK_VALUE = `the value of a lock is not a string of up to ${LOCK_TEXT_BYTES_MAX} bytes as JSON`
const BAD_PERMITS = `the "permits" of a lock are a whole number from 1 to ${PERMITS_MAX}`
const BAD_TOKEN = 'a "token" is a whole number from 1'
const BAD_WAIT = '"wait" is neither true nor false'

export function leaseOperationOf(op: LeaseOperation['op'], fields: Fields<LeaseOperation>): LeaseOperation | Reason {
  const { ttl, lease, lock, permits, value, wait, token } = fields
  if (op === 'lease') {
    const isInRange = isVersion(ttl) && ttl >= LEASE_TTL_MS_MIN && ttl <= LEASE_TTL_MS_MAX
    return isInRange ? { op, ttl } : BAD_TTL
  }
  if (!isVersion(lease)) return BAD_LEASE
  if (op === 'end') return { op, lease }
  if (!isLock(lock)) return BAD_LOCK
  if (op === 'unlock') return { op, lock, lease }
  if (op === 'free') return isVersion(token) ? { op, lock, lease, token } : BAD_TOKEN
  const allowed = op === 'lock' ? permits : 1
  if (!isVersion(allowed) || allowed > PERMITS_MAX) return BAD_PERMITS
  if (!isLockText(value)) return BAD_LOCK_VALUE
  if (op === 'steal') return { op, lock, lease, value }
  if (typeof wait !== 'boolean') return BAD_WAIT
  return op === 'share' ? { op, lock, lease, value, wait } : { op, lock, lease, permits: allowed, value, wait }
}

export const isLock = (lock: unknown): lock is string => isLockText(lock) && lock.length > 0

/**
 * Measured as JSON, since the answer to a renewal names all locks of a lease, and an answer has a limit. A character
 * takes up to six bytes there.
 */
const isLockText = (text: unknown): text is string =>
  typeof text === 'string' &&
  text.length <= LOCK_TEXT_BYTES_MAX &&
  (6 * text.length <= LOCK_TEXT_BYTES_MAX || utf8Length(JSON.stringify(text)) - 2 <= LOCK_TEXT_BYTES_MAX)

export const isLeaseAnswer = (fields: Fields<LeaseAnswer>): boolean => isVersion(fields.lease)
export const isEndAnswer = (fields: Fields<EndAnswer>): boolean => typeof fields.ended === 'boolean'
export const isUnlockAnswer = (fields: Fields<UnlockAnswer>): boolean => typeof fields.released === 'boolean'
export const isFreeAnswer = (fields: Fields<FreeAnswer>): boolean => typeof fields.freed === 'boolean'
export const isLockAnswer = ({ token, waiting }: Fields<LockAnswer>): boolean =>
  isVersion(token) || (token === null && (waiting === undefined || isVersion(waiting)))

/** Who holds a lock. */
export interface Holder {
  readonly lease: number
  readonly token: number
  readonly value: string
  /** Parliament time in ms at which the lock was granted. */
  readonly since: number
  /** It is a reader. */
  readonly shared?: true
}
/** What anybody can ask about a lock. */
export interface LockState {
  /** Parliament time in ms, of the last decree that the law has carried out. */
  readonly time: number
  /** How many may hold the lock; null while nobody does. */
  readonly permits: number | null
  readonly holders: readonly Holder[]
  /** In the order of the queue; the first {@link WAITING_SHOWN_MAX}. */
  readonly waiting: readonly { readonly lease: number; readonly value: string; readonly shared?: true }[]
  /** How many wait. From feature level 4 on. */
  readonly waitingCount?: number
}
/** The most waiters that an answer names. */
export const WAITING_SHOWN_MAX = 500

/** A lease that was renewed, with the locks that it holds. */
export interface RenewedLease {
  readonly lease: number
  readonly locks: readonly { readonly lock: string; readonly token: number }[]
  /** The locks that it waits for, where the question has asked for them. From feature level 4 on. */
  readonly queues?: readonly string[]
}
export interface RenewAnswer {
  /**
   * In the order of the question; null for a lease that has ended. If they would be too long for an answer, only the
   * first ones are there, at least one. The others were not renewed and must be asked for again.
   */
  readonly leases: readonly (RenewedLease | null)[]
}

export const isLockState = ({ time, permits, holders, waiting }: Fields<LockState>): boolean =>
  isWhole(time) && (permits === null || isVersion(permits)) && Array.isArray(holders) && Array.isArray(waiting)

export const isRenewAnswer = ({ leases }: Fields<RenewAnswer>): boolean =>
  Array.isArray(leases) &&
  leases.every((lease) => {
    const fields = fieldsOf<RenewedLease>(lease)
    return fields === null ? lease === null : isVersion(fields.lease) && Array.isArray(fields.locks)
  })
