import { execFile } from 'node:child_process'
import { readdirSync, readFileSync } from 'node:fs'
import { constants, getPriority } from 'node:os'
import { getHeapSpaceStatistics, getHeapStatistics, type HeapInfo, setFlagsFromString } from 'node:v8'

/** To mark a heap of this size takes about as long as an election timeout. */
const LARGE_HEAP_BYTES = 256 * 1024 * 1024
const CHECK_MS = 2_000
const DEFAULT_FLAGS = '--heap-growing-percent=0 --compact'
/** The store and what is kept beside it take up to 11/8 of its limit, so the heap stays near twice that limit. */
const GROWTH_PERCENT = 50
/** Where they compete for a core, the main thread then gets twice as much of it as V8's four workers together. */
const WORKERS_NICER_BY = 10

/**
 * Keeps the garbage collector of Node 24 from stalling a priest with a large store. It affects the whole process, so a
 * program that embeds a priest must not get it. V8 reads these flags at each use, so they may be set while it runs.
 */
export function tuneGarbageCollector(largeBytes = LARGE_HEAP_BYTES): void {
  // A V8 that does not know a flag prints an error.
  if (!process.versions.v8.startsWith('13.6.')) return
  // Short-lived buffers are then freed after 16 MiB, as on Node 20 and 22. Otherwise V8 waits for 64 MiB, which is also
  // when it begins to mark the whole heap, and sockets need a new buffer for each piece of a snapshot.
  setFlagsFromString('--scavenger-max-new-space-capacity-mb=8')
  let flags = DEFAULT_FLAGS
  let areLowered = false
  const check = (): void => {
    const old = getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')
    const wanted = flagsFor(getHeapStatistics(), old?.space_available_size ?? 0, largeBytes)
    if (wanted === flags) return
    flags = wanted
    setFlagsFromString(flags)
    if (!areLowered) lowerWorkers()
    areLowered = true
  }
  check()
  setInterval(check, CHECK_MS).unref()
}

/**
 * A long marking slows the priest down. V8 takes that for a program that allocates little, and would mark again once
 * the heap has grown by a tenth. So a large heap grows by a fixed share. To compact it stops the priest, which is
 * worthwhile only if it has many gaps or little room.
 */
export function flagsFor(
  heap: Pick<HeapInfo, 'total_heap_size' | 'used_heap_size' | 'heap_size_limit'>,
  gapBytes: number,
  largeBytes = LARGE_HEAP_BYTES,
): string {
  if (heap.used_heap_size < largeBytes) return DEFAULT_FLAGS
  const compacts = gapBytes > heap.used_heap_size / 4 || heap.total_heap_size > (2 / 3) * heap.heap_size_limit
  return `--heap-growing-percent=${GROWTH_PERCENT} ${compacts ? '--compact' : '--no-compact'}`
}

/**
 * V8 marks with four threads, however few cores there are. They would leave the main thread a fifth of the process's
 * time for seconds, in which it misses heartbeats.
 */
function lowerWorkers(): void {
  try {
    const isWorker = (id: string) => readFileSync(`/proc/self/task/${id}/comm`, 'utf8').trim() === 'V8Worker'
    const workers = readdirSync('/proc/self/task').filter(isWorker)
    const priority = Math.min(getPriority() + WORKERS_NICER_BY, constants.priority.PRIORITY_LOW)
    // Not with `setPriority`: a filter of system calls, as in a hardened service, kills the process that calls it.
    if (workers.length > 0) execFile('renice', [`${priority}`, '-p', ...workers], () => {})
  } catch {
    // Only Linux lists threads there. Elsewhere they keep their priority.
  }
}
