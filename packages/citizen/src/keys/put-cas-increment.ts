import {
  attachedCas,
  attachedPut,
  type CasCondition,
  type Condition,
  type IncrementResult,
  readCasAnswer,
  readPutAnswer,
} from '@paxon/law'
import { checkOptionsOf } from '@paxon/messenger'
import { badRequest, type OptionNames } from '@paxon/wire'
import { decode, encode, keyTtlFrom, type LawCalls, type Stored, stepFrom, storedIn } from '../calls/law-calls.js'
import { type Lease, leaseId } from '../locks/lease-renewer.js'
import { checkWrite, fencedLimitsIn, isFenced, OF_WRITE, refuseLock, type WriteOptions } from './fence.js'
import type { Put } from './results.js'
import { bodyOfStep, resultOfStep, transact } from './transactions.js'

// The calls that write one key, with a lease, a time to live, or neither.

/** Options of `put`, `cas` and `update`. */
export interface PutOptions extends WriteOptions {
  /** The key is deleted when this lease ends: what `lease` has resolved with, or its id. */
  readonly lease?: Lease | number | undefined
}

/** The time to live of a key: among the options of `put`, and beside the `to` of `cas`. */
export interface KeyTtl {
  /**
   * The key is deleted after this time, from 1 ms to a year, and never before. The time stands still without a
   * president, so put a deadline that must hold into the value too. It has no effect beside a `lease`.
   */
  readonly ttlMs?: number | undefined
}

/** What `cas` writes, and on which condition. `lease` means the same here as among the options. */
export type CasChange<Value = string> = { readonly to: Value } & (
  | Exclude<CasCondition, { readonly if: string }>
  | { readonly if: Value }
  | { readonly ifVersion: number | null }
) &
  Pick<PutOptions, 'lease'> &
  KeyTtl

/** Options of `increment`. */
export interface IncrementOptions extends WriteOptions {
  /** A whole number, also a negative one. Default 1. */
  readonly by?: number | undefined
  /** If this call creates the key, it is deleted after this time. Later calls do not move that. */
  readonly ttlMs?: number | undefined
}

/** The result of `increment`. */
export interface Incremented extends IncrementResult {
  /** The number of the decree. It equals `version`. */
  readonly decree: number
}

/** The result of `cas`. `value` and `version` are those after the call: the new ones, or those that did not match. */
export type Swapped<Value = string> = {
  /** The number of the decree. */
  readonly decree: number
} & (
  | {
      /** Whether the condition held, so that the value was written. */
      readonly ok: true
      readonly value: Value
      readonly version: number
    }
  | ({ readonly ok: false } & Stored<Value>)
)

export const OF_PUT: OptionNames<PutOptions> = { lease: true, ...OF_WRITE }
const OF_EXPIRING_PUT: OptionNames<PutOptions & KeyTtl> = { ...OF_PUT, ttlMs: 'rare' }
const OF_INCREMENT: OptionNames<IncrementOptions> = { by: true, ttlMs: true, ...OF_WRITE }
const OF_CHANGE = { to: true, if: true, ifVersion: true, ifAbsent: true, lease: 'rare' } as const
const OF_EXPIRING_CHANGE = { ...OF_CHANGE, ttlMs: 'rare' } as const

/** What this store and others call the time after which a key ends. */
const TTL_NAMES = ['ttl', 'ttlMs', 'EX', 'expiresIn']
const TTL_ADVICE =
  'A key expires if you give ttlMs among the options of put, or beside the "to" of cas, and no lease; update keeps it.'
const ADVICE = new Map(TTL_NAMES.map((name) => [name, TTL_ADVICE]))

/** Whether a `put` with these options gives its key a time to live. */
const expires = (options: (PutOptions & KeyTtl) | undefined): boolean =>
  options?.ttlMs !== undefined && options.lease === undefined

export function put(calls: LawCalls, key: string, value: string, options?: PutOptions & KeyTtl): Promise<Put> {
  const body = () => putWith(key, value, options)
  return calls.petition(body, options, ({ decree, body: answer }) => ({ decree, version: versionIn(answer, options) }))
}

/** The body of a `put`. @throws ParliamentError BAD_REQUEST, TOO_LARGE */
function putWith(key: string, value: string, options?: PutOptions & KeyTtl): Uint8Array {
  if (options === undefined) return encode(() => attachedPut(key, value), { key, value })
  if (expires(options)) {
    checkWrite('put', options, OF_EXPIRING_PUT)
    return bodyOfStep({ put: key, value, ttlMs: keyTtlFrom('ttlMs', options.ttlMs) }, { key, value }, options)
  }
  const ttl = TTL_NAMES.find((name) => Reflect.get(Object(options), name) !== undefined)
  if (ttl !== undefined && options.lease === undefined)
    throw badRequest(`A put has no "${ttl}": write ttlMs, with a time in ms.`)
  const lease = leaseFor('put', options)
  if (isFenced(options)) return bodyOfStep({ put: key, value, ...(lease && { lease }) }, { key, value }, options)
  return encode(() => attachedPut(key, value, lease), { key, value })
}

/** The version in the answer to {@link putWith}. @throws ParliamentError if the law has refused it */
const versionIn = (answer: Uint8Array, options: (PutOptions & KeyTtl) | undefined): number =>
  (expires(options) || isFenced(options)
    ? resultOfStep<'put'>(answer, options)
    : decode(readPutAnswer, answer, 'unknown')
  ).version

/** Adds to a counter. @throws ParliamentError in its promise */
export function increment(calls: LawCalls, key: string, options?: IncrementOptions): Promise<Incremented> {
  const body = () => {
    if (typeof options === 'number')
      throw badRequest(`The options must be an object, and not ${options}: write increment(key, { by: ${options} }).`)
    checkWrite('increment', options, OF_INCREMENT)
    const { by = 1, ttlMs } = options ?? {}
    const step = { increment: key, by: stepFrom('by', by) }
    return bodyOfStep(ttlMs === undefined ? step : { ...step, ttlMs: keyTtlFrom('ttlMs', ttlMs) }, { key }, options)
  }
  return calls.petition(body, options, ({ decree, body: answer }) => ({
    decree,
    ...resultOfStep<'increment'>(answer, options),
  }))
}

/**
 * Checks the options of a write, and returns the id of its lease. A `ttlMs` among them has no effect, since programs
 * hand over the options of their locks, and would lose keys.
 */
export function leaseFor(call: string, options: PutOptions | undefined, names = OF_PUT): number | undefined {
  checkWrite(call, options, names, { advice: ADVICE })
  return options?.lease === undefined ? undefined : leaseId('lease', options.lease)
}

/** Compares and sets. @throws ParliamentError in its promise */
export async function cas(calls: LawCalls, key: string, change: CasChange, options?: PutOptions): Promise<Swapped> {
  const names = (change?.lease ?? options?.lease) === undefined ? OF_EXPIRING_CHANGE : OF_CHANGE
  const rules = { what: 'the new value and condition of cas', advice: ADVICE, refusesConditions: true }
  refuseLock('The second argument of cas', change, 'give { lock } as the third')
  checkOptionsOf('the second argument of cas', change, names, rules)
  const {
    to,
    if: value,
    ifVersion,
    ifAbsent,
  }: { to: string; if?: string; ifVersion?: unknown; ifAbsent?: true } = change
  // The law knows an absent key only as `ifAbsent`.
  const isAbsent = ifVersion === null && ifAbsent === undefined
  const condition = (isAbsent ? { to, if: value, ifAbsent: true } : change) as { readonly to: string } & CasCondition
  const body = encode(() => attachedCas(key, condition), value === undefined ? { key, to } : { key, to, if: value })
  const lease = leaseOfCas(change, options)
  const ttlMs = lease === undefined && change.ttlMs !== undefined ? keyTtlFrom('ttlMs', change.ttlMs) : undefined
  if (lease === undefined && ttlMs === undefined && !isFenced(options))
    return await calls.petition(
      () => body,
      options,
      ({ decree, body: bytes }): Swapped => {
        const answer = decode(readCasAnswer, bytes, 'unknown')
        return answer.ok ? { decree, ok: true, value: to, version: decree } : { decree, ok: false, ...storedIn(answer) }
      },
    )
  // The law's `cas` would ignore a lease, a time to live and a lock. A transaction does the same with them.
  const { ok, decree, results } = await transact(
    calls,
    { if: [conditionOf(key, condition)], then: [{ put: key, value: to, lease, ttlMs }], else: [{ get: key }] },
    fencedLimitsIn(options),
  )
  return ok ? { decree, ok, value: to, version: decree } : { decree, ok, ...results[0] }
}

/** @throws ParliamentError BAD_REQUEST */
function leaseOfCas(change: CasChange, options: PutOptions | undefined): number | undefined {
  const ofOptions = leaseFor('cas', options)
  const ofChange = change.lease === undefined ? undefined : leaseId('lease', change.lease)
  if (ofOptions !== undefined && ofChange !== undefined && ofOptions !== ofChange)
    throw badRequest(`cas has the lease ${ofChange} beside "to" and the lease ${ofOptions} in its options: give one.`)
  return ofOptions ?? ofChange
}

function conditionOf(key: string, change: CasCondition): Condition {
  const { if: is, ifVersion: version } = change as { readonly if?: string; readonly ifVersion?: number }
  return version === undefined ? { key, is: is ?? null } : { key, version }
}
