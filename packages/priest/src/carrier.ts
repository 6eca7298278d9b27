import type { Name } from '@paxon/synod'

/** The part of the messenger that carries bytes to a peer unread. */
export interface Carrier {
  forward(to: Name, bytes: Uint8Array): void
  /** Bytes that the peer has not taken yet. */
  bufferedBytes(name: Name): number
}

export interface RequestCarrier extends Carrier {
  /** What is forwarded to a peer that is not connected is lost. */
  isConnected(name: Name): boolean
}

// The first byte of a carried part says what it is.
export const FORWARDED_REQUESTS = 0
export const FORWARDED_REPLIES = 1
export const DIGESTS = 2
export const SNAPSHOTS = 3
/** From feature level 4 on. */
export const OWNED_REQUESTS = 4
/** From feature level 6 on. */
export const CONFIRMATIONS = 5
/** From feature level 9 on. */
export const STAMPED_REQUESTS = 6
