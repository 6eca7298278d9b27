import type { Name } from '@paxon/synod'
import { CLOSE } from '@paxon/wire'
import { type CloseReason, NETWORK_CLOSE } from '../network.ts'

/** An error that closed a peer connection or kept a message from being sent. For logs and counters. */
export interface Fault extends CloseReason {
  /** Null for a peer that dialled this priest and has not sent its hello (handshake). */
  readonly peer: Name | null
  readonly remote: string
  /** `us`: this messenger detected the fault. `them`: the peer closed the connection, or sent an unreadable frame. */
  readonly by: 'us' | 'them'
}

const FAULTS = new Set<number>([
  CLOSE.BAD_FRAME,
  CLOSE.VERSION,
  CLOSE.WRONG_PARLIAMENT,
  CLOSE.LATE,
  CLOSE.OVERLOADED,
  CLOSE.UNPROVED,
  NETWORK_CLOSE.MALFORMED,
  NETWORK_CLOSE.NOT_BINARY,
  NETWORK_CLOSE.TOO_LARGE,
])

/** Whether a close reason indicates an error. A peer that shuts down, is absent or crashes is not a fault. */
export const isFault = (reason: CloseReason): boolean => FAULTS.has(reason.code)
