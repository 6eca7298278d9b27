import { bytesOf } from '@paxon/wire'
import type { Connection, DialFailure, DialOptions, FrameParts, Network } from './network.ts'

/**
 * Dials like `Network.dial`, and sends the connection's first frame before it calls `done`. Where it is safe, that
 * frame travels with the proof of the secret, which saves a round trip.
 * @internal
 */
export function dialAndSend(
  network: Network,
  options: DialOptions,
  firstFrame: () => FrameParts,
  done: (connection: Connection | null, failure: DialFailure | null) => void,
): () => void {
  let isSent = false
  const earlyFrame = (bytesMax: number) => {
    const frame = firstFrame()
    isSent = bytesOf(frame) <= bytesMax
    return isSent ? frame : null
  }
  return network.dial({ ...options, earlyFrame }, (connection, failure) => {
    if (!isSent) connection?.send(firstFrame())
    done(connection, failure)
  })
}
