import { encodeUtf8 } from '../encoding.ts'
import {
  ACQUIRE_LEVEL,
  EXPIRY_LEVEL,
  FIRST_LEVEL,
  IDEMPOTENCY_LEVEL,
  LATEST_LEVEL,
  LEASES_LEVEL,
  LOCK_MODES_LEVEL,
  MEMORY_LIMIT_LEVEL,
  PACKED_RECORDS_LEVEL,
  PREFIX_LIMITS_LEVEL,
} from '../feature-level.ts'
import { KEY_BYTES_MAX, MEMORY_MAX_LEAST, RECORDS_BYTES_MOST } from '../limits.ts'
import type { Answer } from './answers.ts'
import {
  BAD_KEY,
  BAD_LEASE,
  BAD_VALUE,
  decodeUnlessCostly,
  type Fields,
  isKey,
  isValue,
  isVersion,
  type Reason,
  startsWith,
} from './fields.ts'
import { tagOf } from './idempotency.ts'
import {
  type Abandon,
  type Acquire,
  abandonOf,
  acquireOf,
  type LeaseOperation,
  leaseOperationOf,
} from './lease-operations.ts'
import { namesOf, type Row, type Shown, writes } from './row.ts'
import { accessesOfTransaction, TRANSACT_LEVELS, TRANSACT_OPS, type Transact, transactionOf } from './transactions.ts'

/** The table of the key-value law's operations: everything that a decree can ask it to do. */

/** The condition of a cas (compare and set): the key has this value, this version, or no value. */
export type CasCondition = { readonly if: string } | { readonly ifVersion: number } | { readonly ifAbsent: true }

export type Operation =
  | Put
  | LeasedPut
  | { readonly op: 'delete'; readonly key: string }
  | ({ readonly op: 'cas'; readonly key: string; readonly to: string } & CasCondition)
  | Limit
  | LimitPrefix
  | LimitRecords
  | Transact
  | LeaseOperation
  | Acquire
  | Abandon

export interface Put {
  readonly op: 'put'
  readonly key: string
  readonly value: string
}

/** A put whose key is deleted when a lease ends. Below feature level 3, `lease` is ignored. */
export interface LeasedPut extends Put {
  readonly lease: number
}

/** Sets how much memory all keys and values may take. It is an operation from feature level 2 on. */
export interface Limit {
  readonly op: 'limit'
  readonly bytes: number
}

/**
 * Sets the memory limit for the keys with a prefix, from feature level 5 on; null removes the limit. It is a separate
 * operation, since an older law would ignore a `prefix` field in `limit` and limit the whole store.
 */
export interface LimitPrefix {
  readonly op: 'limitPrefix'
  readonly prefix: string
  readonly bytes: number | null
}

/** Sets the budget for the idempotency records of writes, from feature level 11 on. */
export interface LimitRecords {
  readonly op: 'limitRecords'
  readonly bytes: number
}

export interface OperationRow<T> extends Row<T> {
  /** Validates the fields, and returns those known at this feature level, with `op` first. */
  read(fields: Fields<T>, level: number): Operation | Reason
  readonly shown: Shown<T>
  /** Formats the operation as `parliament ledger` prints it. */
  text(operation: T): string
  /**
   * The answer if the operation names a `lease` of another owner. By default, it is refused as if that lease had ended.
   * Null means that the operation may use any lease.
   */
  readonly ifForeignLease?: Answer | null
}

type Named<Op, Each = Operation> = Each extends { readonly op: infer Ops } ? (Op extends Ops ? Each : never) : never

/**
 * The order of the rows matters: the refusal of an unknown operation lists each feature level's operations in this
 * order.
 */
export const OPERATIONS: { readonly [Op in Operation['op']]: OperationRow<Named<Op>> } = {
  put: {
    level: FIRST_LEVEL,
    read: putOf,
    accesses: ({ key }) => writes('the key', key),
    shown: { key: 'string', value: 'string' },
    text: (put) => `put ${put.key} ${put.value}${'lease' in put ? ` for lease ${put.lease}` : ''}`,
  },
  delete: {
    level: FIRST_LEVEL,
    read: ({ key }) => (isKey(key) ? { op: 'delete', key } : BAD_KEY),
    accesses: ({ key }) => writes('the key', key),
    shown: { key: 'string' },
    text: ({ key }) => `delete ${key}`,
  },
  cas: {
    level: FIRST_LEVEL,
    read: casOf,
    accesses: ({ key }) => writes('the key', key),
    shown: { key: 'string', to: 'string' },
    text: ({ key, to }) => `cas ${key} ${to}`,
  },
  limit: {
    level: MEMORY_LIMIT_LEVEL,
    read: ({ bytes }) => (isVersion(bytes) && bytes >= MEMORY_MAX_LEAST ? { op: 'limit', bytes } : BAD_LIMIT),
    accesses: () => [{ kind: 'govern', what: 'set the memory limit' }],
    shown: { bytes: 'number' },
    text: ({ bytes }) => `limit ${bytes}`,
  },
  ...transactionRows(),
  lease: {
    level: LEASES_LEVEL,
    read: (fields) => leaseOperationOf('lease', fields),
    accesses: () => [{ kind: 'lease' }],
    shown: { ttl: 'number' },
    text: ({ ttl }) => `lease for ${ttl} ms`,
  },
  end: {
    level: LEASES_LEVEL,
    read: (fields) => leaseOperationOf('end', fields),
    accesses: () => [],
    shown: { lease: 'number' },
    text: ({ lease }) => `end lease ${lease}`,
    ifForeignLease: { ended: false },
  },
  lock: lockRow('lock', LEASES_LEVEL),
  unlock: { ...lockRow('unlock', LEASES_LEVEL), ifForeignLease: { released: false } },
  share: lockRow('share', LOCK_MODES_LEVEL),
  steal: lockRow('steal', LOCK_MODES_LEVEL),
  free: {
    ...lockRow('free', LOCK_MODES_LEVEL),
    shown: { lock: 'string', lease: 'number', token: 'number' },
    text: ({ lock, lease, token }) => `free ${lock} of lease ${lease} with token ${token}`,
    // `free` names the holder's lease, which may be anyone's. The right to write the lock is sufficient.
    ifForeignLease: null,
  },
  limitPrefix: {
    level: PREFIX_LIMITS_LEVEL,
    read: ({ prefix, bytes }) =>
      isKey(prefix) && (bytes === null || isVersion(bytes)) ? { op: 'limitPrefix', prefix, bytes } : BAD_PREFIX_LIMIT,
    accesses: () => [{ kind: 'govern', what: 'set the memory limit of a prefix' }],
    shown: { prefix: 'string' },
    text: ({ prefix, bytes }) => `limitPrefix ${prefix} ${JSON.stringify(bytes)}`,
  },
  freeToken: {
    level: IDEMPOTENCY_LEVEL,
    read: (fields) => leaseOperationOf('freeToken', fields),
    accesses: ({ lock }) => writes('the lock', lock),
    shown: { lock: 'string', token: 'number' },
    text: ({ lock, token }) => `free ${lock} with token ${token}`,
  },
  limitRecords: {
    level: PACKED_RECORDS_LEVEL,
    read: ({ bytes }) =>
      isVersion(bytes) && bytes >= MEMORY_MAX_LEAST && bytes <= RECORDS_BYTES_MOST
        ? { op: 'limitRecords', bytes }
        : `${BAD_LIMIT} to ${RECORDS_BYTES_MOST}`,
    accesses: () => [{ kind: 'govern', what: 'set the budget for idempotency keys' }],
    shown: { bytes: 'number' },
    text: ({ bytes }) => `limitRecords ${bytes}`,
  },
  acquire: {
    level: ACQUIRE_LEVEL,
    read: acquireOf,
    accesses: ({ lock }) => writes('the lock', lock),
    shown: { lock: 'string', ttl: 'number' },
    text: ({ lock, ttl, shared }) => `acquire ${lock}${shared ? ' as a reader' : ''} with a lease for ${ttl} ms`,
  },
  abandon: {
    level: ACQUIRE_LEVEL,
    read: abandonOf,
    accesses: () => [],
    shown: { handle: 'number' },
    text: ({ handle }) => `end the lease with handle ${handle}`,
  },
}

function transactionRows() {
  const rows = Object.fromEntries(TRANSACT_OPS.map((op) => [op, transactionRow(op)]))
  return rows as Record<Transact['op'], OperationRow<Transact>>
}

function transactionRow(op: Transact['op']): OperationRow<Transact> {
  return {
    level: TRANSACT_LEVELS[op],
    read: (fields) => transactionOf(op, fields),
    accesses: accessesOfTransaction,
    shown: {},
    text: ({ op: _, ...transaction }) => `${op} ${JSON.stringify(transaction)}`,
  }
}

function lockRow(op: LeaseOperation['op'], level: number): OperationRow<{ lock: string; lease: number }> {
  return {
    level,
    read: (fields) => leaseOperationOf(op, fields),
    accesses: ({ lock }) => writes('the lock', lock),
    shown: { lock: 'string', lease: 'number' },
    text: ({ lock, lease }) => `${op} ${lock} for lease ${lease}`,
  }
}

function putOf({ key, value, lease }: Fields<LeasedPut>, level: number): Operation | Reason {
  const op = 'put'
  if (!isKey(key)) return BAD_KEY
  if (!isValue(value)) return BAD_VALUE
  if (lease === undefined || level < LEASES_LEVEL) return { op, key, value }
  return isVersion(lease) ? { op, lease, key, value } : BAD_LEASE
}

function casOf({ key, to, if: value, ifVersion, ifAbsent }: Fields<Named<'cas'>>): Operation | Reason {
  const op = 'cas'
  if (!isKey(key)) return BAD_KEY
  if (!isValue(to)) return BAD_VALUE
  if ([value, ifVersion, ifAbsent].filter((given) => given !== undefined).length !== 1) return BAD_CONDITION
  if (value !== undefined) return isValue(value) ? { op, key, to, if: value } : BAD_VALUE
  if (ifVersion !== undefined) return isVersion(ifVersion) ? { op, key, to, ifVersion } : BAD_CONDITION
  return ifAbsent === true ? { op, key, to, ifAbsent } : BAD_CONDITION
}

const NO_OPERATION = 'not an operation of this law'
const BAD_CONDITION =
  'a cas has one condition: "if" with a value, "ifVersion" with a whole number from 1, or "ifAbsent":true'
const BAD_LIMIT = `a limit has "bytes", a whole number from ${MEMORY_MAX_LEAST}`
const BAD_PREFIX_LIMIT = `the limit of a prefix has "prefix", a string of 1 to ${KEY_BYTES_MAX} bytes in UTF-8, and "bytes", a whole number from 1, or null to remove the limit`

export const rowOfOperation = ({ op }: Operation): OperationRow<Operation> => OPERATIONS[op]

/**
 * The first bytes of each operation. Clients put `op` first, so a priest can identify a large body without parsing it.
 */
const HEADS = namesOf(OPERATIONS).map((op) => ({
  op,
  level: OPERATIONS[op].level,
  start: encodeUtf8(`{"op":"${op}"`),
  setsTtl: op in TRANSACT_LEVELS && OPERATIONS[op].level >= EXPIRY_LEVEL,
}))
type Head = (typeof HEADS)[number]
const HEAD_BY_OP = new Map<unknown, Head>(HEADS.map((head) => [head.op, head]))
const TTL_HEADS = HEADS.filter(({ setsTtl }) => setsTtl)
const LEASED_PUT_START = encodeUtf8('{"op":"put","lease":')
const COMMA = 0x2c

const hasHead = (body: Uint8Array, { start }: Head): boolean => body[start.length] === COMMA && startsWith(body, start)

/**
 * Parses an operation, or returns the reason for refusing it.
 * @param level the feature level, which decides which operations exist
 */
export function readOperation(body: Uint8Array, level = LATEST_LEVEL): Operation | Reason {
  const fields = decodeUnlessCostly<Operation>(body, level, NO_OPERATION)
  if (typeof fields === 'string') return fields
  const head = HEAD_BY_OP.get(fields.op)
  if (head === undefined || head.level > level) return unknownOperation(level)
  const read = OPERATIONS[head.op].read(fields, level)
  if (typeof read === 'string' || !head.setsTtl || hasHead(body, head)) return read
  // The president spots TTL writes by their first bytes, and updates the TTL clock before them. A write spelled
  // differently would be missed and could expire early, so refuse it.
  return `${NO_OPERATION}: a ${head.op} begins with {"op":"${head.op}",`
}

/**
 * Returns the refusal of an unknown operation. Priests compare their answers, so at each feature level the text must be
 * the same as in older releases.
 */
function unknownOperation(level: number): Reason {
  const known = HEADS.filter((head) => head.level <= level).sort((a, b) => a.level - b.level)
  return `${NO_OPERATION}: "op" is none of ${known.map(({ op }) => op).join(', ')}`
}

/** Returns the operation's name from the first bytes of a body, if they show a known one. */
export const nameOfOperation = (body: Uint8Array): Operation['op'] | undefined =>
  HEADS.find(({ start }) => startsWith(body, start))?.op

/**
 * A cheap check whether a request may set a TTL, or leave an idempotency record. Before proposing such a request, the
 * president brings the TTL clock up to date with a `sweep` decree.
 */
export const maySetTtl = (body: Uint8Array): boolean =>
  TTL_HEADS.some((head) => hasHead(body, head)) || tagOf(body) !== null

/**
 * Returns the feature level that a body's operation needs. It checks only the first bytes, as the client library writes
 * them. Any other body gets `FIRST_LEVEL`, and is left for the law to judge.
 */
export function levelOfOperation(body: Uint8Array): number {
  const head = HEADS.find((each) => hasHead(body, each))
  const level = startsWith(body, LEASED_PUT_START) ? LEASES_LEVEL : (head?.level ?? FIRST_LEVEL)
  return tagOf(body) === null ? level : Math.max(level, IDEMPOTENCY_LEVEL)
}
