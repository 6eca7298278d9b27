import { resolve } from 'node:path'
import { httpDoor } from '@paxon/http'
import { isTemporaryError } from '@paxon/ledger'
import { WebSocketNetwork } from '@paxon/messenger'
import { EXIT_INVARIANT, EXIT_LEDGER, nodeEnvironment, Priest, stoppedFile } from '@paxon/priest'
import type { Name } from '@paxon/synod'
import { ParliamentError, stretch } from '@paxon/wire'
import { type Call, command } from '../command.js'
import { forCommandLine } from '../output/advice.js'
import { logFormat, logLevel, openLog } from '../output/logger.js'
import { EXIT, outliveReaders, print } from '../output/print.js'
import {
  allowOrigin,
  historyFlag,
  historyFrom,
  listenerSettings,
  messagebookFlag,
  refuseExposure,
  snapshotEvery,
} from '../settings/flags.js'
import { lawFrom } from '../settings/law-module.js'
import { ISLAND } from '../settings/priests.js'
import {
  type HostPort,
  hostPort,
  hostPortText,
  isWildcard,
  name,
  path,
  shownPath,
  url,
  urls,
} from '../settings/readers.js'
import type { Reread } from '../settings/reread.js'
import { acceptSecrets, readSecrets, rightsFile, type SecretFiles } from '../settings/secrets.js'
import { flag, list, type Settings, type Values, value } from '../settings/settings.js'
import { tlsFilesFrom, tlsSettings } from '../settings/tls.js'
import { onSignals } from '../signals.js'

const settings = {
  name: value<Name | null>('its name', name, { env: 'PARLIAMENT_NAME', default: null }),
  god: list<readonly string[]>('the address of god, ws://host:port; repeatable', urls, {
    env: 'PARLIAMENT_GOD',
    default: [],
  }),
  dir: value('the folder of the island; this priest has DIR/NAME', path, {
    env: 'PARLIAMENT_DIR',
    defaultText: ISLAND,
    default: ISLAND,
  }),
  listen: value<HostPort>('HOST:PORT to listen on; port 0 stands for any free one', hostPort, {
    env: 'PARLIAMENT_LISTEN',
    defaultText: '127.0.0.1:4701',
    default: { host: '127.0.0.1', port: 4_701 },
  }),
  advertise: value<string | null>('the address at which other priests reach it', url, {
    env: 'PARLIAMENT_ADVERTISE',
    defaultText: 'ws://HOST:PORT of --listen',
    default: null,
  }),
  'advertise-citizens': value<string | null>('the address at which citizens reach it', url, {
    env: 'PARLIAMENT_ADVERTISE_CITIZENS',
    defaultText: 'that for other priests',
    default: null,
  }),
  law: value<string | null>('a module with your own law', path, { defaultText: 'keys and values', default: null }),
  messagebook: messagebookFlag,
  history: historyFlag,
  'snapshot-every': snapshotEvery,
  ...listenerSettings,
  'accept-secrets': acceptSecrets,
  rights: rightsFile,
  ...tlsSettings,
  'allow-origin': allowOrigin,
  resume: flag('start although it stopped because of an error (STOPPED.json)'),
  'print-config': flag('show each setting and where it came from, and exit'),
  'log-level': logLevel,
  'log-format': logFormat,
  'log-file': value<string | null>('a file for its log, rolled at 16 MiB', path, {
    defaultText: 'stdout',
    default: null,
  }),
} satisfies Settings

export const priest = command({
  usage: 'priest',
  describe: 'run one priest, which logs on stdout. SIGTERM makes it leave, SIGUSR2 makes it absent, or present again',
  settings,
  examples: [
    ['priest --name alpha --god ws://127.0.0.1:4700', 'in ./island/alpha, at port 4701'],
    [
      'priest --name beta --dir /data --listen 0.0.0.0:4701 --advertise ws://beta:4701 --secret-file /run/secrets/paxon',
      'in a container',
    ],
    ['priest --name alpha --print-config', 'what it would run with'],
  ],
  run: async (call) => {
    const { values } = call
    if (values['print-config']) return await printConfig(call)
    if (values.name === null)
      throw new ParliamentError('USAGE', 'this priest has no name: give it one, such as --name alpha')
    refuseExposure(values)
    refuseUnreachable(values)
    const secrets = await readSecrets(values)
    return await runPriest({ ...values, name: values.name }, secrets)
  },
})

/** A priest that has not ended so long after it was told to leave is ended without leaving. */
const LEAVE_MS = 2_000

/** Runs a priest until it has left. @returns the exit code. @throws ParliamentError USAGE when it could not enter */
async function runPriest(
  values: Values<typeof settings> & { readonly name: Name },
  secrets: Reread<SecretFiles> | null,
): Promise<number> {
  const tlsFiles = await tlsFilesFrom(values)
  const { log, flush } = await openLog(values, { priest: values.name }, values['log-file'])
  // The priest does not depend on stdout. Only a law may print there.
  outliveReaders()
  const stop = (code: number): never => {
    flush()
    process.exit(code)
  }
  const stoppedNote = stoppedFile(resolve(values.dir, values.name))
  const broken = (error: unknown): never => {
    log.fatal({ event: 'broken', err: error }, `unexpected error, the priest stops: ${messageOf(error)}`)
    if (!isTemporaryError(error)) stoppedNote.leave({ exit: EXIT_INVARIANT, why: messageOf(error) })
    return stop(EXIT_INVARIANT)
  }
  process.on('uncaughtException', broken).on('unhandledRejection', broken)
  const { advertise, 'advertise-citizens': citizens } = values
  const advertiseCitizens = citizens ?? advertise
  const priest = new Priest({
    name: values.name,
    dir: values.dir,
    god: values.god,
    listen: values.listen,
    resume: values.resume,
    tls: tlsFiles.tls,
    insecure: values.insecure,
    roundTripMs: values['round-trip'],
    log,
    stoppedNote,
    http: httpDoor,
    history: historyFrom(values.history),
    snapshotIntervals: { decrees: values['snapshot-every'] },
    environment: nodeEnvironment(new WebSocketNetwork({ allowOrigins: values['allow-origin'] })),
    ...(values.messagebook === null ? {} : { messagebook: values.messagebook }),
    ...secrets?.value.secrets,
    ...(advertise === null ? {} : { advertise }),
    ...(advertiseCitizens === null ? {} : { advertiseCitizens }),
    ...(values.law === null ? {} : { law: await lawFrom(values.law) }),
  })
  const ignoreSignals = onSignals((count) => {
    if (count > 1) stop(EXIT.DONE)
    setTimeout(stop, stretch(LEAVE_MS, values['round-trip']), EXIT.DONE)
    void priest.leave() // `priest.done` settles then.
  })
  const stopReadingSecrets = secrets?.follow(log, (files) => priest.setSecrets(files.secrets))
  const stopRereadingTls = tlsFiles.follow(log, (certificates) => priest.setTls(certificates))
  const togglePresence = () => priest.setPresent(!priest.status().present)
  process.on('SIGUSR2', togglePresence)
  try {
    await priest.enter()
    log.info({ event: 'listening', ...priest.address, pid: process.pid }, `listens at ${priest.address.peer}`)
    await priest.done
    return EXIT.DONE
  } catch (error) {
    const code = exitCodeOf(error)
    if (code === null) throw asUsageError(error)
    const why = forCommandLine(messageOf(error))
    log.fatal({ event: 'ended', exit: code }, why.includes('--resume') ? why : `${why}: ${adviceFor(code)}`)
    return code
  } finally {
    stopRereadingTls()
    flush()
    ignoreSignals()
    stopReadingSecrets?.()
    process.off('SIGUSR2', togglePresence)
  }
}

const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error))

/** Null for wrong use, which is reported as by any other command. */
function exitCodeOf(error: unknown): number | null {
  if (!(error instanceof ParliamentError)) return EXIT_INVARIANT
  if (error.code === 'LEDGER_FAILED') return EXIT_LEDGER
  return error.code === 'INVARIANT_BROKEN' ? EXIT_INVARIANT : null
}

/** Whatever else keeps a priest from entering is wrong use of a folder or a flag, so the exit code is 2. */
const asUsageError = (error: unknown): unknown =>
  error instanceof ParliamentError ? new ParliamentError('USAGE', error.message, 'none', { cause: error }) : error

/** God does not restart the priest after such an exit, so the log says what the user has to do. */
const adviceFor = (exit: number): string =>
  exit === EXIT_LEDGER
    ? 'check the disk first, then start it with --resume'
    : 'keep its folder and its log, and report this; --resume starts it all the same'

async function printConfig({ values, origins, json }: Call<typeof settings>): Promise<number> {
  for (const setting of Object.keys(settings) as (keyof typeof settings)[]) {
    const text = setting === 'round-trip' ? `${values[setting]}ms` : textOf(values[setting])
    const shown = (settings as Settings)[setting]?.isSecret && typeof text === 'string' ? shownPath(text) : text
    const from = origins[setting]
    print(
      json,
      { setting, value: shown, from },
      `${setting} = ${shown === null || shown === '' ? '-' : shown}  (${from})`,
    )
    if (setting !== 'secret-file' || shown === null) continue
    // Checks all files with secrets, and shows none.
    await readSecrets(values)
    print(json, { setting: 'secret', value: '********', from: shown }, `secret = ********  (${shown})`)
  }
  return EXIT.DONE
}

/** The value as one would write it. */
function textOf(of: string | number | boolean | HostPort | readonly string[] | null): string | number | boolean | null {
  if (of === null || typeof of !== 'object') return of
  if (!('host' in of)) return of.join(',')
  return hostPortText(of)
}

/** @throws ParliamentError USAGE where other priests would be told an address such as 0.0.0.0 */
function refuseUnreachable({ listen, advertise }: Values<typeof settings>): void {
  if (advertise !== null || !isWildcard(listen.host)) return
  throw new ParliamentError(
    'USAGE',
    `other priests cannot connect to ${listen.host}: give them an address with --advertise ws://alpha:${listen.port}`,
  )
}
