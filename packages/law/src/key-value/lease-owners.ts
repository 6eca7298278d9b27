import type { Reason } from './fields.js'
import { leaseEnded } from './lease-operations.js'
import type { Leases } from './leases.js'
import type { Answer, Operation } from './operations.js'
import type { Condition } from './transaction-json.js'

/**
 * A lease belongs to the entry of the rights that began it, and has ended for all other entries. Its number is easy to
 * guess, and whoever ends it deletes its keys and frees its locks. The shared secret may use any lease.
 *
 * @param asker null for the shared secret
 * @param owner as {@link Leases.ownerOf} gives it
 */
export const mayUse = (asker: string | null, owner: string | null | undefined): boolean =>
  asker === null ? owner !== undefined : owner === asker

/**
 * Answers an operation that would use the lease of another owner, as if that lease had ended. Each operation has a
 * case here, so that a new one does not compile before somebody has decided on it.
 * @returns null for an operation that may be carried out
 */
export function answerForForeignLease(
  operation: Operation,
  asker: string,
  leases: Pick<Leases, 'ownerOf'>,
  holds: (condition: Condition) => boolean,
): Answer | Reason | null {
  const isForeign = (lease: number) => !mayUse(asker, leases.ownerOf(lease))
  const refusalOf = (step: object) =>
    'lease' in step && typeof step.lease === 'number' && isForeign(step.lease) ? leaseEnded(step.lease) : null
  switch (operation.op) {
    case 'put':
    case 'lock':
    case 'share':
    case 'steal':
      return refusalOf(operation)
    case 'transact':
    case 'transact2': {
      const steps = operation.if.every(holds) ? operation.then : operation.else
      return steps.map(refusalOf).find((refusal) => refusal !== null) ?? null
    }
    case 'end':
      return isForeign(operation.lease) ? { ended: false } : null
    case 'unlock':
      return isForeign(operation.lease) ? { released: false } : null
    // Freeing names the lease of a holder, which may be anybody's: the right to write the lock allows it.
    case 'free':
    case 'delete':
    case 'cas':
    case 'limit':
    case 'lease':
      return null
  }
}
