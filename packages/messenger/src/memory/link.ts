import { bytesOf, copyParts } from '@paxon/wire'
import type { Clock } from '../clocks.js'
import {
  BROKEN,
  CLOSE_TIMEOUT_MS,
  type CloseReason,
  type Connection,
  closeReason,
  type FrameParts,
  NETWORK_CLOSE,
} from '../network.js'

/**
 * Calls back later, like {@link Clock.after}. All that happens on a network in memory happens in such a callback.
 * @param bytes of the frame that arrives by it
 */
export type Later = (ms: number, call: () => void, bytes?: number) => ReturnType<Clock['after']>

/**
 * The way from one host to another. It is asked for each packet, so its answers may change while packets are under
 * way.
 */
export interface Way {
  /** Milliseconds (≥ 0) from sending to arriving. No packet overtakes another, whatever this returns. */
  delayMs(bytes: number): number
  /** While this is true nothing arrives. What is under way waits, as if TCP were sending it again. */
  isCut(): boolean
  /** Null if bytes take no time besides the delay. */
  readonly rate: { now(): number; bytesPerMs(): number } | null
  /** So many of the bytes under way do not count as buffered. */
  readonly kernelBytes: number
}

/** A long frame arrives in parts of at least a TLS record. Over a fast way they are larger, which saves callbacks. */
const PART_BYTES_MIN = 16 * 1024
const PART_MS_MIN = 50

/**
 * What is sent: first the answer to the dial, then frames, pings and pongs, at last a close frame or the abrupt end.
 */
type Packet =
  | { readonly kind: 'accepted' }
  | { readonly kind: 'frame'; readonly frame: Uint8Array }
  | { readonly kind: 'part'; readonly bytes: number }
  | { readonly kind: 'ping' | 'pong' }
  | { readonly kind: 'close'; readonly reason: CloseReason }
  | { readonly kind: 'terminated' }

/** One direction of a link. Packets arrive in the order sent, each after its delay, and none while the way is cut. */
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

  /** The bytes of the frames under way for which the kernel has no room. */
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
   * Everything is lost from now on, and what is under way as well. Nothing counts as buffered, since a kernel would
   * still take it.
   */
  becomeBlackHole(): void {
    this.isBlackHole = true
    this.underWay.length = 0
    this.bytesUnderWay = 0
  }

  /** Delivers what is due, unless the way is cut. */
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
  /** Of the accepted end: the nonce that the dialler named. */
  readonly nonce?: string | undefined
  readonly maxFrameBytes: number
  readonly highWaterBytes: number
  /** Callbacks of the process at this end. */
  readonly later: Later
}

/** A connection in memory, as one of its two ends sees it. */
export class MemoryConnection implements Connection {
  onFrame: (frame: Uint8Array) => void = () => {}
  onClose: (reason: CloseReason) => void = () => {}
  onDrain: () => void = () => {}
  onPong: () => void = () => {}
  onBytes: Connection['onBytes']
  /** For the dialler: the other end has accepted the connection. Nothing arrives before. */
  onAccepted: () => void = () => {}
  /** For the network: called when this end is closed, before `onClose`. */
  readonly whenEnded: (() => void)[] = []
  private readonly options: EndOptions
  private readonly outgoing: Direction
  private state: 'open' | 'closing' | 'closed' = 'open'
  private reason = BROKEN
  private isFull = false
  private receivable: number | null = null
  /** How much of the next frame has arrived. */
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

  /** The connection breaks at this end: its owner is told, the other end is not. */
  break(): void {
    if (this.end()) this.options.later(0, () => this.onClose(this.reason))
  }

  /** The process at this end is killed: the other end is told, and the owner gets no more callbacks. */
  kill(): void {
    if (this.end()) this.outgoing.send({ kind: 'terminated' })
  }

  /** A packet has arrived here. */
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

  /** The other end has received a packet, so less is under way. */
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
  /** From the end that dialled to the one that accepted. */
  readonly there: Way
  readonly back: Way
  readonly dialled: EndOptions
  readonly accepted: EndOptions
}

/** Two ends and the two directions between them. The dialler is about to be told that it was accepted. */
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

  /** Breaks the link: both ends are told, and what is under way is lost. */
  reset(): void {
    this.dialled.break()
    this.accepted.break()
  }

  /** From now on everything is lost, and neither end is told. */
  becomeBlackHole(): void {
    this.there.becomeBlackHole()
    this.back.becomeBlackHole()
  }

  /** A way is open again: delivers what has waited. */
  deliver(): void {
    this.there.deliver()
    this.back.deliver()
  }
}

/** The parts are copied, so that neither end sees the other's memory. */
function joined(parts: FrameParts): Uint8Array {
  const frame = new Uint8Array(bytesOf(parts))
  copyParts(frame, 0, parts)
  return frame
}
