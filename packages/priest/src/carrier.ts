import type { Name } from '@paxon/synod'

/** The part of the messenger that carries bytes to a peer unread. */
export interface Carrier {
  forward(to: Name, bytes: Uint8Array): void
  /** Bytes that the peer has not taken yet. */
  bufferedBytes(name: Name): number
}
