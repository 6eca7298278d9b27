import { hasGod, nodeRandomHex, readIsland } from '@paxon/god'
import { NodeDisk } from '@paxon/ledger'
import { systemClock, thisProgram, WebSocketNetwork } from '@paxon/messenger'
import { cleanText, commandLine, ParliamentError, RELEASE } from '@paxon/wire'
import { runningCommand } from '../running-command.js'
import { charter } from './charter.js'
import { islandDir } from './priests.js'
import { list, type Resolved, type Settings, value } from './settings.js'
import { countdown, deadline, roundTrip, secretFile } from './shared-flags.js'
import { tlsCa } from './tls.js'
import { parliamentUrl } from './url.js'
import { urls } from './value-parsers.js'

/** What god, and commands to god, need of this machine. */
export const godEnvironment = () => ({
  disk: new NodeDisk(),
  network: new WebSocketNetwork(),
  clock: systemClock,
  chance: Math.random,
  randomHex: nodeRandomHex,
  client: { ...thisProgram(), name: runningCommand.name, release: RELEASE },
})

/** The flags of every command that god carries out. */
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
 * The addresses of god that the user gave. An explicit `--dir` wins over PARLIAMENT_GOD.
 * @returns null: the god of the folder is meant
 */
export const givenGods = ({ values, origins }: Resolved<typeof godSettings>): readonly string[] | null =>
  origins.dir === '--dir' && origins.god !== '--god' && values.charter === null && values.url === null
    ? null
    : values.god

/** `reachMs` is the part of `deadlineMs` in which god must be reached. */
type Deadlines = { readonly deadlineMs: number; readonly reachMs: number }

/**
 * Tries one address after another, until a god is reached. Its answer counts, even if it is an error.
 * @throws ParliamentError UNREACHABLE where none is reached
 */
export async function tryGodsInTurn(
  gods: readonly string[],
  deadlineMs: number,
  send: (god: string, deadlines: Deadlines) => Promise<void>,
): Promise<void> {
  const leftMs = countdown(deadlineMs)
  let unreached: unknown
  for (const [index, god] of gods.entries()) {
    const left = leftMs()
    try {
      // A god that hangs must leave time for the others.
      return await send(god, { deadlineMs: left, reachMs: Math.ceil(left / (gods.length - index)) })
    } catch (error) {
      if (!(error instanceof ParliamentError && error.code === 'UNREACHABLE')) throw error
      unreached = error
    }
  }
  throw unreached
}

/**
 * The address of the god of a folder. Whether it lives is checked first, since the god of another island may use its
 * port by now.
 * @throws ParliamentError USAGE where there is no island; UNREACHABLE where its god does not live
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
    // Without write access to the folder this cannot be seen. God may live, so it is asked.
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
