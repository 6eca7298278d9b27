import {
  CHAINS_LEVEL,
  COUNTERS_LEVEL,
  EXPIRY_LEVEL,
  KEPT_LEASE_LEVEL,
  LONG_TRANSACTIONS_LEVEL,
  RANGES_LEVEL,
  TRANSACTIONS_LEVEL,
} from '../feature-level.ts'
import { KEY_TTL_MS_MAX, SHORT_TRANSACTION_SIZE_MAX, TRANSACTION_SIZE_MAX } from '../limits.ts'
import {
  BAD_KEY,
  BAD_LEASE,
  BAD_VALUE,
  type Fields,
  fieldsOf,
  isKey,
  isValue,
  isVersion,
  isWhole,
  type Reason,
} from './fields.ts'
import { type RangeCondition, rangeConditionOf, refusalOfRanges } from './range-condition.ts'
import { type Access, namesOf, type Row, reads, readsRange, writes } from './row.ts'

/** Transactions, which have several conditions and steps in one decree, and the table of the steps. */

/**
 * The transaction operations, in order of feature level. Each level that adds a condition, step or field needs a new
 * operation name. Under a known name, an older priest would ignore the new field and report success.
 */
export const TRANSACT_LEVELS = {
  transact: TRANSACTIONS_LEVEL,
  transact2: EXPIRY_LEVEL,
  transact3: CHAINS_LEVEL,
  transact4: COUNTERS_LEVEL,
  transact5: RANGES_LEVEL,
} as const
type TransactLevel = (typeof TRANSACT_LEVELS)[Transact['op']]

/**
 * A condition of a transaction: a key has this value (null for none) or version, a counter is within bounds, or a lock
 * is held with this token.
 */
export type Condition =
  | { readonly key: string; readonly is: string | null }
  | { readonly key: string; readonly version: number }
  | CounterCondition
  | { readonly held: string; readonly token: number }

/**
 * A condition that a counter is less than `below`, greater than `above`, or both. A missing key counts as 0. If the
 * value is not a whole number, the transaction is refused. It needs feature level 10.
 */
export type CounterCondition = { readonly key: string; readonly is?: never; readonly version?: never } & (
  | { readonly below: number; readonly above?: number | undefined }
  | { readonly above: number; readonly below?: number | undefined }
)

export const isCounterCondition = (condition: Transact['if'][number]): condition is CounterCondition =>
  'below' in condition || 'above' in condition

/**
 * A condition that the key was last written by an earlier petition of the same session, the one with sequence number
 * `after`. It is false once the session has dropped that petition's answer. Needs {@link CHAINS_LEVEL}.
 */
export interface ChainCondition {
  readonly key: string
  readonly after: number
}

/**
 * The types of a transaction's steps. Each is keyed by the field that identifies it and holds the store key, as in `{
 * delete: 'k' }`.
 */
interface Steps {
  put: TransactPut
  increment: TransactIncrement
  delete: { readonly delete: string }
  /** Deletes keys with this prefix, at most `DELETED_MAX` per decree. */
  deletePrefix: { readonly deletePrefix: string }
  get: { readonly get: string }
}
export type StepName = keyof Steps
/** A step of a transaction. It sees the changes of the steps before it. */
export type TransactOperation = Steps[StepName]

export interface TransactPut {
  readonly put: string
  readonly value: string
  /** The key is deleted when this lease ends. If the lease has already ended, the whole transaction is refused. */
  readonly lease?: number
  /** The key expires after this many ms. Without `ttlMs` or `keepTtl`, the put removes any existing TTL. */
  readonly ttlMs?: number
  /** Keeps the key's current expiry time. */
  readonly keepTtl?: true
  /** Keeps the key's current lease, whoever owns it. Without `lease` or `keepLease`, the put removes that lease. */
  readonly keepLease?: true
}

/** Adds to a value that is a whole number. The key keeps its lease and its time to live. */
export interface TransactIncrement {
  readonly increment: string
  /** The amount to add. By default 1. */
  readonly by?: number
  /** The key's TTL, which is set only if this step creates the key. */
  readonly ttlMs?: number
}

export interface Transaction {
  /** The conditions. `then` runs if all of them hold or there are none, and otherwise `else` runs. */
  readonly if?: readonly (Condition | RangeCondition)[]
  readonly then: readonly TransactOperation[]
  readonly else?: readonly TransactOperation[]
}

export interface Transact extends Required<Omit<Transaction, 'if'>> {
  readonly op: keyof typeof TRANSACT_LEVELS
  readonly if: readonly (Condition | RangeCondition | ChainCondition)[]
}

/** The answer to each step, in the same form as if it stood alone. */
export interface StepAnswers {
  put: { readonly version: number }
  increment: IncrementResult
  delete: { readonly deleted: boolean }
  /** The number of deleted keys, and whether more are left. */
  deletePrefix: { readonly deleted: number; readonly more: boolean }
  get: { readonly value: string | null; readonly version: number | null; readonly ttlMs?: number }
}
export type TransactResult = StepAnswers[StepName]

export interface IncrementResult {
  /** The value after the increment. */
  readonly value: number
  readonly version: number
  /** The key's remaining TTL, if it has one. */
  readonly ttlMs?: number
}

export interface TransactAnswer {
  /** True if all conditions held and `then` ran; false if `else` ran. */
  readonly ok: boolean
  readonly results: readonly TransactResult[]
}

export interface StepRow<T, Name = keyof T> extends Row<T> {
  readonly level: TransactLevel
  /** The step's other fields, each with the feature level that introduced it. */
  readonly fields: { readonly [Field in Exclude<keyof T, Name>]: TransactLevel }
  /**
   * Validates a step's fields. `key` is the store key that the step names. The caller has already validated it and any
   * `ttlMs`.
   */
  read(key: string, fields: Fields<T>, level: number): T | Reason
  /** Formats the step for the web console. */
  text(step: T): string
  /** Whether `result` has the shape of this step's result. */
  isResult(result: Fields<TransactResult>): boolean
}

export const STEPS: { readonly [Name in StepName]: StepRow<Steps[Name], Name> } = {
  put: {
    level: TRANSACTIONS_LEVEL,
    fields: {
      value: TRANSACTIONS_LEVEL,
      lease: TRANSACTIONS_LEVEL,
      ttlMs: EXPIRY_LEVEL,
      keepTtl: EXPIRY_LEVEL,
      keepLease: KEPT_LEASE_LEVEL,
    },
    read: putOf,
    accesses: (step) => writes('the key', step.put),
    text: (step) => `put ${step.put} ${step.value}`,
    isResult: ({ value, version }) => value === undefined && isVersion(version),
  },
  increment: {
    level: EXPIRY_LEVEL,
    fields: { by: EXPIRY_LEVEL, ttlMs: EXPIRY_LEVEL },
    read: (increment, { by = 1, ttlMs }) => {
      if (typeof by !== 'number' || !Number.isSafeInteger(by)) return BAD_BY
      return isTtl(ttlMs) ? { increment, by, ttlMs } : { increment, by }
    },
    accesses: (step) => writes('the key', step.increment),
    text: (step) => `increment ${step.increment}`,
    isResult: ({ value, version }) => Number.isSafeInteger(value) && isVersion(version),
  },
  delete: {
    level: TRANSACTIONS_LEVEL,
    fields: {},
    read: (key) => ({ delete: key }),
    accesses: (step) => writes('the key', step.delete),
    text: (step) => `delete ${step.delete}`,
    isResult: ({ deleted }) => typeof deleted === 'boolean',
  },
  deletePrefix: {
    level: TRANSACTIONS_LEVEL,
    fields: {},
    read: (deletePrefix) => ({ deletePrefix }),
    accesses: (step) => writes('the keys with the prefix', step.deletePrefix),
    text: (step) => `delete prefix ${step.deletePrefix}`,
    isResult: ({ deleted, more }) => isWhole(deleted) && typeof more === 'boolean',
  },
  get: {
    level: TRANSACTIONS_LEVEL,
    fields: {},
    read: (get) => ({ get }),
    accesses: (step) => reads('the key', step.get),
    text: (step) => `get ${step.get}`,
    isResult: ({ value, version }) => (value === null ? version === null : isValue(value) && isVersion(version)),
  },
}

function putOf(
  put: string,
  { value, lease, ttlMs, keepTtl, keepLease }: Fields<TransactPut>,
  level: number,
): TransactPut | Reason {
  if (!isValue(value)) return BAD_VALUE
  if (lease !== undefined && !isVersion(lease)) return BAD_LEASE
  const step = lease === undefined ? { put, value } : { put, value, lease }
  if (level < EXPIRY_LEVEL) return step
  if (level >= KEPT_LEASE_LEVEL && keepLease !== undefined) {
    if (keepLease !== true || lease !== undefined) return BAD_KEEP_LEASE
    Object.assign(step, { keepLease })
  }
  if (keepTtl === undefined) return isTtl(ttlMs) ? Object.assign(step, { ttlMs }) : step
  return keepTtl === true && ttlMs === undefined ? Object.assign(step, { keepTtl } as const) : BAD_KEEP
}

const isTtl = (ttlMs: unknown): ttlMs is number => isVersion(ttlMs) && ttlMs <= KEY_TTL_MS_MAX

const NO_FIELDS = {} as Fields<never>
const BAD_LISTS = 'a transaction has "then", a list of operations, and may have the lists "if" and "else"'
const BAD_CONDITION =
  'it is neither "key" with either "is" (a value or null) or "version" (a whole number from 1), nor "held" with "token"'
const BAD_AFTER = '"after" is a whole number, and goes with none of "is", "version" and "held"'
const BAD_OPERATION = 'it has not exactly one of "put", "delete", "deletePrefix" and "get"'
const BAD_BY = '"by" is not a whole number between -(2^53 - 1) and 2^53 - 1'
const BAD_TTL = `"ttlMs" is not a whole number from 1 to ${KEY_TTL_MS_MAX}`
const BAD_KEEP = '"keepTtl" is true or left out, and does not go with "ttlMs"'
const BAD_KEEP_LEASE = '"keepLease" is true or left out, and does not go with "lease"'
const BAD_BOUND = '"below" and "above" are whole numbers, and go with none of "is", "version", "after" and "held"'
const BAD_RANGE = '"count" goes with neither "key" nor "held"'

export const STEP_NAMES = namesOf(STEPS)

export const rowOfStep = (step: TransactOperation): StepRow<TransactOperation> =>
  STEPS[STEP_NAMES.find((name) => name in step) as StepName]

/** A key that a step may change, or the prefix of such keys. */
export interface StepWrite {
  readonly kind: 'key' | 'prefix'
  readonly name: string
}

/** Returns the keys and prefixes that a step may change, derived from its row's `accesses`. */
export const writesOfStep = (step: TransactOperation): StepWrite[] =>
  rowOfStep(step)
    .accesses(step)
    .filter((access): access is Extract<Access, { name: string }> => access.kind === 'write')
    .map(({ subject, name }) => ({ kind: subject === 'the key' ? 'key' : 'prefix', name }))

/**
 * Lists the accesses of both branches, and counts each condition as a read, since the branch taken reveals a key's
 * value.
 */
export const accessesOfTransaction = ({ if: conditions, then, else: otherwise }: Transact): Access[] => [
  ...conditions.flatMap(accessesOfCondition),
  ...[...then, ...otherwise].flatMap((step) => rowOfStep(step).accesses(step)),
]

function accessesOfCondition(condition: Transact['if'][number]): Access[] {
  if ('count' in condition) return readsRange(condition)
  return 'held' in condition ? reads('the lock', condition.held) : reads('the key', condition.key)
}

/**
 * The fields of conditions and steps that need a higher feature level than the first transactions, such as `increment`
 * and `ttlMs`, each with its level.
 */
const LATER_FIELDS = [
  ...Object.entries({ after: CHAINS_LEVEL, below: COUNTERS_LEVEL, above: COUNTERS_LEVEL, count: RANGES_LEVEL }),
  ...STEP_NAMES.flatMap((name) => {
    const { level, fields } = STEPS[name]
    const later = Object.entries<number>(fields).filter(([, since]) => since > level)
    return level > TRANSACTIONS_LEVEL ? [[name, level] as const, ...later] : later
  }),
]
export const TRANSACT_OPS = namesOf(TRANSACT_LEVELS)

/**
 * Returns the oldest operation that supports this transaction, so that it works at the lowest possible feature level.
 * The transaction is not validated yet.
 */
export function opFor({ if: given, then, else: otherwise }: Fields<Transaction>): Transact['op'] {
  const [conditions, steps] = [itemsOf(given), [...itemsOf(then), ...itemsOf(otherwise)]]
  let level = conditions.length + steps.length > SHORT_TRANSACTION_SIZE_MAX ? LONG_TRANSACTIONS_LEVEL : 0
  for (const item of [...conditions, ...steps])
    for (const [field, since] of LATER_FIELDS)
      if (since > level && fieldsOf<Record<string, unknown>>(item)?.[field] !== undefined) level = since
  return TRANSACT_OPS.reduce((oldest, op) => (TRANSACT_LEVELS[oldest] < level ? op : oldest))
}

const itemsOf = (list: unknown): readonly unknown[] => (Array.isArray(list) ? list : [])

/** The most conditions and operations that a transaction may have together at a feature level. */
const transactionSizeMax = (level: number): number =>
  level < LONG_TRANSACTIONS_LEVEL ? SHORT_TRANSACTION_SIZE_MAX : TRANSACTION_SIZE_MAX

export function transactionOf(
  op: Transact['op'],
  { if: conditions = [], then, else: otherwise = [] }: Fields<Transaction>,
): Transact | Reason {
  if (!Array.isArray(conditions) || !Array.isArray(then) || !Array.isArray(otherwise)) return BAD_LISTS
  const size = conditions.length + then.length + otherwise.length
  const level = TRANSACT_LEVELS[op]
  const sizeMax = transactionSizeMax(level)
  if (size > sizeMax) return `the transaction has ${size} conditions and operations, and may have ${sizeMax}`
  const readStep = (fields: Fields<TransactOperation>) => stepOf(fields, level)
  const ifs = readAll<Transact['if'][number]>('if', conditions, (fields) => anyConditionOf(fields, level))
  if (typeof ifs === 'string') return ifs
  const tooWide = refusalOfRanges(ifs.filter((condition) => 'count' in condition))
  if (tooWide !== null) return tooWide
  const thens = readAll('then', then, readStep)
  if (typeof thens === 'string') return thens
  const elses = readAll('else', otherwise, readStep)
  return typeof elses === 'string' ? elses : { op, if: ifs, then: thens, else: elses }
}

function readAll<T extends object>(
  list: string,
  all: readonly unknown[],
  read: (fields: Fields<T>) => T | Reason,
): readonly T[] | Reason {
  const items: T[] = []
  for (const each of all) {
    const item = read(fieldsOf<T>(each) ?? NO_FIELDS)
    if (typeof item === 'string') return `"${list}" ${items.length + 1} of the transaction: ${item}`
    items.push(item)
  }
  return items
}

function conditionOf({ key, is, version, held, token }: Fields<Condition>): Condition | Reason {
  if (held !== undefined) {
    if (key !== undefined || !isVersion(token)) return BAD_CONDITION
    return isKey(held) ? { held, token } : BAD_KEY
  }
  if (!isKey(key)) return BAD_KEY
  if (is !== undefined && version === undefined) return is === null || isValue(is) ? { key, is } : BAD_VALUE
  return is === undefined && isVersion(version) ? { key, version } : BAD_CONDITION
}

function anyConditionOf(fields: Fields<Transact['if'][number]>, level: number): Transact['if'][number] | Reason {
  const { key, after, is, version, held, below, above } = fields
  if (level >= RANGES_LEVEL && fields.count !== undefined)
    return key === undefined && held === undefined ? rangeConditionOf(fields) : BAD_RANGE
  const compares = level >= COUNTERS_LEVEL && (below !== undefined || above !== undefined)
  if (!compares && (level < CHAINS_LEVEL || after === undefined)) return conditionOf(fields)
  if (!isKey(key)) return BAD_KEY
  const isAlone = [is, version, held].every((other) => other === undefined)
  if (!compares) return isWhole(after) && isAlone ? { key, after } : BAD_AFTER
  const bounds = Object.entries({ below, above }).filter(([, bound]) => bound !== undefined)
  if (!isAlone || after !== undefined || !bounds.every(([, bound]) => Number.isSafeInteger(bound))) return BAD_BOUND
  return { key, ...Object.fromEntries(bounds) } as CounterCondition
}

function stepOf(fields: Fields<TransactOperation>, level: number): TransactOperation | Reason {
  if (level >= EXPIRY_LEVEL && fields.ttlMs !== undefined && !isTtl(fields.ttlMs)) return BAD_TTL
  const given = STEP_NAMES.filter((name) => fields[name] !== undefined && STEPS[name].level <= level)
  const [name] = given
  if (name === undefined || given.length > 1) return notOneStep(given, level)
  const key = fields[name]
  return isKey(key) ? STEPS[name].read(key, fields, level) : BAD_KEY
}

function notOneStep(given: readonly StepName[], level: number): Reason {
  const later = given.find((name) => STEPS[name].level > TRANSACTIONS_LEVEL)
  if (later === undefined) return BAD_OPERATION
  const others = STEP_NAMES.filter((name) => name !== later && STEPS[name].level <= level).map((name) => `"${name}"`)
  return `"${later}" goes with none of ${others.slice(0, -1).join(', ')} and ${others.at(-1)}`
}

/** The earlier petitions of a session. */
export interface EarlierPetitions {
  decreeOf(seq: number): number | undefined
}

/**
 * Turns each `after` condition, which names an earlier petition of the session, into a check for the version that this
 * petition wrote. If the petition is unknown, the condition stays and evaluates to false.
 */
export function withVersions(transact: Transact, earlier: EarlierPetitions | undefined): Transact {
  if (!transact.if.some((condition) => 'after' in condition)) return transact
  const conditions = transact.if.map((condition) => {
    if (!('after' in condition)) return condition
    const version = earlier?.decreeOf(condition.after)
    return version === undefined ? condition : { key: condition.key, version }
  })
  return { ...transact, if: conditions }
}

export const isTransactAnswer = (fields: Fields<TransactAnswer>): boolean =>
  typeof fields.ok === 'boolean' && Array.isArray(fields.results) && fields.results.every(isResult)

function isResult(result: unknown): boolean {
  const fields = fieldsOf<TransactResult>(result) ?? NO_FIELDS
  return STEP_NAMES.some((name) => STEPS[name].isResult(fields))
}
