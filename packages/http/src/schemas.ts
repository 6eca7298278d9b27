import { KEY_TTL_MS_MAX, LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN, PERMITS_MAX, type StepName } from '@paxon/law'
import { ERROR_CODES, LEVELS } from '@paxon/wire'
import * as z from 'zod'
import { KEY_REUSED } from './error-statuses.ts'

/**
 * Schemas shared by several routes. Request schemas check types and reject unknown fields; the client library checks
 * sizes and combinations. Result schemas are only for documentation and compile-time checks.
 */

/** The names of types in generated clients, which programs import, so none may change. */
export const NAMES = z.registry<{ id: string }>()

const whole = (least: number) => z.int().min(least)

export const key = z.string().describe('1 to 1,024 bytes of UTF-8.')
export const value = z.string().describe('At most 1 MiB of UTF-8.')
export const decree = whole(0).describe('The number of the decree, or of the last one that the answer includes.')
export const version = whole(1).describe('The number of the decree that wrote the value.')
export const versionOrAbsent = version.nullable().describe('The version of the key, or null if it does not exist.')
export const lease = whole(1).describe('The number of a lease.')
export const token = whole(1).describe('The fencing token of a lock. Later holders have higher ones.')
export const lockName = z.string().describe('The name of a lock, 1 to 1,024 bytes.')
export const by = z.string().describe('The name of the priest that answered.')
export const count = whole(0)
export const permits = whole(1).max(PERMITS_MAX).describe('How many may hold the lock at the same time.')
export const validMs = count.describe('How long the caller may rely on it, counted from when it sent this request.')
export const leaseTtlMs = whole(LEASE_TTL_MS_MIN)
  .max(LEASE_TTL_MS_MAX)
  .optional()
  .describe('The lease ends when it is not renewed for this time. Default 10,000, or more with --round-trip.')

export const ofCall = {
  deadlineMs: whole(1).optional().describe('How long the priest tries. Default 10,000, or more with --round-trip.'),
}
export const ofRead = {
  level: z.enum(LEVELS).optional().describe('How recent the answer must be. Default linearizable.'),
  atLeast: decree.optional().describe('The answer includes this decree.'),
  ...ofCall,
}
const keyTtlMs = whole(1).max(KEY_TTL_MS_MAX).optional()
export const ofWrite = {
  lease: lease.optional().describe('The key is deleted when this lease ends.'),
  ttlMs: keyTtlMs.describe('The key is deleted after this time. It does not go with a lease.'),
}
export const ofIncrement = {
  by: z.int().optional().describe('Default 1.'),
  ttlMs: keyTtlMs.describe('If this creates the key, it is deleted after this time.'),
}

const leftMs = count.optional().describe('What is left of the time to live of the key, if it has one.')
export const stored = { value: value.nullable(), version: version.nullable(), ttlMs: leftMs }
export const incremented = { value: z.int(), version, ttlMs: leftMs }

export const mode = z.enum(['exclusive', 'shared'])
export const waiter = z.object({ lease, value: z.string(), mode }).register(NAMES, { id: 'Waiter' })
export const holder = z.object({ token, ...waiter.shape, heldMs: count }).register(NAMES, { id: 'Holder' })
export const heldLock = z.object({ name: lockName, token }).register(NAMES, { id: 'HeldLock' })
export const listEntry = z.object({ key, value: value.optional(), version }).register(NAMES, { id: 'ListEntry' })

const below = z.int().describe('The counter is less than this. A missing key counts as 0.')
const above = z.int().describe('The counter is greater than this. A missing key counts as 0.')

export const condition = z
  .union([
    z.strictObject({ key, is: value.nullable() }).register(NAMES, { id: 'ValueCondition' }),
    z.strictObject({ key, version: versionOrAbsent }).register(NAMES, { id: 'VersionCondition' }),
    z.strictObject({ key, below, above: above.optional() }).register(NAMES, { id: 'BelowCondition' }),
    z.strictObject({ key, above }).register(NAMES, { id: 'AboveCondition' }),
    z.strictObject({ held: lockName, token }).register(NAMES, { id: 'HeldCondition' }),
  ])
  .register(NAMES, { id: 'Condition' })

export const rangeCondition = z
  .strictObject({
    prefix: z.string().optional(),
    from: z.string().optional(),
    to: z.string().optional(),
    count: count.describe('The number of keys in the range. All ranges together may have 10,000.'),
    newest: whole(0).describe('The highest version of a key in the range; 0 if it is empty.'),
  })
  .register(NAMES, { id: 'RangeCondition' })

const anyStep = <Schemas extends Record<StepName, z.ZodType>>(schemas: Schemas) =>
  z.union(Object.values(schemas) as Schemas[StepName][])

export const step = anyStep({
  put: z
    .strictObject({ put: key, value, ...ofWrite, keepTtl: z.boolean().optional(), keepLease: z.boolean().optional() })
    .register(NAMES, { id: 'PutStep' }),
  increment: z.strictObject({ increment: key, ...ofIncrement }).register(NAMES, { id: 'IncrementStep' }),
  delete: z.strictObject({ delete: key }).register(NAMES, { id: 'DeleteStep' }),
  deletePrefix: z.strictObject({ deletePrefix: key }).register(NAMES, { id: 'DeletePrefixStep' }),
  get: z.strictObject({ get: key }).register(NAMES, { id: 'GetStep' }),
}).register(NAMES, { id: 'Step' })

export const stepResult = anyStep({
  increment: z.object(incremented).register(NAMES, { id: 'IncrementStepResult' }),
  get: z.object(stored).register(NAMES, { id: 'GetStepResult' }),
  put: z.object({ version }).register(NAMES, { id: 'PutStepResult' }),
  delete: z.object({ deleted: z.boolean() }).register(NAMES, { id: 'DeleteStepResult' }),
  deletePrefix: z.object({ deleted: count, more: z.boolean() }).register(NAMES, { id: 'DeletePrefixStepResult' }),
}).register(NAMES, { id: 'StepResult' })

/** A list in a result. */
export const listOf = <Item extends z.ZodType>(item: Item) => z.array(item).readonly()

const priest = z.object({ name: z.string(), url: z.string() }).register(NAMES, { id: 'Priest' })
export const priests = z.object({ priests: listOf(priest) }).register(NAMES, { id: 'PriestsResult' })

export const failure = z
  .object({
    error: z
      .object({
        code: z.enum([...Object.keys(ERROR_CODES), KEY_REUSED]),
        message: z.string(),
        outcome: z.enum(['none', 'unknown']),
        // Not an enum, since generated clients must tolerate reasons added by later releases.
        reason: z.string().optional(),
      })
      .register(NAMES, { id: 'ErrorDetails' }),
  })
  .register(NAMES, { id: 'ErrorAnswer' })

/** The last line of a stream that failed. */
const errorLine = z.object({ kind: z.literal('error'), ...failure.shape }).register(NAMES, { id: 'ErrorLine' })

export const lockLine = z
  .union([
    z
      .object({ name: lockName, holders: listOf(holder), waiting: listOf(waiter) })
      .register(NAMES, { id: 'ListedLock' }),
    errorLine,
  ])
  .register(NAMES, { id: 'LocksLine' })

const cursor = z.string().describe('Give it as "after" to continue after this line.')
export const watchLine = z
  .union([
    z
      .object({
        kind: z.literal('state'),
        decree,
        cursor,
        entries: listOf(z.object({ key, value, version }).register(NAMES, { id: 'Entry' })),
        first: z.boolean().describe('A state begins: forget what you knew.'),
        more: z.boolean().describe('More of this state follows.'),
        unconfirmed: z.literal(true).optional().describe('The majority was lost while the stream began.'),
      })
      .register(NAMES, { id: 'WatchState' }),
    z
      .object({
        kind: z.literal('change'),
        decree,
        cursor,
        changes: listOf(z.object({ key, value: value.nullable(), version }).register(NAMES, { id: 'Change' })),
      })
      .register(NAMES, { id: 'WatchChange' }),
    z.object({ kind: z.literal('seen'), decree, cursor }).register(NAMES, { id: 'WatchSeen' }),
    errorLine,
  ])
  .register(NAMES, { id: 'WatchLine' })

export const pastLine = z
  .union([
    z
      .object({
        kind: z.literal('entry'),
        key,
        value,
        version,
        lifetime: z.enum(['permanent', 'lease', 'ttl', 'unknown']).describe('Whether the key was to end by itself.'),
      })
      .register(NAMES, { id: 'PastEntry' }),
    z
      .object({ kind: z.literal('end'), decree: decree.describe('The last decree that the state includes.') })
      .register(NAMES, { id: 'PastEnd' }),
    errorLine,
  ])
  .register(NAMES, { id: 'PastLine' })

export const historyLine = z
  .union([
    z
      .object({
        kind: z.literal('change'),
        decree,
        time: z.string().nullable().describe('When it was proposed, in ISO 8601.'),
        who: z.string().nullable().describe('The account or entry of the rights file that made it.'),
        operation: z.string(),
        key,
        value: value.nullable(),
      })
      .register(NAMES, { id: 'HistoryChange' }),
    z
      .object({
        kind: z.literal('end'),
        from: decree.describe('The oldest decree whose changes the priest knows.'),
        to: decree,
        since: z.string().nullable().describe('The date at which its history begins, in ISO 8601.'),
      })
      .register(NAMES, { id: 'HistoryEnd' }),
    errorLine,
  ])
  .register(NAMES, { id: 'HistoryLine' })
