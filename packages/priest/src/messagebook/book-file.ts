import fs from 'node:fs'
import { closeDescriptor } from '@paxon/ledger'

/** The file of a messagebook, the optional trace of a priest's protocol messages. */
export interface BookFile {
  /** The `seq` of the last line when the file was opened; 0 where there was none. */
  readonly seq: number
  /** Returns the wall-clock time in ms, for human readers. */
  at(): number
  /**
   * Appends whole lines, including their newlines. Returns once write(2) has taken all parts, which the caller may then
   * reuse.
   * @throws the file system's errors, such as ENOSPC
   */
  append(parts: readonly Uint8Array[]): void
  close(): void
}

/**
 * The search for the last `seq` reads `TAIL_BYTES` from the end of the file, then four times as much, and so on up to
 * this size.
 */
const TAIL_BYTES_MAX = 64 * 1024 * 1024
const TAIL_BYTES = 64 * 1024
const NEWLINE = 0x0a
/** The free space is read again after this many bytes. */
const ROOM_CHECK_BYTES = 1024 * 1024
/**
 * A file is not opened if fewer than this many bytes remain below its size limit. Otherwise every restart would hit the
 * limit at once, and each time `tear` would cut more off the file's end.
 */
const START_BYTES = 16 * 1024
/**
 * The first line of the new file, if the old one was moved or emptied while the priest ran. The type `Continued` is
 * deliberately unknown to readers: on an unknown type, they skip the checks that need a complete trace.
 */
const CONTINUED = Buffer.from('{"v":1,"type":"Continued"}\n')

/**
 * Opens a messagebook for appending. If the priest was killed during a write, the incomplete last line is ended with a
 * newline, and readers skip it. If another program renames, removes or empties the file, writing continues at `path`.
 * @param checkRoom throws if the book may not take that many more bytes of the disk
 * @param limitBytes the size that the file must not exceed
 * @throws the file system's errors
 */
export function openBookFile(
  path: string,
  checkRoom: (bytes: number) => void = () => {},
  limitBytes?: number,
): BookFile {
  const checkLimit = (bytes: number): void => {
    if (limitBytes === undefined || (fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0) + bytes <= limitBytes)
      return
    throw new Error(
      `it has reached its limit of ${limitBytes} bytes. Remove the book or raise the limit, and restart the priest if you need one`,
    )
  }
  checkRoom(ROOM_CHECK_BYTES)
  checkLimit(START_BYTES)
  let roomBytes = ROOM_CHECK_BYTES
  let open = openToAppend(path)
  let hasLines = false
  const followPath = (): void => {
    const named = fs.statSync(path, { bigint: true, throwIfNoEntry: false })
    if (named?.ino === open.ino && !(named.isFile() && named.size === 0n)) return
    const old = open.file
    open = openToAppend(path)
    closeDescriptor(old)
    write(open.file, CONTINUED)
  }
  const append = (parts: readonly Uint8Array[]): void => {
    try {
      const bytes = parts.reduce((sum, { length }) => sum + length, 0)
      roomBytes -= bytes
      if (roomBytes < 0) {
        checkRoom(bytes + ROOM_CHECK_BYTES)
        roomBytes = ROOM_CHECK_BYTES
      }
      if (hasLines) followPath()
      checkLimit(bytes)
      writeAll(open.file, parts)
      hasLines ||= bytes > 0
    } catch (error) {
      tear(open.file)
      throw error
    }
  }
  return { seq: open.seq, at: () => Date.now(), append, close: () => closeDescriptor(open.file) }
}

function openToAppend(path: string): { readonly file: number; readonly ino: bigint; readonly seq: number } {
  const file = fs.openSync(path, 'a+', 0o600)
  try {
    const stats = fs.fstatSync(file, { bigint: true })
    const size = Number(stats.size)
    const isTorn = size > 0 && !endsWithLine(file, size)
    // If the last line is incomplete, skip one sequence number. The gap shows readers that lines may be missing here.
    const seq = lastSeq(file, size) + (isTorn ? 1 : 0)
    if (isTorn) write(file, Buffer.from('\n'))
    return { file, ino: stats.ino, seq }
  } catch (error) {
    closeDescriptor(file)
    throw error
  }
}

function write(file: number, bytes: Uint8Array): void {
  for (let done = 0; done < bytes.length;) done += fs.writeSync(file, bytes, done)
}

function writeAll(file: number, parts: readonly Uint8Array[]): void {
  const [first] = parts
  if (first !== undefined && parts.length === 1) return write(file, first)
  let written = fs.writevSync(file, parts)
  for (const part of parts) {
    if (written < part.length) write(file, part.subarray(written))
    written = Math.max(0, written - part.length)
  }
}

const endsWithLine = (file: number, size: number): boolean => read(file, size - 1, 1)[0] === NEWLINE

/**
 * Deliberately cuts the end off the last line, after a write has failed. The priest continues without recording, and
 * the broken line tells readers that the file is incomplete.
 */
function tear(file: number): void {
  try {
    const { size } = fs.fstatSync(file)
    if (size > 0 && endsWithLine(file, size)) fs.ftruncateSync(file, size - '}\n'.length)
  } catch {
    // Best effort: the disk refuses even this.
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
