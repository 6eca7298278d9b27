import { joined, messageOf, type Optional, SUBPROTOCOL } from '@paxon/wire'
import { type Clock, limitExchange, systemClock } from '../clocks.ts'
import {
  BROKEN,
  CLOSE_TIMEOUT_MS,
  type CloseReason,
  type Connection,
  closeReason,
  type DialFailure,
  type DialOptions,
  type FrameParts,
  type ListenError,
  type Listener,
  type ListenOptions,
  NETWORK_CLOSE,
  type Network,
} from '../network.ts'
import { dialLimitMs, dialledUrl, INVALID_ADDRESS, settingsFrom, type WebSocketSettings } from '../websocket/options.ts'
import { type Knocks, knocksOfThisPage } from './knocks.ts'

/** The part of the platform's `WebSocket` that is used here. Browsers, workers and Node have it. */
export interface BrowserSocket {
  binaryType: string
  readonly readyState: number
  readonly bufferedAmount: number
  onopen: (() => void) | null
  onclose: ((event: { readonly code: number; readonly reason: string }) => void) | null
  onmessage: ((event: { readonly data: unknown }) => void) | null
  onerror: (() => void) | null
  send(data: Uint8Array): void
  close(code?: number, reason?: string): void
}

/**
 * The platform's `WebSocket`. It throws for an address that it does not accept, and for `ws://` from a page of
 * `https`.
 */
export type BrowserSocketClass = new (url: string, protocol: string) => BrowserSocket

/** The `readyState` of a socket that can send. */
const OPEN = 1

/** Browsers hide the cause of a failed WebSocket, so the error text can only suggest causes. */
const NO_CONNECTION = 'no connection'
const POSSIBLE_CAUSES = ': nobody listens there, or its --allow-origin does not name this page'

/** Connections over the platform's own `WebSocket`, for browsers. */
export class BrowserNetwork implements Network {
  private readonly highWaterBytes: number
  private readonly socketClass: BrowserSocketClass | undefined
  private readonly knocks: Knocks | null
  private readonly clock: Clock

  /** The parameters after `settings` are for tests. */
  constructor(
    settings: Optional<WebSocketSettings> = {},
    socketClass?: BrowserSocketClass,
    knocks = knocksOfThisPage(),
    clock = systemClock,
  ) {
    this.highWaterBytes = settingsFrom(settings).highWaterBytes
    this.socketClass = socketClass
    this.knocks = knocks
    this.clock = clock
  }

  /** Browsers hide why a connection failed, so every failure is reported as `unreachable`. */
  dial(options: DialOptions, done: (connection: Connection | null, failure: DialFailure | null) => void): () => void {
    const { knocks, clock } = this
    const { url, requested } = dialledUrl(options)
    const limitMs = dialLimitMs(options)
    let socket: BrowserSocket | null = null
    let settled = false
    let cancelTimer = () => {}
    const connect = () => {
      const made = requested === null ? INVALID_ADDRESS : this.open(requested)
      if (typeof made === 'string') {
        cancelTimer = clock.after(0, () => fail(made))
        return
      }
      socket = made
      limit(limitMs + (knocks?.heldBackMs(options.url) ?? 0))
      made.onerror = () => {}
      made.onclose = failToConnect
      made.onopen = () => {
        if (!settle()) return
        knocks?.socketOpened(options.url)
        done(new BrowserConnection(made, url, options.maxFrameBytes, this.highWaterBytes), null)
      }
    }
    if (knocks === null || knocks.allowsSocket(options.url)) connect()
    else {
      limit(limitMs)
      void knocks.knock(options.url).then(() => {
        cancelTimer()
        if (!settled && knocks.allowsSocket(options.url)) connect()
        else failToConnect()
      })
    }
    return () => {
      if (settle()) socket?.close()
    }

    function limit(ms: number): void {
      cancelTimer = limitExchange(clock, ms, () => fail(`no answer in ${ms} ms`))
    }
    function settle(): boolean {
      if (settled) return false
      settled = true
      cancelTimer()
      return true
    }
    function failToConnect(): void {
      fail(knocks?.mayRefuseOrigin(options.url) === false ? NO_CONNECTION : NO_CONNECTION + POSSIBLE_CAUSES)
    }
    function fail(message: string): void {
      if (!settle()) return
      socket?.close()
      if (socket !== null) knocks?.socketFailed(options.url)
      done(null, { kind: 'unreachable', message: `${url}: ${message}` })
    }
  }

  listen(_options: ListenOptions, done: (listener: Listener | null, error: ListenError | null) => void): void {
    setTimeout(() => done(null, new Error('a browser cannot listen for connections')), 0)
  }

  /** @returns the new socket, or an error message */
  private open(url: string): BrowserSocket | string {
    const Socket = this.socketClass ?? (globalThis as { readonly WebSocket?: BrowserSocketClass }).WebSocket
    if (Socket === undefined) return 'this platform has no WebSocket'
    try {
      return new Socket(url, SUBPROTOCOL)
    } catch (error) {
      return messageOf(error)
    }
  }
}

/** The interval for polling a full send buffer, since browser WebSockets have no drain event. */
const DRAIN_CHECK_MS = 20

/**
 * A connection over an open WebSocket of a browser. All handlers are called from the event loop, never from within a
 * method.
 */
export class BrowserConnection implements Connection {
  onFrame: (frame: Uint8Array) => void = () => {}
  onClose: (reason: CloseReason) => void = () => {}
  onDrain: () => void = () => {}
  onPong: () => void = () => {}
  readonly remote: string
  readonly nonce = null
  private readonly socket: BrowserSocket
  private readonly maxFrameBytes: number
  private readonly highWaterBytes: number
  /** The reason for which this side closed the connection; null if it has not. */
  private ended: CloseReason | null = null
  private isOver = false
  private drainCheck: ReturnType<typeof setTimeout> | null = null
  /** The remaining allowance of incoming bytes; null for no limit. */
  private receivable: number | null = null

  /**
   * @param highWaterBytes above this many buffered bytes, `send` returns false until the buffer drains to half of it
   */
  constructor(socket: BrowserSocket, remote: string, maxFrameBytes: number, highWaterBytes: number) {
    this.socket = socket
    this.remote = remote
    this.maxFrameBytes = maxFrameBytes
    this.highWaterBytes = highWaterBytes
    socket.binaryType = 'arraybuffer'
    socket.onmessage = ({ data }) => this.received(data)
    // The error event carries no cause, and `onclose` follows immediately.
    socket.onerror = () => {}
    socket.onclose = ({ code, reason }) => this.over({ code, reason })
  }

  get bufferedBytes(): number {
    return this.socket.bufferedAmount
  }

  send(parts: FrameParts): boolean {
    if (this.ended !== null || this.socket.readyState !== OPEN) return true
    this.socket.send((parts.length === 1 && parts[0]) || joined(parts))
    if (this.drainCheck === null && this.bufferedBytes > this.highWaterBytes) this.checkDrainLater()
    return this.drainCheck === null
  }

  /** A page cannot send pings. */
  ping(): void {}

  close(code: number, reason: string): void {
    const sent = closeReason(code, reason)
    if (this.ended !== null || this.socket.readyState !== OPEN) return
    this.ended = sent
    // Browsers allow only the close codes 1000 and 3000 or above.
    if (sent.code === 1000 || sent.code >= 3000) this.socket.close(sent.code, sent.reason)
    else this.socket.close()
    // Use our own timeout, since browsers wait much longer for the other side's close frame.
    setTimeout(() => this.over(sent), CLOSE_TIMEOUT_MS)
  }

  terminate(): void {
    if (this.isOver) return
    const reason = this.ended ?? BROKEN
    this.ended = reason
    this.socket.close()
    setTimeout(() => this.over(reason), 0)
  }

  limitIncoming(bytes: number | null): void {
    this.receivable = bytes
  }

  private received(data: unknown): void {
    if (this.ended !== null) return
    if (typeof data === 'string')
      return this.refuse({ code: NETWORK_CLOSE.NOT_BINARY, reason: 'text frames are not accepted' })
    const frame = new Uint8Array(data as ArrayBuffer)
    if (this.receivable !== null) this.receivable -= frame.length
    // The browser has already buffered this frame, but closing the connection prevents further oversized ones.
    if (frame.length > this.maxFrameBytes || (this.receivable ?? 0) < 0)
      return this.refuse({ code: NETWORK_CLOSE.TOO_LARGE, reason: 'more bytes than may be sent here' })
    this.onFrame(frame)
  }

  private refuse(reason: CloseReason): void {
    this.ended = reason
    this.terminate()
  }

  private checkDrainLater(): void {
    this.drainCheck = setTimeout(() => {
      if (this.isOver || this.ended !== null) return
      if (this.bufferedBytes > this.highWaterBytes / 2) return this.checkDrainLater()
      this.drainCheck = null
      this.onDrain()
    }, DRAIN_CHECK_MS)
  }

  private over(reason: CloseReason): void {
    if (this.isOver) return
    this.isOver = true
    this.onClose(this.ended ?? reason)
  }
}
