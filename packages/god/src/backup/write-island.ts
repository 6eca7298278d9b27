import { rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { firstStateInPieces, type OldLeases, type Pieces } from '@paxon/law'
import { asErrno, DISK_RESERVE_BYTES, type Disk, IGNORE_FILE, isDiskFullError, NodeDisk, writeAll } from '@paxon/ledger'
import { birthOf, type Founding, type Name } from '@paxon/synod'
import { type OptionNames, ParliamentError } from '@paxon/wire'
import { GOD_LOCK } from '../island/folders.js'
import { ISLAND_FILE, islandText, UNFINISHED, unstartedIsland } from '../island/island-file.js'
import { nodeRandomHex } from '../random-hex.js'
import { finished, type LedgerWriterOptions, writeLedgers } from './write-ledgers.js'

// Creates a parliament with an initial state by writing its island, the folder that holds all its priests' folders.

/** The old parliament's state and founding settings. */
export interface OldState extends Pick<Founding, 'law' | 'alpha'> {
  /** In the format of `LawExecutor.snapshotInPieces`. */
  readonly snapshot: Pieces
  /** The length of the snapshot. */
  readonly bytes: number
  /** The highest decree number that the old parliament is known to have assigned. */
  readonly lastNumber: number
  readonly priests: readonly Name[]
}

/** Options for the new parliament that `restore` or `refound` writes. */
export interface NewIslandOptions {
  /** The folder of the new island. It must not exist yet, or be empty. */
  readonly dir: string
  /** The names of the new priests. Default: those of the old parliament. */
  readonly priests?: readonly string[] | undefined
  /** Drop all leases, with their locks and keys. Otherwise each lease restarts with its full time to live. */
  readonly endLeases?: boolean | undefined
}

/** {@link NewIslandOptions} after validation. */
interface NewIsland {
  readonly dir: string
  readonly names: readonly Name[]
  readonly endLeases: boolean
}

export interface IslandWriterOptions extends LedgerWriterOptions {
  /** Removes a folder recursively, if it exists. */
  readonly removeFolder: (path: string) => void
  /** Returns this many random bytes, as hex digits. */
  readonly randomHex: (bytes: number) => string
  /** Milliseconds since 1970. */
  readonly unixMs: () => number
}

export const ISLAND_OPTIONS: OptionNames<NewIslandOptions & IslandWriterOptions> = {
  dir: true,
  priests: true,
  endLeases: true,
  disk: 'rare',
  removeFolder: 'rare',
  later: 'rare',
  randomHex: 'rare',
  unixMs: 'rare',
}

/** Returns the Node.js defaults. */
export const nodeIslandWriter = (): IslandWriterOptions => ({
  disk: new NodeDisk(),
  removeFolder: (path) => rmSync(path, { recursive: true, force: true }),
  later: (call) => setImmediate(call),
  randomHex: nodeRandomHex,
  unixMs: Date.now,
})

/** The new parliament. */
export interface WrittenIsland {
  readonly parliament: string
  /** Every decree that the new parliament passes has a higher number than this. */
  readonly decree: number
  readonly priests: readonly Name[]
  /** The members of the old parliament. */
  readonly oldPriests: readonly Name[]
  /** How many keys the old state had, those of leases included; null for a law of your own. */
  readonly keys: number | null
  /** The law, which is the same as the old parliament's. */
  readonly law: Founding['law']
  /** For a law of your own: the revision of the state. A law with a higher one migrates it at the first start. */
  readonly revision?: number
  /** The leases and locks that the old parliament had. */
  readonly leases: OldLeases
  /** The names of the accounts, restored unchanged from the old state. Omitted if there are none. */
  readonly accounts?: readonly string[]
  /**
   * @internal The date from which the old decree numbers derive, if it lies in this clock's future. The new numbers
   * then merely continue from the old state, and may repeat later ones of the old parliament.
   */
  readonly clockBehindUntil?: string
}

/**
 * A restored parliament numbers its decrees from the Unix time in seconds times this factor. Key versions and fencing
 * tokens come from decree numbers, and must never repeat. Continuing from the backup's last number could repeat those
 * that the old parliament assigned after the backup.
 */
const NUMBERS_PER_SECOND = 2 ** 21

/**
 * Writes the folders of a new parliament whose initial state is `old`.
 *
 * @throws ParliamentError USAGE if `dir` is not empty or cannot be written
 * @throws RangeError if the state is not a valid snapshot
 */
export async function writeIslandWith(
  old: OldState,
  { dir, names, endLeases }: NewIsland,
  options: IslandWriterOptions,
): Promise<WrittenIsland> {
  const { disk, randomHex, unixMs } = options
  const [second, oldSecond] = [Math.floor(unixMs() / 1_000), Math.floor(old.lastNumber / NUMBERS_PER_SECOND)]
  const decree = Math.max(old.lastNumber + 1, second * NUMBERS_PER_SECOND)
  const roll = names.map((name) => ({ name, incarnation: 1, birth: birthOf(randomHex(8)), weight: 1 }))
  const first = await firstStateInPieces(old.snapshot, { number: decree, seats: roll, law: old.law.name, endLeases })
  const parliament = randomHex(16)
  const founding: Founding = { parliament, roll, alpha: old.alpha, law: old.law, format: first.level }
  const neededBytes = DISK_RESERVE_BYTES + old.bytes * names.length
  const noRoom = `${Math.ceil(neededBytes / 2 ** 20)} MiB must be free there, so make room, or give the option \`dir\` a folder on another disk`
  const refusal = (why: string, advice: string) =>
    new ParliamentError('USAGE', `${dir} cannot be written (${why}), and nothing was changed: ${advice}`)
  try {
    await writeWhole(dir, options, async (folder) => {
      if (disk.freeBytes(folder) < neededBytes) throw refusal('its disk is too full', noRoom)
      await writeLedgers(folder, { founding, decree, snapshot: first.pieces }, options)
      await writeFile(disk, join(folder, ISLAND_FILE), islandText({ ...unstartedIsland(names), parliament }))
    })
  } catch (error) {
    if (error instanceof RangeError || (error instanceof ParliamentError && error.code === 'USAGE')) throw error
    throw refusal(
      asErrno(error).message,
      isDiskFullError(error) ? noRoom : 'give the option `dir` a folder that you may write',
    )
  }
  return {
    parliament,
    decree,
    priests: names,
    oldPriests: old.priests,
    keys: first.keys(),
    law: old.law,
    ...(first.revision !== null && { revision: first.revision }),
    leases: first.leases(),
    ...(first.accounts.length > 0 && { accounts: first.accounts }),
    ...(oldSecond > second && { clockBehindUntil: new Date(oldSecond * 1_000).toISOString() }),
  }
}

/**
 * Runs `write` in a temporary folder, and moves the result to `dir` once complete.
 *
 * - If `dir` does not exist, the temporary folder is renamed to it.
 * - An existing `dir` is kept, since it has an owner and mode, and may be a symlink or mount point. The temporary
 *   folder is made inside it, and its contents are moved up, `island.json` last.
 */
async function writeWhole(
  dir: string,
  { disk, removeFolder }: IslandWriterOptions,
  write: (folder: string) => Promise<void>,
): Promise<void> {
  const isThere = disk.list(dir) !== null
  const unfinished = isThere ? join(dir, UNFINISHED) : `${dir}${UNFINISHED}`
  const contents = () => (disk.list(unfinished) ?? []).filter((name) => name !== GOD_LOCK)
  const sync = (folder: string) => finished((done) => disk.syncFolder(folder, done))
  const moved: string[] = []
  const move = (from: string, to: string) => {
    disk.rename(from, to)
    moved.push(to)
  }
  requireEmpty(disk, dir)
  disk.makeFolder(unfinished)
  const unlock = disk.lock(join(unfinished, GOD_LOCK))
  if (unlock === null)
    throw new ParliamentError('USAGE', `another command is writing ${dir} at this moment: wait until it has ended`)
  try {
    // Remove leftovers of an earlier run that was killed.
    for (const name of contents()) removeFolder(join(unfinished, name))
    if (!isThere) disk.keepOutOfGit?.(unfinished, () => true)
    await write(unfinished)
    await sync(unfinished)
    requireEmpty(disk, dir)
    if (isThere) {
      for (const name of contents()) if (name !== ISLAND_FILE) move(join(unfinished, name), join(dir, name))
      await sync(dir)
      move(join(unfinished, ISLAND_FILE), join(dir, ISLAND_FILE))
    } else move(unfinished, dir)
    await sync(isThere ? dir : dirname(dir))
  } catch (error) {
    for (const path of moved.toReversed()) removeFolder(path)
    throw error
  } finally {
    unlock()
    try {
      removeFolder(unfinished)
    } catch {
      // Harmless: either the island is complete, or the next run cleans up.
    }
  }
}

/** Tolerates `lost+found`, which a new volume has, and the git ignore file, which survives `rm -r DIR/*`. */
function requireEmpty(disk: Disk, dir: string): void {
  const found = (disk.list(dir) ?? []).find((name) => ![UNFINISHED, 'lost+found', IGNORE_FILE].includes(name))
  if (found !== undefined)
    throw new ParliamentError(
      'USAGE',
      `there is something in ${dir} already (${found}): give the option \`dir\` a folder that is empty or does not exist yet`,
    )
}

async function writeFile(disk: Disk, path: string, text: string): Promise<void> {
  const file = disk.create(path)
  try {
    writeAll(file, Buffer.from(text), 0)
    await finished((done) => file.sync(done))
  } finally {
    file.close()
  }
}
