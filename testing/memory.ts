import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'

const COLLECTIONS_MAX = 50
const SETTLED_BYTES = 100_000

/**
 * What this process holds in memory once garbage collections free no more. The first collections also free what earlier
 * test files left in this process, which may be more than a test measures.
 */
export function memoryInUse(): NodeJS.MemoryUsage {
  setFlagsFromString('--expose-gc')
  const gc: () => void = runInNewContext('gc')
  let usage = process.memoryUsage()
  for (let count = 0, settled = 0; count < COLLECTIONS_MAX && settled < 2; count++) {
    const before = usage.heapUsed + usage.external
    gc()
    usage = process.memoryUsage()
    settled = before - usage.heapUsed - usage.external < SETTLED_BYTES ? settled + 1 : 0
  }
  return usage
}

/** Bytes of array buffers that are still reachable. */
export function bufferBytes(): number {
  return memoryInUse().arrayBuffers
}

/** Bytes of array buffers that are given back once `forget` has been called, whatever else the process holds. */
export function retainedBytes(forget: () => void): number {
  const before = bufferBytes()
  forget()
  return before - bufferBytes()
}
