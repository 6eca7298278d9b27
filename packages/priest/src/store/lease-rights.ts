import {
  acquireBody,
  isRenewal,
  type KeyValueLaw,
  leaseBody,
  nameOfOperation,
  readOperation,
  readQuestion,
  renewQuestion,
  tagOf,
  withTag,
} from '@paxon/law'
import type { Rights } from '../rights/rights.ts'
import { type BodyRule, toKeyValueBody } from '../rights/rules.ts'

/*
 * A client can lose the right to a prefix while its lease still holds locks or keys there. That lease must not be
 * renewed. The client's own priest enforces this, since only it knows the rights file that applies. Accounts are
 * replicated, so for them the president checks too.
 */

type OwnLeases = Pick<KeyValueLaw, 'hasLease' | 'isLeaseWithin' | 'releasesBeyond'>

/** An id that no lease can have. A lease's id is its decree number, and no parliament gets this far. */
const NO_LEASE = Number.MAX_SAFE_INTEGER
/** Maximum size of a request that releases a lock or lease. A lock's name takes up to 1,024 bytes of it. */
const RELEASE_BYTES_MAX = 1_100

/**
 * Removes from a renewal request any lease that holds something the client may not write. The answer then reports that
 * lease as ended, which clients of all releases understand. Refusing the whole request would also hurt its other
 * leases.
 * @returns null if the query is unchanged
 */
export function withoutForbiddenLeases(
  question: Uint8Array,
  rights: Pick<Rights, 'name' | 'write'>,
  law: OwnLeases,
): Uint8Array | null {
  const read = isRenewal(question) ? readQuestion(question) : ''
  if (typeof read === 'string' || !('renew' in read)) return null
  const isForbidden = (lease: number) => law.hasLease(lease, rights.name) && !law.isLeaseWithin(lease, rights.write)
  const forbidden = new Set([...new Set(read.renew)].filter(isForbidden))
  if (forbidden.size === 0) return null
  return renewQuestion(
    read.renew.map((lease) => (forbidden.has(lease) ? NO_LEASE : lease)),
    read.queues,
  )
}

/**
 * Adds the quota to a request for a lease by an entry of the rights file, whose prefixes the law does not know.
 * The body is parsed as the law parses it, since its first bytes need not name its operation.
 * @returns null if the request is unchanged
 */
export function withLeaseQuota(
  body: Uint8Array,
  { account, write }: Pick<Rights, 'account' | 'write'>,
  law: Pick<KeyValueLaw, 'leaseQuotaOf'>,
): Uint8Array | null {
  const quota = account === null ? law.leaseQuotaOf(write) : undefined
  const read = quota === undefined ? '' : readOperation(body)
  if (typeof read === 'string' || (read.op !== 'lease' && read.op !== 'acquire')) return null
  const limited = read.op === 'lease' ? leaseBody(read.ttl, quota) : acquireBody({ ...read, quota })
  const tag = tagOf(body)
  return tag === null ? limited : withTag(limited, tag)
}

/**
 * Returns the store's authorization rule. A client needs no right to unlock with its own lease, just as it needs none
 * to end that lease, unless the law would ignore the request because an account has lost the prefix.
 */
export const bodyRuleOf =
  (law: OwnLeases): BodyRule =>
  (type, body, rights) => {
    const objection = toKeyValueBody(type, body, rights)
    const read = objection !== null && type === 'petition' ? readOperation(body) : ''
    if (typeof read === 'string' || read.op !== 'unlock' || !law.hasLease(read.lease, rights.name)) return objection
    return rights.account !== null && law.releasesBeyond(read, rights.write) ? objection : null
  }

/**
 * Whether a request body looks like it ends a lease or releases a lock. Such requests bypass rate limits, so a large
 * body does not qualify: it could smuggle in other data.
 */
export function mayBeRelease(body: Uint8Array): boolean {
  const name = body.length <= RELEASE_BYTES_MAX ? nameOfOperation(body) : null
  return name === 'end' || name === 'abandon' || name === 'unlock'
}

/** Returns an id for the lease that a body ends, or for the lock or queue position that it gives up; otherwise null. */
export function freedBy(
  body: Uint8Array,
  { name, write }: Pick<Rights, 'name' | 'write'>,
  law: Pick<KeyValueLaw, 'hasLease' | 'hasPlace' | 'releasesBeyond' | 'resolved'>,
): string | null {
  const asked = mayBeRelease(body) ? readOperation(body) : ''
  if (typeof asked === 'string') return null
  const read = law.resolved(asked)
  if ((read.op !== 'end' && read.op !== 'unlock') || !law.hasLease(read.lease, name)) return null
  if (law.releasesBeyond(read, write)) return null
  if (read.op === 'end') return `${read.lease}`
  return law.hasPlace(read.lock, read.lease) ? `${read.lease} ${read.lock}` : null
}
