import { chamberPages, God, ISLAND_PORT, type Pages } from '@paxon/god'
import { type TlsOptions, withTls } from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import { type HealthReport, ParliamentError } from '@paxon/wire'
import { command } from '../define-command.ts'
import { flag, list, orNull, type Settings, type Values, value } from '../input/settings.ts'
import { type HostPort, hostPort, hostPortText, names } from '../input/value-parsers.ts'
import { logLevel, openStderrLog, stderrLogFormat } from '../output/logger.ts'
import { EXIT, outliveReaders, print } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { readSecrets } from '../reloading/secrets.ts'
import { chamberSite, NO_SITE } from '../settings/chamber-site.ts'
import { chamberToken } from '../settings/god.ts'
import {
  acceptSecrets,
  countdown,
  insecure,
  originFrom,
  refuseExposure,
  roundTrip,
  secretFile,
} from '../settings/shared-flags.ts'
import { tlsSettings } from '../settings/tls.ts'
import { onSignals } from '../signals.ts'
import { greet } from './greeting.ts'

const settings = {
  listen: value<HostPort>('HOST:PORT to listen on', hostPort, {
    env: 'PARLIAMENT_LISTEN',
    defaultText: `127.0.0.1:${ISLAND_PORT}`,
    default: { host: '127.0.0.1', port: ISLAND_PORT },
  }),
  found: list<readonly Name[] | null>(
    'the priests of the new parliament: alpha,beta,…; all of them must take part in the founding. Without it god only passes addresses on',
    names,
    { env: 'PARLIAMENT_FOUND', default: null },
  ),
  chamber: orNull(
    'serve the console to browsers that open it at this address: https://HOST:PORT, or http:// for 127.0.0.1. Priests need it as --allow-origin',
    originFrom,
    'no page',
    'PARLIAMENT_CHAMBER',
  ),
  'chamber-token': chamberToken,
  greet: {
    ...flag('for docker-compose.yml: write only the log, and say there when the parliament works'),
    env: 'PARLIAMENT_GREET',
  },
  'secret-file': secretFile,
  insecure,
  'round-trip': roundTrip,
  'accept-secrets': acceptSecrets,
  ...tlsSettings,
  'log-level': logLevel,
  'log-format': stderrLogFormat,
} satisfies Settings

const requiresTls = (values: Values<typeof settings>): boolean => values['tls-cert'] !== null && !values['allow-plain']

const servesHttps = (values: Values<typeof settings>): boolean =>
  values['tls-cert'] !== null && values.chamber?.startsWith('https:') === true

/**
 * Returns the web console's pages if `--chamber` is given. This god does not manage processes, so the console can only
 * make priests absent and bring them back.
 */
function pagesOf(values: Values<typeof settings>, god: () => God, hasSecret: boolean): { readonly pages?: Pages } {
  const { chamber: origin, 'chamber-token': token } = values
  const site = chamberSite()
  if (origin === null) return {}
  if (site === undefined) throw new ParliamentError('USAGE', `--chamber: ${NO_SITE}`)
  if (requiresTls(values) && !servesHttps(values))
    throw new ParliamentError('USAGE', `--chamber is ${origin}, and god requires TLS: write it with https://`)
  // A browser refuses ws:// from a page that came over https://, so the page gets the addresses with wss://.
  const dialled = (url: string) => (servesHttps(values) ? withTls(url) : url)
  const pages = chamberPages({
    site,
    token,
    origin: () => origin,
    facts: () => ({
      priests: [...god().citizenAddresses].map(([name, url]) => ({ name, url: dialled(url) })).sort(byName),
      hasSecret,
      changes: ['absent', 'back'],
    }),
    change: (name, change) => god().setPresence(name, change === 'back'),
  })
  return { pages }
}

const byName = (a: { readonly name: string }, b: { readonly name: string }) => (a.name < b.name ? -1 : 1)

const CHECK_MS = 5_000

/** Imports the health check lazily, since only `--greet` needs it. */
async function checkHealth(urls: readonly string[], secretFile: string | null, tls: TlsOptions): Promise<HealthReport> {
  const [{ examine }, { accessWith }] = await Promise.all([
    import('../survey/examine.ts'),
    import('../survey/ask-all-priests.ts'),
  ])
  const addresses = { urls, names: new Map(), guessed: false, folder: null, parliament: null }
  return await examine(addresses, accessWith(secretFile, tls), countdown(CHECK_MS))
}

export const god = command({
  usage: 'god',
  describe:
    'found a parliament and tell its priests the addresses of the others. Once they know these, they do not need god. ' +
    'The usual form is "parliament serve", which has god built in',
  settings,
  examples: [
    ["god --found 'alpha,beta,gamma'", 'for priests of this machine'],
    ['god', 'for a parliament that exists; it never founds one'],
    ["god --listen 0.0.0.0:4700 --found 'alpha,beta,gamma' --secret-file FILE", 'for priests that know the secret'],
  ],
  run: async ({ values, json }) => {
    const { listen, found } = values
    refuseExposure(values)
    const secrets = await readSecrets(values)
    const tlsFiles = await tlsFilesFrom(values)
    const log = await openStderrLog(values)
    outliveReaders()
    const stops: ((() => void) | undefined)[] = []
    const say = (fields: { readonly event: string; readonly [name: string]: string }, result: string, text = result) =>
      values.greet && !json ? log.info(fields, text) : print(json, fields, result)
    const peers = new Map<Name, string>()
    const ending = new AbortController()
    stops.push(() => ending.abort())
    const done = new Promise<number>((resolve, reject) => {
      const god = new God({
        ...listen,
        secret: secrets?.value.secrets.secret,
        acceptSecrets: secrets?.value.secrets.acceptSecrets,
        ...pagesOf(values, () => god, secrets !== null),
        tls: tlsFiles.tls,
        urls: servesHttps(values) ? [String(values.chamber)] : [],
        names: found ?? [],
        isCautious: true,
        roundTripMs: values['round-trip'],
        logger: log,
        listener: {
          onMet: ({ name, address }) => peers.set(name, address.peer),
          onLost: (name) => peers.delete(name),
          onFounded: ({ parliament }) =>
            say({ event: 'founded', parliament }, `parliament ${parliament}`, 'the founding is complete'),
          onStopped: (why) => reject(new ParliamentError('USAGE', why)),
          onDown: async () => {
            await god.dismissAll()
            // `end` closes all connections, so defer it until the reply to `parliament down` has been sent.
            setImmediate(() => end())
          },
        },
      })
      const end = () => god.close().then(() => resolve(EXIT.DONE), reject)
      stops.push(onSignals(() => end()))
      stops.push(
        secrets?.follow(log, ({ secrets: { secret, acceptSecrets } }) => god.setSecrets({ secret, acceptSecrets })),
      )
      stops.push(tlsFiles.follow(log, (certificates) => god.setTls(certificates)))
      const printListening = () => {
        const url = `${requiresTls(values) ? 'wss' : 'ws'}://${hostPortText({ host: listen.host, port: god.port })}`
        say({ event: 'listening', god: url }, `god listens at ${url}`)
        const { chamber } = values
        if (chamber !== null)
          log.info({ event: 'chamber', chamber }, `the console is at ${chamber}: "parliament chamber" prints its link`)
      }
      god.enter().then(printListening, reject)
      if (values.greet)
        void greet({
          areAllHere: () =>
            god.status.state === 'founded' && (god.roll?.seats ?? []).every(({ name }) => peers.has(name)),
          check: () => checkHealth([...peers.values()], values['secret-file'], tlsFiles.tls),
          log,
          isJson: values['log-format'] === 'json',
          signal: ending.signal,
        })
    })
    return await done.finally(() => {
      for (const stop of stops) stop?.()
    })
  },
})
