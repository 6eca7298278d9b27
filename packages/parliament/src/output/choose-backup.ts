import { readdir, realpath, stat } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { BackupSource } from '@paxon/god'
import { asErrno } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import { readBackupName } from './backup-folder.ts'
import { warn } from './print-and-exit-codes.ts'

const usage = (why: string) => new ParliamentError('USAGE', `${why}: name the file to restore`)

/**
 * Returns the backup with the highest decree in a folder and its subfolders, or null if the path is not a folder. It
 * goes by decree rather than by the dates in the names, since a clock may have been wrong.
 * @throws ParliamentError USAGE if there is no backup; if there are backups of several parliaments, of which the newest
 * may be empty; or if an unreadable file may be the latest
 */
export async function latestBackupIn(folder: string): Promise<string | null> {
  if (!(await isFolder(folder))) return null
  const backups = []
  const unread = []
  for await (const file of backupFilesIn(folder, new Set())) {
    const source = new BackupSource(file)
    const named = readBackupName(file)
    try {
      backups.push({ file, date: named?.date ?? '', ...(await source.head()) })
    } catch (error) {
      // Skip an empty file, such as a failed `backup > FILE` leaves behind. But `backup --keep` never leaves one, so an
      // empty file with its dated name is a broken copy, perhaps of the latest backup.
      const isEmpty = (await stat(file).catch(() => null))?.size === 0
      if (isEmpty && named === null) warn(`${file} is empty, and is left out`)
      else unread.push({ named, why: asErrno(error).message })
    } finally {
      await source.close()
    }
  }
  backups.sort((a, b) => a.decree - b.decree || a.date.localeCompare(b.date))
  const latest = [...new Map(backups.map((backup) => [backup.parliament, backup])).values()]
  const [chosen] = latest
  if (latest.length > 1)
    throw usage(
      `${folder} has backups of ${latest.length} parliaments, as it does after a restore. Their latest are ${latest.map(({ file }) => file).join(', ')}`,
    )
  for (const { named, why } of unread) {
    if (named === null || !chosen?.parliament.startsWith(named.parliament) || named.date > chosen.date)
      throw usage(`${why}. It may be the latest backup in ${folder}`)
    warn(why)
  }
  if (chosen === undefined) throw usage(`${folder} is a folder without a file whose name ends in .backup`)
  for (const { file, date, decree } of backups)
    if (chosen.date !== '' && date > chosen.date)
      warn(`${file} has a later date in its name, but only the state of decree ${decree}`)
  return chosen.file
}

const isFolder = async (path: string) => (await stat(path).catch(() => null))?.isDirectory() === true

/** Yields the backup files below `folder`. @param seen the real paths of visited folders, to break symlink cycles */
async function* backupFilesIn(folder: string, seen: Set<string>): AsyncGenerator<string> {
  const real = await realpath(folder)
  if (seen.has(real) || basename(folder) === 'lost+found') return
  seen.add(real)
  const names = await readdir(folder).catch((error) => {
    throw usage(`${folder} cannot be read (${asErrno(error).code}), and may have the latest backup`)
  })
  // Skip the "._NAME" metadata files that macOS tar adds.
  for (const path of names.filter((name) => !name.startsWith('._')).map((name) => join(folder, name)))
    if (await isFolder(path)) yield* backupFilesIn(path, seen)
    else if (/\.backup(\.gz)?$/i.test(path)) yield path
}
