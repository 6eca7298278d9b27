import type { Disk } from '../disk/disk.js'

/**
 * A ledger that keeps everything may still have to go on from a snapshot. What it had before then becomes an archive:
 * a folder with `ledger` and `snapshots` like a priest's own, which is never written again.
 */
export interface Archive {
  readonly folder: string
  /** The decree with which the ledger went on. */
  readonly before: number
}

/**
 * @param folder the priest's own
 * @param birth of the ledger, since a later one may go on from the same snapshot
 */
export const archiveOf = (folder: string, before: number, birth: string): Archive => ({
  folder: `${folder}/archive/before-${before}-${birth}`,
  before,
})

/** The archives in a priest's folder, the oldest first. */
export const archivesIn = (disk: Disk, folder: string): Archive[] =>
  (disk.list(`${folder}/archive`) ?? [])
    .flatMap((name) => {
      const [, before, birth] = /^before-(\d+)-([0-9a-f]+)$/.exec(name) ?? []
      return birth === undefined ? [] : archiveOf(folder, Number(before), birth)
    })
    .sort((a, b) => a.before - b.before)
