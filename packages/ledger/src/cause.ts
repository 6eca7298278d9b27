import { decodeEnvelope, type Operation, readDate, readOperation, STEP_NAMES } from '@paxon/law'

/** Describes the write behind a change: when it was proposed, by whom, and with which operation. */
export interface Cause {
  /** In ISO 8601, by the clock of the president that proposed it; null where the decree has no date. */
  readonly time: string | null
  /**
   * The name of the account or rights file entry whose secret the client used. Null for the main secret, and for
   * decrees that a president proposes by itself.
   */
  readonly who: string | null
  /** `put`, `delete`, `cas`, `increment`, `deletePrefix`, `transact`, `ttl` or `leaseEnd`. */
  readonly operation: string
}

/** Returns the time, author and operation of a decree that has changed a key. */
export function causeOf(decree: Uint8Array, level?: number): Cause {
  const date = readDate(decree)
  const time = date === null ? null : new Date(date).toISOString()
  const envelope = decodeEnvelope(decree)
  if (envelope?.kind !== 'decree')
    return { time, who: null, operation: envelope?.kind === 'sweep' ? 'ttl' : 'leaseEnd' }
  return { time, who: envelope.owner ?? null, operation: operationIn(envelope.body, level) }
}

function operationIn(body: Uint8Array, level?: number): string {
  const operation = readOperation(body, level)
  // A subclass of the store may have operations of its own.
  if (typeof operation === 'string') return 'other'
  if (!('then' in operation)) return operation.op === 'end' || operation.op === 'abandon' ? 'leaseEnd' : operation.op
  // A client may send an update as a transaction, to depend on its own previous write (`after`) or to keep the key's
  // lease. Report that as `cas`, like any other update.
  if (isUpdate(operation)) return 'cas'
  // Clients send `increment`, `deletePrefix` and a put with a TTL as a transaction of that one step.
  const [step = {}] = operation.if.length === 0 && operation.then.length === 1 ? operation.then : []
  return STEP_NAMES.find((name) => name in step) ?? 'transact'
}

function isUpdate({ if: [condition, ...others], then: [step, ...more] }: Extract<Operation, { then: unknown }>) {
  if (condition === undefined || step === undefined || !('put' in step)) return false
  if (!('after' in condition || ('version' in condition && condition.key === step.put && step.keepLease))) return false
  return others.length + more.length === 0 && (step.lease ?? step.ttlMs ?? step.keepTtl) === undefined
}
