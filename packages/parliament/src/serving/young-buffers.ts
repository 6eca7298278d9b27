import { setFlagsFromString } from 'node:v8'

/**
 * Makes V8 free short-lived buffers after 16 MiB, as on Node 20 and 22. Node 24 waits for 64 MiB, and then also marks
 * the whole heap. A large snapshot transfer needs a new buffer for each chunk, and would trigger that again and again.
 *
 * Set after startup, the flag does not resize the heap. It is process-wide, so do not call this for a priest embedded
 * in another program.
 */
export function freeYoungBuffersSooner(): void {
  // A V8 that does not know a flag prints an error.
  if (process.versions.v8.startsWith('13.6.')) setFlagsFromString('--scavenger-max-new-space-capacity-mb=8')
}
