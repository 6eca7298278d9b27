import type { Citizen } from '@paxon/citizen'
import { VALUE_BYTES_MAX } from '@paxon/law'
import type { HttpHost } from '@paxon/priest'
import { badRequest } from '@paxon/wire'
import type * as z from 'zod'
import { noteKey } from './counting.ts'
import { KeyedRequest } from './idempotency.ts'
import { bodyJson, bodyText, checked, queryFields, unescaped } from './input.ts'
import { JSON_BYTES_MAX } from './limits.ts'
import { JSON_TYPE, LINES_TYPE, type OpenRequest, TEXT_TYPE } from './open-request.ts'
import type { Precondition } from './preconditions.ts'
import type { Streams } from './watch-and-lock-streams.ts'

export const KEY_PATH = '/v1/keys/{key}'

/** A route's input and output schemas, and its handler. The OpenAPI document is generated from these. */
export interface Route {
  readonly method: 'GET' | 'PUT' | 'DELETE' | 'POST'
  readonly path: string
  /** The name of the call in generated clients. */
  readonly id: string
  readonly summary: string
  /** Whether the call becomes a decree, and so counts as a write in statistics and towards the account's rate limit. */
  readonly writes: boolean
  /** The arguments: in the body for a POST, otherwise in the query. */
  readonly takes: z.ZodObject
  /** The type of the body, if it has one. */
  readonly bodyType: typeof JSON_TYPE | typeof TEXT_TYPE | null
  readonly gives: z.ZodType
  readonly answerType: string
  /** Answers the request. @throws ParliamentError, which becomes the answer */
  serve(call: RouteCall): Promise<void>
}

/** An authenticated request, as passed to a route. */
export interface RouteCall {
  readonly citizen: Citizen
  readonly request: OpenRequest
  readonly streams: Streams
  readonly host: HttpHost
  readonly condition: Precondition | null
  /** Null if the request has none, or its route needs none. */
  readonly idempotencyKey: string | null
  /** The last decree that the priest had applied when the request's headers arrived. */
  readonly arrivedAfter: number
  /** Key, query and body are still undecoded. */
  readonly key: string
  readonly query: string
  readonly body: Buffer
}

export const bodyBytesMax = ({ bodyType }: Route): number =>
  bodyType === null ? 0 : bodyType === JSON_TYPE ? JSON_BYTES_MAX : VALUE_BYTES_MAX

/**
 * Builds the route `POST /v1/ID`, with JSON arguments and result.
 * @param kind how the call counts towards its program's quota in `Shares`; null to bypass it
 */
export function post<Takes extends z.ZodObject, Gives extends z.ZodType<object>>(
  id: string,
  {
    summary,
    writes,
    takes,
    gives,
  }: Pick<Route, 'summary' | 'writes'> & { readonly takes: Takes; readonly gives: Gives },
  run: (citizen: Citizen, given: z.output<Takes>, request: OpenRequest) => Promise<z.output<Gives>>,
  kind: 'page' | 'call' | null = 'call',
): Route {
  const serve = async (routeCall: RouteCall) => {
    const { citizen, request, query, body } = routeCall
    if (query !== '') throw badRequest(`/v1/${id} has no query: its arguments are JSON in the body.`)
    const given = checked('The body', takes, bodyJson(body))
    noteKey(request.caller, given, body)
    noteRequest(routeCall, id, given)
    const answer = async (options: typeof given) => request.json(await run(citizen, options, request))
    const call = (options: typeof given) => (kind === null ? answer(options) : request.queued(kind, options, answer))
    await withinLimit({ id, writes }, request, given, given, call)
  }
  const path = `/v1/${id}`
  return { method: 'POST', path, id, summary, writes, takes, bodyType: JSON_TYPE, gives, answerType: JSON_TYPE, serve }
}

/**
 * Builds a route whose arguments are in the URL, and whose `run` writes the response. A PUT's body is the value.
 * Without a query, `run` gets no options, which takes the client library's fast path.
 */
export function byUrl<Takes extends z.ZodObject>(
  route: Omit<Route, 'serve' | 'bodyType' | 'writes'> & { readonly takes: Takes },
  run: (call: RouteCall, given: z.output<Takes> | undefined, texts: { key: string; value: string }) => Promise<void>,
): Route {
  const { id, takes, method } = route
  const writes = method !== 'GET'
  const serve = (call: RouteCall) => {
    const texts = { key: unescaped('The key', call.key), value: bodyText(call.body) }
    const given = call.query === '' ? undefined : checked('The query', takes, queryFields(call.query, takes))
    noteKey(call.request.caller, route.path === KEY_PATH ? texts : (given ?? {}), call.body)
    noteRequest(call, id, given, texts)
    if (route.answerType === LINES_TYPE) return run(call, given, texts)
    const answer = (options: typeof given) => run(call, options, texts)
    return withinLimit({ id, writes }, call.request, texts, given, (options) =>
      call.request.queued('call', options, answer),
    )
  }
  return { ...route, writes, bodyType: method === 'PUT' ? TEXT_TYPE : null, serve }
}

/** Gives a request with an `Idempotency-Key` its fingerprint. A repeat may have other limits on its time. */
function noteRequest(call: RouteCall, id: string, given = {}, texts = {}): void {
  const { request, idempotencyKey, condition, arrivedAfter } = call
  if (idempotencyKey === null) return
  const what = [id, { ...given, deadlineMs: undefined, waitMs: undefined }, texts, condition]
  request.once = new KeyedRequest(idempotencyKey, request.caller.admitted?.bearer.entry ?? null, what, arrivedAfter)
}

/** Whether a route honours an `Idempotency-Key`. Ending a lease twice does no harm, so `end` needs no record. */
export const takesKey = ({ id, writes }: Route): boolean => writes && id !== 'end'

/** Runs `call`, which counts towards its account's rate limit if it becomes a decree. */
function withinLimit<Options extends Record<string, unknown> | undefined>(
  { id, writes }: Pick<Route, 'id' | 'writes'>,
  request: OpenRequest,
  texts: object,
  options: Options,
  call: (options: Options) => Promise<void>,
): Promise<void> {
  const { deadlineMs, level }: { deadlineMs?: number; level?: string } = options ?? {}
  if (level === 'decree')
    return request.asWrite({ kind: 'read', texts, deadlineMs }, () =>
      request.inLine(options, (limits) => call({ ...limits, signal: request.signal })),
    )
  // `lock` and `lease` count each of their writes themselves, since they also wait and renew.
  if (!writes || id === 'lock' || id === 'lease') return call(options)
  const kind = id === 'end' ? 'release' : id === 'unlock' ? 'lock' : 'write'
  return request.asWrite({ kind, texts, deadlineMs }, () => call(options))
}
