import type { Environment } from './environment.ts'

/** Heap budgeted for each citizen connection. An idle one uses less than a tenth. */
const HEAP_BYTES_OF_CONNECTION = 128 * 1024
/** The connection limit for even the smallest heap. */
const CONNECTIONS_MIN = 1_024
/** File descriptors that citizens cannot use, reserved for peers, god, HTTP, unfinished handshakes and files. */
const DESCRIPTORS_KEPT = 4_096
/** The part of `DESCRIPTORS_KEPT` that is reserved for files and outgoing connections. */
const DESCRIPTORS_FOR_FILES = 256

/** File descriptors reserved for peers and unfinished handshakes. HTTP connections cannot use them. */
const DESCRIPTORS_SPARE = 768

/** How many connections a priest accepts. */
export interface ConnectionLimits {
  readonly citizens: number
  /** HTTP connections. The HTTP endpoint also has its own limit. */
  readonly http: number
  /** Connections of all kinds together. */
  readonly sockets: number
}

/**
 * Derives the connection limits from the heap size and the open-file limit. A low open-file limit is split into
 * fractions, so that each kind of connection gets some.
 */
export function connectionLimitsOf({
  heapLimitBytes = 0,
  openFilesMax: files = Number.MAX_SAFE_INTEGER,
}: Pick<Environment, 'heapLimitBytes' | 'openFilesMax'>): ConnectionLimits {
  const byHeap = Math.max(CONNECTIONS_MIN, heapLimitBytes / HEAP_BYTES_OF_CONNECTION)
  const byFiles = Math.max(files - DESCRIPTORS_KEPT, Math.min(CONNECTIONS_MIN, files / 2))
  const citizens = Math.floor(Math.min(byHeap, byFiles))
  const sockets = files - Math.min(DESCRIPTORS_FOR_FILES, Math.ceil(files / 8))
  const left = Math.max(sockets - citizens - DESCRIPTORS_SPARE, Math.min(CONNECTIONS_MIN, files / 4))
  return { citizens, http: Math.floor(Math.min(byHeap, left)), sockets }
}
