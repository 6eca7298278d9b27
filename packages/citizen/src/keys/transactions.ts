import {
  attachedTransaction,
  type Condition,
  type IncrementResult,
  type RangeCondition,
  readTransactAnswer,
  STEP_NAMES,
  STEPS,
  type Transaction,
  type TransactOperation,
  writesOfStep,
} from '@paxon/law'
import { badRequest, checkFields, nameValue } from '@paxon/wire'
import type { KeyWrite } from '../calls/call.ts'
import { checkText, decode, encode, keyTtlFrom, type LawCalls, type Stored, stepFrom } from '../calls/law-calls.ts'
import { withFewPrefixes } from '../calls/write-order.ts'
import { limitsOn } from '../deadline.ts'
import { premisesOf } from '../premises.ts'
import { checkHeld, type Fence, NO_FENCE, notHeldError, restOf, type WriteOptions } from './fence.ts'
import { type Lease, leaseId } from './lease.ts'
import { noteWrite } from './plain-reads.ts'
import { termsOf } from './write-options.ts'

/** One operation of a transaction. It sees the changes of earlier steps. */
export type TransactStep =
  /** Writes a value. */
  | {
      readonly put: string
      readonly value: string
      /** The key is deleted when this lease ends. */
      readonly lease?: Lease | number | undefined
      /** The key is deleted after this many ms. */
      readonly ttlMs?: number | undefined
      /** Whether the key keeps its current time to live. Otherwise it gets this step's `ttlMs`, or none. */
      readonly keepTtl?: boolean | undefined
      /** Whether the key keeps its current lease. Otherwise it gets this step's `lease`, or none. */
      readonly keepLease?: boolean | undefined
    }
  /** Adds `by` (default 1) to an integer. `ttlMs` applies only if this creates the key. */
  | { readonly increment: string; readonly by?: number | undefined; readonly ttlMs?: number | undefined }
  /** Deletes a key. */
  | { readonly delete: string }
  /** Deletes up to 1,000 keys that begin with this string. */
  | { readonly deletePrefix: string }
  /** Reads a key. */
  | { readonly get: string }

// The result of each kind of `TransactStep`. Do not add kinds: users' wrappers and test doubles of `transact` handle
// each one, and would break. Give a new operation its own method instead.
interface ResultsByStep {
  put: { /** The new version of the key. */ readonly version: number }
  increment: IncrementResult
  delete: { /** Whether the key existed. */ readonly deleted: boolean }
  deletePrefix: {
    /** How many keys were deleted. */
    readonly deleted: number
    /** Whether some are left. */
    readonly more: boolean
  }
  get: Stored
}

/** The result of one step. */
export type StepResult<Step> = {
  [Name in keyof ResultsByStep]: Step extends Readonly<Record<Name, string>> ? ResultsByStep[Name] : never
}[keyof ResultsByStep]

/** The results of a list of steps, in the same order. */
export type StepResults<Steps extends readonly TransactStep[]> = {
  readonly [Index in keyof Steps]: StepResult<Steps[Index]>
}

/** What `transact` takes. */
export interface TransactRequest<Then extends readonly TransactStep[], Else extends readonly TransactStep[]> {
  /**
   * Conditions that must all hold. Without any, `then` is applied. The version null means that the key does not exist.
   * `below` and `above` compare a counter, and a missing key counts as 0.
   */
  readonly if?: readonly (Condition | { readonly key: string; readonly version: number | null })[] | undefined
  /**
   * Further conditions, each that a range has not changed since it was listed. The ranges may have 10,000 keys in
   * total. They need feature level 11.
   */
  readonly ifRanges?: readonly RangeCondition[] | undefined
  /** Applied in order if all conditions hold. A step sees the changes of earlier steps. */
  readonly then: Then
  /** Applied if a condition does not hold. */
  readonly else?: Else | undefined
}

/** The result of `transact`. */
export type Transacted<Then extends readonly TransactStep[], Else extends readonly TransactStep[]> =
  | {
      /** All conditions held, and `then` was applied. */
      readonly ok: true
      /** The number of the decree. It is the version of every key that was written. */
      readonly decree: number
      /** One result per step of `then`. */
      readonly results: StepResults<Then>
    }
  | {
      /** A condition did not hold, and `else` was applied. */
      readonly ok: false
      readonly decree: number
      /** One result per step of `else`. */
      readonly results: StepResults<Else>
    }

// Ranges have a list of their own, since a new case in `Condition` would break users' wrappers of `transact`.
const LISTS = { if: true, ifRanges: true, then: true, else: true } as const
/** The allowed fields of conditions and steps, by the field that identifies their kind. */
const FIELDS = {
  if: itemFieldsOf({ key: ['is', 'version', 'below', 'above'], held: ['token'] }),
  then: itemFieldsOf(Object.fromEntries(STEP_NAMES.map((name) => [name, Object.keys(STEPS[name].fields)]))),
}

/**
 * Maps each field to the kinds of step or condition that may have it, such as `by` to `increment`. The list is empty
 * for a field that names a kind, such as `put`.
 */
type ItemFields = ReadonlyMap<string, readonly string[]>

function itemFieldsOf(kinds: Readonly<Record<string, readonly string[]>>): ItemFields {
  const kindsWith = (name: string) => Object.keys(kinds).filter((kind) => kinds[kind]?.includes(name))
  return new Map(
    Object.entries(kinds)
      .flat(2)
      .map((name) => [name, kindsWith(name)]),
  )
}

/** The law expresses a flag that is off by leaving it out. */
const flagFrom: FieldReader = (_, isOn) => (isOn === false ? undefined : isOn)

/** Parsers for the non-string fields. Strings are validated by `encode`, as for other calls. */
const READERS: Readonly<Record<string, FieldReader>> = {
  version: (_, version) => version,
  token: (_, token) => token,
  lease: leaseId,
  ttlMs: keyTtlFrom,
  keepTtl: flagFrom,
  keepLease: flagFrom,
  by: stepFrom,
  below: stepFrom,
  above: stepFrom,
} satisfies Record<Exclude<FieldWithoutText<Condition | TransactOperation>, 'is'>, FieldReader>

type FieldReader = (name: string, given: unknown) => unknown
type FieldWithoutText<Item> = Item extends unknown
  ? { [Field in keyof Item]-?: string extends Item[Field] ? never : Field }[keyof Item]
  : never

export function transact<const Then extends readonly TransactStep[], const Else extends readonly TransactStep[]>(
  calls: LawCalls,
  given: TransactRequest<Then, Else>,
  options?: WriteOptions,
): Promise<Transacted<Then, Else>> {
  let fence = NO_FENCE
  const begunAt = calls.clock.now()
  const writes: KeyWrite[] = []
  const passing = calls.petition(
    () => {
      fence = termsOf('transact', options).fence
      return bodyOf(given, fence, writes)
    },
    withLeasesOf(given, options),
    ({ decree, body }) => {
      const { ok, results } = decode(readTransactAnswer, body, 'unknown')
      return { ok, decree, results } as unknown as Transacted<Then, Else>
    },
    undefined,
    writes,
  )
  if (fence === NO_FENCE) return passing
  // The law does not report which condition failed, so check whether it was the lock.
  return passing.then(async (passed) => {
    if (passed.ok) return passed
    if (!given.if?.length && !given.ifRanges?.length) throw notHeldError(fence)
    await checkHeld(calls, fence, restOf(calls, options, begunAt))
    return passed
  })
}

/** Adds the premises of the leases in the steps, which are not validated yet, to the options. */
function withLeasesOf(
  given: TransactRequest<readonly TransactStep[], readonly TransactStep[]>,
  options?: WriteOptions,
) {
  const steps = [given?.then, given?.else].flatMap((list) => (Array.isArray(list) ? list : []))
  const premises = [...new Set(steps.flatMap((step) => premisesOf(step) ?? []))]
  return limitsOn(options, premises.length === 0 ? undefined : premises)
}

/**
 * Validates and encodes a transaction. If it is made inside an `atomically` function, its writes are recorded there.
 * @param writes collects what either branch writes
 * @throws ParliamentError BAD_REQUEST, TOO_LARGE
 */
function bodyOf(
  given: TransactRequest<readonly TransactStep[], readonly TransactStep[]>,
  fence: Fence,
  writes: KeyWrite[],
): Uint8Array {
  if (typeof given !== 'object' || given === null || Array.isArray(given))
    throw badRequest(`The transaction is ${nameValue(given)}: it must be an object with "then", a list of steps.`)
  checkFields('the lists of a transaction', given, LISTS)
  const texts: Record<string, string> = {}
  const listOf = (list: keyof typeof LISTS) => {
    const items: unknown = given[list] === undefined && list !== 'then' ? [] : given[list]
    if (!Array.isArray(items)) throw badRequest(`${list} is ${nameValue(items)}: it must be a list.`)
    return items.map((item: unknown, at) => {
      const place = `${list}[${at}]`
      if (typeof item !== 'object' || item === null || Array.isArray(item))
        throw badRequest(`${place} is ${nameValue(item)}: it must be an object.`)
      if (list === 'ifRanges') return checkedRange(place, item)
      return checkedItem(place, item, FIELDS[list === 'if' ? 'if' : 'then'], texts)
    })
  }
  const lists = {
    if: [...listOf('if'), ...listOf('ifRanges'), ...fence.conditions],
    then: listOf('then'),
    else: listOf('else'),
  }
  // Encoding checks that each item is a condition or a step.
  const transaction = lists as Required<Transaction>
  const body = encode(() => attachedTransaction(transaction), texts)
  const writtenOtherwise = transaction.else.flatMap(writesOfStep)
  if (fence !== NO_FENCE && writtenOtherwise.length > 0)
    throw badRequest('With a lock, "else" may only read, since it is also carried out if the lock is lost.')
  const all: KeyWrite[] = []
  for (const step of [...transaction.then, ...transaction.else])
    for (const { name, kind } of writesOfStep(step)) {
      noteWrite(name, kind)
      all.push({ kind: 'increment' in step ? 'increment' : kind, name })
    }
  writes.push(...withFewPrefixes(all))
  return body
}

const RANGE_FIELDS = ['prefix', 'from', 'to', 'count', 'newest']

/** Rejects unknown fields, since a misspelt `prefix` would mean all keys. The law's encoder checks the values. */
function checkedRange(place: string, range: object): object {
  const given = Object.entries(range).filter(([, value]) => value !== undefined)
  for (const [name, value] of given) {
    if (!RANGE_FIELDS.includes(name))
      throw badRequest(`${place} has "${name}", and may only have ${RANGE_FIELDS.join(', ')}.`)
    if (name !== 'count' && name !== 'newest') checkText(`${place}.${name}`, value, true)
  }
  const checked = Object.fromEntries(given)
  if (!('count' in checked && 'newest' in checked))
    throw badRequest(`${place} needs "count", the number of its keys, and "newest", their highest version or 0.`)
  return checked
}

/**
 * Validates a condition or step, and converts it to the law's form.
 * @param place names the item in errors: `then[0]`
 * @param texts collects the item's strings, keyed by place
 */
function checkedItem(place: string, item: object, fields: ItemFields, texts: Record<string, string>): object {
  const checked: Record<string, unknown> = {}
  for (const [name, value] of Object.entries(item)) {
    if (value === undefined) continue
    // Reject unknown fields: ignoring a misspelt one would change what the transaction does.
    if (!fields.has(name))
      throw badRequest(`${place} has "${name}", and may only have ${[...fields.keys()].join(', ')}.`)
    const read = READERS[name]
    if (read === undefined && !(name === 'is' && value === null)) texts[`${place}.${name}`] = value as string
    checked[name] = read === undefined ? value : read(`${place}.${name}`, value)
  }
  // Reject a field that belongs to another kind of step, such as `by` in a put, since the law would ignore it. An item
  // that names no kind is left for the law to reject.
  const names = Object.keys(checked)
  for (const name of names.some((each) => fields.get(each)?.length === 0) ? names : []) {
    const owners = fields.get(name) ?? []
    if (owners.length > 0 && !owners.some((kind) => kind in checked))
      throw badRequest(`${place} has "${name}", which only goes with "${owners.join('" or "')}".`)
  }
  if ('lease' in checked && 'ttlMs' in checked)
    throw badRequest(`${place} has "lease" and "ttlMs": give one, since a key ends with its lease or after its time.`)
  if ('put' in checked && !('value' in checked)) throw badRequest(`${place} has "put", but no "value": add one.`)
  // The law expresses a missing key only as `is: null`.
  const { version, ...others } = checked
  return version === null && !('is' in checked) ? { ...others, is: null } : checked
}
