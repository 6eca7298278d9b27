import { isLoopback } from '@paxon/messenger'
import { cleanText, ParliamentError, ROUND_TRIP_MS, stretch } from '@paxon/wire'
import { flag, type Resolved, type Setting, type Settings, value } from '../input/settings.ts'
import { duration, type HostPort, oneOf, roundTripTime, secretPath } from '../input/value-parsers.ts'
import { islandSecretFile } from './island-secret.ts'

/** `--round-trip` of every command that listens or connects. */
export const roundTrip = value(
  'the longest round trip to expect, up to 2s; default times grow with it',
  roundTripTime,
  {
    env: 'PARLIAMENT_ROUND_TRIP',
    defaultText: `${ROUND_TRIP_MS}ms`,
    default: ROUND_TRIP_MS,
  },
)

/** Returns the default of a network timeout, which grows with `--round-trip`. See {@link stretch} for the arguments. */
export const networkDefault = (usualMs: number, roundTrips = 0) => ({
  defaultText: `${usualMs / 1_000}s`,
  default: usualMs,
  defaultFor: (roundTripMs: number) => stretch(usualMs, roundTripMs, roundTrips),
})

/** `--deadline` of every command that asks a priest or god to do something. */
export const deadline = value('how long to try', duration, networkDefault(10_000))

/** Starts a countdown, and returns a function that gives the ms left: at least 1, the smallest socket timeout. */
export function countdown(ms: number): () => number {
  const end = performance.now() + ms
  return () => Math.max(1, Math.ceil(end - performance.now()))
}

/** `--secret-file` of every command that listens or connects. */
export const secretFile: Setting<string | null> = {
  ...value<string | null>(
    'a file with the main secret; a client may have the secret of a service instead',
    secretPath,
    { env: 'PARLIAMENT_SECRET_FILE', default: null, isSecret: true },
  ),
  otherwise: islandSecretFile,
}

export const acceptSecrets = value<string | null>(
  'a folder with more secrets that are accepted, one in each file, while the main secret is being changed',
  secretPath,
  { env: 'PARLIAMENT_ACCEPT_SECRETS', defaultText: 'none', default: null, isSecret: true },
)

export const rightsFile = value<string | null>(
  'a JSON file with secrets for clients that may only use some keys and locks',
  secretPath,
  {
    env: 'PARLIAMENT_RIGHTS',
    defaultText: 'none',
    default: null,
    isSecret: true,
  },
)

/** Whether any given setting can override part of a charter or a URL. Only then is `mixing.ts` loaded. */
export const mayMix = ({ origins }: Resolved<Settings>): boolean =>
  ['at', 'god', 'secret-file', 'tls-ca', 'rights', 'accept-secrets'].some(
    (name) => (origins[name] ?? 'default') !== 'default',
  )

/** `--format` of `ledger` and `messagebook`. */
export const archiveFormat = value<'prose' | 'csv' | 'first'>(
  'prose, or csv for comma-separated values; first is another name for csv',
  oneOf(['prose', 'csv', 'first']),
  { defaultText: 'prose', default: 'prose' },
)

export const insecure = flag('listen beyond this machine without a secret, although anyone can connect')

type ListenerValues = { readonly listen: HostPort; readonly 'secret-file': string | null; readonly insecure: boolean }

/** @throws ParliamentError USAGE where other machines could connect without a secret */
export function refuseExposure({ listen, 'secret-file': secret, insecure }: ListenerValues): void {
  if (isLoopback(listen.host) || secret !== null || insecure) return
  throw new ParliamentError(
    'USAGE',
    `${listen.host}:${listen.port} can be reached from other machines, and no secret protects it: give one with ` +
      '--secret-file FILE, listen on 127.0.0.1, or write --insecure if nobody else is in the network',
  )
}

/** Reads the address of a web page, and gives its origin as browsers send it. */
export function originFrom(given: string): string {
  const text = cleanText(given)
  const url = URL.canParse(text) ? new URL(text) : null
  const isOrigin =
    url !== null && /^https?:$/.test(url.protocol) && url.origin === text.replace(/\/$/, '').toLowerCase()
  if (!isOrigin)
    throw new RangeError(
      'write scheme and host, and the port if it is not the default one, such as https://app.example',
    )
  return url.origin
}

/** For commands whose argument is always a prefix. They accept the flag that `delete`, `watch` and others need. */
export const prefixAnyway = {
  ...flag('changes nothing, since the argument is a prefix anyway'),
  isFlagOnly: 'silently',
} as const
