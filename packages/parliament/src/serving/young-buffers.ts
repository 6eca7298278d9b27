import { setFlagsFromString } from 'node:v8'

/**
 * Keeps short-lived buffers from making V8 mark the whole heap, which it otherwise does after each 64 MiB of them. A
 * large snapshot transfer needs a new buffer for each chunk, and would trigger that again and again.
 *
 * The flag is process-wide, so do not call this for a priest embedded in another program.
 */
export function collectYoungBuffersCheaply(): void {
  // A V8 that does not know a flag prints an error.
  if (process.versions.v8.startsWith('14.6.')) setFlagsFromString('--external-memory-accounted-in-global-limit')
}
