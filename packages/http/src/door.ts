import { Citizen, RELAYED } from '@paxon/citizen'
import { LIVE_LEVEL } from '@paxon/law'
import type { HttpExchange } from '@paxon/messenger'
import { type Bearer, type HttpCounts, type HttpDoor, type HttpHost, LIMITED_PART } from '@paxon/priest'
import { badRequest, ParliamentError, stretched } from '@paxon/wire'
import { Callers } from './callers.ts'
import { countRequest, identify } from './counting.ts'
import { DoorFull, ERROR_STATUSES, HttpError } from './error-statuses.ts'
import { idempotencyKeyOf } from './idempotency.ts'
import { AccountWrites, LimitedWrites } from './limited-writes.ts'
import { HTTP_LIMITS, type HttpLimits, LASTING_RESERVE, LASTING_SHARES } from './limits.ts'
import { JSON_TYPE, OpenRequest, type RequestContext, TEXT_TYPE } from './open-request.ts'
import { OPENAPI_PATH, openApiText } from './openapi.ts'
import { awaitBearer, refuseForeignPages, tokenIn } from './origins-and-tokens.ts'
import { preconditionOf } from './preconditions.ts'
import { bodyBytesMax, KEY_PATH, takesKey } from './route-builders.ts'
import { routeOf, wrongMethod } from './routes.ts'
import { Shares } from './shares.ts'
import { Streams } from './watch-and-lock-streams.ts'

/**
 * Lets a priest answer HTTP at its port, below `/v1/` (docs/reference/HTTP.md).
 * @example const { Priest } = await import('paxon')
 * await new Priest({ name: 'alpha', dir: './island', http: httpDoor }).enter()
 */
export const httpDoor = (host: HttpHost): HttpDoor => new Door(host, HTTP_LIMITS)

/** Response headers for a CORS preflight, which a browser requires before a cross-origin page may send a token. */
const PREFLIGHT_HEADERS = Object.entries({
  'access-control-allow-methods': 'GET, HEAD, PUT, DELETE, POST',
  'access-control-allow-headers':
    'authorization, content-type, if-match, if-none-match, idempotency-key, x-idempotency-key',
  'access-control-max-age': '600',
}).flat()

/** The client shared by all requests with the same rights. `writes` is null except for accounts. */
interface Client {
  readonly citizen: Citizen
  readonly writes: AccountWrites | null
}

/** The HTTP endpoint. Authenticates each request and routes it with a `Citizen` that has its token's rights. */
export class Door implements HttpDoor {
  readonly prefix = '/v1/'
  readonly maxConnections: number
  readonly requestTimeoutMs: number
  private readonly host: HttpHost
  private readonly limits: HttpLimits
  private readonly context: RequestContext
  private readonly streams: Streams
  /**
   * Requests with the same rights share one client. With a client session per request, 10,000 requests would evict all
   * other sessions.
   *
   * An account gets a new client whenever it changes, so that a write made with an old token is never retried with a
   * new one.
   */
  private readonly clients = new Map<string | number | null, Client>()
  private readonly limited: LimitedWrites
  /** All running requests, including those whose caller has disconnected. */
  private readonly open = new Set<OpenRequest>()
  /** The long-lived requests (watches and lock waits) with their client program, and the count per program. */
  private readonly lasting = new Map<OpenRequest, string>()
  private readonly lastingByProgram = new Map<string, number>()
  private iteration: Promise<void> | null = null
  /** Null until the priest starts shutting down. */
  private onFinished: (() => void) | null = null

  constructor(host: HttpHost, usual: HttpLimits) {
    const connectionsMax = Math.min(usual.connectionsMax, host.connectionsMax ?? usual.connectionsMax)
    const limits = stretched({ ...usual, connectionsMax }, host.roundTripMs, [
      'bodyMs',
      'queueMs',
      'outOfTouchMs',
      'finishMs',
    ])
    this.host = host
    this.limits = limits
    this.maxConnections = limits.connectionsMax
    // Covers the whole request, whose headers may take as long as its body.
    this.requestTimeoutMs = 3 * limits.bodyMs
    const answers = Object.fromEntries([200, 304, ...Object.keys(ERROR_STATUSES)].map((status) => [status, 0]))
    // Limit how many writes may wait for a rate limit. Watches may hold most connections, so take a fraction of those
    // that are left.
    this.limited = new LimitedWrites(host, () => ({
      count: LIMITED_PART * (limits.connectionsMax - this.lasting.size),
      bytes: limits.bodiesBytesMax,
    }))
    this.context = {
      clock: host.clock,
      callers: new Callers(limits, this.limited),
      shares: new Shares(host, limits),
      bodyMs: limits.bodyMs,
      wholeListBytesMax: limits.wholeListBytesMax,
      deadlineMs: limits.queueMs,
      answers,
    }
    this.streams = new Streams(host, limits)
  }

  get counts(): HttpCounts {
    const { callers, answers } = this.context
    return { connections: callers.size, streams: this.streams.size, answers }
  }

  lawWentWrong(rightTo: number): void {
    this.streams.lawWentWrong(rightTo)
  }

  onExchange(exchange: HttpExchange): void {
    const request = new OpenRequest(exchange, this.context)
    this.open.add(request)
    const ended = () => {
      request.release()
      this.open.delete(request)
      this.endLasting(request)
      if (this.open.size === 0) this.onFinished?.()
    }
    this.serve(request).then(ended, (error) => {
      this.refuse(request, error)
      ended()
    })
  }

  finish(done: () => void): void {
    const cancelTimer = this.host.clock.after(this.limits.finishMs, () => this.onFinished?.())
    this.onFinished = () => {
      cancelTimer()
      this.onFinished = () => {}
      done()
    }
    for (const request of this.open) request.stop(this.leavingError())
    if (this.open.size === 0) this.onFinished()
  }

  close(): void {
    this.onFinished ??= () => {}
    for (const request of this.open) request.stop(this.leavingError())
    for (const { citizen } of this.clients.values()) citizen.close()
  }

  private async serve(request: OpenRequest): Promise<void> {
    const { exchange } = request
    const { target } = exchange
    const arrivedAfter = this.host.applied()
    // Treat HEAD as GET; Node omits the body.
    const method = request.isHead ? 'GET' : exchange.method
    // Reject HTTP pipelining: this request would run concurrently with the previous one, and might overtake it.
    if (request.isEarly)
      throw new ParliamentError(
        'OVERLOADED',
        'Send a request only after the previous one on its connection is answered.',
      )
    refuseForeignPages(exchange, this.host)
    if (method === 'OPTIONS' && exchange.header('origin') !== undefined)
      return request.answer(200, TEXT_TYPE, '', PREFLIGHT_HEADERS)
    const mark = target.indexOf('?')
    const path = mark < 0 ? target : target.slice(0, mark)
    if (path === OPENAPI_PATH) {
      if (method !== 'GET') throw wrongMethod(method, path, ['GET'])
      preconditionOf(exchange, false)
      return request.answer(200, JSON_TYPE, openApiText())
    }
    const token = tokenIn(exchange)
    let bearer = this.host.bearerOf(token)
    for (; bearer === null; bearer = this.host.bearerOf(token)) {
      await awaitBearer(token, this.host)
      request.throwIfGone()
    }
    if (this.onFinished !== null) throw this.leavingError()
    this.context.callers.admit(request.caller, bearer)
    identify(request.caller, exchange.header('user-agent'), bearer, this.host)
    const { route, key } = routeOf(method, path)
    const condition = preconditionOf(exchange, route.path === KEY_PATH)
    const idempotencyKey = takesKey(route) ? idempotencyKeyOf(exchange) : null
    if (idempotencyKey !== null && !this.host.hasBuiltInLaw)
      throw badRequest('Idempotency-Key needs the built-in store, and this parliament keeps a law of its own.')
    const body = await request.body(bodyBytesMax(route))
    const { record } = request.caller
    countRequest(request.caller, route.writes, key.length + body.length, this.host.clock.now())
    await this.endOfTurn()
    // A delayed attempt can arrive together with the end of its connection, after its repeat's 409. That end is read in
    // the next iteration, and must be known before the attempt's first decree, which may already grant the lock.
    if (idempotencyKey !== null && route.id === 'lock') {
      await this.endOfTurn()
      if (exchange.connection.hasEnded) request.callerGone()
    }
    if (this.onFinished !== null) throw this.leavingError()
    // The request may have lain in a socket for longer than the record of its repeat has lasted.
    if (idempotencyKey !== null && this.host.hasJustWoken?.())
      throw new ParliamentError(
        'BEHIND',
        `${this.host.name} has just woken from a pause: ask again, or another priest.`,
      )
    const share = LASTING_SHARES[route.path]
    if (share !== undefined) this.admitLasting(request, share)
    const query = mark < 0 ? '' : target.slice(mark + 1)
    const { citizen, writes } = this.clientOf(bearer)
    request.writes = writes
    request.level = this.host.level?.() ?? LIVE_LEVEL
    await route.serve({
      citizen,
      request,
      streams: this.streams,
      host: this.host,
      condition,
      idempotencyKey,
      arrivedAfter,
      key,
      query,
      body,
    })
    if (route.writes) record?.passed(key.length + body.length, request.wasHeld)
  }

  private admitLasting(request: OpenRequest, share: number): void {
    const { size } = this.lasting
    const { program } = request
    const { connectionsMax } = this.limits
    const own = this.lastingByProgram.get(program) ?? 0
    const reserve = own < LASTING_RESERVE.each ? Math.floor(LASTING_RESERVE.share * connectionsMax) : 0
    if (size >= share * connectionsMax + reserve)
      throw new DoorFull(`${size} watches and waits for locks are open: ask another priest.`)
    this.lasting.set(request, program)
    this.lastingByProgram.set(program, own + 1)
  }

  private endLasting(request: OpenRequest): void {
    const program = this.lasting.get(request)
    if (program === undefined) return
    this.lasting.delete(request)
    const left = (this.lastingByProgram.get(program) ?? 1) - 1
    if (left === 0) this.lastingByProgram.delete(program)
    else this.lastingByProgram.set(program, left)
  }

  /**
   * Waits for the end of the event loop iteration, so that requests arriving together share a frame, a batch and an
   * fsync.
   */
  private endOfTurn(): Promise<void> {
    this.iteration ??= new Promise((resolve) =>
      this.host.endOfTurn(() => {
        this.iteration = null
        resolve()
      }),
    )
    return this.iteration
  }

  private clientOf(bearer: Bearer): Client {
    const { entry, secret } = bearer
    const key = secret?.version ?? entry
    const known = this.clients.get(key)
    if (known !== undefined) return known
    const { clock, roundTripMs } = this.host
    const here = this.host.hereAs(entry, secret?.version)
    if (here.ended?.aborted) throw new ParliamentError('ABORTED', 'The account was changed meanwhile.', 'none')
    const options = { at: { here }, clock, roundTripMs, [RELAYED]: true }
    const citizen = new Citizen(options)
    const isAccount = entry !== null && secret?.version !== undefined
    const client = {
      citizen,
      writes: isAccount ? new AccountWrites(entry, bearer, this.limited) : null,
    }
    this.clients.set(key, client)
    here.ended?.addEventListener('abort', () => {
      this.clients.delete(key)
      citizen.close()
    })
    return client
  }

  /**
   * Answers with an error. A bug in the HTTP layer gives a 500 rather than crashing the priest, whose state it cannot
   * have touched.
   */
  private refuse(request: OpenRequest, error: unknown): void {
    const { host } = this
    if (error instanceof HttpError && (error.status === 401 || error.status === 403))
      host.onTurnedAway(request.exchange.connection.remote, error.message)
    if (error instanceof DoorFull) host.onRefused?.(error)
    if (error instanceof ParliamentError) return request.refuse(error)
    host.onBroken(error)
    request.refuse(new HttpError(500, 'INVARIANT_BROKEN', `The request has met a bug: see the log of ${host.name}.`))
  }

  private leavingError(): ParliamentError {
    return new ParliamentError('UNREACHABLE', `${this.host.name} leaves: ask another priest.`)
  }
}
