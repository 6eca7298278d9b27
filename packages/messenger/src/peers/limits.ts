import { PEER_FRAME_BYTES_MAX } from '@paxon/wire'

/** Times and sizes that the messenger keeps to. docs/internals/BOUNDS.md explains each. */
export interface MessengerLimits {
  /** A dial that is not answered within this time has failed. */
  readonly dialMs: number
  /** A connection whose hello does not come within this time is closed (LATE). */
  readonly handshakeMs: number
  /** The first pause between two dials. Each later one is twice as long, up to `pauseMaxMs`. */
  readonly pauseFirstMs: number
  /** After a connection that lasted this long, the peer is dialled again without a pause. */
  readonly pauseMaxMs: number
  /** Incoming connections whose hello has not come yet. Further ones are closed (OVERLOADED). */
  readonly withoutHelloMax: number
  /** All incoming connections. The network rejects further ones. */
  readonly connectionsMax: number
  /** With more bytes buffered for one peer, messages with decrees are dropped. No message may be larger than this. */
  readonly decreesBufferedBytesMax: number
  /** With more bytes buffered for one peer, its connection is terminated (OVERLOADED). */
  readonly bufferedBytesMax: number
  /** A connection over which neither a pong nor a receipt comes for this long is terminated: it is dead. */
  readonly silentMs: number
}

const MIB = 1024 * 1024

export const MESSENGER_LIMITS: MessengerLimits = {
  dialMs: 1_000,
  handshakeMs: 3_000,
  pauseFirstMs: 20,
  pauseMaxMs: 500,
  withoutHelloMax: 32,
  connectionsMax: 128,
  decreesBufferedBytesMax: 8 * MIB,
  bufferedBytesMax: 9 * MIB,
  silentMs: 3_000,
}

/** The default limits, with those given in their place. @throws RangeError when they contradict each other */
export function messengerLimits(given: Partial<MessengerLimits>): MessengerLimits {
  const limits = { ...MESSENGER_LIMITS, ...given }
  if (limits.decreesBufferedBytesMax > Math.min(limits.bufferedBytesMax, PEER_FRAME_BYTES_MAX)) {
    throw new RangeError('decreesBufferedBytesMax is above bufferedBytesMax or above what one frame holds')
  }
  if (limits.pauseFirstMs > limits.pauseMaxMs) throw new RangeError('pauseFirstMs is above pauseMaxMs')
  return limits
}
