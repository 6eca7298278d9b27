import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import {
  KEY_DOES_NOT_FIT,
  PEM_BYTES_MAX,
  type TlsCertificates,
  type TlsOptions,
  tryCertificates,
} from '@paxon/messenger'
import type { Log } from '@paxon/priest'
import { definedOf, ParliamentError } from '@paxon/wire'
import { secretPath } from './readers.js'
import { type Files, Reread } from './reread.js'
import { flag, type Reader, type Setting, type Values, value } from './settings.js'

/** PEM itself, or in base64 as Kubernetes shows it. An error would show it as the name of a file that is missing. */
const CONTENT = /-----BEGIN|^\W*LS0tLS1CRUdJT|[\w+=]{64}\s+[\w+/=]{16}|[\w+=/]{512}/

const pemPath: Reader<string> = Object.assign(
  (given: string): string => {
    if (CONTENT.test(given)) throw new RangeError('write the path of a file, and not what is in it')
    return secretPath(given)
  },
  { isPath: true },
)

const pemFile = (describe: string, env: `PARLIAMENT_${string}`, defaultText: string): Setting<string | null> =>
  value<string | null>(describe, pemPath, { env, defaultText, default: null, isSecret: true })

/** `--tls-ca` of every command that connects. */
export const tlsCa = pemFile(
  'a PEM file with the authorities to trust for wss://',
  'PARLIAMENT_TLS_CA',
  'those that Node knows',
)

/** The flags of `god` and `priest`. */
export const tlsSettings = {
  'tls-cert': pemFile('a PEM file with its certificate; it then requires TLS', 'PARLIAMENT_TLS_CERT', 'no TLS'),
  'tls-key': pemFile('a PEM file with the key of that certificate', 'PARLIAMENT_TLS_KEY', 'no TLS'),
  'tls-ca': tlsCa,
  'allow-plain': { ...flag('accept ws:// too, while a parliament changes to TLS'), env: 'PARLIAMENT_ALLOW_PLAIN' },
} as const

/** The files of TLS that a command was given, which may be none. */
export interface TlsFiles {
  /** What they had at the start, as the option `tls`. It is checked where it is used. */
  readonly tls: TlsOptions
  /** As {@link Reread.follow}. */
  follow(log: Log, use: (certificates: TlsCertificates) => void): () => void
}

const KEY_TRIES = 13
const KEY_PAUSE_MS = 250

/** @throws ParliamentError USAGE */
export async function tlsFilesFrom(values: Partial<Values<typeof tlsSettings>>): Promise<TlsFiles> {
  const { 'tls-cert': cert = null, 'tls-key': key = null, 'tls-ca': ca = null, 'allow-plain': allowPlain } = values
  if ((cert === null) !== (key === null))
    throw new ParliamentError('USAGE', '--tls-cert and --tls-key belong together: give both')
  if (cert === null && ca === null) return { tls: {}, follow: () => () => {} }
  const origins = { cert: `--tls-cert ${cert}`, key: `--tls-key ${key}`, ca: `--tls-ca ${ca}` }
  const readAll = async (files: Files, before: TlsCertificates | null, tries = KEY_TRIES): Promise<TlsCertificates> => {
    const read = (name: string, file: string | null) =>
      file === null ? undefined : files.read(`--tls-${name}`, file, PEM_BYTES_MAX, (bytes) => bytes)
    const now = definedOf({ cert: await read('cert', cert), key: await read('key', key), ca: await read('ca', ca) })
    try {
      if (cert !== null && !isDeepStrictEqual(now, before)) await refuseUnaccepted({ ...now, origins }, before)
      return now
    } catch (error) {
      // A renewal writes one file after the other. At the start there are no older ones to go on with.
      if (before !== null || tries === 1 || !(error as Error).message.includes(KEY_DOES_NOT_FIT)) throw error
      await sleep(KEY_PAUSE_MS)
      return readAll(files, null, tries - 1)
    }
  }
  const reread = await Reread.start('the files of TLS', readAll)
  return { tls: { ...reread.value, allowPlain, origins }, follow: (log, use) => reread.follow(log, use) }
}

/**
 * Without `--tls-ca` only its clients may know the authority, so a failure counts only if the files before it passed.
 * @throws ParliamentError USAGE
 */
async function refuseUnaccepted(tls: TlsOptions, before: TlsCertificates | null): Promise<void> {
  const why = await tryCertificates(tls)
  if (why === null) return
  const hasPassed = async () => before !== null && (await tryCertificates(before).catch(String)) === null
  if (tls.ca !== undefined || (await hasPassed()))
    throw new ParliamentError(
      'USAGE',
      `${tls.origins?.cert} fails in a handshake with this process itself, since ${why}`,
    )
}

const nothing = () => {}
const warn = (_fields: unknown, text: string) => void process.stderr.write(`parliament: ${text}\n`)

/** For commands that keep no log. */
export const warningsOnStderr: Log = { debug: nothing, info: nothing, warn, error: warn }
