import { joined } from '@paxon/wire'
import type { Clock } from '../clocks.ts'
import {
  BROKEN,
  CLOSE_TIMEOUT_MS,
  type CloseReason,
  type Connection,
  closeReason,
  type FrameParts,
  NETWORK_CLOSE,
} from '../network.ts'

/**
 * Schedules a callback, like {@link Clock.after}. Every event of an in-memory network runs in such a callback.
 * @param bytes the size of the frame that the callback delivers
 */
export type Later = (ms: number, call: () => void, bytes?: number) => ReturnType<Clock['after']>

/**
 * The one-way network path between two hosts. It is consulted for each packet, so it may change while packets are in
 * flight.
 */
export interface Way {
  /** Milliseconds (≥ 0) from sending to arriving. No packet overtakes another, whatever this returns. */
  delayMs(bytes: number): number
  /** While this is true nothing is delivered. Packets in flight wait, as if TCP were retransmitting them. */
  isCut(): boolean
  /** The bandwidth; null for unlimited. */
  readonly rate: { now(): number; bytesPerMs(): number } | null
  /** The simulated kernel buffer: this many bytes in flight do not count as buffered. */
  readonly kernelBytes: number
}

/**
 * With limited bandwidth, a long frame arrives in parts. Each has at least this many bytes (one TLS record), and takes
 * at least `PART_MS_MIN`, so that a fast path needs few callbacks.
 */
const PART_BYTES_MIN = 16 * 1024
const PART_MS_MIN = 50

/**
 * A link carries, in order: the answer to the dial; frames, pings and pongs; and finally a close frame or a
 * termination.
 */
type Packet =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'frame'; readonly frame: Uint8Array }
  | { readonly kind: 'part'; readonly bytes: number }
  | { readonly kind: 'ping' | 'pong' }
  | { readonly kind: 'close'; readonly reason: CloseReason }
  | { readonly kind: 'terminated' }

/** One direction of a link. Packets arrive in the order sent, each after its delay, and none while the path is cut. */
class Direction {
  private readonly later: Later
  private readonly way: Way
  private readonly arrived: (packet: Packet) => void
  private readonly taken: () => void
  private readonly underWay: { readonly packet: Packet; readonly bytes: number; due: boolean }[] = []
  private bytesUnderWay = 0
  private busyUntil = Number.NEGATIVE_INFINITY
  private isBlackHole = false

  /** @param taken called after each `arrived` */
  constructor(later: Later, way: Way, arrived: (packet: Packet) => void, taken: () => void) {
    this.later = later
    this.way = way
    this.arrived = arrived
    this.taken = taken
  }

  /** The bytes in flight that exceed the simulated kernel buffer. */
  get bytes(): number {
    return Math.max(0, this.bytesUnderWay - this.way.kernelBytes)
  }

  send(packet: Packet): void {
    if (this.isBlackHole) return
    const bytes = packet.kind === 'frame' ? packet.frame.length : 0
    const { rate } = this.way
    const delayMs = this.way.delayMs(bytes)
    if (rate === null) return this.enqueue(packet, bytes, delayMs)
    const [now, bytesPerMs] = [rate.now(), rate.bytesPerMs()]
    const waitMs = Math.max(0, this.busyUntil - now)
    this.busyUntil = now + waitMs + bytes / bytesPerMs
    const part = Math.max(PART_BYTES_MIN, Math.ceil(PART_MS_MIN * bytesPerMs))
    for (let sent = part; sent < bytes; sent += part)
      this.enqueue({ kind: 'part', bytes: part }, 0, delayMs + waitMs + sent / bytesPerMs)
    this.enqueue(packet, bytes, delayMs + waitMs + bytes / bytesPerMs)
  }

  private enqueue(packet: Packet, bytes: number, ms: number): void {
    const entry = { packet, bytes, due: false }
    this.underWay.push(entry)
    this.bytesUnderWay += bytes
    const arrive = () => {
      entry.due = true
      this.deliver()
    }
    this.later(ms, arrive, bytes)
  }

  /**
   * Drops the packets in flight and all later ones. The sender sees an empty buffer, since a real kernel also accepts
   * data for a dead connection.
   */
  becomeBlackHole(): void {
    this.isBlackHole = true
    this.underWay.length = 0
    this.bytesUnderWay = 0
  }

  /** Delivers the packets that are due, unless the path is cut. */
  deliver(): void {
    for (let first = this.underWay[0]; first?.due && !this.way.isCut(); first = this.underWay[0]) {
      this.underWay.shift()
      this.bytesUnderWay -= first.bytes
      this.arrived(first.packet)
      this.taken()
    }
  }
}

/** One end of a link. */
export interface EndOptions {
  readonly remote: string
  /** Set at the accepting end: the nonce in the dialler's request. */
  readonly nonce?: string | undefined
  readonly maxFrameBytes: number
  readonly highWaterBytes: number
  /** Schedules callbacks for the process at this end. */
  readonly later: Later
}

/** A connection in memory, as one of its two ends sees it. */
export class MemoryConnection implements Connection {
  onFrame: (frame: Uint8Array) => void = () => {}
  onClose: (reason: CloseReason) => void = () => {}
  onDrain: () => void = () => {}
  onPong: () => void = () => {}
  onBytes: Connection['onBytes']
  /** Called at the dialling end when the other end has accepted the connection, before any frame arrives. */
  onAccepted: () => void = () => {}
  /** Cleanup hooks of the network, called when this end closes, before `onClose`. */
  readonly whenEnded: (() => void)[] = []
  private readonly options: EndOptions
  private readonly outgoing: Direction
  private state: 'open' | 'closing' | 'closed' = 'open'
  private reason = BROKEN
  private isFull = false
  private receivable: number | null = null
  /** How many bytes of the next frame have arrived. */
  private arrivingBytes = 0
  private cancelCloseTimeout: () => void = () => {}

  constructor(options: EndOptions, outgoing: Direction) {
    this.options = options
    this.outgoing = outgoing
  }

  get remote(): string {
    return this.options.remote
  }

  get nonce(): string | null {
    return this.options.nonce ?? null
  }

  get bufferedBytes(): number {
    return this.outgoing.bytes
  }

  send(parts: FrameParts): boolean {
    if (this.state !== 'open') return true
    // The parts are copied, so that neither end sees the other's memory.
    this.outgoing.send({ kind: 'frame', frame: joined(parts) })
    if (this.bufferedBytes > this.options.highWaterBytes) this.isFull = true
    return !this.isFull
  }

  ping(): void {
    if (this.state === 'open') this.outgoing.send({ kind: 'ping' })
  }

  close(code: number, reason: string): void {
    const sent = closeReason(code, reason)
    if (this.state !== 'open') return
    this.state = 'closing'
    this.reason = sent
    this.outgoing.send({ kind: 'close', reason: sent })
    this.cancelCloseTimeout = this.options.later(CLOSE_TIMEOUT_MS, () => this.terminate())
  }

  terminate(): void {
    if (this.state === 'closed') return
    this.outgoing.send({ kind: 'terminated' })
    this.break()
  }

  limitIncoming(bytes: number | null): void {
    this.receivable = bytes
  }

  /** Breaks the connection at this end only: calls `onClose`, and sends nothing to the other end. */
  break(): void {
    if (this.end()) this.options.later(0, () => this.onClose(this.reason))
  }

  /** Simulates killing this end's process: the other end sees a broken connection, and `onClose` is not called here. */
  kill(): void {
    if (this.end()) this.outgoing.send({ kind: 'terminated' })
  }

  receive(packet: Packet): void {
    switch (packet.kind) {
      case 'accepted':
        this.onAccepted()
        break
      case 'frame':
        if (this.state === 'open') this.receiveFrame(packet.frame)
        this.onBytes?.(packet.frame.length - this.arrivingBytes, false)
        this.arrivingBytes = 0
        break
      case 'part':
        this.arrivingBytes += packet.bytes
        this.onBytes?.(packet.bytes, true)
        break
      case 'ping':
        if (this.state === 'open') this.outgoing.send({ kind: 'pong' })
        break
      case 'pong':
        if (this.state === 'open') this.onPong()
        break
      case 'close':
        if (this.state === 'open') {
          this.reason = packet.reason
          this.outgoing.send(packet)
        }
        this.endAndTell()
        break
      case 'terminated':
        this.endAndTell()
        break
    }
  }

  /** Called when the other end has received a packet. Calls `onDrain` if a full buffer has drained to half. */
  delivered(): void {
    if (!this.isFull || this.bufferedBytes > this.options.highWaterBytes / 2) return
    this.isFull = false
    if (this.state === 'open') this.onDrain()
  }

  private receiveFrame(frame: Uint8Array): void {
    const { maxFrameBytes } = this.options
    if (this.receivable !== null) this.receivable -= frame.length
    if (this.receivable !== null && this.receivable < 0) {
      this.reason = { code: NETWORK_CLOSE.TOO_LARGE, reason: 'more bytes than may be sent here' }
      this.terminate()
    } else if (frame.length > maxFrameBytes)
      this.close(NETWORK_CLOSE.TOO_LARGE, `a frame is larger than ${maxFrameBytes} bytes`)
    else this.onFrame(frame)
  }

  private endAndTell(): void {
    if (this.end()) this.onClose(this.reason)
  }

  private end(): boolean {
    if (this.state === 'closed') return false
    this.state = 'closed'
    this.cancelCloseTimeout()
    for (const call of this.whenEnded) call()
    return true
  }
}

interface LinkOptions {
  readonly later: Later
  /** The path from the dialling end to the accepting end. */
  readonly there: Way
  readonly back: Way
  readonly dialled: EndOptions
  readonly accepted: EndOptions
}

/**
 * Both ends of an in-memory connection and the two directions between them. Creating it sends `accepted` to the
 * dialler.
 */
export class MemoryLink {
  readonly dialled: MemoryConnection
  readonly accepted: MemoryConnection
  private readonly there: Direction
  private readonly back: Direction

  constructor({ later, there, back, dialled, accepted }: LinkOptions) {
    this.there = new Direction(
      later,
      there,
      (packet) => this.accepted.receive(packet),
      () => this.dialled.delivered(),
    )
    this.back = new Direction(
      later,
      back,
      (packet) => this.dialled.receive(packet),
      () => this.accepted.delivered(),
    )
    this.dialled = new MemoryConnection(dialled, this.there)
    this.accepted = new MemoryConnection(accepted, this.back)
    this.back.send({ kind: 'accepted' })
  }

  /** Breaks the link: both ends get `onClose`, and packets in flight are lost. */
  reset(): void {
    this.dialled.break()
    this.accepted.break()
  }

  /** Silently drops all packets, in both directions. */
  becomeBlackHole(): void {
    this.there.becomeBlackHole()
    this.back.becomeBlackHole()
  }

  /** Delivers the packets that waited while a path was cut. */
  deliver(): void {
    this.there.deliver()
    this.back.deliver()
  }
}
