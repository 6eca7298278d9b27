import type { Name } from '@paxon/synod'

/** The part of the messenger that sends opaque bytes to a peer. */
export interface Carrier {
  forward(to: Name, bytes: Uint8Array): void
  /** Bytes still buffered for the peer. */
  bufferedBytes(name: Name): number
}

export interface RequestCarrier extends Carrier {
  /** Whether the peer is connected. Bytes forwarded to a disconnected peer are lost. */
  isConnected(name: Name): boolean
}

// The first byte of a forwarded payload identifies its kind.
export const FORWARDED_REQUESTS = 0
export const FORWARDED_REPLIES = 1
export const DIGESTS = 2
export const SNAPSHOTS = 3
/** Forwarded requests that also name each caller's entry in the rights file. */
export const OWNED_REQUESTS = 4
/** Messages in which priests compare their laws' answers on request (see `Confirmations`). */
export const CONFIRMATIONS = 5
/** Requests with their account's name and version. */
export const STAMPED_REQUESTS = 6
