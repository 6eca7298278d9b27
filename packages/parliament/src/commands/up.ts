import { join, resolve } from 'node:path'
import { Citizen, type CitizenOptions } from '@paxon/citizen'
import { ISLAND_NAMES, ISLAND_PORT, ISLAND_SIZE, Island } from '@paxon/god'
import { commandLine, definedOf, type ErrorCode, isOutage, ParliamentError } from '@paxon/wire'
import type { Logger } from 'pino'
import { command } from '../define-command.ts'
import { afterEnding, noteEnding, type Step } from '../ending-note.ts'
import { flag, orNull, type Settings, type Values } from '../input/settings.ts'
import { wholeNumber } from '../input/value-parsers.ts'
import { followEvent, LOG_FILE, POLL_MS } from '../output/log-reader.ts'
import { openStderrLog, stderrLogFormat } from '../output/logger.ts'
import { EXIT, outliveReaders, print } from '../output/print-and-exit-codes.ts'
import { programPath } from '../programs.ts'
import { readSecrets } from '../reloading/secrets.ts'
import { runningCommand } from '../running-command.ts'
import { chamberSite, NO_SITE } from '../settings/chamber-site.ts'
import { exposureFrom, exposureSettings } from '../settings/exposure.ts'
import { islandEnvironment } from '../settings/god.ts'
import { ISLAND } from '../settings/island-secret.ts'
import { checkLaw } from '../settings/law-module.ts'
import { flagsToPassOn, passedOnSettings } from '../settings/priest-settings.ts'
import { islandDir } from '../settings/priests.ts'
import { onSignals } from '../signals.ts'

// Take these two out, so that the help of `up` can list them further down.
const { 'round-trip': roundTrip, 'log-level': logLevel, ...passedOn } = passedOnSettings

const settings = {
  priests: orNull('how many priests', wholeNumber(1, ISLAND_NAMES.length), `those of the island, else ${ISLAND_SIZE}`),
  dir: islandDir,
  port: orNull(
    "god's port, and the priests have the next ones; 0 stands for free ones",
    wholeNumber(0, 65_535),
    `that of the island, else ${ISLAND_PORT}`,
  ),
  ...exposureSettings,
  ...passedOn,
  'round-trip': roundTrip,
  'no-restart': flag('do not restart priests that have ended'),
  'log-level': logLevel,
  'log-format': stderrLogFormat,
} satisfies Settings

export const up = command({
  usage: 'up',
  describe: 'start a parliament on this machine, a new one or that of the folder; Ctrl-C ends it',
  settings,
  examples: [
    ['up', 'three priests in ./island, at ports 4701 to 4703'],
    ['up --priests 5 --dir /var/lib/island', 'five, somewhere else'],
    ['up --port 0 --json', 'at free ports, which are printed as JSON'],
    ['up --messagebook', 'with priests that record every message for audits'],
    ['up --listen 0.0.0.0 --advertise paxon --insecure', 'as a service of a compose file, at ws://paxon:4701'],
  ],
  run: async ({ values, json }) => {
    const exposure = exposureFrom(values)
    const secrets = await readSecrets(values)
    outliveReaders()
    const log = await openStderrLog(values)
    const tries = values.law === null ? TRIES.store : TRIES[(await checkLaw(values.law, log)) ? 'defined' : 'bytes']
    await afterEnding(values.dir)
    const site = chamberSite()
    if (site === undefined) log.warn(NO_SITE)
    const island = new PausingIsland({
      ...islandEnvironment(),
      secret: secrets?.value.secrets.secret,
      acceptSecrets: secrets?.value.secrets.acceptSecrets,
      dir: values.dir,
      ...exposure,
      port: values.port,
      restarts: !values['no-restart'],
      roundTripMs: values['round-trip'],
      site,
      launch: { program: programPath('parliament'), flags: flagsToPassOn(values) },
      logger: log,
    })
    const leave = () => island.leave().catch((error: unknown) => log.error(String(error)))
    const ignoreSignals = onSignals((count) => {
      if (count === 1) void leave()
      else island.kill()
    })
    // nodemon sends SIGUSR2 to request a restart, and may send it repeatedly.
    process.on('SIGUSR2', leave)
    if (values.law !== null) island.note = (step) => noteEnding(values.dir, step)
    let secret = secrets?.value.secrets.secret
    const stopReadingSecrets = secrets?.follow(log, (files) => {
      island.setSecrets({ secret: files.secrets.secret, acceptSecrets: files.secrets.acceptSecrets })
      secret = files.secrets.secret
    })
    const logFiles = () => island.record.priests.map(({ name }) => join(values.dir, name, LOG_FILE))
    const newPresidents = process.stderr.isTTY && !json ? followEvent('presides', logFiles) : null
    let telling: NodeJS.Timeout | undefined
    try {
      const ended = island.done.then(() => null)
      const founding = await Promise.race([island.raise(), ended])
      if (founding === null) return EXIT.DONE
      try {
        const options = { secret: secrets?.value.secrets.secret, roundTripMs: values['round-trip'] }
        if (await answered(island, options, ended, log)) {
          if (values.law !== null) island.pause = (signal) => pauseLaw(island, { ...options, secret }, signal, log)
          const { record, chamber, advertised } = island
          const ready = { event: 'ready', parliament: founding.parliament, god: record.god, priests: record.priests }
          print(
            json,
            { ...ready, ...definedOf({ chamber: chamber ?? undefined, advertised }) },
            readyText(island, ready.parliament, tries, values),
          )
          if (newPresidents !== null)
            telling = setInterval(() => {
              for (const { priest, ballot, msg } of newPresidents())
                log.info({ event: 'presides', priest, ballot }, String(msg))
            }, POLL_MS)
        }
      } catch (error) {
        // Stop the priests, which would otherwise keep running without their supervisor.
        await island.giveUp()
        await island.done
        throw error
      }
      await island.done
      return EXIT.DONE
    } finally {
      clearInterval(telling)
      island.note?.(null)
      ignoreSignals()
      process.off('SIGUSR2', leave)
      stopReadingSecrets?.()
    }
  },
})

/** A local cluster that pauses a custom law before shutting down, so that the next start may use an edited law. */
class PausingIsland extends Island {
  pause: ((signal: AbortSignal) => Promise<void>) | null = null
  note: ((step: Step | null) => void) | null = null
  private left: Promise<void> | undefined
  private readonly killed = new AbortController()

  override leave(): Promise<void> {
    this.left ??= this.pauseAndLeave()
    return this.left
  }

  private async pauseAndLeave(): Promise<void> {
    if (this.pause !== null) {
      this.note?.('pausing')
      await this.pause(this.killed.signal)
    }
    this.note?.('leaving')
    await super.leave()
  }

  override kill(): void {
    this.killed.abort()
    super.kill()
  }
}

/**
 * How long shutdown waits for the pause decree, which cannot pass without a majority, and for the snapshot after it.
 */
const PAUSE_MS = 2_000
const SNAPSHOT_MS = 25_000

async function pauseLaw(
  island: Island,
  options: Pick<CitizenOptions, 'secret' | 'roundTripMs'>,
  killed: AbortSignal,
  log: Logger,
): Promise<void> {
  const at = island.record.priests.flatMap(({ url }) => url ?? [])
  const citizen = new Citizen({ ...options, at, name: runningCommand.name, learn: false, deadlineMs: PAUSE_MS })
  const timer = setTimeout(() => citizen.close(), SNAPSHOT_MS)
  try {
    await Citizen.pauseLawBriefly(citizen, { signal: killed })
  } catch (error) {
    log.warn(
      { event: 'law not saved', why: String(error) },
      'could not save the state of the law: start once with this law before you edit it',
    )
  } finally {
    clearTimeout(timer)
    citizen.close()
  }
}

const WHAT_IT_LACKS =
  'If a majority has lost its ledgers for good, "parliament refound" founds another parliament from those that are left; "parliament status" says what each priest lacks.'

/**
 * Errors that come from the law itself. They prove that the parliament works, since a read reaches the law only once a
 * president has a majority.
 */
const ANSWERED: readonly ErrorCode[] = ['TOO_LARGE', 'REFUSED_BY_LAW']

/**
 * Waits until a linearizable read is answered, which proves that there is a president with a majority. The query does
 * not matter: the law may even reject it.
 * @returns null if the cluster shuts down first. @throws ParliamentError USAGE if too few priests are left for a
 * majority
 */
async function answered(
  island: Island,
  options: Pick<CitizenOptions, 'secret' | 'roundTripMs'>,
  ended: Promise<null>,
  log: Logger,
): Promise<true | null> {
  const at = island.record.priests.flatMap(({ url }) => url ?? [])
  const citizen = new Citizen({ ...options, at, name: runningCommand.name, learn: false })
  const inquiry = async (): Promise<true> => {
    for (let tries = 1; ; tries++) {
      try {
        await citizen.inquire(new Uint8Array(0))
        return true
      } catch (error) {
        if (!(error instanceof ParliamentError)) throw error
        if (ANSWERED.includes(error.code)) return true
        if (!isOutage(error.code)) throw error
        // Warn after the first failure: each try takes seconds, and none ever succeeds if a majority has lost its
        // ledgers.
        const advice = error.code === 'OVERLOADED' ? '' : ` ${WHAT_IT_LACKS}`
        if (tries === 1) log.warn({ event: 'no answer yet' }, `${error.message}${advice}`)
      }
    }
  }
  try {
    return await Promise.race([inquiry(), ended, island.withoutMajority.then((why) => Promise.reject(why))])
  } finally {
    citizen.close()
  }
}

/** Example write and read commands to suggest, for each kind of law. */
const TRIES = {
  store: ['put colour blue', 'get colour'],
  defined: ['call COMMAND ARGUMENTS', 'ask QUESTION ARGUMENTS'],
  bytes: ['decree propose DECREE', 'inquire --raw QUESTION'],
}

function readyText(
  { record: { god, priests }, chamber, advertised }: Island,
  parliament: string,
  tries: readonly string[],
  { dir, 'secret-file': secret }: Values<typeof settings>,
): string {
  const width = Math.max(...priests.map(({ name }) => name.length))
  const hasDefaultPorts = priests.some(({ url }) => url === `ws://127.0.0.1:${ISLAND_PORT + 1}`)
  // Without --at a command looks into ./island first, so the default ports alone might lead it to another parliament.
  const isFound = hasDefaultPorts && resolve(dir) === resolve(ISLAND)
  const reach = { at: isFound ? null : (priests[0]?.url ?? null), 'secret-file': secret }
  return [
    `Parliament ${parliament} is ready.`,
    ...priests.map(({ name, url }) => `  ${name.padEnd(width)}  ${url}  ledger and log in ${join(dir, name)}`),
    `  ${'god'.padEnd(width)}  ${god}`,
    ...(advertised === undefined
      ? []
      : [
          `Other containers and machines reach it at ${advertised}`,
          'The link and the commands below work only where "up" runs, such as inside its container.',
        ]),
    ...(chamber === null ? [] : [`See it at work: ${chamber}`]),
    'Try, in another terminal, in this folder:',
    ...[...tries, 'status'].map((words) => `  npx --no-install ${commandLine(words, [], reach)}`),
    `Follow the priests' logs with: npx --no-install ${commandLine('logs -f', [], { dir: resolve(dir) === resolve(ISLAND) ? null : dir })}`,
    'Ctrl-C ends it; the ledgers stay.',
  ].join('\n')
}
