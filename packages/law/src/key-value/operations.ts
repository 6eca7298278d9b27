import { digitsOf, encodeUtf8, SHORT_JSON_BYTES, writeDecimal } from '../encoding.js'
import {
  EXPIRY_LEVEL,
  FIRST_LEVEL,
  LATEST_LEVEL,
  LEASES_LEVEL,
  LOCK_MODES_LEVEL,
  MEMORY_LIMIT_LEVEL,
  TRANSACTIONS_LEVEL,
} from '../feature-level.js'
import {
  BAD_KEY,
  BAD_LEASE,
  BAD_VALUE,
  countGiven,
  decodeFields,
  decodeUnlessCostly,
  encodeChecked,
  type Fields,
  isKey,
  isValue,
  isVersion,
  isWhole,
  type Reason,
  startsWith,
} from './fields.js'
import {
  type EndAnswer,
  type FreeAnswer,
  isEndAnswer,
  isFreeAnswer,
  isLeaseAnswer,
  isLockAnswer,
  isLockState,
  isRenewAnswer,
  isUnlockAnswer,
  type LeaseAnswer,
  type LeaseOperation,
  type LockAnswer,
  type LockRequest,
  type LockState,
  leaseOperationOf,
  type RenewAnswer,
  type ShareRequest,
  type UnlockAnswer,
} from './lease-operations.js'
import { isLocksAnswer, type LocksAnswer } from './lock-list.js'
import { isPlainPut } from './put-json-writer.js'
import { isListAnswer, isRenewal, type ListAnswer, type Question, questionOf } from './questions.js'
import {
  isTransactAnswer,
  opFor,
  type Transact,
  type TransactAnswer,
  type Transaction,
  transactionOf,
} from './transaction-json.js'

/**
 * The JSON of the key-value law: its operations and answers. Citizens write and read them with these functions.
 * Transactions, leases and questions have files of their own.
 *
 * The text of a refusal is part of the law's answer, which must be the same on every priest for ever. So the texts are
 * fixed here, and never taken from the JavaScript engine, whose messages differ between versions.
 */

/** The condition of a cas (compare and set): the key has this value, this version, or no value. */
export type CasCondition = { readonly if: string } | { readonly ifVersion: number } | { readonly ifAbsent: true }

export type Operation =
  | Put
  | LeasedPut
  | { readonly op: 'delete'; readonly key: string }
  | ({ readonly op: 'cas'; readonly key: string; readonly to: string } & CasCondition)
  | Limit
  | Transact
  | LeaseOperation

export interface Put {
  readonly op: 'put'
  readonly key: string
  readonly value: string
}

/** A put whose key ends with a lease. It is an operation from feature level 3 on; before, the lease is not read. */
export interface LeasedPut extends Put {
  readonly lease: number
}

/** Sets how much memory all keys and values may take. It is an operation from feature level 2 on. */
export interface Limit {
  readonly op: 'limit'
  readonly bytes: number
}

/** The answer to an operation or question that the law cannot read or does not allow. Nothing was changed. */
export interface Refusal {
  readonly refused: Reason
}
/** The version of a key is the number of the decree that wrote it. */
export interface PutAnswer {
  readonly version: number
}
/** Whether the key had a value. */
export interface DeleteAnswer {
  readonly deleted: boolean
}
/** `value` and `version` are those after the operation; null where the key has none. */
export interface CasAnswer extends Omit<GetAnswer, 'lease'> {
  readonly ok: boolean
}
/** The limit that is in force, and the memory that keys and values take. */
export interface LimitAnswer {
  readonly limit: number
  readonly used: number
}
/** Null where the key has no value. */
export interface GetAnswer {
  readonly value: string | null
  readonly version: number | null
  /** What is left of its time to live, if it has one. */
  readonly ttlMs?: number
  /** The lease with which it ends, if it has one. It is told from feature level 4 on. */
  readonly lease?: number
}
export type Answer =
  | PutAnswer
  | DeleteAnswer
  | CasAnswer
  | LimitAnswer
  | GetAnswer
  | TransactAnswer
  | LeaseAnswer
  | EndAnswer
  | LockAnswer
  | UnlockAnswer
  | FreeAnswer
  | LocksAnswer
  | ListAnswer
  | LockState
  | RenewAnswer
  | Refusal

/**
 * @param lease the key ends with it
 * @throws RangeError if the key or the value is over its limit, or the lease is no whole number from 1
 */
export const putBody = (key: string, value: string, lease?: number): Uint8Array =>
  bodyOf({ op: 'put', key, value, lease })

/**
 * The same for a short key and value of printable ASCII, without a quote or a backslash. Null for all else, also for
 * what is no text, so that nothing has to be checked before.
 */
export function shortPutBody(key: unknown, value: unknown): Uint8Array | null {
  const body = isKey(key) && isValue(value) && value.length < SHORT_PUT_BYTES_MAX ? putBody(key, value) : null
  return body !== null && body.length <= SHORT_PUT_BYTES_MAX && isPlainPut(body) ? body : null
}
const SHORT_PUT_BYTES_MAX = 1_024

/** @throws RangeError if the key is over its limit */
export const deleteBody = (key: string): Uint8Array => bodyOf({ op: 'delete', key })

/** @throws RangeError if the key or a value is over its limit, or there is not exactly one condition */
export function casBody(key: string, change: { readonly to: string } & CasCondition): Uint8Array {
  const { to, if: value, ifVersion, ifAbsent }: Fields<typeof change> = change
  return bodyOf({ op: 'cas', key, to, if: value, ifVersion, ifAbsent })
}

/** @throws RangeError unless the limit is a whole number from {@link MEMORY_MAX_LEAST} on */
export const limitBody = (bytes: number): Uint8Array => bodyOf({ op: 'limit', bytes })

/** @throws RangeError if there are too many conditions and operations, or one is malformed or over a limit */
export const transactBody = (transaction: Transaction): Uint8Array =>
  encodeChecked(transactionOf(opFor(transaction), transaction))

/** @throws RangeError if the time to live is out of range */
export const leaseBody = (ttlMs: number): Uint8Array => bodyOf({ op: 'lease', ttl: ttlMs })
/** @throws RangeError if the lease is no whole number from 1 */
export const endBody = (lease: number): Uint8Array => bodyOf({ op: 'end', lease })
/** @throws RangeError if the name or the value is over its limit, or a number is out of range */
export const lockBody = (lock: string, { lease, permits, value, wait }: Omit<LockRequest, 'op' | 'lock'>): Uint8Array =>
  bodyOf({ op: 'lock', lock, lease, permits, value, wait })
/** @throws RangeError if the name is over its limit, or the lease is no whole number from 1 */
export const unlockBody = (lock: string, lease: number): Uint8Array => bodyOf({ op: 'unlock', lock, lease })
/** @throws RangeError as {@link lockBody}; so do the next two */
export const shareBody = (lock: string, { lease, value, wait }: Omit<ShareRequest, 'op' | 'lock'>): Uint8Array =>
  bodyOf({ op: 'share', lock, lease, value, wait })
export const stealBody = (lock: string, lease: number, value: string): Uint8Array =>
  bodyOf({ op: 'steal', lock, lease, value })
export const freeBody = (lock: string, lease: number, token: number): Uint8Array =>
  bodyOf({ op: 'free', lock, lease, token })

/**
 * The functions from here on read answers. @throws RangeError if the bytes are no such answer: they are of another law
 * or version
 */
export const readPutAnswer = (answer: Uint8Array): PutAnswer | Refusal => readAnswer(answer, isPutAnswer)
export const readDeleteAnswer = (answer: Uint8Array): DeleteAnswer | Refusal => readAnswer(answer, isDeleteAnswer)
export const readCasAnswer = (answer: Uint8Array): CasAnswer | Refusal => readAnswer(answer, isCasAnswer)
export const readLimitAnswer = (answer: Uint8Array): LimitAnswer | Refusal => readAnswer(answer, isLimitAnswer)
export const readGetAnswer = (answer: Uint8Array): GetAnswer | Refusal => readAnswer(answer, isGetAnswer)
export const readTransactAnswer = (answer: Uint8Array): TransactAnswer | Refusal => readAnswer(answer, isTransactAnswer)
export const readLeaseAnswer = (answer: Uint8Array): LeaseAnswer | Refusal => readAnswer(answer, isLeaseAnswer)
export const readEndAnswer = (answer: Uint8Array): EndAnswer | Refusal => readAnswer(answer, isEndAnswer)
export const readLockAnswer = (answer: Uint8Array): LockAnswer | Refusal => readAnswer(answer, isLockAnswer)
export const readUnlockAnswer = (answer: Uint8Array): UnlockAnswer | Refusal => readAnswer(answer, isUnlockAnswer)
export const readFreeAnswer = (answer: Uint8Array): FreeAnswer | Refusal => readAnswer(answer, isFreeAnswer)
export const readLocksAnswer = (answer: Uint8Array): LocksAnswer | Refusal => readAnswer(answer, isLocksAnswer)
export const readListAnswer = (answer: Uint8Array): ListAnswer | Refusal => readAnswer(answer, isListAnswer)
export const readLockState = (answer: Uint8Array): LockState | Refusal => readAnswer(answer, isLockState)
export const readRenewAnswer = (answer: Uint8Array): RenewAnswer | Refusal => readAnswer(answer, isRenewAnswer)

export const isRefusal = (answer: Answer): answer is Refusal => 'refused' in answer

/**
 * Returns the operation, or the reason why these bytes are none.
 * @param level the feature level, on which it depends which operations there are
 */
export function readOperation(body: Uint8Array, level = LATEST_LEVEL): Operation | Reason {
  const fields = decodeUnlessCostly<Operation>(body, valuesMax(level))
  if (fields === 'costly') return `${NO_OPERATION}: ${tangled(level)}`
  const read = fields === null ? NOT_JSON : operationOf(fields, level)
  return typeof read === 'object' && read.op === 'transact2' && !maySetTtl(body) ? OP_NOT_AT_START : read
}

/**
 * Whether a body may give a key a time to live. A president sweeps before it proposes one. It costs next to nothing.
 */
export const maySetTtl = (body: Uint8Array): boolean => startsWith(body, TRANSACT2_START)

/**
 * The feature level from which on the key-value law knows the operation in a body. It only looks at how the client
 * library begins the body; any other body is left to the law.
 */
export function levelOfOperation(body: Uint8Array): number {
  if (startsWith(body, PUT_START)) return startsWith(body, LEASED_PUT_START) ? 3 : FIRST_LEVEL
  return LEVEL_STARTS.find(({ start }) => startsWith(body, start))?.level ?? FIRST_LEVEL
}

/** Returns the question, or the reason why these bytes are none. @param level the feature level */
export function readQuestion(question: Uint8Array, level = LATEST_LEVEL): Question | Reason {
  const fields = decodeUnlessCostly<Question>(question, valuesMax(level))
  if (fields === 'costly') return `not a question to this law: ${tangled(level)}`
  const read = fields === null ? NOT_JSON : questionOf(fields, level)
  // The president renews only what it recognises by its start. Without this, a lease would end although its owner was
  // told that it lives.
  return typeof read === 'object' && 'renew' in read && !isRenewal(question) ? NOT_AT_START : read
}

const NOT_AT_START = 'not a question to this law: one that renews leases begins with {"renew":'
const OP_NOT_AT_START = 'not an operation of this law: a transact2 begins with {"op":"transact2",'

const TRANSACT2_START = encodeUtf8('{"op":"transact2",')
const PUT_START = encodeUtf8('{"op":"put",')
const LEASED_PUT_START = encodeUtf8('{"op":"put","lease":')
const LEVEL_STARTS = [
  { start: TRANSACT2_START, level: EXPIRY_LEVEL },
  { start: encodeUtf8('{"op":"limit",'), level: MEMORY_LIMIT_LEVEL },
  { start: encodeUtf8('{"op":"transact",'), level: TRANSACTIONS_LEVEL },
  ...['lease', 'end', 'lock', 'unlock'].map((op) => ({ start: encodeUtf8(`{"op":"${op}",`), level: LEASES_LEVEL })),
  ...['share', 'steal', 'free'].map((op) => ({ start: encodeUtf8(`{"op":"${op}",`), level: LOCK_MODES_LEVEL })),
]

const PUT_ANSWER_START = encodeUtf8('{"version":')
const BRACE = 0x7d

/** Writes the most frequent answer, faster than `encodeJson`. */
export function encodePutAnswer(version: number): Uint8Array {
  const from = PUT_ANSWER_START.length
  const bytes = new Uint8Array(from + digitsOf(version) + 1)
  for (let i = 0; i < from; i++) bytes[i] = PUT_ANSWER_START[i] ?? 0
  bytes[writeDecimal(bytes, from, version)] = BRACE
  return bytes
}

/** How many values long JSON may have. Without transactions and renewals there are 4 at most. */
const valuesMax = (level: number): number => (level < TRANSACTIONS_LEVEL ? 16 : 1_024)

/** The smallest memory limit: with less, hardly a value would fit. */
export const MEMORY_MAX_LEAST = 1024 * 1024

const NOT_JSON = 'not a JSON object in UTF-8'
const NO_OPERATION = 'not an operation of this law'
/** Each level answers an operation that it does not know as the first release with that level does. */
function unknownOperation(level: number): Reason {
  return `${NO_OPERATION}: "op" is none of ${OPS_BY_LEVEL.slice(0, level).join(', ')}`
}
const OPS_BY_LEVEL = [
  'put, delete, cas',
  'limit',
  'transact, lease, end, lock, unlock',
  'transact2, share, steal, free',
]
const tangled = (level: number): Reason =>
  `its JSON is over ${SHORT_JSON_BYTES} bytes long and has more than ${valuesMax(level)} values`
const BAD_CONDITION =
  'a cas has one condition: "if" with a value, "ifVersion" with a whole number from 1, or "ifAbsent":true'

const BAD_LIMIT = `a limit has "bytes", a whole number from ${MEMORY_MAX_LEAST}`

function bodyOf(fields: Fields<Operation>): Uint8Array {
  return encodeChecked(operationOf(fields, LATEST_LEVEL))
}

function operationOf(fields: Fields<Operation>, level: number): Operation | Reason {
  const { op, key } = fields
  switch (op) {
    case 'put': {
      const { value, lease } = fields
      if (!isKey(key)) return BAD_KEY
      if (!isValue(value)) return BAD_VALUE
      if (lease === undefined || level < LEASES_LEVEL) return { op, key, value }
      return isVersion(lease) ? { op, lease, key, value } : BAD_LEASE
    }
    case 'delete':
      return isKey(key) ? { op, key } : BAD_KEY
    case 'cas':
      return casOf(fields)
    case 'limit': {
      const { bytes } = fields
      // The first release answers this operation like any that it does not know.
      if (level === FIRST_LEVEL) return unknownOperation(level)
      return isVersion(bytes) && bytes >= MEMORY_MAX_LEAST ? { op, bytes } : BAD_LIMIT
    }
    case 'transact':
      return level < TRANSACTIONS_LEVEL ? unknownOperation(level) : transactionOf(op, fields)
    case 'transact2':
      return level < EXPIRY_LEVEL ? unknownOperation(level) : transactionOf(op, fields)
    case 'lease':
    case 'end':
    case 'lock':
    case 'unlock':
      return level < LEASES_LEVEL ? unknownOperation(level) : leaseOperationOf(op, fields)
    case 'share':
    case 'steal':
    case 'free':
      return level < LOCK_MODES_LEVEL ? unknownOperation(level) : leaseOperationOf(op, fields)
    default:
      return unknownOperation(level)
  }
}

function casOf({ key, to, if: value, ifVersion, ifAbsent }: Fields<Operation>): Operation | Reason {
  const op = 'cas'
  if (!isKey(key)) return BAD_KEY
  if (!isValue(to)) return BAD_VALUE
  if (countGiven(value, ifVersion, ifAbsent) !== 1) return BAD_CONDITION
  if (value !== undefined) return isValue(value) ? { op, key, to, if: value } : BAD_VALUE
  if (ifVersion !== undefined) return isVersion(ifVersion) ? { op, key, to, ifVersion } : BAD_CONDITION
  return ifAbsent === true ? { op, key, to, ifAbsent } : BAD_CONDITION
}

/** @param isForm whether an object has all fields of T, each with a value of its type */
function readAnswer<T extends Answer>(answer: Uint8Array, isForm: (fields: Fields<T>) => boolean): T | Refusal {
  const fields = decodeFields<T | Refusal>(answer)
  if (fields !== null && (isForm(fields) || typeof fields.refused === 'string')) return fields as T | Refusal
  throw new RangeError('this is no answer of the key-value law')
}

const isPutAnswer = (fields: Fields<PutAnswer>): boolean => isVersion(fields.version)
const isDeleteAnswer = (fields: Fields<DeleteAnswer>): boolean => typeof fields.deleted === 'boolean'
const isLimitAnswer = (fields: Fields<LimitAnswer>): boolean => isVersion(fields.limit) && isWhole(fields.used)
const isGetAnswer = ({ value, version }: Fields<GetAnswer>): boolean =>
  (isValue(value) && isVersion(version)) || (value === null && version === null)
const isCasAnswer = (fields: Fields<CasAnswer>): boolean => typeof fields.ok === 'boolean' && isGetAnswer(fields)
