import { setFlagsFromString } from 'node:v8'

/**
 * Lets V8 free short-lived buffers after 16 MiB, as it does on Node 20 and 22. On Node 24 it waits for 64 MiB, which is
 * also when it begins to mark the whole heap. A priest that sends or receives a large snapshot would do that again and
 * again, since sockets need a new buffer for each piece. Once the heap exists, this flag does not change its sizes.
 *
 * It affects the whole process, so a program that embeds a priest must not get it.
 */
export function freeYoungBuffersSooner(): void {
  // A V8 that does not know a flag prints an error.
  if (process.versions.v8.startsWith('13.6.')) setFlagsFromString('--scavenger-max-new-space-capacity-mb=8')
}
