import * as fs from 'node:fs'
import { basename, dirname, join, resolve, sep } from 'node:path'
import { type Access, askPatiently, readIsland, safelyAbove } from '@paxon/god'
import {
  asErrno,
  checkSnapshots,
  IGNORE_FILE,
  joinedIds,
  NodeDisk,
  parliamentIn,
  predecessorsIn,
  readLedger,
  recordIds,
  syncNames,
} from '@paxon/ledger'
import { isLoopback } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import type { Founder } from '../charter/hosts.ts'
import { ISLAND_SECRET } from '../settings/island-secret.ts'
import { statusIn } from '../survey/ask-all-priests.ts'
import { lastDecreeIn, namesIn, RESTORED_FROM, refuseOtherName } from './folder-checks.ts'

// Replaces a priest's data folder with one that `restore` or `refound` wrote.
//
// Such a folder makes the priest a voting member that has never voted. If it were installed a second time, the priest
// would forget the votes that it has cast since, and two decrees could pass under one number. We cannot detect that
// while the other priests are down, so the restored copy is deleted after use.

interface Adoption {
  /** The `--dir` of `restore`, or a copy of it. */
  readonly restored: string
  /** The `--dir` of `serve`. */
  readonly dir: string
  readonly me: Founder
  readonly founders: readonly Founder[]
  readonly access: Access
  /** How long each of the other priests may take to answer. */
  readonly answerMs: number
}

/** A restored parliament, and the number after which its decrees begin. */
interface Beginning {
  readonly parliament: string
  readonly decree: number
}

const disk = new NodeDisk()
const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
const AGAIN = 'stop all priests, restore again into an empty folder, and copy that to every machine before "adopt"'
const LOST_DISK =
  'A restored folder cannot replace a lost disk: while the others have a majority, start this priest with an empty folder, and it learns from them'

/**
 * Installs this priest's restored folder, or an empty one if the priest is not on the roll of the restored parliament.
 * Safe to repeat after a crash.
 * @throws ParliamentError USAGE; or a file system error
 */
export async function adoptFolder(adoption: Adoption) {
  const { restored, dir, me, founders } = adoption
  const { beginning, names, hasSeat } = readCopy(adoption)
  // Require `dir` to exist: with a wrong `--dir`, adopt would succeed while the priest kept its old data.
  if (!fs.existsSync(dir))
    throw usage(
      `${dir} does not exist: give the same --dir as "serve" has, which is /data in a container. On a new machine, make that folder first, for the priest's user`,
    )
  refuseOtherName(dir, me.name)
  const { own, owner } = ownFolder(dir, me.name)
  if (`${fs.realpathSync(restored)}${sep}${me.name}${sep}`.startsWith(own + sep))
    throw usage(`${restored} overlaps with ${own}, which is to be replaced: keep the copy outside of ${dir}`)
  const unlock = disk.lock(join(own, 'lock'))
  if (unlock === null) throw usage(`${me.name} is running in ${own}: stop the priests on all machines first`)
  const next = `${own}.unfinished`
  try {
    // Fix the ownership first, so that the priest can still start if a check below fails.
    for (const path of [own, join(own, 'lock')]) giveTo(owner, path)
    refuseByDisk(own, beginning)
    const [unreached, old] = await Promise.all([
      askOthers(adoption, beginning, hasSeat),
      oldParliamentsAt(own, beginning, adoption),
    ])

    let aside: string | null = null
    if (!hasSeat || adoptedIn(own, me)?.parliament !== beginning.parliament) {
      fs.rmSync(next, { recursive: true, force: true })
      if (hasSeat) copyTree(join(restored, me.name), next)
      else disk.makeFolder(next)
      if (hasSeat) await recordIds('predecessors', disk, next, beginning.parliament, old.replaced)
      settle(next, owner)
      if (hasSeat && !hasWholeState(next))
        throw usage(`${join(restored, me.name)} is damaged, or mixed with an earlier copy: ${AGAIN}`)
      aside = replace(own, next, adoption)
    } else settle(own, owner)
    syncNames(dirname(own))

    const isHere = ({ host }: Founder) => host === me.host || isLoopback(host)
    const waiting = founders.filter((each) => each.name !== me.name && isHere(each)).map(({ name }) => name)
    useUp(restored, names, waiting)
    return {
      name: me.name,
      parliament: beginning.parliament,
      folder: own,
      hasSeat,
      aside,
      unreached,
      oldRunsAt: old.runsAt,
    }
  } finally {
    unlock()
    fs.rmSync(next, { recursive: true, force: true })
  }
}

/**
 * Returns the priest's folder and its owner, creating the folder if needed. Symlinks are followed, since the ledger may
 * belong on another disk.
 */
function ownFolder(dir: string, name: string) {
  const path = join(fs.realpathSync(dir), name)
  const own = endOfLinks(path)
  const [aside] = foldersAside(own)
  // A dangling symlink suggests an unmounted disk. The exception is an interrupted `adopt`, which has renamed the
  // link's target to `aside`.
  if (own !== path && !fs.existsSync(own) && aside === undefined)
    throw usage(`${path} is a link to ${own}, which does not exist: mount its disk, or make that folder`)
  disk.makeFolder(own)
  // Find the user that the priest runs as. An empty folder may belong to root only because we have just created it, so
  // also look at the old folder and the parents.
  const owners = (isBare(own) ? [own, aside ?? dirname(own), dir] : []).map((each) => fs.statSync(each))
  return { own: fs.realpathSync(own), owner: owners.find(({ uid }) => uid !== 0) ?? fs.statSync(own) }
}

/** Returns the folders that earlier calls of `adopt` have moved aside, the latest first. */
const foldersAside = (own: string): string[] =>
  namesIn(dirname(own))
    .filter((each) => each.startsWith(`${basename(own)}.old-`) && each.endsWith('Z'))
    .map((each) => join(dirname(own), each))
    .sort()
    .reverse()

/** Resolves symlinks, even if the final target does not exist. */
function endOfLinks(path: string): string {
  // This throws for a symlink cycle.
  if (fs.statSync(path, { throwIfNoEntry: false })) return fs.realpathSync(path)
  if (!fs.lstatSync(path, { throwIfNoEntry: false })) return path
  return endOfLinks(resolve(fs.realpathSync(dirname(path)), fs.readlinkSync(path)))
}

const isBare = (folder: string): boolean =>
  fs.existsSync(folder) && fs.readdirSync(folder).every((name) => name === 'lock')

/** Renames `next` to `own`. @returns the path that the old folder was moved to, or null if it was empty */
function replace(own: string, next: string, { dir, me }: Adoption): string | null {
  const aside = isBare(own) ? null : `${own}.old-${new Date().toISOString().replace(/[-:]/g, '')}`
  try {
    if (aside === null) fs.rmSync(join(own, 'lock'))
    else fs.renameSync(own, aside)
    fs.renameSync(next, own)
  } catch (error) {
    if (asErrno(error).code !== 'EBUSY') throw error
    throw usage(
      `${own} is a mount point, which cannot be moved aside: move its files into a subfolder ${me.name} of the same owner, and mount it at ${dir} instead, for both "adopt" and "serve"`,
    )
  }
  return aside
}

function readCopy({ restored, dir, me, founders }: Adoption) {
  const island = readIsland(restored)
  const names = island?.priests.map(({ name }) => name) ?? []
  const hasSeat = names.includes(me.name)
  if (names.length > 0 && !hasSeat && !founders.some(({ name }) => names.includes(name)))
    throw usage(
      `${restored} was written for ${names.join(', ')}, but the charter names ${founders.map(({ name }) => name).join(', ')}: run "restore" or "refound" again into an empty folder, with this --charter`,
    )
  const folders = names.map((name) => join(restored, name)).filter((folder) => fs.existsSync(folder))
  const folder = hasSeat ? join(restored, me.name) : folders[0]
  if (folder === undefined || !folders.includes(folder)) {
    const own = join(dir, me.name)
    const adopted = adoptedIn(own, me)
    const parliament = island?.parliament
    // The restored folder is missing, but this priest already has it: an earlier `adopt` was killed while deleting the
    // copy. Let it finish. A learner's folder is empty, so use the lowest decree that a restore can have.
    if (parliament != null && (hasSeat ? adopted?.parliament === parliament : isBare(own)))
      return { beginning: adopted ?? { parliament, decree: RESTORED_FROM }, names, hasSeat }
    const advice =
      adopted === null
        ? LOST_DISK
        : `${own} already has the restored ledger of parliament ${adopted.parliament}: if that is the one which you have just restored, this machine is ready`
    throw usage(
      `${restored} has no restored folder for ${me.name}: name a copy of the whole --dir of "restore" or "refound", which "adopt" has not used up yet. ${advice}`,
    )
  }
  const beginning = unusedIn(folder)
  if (beginning === null || beginning.parliament !== island?.parliament || beginning.name !== basename(folder))
    throw usage(`${folder} is not as "restore" wrote it, since it has run, or was damaged or renamed: ${AGAIN}`)
  // Check for write access now: a copy that cannot be deleted afterwards must not be used at all.
  for (const path of [restored, ...folders]) fs.accessSync(path, fs.constants.W_OK)
  return { beginning, names, hasSeat }
}

/**
 * A ledger counts how often it was opened. `restore` opens it twice, so a higher count means that a priest has been
 * started with it.
 */
const STARTS_OF_RESTORE = 2

/** Null unless the folder has a restored ledger with which no priest was ever started. */
function unusedIn(folder: string): (Beginning & { readonly name: string }) | null {
  const reading = readLedger(disk, folder)
  if (reading?.me == null || reading.start !== STARTS_OF_RESTORE || reading.findings.length > 0) return null
  const { name, birth } = reading.me
  const { founding, passedTo: decree } = reading.durableState
  if (decree < RESTORED_FROM || !founding?.roll.some((seat) => seat.birth === birth)) return null
  return { name, parliament: founding.parliament, decree }
}

const hasWholeState = (folder: string): boolean =>
  unusedIn(folder) !== null &&
  namesIn(join(folder, 'snapshots')).filter((name) => /^\d+\.snapshot$/.test(name)).length === 1 &&
  checkSnapshots(disk, folder, readLedger(disk, folder)?.me ?? null)?.intact.length === 1

/** Returns null unless `own` holds this priest's complete restored ledger, never started. */
function adoptedIn(own: string, me: Founder): Beginning | null {
  const beginning = unusedIn(own)
  return beginning?.name === me.name && hasWholeState(own) ? beginning : null
}

/**
 * Throws if the priest's folder, or one moved aside, shows that the restored parliament has already run or the copy is
 * outdated.
 */
function refuseByDisk(own: string, { parliament, decree }: Beginning): void {
  const aside = namesIn(dirname(own)).filter((name) => name.startsWith(`${basename(own)}.`))
  const used = [own, ...aside.map((name) => join(dirname(own), name))]
    .filter((folder) => !folder.endsWith('.unfinished'))
    .find((folder) => parliamentIn(disk, folder) === parliament && unusedIn(folder) === null)
  if (used !== undefined)
    throw usage(
      `parliament ${parliament} has already run in ${used}, and this copy lacks its later votes: delete the copy. To go back to the backup, ${AGAIN}`,
    )
  const last = lastDecreeIn(own)
  if (last > decree)
    throw usage(
      `the ledger in ${own} has higher decree numbers than this copy, so versions and fencing tokens would go back: ${AGAIN}. If the copy is a fresh one, correct the clock first, or give that restore --above ${safelyAbove(last)}`,
    )
}

/**
 * Returns the parliaments that the restored one replaces, whose priests stop if they meet it: the one whose state it
 * has, and those that have run on this machine. The last of these may be in a folder that was moved aside, if an
 * earlier `adopt` was cut off or is being redone.
 *
 * A parliament that still has a president is not replaced, since this machine is then used for a rehearsal, or is a
 * clone.
 */
async function oldParliamentsAt(own: string, beginning: Beginning, { restored, me, access, answerMs }: Adoption) {
  const folders = [own, ...foldersAside(own)]
  const lastRun = folders.findIndex((folder) => parliamentIn(disk, folder) !== null && unusedIn(folder) === null)
  const here = folders.slice(0, Math.max(0, lastRun) + 1).flatMap((folder) => oldParliamentIn(folder) ?? [])
  const origin = readIsland(restored)?.origin
  const recorded = predecessorsIn(disk, join(restored, me.name), beginning.parliament)
  const old = [...here, { ids: [origin?.parliament ?? [], recorded].flat(), urls: origin?.addresses ?? [] }].filter(
    ({ ids }) => ids[0] !== beginning.parliament,
  )
  const ids = joinedIds(...old.map(({ ids }) => ids))
  const answers = await Promise.all(
    [...new Set(old.flatMap(({ urls }) => urls))].map(async (url) => {
      const answer = await askPatiently(url, access, answerMs)
      return { url, presided: statusIn(answer)?.president == null ? null : answer.welcome?.parliament }
    }),
  )
  return {
    replaced: ids.filter((id) => !answers.some(({ presided }) => presided === id)),
    runsAt: answers.find(({ presided }) => ids.some((id) => id === presided))?.url ?? null,
  }
}

/** Returns the parliament in `folder`, followed by its predecessors, and the addresses of its priests. */
function oldParliamentIn(folder: string) {
  const { founding, addresses } = readLedger(disk, folder)?.durableState ?? {}
  const parliament = founding?.parliament ?? parliamentIn(disk, folder)
  if (parliament === null) return null
  const urls = [...(addresses?.values() ?? [])].map(({ peer }) => peer)
  return { ids: [parliament, ...predecessorsIn(disk, folder, parliament)], urls }
}

/**
 * Throws if old priests still run, or if the restored parliament has already made progress, since this priest may have
 * voted in it.
 * @returns the priests that may be frozen or cut off
 */
async function askOthers({ me, founders, access, answerMs }: Adoption, beginning: Beginning, hasSeat: boolean) {
  const answers = await Promise.all(
    founders.map(async (founder) => ({ ...founder, ...(await askPatiently(founder.url, access, answerMs)) })),
  )
  for (const answer of answers) {
    const { name, url, welcome, isAbsent } = answer
    const error = answer.secretError ?? answer.handshakeError
    if (error !== undefined)
      throw usage(`something runs at ${url}, the address of ${name}, and cannot be asked (${error}): stop it first`)
    if (welcome === null && !isAbsent) continue
    const status = statusIn(answer)
    if (welcome?.parliament !== beginning.parliament || status?.roll === undefined || status.name === me.name)
      throw usage(`${name} still runs at ${url}: stop the priests on all machines first`)
    if (hasSeat && (status.president !== null || status.passed > beginning.decree))
      throw usage(
        `${name} shows that parliament ${beginning.parliament} has already run, so this copy may lack votes of ${me.name}: delete the copy. ${LOST_DISK}. Without a majority, use "parliament refound"`,
      )
  }
  // Only a refused connection shows that nothing runs there.
  return answers
    .filter(({ name, welcome, failure }) => name !== me.name && welcome === null && failure?.kind !== 'refused')
    .map(({ name }) => name)
}

/**
 * Copies a folder, following symlinks. Node's `cpSync` can report a full disk as EIO, which would suggest a broken
 * disk.
 */
function copyTree(from: string, to: string): void {
  fs.mkdirSync(to, { mode: 0o700 })
  for (const name of fs.readdirSync(from)) {
    const stats = fs.statSync(join(from, name))
    if (stats.isDirectory()) copyTree(join(from, name), join(to, name))
    else if (stats.isFile()) fs.copyFileSync(join(from, name), join(to, name))
  }
}

function giveTo({ uid, gid }: fs.Stats, path: string): void {
  if (process.geteuid?.() === 0) fs.lchownSync(path, uid, gid)
}

/** Recursively makes `path` private to `owner`, and fsyncs it. */
function settle(path: string, owner: fs.Stats): void {
  const isFolder = fs.lstatSync(path).isDirectory()
  if (isFolder) for (const name of fs.readdirSync(path)) settle(join(path, name), owner)
  fs.chmodSync(path, isFolder ? 0o700 : 0o600)
  giveTo(owner, path)
  syncNames(path)
}

/**
 * Deletes the restored copy, including other machines' folders, so that nobody reuses one after a disk loss. A folder
 * that a priest has run in is kept.
 * @param waiting the other priests of this machine, which still need their folders
 */
function useUp(restored: string, names: readonly string[], waiting: readonly string[]): void {
  const folders = names.filter((name) => !waiting.includes(name)).map((name) => join(restored, name))
  const removeRests = () => {
    for (const name of names) fs.rmSync(join(restored, `${name}.used-up`), { recursive: true, force: true })
  }
  removeRests()
  // Rename before deleting: under its own name, a half-deleted folder would look like one that a priest has run in.
  for (const folder of folders) if (unusedIn(folder) !== null) fs.renameSync(folder, `${folder}.used-up`)
  syncNames(restored)
  removeRests()
  // Leave the folder empty for the next `restore`. Delete island.json last, since a retry of `adopt` needs it.
  const rests = ['god.lock', ISLAND_SECRET]
  if (namesIn(restored).every((name) => [...rests, 'island.json', IGNORE_FILE].includes(name)))
    for (const name of rests) fs.rmSync(join(restored, name), { force: true })
  if (!names.some((name) => fs.existsSync(join(restored, name)))) fs.rmSync(join(restored, 'island.json'))
  syncNames(restored)
}
