import { jsonLine } from '@paxon/law'
import type { Clock, HttpExchange } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import type { Caller, Callers } from './callers.js'
import { DoorFull, errorJson, HttpError, headersOf, statusOf } from './error-statuses.js'
import { AccountWrite, type AccountWrites, type WriteCall } from './limited-writes.js'
import { LARGE_BYTES, LINGER_BYTES_MAX, LINGER_MS } from './limits.js'
import type { Shares } from './shares.js'

export const JSON_TYPE = 'application/json'
export const TEXT_TYPE = 'text/plain; charset=utf-8'
export const LINES_TYPE = 'application/x-ndjson'

/** Values are what users have written. No browser may take one for a page or a script, and no cache may keep one. */
const USUAL_HEADERS = Object.entries({
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
  'content-security-policy': "default-src 'none'; sandbox",
  'cross-origin-resource-policy': 'same-origin',
}).flat()

/** A longer text is written as bytes, which wait outside of the heap, and are counted as what they are. */
const TEXT_CHARS_MAX = 16_384
const NO_BODY = Buffer.alloc(0)

export interface RequestContext {
  readonly clock: Clock
  readonly callers: Callers
  readonly shares: Shares
  readonly bodyMs: number
  /** Of a call that names none. */
  readonly deadlineMs: number
  /** By their status. */
  readonly answers: Record<number, number>
}

/** One request, from its headers to the end of its answer. */
export class OpenRequest {
  readonly exchange: HttpExchange
  readonly caller: Caller
  /** It was sent before the answer to the request before it. */
  readonly isEarly: boolean
  /** Those of its account, once it is let in; null for other tokens, which have no limit. */
  writes: AccountWrites | null = null
  private write: AccountWrite | null = null
  private readonly context: RequestContext
  private isBodyUnread: boolean
  private bodyBytes = 0
  /** Of its answer so far. Lines count with their characters. */
  private writtenBytes = 0
  private stopping: AbortController | null = null
  private isGone = false
  private isStream = false
  /** The beginning of a line whose end is not known yet. */
  private held: Buffer[] = []
  /** Ends the reading of the body, with its timer. */
  private stopReading: (why: ParliamentError) => void = () => {}

  constructor(exchange: HttpExchange, context: RequestContext) {
    this.exchange = exchange
    this.context = context
    this.caller = context.callers.of(exchange.connection)
    this.isEarly = this.caller.request !== null
    this.caller.request ??= this
    this.isBodyUnread = this.announcedBytes > 0 || exchange.header('transfer-encoding') !== undefined
  }

  /** Whether the limit of its account has made it wait. */
  get wasHeld(): boolean {
    return Boolean(this.write?.heldBy)
  }

  get isHead(): boolean {
    return this.exchange.method === 'HEAD'
  }

  /** A program may have many connections. This is what they have in common. */
  get program(): string {
    const { connection, admitted } = this.caller
    const host = connection.remote.replace(/:\d+$/, '')
    return JSON.stringify([host, admitted?.bearer.entry, this.exchange.header('user-agent')])
  }

  /**
   * Makes a call that counts towards the limit of an account.
   * @param work gets a signal that ends the call if the limit holds it up, and it cannot wait or its caller has left
   */
  asWrite<T>(call: WriteCall, work: (signal: AbortSignal | undefined) => Promise<T>): Promise<T> {
    if (this.writes === null) return work(undefined)
    const [isGone, stop] = [() => this.isGone, (why: ParliamentError) => this.stop(why)]
    const deadlineAt = this.context.clock.now() + (call.deadlineMs ?? this.context.deadlineMs)
    const write = new AccountWrite(
      { call, program: this.program, bytes: this.bodyBytes, deadlineAt, isGone, stop },
      this.writes,
    )
    write.awaitsShare = call.kind === 'write' && this.callBytes > LARGE_BYTES
    this.write = write
    return this.writes.run(write, () => work(write.signal))
  }

  /**
   * Makes a call and writes its answer. A large one first waits for room in the share of its program.
   * @param work gets these options, with the deadline that is left
   */
  inTurn<Options extends object | undefined, T>(
    kind: 'page' | 'call',
    options: Options,
    work: (options: Options) => Promise<T>,
  ): Promise<T> {
    const bytes = kind === 'page' ? kind : this.callBytes
    if (bytes !== 'page' && bytes <= LARGE_BYTES) return work(options)
    const { deadlineMs, atLeast }: { deadlineMs?: number; atLeast?: number } = options ?? {}
    const { write } = this
    // The writes of an account may wait for its limit, so they have a share apart from its reads.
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

  /** Aborts when the caller has gone or the priest leaves. It is made on demand, since few requests wait for long. */
  get signal(): AbortSignal {
    this.stopping ??= new AbortController()
    if (this.isGone) this.stopping.abort(callerGoneError())
    return this.stopping.signal
  }

  /** Ends the request if it waits for a lock or is a stream. */
  stop(why: ParliamentError): void {
    this.stopping ??= new AbortController()
    this.stopping.abort(why)
  }

  /** @throws ParliamentError ABORTED */
  throwIfGone(): void {
    if (this.isGone) throw callerGoneError()
  }

  callerGone(): void {
    this.isGone = true
    const why = callerGoneError()
    this.stopReading(why)
    this.stopping?.abort(why)
    if (this.write !== null) this.writes?.callerGone(this.write)
  }

  /** Its bytes count among those of all bodies until {@link release}. @throws ParliamentError, also in its promise */
  body(bytesMax: number): Promise<Buffer> | Buffer {
    if (!this.isBodyUnread) return NO_BODY
    const tooLarge = () => new ParliamentError('TOO_LARGE', `The body may have ${bytesMax} bytes, and has more.`)
    if (this.announcedBytes > bytesMax) throw tooLarge()
    if ((this.exchange.header('content-encoding') ?? 'identity') !== 'identity')
      throw new HttpError(415, 'BAD_REQUEST', 'The body has a Content-Encoding: send it as it is.')
    const { clock, callers, bodyMs } = this.context
    return new Promise((resolve, reject) => {
      // One buffer that doubles: a list of parts would take a hundred times the size of a body that comes byte by byte.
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

  /** The call has ended, and nothing refers to the body any more. */
  release(): void {
    this.context.callers.takeRoom(-this.bodyBytes)
    this.bodyBytes = 0
    if (this.held.length > 0) this.takeHeld()
  }

  json(value: object, headers: readonly string[] = []): void {
    this.answer(200, JSON_TYPE, lineOf(value), headers)
  }

  /** A call that was aborted is answered with the reason. A stream that has begun gets the error as its last line. */
  refuse(given: ParliamentError): void {
    const error: ParliamentError = given.code === 'ABORTED' ? (this.stopping?.signal.reason ?? given) : given
    if (!this.isGone) this.caller.record?.refused(error.code, causeOf(error).message)
    if (this.isStream) return this.endStream(lineOf({ kind: 'error', ...errorJson(error) }))
    const aheadMs = () => (this.write && this.writes?.aheadMs(this.write)) ?? 0
    this.answer(statusOf(error), JSON_TYPE, lineOf(errorJson(error)), headersOf(error, aheadMs))
  }

  /** @param headers names and values in turn */
  answer(status: number, type: string, text: string, headers: readonly string[] = []): void {
    if (this.isGone) return
    const { exchange, caller } = this
    const body = bytesIfLong(text)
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
   * Begins an answer of lines.
   * @param closes its connection ends with it. The `fetch` of Node then takes an answer that breaks off for a whole
   * one.
   */
  beginStream(closes: boolean): void {
    this.isStream = true
    // nginx would gather the lines otherwise.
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
   * Writes the lines that this text completes. The rest is held back, since an error has to begin a line of its own.
   * @returns as {@link writeLine}
   */
  writeText(text: string): boolean {
    if (this.isGone) return true
    this.writtenBytes += text.length
    this.caller.record?.sent(text.length)
    const end = text.lastIndexOf('\n') + 1
    let hasRoom = true
    if (end > 0)
      for (const part of [...this.takeHeld(), Buffer.from(text.slice(0, end))]) hasRoom = this.exchange.write(part)
    const rest = Buffer.from(text.slice(end))
    this.held.push(rest)
    this.caller.heldBytes += rest.length
    this.countSoon()
    return hasRoom
  }

  private takeHeld(): Buffer[] {
    this.caller.heldBytes = 0
    return this.held.splice(0)
  }

  /** Node hands what was written to the kernel at the end of the present call. */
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

  /** Of its body, and of the answer that is expected. */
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

/** The priest knows a limit by the text of its own refusal, which the errors of the door only quote. */
const causeOf = (error: ParliamentError): Error =>
  error.reason === 'account-limit' && error.cause instanceof ParliamentError ? causeOf(error.cause) : error

const lineOf = (value: object): string => `${jsonLine(value)}\n`

const bytesIfLong = (text: string): Buffer | string => (text.length > TEXT_CHARS_MAX ? Buffer.from(text) : text)

const callerGoneError = () => new ParliamentError('ABORTED', 'The caller has closed its connection.', 'none')

const noRoomError = () => new DoorFull('The bodies of other requests take all the room: try again after a pause.')
