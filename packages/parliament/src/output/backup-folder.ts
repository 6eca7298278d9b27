import { mkdir, readdir, rm } from 'node:fs/promises'
import { basename, dirname, join, resolve } from 'node:path'
import { asErrno, keepOutOfGit, syncNames } from '@paxon/ledger'
import { ParliamentError } from '@paxon/wire'
import { writeBackupFile } from './backup-target.ts'

/** Matches a backup's name after the parliament id: the time, plus `.unfinished` if the writing command was killed. */
const TIME = /^\d{8}T\d{6}\.\d{3}Z\.backup(\.[0-9a-f]{8}\.unfinished)?$/

/** @throws ParliamentError USAGE if the folder does not exist and cannot be made */
export async function makeBackupFolder(folder: string): Promise<void> {
  try {
    // Not recursive: a missing parent may be a disk that is not mounted.
    await mkdir(folder, { mode: 0o700 }).catch((error) => asErrno(error).code === 'EEXIST' || Promise.reject(error))
    await readdir(folder)
    // A loss of power could otherwise take the new folder, with the backups that were synced in it.
    if (process.platform !== 'win32') syncNames(dirname(resolve(folder)))
    keepOutOfGit(folder)
  } catch (error) {
    const why = `${folder} cannot be used as a folder (${asErrno(error).code}): with --keep, give --to a folder that you may write`
    throw new ParliamentError('USAGE', why)
  }
}

/**
 * Writes a backup into a folder. The file is named after its parliament and the time. Then only that
 * parliament's `keep` whole backups with the newest states stay, and the new one.
 *
 * Backups of other parliaments stay. If all disks are lost and an empty parliament is founded, its backups must not
 * push out the ones with the data.
 * @returns the path of the new file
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
    // Delete only older names, so that two concurrent commands cannot delete each other's new file.
    const isEarlier = (name: string) => name.startsWith(start) && TIME.test(name.slice(start.length)) && name < newest
    const earlier = (await readdir(folder)).filter(isEarlier).sort().reverse()
    for (const name of await needless(folder, [newest, ...earlier], keep))
      if (name !== newest) await rm(join(folder, name), { force: true })
  } catch (error) {
    const why = `${file} was written, but an older backup cannot be deleted (${asErrno(error).message}): delete it yourself`
    throw new ParliamentError('LEDGER_FAILED', why, 'unknown')
  }
  return file
}

/**
 * Returns the files that may go: unfinished ones, and all others once `keep` whole ones have a state at least as new.
 * A file's name tells only when it was begun, and a slow run can begin its file late.
 * @param names the newest first
 */
async function needless(folder: string, names: readonly string[], keep: number): Promise<string[]> {
  const finished = names.filter((name) => name.endsWith('.backup'))
  const states: { readonly name: string; readonly state: number | 'damaged' }[] = []
  for (const name of finished.length > keep ? finished : []) {
    const state = await stateIn(join(folder, name))
    if (state !== 'unreadable') states.push({ name, state })
  }
  const whole = states.flatMap(({ name, state }) => (state === 'damaged' ? [] : { name, decree: state }))
  const kept = whole.sort((a, b) => b.decree - a.decree).slice(0, keep)
  const replaced = kept.length < keep ? [] : states.filter(({ name }) => !kept.some((one) => one.name === name))
  return [...names.filter((name) => !finished.includes(name)), ...replaced.map(({ name }) => name)]
}

/** Reads a whole backup, and returns its decree. A file that cannot be read now may still be whole. */
async function stateIn(file: string): Promise<number | 'damaged' | 'unreadable'> {
  const { BackupSource } = await import('@paxon/god')
  const source = new BackupSource(file)
  try {
    const { decree } = await source.head()
    for await (const _ of source.snapshot());
    return decree
  } catch (error) {
    return error instanceof ParliamentError && error.cause instanceof RangeError ? 'damaged' : 'unreadable'
  } finally {
    await source.close()
  }
}

const NAME = /^parliament-([0-9a-f]{8})-(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d\.\d{3}Z)\.backup(?:\.gz)?$/

/**
 * Parses a file name from {@link addBackup} into the start of the parliament's id and an ISO 8601 date; null for other
 * names.
 */
export function readBackupName(file: string): { readonly parliament: string; readonly date: string } | null {
  const name = basename(file)
  return NAME.test(name) ? { parliament: name.replace(NAME, '$1'), date: name.replace(NAME, '$2-$3-$4:$5:$6') } : null
}
