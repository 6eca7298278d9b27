import { resolve } from 'node:path'
import { httpDoor } from '@paxon/http'
import { isDefinedLaw } from '@paxon/law'
import { isTemporaryError } from '@paxon/ledger'
import {
  EXIT_INVARIANT,
  EXIT_LEDGER,
  Leftovers,
  type Log,
  Priest,
  StoppedBeforeError,
  type StoppedNote,
  stoppedFile,
} from '@paxon/priest'
import { messageOf, ParliamentError } from '@paxon/wire'
import { type Call, command } from '../define-command.ts'
import { afterPausing } from '../ending-note.ts'
import { type Setting, type Settings, textsFor, type Values } from '../input/settings.ts'
import { isWildcard, shownPath } from '../input/value-parsers.ts'
import { forCommandLine } from '../output/advice.ts'
import { openLog } from '../output/logger.ts'
import { EXIT, outliveReaders, print, warn } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { followFiles } from '../reloading/follow-files.ts'
import { readSecrets } from '../reloading/secrets.ts'
import { timesOf } from '../scaled-timeouts.ts'
import { refuseWrongCopy } from '../serving/folder-checks.ts'
import { collectYoungBuffersCheaply } from '../serving/young-buffers.ts'
import { optionsOf, priestSettings as settings } from '../settings/priest-settings.ts'
import { refuseExposure } from '../settings/shared-flags.ts'
import { onSignals } from '../signals.ts'
import { logStuckCalls } from '../stuck-calls.ts'

export const priest = command({
  usage: 'priest',
  describe:
    'run one priest, which logs on stdout. SIGTERM makes it leave, SIGUSR2 makes it absent, or present again. ' +
    'The usual form is "parliament serve"',
  settings,
  examples: [
    ['priest --name alpha --god ws://127.0.0.1:4700', 'in ./island/alpha, at port 4701'],
    [
      'priest --name beta --dir /data --listen 0.0.0.0:4701 --advertise ws://beta:4701 --secret-file /run/secrets/paxon',
      'in a container',
    ],
    ['priest --name alpha --print-config', 'what it would run with'],
  ],
  run: (call) => (call.values['print-config'] ? printConfig(settings, call) : run(call.values)),
})

async function run(values: Values<typeof settings>): Promise<number> {
  const { name, dir } = values
  if (name === null) throw new ParliamentError('USAGE', 'this priest has no name: give it one, such as --name alpha')
  refuseExposure(values)
  refuseUnreachable(values)
  refuseWrongCopy(dir, name)
  const secrets = await readSecrets(values)
  const tlsFiles = await tlsFilesFrom(values)
  return await runPriest(values, name, async (own) => {
    const given = { ...(await optionsOf(values)), ...secrets?.value.secrets }
    const priest = new Priest({ ...given, ...own, name, dir, tls: tlsFiles.tls, http: httpDoor })
    followFiles(priest, own.log, secrets, tlsFiles)
    return { law: given.law, priest, enter: () => priest.enter(), done: priest.done }
  })
}

type Prepared = { readonly law: unknown; readonly priest: Priest } & Pick<Priest, 'enter' | 'done'>

/**
 * Runs a priest in this process until it shuts down, and handles its log, signals and uncaught errors.
 * @returns the exit code
 * @throws ParliamentError USAGE if the priest could not start
 */
export async function runPriest(
  values: Pick<Values<typeof settings>, 'law' | 'dir' | 'round-trip' | 'log-level' | 'log-format' | 'log-file'>,
  name: string,
  prepare: (own: {
    readonly log: Log
    readonly stoppedNote: StoppedNote
    readonly hasOwnProcess: true
  }) => Promise<Prepared>,
): Promise<number> {
  const { log, flush } = await openLog(values, { priest: name }, values['log-file'])
  // Only the log and a law write to stdout, so the priest goes on if nobody reads it.
  outliveReaders()
  collectYoungBuffersCheaply()
  const stop = (code: number): never => {
    flush()
    process.exit(code)
  }
  const stoppedNote = stoppedFile(resolve(values.dir, name))
  const leftovers = values.law === null ? null : reportedLeftovers(log)
  const broken = (error: unknown, promise?: object): void => {
    const origin = leftovers?.originOf(error, promise)
    // If the error comes from async work that a command of the user's law left running, only log it. Every priest runs
    // that command, so it would otherwise crash all of them, and again at each restart.
    if (origin)
      return log.error(
        { event: 'late error', ...origin, err: error },
        'ignores an error in what a command has left behind',
      )
    log.fatal({ event: 'broken', err: error }, `stops because of an unexpected error: ${messageOf(error)}`)
    if (!isTemporaryError(error)) stoppedNote.leave({ exit: EXIT_INVARIANT, why: messageOf(error) })
    stop(EXIT_INVARIANT)
  }
  process.on('uncaughtException', (error) => broken(error)).on('unhandledRejection', broken)
  const { law, priest, enter, done } = await prepare({ log, stoppedNote, hasOwnProcess: true })
  // Tracking leftover async work slows every promise, and only finds anything in a law made with `defineLaw`.
  if (!isDefinedLaw(law)) leftovers?.stop()
  const toLog = { priest: name, file: values['log-file'], isPretty: values['log-format'] !== 'json' }
  const logsErrors = isDefinedLaw(law) && log.isLevelEnabled('error')
  // If worker threads are not allowed, run without the watchdog for stuck law calls.
  const stopWatchdog = logsErrors ? await logStuckCalls(law, toLog).catch(() => null) : null
  const obey = (act: (isEnding: boolean) => void) =>
    values.law === null ? act(false) : void afterPausing(values.dir, act)
  const ignoreSignals = onSignals((count) => {
    if (count > 1) stop(EXIT.DONE)
    obey(() => {
      setTimeout(stop, timesOf(values).exitAfterMs, EXIT.DONE)
      void priest.leave() // The result is reported through `priest.done`.
    })
  })
  const togglePresence = () => obey((isEnding) => isEnding || priest.setPresent(!priest.status().present))
  process.on('SIGUSR2', togglePresence)
  try {
    await enter()
    const { address, boundTo } = priest
    const bound = address.peer.endsWith(`//${boundTo}`) ? '' : ` (bound to ${boundTo})`
    log.info({ event: 'listening', ...address, pid: process.pid }, `listens at ${address.peer}${bound}`)
    await done
    return EXIT.DONE
  } catch (error) {
    const code = exitCodeOf(error)
    if (code === null) throw asUsageError(error)
    const advice = error instanceof StoppedBeforeError ? '' : `: ${adviceFor(code)}`
    log.fatal({ event: 'ended', exit: code }, `ends: ${forCommandLine(messageOf(error))}${advice}`)
    return code
  } finally {
    flush()
    stopWatchdog?.()
    ignoreSignals()
    process.off('SIGUSR2', togglePresence)
  }
}

/** Returns a tracker that warns, once per code location, when a call of the law leaves async work running. */
function reportedLeftovers(log: Log): Leftovers {
  const places = new Set<string>()
  return new Leftovers(({ call, where }) => {
    if (places.has(where)) return
    places.add(where)
    log.warn(
      { event: 'work left behind', call, where },
      `finds that ${call} of the law leaves asynchronous work behind, which is not part of the call: ${where}`,
    )
  })
}

/** Maps a fatal error to an exit code. Returns null for a usage error, which the caller rethrows. */
function exitCodeOf(error: unknown): number | null {
  if (!(error instanceof ParliamentError)) return EXIT_INVARIANT
  if (error.code === 'LEDGER_FAILED') return EXIT_LEDGER
  return error.code === 'INVARIANT_BROKEN' ? EXIT_INVARIANT : null
}

/** Any other startup error comes from a wrong folder or flag, so report it as a usage error. */
const asUsageError = (error: unknown): unknown =>
  error instanceof ParliamentError ? new ParliamentError('USAGE', error.message, 'none', { cause: error }) : error

/** Returns advice for the log after a fatal exit, since god does not restart the priest after one. */
const adviceFor = (exit: number): string =>
  exit === EXIT_LEDGER
    ? 'check the disk first, then start it with --resume'
    : 'keep its folder and its log, and report this; --resume starts it all the same'

export async function printConfig(
  table: Settings,
  { values, origins, json }: Call<Settings> & { readonly values: Parameters<typeof readSecrets>[0] },
): Promise<number> {
  for (const [setting, row] of Object.entries(table)) {
    const shown = shownValue(row, values[setting])
    const from = origins[setting]
    print(
      json,
      { setting, value: shown, from },
      `${setting} = ${shown === null || shown === '' ? '-' : shown}  (${from})`,
    )
    if (setting !== 'secret-file' || shown === null) continue
    // Reading the files shows a mistake in them now, and not only when the priest starts.
    for (const loss of (await readSecrets(values))?.losses ?? []) warn(loss)
    print(json, { setting: 'secret', value: '********', from: shown }, `secret = ********  (${shown})`)
  }
  return EXIT.DONE
}

/** Formats a setting's value, masking secrets. Plain numbers and booleans keep their type, for `--json`. */
function shownValue(setting: Setting<unknown>, of: unknown): unknown {
  if (of === null || (setting.write === undefined && typeof of !== 'string' && !Array.isArray(of))) return of
  const text = textsFor(setting, of).join(',')
  return setting.isSecret ? shownPath(text) : text
}

/** @throws ParliamentError USAGE if the priest would advertise a wildcard address such as 0.0.0.0 */
function refuseUnreachable({ listen, advertise }: Values<typeof settings>): void {
  if (advertise !== null || !isWildcard(listen.host)) return
  throw new ParliamentError(
    'USAGE',
    `other priests cannot connect to ${listen.host}: give them an address with --advertise ws://alpha:${listen.port}`,
  )
}
