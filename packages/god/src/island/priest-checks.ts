/**
 * Checks that the priests of an island belong together before god starts them or lets them in: one parliament, one
 * secret, and no second copy of them elsewhere.
 */
import { join } from 'node:path'
import { type Disk, parliamentIn } from '@paxon/ledger'
import type { Name } from '@paxon/synod'
import { type GodHello, ParliamentError } from '@paxon/wire'
import { type Access, askPatiently, askPriest } from '../ask-priest.ts'
import { hasPriest, pidOfPriest } from './folders.ts'
import type { IslandRecord } from './island-file.ts'

/** Timeout for checking a running priest's secret. If the priest does not answer, god supervises it anyway. */
const leftMs = () => 1_000
/**
 * How long a busy local priest may take to identify itself. After that, its port is assumed to be another program's.
 */
const COPY_ANSWER_MS = 5_000

/**
 * Checks that all ledgers of an island, and its `island.json`, belong to one parliament. Otherwise god would join the
 * parliament of whichever priest connects first.
 * @returns the parliament's id; null where no ledger has one
 * @throws ParliamentError USAGE, naming which ledger belongs to which parliament
 */
export function requireOneParliament(disk: Disk, dir: string, { parliament, priests }: IslandRecord): string | null {
  const holders = new Map<string, string[]>()
  const note = (held: string | null, file: string) => {
    if (held !== null) holders.getOrInsert(held, []).push(file)
  }
  for (const { name } of priests) note(parliamentIn(disk, join(dir, name)), name)
  const [first = null] = holders.keys()
  if (first === null) return null
  note(parliament, 'island.json')
  if (holders.size === 1) return first
  const whose = [...holders].map(([held, files]) => `${held} in ${files.join(', ')}`).join('; ')
  throw new ParliamentError(
    'USAGE',
    `${dir} has files of ${holders.size} parliaments (${whose}): put back what belongs there, or move away what does not; a priest whose folder is gone learns from the others`,
  )
}

/** Reports whether no parliament was ever founded in `dir`. A founding needs every priest, not just a majority. */
export const isUnfounded = (disk: Disk, dir: string, { parliament, priests }: IslandRecord): boolean =>
  parliament === null && priests.every(({ name }) => parliamentIn(disk, join(dir, name)) === null)

/** Priests that are about to be started. */
export interface Starting {
  readonly dir: string
  /** The parliament that their ledgers belong to. */
  readonly parliament: string
  /** The priests' previous addresses, which their ledgers record for reaching peers. */
  readonly urls: readonly string[]
  /** Whether a priest is running in its folder under `dir`. */
  readonly isRunningHere: (name: Name) => boolean
}

/**
 * Checks that the same priests are not running from another folder, as when `dir` is a copy. Two processes with one
 * identity would each cast votes unknown to the other, and eventually no ledger could be trusted.
 * @throws ParliamentError USAGE, naming the addresses of the others
 */
export async function requireNoCopyRunning({ dir, urls, ...ours }: Starting, access: Access): Promise<void> {
  const found = await Promise.all(urls.map((url) => runsElsewhere(url, ours, access)))
  const theirs = urls.filter((_, index) => found[index])
  if (theirs.length === 0) return
  throw new ParliamentError(
    'USAGE',
    `priests of this parliament are running at ${theirs.join(', ')} from another folder (is ${dir} a copy of it?): end them first`,
  )
}

async function runsElsewhere(
  url: string,
  { parliament, isRunningHere }: Pick<Starting, 'parliament' | 'isRunningHere'>,
  access: Access,
): Promise<boolean> {
  const { welcome } = await askPatiently(url, access, COPY_ANSWER_MS)
  return welcome !== null && welcome.parliament === parliament && !isRunningHere(welcome.name)
}

/**
 * Checks that a running priest has god's secret. Otherwise they would wait for each other forever.
 * @throws ParliamentError USAGE when the secrets differ, or only one side has one
 */
export async function requireSameSecret(name: Name, url: string, access: Access): Promise<void> {
  const { secretError } = await askPriest(url, access, { leftMs })
  if (secretError === null) return
  throw new ParliamentError(
    'USAGE',
    `${name} is running and does not know this secret (${secretError}): give the --secret-file that it was started with, or end it first`,
  )
}

/**
 * Returns a reason to reject a connecting priest that belongs to another parliament, or else null.
 * @param parliament the id in the island's ledgers; null while they have none
 */
export function parliamentObjection({ name, founding }: GodHello, parliament: string | null): string | null {
  if (parliament === null || founding === null || founding.parliament === parliament) return null
  return `${name} belongs to parliament ${founding.parliament}, and this is the god of ${parliament}`
}

/**
 * Returns a reason to reject a connecting priest that is not running in `dir`, or else null. A priest from another
 * folder may connect because its own god once had this port. Comparing parliament ids is not enough, since one folder
 * may be a copy of the other.
 */
export function folderObjection({ name, pid }: GodHello, disk: Disk, dir: string): string | null {
  const folder = join(dir, name)
  try {
    if (hasPriest(disk, folder) && [null, pid].includes(pidOfPriest(folder))) return null
  } catch (error) {
    return String(error)
  }
  return `${name}, process ${pid}, does not run over ${folder}`
}
