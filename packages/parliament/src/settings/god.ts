import { hasGod, nodeRandomHex, readIsland } from '@paxon/god'
import { NodeDisk } from '@paxon/ledger'
import { systemClock, thisProgram, WebSocketNetwork } from '@paxon/messenger'
import { cleanText, commandLine, ParliamentError, RELEASE } from '@paxon/wire'
import { list, type Resolved, type Settings, value } from '../input/settings.ts'
import { urls } from '../input/value-parsers.ts'
import { runningCommand } from '../running-command.ts'
import { charter } from './charter.ts'
import { islandDir } from './priests.ts'
import { countdown, deadline, roundTrip, secretFile } from './shared-flags.ts'
import { tlsCa } from './tls.ts'
import { parliamentUrl } from './url.ts'

/** Returns the real network, clock and randomness for a command to god. */
export const commandEnvironment = () => ({
  network: new WebSocketNetwork(),
  clock: systemClock,
  randomHex: nodeRandomHex,
})

/** Returns the real surroundings of an island. */
export const islandEnvironment = () => ({ ...commandEnvironment(), disk: new NodeDisk(), chance: Math.random })

/** Returns the real surroundings of a command that asks priests, with its name for them. */
export const godEnvironment = () => ({
  ...islandEnvironment(),
  client: { ...thisProgram(), name: runningCommand.name, release: RELEASE },
})

/** The flags of every command that is sent to god. */
export const godSettings = {
  url: parliamentUrl,
  charter,
  dir: islandDir,
  god: list<readonly string[] | null>('the address of god, instead of a folder; repeatable', urls, {
    env: 'PARLIAMENT_GOD',
    default: null,
  }),
  'secret-file': secretFile,
  'tls-ca': tlsCa,
  deadline,
  'round-trip': roundTrip,
} satisfies Settings

/**
 * Returns the god addresses that the user gave, or null to use the god of the data folder. An explicit `--dir` wins
 * over PARLIAMENT_GOD.
 */
export const givenGods = ({ values, origins }: Resolved<typeof godSettings>): readonly string[] | null =>
  origins.dir === '--dir' && origins.god !== '--god' && values.charter === null && values.url === null
    ? null
    : values.god

/** `reachMs` is the part of `deadlineMs` in which god must be reached. */
type Deadlines = { readonly deadlineMs: number; readonly reachMs: number }

/**
 * Tries the addresses in turn until a god is reached. Its answer is final, even if it is an error.
 * @throws ParliamentError UNREACHABLE if none is reached
 */
export async function tryEachGod(
  gods: readonly string[],
  deadlineMs: number,
  send: (god: string, deadlines: Deadlines) => Promise<void>,
): Promise<void> {
  const leftMs = countdown(deadlineMs)
  let unreached: unknown
  for (const [index, god] of gods.entries()) {
    const left = leftMs()
    try {
      // Split the remaining time, so that a hung god leaves some for the others.
      return await send(god, { deadlineMs: left, reachMs: Math.ceil(left / (gods.length - index)) })
    } catch (error) {
      if (!(error instanceof ParliamentError && error.code === 'UNREACHABLE')) throw error
      unreached = error
    }
  }
  throw unreached
}

/**
 * Returns the address of a data folder's god. It first checks that this god is running, since another may have taken
 * its port.
 * @throws ParliamentError USAGE if the folder has no parliament; UNREACHABLE if its god is not running
 */
export function godOf(dir: string): string {
  const island = readIsland(dir)
  if (island === null)
    throw new ParliamentError(
      'USAGE',
      `there is no parliament in ${dir}: name the folder that it was started in with --dir, or the address of god with --god`,
    )
  if (!isGodGone(dir)) return island.god
  throw new ParliamentError(
    'UNREACHABLE',
    `god is not running in ${dir}: start it with "${commandLine('up', [], { dir })}", or name another with --god`,
  )
}

function isGodGone(dir: string): boolean {
  try {
    return !hasGod(godEnvironment().disk, dir)
  } catch {
    // The check needs write access to the folder. Without it, assume that god is running.
    return false
  }
}

export const chamberToken = value<string | null>(
  'whoever opens the page with #token=TOKEN may make priests absent; at least 16 letters and digits',
  tokenFrom,
  { env: 'PARLIAMENT_CHAMBER_TOKEN', defaultText: 'nobody may', default: null, isSecret: true },
)

function tokenFrom(given: string): string {
  const text = cleanText(given)
  if (!/^[A-Za-z0-9]{16,}$/.test(text))
    throw new RangeError('write at least 16 letters and digits, such as openssl rand -hex 16 prints')
  return text
}
