import { KEY_TTL_MS_MAX } from './expiry.js'
import {
  BAD_KEY,
  BAD_LEASE,
  BAD_VALUE,
  countGiven,
  type Fields,
  fieldsOf,
  isKey,
  isValue,
  isVersion,
  isWhole,
  type Reason,
} from './fields.js'

/** The JSON of transactions: several conditions and operations in one decree. They exist from feature level 3 on. */

/** The most conditions and operations that a transaction may have together. */
export const TRANSACTION_SIZE_MAX = 128

/** What a key has (null: no value), or that a lock is held with this token. */
export type Condition =
  | { readonly key: string; readonly is: string | null }
  | { readonly key: string; readonly version: number }
  | { readonly held: string; readonly token: number }

/** An operation sees what those before it have changed. */
export type TransactOperation =
  | TransactPut
  | TransactIncrement
  | { readonly delete: string }
  /** Deletes keys that begin with this text, but only so many that a decree stays short. */
  | { readonly deletePrefix: string }
  | { readonly get: string }

export interface TransactPut {
  readonly put: string
  readonly value: string
  /** The key ends with this lease. If the lease has ended, the whole transaction is refused. */
  readonly lease?: number
  /** The key ends after this time. Without it, and without `keepTtl`, the key has no time to live any more. */
  readonly ttlMs?: number
  /** The key ends when it would have ended without this put. */
  readonly keepTtl?: true
}

/** Adds to a value that is a whole number. The key keeps its lease and its time to live. */
export interface TransactIncrement {
  readonly increment: string
  /** By default 1. */
  readonly by?: number
  /** Counts only if this creates the key. */
  readonly ttlMs?: number
}

export interface Transaction {
  /** All must hold; without any the operations in `then` are carried out. */
  readonly if?: readonly Condition[]
  readonly then: readonly TransactOperation[]
  readonly else?: readonly TransactOperation[]
}

export interface Transact extends Required<Transaction> {
  /**
   * Only `transact2`, from feature level 4 on, reads increments and times to live. An older priest would ignore such a
   * field, and tell of success.
   */
  readonly op: 'transact' | 'transact2'
}

/** The answer to each operation, in the same form as if it stood alone. */
export type TransactResult =
  | { readonly version: number }
  | { readonly deleted: boolean }
  /** How many keys a `deletePrefix` has deleted, and whether more are left. */
  | { readonly deleted: number; readonly more: boolean }
  | { readonly value: string | null; readonly version: number | null; readonly ttlMs?: number }
  | IncrementResult

export interface IncrementResult {
  /** The sum. */
  readonly value: number
  readonly version: number
  /** What is left of the time to live, if the key has one. */
  readonly ttlMs?: number
}

export interface TransactAnswer {
  /** Whether all conditions held, so that `then` was carried out; otherwise it was `else`. */
  readonly ok: boolean
  readonly results: readonly TransactResult[]
}

const NO_FIELDS = {} as Fields<never>
const BAD_LISTS = 'a transaction has "then", a list of operations, and may have the lists "if" and "else"'
const BAD_CONDITION =
  'it is neither "key" with either "is" (a value or null) or "version" (a whole number from 1), nor "held" with "token"'
const BAD_OPERATION = 'it has not exactly one of "put", "delete", "deletePrefix" and "get"'
const BAD_INCREMENT = '"increment" goes with none of "put", "delete", "deletePrefix" and "get"'
const BAD_BY = '"by" is not a whole number between -(2^53 - 1) and 2^53 - 1'
const BAD_TTL = `"ttlMs" is not a whole number from 1 to ${KEY_TTL_MS_MAX}`
const BAD_KEEP = '"keepTtl" is true or left out, and does not go with "ttlMs"'

/** The oldest operation that can carry out a transaction, so that priests of older releases still do where they can. */
export const opFor = ({ then, else: otherwise }: Transaction): Transact['op'] =>
  [then, otherwise].some((steps) => Array.isArray(steps) && steps.some(isOfLevel4)) ? 'transact2' : 'transact'

function isOfLevel4(step: unknown): boolean {
  const { increment, ttlMs, keepTtl } = fieldsOf<TransactOperation>(step) ?? {}
  return increment !== undefined || ttlMs !== undefined || keepTtl !== undefined
}

export function transactionOf(
  op: Transact['op'],
  { if: conditions = [], then, else: otherwise = [] }: Fields<Transaction>,
): Transact | Reason {
  if (!Array.isArray(conditions) || !Array.isArray(then) || !Array.isArray(otherwise)) return BAD_LISTS
  const size = conditions.length + then.length + otherwise.length
  if (size > TRANSACTION_SIZE_MAX)
    return `the transaction has ${size} conditions and operations, and may have ${TRANSACTION_SIZE_MAX}`
  const stepOf = op === 'transact' ? operationOf : laterOperationOf
  const ifs = readAll('if', conditions, conditionOf)
  if (typeof ifs === 'string') return ifs
  const thens = readAll('then', then, stepOf)
  if (typeof thens === 'string') return thens
  const elses = readAll('else', otherwise, stepOf)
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

function operationOf(fields: Fields<TransactOperation>): TransactOperation | Reason {
  const { put, value, lease, delete: deleted, deletePrefix, get } = fields
  if (countGiven(put, deleted, deletePrefix, get) !== 1) return BAD_OPERATION
  const key = put ?? deleted ?? deletePrefix ?? get
  if (!isKey(key)) return BAD_KEY
  if (deleted !== undefined) return { delete: key }
  if (deletePrefix !== undefined) return { deletePrefix: key }
  if (get !== undefined) return { get: key }
  if (!isValue(value)) return BAD_VALUE
  if (lease === undefined) return { put: key, value }
  return isVersion(lease) ? { put: key, value, lease } : BAD_LEASE
}

function laterOperationOf(fields: Fields<TransactOperation>): TransactOperation | Reason {
  const { increment, by = 1, ttlMs, keepTtl } = fields
  if (ttlMs !== undefined && !(isVersion(ttlMs) && ttlMs <= KEY_TTL_MS_MAX)) return BAD_TTL
  if (increment !== undefined) {
    if (countGiven(fields.put, fields.delete, fields.deletePrefix, fields.get) > 0) return BAD_INCREMENT
    if (!isKey(increment)) return BAD_KEY
    if (typeof by !== 'number' || !Number.isSafeInteger(by)) return BAD_BY
    return ttlMs === undefined ? { increment, by } : { increment, by, ttlMs }
  }
  const step = operationOf(fields)
  if (typeof step === 'string' || !('put' in step)) return step
  if (keepTtl === undefined) return ttlMs === undefined ? step : Object.assign(step, { ttlMs })
  return keepTtl === true && ttlMs === undefined ? Object.assign(step, { keepTtl }) : BAD_KEEP
}

export const isTransactAnswer = (fields: Fields<TransactAnswer>): boolean =>
  typeof fields.ok === 'boolean' && Array.isArray(fields.results) && fields.results.every(isResult)

function isResult(result: unknown): boolean {
  const { version, deleted, more, value } = fieldsOf<TransactResult>(result) ?? {}
  if (deleted !== undefined) return typeof deleted === 'boolean' || (isWhole(deleted) && typeof more === 'boolean')
  if (!isVersion(version)) return version === null && value === null
  return value === undefined || isValue(value) || Number.isSafeInteger(value)
}
