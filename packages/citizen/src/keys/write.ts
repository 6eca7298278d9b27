import {
  attachedCas,
  attachedPut,
  attachedTransaction,
  type CasCondition,
  chainedTransaction,
  deleteBody,
  readCasAnswer,
  readDeleteAnswer,
  readPutAnswer,
  readTransactAnswer,
  type StepAnswers,
  type Transaction,
  type TransactOperation,
} from '@paxon/law'
import type { KeyWrite, PetitionId } from '../calls/call.ts'
import { decode, encode, type LawCalls, type Stored, storedIn } from '../calls/law-calls.ts'
import type { CallOptions } from '../options.ts'
import type { SentWrite } from './chains.ts'
import { checkHeld, type Fence, NO_FENCE, notHeldError, restOf } from './fence.ts'
import { noteWrite } from './plain-reads.ts'

// Describes a write of one key. `operationOf` chooses the law's operation for it, and `passWrite` sends that.
// `lifetime` and `fence` (the locks that must be held) come from the call's options; see write-options.ts.

export interface Write<Value extends NewValue = NewValue> {
  readonly key: string
  readonly value: Value
  readonly lifetime: Lifetime
  readonly condition: Condition | null
  readonly fence: Fence
  /** Whether `tryWrite` keeps it in order with the citizen's other writes of the key, as `passWrite` always does. */
  readonly keepsOrder?: true
}

export type NewValue =
  | { readonly kind: 'put'; readonly text: string }
  | { readonly kind: 'delete' }
  | { readonly kind: 'increment'; readonly by: number }

/** When the key is deleted. An increment keeps an existing key's lifetime, and can give a new key only a TTL. */
export type Lifetime =
  | { readonly kind: 'permanent' }
  | { readonly kind: 'lease'; readonly lease: number }
  | { readonly kind: 'ttl'; readonly ttlMs: number }
  /** The key keeps its current TTL, if any, and gets this lease or none. */
  | { readonly kind: 'kept ttl'; readonly lease: number | undefined }
  /** The key keeps its current lease and TTL, if any. */
  | { readonly kind: 'kept lease'; readonly hasTtl: boolean }

export const PERMANENT: Lifetime = { kind: 'permanent' }

export type Has = { readonly is: string | null } | { readonly version: number }

export interface Condition {
  /**
   * What the key must have for the write to happen: a value, or a version. `is: null` means that the key must not
   * exist. `after` means the version created by an earlier write, which may still be in flight.
   */
  readonly has: Has | { readonly after: SentWrite }
  /**
   * Whether a failed write returns the key's actual value. That costs memory: the priests cache the answer for retries,
   * however large it is.
   */
  readonly tellsValue: boolean
}

export type Operation =
  | { readonly op: 'put'; readonly key: string; readonly value: string; readonly lease: number | undefined }
  | { readonly op: 'delete'; readonly key: string }
  | ({ readonly op: 'cas'; readonly key: string; readonly to: string } & CasCondition)
  | ({ readonly op: 'transact' } & Transaction)
  | ({ readonly op: 'chained' } & Parameters<typeof chainedTransaction>[0])

/**
 * Chooses the simplest operation of the law that implements a write. Simpler operations work at lower feature levels
 * and allow larger values. Only a transaction can check a lock or set a TTL.
 * @param id the write's session and sequence number. A pipelined write needs the session to refer to the write before
 * it.
 */
export function operationOf({ key, value, lifetime, condition, fence }: Write, id?: PetitionId): Operation {
  const has = condition?.has
  if (has !== undefined && 'after' in has) {
    const after = id === undefined ? 0 : has.after.seqIn(id)
    return { op: 'chained', if: [{ key, after }, ...fence.conditions], then: [stepOf(key, value, lifetime)], else: [] }
  }
  if (fence === NO_FENCE) {
    if (value.kind === 'delete' && condition === null) return { op: 'delete', key }
    if (value.kind === 'put' && condition === null && lifetime.kind === 'permanent')
      return { op: 'put', key, value: value.text, lease: undefined }
    if (value.kind === 'put' && condition === null && lifetime.kind === 'lease')
      return { op: 'put', key, value: value.text, lease: lifetime.lease }
    if (value.kind === 'put' && has !== undefined && condition?.tellsValue && lifetime.kind === 'permanent')
      return { op: 'cas', key, to: value.text, ...casConditionOf(has) }
  }
  // Each lock is a condition `{ held, token }`.
  return {
    op: 'transact',
    if: [...(has === undefined ? [] : [{ key, ...has }]), ...fence.conditions],
    then: [stepOf(key, value, lifetime)],
    else: condition?.tellsValue ? [{ get: key }] : [],
  }
}

const casConditionOf = (has: Has): CasCondition =>
  'version' in has ? { ifVersion: has.version } : has.is === null ? { ifAbsent: true } : { if: has.is }

function stepOf(key: string, value: NewValue, lifetime: Lifetime): TransactOperation {
  if (value.kind === 'delete') return { delete: key }
  const ttl = lifetime.kind === 'ttl' && { ttlMs: lifetime.ttlMs }
  if (value.kind === 'increment') return { increment: key, by: value.by, ...ttl }
  if (lifetime.kind === 'kept lease')
    return { put: key, value: value.text, keepLease: true, ...(lifetime.hasTtl && { keepTtl: true }) }
  const lease = 'lease' in lifetime && lifetime.lease !== undefined && { lease: lifetime.lease }
  return { put: key, value: value.text, ...lease, ...ttl, ...(lifetime.kind === 'kept ttl' && { keepTtl: true }) }
}

/** The condition that nobody has written a key since it was read. */
export const unchanged = (version: number | null, tellsValue: boolean): Condition => ({
  has: version === null ? { is: null } : { version },
  tellsValue,
})

/** The result of a write whose locks were held. Only a conditional write can fail. */
export type Written<Value extends NewValue = NewValue> =
  | { readonly decree: number; readonly ok: true; readonly result: StepAnswers[Value['kind']] }
  /** `found` is the key's actual state, if the condition has `tellsValue`. */
  | { readonly decree: number; readonly ok: false; readonly found: Stored }

/**
 * Submits an unconditional write synchronously, so that writes keep their call order. Errors reject the promise.
 * @param describe may throw on an invalid argument
 */
export function passWrite<Value extends NewValue, T>(
  calls: LawCalls,
  describe: () => Write<Value> & { readonly condition: null },
  limits: CallOptions | undefined,
  resultOf: (decree: number, result: StepAnswers[Value['kind']]) => T,
): Promise<T> {
  let [op, fence]: [Operation['op'], Fence] = ['put', NO_FENCE]
  const writes: KeyWrite[] = []
  const body = () => {
    const write = describe()
    writes.push(keyWriteOf(write))
    noteWrite(write.key)
    const operation = operationOf(write)
    op = operation.op
    fence = write.fence
    return bodyOf(write, operation)
  }
  return calls.petition(
    body,
    limits,
    ({ decree, body: answer }) => {
      const written = writtenIn<Value>(op, decree, answer)
      if (!written.ok) throw notHeldError(fence)
      return resultOf(decree, written.result)
    },
    undefined,
    writes,
  )
}

const keyWriteOf = ({ key, value }: Write): KeyWrite => ({
  kind: value.kind === 'increment' ? 'increment' : 'key',
  name: key,
})

/**
 * Sends a write that may have a condition. Not `async`, which would cost an extra promise per key.
 * @param sent receives the write's id, so that the next pipelined write can refer to it
 */
export function tryWrite(
  calls: LawCalls,
  write: Write,
  limits: CallOptions | undefined,
  sent: SentWrite | null = null,
): Promise<Written> {
  const { fence, condition } = write
  noteWrite(write.key)
  const [operation, begunAt] = [operationOf(write), calls.clock.now()]
  const passing = calls.petition(
    () => bodyOf(write, operation),
    limits,
    ({ decree, body }) => {
      const written = writtenIn(operation.op, decree, body)
      if (!written.ok && condition === null) throw notHeldError(fence)
      return written
    },
    sent === null
      ? undefined
      : (id) => {
          sent.id = id
          return operation.op === 'chained' ? bodyOf(write, operationOf(write, id)) : null
        },
    write.keepsOrder && [keyWriteOf(write)],
  )
  if (fence === NO_FENCE || condition === null) return passing
  // The law does not report which condition failed, so check whether it was the lock.
  return passing.then(async (written) => {
    if (!written.ok) await checkHeld(calls, fence, restOf(calls, limits, begunAt))
    return written
  })
}

/** @throws ParliamentError BAD_REQUEST, TOO_LARGE */
export function bodyOf(write: Write, operation = operationOf(write)): Uint8Array {
  return encode(() => {
    if (operation.op === 'put') return attachedPut(operation.key, operation.value, operation.lease)
    if (operation.op === 'delete') return deleteBody(operation.key)
    if (operation.op === 'chained') return chainedTransaction(operation)
    return operation.op === 'cas' ? attachedCas(operation.key, operation) : attachedTransaction(operation)
  }, textsOf(write))
}

/** Returns the write's strings under their argument names, for error messages. */
function textsOf({ key, value, condition }: Write): Readonly<Record<string, string>> {
  if (value.kind !== 'put') return { key }
  if (!condition?.tellsValue) return { key, value: value.text }
  const { has } = condition
  return 'is' in has && has.is !== null ? { key, to: value.text, if: has.is } : { key, to: value.text }
}

/** @throws ParliamentError if the law has refused the write */
function writtenIn<Value extends NewValue>(op: Operation['op'], decree: number, answer: Uint8Array): Written<Value> {
  const passed = (result: unknown) => ({ decree, ok: true, result: result as StepAnswers[Value['kind']] }) as const
  if (op === 'put') return passed(decode(readPutAnswer, answer, 'unknown'))
  if (op === 'delete') return passed(decode(readDeleteAnswer, answer, 'unknown'))
  if (op === 'cas') {
    const swapped = decode(readCasAnswer, answer, 'unknown')
    return swapped.ok ? passed({ version: decree }) : { decree, ok: false, found: storedIn(swapped) }
  }
  const { ok, results } = decode(readTransactAnswer, answer, 'unknown')
  return ok ? passed(results[0]) : { decree, ok, found: (results[0] ?? { value: null, version: null }) as Stored }
}
