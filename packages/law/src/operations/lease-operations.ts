import { utf8Length } from '../encoding.ts'
import { LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN, LOCK_TEXT_BYTES_MAX, PERMITS_MAX } from '../limits.ts'
import { BAD_LEASE, type Fields, fieldsOf, isKey, isVersion, isWhole, type Reason } from './fields.ts'

/** The JSON of leases and locks. They exist from feature level 3 on; `share`, `steal` and `free` from 4 on. */

/** Creates a lease, which ends if its owner does not renew it for `ttl` ms. Its id is the number of this decree. */
export interface GrantLease {
  readonly op: 'lease'
  readonly ttl: number
  /** The prefix whose limit the lease counts against. A priest adds it for an entry of its rights file. */
  readonly quota?: string | undefined
}
export interface EndLease {
  readonly op: 'end'
  readonly lease: number
  /** Only with a tag (idempotency.ts): the lease ends only if this decree was the last one with that tag. */
  readonly askedIn?: number
}
/** Acquires a lock for a lease, or joins the lock's queue. */
export interface LockRequest {
  readonly op: 'lock'
  readonly lock: string
  readonly lease: number
  /** The maximum number of concurrent holders. If requests differ, the smallest number applies. */
  readonly permits: number
  /** A value that other clients can read, such as a leader's address. */
  readonly value: string
  /** Whether to join the queue if the lock is not free. */
  readonly wait: boolean
}
/** Releases a lock, or leaves its queue. */
export interface Unlock {
  readonly op: 'unlock'
  readonly lock: string
  readonly lease: number
}
/** Acquires a lock as a reader, which shares it with other readers only. */
export interface ShareRequest extends Omit<LockRequest, 'op' | 'permits'> {
  readonly op: 'share'
}
/** Takes a lock from all its holders, and grants it to this lease alone. Waiters keep their places in the queue. */
export interface StealRequest extends Omit<LockRequest, 'op' | 'permits' | 'wait'> {
  readonly op: 'steal'
}
export type AnyLockRequest = LockRequest | ShareRequest | StealRequest
/**
 * Takes a lock from one holder on another client's request. The fencing `token` keeps a repeated or late request from
 * evicting the next holder. `lease` is needed too, since readers may share a token.
 */
export interface FreeLock {
  readonly op: 'free'
  readonly lock: string
  readonly lease: number
  readonly token: number
}
/** Like `free` for a caller that knows only the token. If several readers have it, that needs `all`. */
export interface FreeToken extends Omit<FreeLock, 'op' | 'lease'> {
  readonly op: 'freeToken'
  readonly all: boolean
}
/**
 * Begins a lease and asks for a lock with it, from feature level 11 on. A failed or refused request leaves no lease.
 */
export interface Acquire extends Omit<GrantLease, 'op'>, Omit<LockRequest, 'op' | 'lease'> {
  readonly op: 'acquire'
  /** Whether the lease is a reader, as with `share`. */
  readonly shared: boolean
  /** A random number by which a sender that gets no answer can still end the lease. See {@link Abandon}. */
  readonly handle?: number | undefined
  /**
   * With a tag: a decree that had passed before this attempt began. If any tagged request has given up its lock since,
   * it may have been this one. Then only the lease is begun, and the sender asks for the lock if it still wants it.
   */
  readonly seen?: number | undefined
}
/** Ends the lease that an `acquire` with this handle has begun, like `end`. */
export interface Abandon {
  readonly op: 'abandon'
  readonly handle: number
}
export type LeaseOperation = GrantLease | EndLease | AnyLockRequest | Unlock | FreeLock | FreeToken

export interface LeaseAnswer {
  readonly lease: number
}
/** The answer to `end`. `ended` is false if the lease had already ended. */
export interface EndAnswer {
  readonly ended: boolean
}
/**
 * The answer to a lock request. `token` is the number of the decree that granted the lock, or null if others hold it.
 * `waiting` is the position in the queue, from 1. A lease that repeats its request is not queued twice.
 */
export interface LockAnswer {
  readonly token: number | null
  readonly waiting?: number
}
/** The answer to `acquire`. It has no `lease` if a try has failed, and no `token` if only the lease was begun. */
export type AcquireAnswer = Partial<LeaseAnswer & LockAnswer>
/** The answer to `unlock`. `released` is false if the lease neither held the lock nor waited for it. */
export interface UnlockAnswer {
  readonly released: boolean
}

/** The answer to `free`. `freed` is false if the lease did not hold the lock with that token. */
export interface FreeAnswer {
  readonly freed: boolean
}

/** The answer to `freeToken`: how many leases held the lock with that token, and whether it was taken from them. */
export interface FreeTokenAnswer extends FreeAnswer {
  readonly holders: number
}

/** Returns the refusal for an operation whose lease has ended or never existed. */
export const leaseEnded = (lease: number): Reason => `lease ${lease} has ended`

const BAD_TTL = `the "ttl" of a lease is a whole number of ms from ${LEASE_TTL_MS_MIN} to ${LEASE_TTL_MS_MAX}`
export const BAD_LOCK = `the name of a lock is not a string of 1 to ${LOCK_TEXT_BYTES_MAX} bytes as JSON`
const BAD_LOCK_VALUE = `the value of a lock is not a string of up to ${LOCK_TEXT_BYTES_MAX} bytes as JSON`
const BAD_PERMITS = `the "permits" of a lock are a whole number from 1 to ${PERMITS_MAX}`
const BAD_TOKEN = 'a "token" is a whole number from 1'
const BAD_HANDLE = 'a "handle" is a whole number from 1'
const BAD_ACQUIRE = '"shared" is true or false, and "seen" a whole number'
const BAD_WAIT = '"wait" is neither true nor false'

export function leaseOperationOf(op: LeaseOperation['op'], fields: Fields<LeaseOperation>): LeaseOperation | Reason {
  const { ttl, lease, lock, permits, value, wait, token, askedIn, all, quota } = fields
  if (op === 'lease') {
    const isInRange = isVersion(ttl) && ttl >= LEASE_TTL_MS_MIN && ttl <= LEASE_TTL_MS_MAX
    if (!isInRange) return BAD_TTL
    return isKey(quota) ? { op, ttl, quota } : { op, ttl }
  }
  if (op === 'freeToken') {
    if (!isLock(lock)) return BAD_LOCK
    return isVersion(token) ? { op, lock, token, all: all === true } : BAD_TOKEN
  }
  if (!isVersion(lease)) return BAD_LEASE
  if (op === 'end') return isVersion(askedIn) ? { op, lease, askedIn } : { op, lease }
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

/** Reads an `acquire` by the rules of the two operations that it combines. */
export function acquireOf(fields: Fields<Acquire>): Acquire | Reason {
  const { shared = false, handle, seen } = fields
  if (typeof shared !== 'boolean' || !(seen === undefined || isWhole(seen))) return BAD_ACQUIRE
  if (!(handle === undefined || isVersion(handle))) return BAD_HANDLE
  const grant = leaseOperationOf('lease', fields)
  if (typeof grant === 'string') return grant
  const request = leaseOperationOf(shared ? 'share' : 'lock', { ...fields, lease: 1 })
  if (typeof request === 'string') return request
  const { lock, permits = 1, value, wait } = request as LockRequest
  return { ...(grant as GrantLease), op: 'acquire', lock, permits, value, wait, shared, handle, seen }
}

export const abandonOf = ({ handle }: Fields<Abandon>): Abandon | Reason =>
  isVersion(handle) ? { op: 'abandon', handle } : BAD_HANDLE

export const isLock = (lock: unknown): lock is string => isLockText(lock) && lock.length > 0

/**
 * Whether a lock's name or value is short enough. It is measured as JSON, where a character takes up to six bytes. That
 * bounds the answer to a lease renewal, which lists all locks of the lease.
 */
const isLockText = (text: unknown): text is string =>
  typeof text === 'string' &&
  text.length <= LOCK_TEXT_BYTES_MAX &&
  (6 * text.length <= LOCK_TEXT_BYTES_MAX || utf8Length(JSON.stringify(text)) - 2 <= LOCK_TEXT_BYTES_MAX)

export const isLeaseAnswer = (fields: Fields<LeaseAnswer>): boolean => isVersion(fields.lease)
export const isEndAnswer = (fields: Fields<EndAnswer>): boolean => typeof fields.ended === 'boolean'
export const isUnlockAnswer = (fields: Fields<UnlockAnswer>): boolean => typeof fields.released === 'boolean'
export const isFreeAnswer = (fields: Fields<FreeAnswer>): boolean => typeof fields.freed === 'boolean'
export const isFreeTokenAnswer = (fields: Fields<FreeTokenAnswer>): boolean =>
  isFreeAnswer(fields) && isWhole(fields.holders)
export const isLockAnswer = ({ token, waiting }: Fields<LockAnswer>): boolean =>
  isVersion(token) || (token === null && (waiting === undefined || isVersion(waiting)))

export const isAcquireAnswer = (fields: Fields<AcquireAnswer>): boolean =>
  isVersion(fields.lease) ? fields.token === undefined || isLockAnswer(fields) : fields.token === null

/** A holder of a lock. */
export interface Holder {
  readonly lease: number
  readonly token: number
  readonly value: string
  /** Parliament time in ms at which the lock was granted. */
  readonly since: number
  /** Set if the holder is a reader. */
  readonly shared?: true
}
/** A lock's holders and waiters, as a query returns them. */
export interface LockState {
  /** The parliament time of the last applied decree, in ms. */
  readonly time: number
  /** The maximum number of concurrent holders; null while the lock is not held. */
  readonly permits: number | null
  readonly holders: readonly Holder[]
  /** The first {@link WAITING_SHOWN_MAX} waiters, in queue order. */
  readonly waiting: readonly { readonly lease: number; readonly value: string; readonly shared?: true }[]
  /** The total number of waiters. Reported from feature level 4 on. */
  readonly waitingCount?: number
}
/** The maximum number of waiters that an answer lists. */
export const WAITING_SHOWN_MAX = 500

/** A lease that was renewed, with the locks that it holds. */
export interface RenewedLease {
  readonly lease: number
  readonly locks: readonly { readonly lock: string; readonly token: number }[]
  /** The locks that the lease waits for, if the renewal asked for them. Reported from feature level 4 on. */
  readonly queues?: readonly string[]
}
export interface RenewAnswer {
  /**
   * The leases in the order requested; null for one that has ended. If the answer would be too long, it has only the
   * first ones, at least one. The rest were not renewed, and must be requested again.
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
