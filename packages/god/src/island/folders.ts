import { accessSync, constants, existsSync, mkdirSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { type Disk, lockedDescriptor, lockHolder } from '@paxon/ledger'
import { commandLine, messageOf, ParliamentError } from '@paxon/wire'

type Locks = Pick<Disk, 'lock' | 'list' | 'makeFolder' | 'keepOutOfGit'>

export const GOD_LOCK = 'god.lock'
/** The ledger locks this file in the folder of its priest. */
const LEDGER_LOCK = 'lock'
/** A second lock file in the priest's folder. A priest started by god holds it for its whole process lifetime. */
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

/** Reports whether a god is running in this island's folder. */
export const hasGod = (disk: Locks, dir: string): boolean => isHeld(disk, dir, GOD_LOCK)

/**
 * Locks a priest's folder before its process is spawned. The process must inherit the descriptor, so that it holds the
 * lock even before it opens its ledger. If god is killed right then, the next god still sees that the priest runs.
 * Otherwise the next god might pick another port, where that priest would never find it.
 *
 * @returns the descriptor, or null if another process holds the lock
 */
export function lockForProcess(folder: string): number | null {
  mkdirSync(folder, { recursive: true, mode: 0o700 })
  // Clear the previous process's pid from the ledger's lock file, so that nobody signals it.
  if (existsSync(join(folder, LEDGER_LOCK))) truncateSync(join(folder, LEDGER_LOCK))
  return lockedDescriptor(join(folder, PROCESS_LOCK))
}

/**
 * Reports whether a priest is running in `folder` (DIR/NAME). The check briefly takes the folder's locks, so a priest
 * that starts at that moment would fail. Only the god that starts these priests may therefore call it.
 */
export const hasPriest = (disk: Locks, folder: string): boolean =>
  isHeld(disk, folder, PROCESS_LOCK) || isHeld(disk, folder, LEDGER_LOCK)

/**
 * Like `hasPriest`, but returns false if the check fails, as for a copy on a read-only disk. No priest may be starting
 * in `folder` during the call.
 */
export function hasPriestOrCopy(disk: Locks, folder: string): boolean {
  try {
    return hasPriest(disk, folder)
  } catch {
    return false
  }
}

/**
 * Returns the pid of the priest that holds a lock in `folder`, or null if unknown. Valid only while the lock is held.
 * @param known the pid reported by the priest or `island.json`
 */
export const pidOfPriest = (folder: string, known: number | null = null): number | null =>
  lockHolder(join(folder, LEDGER_LOCK), known) ?? lockHolder(join(folder, PROCESS_LOCK), known)

/** The pid of the god that holds the lock of this folder, as for {@link pidOfPriest}. */
export const pidOfGod = (dir: string): number | null => lockHolder(join(dir, GOD_LOCK))

/**
 * Tests a lock by trying to take it, as there is no other way.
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
 * Checks that each of `folders` that exists is readable and writable.
 * @throws ParliamentError USAGE, naming the first that is not, or that is not a folder
 */
export function requireWritable(folders: readonly string[]): void {
  const { R_OK, W_OK, X_OK } = constants
  // "folder/." exists only if "folder" is a folder.
  for (const folder of folders)
    if (existsSync(folder)) withFolder(folder, () => accessSync(`${folder}/.`, R_OK | W_OK | X_OK))
}
