import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { Citizen, type CitizenOptions } from '@paxon/citizen'
import { AuthenticatedNetwork, isOfTls, platformMac, systemClock, WebSocketNetwork } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import { commandLine, ParliamentError } from '@paxon/wire'
import { secretFrom } from '../input/secret-file.ts'
import { list, orNull, type Resolved, type Setting, type Settings, type Values, value } from '../input/settings.ts'
import { path, urls } from '../input/value-parsers.ts'
import { attendanceAfter, mayLackMajority } from '../output/attendance.ts'
import { printNote } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom, warningsOnStderr } from '../reloading/certificates.ts'
import { followSecret } from '../reloading/client-secret.ts'
import { runningCommand } from '../running-command.ts'
import { type Times, timesOf } from '../scaled-timeouts.ts'
import { onSignals } from '../signals.ts'
import { charter } from './charter.ts'
import { ISLAND } from './island-secret.ts'
import { deadline, roundTrip, secretFile } from './shared-flags.ts'
import { tlsCa } from './tls.ts'
import { parliamentUrl } from './url.ts'

// Where a command finds the priests, and how it talks to them as a citizen.

const FIRST_PORT = 4_701
const PORTS = 9

/** `--dir` of commands that need a local data folder. */
export const islandDir = value('the folder of the island', path, {
  env: 'PARLIAMENT_DIR',
  defaultText: ISLAND,
  default: ISLAND,
})

/** `--dir` of commands for which a local data folder is optional. */
export const dir: Setting<string | null> = {
  ...orNull('the folder of the island', path, `${ISLAND}, if it exists`, 'PARLIAMENT_DIR'),
  // The flag wins over addresses from a variable or a config file, which may be those of another parliament.
  supply: async (_, { origins }) =>
    origins.dir === '--dir' && ['at', 'url', 'charter'].every((name) => origins[name] !== `--${name}`)
      ? { at: null }
      : {},
}

export const at: Setting<readonly string[] | null> = list<readonly string[] | null>(
  'the address of a priest, ws://host:port; repeatable',
  urls,
  {
    env: 'PARLIAMENT_AT',
    defaultText: `those of --url, --charter or --dir, else ws://127.0.0.1:${FIRST_PORT}-${FIRST_PORT + PORTS - 1}`,
    default: null,
  },
)

/** Addresses of priests, and what is known about them without asking. */
export interface PriestAddresses {
  readonly urls: readonly string[]
  /** The name of the priest at a URL, from `island.json`. */
  readonly names: ReadonlyMap<string, Name>
  /** Whether these are just this machine's default ports, because the user named no priest. */
  readonly guessed: boolean
  /** The data folder that the addresses were read from, or null. */
  readonly folder: string | null
  /** The id of the folder's parliament, to detect another one on its ports. Null if unknown or not founded yet. */
  readonly parliament: string | null
}

export const noPriestFound = (): ParliamentError =>
  new ParliamentError(
    'UNREACHABLE',
    'no priest answers at the default ports: give --charter if you have one, start a parliament with "parliament up", or name a priest with --at',
  )

/**
 * Warns that the default ports were used. The parliament there may be another user's, for example if our own `up`
 * failed because the port was taken.
 */
export function sayGuessed(): void {
  process.stderr.write(
    `parliament: there is no parliament in ${ISLAND}, so this asks the one at the default ports of this machine ` +
      `(${FIRST_PORT} to ${FIRST_PORT + PORTS - 1}): name one with --charter, --at, --dir or PARLIAMENT_AT\n`,
  )
}

export const otherIslandFound = (folder: string): ParliamentError =>
  new ParliamentError(
    'WRONG_PARLIAMENT',
    `no priest of the island in ${folder} answers, and another island uses its ports: name that one with --dir or --at, or start this one at free ports, "${commandLine('up', [], { dir: folder, port: 0 })}"`,
  )

/**
 * Takes the addresses from `--at` or PARLIAMENT_AT, else from the island in `--dir` or ./island, else the default ports
 * of this machine.
 * @throws ParliamentError USAGE where the user named a folder without an island
 */
export async function priestAddresses(values: {
  readonly at: readonly string[] | null
  readonly dir: string | null
}): Promise<PriestAddresses> {
  const unknown = { names: new Map(), folder: null, parliament: null }
  if (values.at !== null) return { ...unknown, urls: values.at, guessed: false }
  const folder = values.dir ?? ISLAND
  // Import `@paxon/god` only if there may be a local cluster: it costs a tenth of a command's startup time.
  const mayBeIsland = values.dir !== null || existsSync(join(folder, 'island.json'))
  const island = mayBeIsland ? (await import('@paxon/god')).readIsland(folder) : null
  if (island === null) {
    if (values.dir !== null)
      throw new ParliamentError(
        'USAGE',
        `there is no parliament in ${folder}: name the folder that it was started in with --dir, or the address of a priest with --at`,
      )
    const defaults = Array.from({ length: PORTS }, (_, index) => `ws://127.0.0.1:${FIRST_PORT + index}`)
    return { ...unknown, urls: defaults, guessed: true }
  }
  const names = new Map(island.priests.flatMap(({ url, name }) => (url === null ? [] : [[url, name] as const])))
  if (names.size === 0)
    throw new ParliamentError(
      'USAGE',
      `the priests in ${folder} have no address yet: start them with ${commandLine('up', [], { dir: folder })}`,
    )
  return { urls: [...names.keys()], names, guessed: false, folder, parliament: island.parliament }
}

/** The flags of every command that acts as a citizen. */
export const citizenSettings = {
  url: parliamentUrl,
  charter,
  at,
  dir,
  'secret-file': secretFile,
  'tls-ca': tlsCa,
  deadline,
  'round-trip': roundTrip,
} satisfies Settings

/** Settings for commands that wait for a snapshot, which may take much longer than an ordinary call. */
export const savingSettings = {
  ...citizenSettings,
  deadline: { ...deadline, describe: 'how long to try each step', defaultText: '10s, and 10m for saving the state' },
} satisfies Settings

/**
 * Returns the deadline for saving a snapshot. Only the flag sets it, since a config file's deadline is meant for
 * ordinary calls.
 */
export const savingDeadlineOf = ({ values, origins }: Resolved<typeof savingSettings>): number | undefined =>
  origins.deadline === '--deadline' ? values.deadline : undefined

/**
 * Connects as a citizen and calls `act`. SIGINT and SIGTERM abort the call; its error then says whether a decree may
 * have passed.
 * @param values `knowsSecret` gives the citizen the secret itself, as account calls require; it is then not reloaded
 * @param act if long-running, it calls `onServed` after its first result, to suppress the "still waiting" note
 */
export async function asCitizen<T>(
  values: Values<typeof citizenSettings> & { readonly quiet?: boolean; readonly knowsSecret?: boolean },
  act: (citizen: Citizen, signal: AbortSignal, onServed: () => void) => Promise<T>,
): Promise<T> {
  const { urls, guessed, folder, parliament } = await priestAddresses(values)
  const tlsFiles = await tlsFilesFrom(values)
  const { secret = null } = secretFrom(values['secret-file'], values.url)
  // Authenticate in the network layer instead of the citizen, so that the secret can be replaced while the command
  // runs.
  const network = new AuthenticatedNetwork(new WebSocketNetwork(), {
    secret,
    clock: systemClock,
    randomHex,
    mac: platformMac,
  })
  const options = {
    ...(values.knowsSecret ? { secret: secret ?? undefined } : { network }),
    name: runningCommand.name,
    ...(parliament === null ? {} : { parliament }),
    tls: tlsFiles.tls,
    at: urls,
    // Try the addresses in order: the default ports may belong to several parliaments, and each command must find the
    // same one.
    spread: false,
    deadlineMs: values.deadline,
    roundTripMs: values['round-trip'],
  }
  const citizen = new Citizen(options)
  const stopRereading = tlsFiles.follow(warningsOnStderr, (tls) => citizen.setTls(tls))
  const stopRereadingSecret = await followSecret(values['secret-file'], secret, (next) =>
    network.keyring?.replace(next, []),
  )
  const noMoreWaiting = explainWaiting(options, timesOf(values), guessed ? 'the default ports' : urls.join(', '))
  const interrupt = new AbortController()
  const ignoreSignals = onSignals(() => interrupt.abort(), ['SIGINT', 'SIGTERM'])
  try {
    const result = await act(citizen, interrupt.signal, noMoreWaiting)
    if (guessed && values.quiet !== true) sayGuessed()
    return result
  } catch (error) {
    if (!(error instanceof ParliamentError)) throw error
    if (guessed && error.outcome === 'none' && error.code === 'UNREACHABLE' && !isOfTls(error)) throw noPriestFound()
    if (guessed) sayGuessed()
    noMoreWaiting()
    // Ask how many priests are present, for the error message. JSON output omits that, so skip the wait there.
    if (mayLackMajority(error) && !runningCommand.json)
      runningCommand.attendance = await attendanceAfter(error, citizen, interrupt.signal)
    if (error.outcome !== 'none') throw error
    if (folder !== null && error.code === 'WRONG_PARLIAMENT') throw otherIslandFound(folder)
    throw error
  } finally {
    noMoreWaiting()
    stopRereading()
    stopRereadingSecret()
    citizen.close()
    ignoreSignals()
  }
}

const randomHex = (bytes: number): string => randomBytes(bytes).toString('hex')

/**
 * Explains on a terminal why there is no result yet, if no priest answers or there is no president. Scripts get only
 * the final error.
 * @param where describes the addresses in the message
 * @returns a function to call once there is a result
 */
function explainWaiting(options: CitizenOptions & { readonly deadlineMs: number }, times: Times, where: string) {
  if (!process.stderr.isTTY) return () => {}
  const ended = new AbortController()
  const timer = setTimeout(async () => {
    // Ask with a separate client. A client that only watches would be left with an open connection that it does not
    // need.
    const asking = new Citizen({ ...options, deadlineMs: times.signOfLifeMs })
    const why = await asking.status({ signal: ended.signal }).then(
      ({ name, president }) => (president === null ? `${name} answers, but hears no president yet` : null),
      () => `no priest answers yet at ${where}`,
    )
    asking.close()
    if (why !== null && !ended.signal.aborted)
      printNote(`${why}, trying again (--deadline ${options.deadlineMs / 1_000} s)`)
  }, times.wonderMs)
  return () => {
    clearTimeout(timer)
    ended.abort()
  }
}
