import { randomBytes } from 'node:crypto'
import { rmSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { firstStateOf } from '@paxon/law'
import {
  asErrno,
  DISK_RESERVE_BYTES,
  type Disk,
  type FileLedger,
  isDiskFullError,
  NodeDisk,
  openLedger,
  snapshotDigest,
  writeAll,
} from '@paxon/ledger'
import type { OptionNames } from '@paxon/messenger'
import { birthOf, type Founding, type LedgerRecord, type Name, type Seat } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'
import { GOD_LOCK } from '../island/folders.js'
import { ISLAND_FILE, islandOf, islandText } from '../island/island-file.js'

/**
 * Founds a parliament that begins with a state, by writing the folders of all its priests. None of them runs yet, so
 * nobody has to vote on the founding: each ledger says that it has passed, and has the state as an agreed snapshot.
 */

/** The state of the old parliament, and what its founding said. */
export interface OldState extends Pick<Founding, 'law' | 'alpha'> {
  /** As `LawExecutor.snapshot` gives it. */
  readonly snapshot: Uint8Array
  /** The highest number that the old parliament is known to have given out. */
  readonly lastNumber: number
}

export interface IslandWriterOptions {
  readonly disk: Disk
  /** Removes a folder with all that is in it, if it is there. */
  readonly removeFolder: (path: string) => void
  /** Calls back, but not in the same turn. */
  readonly later: (call: () => void) => void
  /** Draws so many random bytes, as hex digits. */
  readonly randomHex: (bytes: number) => string
  /** Milliseconds since 1970. */
  readonly unixMs: () => number
}

export const WRITER_OPTIONS: OptionNames<IslandWriterOptions> = {
  disk: true,
  removeFolder: true,
  later: true,
  randomHex: true,
  unixMs: true,
}

/** Writes on this machine. */
export const nodeIslandWriter = (): IslandWriterOptions => ({
  disk: new NodeDisk(),
  removeFolder: (path) => rmSync(path, { recursive: true, force: true }),
  later: (call) => setImmediate(call),
  randomHex: (bytes) => randomBytes(bytes).toString('hex'),
  unixMs: Date.now,
})

/** The new parliament. */
export interface WrittenIsland {
  readonly parliament: string
  /** All decrees that it passes have higher numbers than this one. */
  readonly decree: number
  readonly priests: readonly Name[]
  /** The law of the old parliament, which this one keeps. */
  readonly law: Founding['law']
}

/**
 * Nobody knows how many numbers the old parliament gave out after the state was saved, and no version or fencing token
 * may be given out twice. So the new numbers begin at the Unix time, with room for so many decrees in each second.
 */
const NUMBERS_PER_SECOND = 2 ** 21

/**
 * Writes a new island with this state. All is written beside `dir`, and one rename at the end gives it that name: if
 * the program is killed, there is either the whole island or none.
 * @throws ParliamentError USAGE where there is something in `dir` already, or it cannot be written
 */
export async function writeIslandWith(
  old: OldState,
  dir: string,
  names: readonly Name[],
  options: IslandWriterOptions,
): Promise<WrittenIsland> {
  const { disk, removeFolder, randomHex, unixMs } = options
  requireNoIsland(disk, dir)
  const decree = Math.max(old.lastNumber + 1, Math.floor(unixMs() / 1_000) * NUMBERS_PER_SECOND)
  const roll = names.map((name) => ({ name, incarnation: 1, birth: birthOf(randomHex(8)), weight: 1 }))
  const { snapshot, level } = firstStateOf(old.snapshot, { number: decree, seats: roll })
  const parliament = randomHex(16)
  const founding: Founding = { parliament, roll, alpha: old.alpha, law: old.law, format: level }
  const unfinished = join(dirname(dir), `${basename(dir)}.unfinished`)
  const write = async () => {
    // A command that was killed may have left something.
    for (const name of disk.list(unfinished) ?? []) if (name !== GOD_LOCK) removeFolder(join(unfinished, name))
    for (const seat of roll)
      await writeLedger(join(unfinished, seat.name), seat, { founding, decree, snapshot }, options)
    await writeFile(disk, join(unfinished, ISLAND_FILE), islandText({ ...islandOf(names), parliament }))
    await finished((done) => disk.syncFolder(unfinished, done))
    disk.rename(unfinished, dir)
    await finished((done) => disk.syncFolder(dirname(dir), done))
  }
  let unlock: (() => void) | null = null
  try {
    disk.makeFolder(unfinished)
    unlock = disk.lock(join(unfinished, GOD_LOCK))
    if (unlock === null)
      throw new ParliamentError('USAGE', `another command is writing ${dir} at this moment: wait until it has ended`)
    await write()
  } catch (error) {
    if (unlock !== null) removeFolder(unfinished)
    if (error instanceof ParliamentError && error.code === 'USAGE') throw error
    throw new ParliamentError(
      'USAGE',
      `${dir} cannot be written (${asErrno(error).message}), and nothing was changed: ${adviceAfter(error, snapshot.length * names.length)}`,
    )
  } finally {
    unlock?.()
  }
  return { parliament, decree, priests: names, law: old.law }
}

/** @param bytes that the snapshots of all priests take */
const adviceAfter = (error: unknown, bytes: number): string =>
  isDiskFullError(error)
    ? `${Math.ceil((DISK_RESERVE_BYTES + bytes) / 2 ** 20)} MiB must be free there, so make room, or give a --dir on another disk`
    : 'give a --dir that does not exist yet, in a folder that you may write'

function requireNoIsland(disk: Disk, dir: string): void {
  if ((disk.list(dir) ?? []).length > 0)
    throw new ParliamentError('USAGE', `there is something in ${dir} already: give a --dir that does not exist yet`)
  // It would be replaced, and the shell would be left in a folder that is gone.
  if (dir === process.cwd())
    throw new ParliamentError('USAGE', `${dir} is the current folder: give a --dir that does not exist yet`)
}

interface Beginning {
  readonly founding: Founding
  readonly decree: number
  readonly snapshot: Uint8Array
}

async function writeLedger(
  folder: string,
  seat: Seat,
  { founding, decree, snapshot }: Beginning,
  options: IslandWriterOptions,
): Promise<void> {
  const ledger = await opened(folder, seat, options)
  ledger.raiseFormat(founding.format)
  await written(ledger, [{ type: 'Founded', founding }])
  const { snapshots } = ledger
  const info = { number: decree, digest: snapshotDigest(snapshot), bytes: snapshot.length }
  const writer = snapshots.receive(info)
  await finished((done) => writer.write(snapshot, done))
  await finished((done) => writer.finish((_, error) => done(error)))
  await new Promise<void>((done) => ledger.close(done))
  // The next opening goes on from the snapshot. After it the ledger can be read and audited, though no priest has run.
  const again = await opened(folder, seat, options)
  const { passedTo } = again.durableState
  await new Promise<void>((done) => again.close(done))
  if (passedTo !== decree) throw new Error(`the ledger in ${folder} begins at decree ${passedTo}, not at ${decree}`)
}

const opened = (folder: string, { name, birth }: Seat, { disk, later }: IslandWriterOptions): Promise<FileLedger> =>
  new Promise((resolve, reject) => {
    openLedger({ disk, folder, name, later, drawBirth: () => birth, now: () => 0 }, (result) => {
      if (result.ok) resolve(result.ledger)
      else reject(result.error)
    })
  })

const written = (ledger: FileLedger, records: readonly LedgerRecord[]): Promise<void> =>
  new Promise((resolve, reject) => {
    ledger.onSynced = () => resolve()
    ledger.onFailed = reject
    ledger.append(records)
    ledger.flush()
  })

async function writeFile(disk: Disk, path: string, text: string): Promise<void> {
  const file = disk.create(path)
  try {
    writeAll(file, Buffer.from(text), 0)
    await finished((done) => file.sync(done))
  } finally {
    file.close()
  }
}

const finished = (begin: (done: (error: Error | null) => void) => void): Promise<void> =>
  new Promise((resolve, reject) => begin((error) => (error === null ? resolve() : reject(error))))
