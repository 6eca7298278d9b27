import type { Disk } from '../disk/disk.js'

/**
 * A priest that keeps all history may still have to skip ahead to a peer's snapshot. Its earlier files then become an
 * archive: a folder with `ledger` and `snapshots`, like the priest's own, that is never written again.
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

/** The archives in a priest's folder, the oldest first. */
export const archivesIn = (disk: Disk, folder: string): Archive[] =>
  (disk.list(`${folder}/archive`) ?? [])
    .flatMap((name) => {
      const [, before, birth] = /^before-(\d+)-([0-9a-f]+)$/.exec(name) ?? []
      return birth === undefined ? [] : archiveOf(folder, Number(before), birth)
    })
    .sort((a, b) => a.before - b.before)
