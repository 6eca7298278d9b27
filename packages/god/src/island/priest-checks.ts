/**
 * Checks that the priests of an island belong together before god starts them or lets them in: one parliament, one
 * secret, and no second copy of them elsewhere.
 */
import { join } from 'node:path'
import { type Disk, parliamentIn } from '@paxon/ledger'
import type { Name } from '@paxon/synod'
import { type GodHello, ParliamentError } from '@paxon/wire'
import { type Access, askPriest, type PriestAnswer } from '../ask-priest.js'
import { pause } from '../wait.js'
import { hasPriest, pidOfPriest } from './folders.js'
import type { IslandRecord } from './island-file.js'

/**
 * How long a running priest may take to accept a connection, and then to answer. One that hangs is not waited for any
 * longer.
 */
export const WELCOME_MS = 1_000
const leftMs = () => WELCOME_MS
/** How often a priest is asked that has not read its ledger yet, and so does not know its parliament. */
const ASK_AGAIN_MS = 20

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
  const { welcome } = await askForParliament(url, access)
  return welcome !== null && welcome.parliament === parliament && !isRunningHere(welcome.name)
}

/** A priest listens before it has opened its ledger. It is asked again until it knows its parliament. */
async function askForParliament(url: string, access: Access): Promise<PriestAnswer> {
  const { clock } = access
  const endMs = clock.now() + WELCOME_MS
  for (;;) {
    const answer = await askPriest(url, access, { leftMs })
    if (answer.welcome === null || answer.welcome.parliament !== null || clock.now() >= endMs) return answer
    await pause(clock, ASK_AGAIN_MS)
  }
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

/** A priest that runs. */
export interface RunningPriest {
  readonly name: Name
  /** Whether it has a vote, as far as is known. */
  readonly votes: boolean
  /** Whether it hears a president, which there is only while a majority runs. */
  readonly hearsPresident: boolean
}

/**
 * The priest of a parliament that listens at an address; null where none does.
 * @param known who was there last. A priest that was made absent does not say who it is
 * @throws ParliamentError USAGE when it has another secret, or cannot be asked because of TLS
 */
export async function priestAt(
  url: string,
  known: { readonly name: Name; readonly parliament: string },
  access: Access,
): Promise<RunningPriest | null> {
  const { welcome, isAbsent, secretError, tlsError } = await askForParliament(url, access)
  if (tlsError !== undefined)
    throw new ParliamentError(
      'USAGE',
      `something runs where a priest of this parliament was, and has to be asked or ended first: ${tlsError}`,
    )
  if (secretError !== null)
    throw new ParliamentError(
      'USAGE',
      `a priest is running where one of this parliament was, and does not know this secret (${secretError}): give the --secret-file of the parliament, or end that priest first`,
    )
  if (isAbsent) return { name: known.name, votes: true, hearsPresident: false }
  if (welcome?.parliament !== known.parliament) return null
  const { reply } = await askPriest(url, access, { leftMs, request: { type: 'status', id: 1 } })
  const status = reply?.type === 'status' ? reply.status : null
  return { name: welcome.name, votes: status?.role !== 'learner', hearsPresident: (status?.president ?? null) !== null }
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
