import { encodeUtf8 } from '../encoding.js'
import {
  EXPIRY_LEVEL,
  FIRST_LEVEL,
  LATEST_LEVEL,
  LEASES_LEVEL,
  LOCK_MODES_LEVEL,
  MEMORY_LIMIT_LEVEL,
  PREFIX_LIMITS_LEVEL,
} from '../feature-level.js'
import { KEY_BYTES_MAX, MEMORY_MAX_LEAST } from '../limits.js'
import type { Answer } from './answers.js'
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
} from './fields.js'
import { type LeaseOperation, leaseOperationOf } from './lease-operations.js'
import { namesOf, type Row, type Shown, writes } from './row.js'
import { accessesOfTransaction, TRANSACT_LEVELS, TRANSACT_OPS, type Transact, transactionOf } from './transactions.js'

/** The table of the operations of the key-value law: all that a decree can ask of it. */

/** The condition of a cas (compare and set): the key has this value, this version, or no value. */
export type CasCondition = { readonly if: string } | { readonly ifVersion: number } | { readonly ifAbsent: true }

export type Operation =
  | Put
  | LeasedPut
  | { readonly op: 'delete'; readonly key: string }
  | ({ readonly op: 'cas'; readonly key: string; readonly to: string } & CasCondition)
  | Limit
  | LimitPrefix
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

/**
 * Sets how much memory the keys with a prefix may take, from feature level 5 on; null removes the limit. It is no field
 * of `limit`, since an older law would ignore that field and limit the whole store.
 */
export interface LimitPrefix {
  readonly op: 'limitPrefix'
  readonly prefix: string
  readonly bytes: number | null
}

export interface OperationRow<T> extends Row<T> {
  /** Checks the fields, and gives those that the law knows at this feature level, with `op` as the first. */
  read(fields: Fields<T>, level: number): Operation | Reason
  readonly shown: Shown<T>
  /** As `parliament ledger` prints it. */
  text(operation: T): string
  /**
   * An operation that names the `lease` of another entry of the rights is refused as if that lease had ended. This is
   * an answer to give instead, or null if the operation may name any lease.
   */
  readonly ifForeignLease?: Answer | null
}

type Named<Op, Each = Operation> = Each extends { readonly op: infer Ops } ? (Op extends Ops ? Each : never) : never

/** The order counts: the refusal of an unknown operation lists those of each feature level in it. */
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
    // It names the lease of a holder, which may be anybody's. The right to write the lock allows it.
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

/** Clients begin a body with the name of its operation. So a priest knows a large one without parsing it. */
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
 * Returns the operation, or the reason why these bytes are none.
 * @param level the feature level, on which it depends which operations there are
 */
export function readOperation(body: Uint8Array, level = LATEST_LEVEL): Operation | Reason {
  const fields = decodeUnlessCostly<Operation>(body, level, NO_OPERATION)
  if (typeof fields === 'string') return fields
  const head = HEAD_BY_OP.get(fields.op)
  if (head === undefined || head.level > level) return unknownOperation(level)
  const read = OPERATIONS[head.op].read(fields, level)
  if (typeof read === 'string' || !head.setsTtl || hasHead(body, head)) return read
  // The president would not have seen that it must sweep first, and the key could end too early.
  return `${NO_OPERATION}: a ${head.op} begins with {"op":"${head.op}",`
}

/** Each level answers an operation that it does not know as the first release with that level does. */
function unknownOperation(level: number): Reason {
  const known = HEADS.filter((head) => head.level <= level).sort((a, b) => a.level - b.level)
  return `${NO_OPERATION}: "op" is none of ${known.map(({ op }) => op).join(', ')}`
}

/** The name with which a body begins, if it is that of an operation. */
export const nameOfOperation = (body: Uint8Array): Operation['op'] | undefined =>
  HEADS.find(({ start }) => startsWith(body, start))?.op

/**
 * Whether a body may give a key a time to live. A president sweeps before it proposes one. It costs next to nothing.
 */
export const maySetTtl = (body: Uint8Array): boolean => TTL_HEADS.some((head) => hasHead(body, head))

/**
 * The feature level from which on the key-value law knows the operation in a body. It only looks at how the client
 * library begins the body; any other body is left to the law.
 */
export function levelOfOperation(body: Uint8Array): number {
  if (startsWith(body, LEASED_PUT_START)) return LEASES_LEVEL
  return HEADS.find((head) => hasHead(body, head))?.level ?? FIRST_LEVEL
}
