import type { Socket } from 'node:net'
import { bytesOf } from '@paxon/wire'
import WebSocket from 'ws'
import {
  BROKEN,
  type CloseReason,
  type Connection,
  closeReason,
  type FrameParts,
  isLoopback,
  NETWORK_CLOSE,
} from '../network.ts'
import { writeMessage } from './write-message.ts'

/**
 * TCP keep-alive detects connections to vanished machines, which would otherwise keep counting towards the endpoint's
 * limit.
 */
const KEEP_ALIVE_MS = 30_000

/** The maximum size of a WebSocket frame header. */
const HEAD_BYTES_MAX = 14
/** The header size of a client's ping or pong. */
const CONTROL_HEAD_BYTES = 6

/**
 * A connection over an open WebSocket, on either side. `bufferedBytes` counts what the kernel has not accepted yet.
 * Received frames are views of the socket's read buffer, so a small frame may keep up to 64 KiB in memory.
 */
export class WebSocketConnection implements Connection {
  onFrame: (frame: Uint8Array) => void = () => {}
  onClose: (reason: CloseReason) => void = () => {}
  onDrain: () => void = () => {}
  onPong: () => void = () => {}
  onBytes: Connection['onBytes']
  readonly remote: string
  readonly nonce: string | null
  private readonly webSocket: WebSocket
  private readonly socket: Socket
  private readonly side: 'dialled' | 'accepted'
  /**
   * Whether outgoing frames get a random mask, which keeps a proxy from mistaking them for HTTP requests (RFC 6455,
   * section 10.3). Masking costs more than all other work on a frame. Under TLS and on loopback it is unnecessary, so
   * an all-zero mask is used.
   */
  private readonly needsMask: boolean
  private readonly highWaterBytes: number
  /** The reason for which this side closed the connection; null if it has not. */
  private ended: CloseReason | null = null
  private isFull = false
  /** The remaining allowance of incoming bytes; null for no limit. */
  private receivable: number | null = null
  /** How many bytes had been read from the socket when the last frame was complete. */
  private completeTo: number
  private wasUnfinished = false

  /**
   * @param socket the socket of `webSocket`
   * @param side whether this process dialled or accepted the connection
   * @param highWaterBytes above this many buffered bytes, `send` returns false until the buffer drains to half of it
   */
  constructor(
    webSocket: WebSocket,
    socket: Socket,
    side: 'dialled' | 'accepted',
    remote: string,
    highWaterBytes: number,
    nonce: string | null = null,
  ) {
    this.remote = remote
    this.nonce = nonce
    this.webSocket = webSocket
    this.socket = socket
    this.side = side
    this.needsMask = side === 'dialled' && !('encrypted' in socket) && !isLoopback(socket.remoteAddress ?? '')
    this.highWaterBytes = highWaterBytes
    this.completeTo = socket.bytesRead
    socket.setKeepAlive(true, KEEP_ALIVE_MS)
    socket.once('end', this.otherSideEnded)
    // The `ws` library added its listener first, so it has parsed the chunk by the time this one runs.
    socket.on('data', (chunk: Uint8Array) => this.onBytes?.(chunk.length, this.arrivingBytes > 0))
    webSocket.on('message', this.received)
    webSocket.on('ping', this.receivedControl)
    webSocket.on('pong', this.receivedControl)
    webSocket.on('pong', () => this.onPong())
    webSocket.on('error', this.failed)
    webSocket.on('close', this.closed)
  }

  get bufferedBytes(): number {
    return this.webSocket.bufferedAmount
  }

  get receivedBytes(): number {
    return this.socket.bytesRead
  }

  /**
   * The bytes received of the incomplete frame, excluding any that were read together with the previous frame's end.
   */
  get arrivingBytes(): number {
    return this.socket.bytesRead - this.completeTo
  }

  send(parts: FrameParts): boolean {
    if (this.webSocket.readyState !== WebSocket.OPEN) return true
    const length = bytesOf(parts)
    // `written` detects that a full buffer has drained. Skip that callback unless this frame may take the buffer above
    // half its limit.
    const mayFill = this.bufferedBytes + HEAD_BYTES_MAX + length > this.highWaterBytes / 2
    const written = mayFill ? this.written : undefined
    if (this.needsMask) this.webSocket.send(Buffer.concat(parts, length), written)
    // Write directly to the socket, which is faster than the `ws` library. This cannot overtake frames sent through
    // `ws`, which queues nothing when compression is off.
    else writeMessage(this.socket, parts, length, this.side === 'dialled', written)
    if (this.bufferedBytes > this.highWaterBytes) this.isFull = true
    return !this.isFull
  }

  ping(): void {
    this.webSocket.ping()
  }

  close(code: number, reason: string): void {
    const sent = closeReason(code, reason)
    if (this.webSocket.readyState !== WebSocket.OPEN) return
    this.ended = sent
    this.webSocket.close(sent.code, sent.reason)
  }

  terminate(): void {
    this.ended ??= BROKEN
    this.webSocket.terminate()
  }

  limitIncoming(bytes: number | null): void {
    // Count bytes before the `ws` library gets them, so that an oversized frame is neither parsed nor kept.
    if (bytes === null) this.socket.off('data', this.count)
    else if (this.receivable === null) this.socket.prependListener('data', this.count)
    this.receivable = bytes
  }

  /** Called at intervals. Ends the connection if a frame that had begun before the last call is still not complete. */
  endUnfinished(): void {
    const isUnfinished = this.arrivingBytes > 0
    if (isUnfinished && this.wasUnfinished) this.terminate()
    this.wasUnfinished = isUnfinished
  }

  private readonly count = (chunk: Uint8Array): void => {
    if (this.receivable === null) return
    this.receivable -= chunk.length
    if (this.receivable >= 0) return
    this.limitIncoming(null)
    this.ended ??= { code: NETWORK_CLOSE.TOO_LARGE, reason: 'more bytes than may be sent here' }
    this.webSocket.terminate()
  }

  private readonly written = (): void => {
    if (!this.isFull || this.bufferedBytes > this.highWaterBytes / 2) return
    this.isFull = false
    if (this.webSocket.readyState === WebSocket.OPEN) this.onDrain()
  }

  private readonly received = (data: WebSocket.RawData, isBinary: boolean): void => {
    this.completeTo = this.socket.bytesRead
    this.wasUnfinished = false
    if (this.ended !== null) return
    if (!isBinary) {
      this.close(NETWORK_CLOSE.NOT_BINARY, 'text frames are not accepted')
      return
    }
    // By default `ws` delivers one Buffer. Pass on a plain Uint8Array like the other networks, since Buffer's slice()
    // does not copy.
    const bytes = data as Buffer
    this.onFrame(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length))
  }

  /**
   * Counts the bytes of a ping or pong as complete, so that they do not look like an unfinished frame. Only those bytes
   * count, since a ping may arrive between the fragments of a data frame.
   */
  private readonly receivedControl = (data: Buffer): void => {
    this.completeTo = Math.min(this.socket.bytesRead, this.completeTo + CONTROL_HEAD_BYTES + data.length)
  }

  /**
   * Handles invalid or oversized input, for which `ws` closes the connection. Without a handler the error would crash
   * the process.
   */
  private readonly failed = (error: Error & { readonly code?: string }): void => {
    // The code is WS_ERR_UNSUPPORTED_MESSAGE_LENGTH or WS_ERR_UNSUPPORTED_DATA_PAYLOAD_LENGTH.
    const tooLarge = error.code?.startsWith('WS_ERR_UNSUPPORTED_')
    this.ended ??= { code: tooLarge ? NETWORK_CLOSE.TOO_LARGE : NETWORK_CLOSE.MALFORMED, reason: error.message }
  }

  /**
   * Terminates the connection when the remote side half-closes its socket. By then the remote side has either sent its
   * close frame, or is gone. Otherwise a client that half-closes and never reads could hold the connection forever.
   */
  private readonly otherSideEnded = (): void => {
    this.webSocket.terminate()
  }

  private readonly closed = (code: number, reason: Buffer): void => {
    this.onClose(this.ended ?? { code, reason: reason.toString() })
  }
}
