import { type Disk, readSkippingBadSectors } from '@paxon/ledger'
import { type BookReading, bookOfTexts } from './read-book.ts'

/** The name of the messagebook (log of protocol messages) in a priest's folder. */
export const BOOK_FILE = 'messagebook.jsonl'
const CHUNK_BYTES = 1024 * 1024
const NEWLINE = 0x0a

/**
 * @param folder the priest's folder
 * @returns null where there is no messagebook
 * @throws the error of the file system where it cannot be read
 */
export function readBook(disk: Disk, folder: string): BookReading | null {
  const path = `${folder}/${BOOK_FILE}`
  if (!(disk.list(folder) ?? []).includes(BOOK_FILE)) return null
  const size = disk.size(path)
  // Read one byte to fail early if `path` is a folder, which `size` does not detect.
  disk.read(path, 0, 1)
  const endsAt = (end: number) => end === 0 || disk.read(path, end - 1, 1)[0] === NEWLINE
  const isTorn = () => !endsAt(size) && disk.size(path) <= size
  return bookOfTexts(path, () => textsOf(disk, path, size), isTorn)
}

function* textsOf(disk: Disk, path: string, size: number): Generator<string> {
  /** The parts of an unfinished line. They are joined once, so that a long line is not copied for each chunk. */
  const rest: Uint8Array[] = []
  for (let offset = 0; offset < size; offset += CHUNK_BYTES) {
    const chunk = readSkippingBadSectors(disk, path, offset, Math.min(CHUNK_BYTES, size - offset))
    let from = 0
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length)
    for (let end = bytes.indexOf(NEWLINE); end >= 0; end = bytes.indexOf(NEWLINE, from)) {
      if (rest.length === 0) yield bytes.toString('utf8', from, end)
      else yield Buffer.concat([...rest.splice(0), bytes.subarray(0, end)]).toString()
      from = end + 1
    }
    if (from < bytes.length) rest.push(bytes.subarray(from))
  }
  // Skip an unterminated last line if the file has grown since: the priest was still writing it.
  if (rest.length > 0 && disk.size(path) <= size) yield Buffer.concat(rest).toString()
}
