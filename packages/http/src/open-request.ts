import { jsonLine, LIVE_LEVEL } from '@paxon/law'
import type { Clock, HttpExchange } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import type { Caller, Callers } from './callers.ts'
import { DoorFull, errorJson, HttpError, headersOf, statusOf } from './error-statuses.ts'
import { type KeyedRequest, REPLAYED_HEADER } from './idempotency.ts'
import { AccountWrite, type AccountWrites, type WriteCall } from './limited-writes.ts'
import { LARGE_BYTES, LINGER_BYTES_MAX, LINGER_MS } from './limits.ts'
import type { Shares } from './shares.ts'

export const JSON_TYPE = 'application/json'
export const TEXT_TYPE = 'text/plain; charset=utf-8'
export const LINES_TYPE = 'application/x-ndjson'

/** Stored values are untrusted, so browsers must not treat a response as a page or script. Caches must not keep it. */
const USUAL_HEADERS = Object.entries({
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  'content-security-policy': "default-src 'none'; sandbox",
  'cross-origin-resource-policy': 'same-origin',
}).flat()

/** Longer strings are written as buffers, which wait off the heap and are counted in bytes. */
const TEXT_CHARS_MAX = 16_384
const NO_BODY = Buffer.alloc(0)

export interface RequestContext {
  readonly clock: Clock
  readonly callers: Callers
  readonly shares: Shares
  readonly bodyMs: number
  readonly wholeListBytesMax: number
  /** The default deadline of a call. */
  readonly deadlineMs: number
  /** Response counts by HTTP status. */
  readonly answers: Record<number, number>
}

/** One request, from its headers to the end of its answer. */
export class OpenRequest {
  readonly exchange: HttpExchange
  readonly caller: Caller
  /** Whether the request was pipelined: sent before the previous one on its connection was answered. */
  readonly isEarly: boolean
  /** The write queue of the request's account, once admitted. Null for other tokens, which have no rate limit. */
  writes: AccountWrites | null = null
  /** Set for a write with an `Idempotency-Key`, once its arguments are known. */
  once: KeyedRequest | null = null
  /** The feature level that the priest's law had when the request was admitted. */
  level = LIVE_LEVEL
  /** Whether the caller has closed its connection. */
  isGone = false
  private onGone: (() => void) | null = null
  private write: AccountWrite | null = null
  private readonly context: RequestContext
  private isBodyUnread: boolean
  private bodyBytes = 0
  /** The response size so far. Streamed lines are counted in characters. */
  private writtenBytes = 0
  private stopping: AbortController | null = null
  private isStream = false
  /** The start of an unfinished response line, or all lines so far if no stream has begun. */
  private held: Buffer[] = []
  /** Stops reading the body and cancels its timer. */
  private stopReading: (why: ParliamentError) => void = () => {}

  constructor(exchange: HttpExchange, context: RequestContext) {
    this.exchange = exchange
    this.context = context
    this.caller = context.callers.of(exchange.connection)
    this.isEarly = this.caller.request !== null
    this.caller.request ??= this
    this.isBodyUnread = this.announcedBytes > 0 || exchange.header('transfer-encoding') !== undefined
  }

  /** Whether the account's rate limit has delayed this request. */
  get wasHeld(): boolean {
    return Boolean(this.write?.heldBy)
  }

  get isHead(): boolean {
    return this.exchange.method === 'HEAD'
  }

  /** Identifies the client program across its connections, by host, rights entry and user agent. */
  get program(): string {
    const { connection, admitted } = this.caller
    const host = connection.remote.replace(/:\d+$/, '')
    return JSON.stringify([host, admitted?.bearer.entry, this.exchange.header('user-agent')])
  }

  /** Runs a call that becomes a decree, and so counts towards an account's rate limit. */
  asWrite<T>(call: WriteCall, work: () => Promise<T>): Promise<T> {
    if (this.writes === null) return work()
    const startedAt = this.context.clock.now()
    const deadlineAt = startedAt + (call.deadlineMs ?? this.context.deadlineMs)
    this.write = new AccountWrite(this, call, {
      account: this.writes.name,
      bytes: this.bodyBytes,
      startedAt,
      deadlineAt,
    })
    this.write.awaitsShare = call.kind === 'write' && this.callBytes > LARGE_BYTES
    return this.writes.run(this.write, work)
  }

  /**
   * Runs `work`, which makes a call and writes its response. A large call first waits while its client program has too
   * many bytes in flight (see `Shares`).
   * @param work gets `options` with the remaining deadline
   */
  queued<Options extends object | undefined, T>(
    kind: 'page' | 'call',
    options: Options,
    work: (options: Options) => Promise<T>,
  ): Promise<T> {
    const bytes = kind === 'page' ? kind : this.callBytes
    if (bytes !== 'page' && bytes <= LARGE_BYTES) return work(options)
    const { deadlineMs, atLeast }: { deadlineMs?: number; atLeast?: number } = options ?? {}
    const { write } = this
    // An account's writes may wait for its rate limit, so they get a separate quota from its reads.
    const program = write === null ? this.program : `${this.program} writes`
    const step = { program, bytes, deadlineMs, atLeast, heldBy: () => write?.heldBy ?? null } as const
    return this.context.shares.run(
      { ...step, signal: () => this.signal, writtenBytes: () => this.writtenBytes },
      (leftMs) => {
        if (write !== null) write.awaitsShare = false
        return work(leftMs === deadlineMs ? options : { ...options, deadlineMs: leftMs })
      },
    )
  }

  /**
   * Runs `work`, which asks for one decree, at once unless the account is rate-limited. If the limit refuses that
   * decree, `work` runs again later.
   * @param work gets `options` with the remaining deadline
   */
  inLine<Options extends object | undefined, T>(options: Options, work: (options: Options) => Promise<T>): Promise<T> {
    const { write, writes } = this
    if (write === null || writes === null) return work(options)
    return writes.paced(write, (deadlineMs) => work(deadlineMs === null ? options : { ...options, deadlineMs }))
  }

  /** Aborts when the caller disconnects or the priest shuts down. Created lazily, since few requests wait long. */
  get signal(): AbortSignal {
    this.stopping ??= new AbortController()
    if (this.isGone) this.stopping.abort(callerGoneError())
    return this.stopping.signal
  }

  /** Aborts `signal`, which ends a lock wait or a stream. */
  stop(why: ParliamentError): void {
    this.stopping ??= new AbortController()
    this.stopping.abort(why)
  }

  /** @throws ParliamentError ABORTED */
  throwIfGone(): void {
    if (this.isGone) throw callerGoneError()
  }

  /** Calls back when the caller disconnects, or at once if it has. Replaces the previous callback. */
  whenGone(callback: (() => void) | null): void {
    this.onGone = callback
    if (this.isGone) callback?.()
  }

  callerGone(): void {
    this.isGone = true
    const why = callerGoneError()
    this.stopReading(why)
    this.stopping?.abort(why)
    this.onGone?.()
    if (this.write !== null) this.writes?.callerGone(this.write)
  }

  /**
   * Reads the body, which counts towards the memory limit until {@link release}. @throws ParliamentError, synchronously
   * or by rejecting
   */
  body(bytesMax: number): Promise<Buffer> | Buffer {
    if (!this.isBodyUnread) return NO_BODY
    const tooLarge = () => new ParliamentError('TOO_LARGE', `The body may have ${bytesMax} bytes, and has more.`)
    if (this.announcedBytes > bytesMax) throw tooLarge()
    if ((this.exchange.header('content-encoding') ?? 'identity') !== 'identity')
      throw new HttpError(415, 'BAD_REQUEST', 'The body has a Content-Encoding: send it as it is.')
    const { clock, callers, bodyMs } = this.context
    return new Promise((resolve, reject) => {
      // Use one doubling buffer: a list of chunks would take a hundred times the size of a body sent byte by byte.
      let body: Buffer | null = NO_BODY
      const cancelTimer = clock.after(bodyMs, () =>
        this.stopReading(new HttpError(408, 'BAD_REQUEST', `The body has not arrived in ${bodyMs} ms.`)),
      )
      this.stopReading = (why) => {
        body = null
        cancelTimer()
        reject(why)
      }
      const onPart = (part: Uint8Array) => {
        if (body === null) return
        const at = this.bodyBytes
        if (at + part.length > bytesMax) return this.stopReading(tooLarge())
        if (!callers.takeRoom(part.length, at)) return this.stopReading(noRoomError())
        this.bodyBytes += part.length
        if (this.bodyBytes > body.length) body = Buffer.concat([body], Math.max(this.bodyBytes, 2 * at))
        body.set(part, at)
      }
      this.exchange.read(onPart, () => {
        if (body === null) return
        cancelTimer()
        this.isBodyUnread = false
        resolve(body.subarray(0, this.bodyBytes))
        body = null
      })
    })
  }

  /** Releases the body's memory reservation once the call has ended. */
  release(): void {
    this.context.callers.takeRoom(-this.bodyBytes)
    this.bodyBytes = 0
    if (this.held.length > 0) this.takeHeld()
  }

  json(value: object, headers: readonly string[] = []): void {
    this.answer(200, JSON_TYPE, lineOf(value), headers)
  }

  /**
   * Answers with an error, or with the abort reason if the call was aborted. A stream that has begun gets the error as
   * its last line.
   */
  refuse(given: ParliamentError): void {
    const error: ParliamentError =
      given.code === 'ABORTED' && given.outcome === 'none' ? (this.stopping?.signal.reason ?? given) : given
    if (!this.isGone) this.caller.record?.refused(error.code, error.reason)
    if (this.isStream) return this.endStream(lineOf({ kind: 'error', ...errorJson(error) }))
    const aheadMs = () => (this.write && this.writes?.aheadMs(this.write)) ?? 0
    this.answer(statusOf(error), JSON_TYPE, lineOf(errorJson(error)), headersOf(error, aheadMs))
  }

  /** Sends a complete response. @param headers alternating names and values */
  answer(status: number, type: string, text: Buffer | string, headers: readonly string[] = []): void {
    if (this.isGone) return
    const { exchange, caller } = this
    const body = typeof text === 'string' ? bytesIfLong(text) : text
    const closes = this.isBodyUnread || this.isEarly || caller.admitted === null
    this.writtenBytes = Buffer.byteLength(body)
    caller.answerBytes = this.writtenBytes
    caller.record?.sent(this.writtenBytes)
    const length = status === 304 ? [] : ['content-length', String(this.writtenBytes)]
    this.begin(status, type, [...length, ...headers], closes)
    if (this.isBodyUnread && !this.isEarly) return this.linger(body)
    exchange.end(body)
    if (!closes) caller.request = null
    this.context.callers.written(caller)
  }

  /**
   * Begins a streamed response of JSON lines.
   * @param closes whether the connection closes afterwards. Node's `fetch` then mistakes a truncated response for a
   * complete one.
   */
  beginStream(closes: boolean): void {
    this.isStream = true
    // Without this header nginx would buffer the lines.
    this.begin(200, LINES_TYPE, ['x-accel-buffering', 'no'], closes)
    this.exchange.write('')
  }

  endStream(lastLine = ''): void {
    this.exchange.end(lastLine)
    this.caller.request = null
  }

  /** @returns false if the reader has to catch up first, see {@link drained} */
  writeLine(value: object): boolean {
    const line = lineOf(value)
    this.writtenBytes += line.length
    this.caller.record?.sent(line.length)
    const hasRoom = this.exchange.write(bytesIfLong(line))
    if (!hasRoom) this.countSoon()
    return hasRoom
  }

  /**
   * Writes the lines that `text` completes, and holds back the rest, since an error must start on its own line. If no
   * stream has begun, it holds all until {@link endText}.
   * @returns as {@link writeLine}
   * @throws ParliamentError TOO_LARGE, OVERLOADED
   */
  writeText(text: string): boolean {
    if (this.isGone) return true
    this.writtenBytes += text.length
    if (this.isStream) this.caller.record?.sent(text.length)
    const end = this.isStream ? text.lastIndexOf('\n') + 1 : 0
    let hasRoom = true
    if (end > 0)
      for (const part of [...this.takeHeld(), Buffer.from(text.slice(0, end))]) hasRoom = this.exchange.write(part)
    const rest = Buffer.from(text.slice(end))
    this.held.push(rest)
    this.caller.heldBytes += rest.length
    if (this.isStream) this.countSoon()
    else this.checkHeld()
    return hasRoom
  }

  private checkHeld(): void {
    const { wholeListBytesMax: max, callers } = this.context
    const fits = this.caller.heldBytes <= max
    if (fits && callers.mayHold(this.caller)) return
    this.takeHeld()
    throw fits
      ? new DoorFull('Other responses take all the room: use HTTP/1.1, or try again after a pause.')
      : new ParliamentError('TOO_LARGE', `The list has over ${max} bytes: use HTTP/1.1, or a longer prefix.`)
  }

  /** Ends the stream of {@link writeText}, or sends all its lines as one response with a length. */
  endText(): void {
    if (this.isStream) this.endStream()
    else this.answer(200, LINES_TYPE, Buffer.concat(this.takeHeld()))
  }

  private takeHeld(): Buffer[] {
    this.caller.heldBytes = 0
    return this.held.splice(0)
  }

  /** Counts unread bytes on the next tick, after Node has handed the writes to the kernel. */
  private countSoon(): void {
    process.nextTick(() => this.context.callers.written(this.caller))
  }

  /** Resolves when the network has taken all lines, or the signal aborts. */
  drained(): Promise<void> {
    const { signal } = this
    return new Promise((resolve) => {
      const done = () => {
        signal.removeEventListener('abort', done)
        resolve()
      }
      if (signal.aborted) return resolve()
      signal.addEventListener('abort', done)
      this.exchange.onceDrained(done)
    })
  }

  /** The body size plus the expected response size. */
  private get callBytes(): number {
    return this.bodyBytes + this.caller.answerBytes
  }

  private get announcedBytes(): number {
    return Number(this.exchange.header('content-length') ?? 0)
  }

  private begin(status: number, type: string, own: readonly string[], closes: boolean): void {
    const { exchange } = this
    const { answers } = this.context
    answers[status] = (answers[status] ?? 0) + 1
    const headers = ['content-type', type, ...own, ...USUAL_HEADERS]
    const origin = exchange.header('origin')
    if (origin !== undefined && exchange.isOriginAllowed)
      headers.push('access-control-allow-origin', origin, 'access-control-expose-headers', '*')
    if (this.once?.isReplay) headers.push(REPLAYED_HEADER, 'true')
    if (closes) headers.push('connection', 'close')
    exchange.begin(status, headers)
  }

  /** Sends the whole answer, and closes the connection when the caller has stopped sending. */
  private linger(body: Uint8Array | string): void {
    const { exchange } = this
    exchange.write(body)
    const cancelTimer = this.context.clock.after(LINGER_MS, () => exchange.connection.terminate())
    this.stopReading = cancelTimer
    let dropped = 0
    const drop = (part: Uint8Array) => {
      dropped += part.length
      if (dropped > LINGER_BYTES_MAX) exchange.connection.terminate()
    }
    exchange.read(drop, () => {
      cancelTimer()
      exchange.end()
    })
  }
}

const lineOf = (value: object): string => `${jsonLine(value)}\n`

const bytesIfLong = (text: string): Buffer | string => (text.length > TEXT_CHARS_MAX ? Buffer.from(text) : text)

const callerGoneError = () => new ParliamentError('ABORTED', 'The caller has closed its connection.', 'none')

const noRoomError = () => new DoorFull('The bodies of other requests take all the room: try again after a pause.')
