import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { totalmem } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { resourceLimits } from 'node:worker_threads'
import { type Disk, NodeDisk } from '@paxon/ledger'
import { type Clock, type Network, systemClock, WebSocketNetwork } from '@paxon/messenger'
import { oldGenerationBytes } from './old-generation.ts'

/** A priest's access to the outside world. The simulator provides its own. */
export interface Environment {
  readonly clock: Clock
  /**
   * Returns the Unix time in ms, which a president records in decrees for `history`. Without it, decrees have no dates.
   */
  readonly date?: () => number
  readonly network: Network
  readonly disk: Disk
  /** A random number in [0, 1). */
  readonly chance: () => number
  /** This many random bytes, as hex digits. */
  readonly randomHex: (bytes: number) => string
  /** Calls back after the I/O that is ready in this event loop iteration has been handled, like `setImmediate`. */
  readonly endOfTurn: (call: () => void) => void
  /** Calls back right after the current I/O or timer callback, before any other, like `queueMicrotask`. */
  readonly endOfCall: (call: () => void) => void
  /** Returns the resident memory of the process; never throws. */
  readonly residentBytes: () => number
  /** How much data the heap can hold before the process crashes, if limited. */
  readonly heapLimitBytes?: number
  /** The memory of the process's container, or else of its machine. */
  readonly memoryBytes?: number
  /** How many files and sockets the process may have open, if there is a limit. */
  readonly openFilesMax?: number
  readonly pid: number
}

/**
 * Returns a function that reads the resident memory. Node needs a file descriptor for that; if none is left, the
 * function returns the last known value, initially 0.
 */
function residentBytesReader(): () => number {
  let last = 0
  return () => {
    try {
      last = process.memoryUsage.rss()
    } catch {
      // Return the stale value rather than fail the status request.
    }
    return last
  }
}

/** The open-file limit assumed outside Linux, where it cannot be read cheaply. It is the usual limit of macOS. */
const OPEN_FILES_ASSUMED = 10_240

/** Returns the soft limit of open files, which Node raises to the hard limit at startup. */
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
  // Outside a container, `constrainedMemory` returns 0, undefined or 2^64, depending on Node's version.
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory?.() || Number.POSITIVE_INFINITY)
  const heapLimitBytes = oldGenerationBytes({
    limitBytes: getHeapStatistics().heap_size_limit,
    memoryBytes,
    flags: [process.env.NODE_OPTIONS, ...process.execArgv].join(' '),
    workerMiB: resourceLimits.maxOldGenerationSizeMb,
  })
  return { heapLimitBytes, memoryBytes }
}

/** Returns a priest's `environment` in Node: the real clock and disk, and this network. */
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
