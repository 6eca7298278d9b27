import { type CasChange, Citizen, internals, type StepResult, type Watched } from '@paxon/citizen'
import { endBody } from '@paxon/law'
import { definedOf, quoted } from '@paxon/wire'
import * as z from 'zod'
import { HttpError } from './error-statuses.ts'
import { beginLease, release, renewLease, takeLock } from './leases-and-locks.ts'
import { JSON_TYPE, LINES_TYPE, type OpenRequest, TEXT_TYPE } from './open-request.ts'
import { callsFor } from './petitions.ts'
import { etagOf, isUnmodified, writeIf } from './preconditions.ts'
import { byUrl, KEY_PATH, post, type Route } from './route-builders.ts'
import * as s from './schemas.ts'
import { writeLocks } from './watch-and-lock-streams.ts'

const { key, value, decree, version, lease, token, ofCall, ofRead, ofWrite } = s
const written = z.object({ decree, version })
const deleted = z.object({ decree, deleted: z.boolean() })

/** The response headers in which `GET /v1/keys/KEY` returns the result's fields other than the value. */
export const GET_HEADERS = {
  decree: 'paxon-decree',
  version: 'paxon-version',
  ttlMs: 'paxon-ttl-ms',
  lease: 'paxon-lease',
} as const
const GET_FIELDS = Object.entries(GET_HEADERS)
const NOT_UTF8 = 'The value has half of a character (a lone surrogate), which UTF-8 cannot encode: use POST /v1/get.'

/**
 * Makes a read with `atLeast` abort when its caller disconnects. Such a read may wait until its deadline, and abandoned
 * ones would block other callers of the shared `Citizen`. Other reads skip the cost of a signal.
 */
function whileOpen<T extends { atLeast?: number | undefined } | undefined>(request: OpenRequest, options: T): T {
  return options?.atLeast === undefined ? options : { ...options, signal: request.signal }
}

/**
 * The steps that the types of `transact` accept. At run time it also accepts newer steps, which have their own client
 * method.
 */
type TypedStep<Step = z.output<typeof s.step>> = Step extends unknown
  ? StepResult<Step> extends never
    ? never
    : Step
  : never

const OF_KEYS: readonly Route[] = [
  byUrl(
    {
      method: 'GET',
      path: KEY_PATH,
      id: 'getValue',
      summary: 'Reads a value, which is the body of the answer. A missing key is 404 with an empty body.',
      takes: z.strictObject(ofRead),
      gives: value,
      answerType: TEXT_TYPE,
    },
    async ({ citizen, request, condition }, options, { key }) => {
      const got = await citizen.get(key, whileOpen(request, options))
      const headers = etagOf(got.version)
      for (const [field, header] of GET_FIELDS) {
        const number: unknown = Reflect.get(got, field)
        if (typeof number === 'number') headers.push(header, String(number))
      }
      if (got.version === null) request.answer(404, TEXT_TYPE, '', headers)
      else if (condition !== null && isUnmodified(condition, got.version)) request.answer(304, TEXT_TYPE, '', headers)
      else if (request.isHead || got.value?.isWellFormed()) request.answer(200, TEXT_TYPE, got.value ?? '', headers)
      else throw new HttpError(406, 'BAD_REQUEST', NOT_UTF8)
    },
  ),
  byUrl(
    {
      method: 'PUT',
      path: KEY_PATH,
      id: 'putValue',
      summary: 'Writes the body as the value of a key.',
      takes: z.strictObject({ ...ofWrite, ...ofCall }),
      gives: written,
      answerType: JSON_TYPE,
    },
    async ({ citizen, request, condition }, options, { key, value }) => {
      const { deadlineMs, ...end } = options ?? {}
      const put = await (condition === null
        ? internals.put(callsFor(citizen, request), key, value, options)
        : writeIf(
            callsFor(citizen, request),
            request.once,
            condition,
            key,
            { put: key, value, ...end },
            { deadlineMs },
          ))
      request.json(put, etagOf(put.version))
    },
  ),
  byUrl(
    {
      method: 'DELETE',
      path: KEY_PATH,
      id: 'deleteValue',
      summary: 'Deletes a key. It is not an error if it does not exist.',
      takes: z.strictObject(ofCall),
      gives: deleted,
      answerType: JSON_TYPE,
    },
    async ({ citizen, request, condition }, options, { key }) =>
      request.json(
        await (condition === null
          ? internals.deleteKey(callsFor(citizen, request), key, options)
          : writeIf(callsFor(citizen, request), request.once, condition, key, { delete: key }, options ?? {})),
      ),
  ),
  post(
    'get',
    {
      summary: 'Reads a value. Value and version are null if the key does not exist.',
      writes: false,
      takes: z.strictObject({ key, ...ofRead }),
      gives: z.object({ decree, ...s.stored, lease: lease.optional(), by: s.by }),
    },
    (citizen, { key, ...options }, request) => citizen.get(key, whileOpen(request, options)),
  ),
  post(
    'put',
    {
      summary: 'Writes a value.',
      writes: true,
      takes: z.strictObject({ key, value, ...ofWrite, ...ofCall }),
      gives: written,
    },
    (citizen, { key, value, ...options }, request) => internals.put(callsFor(citizen, request), key, value, options),
  ),
  post(
    'delete',
    { summary: 'Deletes a key.', writes: true, takes: z.strictObject({ key, ...ofCall }), gives: deleted },
    (citizen, { key, ...options }, request) => internals.deleteKey(callsFor(citizen, request), key, options),
  ),
  post(
    'cas',
    {
      summary: 'Writes "to" if a condition holds, which is one of "if", "ifVersion" and "ifAbsent".',
      writes: true,
      takes: z.strictObject({
        key,
        to: value,
        if: value.optional(),
        ifVersion: s.versionOrAbsent.optional(),
        ifAbsent: z.literal(true).optional(),
        ...ofWrite,
        ...ofCall,
      }),
      gives: z.object({ decree, ok: z.boolean(), ...s.stored }),
    },
    (citizen, { key, deadlineMs, ...change }, request) =>
      internals.cas(callsFor(citizen, request), key, definedOf(change) as CasChange, { deadlineMs }),
  ),
  post(
    'increment',
    {
      summary: 'Adds to a whole number. A key that does not exist counts as 0.',
      writes: true,
      takes: z.strictObject({ key, ...s.ofIncrement, ...ofCall }),
      gives: z.object({ decree, ...s.incremented }),
    },
    (citizen, { key, ...options }, request) => internals.increment(callsFor(citizen, request), key, options),
  ),
  post(
    'transact',
    {
      summary: 'Carries out "then" if all conditions in "if" and "ifRanges" hold, and otherwise "else", in one decree.',
      writes: true,
      takes: z.strictObject({
        if: z.array(s.condition).optional(),
        ifRanges: z.array(s.rangeCondition).optional(),
        then: z.array(s.step),
        else: z.array(s.step).optional(),
        ...ofCall,
      }),
      gives: z.object({ ok: z.boolean(), decree, results: s.listOf(s.stepResult) }),
    },
    (citizen, { deadlineMs, ...transaction }, request) =>
      internals.transact(
        callsFor(citizen, request),
        transaction as typeof transaction & { then: TypedStep[]; else?: TypedStep[] },
        { deadlineMs },
      ),
  ),
  post(
    'list',
    {
      summary: 'Reads one page of keys. All pages show the state as of the decree of the first.',
      writes: false,
      takes: z.strictObject({
        prefix: z.string().optional(),
        from: key.optional(),
        to: key.optional().describe('Only keys before this one.'),
        after: z.string().nullish().describe('The "next" of the page before. Without one, the first page is read.'),
        limit: z.int().min(1).optional(),
        values: z.boolean().optional().describe('With false only keys and versions are read.'),
        ...ofRead,
        level: ofRead.level.unwrap().exclude(['decree']).optional(),
      }),
      gives: z.object({
        decree,
        entries: s.listOf(s.listEntry),
        next: z.string().nullable(),
      }),
    },
    (citizen, { prefix, from, to, after, ...options }, request) =>
      citizen.page({ prefix, from, to }, whileOpen(request, { ...options, after: after ?? undefined })),
    'page',
  ),
  byUrl(
    {
      method: 'GET',
      path: '/v1/watch',
      id: 'watch',
      summary: 'Follows one key or one prefix, with a line of JSON for each event.',
      takes: z.strictObject({
        key: key.optional(),
        prefix: z.string().optional(),
        after: z
          .union([decree, z.string()])
          .optional()
          .describe('Go on after the line with this cursor, or after this decree. Without it the state comes first.'),
        ...ofCall,
      }),
      gives: s.watchLine,
      answerType: LINES_TYPE,
    },
    ({ citizen, request, streams }, given) => {
      const { after, deadlineMs, ...what } = given ?? {}
      return streams.serve(request, citizen, what as Watched, { after, deadlineMs })
    },
  ),
  byUrl(
    {
      method: 'GET',
      path: '/v1/history',
      id: 'history',
      summary:
        'Gives a line of JSON for each past change of one key or one prefix. The last line says how far back they reach.',
      takes: z.strictObject({
        key: key.optional(),
        prefix: z.string().optional(),
        after: z
          .union([decree, z.string()])
          .optional()
          .describe('Only the changes after this decree, or after this cursor of a watch or a consumer.'),
        ...ofCall,
      }),
      gives: s.historyLine,
      answerType: LINES_TYPE,
    },
    ({ citizen, request, streams }, given) => {
      const { after, deadlineMs, ...what } = given ?? {}
      return streams.readings.history(request, citizen, what as Watched, { after, deadlineMs, signal: request.signal })
    },
  ),
  byUrl(
    {
      method: 'GET',
      path: '/v1/past',
      id: 'past',
      summary:
        'Gives a line of JSON for one key, or for each key with a prefix, as it was just before a decree. The state is whole only if a line of the kind "end" follows.',
      takes: z.strictObject({
        key: key.optional(),
        prefix: z.string().optional(),
        before: decree.describe('The keys are as they were just before this decree of the history.'),
        ...ofCall,
      }),
      gives: s.pastLine,
      answerType: LINES_TYPE,
    },
    ({ citizen, request, streams }, given) => {
      const { before = 0, deadlineMs, ...what } = given ?? {}
      return streams.readings.past(request, citizen, what as Watched, { before, deadlineMs, signal: request.signal })
    },
  ),
]

const OF_LOCKS: readonly Route[] = [
  post(
    'lock',
    {
      summary: 'Takes a lock with a lease of its own. Renew that lease to keep the lock, and end it to give it back.',
      writes: true,
      takes: z.strictObject({
        name: s.lockName,
        ttlMs: s.leaseTtlMs,
        waitMs: s.count.optional().describe('How long to wait for others. Default: as long as the request is open.'),
        mode: s.mode.optional().describe('With "shared" the lock is held together with other readers.'),
        permits: s.permits.optional(),
        value: z.string().optional().describe('A text that others see, such as the address of the holder.'),
        ...ofCall,
      }),
      gives: z.object({ token, lease, validMs: s.validMs }),
    },
    (citizen, { name, ...options }, request) => takeLock(citizen, request, name, options),
    null,
  ),
  post(
    'lease',
    {
      summary: 'Begins a lease. Keys that are written with it are deleted when it ends.',
      writes: true,
      takes: z.strictObject({ ttlMs: s.leaseTtlMs, ...ofCall }),
      gives: z.object({ lease, validMs: s.validMs }),
    },
    (citizen, options, request) => beginLease(citizen, request, options),
  ),
  post(
    'renew',
    {
      summary: 'Renews a lease. The caller may rely on it for four fifths of its TTL from when it sent this request.',
      writes: false,
      takes: z.strictObject({
        lease,
        token: token.optional().describe('The answer is 410 unless the lease holds a lock with this token.'),
        ...ofCall,
      }),
      gives: z.object({ decree, locks: s.listOf(s.heldLock) }),
    },
    (citizen, { lease, token, ...options }, { caller }) => {
      caller.record?.keeps(lease)
      return renewLease(Citizen.partsOf(citizen).calls, lease, token, options)
    },
    null,
  ),
  post(
    'end',
    {
      summary: 'Ends a lease, which frees its lock and deletes its keys.',
      writes: true,
      takes: z.strictObject({ lease, ...ofCall }),
      gives: z.object({ decree, ended: z.boolean().describe('False if it had ended before.') }),
    },
    (citizen, { lease, ...options }, request) =>
      request.inLine(options, (limits) => release(Citizen.partsOf(citizen).calls, endBody(lease), limits)),
    null,
  ),
  post(
    'lockStatus',
    {
      summary: 'Tells who holds a lock, and who waits for it.',
      writes: false,
      takes: z.strictObject({ name: s.lockName, ...ofRead }),
      gives: z.object({
        decree,
        by: s.by,
        permits: s.permits.nullable(),
        holders: s.listOf(s.holder),
        waiting: s.listOf(z.string()),
        waitingCount: s.count.nullable(),
        moreMayWait: z.boolean(),
      }),
    },
    (citizen, { name, ...options }, request) => citizen.lockStatus(name, whileOpen(request, options)),
  ),
  byUrl(
    {
      method: 'GET',
      path: '/v1/locks',
      id: 'locks',
      summary: 'Lists the locks that somebody holds or waits for, as of one decree, with a line of JSON for each.',
      takes: z.strictObject({ prefix: z.string().optional(), ...ofCall }),
      gives: s.lockLine,
      answerType: LINES_TYPE,
    },
    ({ citizen, request }, given) => {
      const { prefix, deadlineMs } = given ?? {}
      const pages = new internals.LockPages(Citizen.partsOf(citizen).calls.list, prefix, {
        deadlineMs,
        signal: request.signal,
      })
      return writeLocks(request, pages, deadlineMs)
    },
  ),
  post(
    'unlock',
    {
      summary: 'Takes a lock from a holder that is gone. One that still runs gets no time to stop.',
      writes: true,
      takes: z.strictObject({
        name: s.lockName,
        token,
        lease: lease.optional().describe('The lease of the holder, if several readers have the token.'),
        all: z.boolean().optional().describe('Instead of "lease": all readers with the token.'),
        ...ofCall,
      }),
      gives: z.object({ decree, freed: s.count.describe('From how many holders the lock was taken.') }),
    },
    (citizen, { name, deadlineMs, ...whose }, request) =>
      internals.freeLock(callsFor(citizen, request), name, whose, { deadlineMs }),
  ),
]

const OF_PRIESTS = byUrl(
  {
    method: 'GET',
    path: '/v1/priests',
    id: 'priests',
    summary: 'Lists the addresses of the priests, as far as this one knows them. It needs no majority.',
    takes: z.strictObject({}),
    gives: s.priests,
    answerType: JSON_TYPE,
  },
  async ({ request, host }) =>
    request.json({
      priests: [...(host.priests?.() ?? [])].map(([name, url]) => ({ name, url: url.replace(/^ws/, 'http') })),
    }),
)

/** All routes, documented in docs/reference/HTTP.md. */
export const ROUTES: readonly Route[] = [...OF_KEYS, ...OF_LOCKS, OF_PRIESTS]

const KEYS = KEY_PATH.replace('{key}', '')
const BY_PATH = new Map(ROUTES.map(({ path }) => [path, ROUTES.filter((route) => route.path === path)]))

/**
 * Returns the route, and the key in its path. The path is not normalized, so `a//b` and `a/../b` are valid keys.
 * @throws HttpError 404, 405
 */
export function routeOf(method: string, path: string): { readonly route: Route; readonly key: string } {
  const hasKey = path.startsWith(KEYS)
  const routes = BY_PATH.get(hasKey ? KEY_PATH : path)
  if (routes === undefined)
    throw new HttpError(404, 'BAD_REQUEST', `There is no route ${quoted(path)}: /v1/openapi.json lists all.`)
  const route = routes.find((each) => each.method === method)
  if (route === undefined)
    throw wrongMethod(
      method,
      path,
      routes.map((each) => each.method),
    )
  return { route, key: hasKey ? path.slice(KEYS.length) : '' }
}

export function wrongMethod(method: string, path: string, methods: readonly string[]): HttpError {
  const allowed = [...methods, ...(methods.includes('GET') ? ['HEAD'] : [])].join(', ')
  return new HttpError(405, 'BAD_REQUEST', `${quoted(path)} has no ${method}: use ${allowed}.`, ['allow', allowed])
}
