import fs from 'node:fs'
import { closeDescriptor } from '@paxon/ledger'

/** The file of a messagebook. */
export interface BookFile {
  /** The `seq` of the last line when the file was opened; 0 where there was none. */
  readonly seq: number
  /** The time by a wall clock in ms, for people. */
  at(): number
  /**
   * Appends whole lines, with their newlines, in parts that the caller may change afterwards. Returns when write(2) has
   * taken all of them.
   * @throws the file system's errors, such as ENOSPC
   */
  append(parts: readonly Uint8Array[]): void
  close(): void
}

/**
 * The last `seq` is searched in this much of the end of the file, then in four times as much, up to the larger size.
 */
const TAIL_BYTES_MAX = 64 * 1024 * 1024
const TAIL_BYTES = 64 * 1024
const NEWLINE = 0x0a

/**
 * Opens a messagebook to append to it. If the priest was killed within a write, the last line is incomplete: it is
 * ended with a newline, and readers skip it.
 * @throws the file system's errors
 */
export function openBookFile(path: string): BookFile {
  const file = fs.openSync(path, 'a+', 0o600)
  try {
    return bookIn(file)
  } catch (error) {
    closeDescriptor(file)
    throw error
  }
}

function bookIn(file: number): BookFile {
  const size = fs.fstatSync(file).size
  const isTorn = size > 0 && !endsWithLine(file, size)
  // The torn line had a number too. Leaving it out tells readers that lines may be missing here.
  const seq = lastSeq(file, size) + (isTorn ? 1 : 0)
  const write = (bytes: Uint8Array): void => {
    for (let done = 0; done < bytes.length; ) done += fs.writeSync(file, bytes, done)
  }
  const appendAll = (parts: readonly Uint8Array[]): void => {
    const [first] = parts
    if (first !== undefined && parts.length === 1) return write(first)
    let written = fs.writevSync(file, parts)
    for (const part of parts) {
      if (written < part.length) write(part.subarray(written))
      written = Math.max(0, written - part.length)
    }
  }
  const append = (parts: readonly Uint8Array[]): void => {
    try {
      appendAll(parts)
    } catch (error) {
      tear(file)
      throw error
    }
  }
  if (isTorn) write(Buffer.from('\n'))
  return { seq, at: () => Date.now(), append, close: () => closeDescriptor(file) }
}

const endsWithLine = (file: number, size: number): boolean => read(file, size - 1, 1)[0] === NEWLINE

/**
 * A write has failed, and the priest goes on without its book. The end of the last line is cut off, so that readers do
 * not take the book for complete.
 */
function tear(file: number): void {
  try {
    const { size } = fs.fstatSync(file)
    if (size > 0 && endsWithLine(file, size)) fs.ftruncateSync(file, size - '}\n'.length)
  } catch {
    // The disk takes nothing at all.
  }
}

/** The `seq` of the last line that can be parsed. */
function lastSeq(file: number, size: number): number {
  for (let bytes = TAIL_BYTES; ; bytes *= 4) {
    const from = Math.max(0, size - bytes)
    const lines = read(file, from, size - from)
      .toString('utf8')
      .split('\n')
    // The first line may have begun before what was read.
    if (from > 0) lines.shift()
    for (const line of lines.reverse()) {
      const seq = seqOf(line)
      if (seq !== null) return seq
    }
    if (from === 0 || bytes > TAIL_BYTES_MAX) return 0
  }
}

function seqOf(line: string): number | null {
  try {
    const json: unknown = JSON.parse(line)
    const seq = typeof json === 'object' && json !== null && 'seq' in json ? json.seq : null
    return typeof seq === 'number' && Number.isSafeInteger(seq) ? seq : null
  } catch {
    return null
  }
}

function read(file: number, from: number, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  let done = 0
  while (done < length) {
    const count = fs.readSync(file, bytes, done, length - done, from + done)
    if (count === 0) break
    done += count
  }
  return bytes.subarray(0, done)
}
