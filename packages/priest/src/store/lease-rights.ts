import { isRenewal, type KeyValueLaw, nameOfOperation, readOperation, readQuestion, renewQuestion } from '@paxon/law'
import type { Rights } from '../rights/rights.js'
import { type BodyRule, toKeyValueBody } from '../rights/rules.js'

/*
 * A lease outlasts the request that began it, so it may have locks and keys under a prefix that its entry has lost
 * since. The priest of the citizen looks that up in its own law, because it alone knows the rights of an entry.
 * For an account the president does so too.
 */

type OwnLeases = Pick<KeyValueLaw, 'hasLease' | 'isLeaseWithin'>

/** No lease has this number: a lease has the number of its decree, and the opening of a session comes before it. */
const NO_LEASE = 1
/** The name of a lock has up to 1,024 bytes as JSON. */
const RELEASE_BYTES_MAX = 1_100

/**
 * Takes the leases out of a renewal that have something which the entry may not write. They are not renewed, and the
 * answer says that they have ended, which clients of all releases understand. A refusal would hit the other leases too.
 * @returns null if the question stays as it is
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

/** The rule for bodies. An entry needs no right to give back a lock of its own lease, as it needs none to end that. */
export const bodyRuleOf =
  (law: OwnLeases): BodyRule =>
  (type, body, rights) => {
    const objection = toKeyValueBody(type, body, rights)
    const read = objection !== null && type === 'petition' ? readOperation(body) : ''
    return typeof read === 'object' && read.op === 'unlock' && law.hasLease(read.lease, rights.name) ? null : objection
  }

/** A release has short texts, and must not carry other bytes past the limit of an account. */
export function mayBeRelease(body: Uint8Array): boolean {
  const name = body.length <= RELEASE_BYTES_MAX ? nameOfOperation(body) : null
  return name === 'end' || name === 'unlock'
}

/** Names the lease that a body ends, or the lock or the place in its queue that it gives back; null for neither. */
export function freedBy(
  body: Uint8Array,
  owner: string,
  law: Pick<KeyValueLaw, 'hasLease' | 'hasPlace'>,
): string | null {
  const read = mayBeRelease(body) ? readOperation(body) : ''
  if (typeof read === 'string' || (read.op !== 'end' && read.op !== 'unlock') || !law.hasLease(read.lease, owner))
    return null
  if (read.op === 'end') return `${read.lease}`
  return law.hasPlace(read.lock, read.lease) ? `${read.lease} ${read.lock}` : null
}
