import { type CasCondition, type Condition, casBody, putBody, readCasAnswer } from '@paxon/law'
import { type OptionNames, warnOfIgnored } from '@paxon/messenger'
import { badRequest, checkOptions } from '@paxon/wire'
import { limitsIn } from './deadline.js'
import { decode, encode, type LawCalls, type Stored, storedIn } from './law-calls.js'
import { type Lease, leaseId } from './leases.js'
import { CALL_OPTIONS, type CallOptions, checkCallOptions, OF_EVERY_CALL } from './options.js'
import { transact } from './transactions.js'

// The calls that write one key, with a lease or without.

/** Options of `put`, `cas` and `update`. */
export interface PutOptions extends CallOptions {
  /** The key is deleted when this lease ends: what `lease` has resolved with, or its id. */
  readonly lease?: Lease | number | undefined
}

/** What `cas` writes, and on which condition. `lease` means the same here as among the options. */
export type CasChange = { readonly to: string } & CasCondition & Pick<PutOptions, 'lease'>

/** The result of `cas`. `value` and `version` are those after the call: the new ones, or those that did not match. */
export type Swapped = {
  /** The number of the decree. */
  readonly decree: number
} & (
  | {
      /** Whether the condition held, so that the value was written. */
      readonly ok: true
      readonly value: string
      readonly version: number
    }
  | ({ readonly ok: false } & Stored)
)

const OF_WRITE: OptionNames<PutOptions> = { lease: true, ...OF_EVERY_CALL }
const PUT_OPTIONS = [...CALL_OPTIONS, 'lease']
const CONDITIONS = ['if', 'ifVersion', 'ifAbsent']
const OF_CHANGE = { to: true, if: true, ifVersion: true, ifAbsent: true, lease: true } as const

/** What other stores call the time after which a key ends. */
const TTL_NAMES = ['ttl', 'ttlMs', 'EX', 'expiresIn']
const TTL_ADVICE =
  'A key stays until it is deleted, or until its lease ends: give ttlMs to lease(), and that lease to this call.'
const ADVICE = new Map(TTL_NAMES.map((name) => [name, TTL_ADVICE]))

/** The body of a `put`. @throws ParliamentError BAD_REQUEST, TOO_LARGE */
export function putWith(key: string, value: string, options: PutOptions = {}): Uint8Array {
  checkOptions('the options of a put', options, PUT_OPTIONS)
  const ttl = TTL_NAMES.find((name) => Reflect.get(options, name) !== undefined)
  if (ttl !== undefined && options.lease === undefined) throw badRequest(`A put has no "${ttl}". ${TTL_ADVICE}`)
  const lease = leaseFor('put', options)
  return encode(() => putBody(key, value, lease), { key, value })
}

/**
 * Checks the options of a write. A time to live among them must stay without effect: programs hand over the options of
 * their locks, and would lose keys.
 * @returns the id of its lease, if it has one
 * @throws ParliamentError BAD_REQUEST
 */
export function leaseFor(call: string, options: PutOptions | undefined): number | undefined {
  if (options === undefined) return undefined
  checkCallOptions(options)
  const lease = options.lease === undefined ? undefined : leaseId('lease', options.lease)
  warnOfIgnored(call, options, OF_WRITE, ADVICE)
  return lease
}

/** Compares and sets. @throws ParliamentError in its promise */
export async function cas(calls: LawCalls, key: string, change: CasChange, options?: PutOptions): Promise<Swapped> {
  checkOptions('the new value and condition of cas', change, ['to', ...CONDITIONS])
  const { to, if: value } = change as { readonly to: string; readonly if?: string }
  const body = encode(() => casBody(key, change), value === undefined ? { key, to } : { key, to, if: value })
  const lease = leaseOfCas(change, options)
  if (lease === undefined)
    return await calls.petition(
      () => body,
      options,
      ({ decree, body: bytes }): Swapped => {
        const answer = decode(readCasAnswer, bytes, 'unknown')
        return answer.ok ? { decree, ok: true, value: to, version: decree } : { decree, ok: false, ...storedIn(answer) }
      },
    )
  // The law's `cas` does not read a lease, and would keep the key for ever. A transaction does the same with one.
  const { ok, decree, results } = await transact(
    calls,
    { if: [conditionOf(key, change)], then: [{ put: key, value: to, lease }], else: [{ get: key }] },
    limitsIn(options),
  )
  return ok ? { decree, ok, value: to, version: decree } : { decree, ok, ...results[0] }
}

/** @throws ParliamentError BAD_REQUEST */
function leaseOfCas(change: CasChange, options: PutOptions | undefined): number | undefined {
  const ofOptions = leaseFor('cas', options)
  const ofChange = change.lease === undefined ? undefined : leaseId('lease', change.lease)
  if (ofOptions !== undefined && ofChange !== undefined && ofOptions !== ofChange)
    throw badRequest(`cas has the lease ${ofChange} beside "to" and the lease ${ofOptions} in its options: give one.`)
  warnOfIgnored('the second argument of cas', change, OF_CHANGE, ADVICE)
  return ofOptions ?? ofChange
}

function conditionOf(key: string, change: CasCondition): Condition {
  const { if: is, ifVersion: version } = change as { readonly if?: string; readonly ifVersion?: number }
  return version === undefined ? { key, is: is ?? null } : { key, version }
}
