import { PEER_FRAME_BYTES_MAX } from '@paxon/wire'

/** The messenger's timeouts and size limits. */
export interface MessengerLimits {
  /** A dial that is not answered within this time has failed. */
  readonly dialMs: number
  /** A connection whose hello (handshake) does not arrive within this time is closed (LATE). */
  readonly handshakeMs: number
  /** The first pause between two dials. Each later one is twice as long, up to `pauseMaxMs`. */
  readonly pauseFirstMs: number
  /** The maximum pause between dials. After a connection that lasted this long, the peer is redialled immediately. */
  readonly pauseMaxMs: number
  /** The maximum number of incoming connections still awaiting their hello. Further ones are closed (OVERLOADED). */
  readonly withoutHelloMax: number
  /** The maximum number of incoming connections. The network rejects further ones. */
  readonly connectionsMax: number
  /** With more bytes buffered for one peer, messages with decrees are dropped. No message may be larger than this. */
  readonly decreesBufferedBytesMax: number
  /** With more bytes buffered for one peer, its connection is terminated (OVERLOADED). */
  readonly bufferedBytesMax: number
  /**
   * A connection whose ping gets neither a pong nor a receipt (acknowledgement) for this long is terminated as dead.
   */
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

/** Returns the default limits, overridden by `given`. @throws RangeError if they contradict each other */
export function messengerLimits(given: Partial<MessengerLimits>): MessengerLimits {
  const limits = { ...MESSENGER_LIMITS, ...given }
  if (limits.decreesBufferedBytesMax > Math.min(limits.bufferedBytesMax, PEER_FRAME_BYTES_MAX)) {
    throw new RangeError('decreesBufferedBytesMax is above bufferedBytesMax or above what one frame holds')
  }
  if (limits.pauseFirstMs > limits.pauseMaxMs) throw new RangeError('pauseFirstMs is above pauseMaxMs')
  return limits
}
