import { checkOptionsOf } from '@paxon/messenger'
import { badRequest, type OptionNames } from '@paxon/wire'
import { keyTtlFrom } from '../calls/law-calls.ts'
import { checkCall, OF_EVERY_CALL } from '../options.ts'
import { type Fence, fenceIn, misnamedLockIn, NO_FENCE, refuseLock, type WriteOptions } from './fence.ts'
import { isLease, type Lease, leaseId } from './lease.ts'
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

/**
 * How one write method treats each option. A call that can create a key `refuses` an option that it cannot honour,
 * since the key would never end. Any other call `drops` it, with a warning.
 *
 * A call must not begin to take an option that it has once dropped. For example, programs pass their lock options to
 * writes too. If `ttlMs` began to take effect there, it would delete their keys.
 */
interface Row {
  readonly lease: 'takes' | 'refuses' | 'drops'
  /** `needs` means that the option is required. It may then be null, which makes the key permanent. */
  readonly ttlMs: 'takes' | 'takes without a lease' | 'needs' | 'refuses' | 'drops'
  /**
   * Whether the call takes a lock. A call that is only part of a write, such as `tx.put`, takes no lock, deadline or
   * signal. `refusesFor` is then the advice in the error for a lock.
   */
  readonly lock: 'takes' | { readonly refusesFor: string }
  /**
   * The options that only this call has. `true` rejects likely misspellings of the name, and `'rare'` does not. A
   * shared option may be listed to override that setting.
   */
  readonly own?: OptionNames
  /** The call to suggest when an option is refused or dropped, with `?` in place of the option. */
  readonly instead?: string
  /**
   * Whether it is an error to pass a lease in place of the options. Other calls treat that as `{ lease }`, and use
   * the lease's signal.
   */
  readonly refusesLease?: true
}

/** What each call does with each option. A test compares this with the calls, and with docs/reference/CALLS.md. */
export const WRITE_OPTIONS = {
  put: { lease: 'takes', ttlMs: 'takes without a lease', lock: 'takes' },
  cas: { lease: 'takes', ttlMs: 'refuses', lock: 'takes', instead: 'cas(key, { ifVersion, to, ? })' },
  'the second argument of cas': {
    lease: 'takes',
    ttlMs: 'takes without a lease',
    lock: { refusesFor: 'give { lock } as the third' },
    own: { to: true, if: true, ifVersion: true, ifAbsent: true, lease: 'rare' },
  },
  update: {
    lease: 'takes',
    ttlMs: 'refuses',
    lock: 'takes',
    own: { keepLease: true },
    instead: 'tx.put(key, value, { ? }) within atomically',
  },
  expire: { lease: 'drops', ttlMs: 'needs', lock: 'takes', instead: 'put(key, value, { ? })', refusesLease: true },
  increment: {
    lease: 'refuses',
    ttlMs: 'takes',
    lock: 'takes',
    own: { by: true },
    instead: "cas(key, { ifAbsent: true, to: '0', ? }) before it",
  },
  delete: { lease: 'drops', ttlMs: 'drops', lock: 'takes' },
  putAll: {
    lease: 'refuses',
    ttlMs: 'refuses',
    lock: 'takes',
    own: { onProgress: 'rare' },
    instead: 'put(key, value, { ? }) for each key',
  },
  deletePrefix: { lease: 'drops', ttlMs: 'drops', lock: 'takes' },
  transact: { lease: 'refuses', ttlMs: 'refuses', lock: 'takes', instead: 'the step { put: key, value, ? }' },
  atomically: {
    lease: 'refuses',
    ttlMs: 'refuses',
    lock: 'takes',
    own: { lock: true },
    instead: 'tx.put(key, value, { ? })',
  },
  'put of atomically': {
    lease: 'takes',
    ttlMs: 'takes',
    lock: { refusesFor: 'give { lock } to atomically itself' },
    own: { keepTtl: true, keepLease: 'rare' },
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
/** Names for a TTL in this store and others. */
const TTL_NAMES = ['ttlMs', 'ttl', 'EX', 'expiresIn']
/** The fields of a lock passed as the options. */
const OF_LOCK: OptionNames = { name: 'rare', token: 'rare', tokens: 'rare', mode: 'rare' }

/**
 * Validates and parses a write's options by its row in `WRITE_OPTIONS`. The caller parses its own extra options.
 * @param otherLease a lease given in another argument
 * @throws ParliamentError BAD_REQUEST
 */
export function termsOf(call: WriteCall, options: GivenOptions | undefined, otherLease?: number): Terms {
  if (options === undefined) return NO_TERMS
  const row: Row = WRITE_OPTIONS[call]
  const given = optionsMeant(call, options)
  const { fence, takesTtl } = checkWriteOptions(call, given, otherLease !== undefined)
  const lease = row.lease === 'takes' && given.lease !== undefined ? leaseId('lease', given.lease) : otherLease
  if (otherLease !== undefined && lease !== otherLease)
    throw badRequest(`cas has the lease ${lease} beside "to" and the lease ${otherLease} in its options: give one.`)
  if (lease !== undefined) return { lifetime: { kind: 'lease', lease }, fence }
  const isPermanent = given.ttlMs === undefined || (given.ttlMs === null && row.ttlMs === 'needs')
  if (!takesTtl || isPermanent) return { lifetime: PERMANENT, fence }
  return { lifetime: { kind: 'ttl', ttlMs: keyTtlFrom('ttlMs', given.ttlMs) }, fence }
}

/**
 * Converts a lease that was passed in place of the options to `{ lease }`. Without this, the lease's `ttlMs` field
 * would be read as the key's TTL, and the key would expire before the lease.
 * @throws ParliamentError BAD_REQUEST if the options are a transaction, a client, or a lease that this call would
 * ignore
 */
export function optionsMeant<Options extends GivenOptions>(call: WriteCall, given: Options): Options {
  if (typeof Object(given).put === 'function')
    throw badRequest(`${call} cannot take a transaction or a client as its options: write with its own put or delete.`)
  if (!isLease(given)) return given
  const { instead, refusesLease }: Row = WRITE_OPTIONS[call]
  if (refusesLease) throw badRequest(`${call} cannot bind keys to a lease: use ${instead?.replace('?', 'lease')}.`)
  const { names } = rulesOf(call, false)
  const others = Object.entries(given).filter(([name]) => Object.hasOwn(names, name) || name === 'lock')
  return Object.fromEntries([['lease', given], ...others]) as Options
}

/** Checks the option names and the lock. @throws ParliamentError BAD_REQUEST */
export function checkWriteOptions(call: WriteCall, given: GivenOptions, hasOtherLease = false) {
  const row: Row = WRITE_OPTIONS[call]
  const isLeased = hasOtherLease || given?.lease !== undefined
  const takesTtl = row.ttlMs === 'takes without a lease' ? !isLeased : row.ttlMs === 'takes' || row.ttlMs === 'needs'
  if (call === 'put' && takesTtl && given?.ttlMs === undefined) refuseOtherTtl(given)
  const { names, advice } = rulesOf(call, takesTtl)
  const refuse = (name: 'lease' | 'ttlMs') => {
    if ((given?.[name] ?? null) !== null) throw badRequest(`${call} cannot take ${name} here. ${advice.get(name)}`)
  }
  if (row.lease === 'refuses') refuse('lease')
  if (!takesTtl && row.ttlMs !== 'drops') refuse('ttlMs')
  if (row.lock !== 'takes') {
    refuseLock(call, given, row.lock.refusesFor)
    checkOptionsOf(call, given, names, { advice, refusesConditions: true })
    return { fence: NO_FENCE, takesTtl }
  }
  const fence = fenceIn(given)
  try {
    checkCall(call, given, fence.lock === given ? { ...names, ...OF_LOCK } : names, { advice })
  } catch (error) {
    throw (fence === NO_FENCE && misnamedLockIn(given)) || error
  }
  return { fence, takesTtl }
}

function refuseOtherTtl(given: unknown): void {
  const ttl = TTL_NAMES.find((name) => Object(given)[name] !== undefined)
  if (ttl !== undefined) throw badRequest(`A put has no "${ttl}": write ttlMs, with a time in ms.`)
}

const rules = { withTtl: new Map<WriteCall, Rules>(), without: new Map<WriteCall, Rules>() }
type Rules = { readonly names: OptionNames; readonly advice: ReadonlyMap<string, string> }

/** Returns the option names that a call accepts, and the advice for those that it refuses or drops. */
function rulesOf(call: WriteCall, takesTtl: boolean): Rules {
  const known = takesTtl ? rules.withTtl : rules.without
  const made = known.get(call)
  if (made !== undefined) return made
  const { lease, ttlMs, lock, own, instead }: Row = WRITE_OPTIONS[call]
  const names: OptionNames = {
    ...(lease === 'takes' && { lease: true }),
    ...(takesTtl && { ttlMs: ttlMs !== 'takes without a lease' || 'rare' }),
    ...(lock === 'takes' && { ...OF_EVERY_CALL, lock: 'rare' }),
    ...own,
  }
  const formFor = (name: string) => instead && `For that, use ${instead.replace('?', name)}.`
  const ofTtl = takesTtl
    ? 'Write ttlMs, with a time in ms.'
    : ttlMs !== 'takes without a lease'
      ? formFor('ttlMs')
      : 'A key ends with its lease or after its time: for that, give ttlMs without the lease.'
  const pairs = [['lease', formFor('lease')], ...TTL_NAMES.map((name) => [name, ofTtl])]
  const fresh = { names, advice: new Map(pairs.filter((pair): pair is [string, string] => pair[1] !== undefined)) }
  known.set(call, fresh)
  return fresh
}
