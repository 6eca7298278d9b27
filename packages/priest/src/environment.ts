import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { resourceLimits } from 'node:worker_threads'
import { type Disk, NodeDisk } from '@paxon/ledger'
import { type Clock, type Network, systemClock, WebSocketNetwork } from '@paxon/messenger'
import { oldGenerationBytes } from './old-generation.js'

/** Everything outside of a priest that it uses. The simulator provides its own. */
export interface Environment {
  readonly clock: Clock
  /** The Unix time in ms, which a president notes in decrees for `history`. Without it they have no dates. */
  readonly date?: () => number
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
  /** How much data the heap can keep before the process ends, if there is a limit. */
  readonly heapLimitBytes?: number
  /** The memory of the process's container, or else of its machine. */
  readonly memoryBytes?: number
  /** How many files and sockets the process may have open, if there is a limit. */
  readonly openFilesMax?: number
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

/** Only Linux tells its limit of open files cheaply. Elsewhere this one is assumed, which is the usual one of macOS. */
const OPEN_FILES_ASSUMED = 10_240

/** Node has raised the soft limit to the hard one when it started. */
function openFilesMax(): number {
  try {
    return Number(
      /^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'latin1'))?.[1] ?? OPEN_FILES_ASSUMED,
    )
  } catch {
    return OPEN_FILES_ASSUMED
  }
}

function memoryLimits(): Pick<Environment, 'heapLimitBytes' | 'memoryBytes'> {
  // Without a container, Node gives 0, undefined or 2^64, depending on its version.
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory?.() || Number.POSITIVE_INFINITY)
  const heapLimitBytes = oldGenerationBytes({
    limitBytes: getHeapStatistics().heap_size_limit,
    memoryBytes,
    flags: [process.env.NODE_OPTIONS, ...process.execArgv].join(' '),
    workerMiB: resourceLimits.maxOldGenerationSizeMb,
  })
  return { heapLimitBytes, memoryBytes }
}

export const nodeEnvironment = (network: Network = new WebSocketNetwork()): Environment => ({
  clock: systemClock,
  date: () => Date.now(),
  network,
  disk: new NodeDisk(),
  chance: Math.random,
  randomHex: (bytes) => randomBytes(bytes).toString('hex'),
  endOfTurn: (call) => setImmediate(call),
  endOfCall: (call) => queueMicrotask(call),
  residentBytes: residentBytesReader(),
  ...memoryLimits(),
  openFilesMax: openFilesMax(),
  pid: process.pid,
})
