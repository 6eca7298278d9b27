import { randomBytes } from 'node:crypto'
import { getHeapStatistics } from 'node:v8'
import { type Disk, NodeDisk } from '@paxon/ledger'
import { type Clock, type Network, systemClock, WebSocketNetwork } from '@paxon/messenger'

/** Everything outside of a priest that it uses. The simulator provides its own. */
export interface Environment {
  readonly clock: Clock
  readonly network: Network
  readonly disk: Disk
  /** A random number in [0, 1). */
  readonly chance: () => number
  /** This many random bytes, as hex digits. */
  readonly randomHex: (bytes: number) => string
  /** Calls back after everything that has already arrived in this turn of the event loop was handed over. */
  readonly endOfTurn: (call: () => void) => void
  /**
   * Calls back after the present call (of a connection, the disk or a timer), before anything else that has arrived.
   */
  readonly endOfCall: (call: () => void) => void
  /** Bytes of memory that the process holds; never throws. */
  readonly residentBytes: () => number
  /** The size of the heap at which the process ends, if there is one. */
  readonly heapLimitBytes?: number
  readonly pid: number
}

/**
 * Node reads this number from a file. If no file descriptor is left, the last known one is returned, which is 0 at
 * first.
 */
function residentBytesReader(): () => number {
  let last = 0
  return () => {
    try {
      last = process.memoryUsage.rss()
    } catch {
      // A status with an old number is better than none.
    }
    return last
  }
}

export const nodeEnvironment = (network: Network = new WebSocketNetwork()): Environment => ({
  clock: systemClock,
  network,
  disk: new NodeDisk(),
  chance: Math.random,
  randomHex: (bytes) => randomBytes(bytes).toString('hex'),
  endOfTurn: (call) => setImmediate(call),
  endOfCall: (call) => queueMicrotask(call),
  residentBytes: residentBytesReader(),
  heapLimitBytes: getHeapStatistics().heap_size_limit,
  pid: process.pid,
})
