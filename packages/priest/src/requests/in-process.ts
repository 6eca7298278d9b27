import { type Clock, type Door, MemoryHub, MemoryNetwork, type Network } from '@paxon/messenger'
import { SENDING_MS_MAX } from '../scheduler.ts'

/** How a citizen in the same process reaches a priest, without a socket or authentication. */
export interface Here {
  readonly url: string
  readonly network: Network
}

const PRIEST = 'here'
const PORT = 1
/** A frame of this size can contain several hundred watch events. */
const LARGE_FRAME_BYTES = 32 * 1024

/**
 * Creates an in-memory network that leads to the priest's endpoint for citizens.
 * @param endOfTurn calls back soon, like `setImmediate`
 */
export function reachableHere(
  clock: Clock,
  endOfTurn: (call: () => void) => void,
  citizen: Door,
): Here & { close(): void } {
  const hasTime = timeOfIteration(clock, endOfTurn)
  const later = (ms: number, call: () => void, bytes = 0) => {
    if (ms > 0) return clock.after(ms, call)
    let isCancelled = false
    // An in-process citizen handles frames on the priest's thread, and could block it. So once this event loop
    // iteration has used up its time budget, large frames wait for the next one. Meanwhile they count as unread, as on
    // a slow network.
    const run = () => {
      if (bytes > LARGE_FRAME_BYTES && !hasTime()) endOfTurn(run)
      else if (!isCancelled) call()
    }
    endOfTurn(run)
    return () => {
      isCancelled = true
    }
  }
  const hub = new MemoryHub({ later })
  const inside = new MemoryNetwork(hub, PRIEST)
  inside.listen({ host: PRIEST, port: PORT, doors: { citizen }, onGet: () => null }, () => {})
  return { url: `ws://${PRIEST}:${PORT}`, network: new MemoryNetwork(hub, 'citizen'), close: () => inside.kill() }
}

/**
 * Returns a function that reports whether at most `SENDING_MS_MAX` has elapsed since its first call in this iteration.
 */
function timeOfIteration(clock: Clock, endOfTurn: (call: () => void) => void): () => boolean {
  let since: number | null = null
  return () => {
    if (since === null) {
      since = clock.now()
      endOfTurn(() => {
        since = null
      })
    }
    return clock.now() - since <= SENDING_MS_MAX
  }
}
