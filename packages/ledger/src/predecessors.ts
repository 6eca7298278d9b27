import { join } from 'node:path'
import { type Disk, finished, isFileError, writeText } from './disk/disk.ts'

// Two lists in a priest's folder:
// - `predecessors`: the parliaments that the priest's own has replaced, by `refound` or `adopt`. Their priests must
//   stop if they return.
// - `lifted`: the stops that an operator has lifted.
//
// Each file has one id in each line: first that of the parliament itself, since a folder may be used for another one
// later, and then the list, the latest first.

export type IdList = 'predecessors' | 'lifted'

const ID = /\b[0-9a-f]{32}\b/g
const FILE_BYTES_MAX = 4_096

/** How many ids a list keeps. */
const IDS_MAX = 16

/** Returns a list that was recorded for `parliament`. It is empty if the file is missing or unreadable. */
export function idsIn(list: IdList, disk: Disk, folder: string, parliament: string): string[] {
  try {
    const text = new TextDecoder().decode(disk.read(join(folder, list), 0, FILE_BYTES_MAX))
    const [own, ...ids] = text.match(ID) ?? []
    return own === parliament ? ids : []
  } catch (error) {
    if (!isFileError(error)) throw error
    return []
  }
}

/** Joins lists. The ids that come first are kept if there are too many. */
export const joinedIds = (...lists: (readonly string[])[]): string[] => [...new Set(lists.flat())].slice(0, IDS_MAX)

/** Replaces a list in a priest's folder, and syncs it. */
export async function recordIds(
  list: IdList,
  disk: Disk,
  folder: string,
  parliament: string,
  ids: readonly string[],
): Promise<void> {
  const unfinished = join(folder, `${list}.new`)
  await writeText(disk, unfinished, `${[parliament, ...ids].join('\n')}\n`)
  disk.rename(unfinished, join(folder, list))
  await finished((done) => disk.syncFolder(folder, done))
}

export const predecessorsIn = (disk: Disk, folder: string, parliament: string): string[] =>
  idsIn('predecessors', disk, folder, parliament)
