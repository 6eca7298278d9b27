import type { Environment } from './environment.js'

/** The heap allows one connection of a citizen for so many of its bytes. An idle one takes less than a tenth. */
const HEAP_BYTES_OF_CONNECTION = 128 * 1024
/** It allows this many however small it is. */
const CONNECTIONS_MIN = 1_024
/** The descriptors that citizens leave for all else: peers, god, HTTP, unfinished handshakes and files. */
const DESCRIPTORS_KEPT = 4_096
/** Of these, so many are kept from the port altogether, for files and for connections that the priest dials. */
const DESCRIPTORS_FOR_FILES = 256

/** HTTP grows into what citizens leave, except for so many descriptors for peers and unfinished handshakes. */
const DESCRIPTORS_SPARE = 768

/** How many connections a priest accepts. */
export interface ConnectionLimits {
  readonly citizens: number
  /** Of callers of HTTP, whose door has a limit of its own besides. */
  readonly http: number
  /** Of all kinds together. */
  readonly sockets: number
}

/** A low limit of open files is shared out in fractions, so that each kind of connection has some room. */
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
