/**
 * Checks that the priests of an island belong together before god starts them or lets them in: one parliament, one
 * secret, and no second copy of them elsewhere.
 */
import { join } from 'node:path'
import { type Disk, parliamentIn } from '@paxon/ledger'
import type { Name } from '@paxon/synod'
import { type GodHello, ParliamentError } from '@paxon/wire'
import { type Access, askPatiently, askPriest } from '../ask-priest.js'
import { hasPriest, pidOfPriest } from './folders.js'
import type { IslandRecord } from './island-file.js'

/** How long a priest of this island is asked for its secret. One that hangs is adopted all the same. */
const leftMs = () => 1_000
/**
 * How long a busy priest of this machine may take to say who it is. After that, its port counts as another program's.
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
    if (held !== null) holders.set(held, [...(holders.get(held) ?? []), file])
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

/** Whether no parliament was ever founded there: the founding then needs every priest, not a majority. */
export const isUnfounded = (disk: Disk, dir: string, { parliament, priests }: IslandRecord): boolean =>
  parliament === null && priests.every(({ name }) => parliamentIn(disk, join(dir, name)) === null)

/** Priests that are about to be started. */
export interface Starting {
  readonly dir: string
  /** The parliament that their ledgers belong to. */
  readonly parliament: string
  /** Where they listened when they last ran; their ledgers tell their peers to look there. */
  readonly urls: readonly string[]
  /** Whether a priest runs over its folder in `dir`. */
  readonly isRunningHere: (name: Name) => boolean
}

/**
 * Checks that the same priests do not run from another folder, as when `dir` is a copy of it. Two processes with one
 * identity, each with votes that the other does not know, would break the parliament: in the end no ledger could be
 * trusted.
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
 * Checks that a running priest has the secret that god has. Otherwise both would wait for each other without end.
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
 * Why a priest that connects is not one of this island, judged by its parliament.
 * @param parliament that of the island's ledgers; null while they have none
 * @returns null when it may be one
 */
export function parliamentObjection({ name, founding }: GodHello, parliament: string | null): string | null {
  if (parliament === null || founding === null || founding.parliament === parliament) return null
  return `${name} belongs to parliament ${founding.parliament}, and this is the god of ${parliament}`
}

/**
 * Why a priest that connects is not one of those that run over the folders of `dir`. A priest that lost its god
 * reconnects to whoever has that god's port now. It may even belong to the same parliament, if one folder is a copy of
 * the other.
 * @returns null when it is one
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
