import { accessSync, constants, existsSync, mkdirSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { type Disk, lockedDescriptor, lockHolder } from '@paxon/ledger'
import { commandLine, ParliamentError } from '@paxon/wire'

type Locks = Pick<Disk, 'lock' | 'list' | 'makeFolder' | 'keepOutOfGit'>

export const GOD_LOCK = 'god.lock'
/** The ledger locks this file in the folder of its priest. */
const LEDGER_LOCK = 'lock'
/** Beside it. A priest that god has started holds this one from its first moment to its last. */
const PROCESS_LOCK = 'process.lock'

/**
 * Locks an island's folder for one god, for as long as its process lives.
 * @returns releases the lock
 * @throws ParliamentError USAGE when another god holds it, or the folder cannot be made or written
 */
export function lockIsland(disk: Locks, dir: string): () => void {
  const unlock = withFolder(dir, () => {
    disk.makeFolder(dir)
    disk.keepOutOfGit?.(dir)
    return disk.lock(join(dir, GOD_LOCK), 'signed')
  })
  if (unlock !== null) return unlock
  throw new ParliamentError(
    'USAGE',
    `a parliament is already running in ${dir}: end it with "${commandLine('down', [], { dir })}", or give another --dir`,
  )
}

/** Whether a god runs over this island's folder. */
export const hasGod = (disk: Locks, dir: string): boolean => isHeld(disk, dir, GOD_LOCK)

/**
 * Locks the folder of a priest for the process that is about to be started, which must inherit the descriptor. If god
 * is killed now, the next one sees that process, though no file names it and it has not opened its ledger. Otherwise
 * the next god might move to another port, where that priest would never look for it.
 * @returns null when another process holds the lock
 */
export function lockForProcess(folder: string): number | null {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  // This file names an earlier process until the new one has opened its ledger, and that pid must get no signal.
  if (existsSync(join(folder, LEDGER_LOCK))) truncateSync(join(folder, LEDGER_LOCK))
  return lockedDescriptor(join(folder, PROCESS_LOCK))
}

/**
 * Whether a priest runs over its folder, DIR/NAME. The check takes the locks for a moment, and a priest that starts in
 * that moment would find them taken: only the god that starts the priests of this island may ask.
 */
export const hasPriest = (disk: Locks, folder: string): boolean =>
  isHeld(disk, folder, PROCESS_LOCK) || isHeld(disk, folder, LEDGER_LOCK)

/**
 * The same for a folder that may be a copy on a disk where nothing can be written: there no priest runs. The priest of
 * any other folder must not be starting at this moment.
 */
export function hasPriestOrCopy(disk: Locks, folder: string): boolean {
  try {
    return hasPriest(disk, folder)
  } catch {
    return false
  }
}

/**
 * The pid of the priest that holds a lock of this folder; null where it cannot be told. It is valid only while the
 * lock is held.
 * @param known the pid that the priest or `island.json` has told
 */
export const pidOfPriest = (folder: string, known: number | null = null): number | null =>
  lockHolder(join(folder, LEDGER_LOCK), known) ?? lockHolder(join(folder, PROCESS_LOCK), known)

/** The pid of the god that holds the lock of this folder, as for {@link pidOfPriest}. */
export const pidOfGod = (dir: string): number | null => lockHolder(join(dir, GOD_LOCK))

/**
 * Tries to take the lock: there is no other way to see whether it is held.
 * @throws ParliamentError USAGE when the folder cannot be read
 */
function isHeld(disk: Locks, folder: string, file: string): boolean {
  return withFolder(folder, () => {
    if (!(disk.list(folder) ?? []).includes(file)) return false
    const unlock = disk.lock(join(folder, file))
    unlock?.()
    return unlock === null
  })
}

/**
 * Runs `use`, which works with files in a folder.
 * @throws ParliamentError USAGE, naming the folder, instead of an error of the file system
 */
export function withFolder<T>(folder: string, use: () => T): T {
  try {
    return use()
  } catch (error) {
    if (error instanceof ParliamentError) throw error
    throw new ParliamentError(
      'USAGE',
      `nothing can be written in ${folder} (${messageOf(error)}): give another --dir, or see who owns it`,
    )
  }
}

/**
 * Checks that those of these folders that exist can be read and written.
 * @throws ParliamentError USAGE, naming the first that cannot, or that is no folder
 */
export function requireWritable(folders: readonly string[]): void {
  const { R_OK, W_OK, X_OK } = constants
  // "folder/." exists only if "folder" is a folder.
  for (const folder of folders)
    if (existsSync(folder)) withFolder(folder, () => accessSync(`${folder}/.`, R_OK | W_OK | X_OK))
}

/** Inside jest, errors of the file system are not `instanceof Error`. */
const messageOf = (error: unknown): string =>
  typeof error === 'object' && error !== null && 'message' in error ? String(error.message) : String(error)
