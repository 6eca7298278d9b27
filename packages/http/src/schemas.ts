import { KEY_TTL_MS_MAX, LEASE_TTL_MS_MAX, LEASE_TTL_MS_MIN, PERMITS_MAX, type StepName } from '@paxon/law'
import { ERROR_CODES, LEVELS } from '@paxon/wire'
import * as z from 'zod'

/**
 * What several routes take and give. The schemas of requests check types and refuse unknown fields; sizes and
 * combinations are checked by the library. Those of results only describe, and the compiler holds the routes to them.
 */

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
  ttlMs: keyTtlMs.describe('The key is deleted after this time, and never before.'),
}
export const ofIncrement = {
  by: z.int().optional().describe('Default 1.'),
  ttlMs: keyTtlMs.describe('If this creates the key, it is deleted after this time.'),
}

const leftMs = count.optional().describe('What is left of the time to live of the key, if it has one.')
export const stored = { value: value.nullable(), version: version.nullable(), ttlMs: leftMs }
export const incremented = { value: z.int(), version, ttlMs: leftMs }

export const mode = z.enum(['exclusive', 'shared'])
export const waiter = z.object({ lease, value: z.string(), mode })
export const holder = z.object({ token, ...waiter.shape, heldMs: count })

export const condition = z.union([
  z.strictObject({ key, is: value.nullable() }),
  z.strictObject({ key, version: versionOrAbsent }),
  z.strictObject({ held: lockName, token }),
])

const anyStep = <Schemas extends Record<StepName, z.ZodType>>(schemas: Schemas) =>
  z.union(Object.values(schemas) as Schemas[StepName][])

export const step = anyStep({
  put: z.strictObject({ put: key, value, ...ofWrite, keepTtl: z.boolean().optional() }),
  increment: z.strictObject({ increment: key, ...ofIncrement }),
  delete: z.strictObject({ delete: key }),
  deletePrefix: z.strictObject({ deletePrefix: key }),
  get: z.strictObject({ get: key }),
})

export const stepResult = anyStep({
  increment: z.object(incremented),
  get: z.object(stored),
  put: z.object({ version }),
  delete: z.object({ deleted: z.boolean() }),
  deletePrefix: z.object({ deleted: count, more: z.boolean() }),
})

/** A list in a result. */
export const listOf = <Item extends z.ZodType>(item: Item) => z.array(item).readonly()

export const failure = z.object({
  error: z.object({
    code: z.enum(Object.keys(ERROR_CODES)),
    message: z.string(),
    outcome: z.enum(['none', 'unknown']),
    // No enum, since a generated client must bear the reasons of later releases.
    reason: z.string().optional(),
  }),
})

/** The last line of a stream that could not go on. */
const errorLine = z.object({ kind: z.literal('error'), ...failure.shape })

export const lockLine = z.union([
  z.object({ name: lockName, holders: listOf(holder), waiting: listOf(waiter) }),
  errorLine,
])

const cursor = z.string().describe('Give it as "after" to go on behind this line.')
export const watchLine = z.union([
  z.object({
    kind: z.literal('state'),
    decree,
    cursor,
    entries: listOf(z.object({ key, value, version })),
    first: z.boolean().describe('A state begins: forget what you knew.'),
    more: z.boolean().describe('More of this state follows.'),
    unconfirmed: z.literal(true).optional().describe('The majority was lost while the stream began.'),
  }),
  z.object({
    kind: z.literal('change'),
    decree,
    cursor,
    changes: listOf(z.object({ key, value: value.nullable(), version })),
  }),
  z.object({ kind: z.literal('seen'), decree, cursor }),
  errorLine,
])

export const pastLine = z.union([
  z.object({
    kind: z.literal('entry'),
    key,
    value,
    version,
    lifetime: z.enum(['permanent', 'lease', 'ttl', 'unknown']).describe('Whether the key was to end by itself.'),
  }),
  z.object({ kind: z.literal('end'), decree: decree.describe('The last decree that the state includes.') }),
  errorLine,
])

export const historyLine = z.union([
  z.object({
    kind: z.literal('change'),
    decree,
    time: z.string().nullable().describe('When it was proposed, in ISO 8601.'),
    who: z.string().nullable().describe('The account or entry of the rights file that made it.'),
    operation: z.string(),
    key,
    value: value.nullable(),
  }),
  z.object({
    kind: z.literal('end'),
    from: decree.describe('The oldest decree whose changes the priest knows.'),
    to: decree,
    since: z.string().nullable().describe('The date at which its history begins, in ISO 8601.'),
  }),
  errorLine,
])
