import type { ChildProcess } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { closeSync, openSync, unlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** The stdin of a command. */
export interface Input {
  /** For the option `stdio` of `spawn`. */
  readonly stdio: number | 'pipe'
  feed(child: ChildProcess): void
  close(): void
}

/**
 * Provides a command's stdin as an unlinked temporary file. Node's pipes are sockets, which a command cannot open as
 * /dev/stdin on Linux, so a pipe is only the fallback.
 */
export function inputFile(parts: readonly Uint8Array[]): Input {
  // A container whose files are read-only still has /dev/shm.
  for (const folder of [tmpdir(), '/dev/shm']) {
    try {
      const descriptor = namelessFile(join(folder, `paxon-${randomUUID()}`), parts)
      return { stdio: descriptor, feed: () => {}, close: () => closeSync(descriptor) }
    } catch {
      // The folder is missing, read-only or full.
    }
  }
  const feed = ({ stdin }: ChildProcess) => {
    // Ignore EPIPE: a command need not read its input.
    stdin?.on('error', () => {})
    for (const part of parts) stdin?.write(part)
    stdin?.end()
  }
  return { stdio: 'pipe', feed, close: () => {} }
}

/** Writes `parts` to a file that is unlinked first, since values may be secrets. @returns a descriptor for reading */
function namelessFile(path: string, parts: readonly Uint8Array[]): number {
  const writing = openSync(path, 'wx', 0o600)
  let reading: number | null = null
  try {
    reading = openSync(path, 'r')
    unlinkSync(path)
    for (const part of parts) writeFileSync(writing, part)
    return reading
  } catch (error) {
    if (reading !== null) closeSync(reading)
    throw error
  } finally {
    closeSync(writing)
  }
}
