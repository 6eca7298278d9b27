import { badRequest, checkOptionsOf, type OptionAdvice, type OptionNames } from '@paxon/wire'
import { keyTtlFrom } from '../calls/law-calls.ts'
import { checkCall, OF_EVERY_CALL } from '../options.ts'
import { type Fence, fenceIn, isLock, NO_FENCE, type WriteOptions } from './fence.ts'
import { isLease, type Lease, leaseId, optionsBeside } from './lease.ts'
import { type Lifetime, PERMANENT } from './write.ts'

/** Options of `put`, `cas` and `update`. */
export interface PutOptions extends WriteOptions {
  /** A lease, or its id. The key is deleted when the lease ends. */
  readonly lease?: Lease | number | undefined
}

/** A key's time to live, given in the options of `put` or next to `to` in `cas`. */
export interface KeyTtl {
  /**
   * The key is deleted after this time, from 1 ms to a year, and never earlier. The countdown pauses while there is no
   * president. It does not go with `lease`.
   */
  readonly ttlMs?: number | undefined
}

interface Row {
  readonly names: OptionNames
  /** The call to suggest for a `lease` or `ttlMs` that this call lacks, with `?` in place of the option. */
  readonly instead?: string
  /** Where to give a lock, if this call is only part of a write and so takes none. */
  readonly lockGoes?: string
}

const OF_WRITE: OptionNames<WriteOptions> = { ...OF_EVERY_CALL, lock: true }

/** The options of each write. A test compares what the calls do with the table in docs/reference/CALLS.md. */
const WRITE_OPTIONS = {
  put: { names: { ...OF_WRITE, lease: true, ttlMs: true } },
  cas: { names: { ...OF_WRITE, lease: true }, instead: 'cas(key, { ifVersion, to, ? })' },
  'the second argument of cas': {
    names: { to: true, if: true, ifVersion: true, ifAbsent: true, lease: true, ttlMs: true },
    lockGoes: 'as the third argument',
  },
  update: {
    names: { ...OF_WRITE, lease: true, keepLease: true },
    instead: 'tx.put(key, value, { ? }) within atomically',
  },
  expire: { names: { ...OF_WRITE, ttlMs: true }, instead: 'put(key, value, { ? })' },
  increment: {
    names: { ...OF_WRITE, by: true, ttlMs: true },
    instead: "cas(key, { ifAbsent: true, to: '0', ? }) before it",
  },
  delete: { names: OF_WRITE },
  putAll: { names: { ...OF_WRITE, onProgress: true }, instead: 'put(key, value, { ? }) for each key' },
  deletePrefix: { names: OF_WRITE },
  transact: { names: OF_WRITE, instead: 'the step { put: key, value, ? }' },
  atomically: { names: OF_WRITE, instead: 'tx.put(key, value, { ? })' },
  'put of atomically': {
    names: { lease: true, ttlMs: true, keepTtl: true, keepLease: true },
    lockGoes: 'to atomically itself',
  },
} as const satisfies Readonly<Record<string, Row>>

export type WriteCall = keyof typeof WRITE_OPTIONS

/** The key lifetime and lock conditions that a call's options specify. */
export interface Terms {
  readonly lifetime: Lifetime
  readonly fence: Fence
}

type GivenOptions = PutOptions & { readonly ttlMs?: number | null | undefined }

const NO_TERMS: Terms = { lifetime: PERMANENT, fence: NO_FENCE }
/** The fields of a lock, or of a list of locks, that is passed as the options. */
const OF_LOCK: OptionNames = { name: true, token: true, tokens: true, mode: true }

/**
 * Validates and parses a write's options by its row in `WRITE_OPTIONS`. The caller parses its own extra options.
 * @param otherLease a lease given in another argument
 * @throws ParliamentError BAD_REQUEST
 */
export function termsOf(call: WriteCall, options: GivenOptions | undefined, otherLease?: number): Terms {
  if (options === undefined) return NO_TERMS
  const given = optionsMeant(call, options)
  const fence = checkWriteOptions(call, given)
  const lease = given.lease === undefined ? otherLease : leaseId('lease', given.lease)
  if (otherLease !== undefined && lease !== otherLease)
    throw badRequest(`cas has the lease ${lease} beside "to" and the lease ${otherLease} in its options: give one.`)
  // In `expire`, null makes the key permanent.
  if (given.ttlMs === undefined || (given.ttlMs === null && call === 'expire'))
    return { lifetime: lease === undefined ? PERMANENT : { kind: 'lease', lease }, fence }
  if (lease !== undefined)
    throw badRequest(`${call} has a lease and ttlMs: give one, since a key ends with its lease or after its time.`)
  return { lifetime: { kind: 'ttl', ttlMs: keyTtlFrom('ttlMs', given.ttlMs) }, fence }
}

/**
 * Converts a lease that was passed in place of the options to `{ lease }`. Without this, the lease's `ttlMs` field
 * would be read as the key's TTL, and the key would expire before the lease.
 * @throws ParliamentError BAD_REQUEST if the options are a transaction or a client
 */
export function optionsMeant<Options extends GivenOptions>(call: WriteCall, given: Options): Options {
  if (typeof Object(given).put === 'function')
    throw badRequest(`${call} cannot take a transaction or a client as its options: write with its own put or delete.`)
  return isLease(given) ? ({ lease: given, ...optionsBeside(given) } as GivenOptions as Options) : given
}

/** Checks the option names, and returns the locks. @throws ParliamentError BAD_REQUEST */
export function checkWriteOptions(call: WriteCall, given: GivenOptions): Fence {
  const { names, instead, lockGoes }: Row = WRITE_OPTIONS[call]
  const advice: OptionAdvice = (name, value) => {
    if (name === 'lease' || name === 'ttlMs') return instead && `For that, use ${instead.replace('?', name)}.`
    if (name === 'token' || isLock(value) || (lockGoes && isLock(given)))
      return `To fence the write, give the whole lock as { lock }${lockGoes ? ` ${lockGoes}` : ''}.`
    return undefined
  }
  if (lockGoes !== undefined) {
    checkOptionsOf(call, given, names, advice)
    return NO_FENCE
  }
  const fence = fenceIn(given)
  checkCall(call, given, fence !== NO_FENCE && fence.lock === given ? { ...names, ...OF_LOCK } : names, advice)
  return fence
}
