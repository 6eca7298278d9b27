import { rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { firstStateInPieces, namesOfAccounts, type OldLeases, type Pieces, SALT_BYTES } from '@paxon/law'
import {
  asErrno,
  DISK_RESERVE_BYTES,
  type Disk,
  finished,
  IGNORE_FILE,
  isDiskFullError,
  NodeDisk,
  recordIds,
  writeText,
} from '@paxon/ledger'
import { birthOf, type Founding, type Name } from '@paxon/synod'
import { type OptionNames, ParliamentError } from '@paxon/wire'
import { GOD_LOCK } from '../island/folders.ts'
import { ISLAND_FILE, islandText, UNFINISHED, unstartedIsland } from '../island/island-file.ts'
import { nodeRandomHex } from '../random-hex.ts'
import { firstNumber } from './first-number.ts'
import { idAfter } from './lineage.ts'
import { type LedgerWriterOptions, writeLedgers } from './write-ledgers.ts'

// Creates a parliament with an initial state by writing its island, the folder that holds all its priests' folders.

/** The old parliament's state and founding settings. */
export interface OldState extends Pick<Founding, 'parliament' | 'law' | 'alpha'> {
  /** In the format of `LawExecutor.snapshotInPieces`. */
  readonly snapshot: Pieces
  /** The length of the snapshot. */
  readonly bytes: number
  /** The highest decree number that the old parliament is known to have assigned. */
  readonly lastNumber: number
  readonly priests: readonly Name[]
  /** Whether the state is known to have every decree that the old parliament passed. */
  readonly isComplete: boolean
  /** The addresses of the old priests, as far as they are known. */
  readonly addresses: readonly string[]
  /** The parliaments whose priests must stop if they meet the new one. */
  readonly predecessors: readonly string[]
}

/** Options for the new parliament that `restore` or `refound` writes. */
export interface NewIslandOptions {
  /** The folder of the new island. It must not exist yet, or be empty. */
  readonly dir: string
  /** The names of the new priests. Default: those of the old parliament. */
  readonly priests?: readonly string[] | undefined
  /** Drop all leases, with their locks and keys. Otherwise each lease restarts with its full time to live. */
  readonly endLeases?: boolean | undefined
  /**
   * Whether the accounts get new secrets, or keep those of the old state, which may have been revoked since. Required
   * if the state has accounts, unless `refound` knows that it has lost no decree.
   */
  readonly secrets?: 'new' | 'keep' | undefined
  /**
   * A number that all new versions and fencing tokens must exceed. Required if the old state's decree numbers lie in
   * the future of this clock, from which the new ones otherwise derive.
   */
  readonly above?: number | undefined
  /** @internal The name of a file in `dir` into which a new main secret is drawn. */
  readonly secretName?: string | undefined
}

/** {@link NewIslandOptions} after validation. */
interface NewIsland extends Pick<NewIslandOptions, 'secrets' | 'above' | 'secretName'> {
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
  secrets: true,
  above: true,
  secretName: true,
  disk: true,
  removeFolder: true,
  later: true,
  randomHex: true,
  unixMs: true,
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
  /** The names of the accounts, with the rights that they had in the old state. Omitted if there are none. */
  readonly accounts?: readonly string[]
}

/**
 * Writes the folders of a new parliament whose initial state is `old`.
 *
 * @throws ParliamentError USAGE if `dir` is not empty or cannot be written, or `secrets` or `above` is needed
 * @throws RangeError if the state is not a valid snapshot
 */
export async function writeIslandWith(
  old: OldState,
  { dir, names, endLeases, secrets, above, secretName }: NewIsland,
  options: IslandWriterOptions,
): Promise<WrittenIsland> {
  const { disk, randomHex, unixMs } = options
  const decree = firstNumber(old.lastNumber, unixMs(), above)
  const roll = names.map((name) => ({ name, incarnation: 1, birth: birthOf(randomHex(8)), weight: 1 }))
  const first = await firstStateInPieces(old.snapshot, {
    number: decree,
    seats: roll,
    law: old.law.name,
    endLeases,
    ...(secrets === 'new' && { drawSalt: () => randomHex(SALT_BYTES) }),
  })
  if (first.accounts.length > 0 && secrets === undefined && !old.isComplete) throw secretsUndecided(first.accounts)
  const parliament = idAfter(old.parliament, randomHex(16))
  const founding: Founding = { parliament, roll, alpha: old.alpha, law: old.law, format: first.level }
  const neededBytes = DISK_RESERVE_BYTES + old.bytes * names.length
  const noRoom = `${Math.ceil(neededBytes / 2 ** 20)} MiB must be free there, so make room, or give the option \`dir\` a folder on another disk`
  const refusal = (why: string, advice: string) =>
    new ParliamentError('USAGE', `${dir} cannot be written (${why}), and nothing was changed: ${advice}`)
  try {
    await writeWhole(dir, options, async (folder) => {
      if (disk.freeBytes(folder) < neededBytes) throw refusal('its disk is too full', noRoom)
      await writeLedgers(folder, { founding, decree, snapshot: first.pieces }, options)
      if (old.predecessors.length > 0)
        for (const name of names)
          await recordIds('predecessors', disk, join(folder, name), parliament, old.predecessors)
      if (secretName !== undefined) await writeText(disk, join(folder, secretName), `${randomHex(32)}\n`)
      const origin = { parliament: old.parliament, addresses: old.addresses }
      await writeText(disk, join(folder, ISLAND_FILE), islandText({ ...unstartedIsland(names), parliament, origin }))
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
  }
}

const secretsUndecided = (accounts: readonly string[]): ParliamentError =>
  new ParliamentError(
    'USAGE',
    `the old state has the accounts ${namesOfAccounts(accounts)}, and their secrets may have been revoked since, so nothing was written. Give the option \`secrets: 'new'\` and then hand out new URLs, or the option \`secrets: 'keep'\` to let the URLs of that time work again. Removed accounts and wider rights return either way, but are useless to old secrets after the option \`secrets: 'new'\``,
  )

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
