import { forEachDecree, type Message, type Run } from '@paxon/synod'
import {
  CLOSE,
  encodePeerFrame,
  type FrameParts,
  HEAD_BYTES_MAX,
  MESSAGES_MAX,
  PEER_FRAME_BYTES_MAX,
  type PeerFrame,
  RUN_MAX,
} from '@paxon/wire'
import type { Clock } from '../clocks.js'
import { type CloseReason, type Connection, NETWORK_CLOSE } from '../network.js'
import { Delivery } from './delivery.js'
import type { MessengerLimits } from './limits.js'

/** How many messages and forwarded parts were not sent, by reason. */
export interface Dropped {
  /** The peer was not connected yet, or the connection was lost. */
  unconnected: number
  /** Too much is buffered for the peer. */
  overloaded: number
  /** No frame can hold it. This is a bug in the code that made it. */
  tooLarge: number
}

export interface SendQueueOptions {
  readonly clock: Clock
  readonly limits: MessengerLimits
  readonly sendsReceipts: boolean
  /** Counts what is not sent. */
  readonly dropped: Dropped
  readonly onTooLarge: (reason: CloseReason) => void
  /** The peer takes too little: its connection should be terminated. */
  readonly onOverloaded: (reason: CloseReason) => void
}

/**
 * What is sent to one connected peer. Its buffer is bounded: a slow peer gets fewer decrees, and one that takes
 * nothing loses its connection.
 */
export class PeerSendQueue {
  readonly connection: Connection
  readonly delivery: Delivery
  private readonly options: SendQueueOptions
  private pending = new PendingFrame()

  constructor(connection: Connection, options: SendQueueOptions) {
    const { clock, limits, sendsReceipts, onOverloaded } = options
    this.connection = connection
    this.options = options
    this.delivery = new Delivery({ clock, silentMs: limits.silentMs, sendsReceipts, connection, onDead: onOverloaded })
    connection.onPong = () => this.delivery.onPong()
  }

  /** Adds a message to the next flush. */
  add(message: Message, sentAt?: number): void {
    const size = sizeOfMessage(message)
    if (hasDecrees(message)) this.delivery.addPayload(sentAt)
    if (this.fitsFrame(message.type, size)) this.pending.add(message, size)
  }

  /** Adds bytes to the next flush that are forwarded as they are. */
  addForwarded(bytes: Uint8Array): void {
    const size = sizeOfForwarded(bytes)
    this.delivery.addPayload()
    if (this.fitsFrame('forwarded part', size)) this.pending.addForwarded(bytes, size)
  }

  /** Gives the connection all that is pending or, if the peer is slow, what there is room for. */
  flush(encoder: FrameEncoder): void {
    const { pending } = this
    if (pending.isEmpty) return this.delivery.flushed(0)
    this.pending = new PendingFrame()
    const { limits, dropped, onOverloaded } = this.options
    const buffered = this.connection.bufferedBytes
    const room = limits.decreesBufferedBytesMax - buffered
    const sent = pending.bytes <= room ? pending : pending.within(room)
    dropped.overloaded += pending.count - sent.count
    if (sent.isEmpty) return
    if (buffered + sent.bytes > limits.bufferedBytesMax) {
      dropped.overloaded += sent.count
      return onOverloaded({ code: CLOSE.OVERLOADED, reason: `${buffered} bytes are waiting to be sent to the peer` })
    }
    for (const frame of encoder.encode(sent)) this.connection.send(frame)
    this.delivery.flushed(sent.bytes)
  }

  /** The connection has ended, or is about to. What is pending is lost. */
  stop(): void {
    this.delivery.stop()
    this.options.dropped.unconnected += this.pending.count
  }

  private fitsFrame(what: string, size: Size): boolean {
    const { limits, dropped, onTooLarge } = this.options
    if (fitsAlone(size, limits.decreesBufferedBytesMax)) return true
    dropped.tooLarge++
    const bytes = size.head + size.behind
    onTooLarge({ code: NETWORK_CLOSE.TOO_LARGE, reason: `a ${what} of ${bytes} bytes is too large to be sent` })
    return false
  }
}

/**
 * Encodes the frames of one flush. What several peers are sent alike is encoded once, and the same bytes go to each
 * of them.
 */
export class FrameEncoder {
  private readonly encoded: { readonly pending: PendingFrame; readonly frames: readonly FrameParts[] }[] = []

  encode(pending: PendingFrame): readonly FrameParts[] {
    for (const earlier of this.encoded) if (earlier.pending.isSameAs(pending)) return earlier.frames
    const frames = pending.frames().map(encodePeerFrame)
    this.encoded.push({ pending, frames })
    return frames
  }
}

/** The 4 bytes before each head, and what the head has besides the messages and the lengths of forwarded parts. */
const FRAME_BYTES = 4
const HEAD_BYTES = 32

/** What one peer is to be sent at the end of a turn: one frame as a rule. */
export class PendingFrame implements PeerFrame {
  readonly messages: Message[] = []
  readonly forwarded: Uint8Array[] = []
  private head = HEAD_BYTES
  private behind = 0
  private decrees = 0

  get isEmpty(): boolean {
    return this.messages.length === 0 && this.forwarded.length === 0
  }

  get count(): number {
    return this.messages.length + this.forwarded.length
  }

  /** An upper bound of its encoded length. */
  get bytes(): number {
    return FRAME_BYTES + this.head + this.behind
  }

  add(message: Message, size = sizeOfMessage(message)): void {
    this.messages.push(message)
    this.addSize(size)
  }

  addForwarded(bytes: Uint8Array, size = sizeOfForwarded(bytes)): void {
    this.forwarded.push(bytes)
    this.addSize(size)
  }

  /** Whether it has the same objects in the same order, and so the same encoding. */
  isSameAs(other: PendingFrame): boolean {
    return haveSameItems(this.messages, other.messages) && haveSameItems(this.forwarded, other.forwarded)
  }

  /**
   * The part of it that can be sent when there is room for this many bytes: all small messages, and the decrees that
   * fit.
   */
  within(bytesMax: number): PendingFrame {
    const kept = new PendingFrame()
    const fits = (size: Size) => kept.bytes + size.head + size.behind <= bytesMax
    for (const message of this.messages) {
      const size = sizeOfMessage(message)
      if (!hasDecrees(message) || fits(size)) kept.add(message, size)
    }
    for (const bytes of this.forwarded) {
      const size = sizeOfForwarded(bytes)
      if (fits(size)) kept.addForwarded(bytes, size)
    }
    return kept
  }

  /** As few frames as their limits allow. */
  frames(): PeerFrame[] {
    if (this.fitsOneFrame()) return [this]
    const frames: PeerFrame[] = []
    let last = new PendingFrame()
    const frameFor = (size: Size): PendingFrame => {
      if (last.isEmpty || !last.fitsOneFrame(size)) {
        last = new PendingFrame()
        frames.push(last)
      }
      return last
    }
    for (const message of this.messages) {
      const size = sizeOfMessage(message)
      frameFor(size).add(message, size)
    }
    for (const bytes of this.forwarded) {
      const size = sizeOfForwarded(bytes)
      frameFor(size).addForwarded(bytes, size)
    }
    return frames
  }

  /** @param more something to be added to it */
  private fitsOneFrame(more: Size | null = null): boolean {
    const head = this.head + (more?.head ?? 0)
    const bytes = FRAME_BYTES + head + this.behind + (more?.behind ?? 0)
    return (
      head <= HEAD_BYTES_MAX &&
      bytes <= PEER_FRAME_BYTES_MAX &&
      this.decrees + (more?.decrees ?? 0) <= RUN_MAX &&
      this.count + (more === null ? 0 : 1) <= MESSAGES_MAX
    )
  }

  private addSize(size: Size): void {
    this.head += size.head
    this.behind += size.behind
    this.decrees += size.decrees
  }
}

const haveSameItems = <T>(one: readonly T[], other: readonly T[]): boolean =>
  one.length === other.length && one.every((item, index) => item === other[index])

/** The most bytes that something takes in the JSON head of a frame, and behind the head. */
export interface Size {
  readonly head: number
  readonly behind: number
  /** How many decrees it has. Thousands of olive-days take hardly any bytes. */
  readonly decrees: number
}

/** Whether it can be sent at all: in a frame of its own, of at most so many bytes. */
const fitsAlone = (size: Size, bytesMax: number): boolean =>
  HEAD_BYTES + size.head <= HEAD_BYTES_MAX && FRAME_BYTES + HEAD_BYTES + size.head + size.behind <= bytesMax

/** The JSON of any message without its lists. */
const MESSAGE_BYTES = 384
/** The JSON of a run with its ballot, without its lengths. */
const RUN_BYTES = 128
/** `"<31 letters>.999999999",` */
const LEGISLATOR_BYTES = 44
/** `1200000,`, and for a forwarded part `16777216,` */
const LENGTH_BYTES = 9

/** An upper bound of what {@link encodePeerFrame} makes of a message, found without encoding it. */
export function sizeOfMessage(message: Message): Size {
  switch (message.type) {
    case 'BeginBallot':
      return sizeOfRuns(MESSAGE_BYTES + message.quorum.length * LEGISLATOR_BYTES, [message])
    case 'Page':
      return sizeOfRuns(MESSAGE_BYTES, [message])
    case 'LastVote':
      return sizeOfRuns(MESSAGE_BYTES, [...message.votes, ...message.passed])
    default:
      return { head: MESSAGE_BYTES, behind: 0, decrees: 0 }
  }
}

export const sizeOfForwarded = (bytes: Uint8Array): Size => ({
  head: LENGTH_BYTES,
  behind: bytes.length,
  decrees: 0,
})

/** These messages are dropped first when a peer is slow. The others are small, and keep the parliament together. */
const hasDecrees = ({ type }: Message): boolean => type === 'BeginBallot' || type === 'LastVote' || type === 'Page'

function sizeOfRuns(messageBytes: number, runs: readonly Run[]): Size {
  let head = messageBytes
  let behind = 0
  let count = 0
  for (const { decrees } of runs) {
    let lengths = 0
    forEachDecree({ from: 1, decrees }, (decree, from, to) => {
      // Of the olive-day decrees at the end the head has only their number.
      if (decree.length > 0) lengths = to
      behind += decree.length * (to - from + 1)
    })
    head += RUN_BYTES + lengths * LENGTH_BYTES
    count += decrees.length
  }
  return { head, behind, decrees: count }
}
