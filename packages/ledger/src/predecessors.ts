import { join } from 'node:path'
import { type Disk, finished, isFileError, writeText } from './disk/disk.ts'

// The parliaments that a priest's parliament has replaced, by `refound` or `adopt`. Their priests must stop if they
// return. The file has one id in each line: first that of the parliament itself, since a folder may be used for another
// one later, and then those of its predecessors, the latest first.

const FILE = 'predecessors'
const ID = /\b[0-9a-f]{32}\b/g
const FILE_BYTES_MAX = 4_096

/** How many predecessors a parliament remembers. */
const PREDECESSORS_MAX = 16

/** Returns the recorded predecessors of `parliament`. A missing or unreadable file records none. */
export function predecessorsIn(disk: Disk, folder: string, parliament: string): string[] {
  try {
    const text = new TextDecoder().decode(disk.read(join(folder, FILE), 0, FILE_BYTES_MAX))
    const [own, ...predecessors] = text.match(ID) ?? []
    return own === parliament ? predecessors : []
  } catch (error) {
    if (!isFileError(error)) throw error
    return []
  }
}

/** Joins lists of predecessors. The ids that come first are kept if there are too many. */
export const joinedPredecessors = (...lists: (readonly string[])[]): string[] =>
  [...new Set(lists.flat())].slice(0, PREDECESSORS_MAX)

/** Replaces the record in a priest's folder, and syncs it. */
export async function recordPredecessors(
  disk: Disk,
  folder: string,
  parliament: string,
  predecessors: readonly string[],
): Promise<void> {
  const unfinished = join(folder, `${FILE}.new`)
  await writeText(disk, unfinished, `${[parliament, ...predecessors].join('\n')}\n`)
  disk.rename(unfinished, join(folder, FILE))
  await finished((done) => disk.syncFolder(folder, done))
}
