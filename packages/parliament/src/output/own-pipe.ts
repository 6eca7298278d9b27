import { constants, openSync } from 'node:fs'
import { Socket } from 'node:net'
import { statOf } from '../stat-of.ts'

// Processes that inherit a pipe share its O_NONBLOCK flag. Any of them may clear it, as Node does when it spawns a
// program or exits, and then writes to a full pipe block. Reopening the pipe gives a private flag.

/**
 * Reopens an inherited pipe in non-blocking mode.
 * @returns null for a socket, a file or another user's pipe, and on systems other than Linux
 */
export function openOwnPipe(fd: number): number | null {
  try {
    return statOf(fd).isFIFO() ? openSync(`/proc/self/fd/${fd}`, constants.O_WRONLY | constants.O_NONBLOCK) : null
  } catch {
    return null
  }
}

/**
 * Returns a non-blocking replacement for stdout or stderr, or null if {@link openOwnPipe} fails. It closes when the
 * reader does.
 */
export function ownPipeStream(inherited: NodeJS.WriteStream & { readonly fd: number }): Socket | null {
  const fd = openOwnPipe(inherited.fd)
  if (fd === null) return null
  const drained = () => inherited.emit('drain')
  return new Socket({ fd, readable: false }).on('drain', drained).on('error', drained)
}
