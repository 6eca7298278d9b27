import type { Clock } from '../clocks.js'
import { type CloseReason, type Connection, NETWORK_CLOSE } from '../network.js'

/**
 * What became of the bytes between two priests: {@link Delivery} knows it at the sender, and {@link Arrival} at the
 * receiver. Only the receiver's word counts. The sender's buffer says nothing, since a kernel takes megabytes even for
 * a dead connection, and a TLS socket counts each write as buffered for a moment.
 */

/** Priests that speak this version send and accept receipts. */
export const RECEIPTS_VERSION = 6
/** A receipt is an empty frame. It says that at least so many more bytes have arrived, so a trickle gets few. */
const RECEIPT_BYTES = 8 * 1024
const RECEIPT_MS_MIN = 100
/** The least time between two pings. */
const PING_MS_MIN = 50
/** How many checks there are in the time that a peer may be silent. */
const CHECKS = 5
/** A peer that sends no receipts is given the time that its bytes would take at this rate, 160 kbit/s. */
const UNSEEN_BYTES_PER_MS = 20
/** It gets no more than the largest value takes on the slowest supported link. */
const UNSEEN_MS_MAX = 17_000
/** A peer has as long to answer as the delivery took, up to this time, before a costly copy may follow. */
const ANSWER_MS_MAX = 400

export interface DeliveryOptions {
  readonly clock: Clock
  readonly silentMs: number
  readonly sendsReceipts: boolean
  readonly connection: Pick<Connection, 'ping'>
  readonly onDead: (reason: CloseReason) => void
}

/** What was sent between two pings. */
interface Stretch {
  bytes: number
  /** When its first payload was sent: decrees or forwarded bytes. Null if it has only small messages. */
  payloadAt: number | null
}

/**
 * A pong says that all before its ping is delivered, and a receipt says that bytes are moving. With neither for too
 * long the connection is dead. That is counted in checks and not in time: after a pause of this process, in which the
 * peer could not be heard, there is one check and not ten.
 */
export class Delivery {
  /** When the last receipt came, or the pong that followed it. */
  takenAt = Number.NEGATIVE_INFINITY
  private readonly options: DeliveryOptions
  private unpinged: Stretch = { bytes: 0, payloadAt: null }
  private pinged: Stretch | null = null
  private pingedAt = Number.NEGATIVE_INFINITY
  private receiptAt = Number.NEGATIVE_INFINITY
  private answering: { readonly payloadAt: number; readonly until: number } | null = null
  private lastPayloadAt = Number.NEGATIVE_INFINITY
  private checksInVain = 0
  private cancelCheck: (() => void) | null = null

  constructor(options: DeliveryOptions) {
    this.options = options
  }

  /** When the oldest payload was sent that is still on its way, or only just delivered; null if there is none. */
  get oldestSentAt(): number | null {
    const { answering } = this
    if (answering !== null && this.options.clock.now() < answering.until) return answering.payloadAt
    return this.pinged?.payloadAt ?? this.unpinged.payloadAt
  }

  /** A payload will be sent at the end of this turn. */
  addPayload(sentAt?: number): void {
    this.lastPayloadAt = sentAt ?? this.options.clock.now()
    this.unpinged.payloadAt ??= this.lastPayloadAt
  }

  /** To be called at the end of each turn. Pings leave only here, so that none overtakes a payload of its turn. */
  flushed(bytes: number): void {
    const { unpinged, options } = this
    unpinged.bytes += bytes
    if (this.pinged !== null) return
    // Small payloads are answered long before anybody asks where they are, and each ping would wake both sides.
    const since = unpinged.bytes < RECEIPT_BYTES ? Math.max(this.pingedAt, this.lastPayloadAt) : this.pingedAt
    const isDue = unpinged.payloadAt !== null && options.clock.now() - since >= PING_MS_MIN
    if (!isDue && (unpinged.bytes === 0 || this.cancelCheck !== null)) return
    this.pinged = unpinged
    this.pingedAt = options.clock.now()
    this.unpinged = { bytes: 0, payloadAt: null }
    this.checksInVain = 0
    options.connection.ping()
    if (this.cancelCheck === null) this.checkLater()
  }

  onPong(): void {
    const payloadAt = this.pinged?.payloadAt ?? null
    const now = this.options.clock.now()
    this.pinged = null
    if (payloadAt === null || this.receiptAt < payloadAt) return
    this.takenAt = now
    if (now >= (this.answering?.until ?? now))
      this.answering = { payloadAt, until: now + Math.min(now - payloadAt, ANSWER_MS_MAX) }
  }

  onReceipt(): void {
    this.receiptAt = this.options.clock.now()
    this.takenAt = this.receiptAt
    this.checksInVain = 0
  }

  stop(): void {
    this.cancelCheck?.()
  }

  private checkLater(): void {
    this.cancelCheck = this.options.clock.after(this.options.silentMs / CHECKS, () => this.check())
  }

  private check(): void {
    this.cancelCheck = null
    if (this.pinged === null) return
    this.checksInVain++
    // If this process itself was paused, it first reads what has arrived meanwhile.
    if (this.isOverdue) this.cancelCheck = this.options.clock.after(0, () => this.decide())
    else this.checkLater()
  }

  private get isOverdue(): boolean {
    const { silentMs, sendsReceipts } = this.options
    if (this.pinged === null) return false
    const unseenMs = sendsReceipts ? 0 : Math.min(this.pinged.bytes / UNSEEN_BYTES_PER_MS, UNSEEN_MS_MAX)
    return this.checksInVain >= Math.floor(CHECKS * (1 + unseenMs / silentMs))
  }

  private decide(): void {
    if (!this.isOverdue) return this.checkLater()
    this.options.onDead({ code: NETWORK_CLOSE.BROKEN, reason: `no pong in ${this.options.silentMs} ms` })
  }
}

/** Watches the bytes that a peer sends, also within a frame. */
export class Arrival {
  /** When enough for a receipt had last arrived. */
  arrivedAt = Number.NEGATIVE_INFINITY
  /** When the first bytes of the unfinished frame were read; null between two frames. */
  frameBeganAt: number | null = null
  private readonly clock: Clock
  private readonly sendReceipt: () => void
  private bytes = 0
  private receiptAt = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, sendReceipt: () => void) {
    this.clock = clock
    this.sendReceipt = sendReceipt
  }

  onBytes(bytes: number, isMidFrame: boolean): void {
    this.frameBeganAt = isMidFrame ? (this.frameBeganAt ?? this.clock.now()) : null
    this.bytes += bytes
    if (this.bytes < RECEIPT_BYTES) return
    this.bytes = 0
    this.arrivedAt = this.clock.now()
    if (this.arrivedAt - this.receiptAt < RECEIPT_MS_MIN) return
    this.receiptAt = this.arrivedAt
    this.sendReceipt()
  }
}
