import { constants, openSync } from 'node:fs'
import { Socket } from 'node:net'
import { statOf } from '../stat-of.js'

// Processes that inherit a pipe share its flag O_NONBLOCK. Any of them may clear it, as Node does when it starts a
// program or ends, and then a write to the full pipe blocks. A process that opens the pipe again has a flag of its own.

/**
 * Opens an inherited pipe again, so that no write waits for its reader.
 * @returns null for a socket or a file, for the pipe of another user, and on other systems than Linux
 */
export function openOwnPipe(fd: number): number | null {
  try {
    return statOf(fd).isFIFO() ? openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK) : null
  } catch {
    return null
  }
}

/** A stream that writes in place of stdout or stderr, if {@link openOwnPipe} can open that. It ends with its reader. */
export function ownPipeStream(inherited: NodeJS.WriteStream & { readonly fd: number }): Socket | null {
  const fd = openOwnPipe(inherited.fd)
  if (fd === null) return null
  const drained = () => inherited.emit('drain')
  return new Socket({ fd, readable: false }).on('drain', drained).on('error', drained)
}
