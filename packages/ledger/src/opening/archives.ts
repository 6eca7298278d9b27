import type { Disk } from '../disk/disk.ts'

/**
 * A read-only folder with a priest's earlier `ledger` and `snapshots`. A priest that has fallen far behind must skip
 * ahead to a peer's snapshot. If it is set to keep all history, its old files then move to an archive instead of being
 * deleted.
 */
export interface Archive {
  readonly folder: string
  /** The decree at which the live ledger resumed. */
  readonly before: number
}

/**
 * Returns the archive for the decrees below `before`.
 *
 * @param folder the priest's own folder
 * @param birth the ledger's storage id. It is part of the name because a later ledger may resume from the same snapshot
 */
export const archiveOf = (folder: string, before: number, birth: string): Archive => ({
  folder: `${folder}/archive/before-${before}-${birth}`,
  before,
})

/** Whether `pages` is the folder with an archive's pages. */
export const isInArchive = (disk: Disk, pages: string): boolean =>
  /(^|[\\/])before-\d+-[0-9a-f]{16}[\\/]+ledger$/.test(disk.absolute(pages))

/** The archives in a priest's folder, the oldest first. */
export const archivesIn = (disk: Disk, folder: string): Archive[] =>
  (disk.list(`${folder}/archive`) ?? [])
    .flatMap((name) => {
      const [, before, birth] = /^before-(\d+)-([0-9a-f]+)$/.exec(name) ?? []
      return birth === undefined ? [] : archiveOf(folder, Number(before), birth)
    })
    .sort((a, b) => a.before - b.before)
