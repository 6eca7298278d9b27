import { mkdir, readdir, rm } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { asErrno, keepOutOfGit } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import { writeBackupFile } from './backup-target.js'

/** The end of a name after the parliament: the time, and the mark of a file whose command was killed. */
const TIME = /^\d{8}T\d{6}\.\d{3}Z\.backup(\.[0-9a-f]{8}\.unfinished)?$/

/** @throws ParliamentError USAGE if the folder does not exist and cannot be made */
export async function makeBackupFolder(folder: string): Promise<void> {
  try {
    // Its parent must exist, since that may be a disk which is not mounted.
    await mkdir(folder, { mode: 0o700 }).catch((error) => asErrno(error).code === 'EEXIST' || Promise.reject(error))
    await readdir(folder)
    keepOutOfGit(folder)
  } catch (error) {
    const why = `${folder} cannot be used as a folder (${asErrno(error).code}): with --keep, give --to a folder that you may write`
    throw new ParliamentError('USAGE', why)
  }
}

/**
 * Writes a backup into a folder, under a name with its parliament and the time. Once it is whole, earlier backups of
 * that parliament are deleted until `keep` are left. Those of other parliaments stay: if all disks are lost and an empty
 * parliament is founded, its backups must not push out the ones that matter.
 * @returns the new file
 * @throws ParliamentError as {@link writeBackupFile}; LEDGER_FAILED if an old file cannot be deleted
 */
export async function addBackup(
  { folder, keep, parliament }: { readonly folder: string; readonly keep: number; readonly parliament: string },
  pieces: AsyncIterable<Uint8Array>,
): Promise<string> {
  const start = `parliament-${parliament.slice(0, 8)}-`
  const newest = `${start}${new Date().toISOString().replace(/[-:]/g, '')}.backup`
  const file = join(folder, newest)
  await writeBackupFile(file, pieces)
  try {
    // Later names are left alone, so two commands at once never delete both new files.
    const isEarlier = (name: string) => name.startsWith(start) && TIME.test(name.slice(start.length)) && name < newest
    const earlier = (await readdir(folder)).filter(isEarlier).sort().reverse()
    const kept = new Set(earlier.filter((name) => name.endsWith('.backup')).slice(0, keep - 1))
    for (const name of earlier) if (!kept.has(name)) await rm(join(folder, name), { force: true })
  } catch (error) {
    const why = `${file} was written, but an older backup cannot be deleted (${asErrno(error).message}): delete it yourself`
    throw new ParliamentError('LEDGER_FAILED', why, 'unknown')
  }
  return file
}

const NAME = /^parliament-([0-9a-f]{8})-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)\.backup(?:\.gz)?$/

/** The beginning of the parliament's id, and the date in ISO 8601; null unless {@link addBackup} has named the file. */
export function readBackupName(file: string): { readonly parliament: string; readonly date: string } | null {
  const name = basename(file)
  return NAME.test(name) ? { parliament: name.replace(NAME, '$1'), date: name.replace(NAME, '$2-$3-$4:$5:$6') } : null
}
