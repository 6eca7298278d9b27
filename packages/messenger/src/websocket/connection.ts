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
} from '../network.js'
import { writeMessage } from './write-message.js'

/** A connection to a machine that is gone still counts at its door. By this the kernel finds out that it is dead. */
const KEEP_ALIVE_MS = 30_000

/** The most bytes that WebSocket puts before a message. */
const HEAD_BYTES_MAX = 14
/** The bytes that it puts before a client's ping or pong. */
const CONTROL_HEAD_BYTES = 6

/**
 * A connection over an open WebSocket, on either side. `bufferedBytes` counts what the kernel has not taken yet.
 * Received frames are views of what was read from the socket at once, so a small frame may keep up to 64 KiB in
 * memory.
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
   * Random masks keep a proxy from taking our bytes for a request of HTTP (RFC 6455, section 10.3). They cost more than
   * all else that is done with a frame, so the mask is zero under TLS and on loopback.
   */
  private readonly needsMask: boolean
  private readonly highWaterBytes: number
  /** Why this side has ended the connection; null if it has not. */
  private ended: CloseReason | null = null
  private isFull = false
  /** How many bytes may still arrive; null for any number. */
  private receivable: number | null = null
  /** How many bytes had been read from the socket when the last frame was complete. */
  private completeTo: number
  private wasUnfinished = false

  /**
   * @param socket the socket of `webSocket`
   * @param side whether this process has dialled or accepted the connection
   * @param highWaterBytes with more bytes buffered, send() returns false until no more than half of it is buffered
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
    // ws has added its listener already, so it has read the chunk when this one is called.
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

  /** How much of the next frame has arrived. What was read together with the end of the last one is not counted. */
  get arrivingBytes(): number {
    return this.socket.bytesRead - this.completeTo
  }

  send(parts: FrameParts): boolean {
    if (this.webSocket.readyState !== WebSocket.OPEN) return true
    const length = bytesOf(parts)
    // The callback is only needed if this frame may fill the buffer.
    const mayFill = this.bufferedBytes + HEAD_BYTES_MAX + length > this.highWaterBytes / 2
    const written = mayFill ? this.written : undefined
    if (this.needsMask) this.webSocket.send(Buffer.concat(parts, length), written)
    // Frames go to the socket directly. Without compression nothing waits inside ws, so they overtake nothing.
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
    // The bytes are counted before ws gets them, so that no frame which is too long is read or kept.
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
    // With its default binaryType ws gives one Buffer. Every network gives plain arrays, since slice() of a Buffer
    // does not copy.
    const bytes = data as Buffer
    this.onFrame(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length))
  }

  /** A ping or pong may come between two fragments of a frame, and does not complete the frame. */
  private readonly receivedControl = (data: Buffer): void => {
    this.completeTo = Math.min(this.socket.bytesRead, this.completeTo + CONTROL_HEAD_BYTES + data.length)
  }

  /**
   * ws has received something invalid or too large, and closes the connection. Without a handler the error would end
   * the process.
   */
  private readonly failed = (error: Error & { readonly code?: string }): void => {
    // The code is WS_ERR_UNSUPPORTED_MESSAGE_LENGTH or WS_ERR_UNSUPPORTED_DATA_PAYLOAD_LENGTH.
    const tooLarge = error.code?.startsWith('WS_ERR_UNSUPPORTED_')
    this.ended ??= { code: tooLarge ? NETWORK_CLOSE.TOO_LARGE : NETWORK_CLOSE.MALFORMED, reason: error.message }
  }

  /**
   * After a close frame nothing is left to send, and without one the other side is gone. Otherwise a client that
   * closes its half and never reads could keep the connection for ever.
   */
  private readonly otherSideEnded = (): void => {
    this.webSocket.terminate()
  }

  private readonly closed = (code: number, reason: Buffer): void => {
    this.onClose(this.ended ?? { code, reason: reason.toString() })
  }
}
