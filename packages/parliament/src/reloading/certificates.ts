import { setTimeout as sleep } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import {
  KeyMismatchError,
  PEM_BYTES_MAX,
  type TlsCertificates,
  type TlsOptions,
  tryCertificates,
} from '@paxon/messenger'
import type { Log } from '@paxon/priest'
import { definedOf, ParliamentError, type ParliamentUrl } from '@paxon/wire'
import { forCommandLine } from '../output/advice.ts'
import { type Files, Reread } from './reread.ts'

/** The values of the flags that concern TLS. */
interface TlsValues extends Readonly<Record<'tls-cert' | 'tls-key' | 'tls-ca', string | null>> {
  readonly 'allow-plain': boolean
  readonly url: ParliamentUrl | null
}

/** The TLS files that a command was given, if any. */
export interface TlsFiles {
  /** Their contents at startup, as the option `tls`. Validated where it is used. */
  readonly tls: TlsOptions
  /** Calls `use` whenever the files change; see {@link Reread.follow}. */
  follow(log: Log, use: (certificates: TlsCertificates) => void): () => void
  /** Whether the last reread failed; see {@link Reread.isUnusable}. */
  isUnusable?(): boolean
}

const KEY_TRIES = 13
const KEY_PAUSE_MS = 250

/** @throws ParliamentError USAGE */
export async function tlsFilesFrom(values: Partial<TlsValues>): Promise<TlsFiles> {
  const { 'tls-cert': cert = null, 'tls-key': key = null, 'tls-ca': ca = null, 'allow-plain': allowPlain } = values
  if ((cert === null) !== (key === null))
    throw new ParliamentError('USAGE', '--tls-cert and --tls-key belong together: give both')
  if (cert === null && ca === null) return { tls: definedOf({ ca: values.url?.ca }), follow: () => () => {} }
  const origins = { cert: `--tls-cert ${cert}`, key: `--tls-key ${key}`, ca: `--tls-ca ${ca}` }
  const readAll = async (files: Files, before: TlsCertificates | null, tries = KEY_TRIES): Promise<TlsCertificates> => {
    const read = (name: string, file: string | null) =>
      file === null ? undefined : files.read(`--tls-${name}`, file, PEM_BYTES_MAX, (bytes) => bytes)
    const now = definedOf({ cert: await read('cert', cert), key: await read('key', key), ca: await read('ca', ca) })
    try {
      if (cert !== null && !isDeepStrictEqual(now, before)) await refuseUnaccepted({ ...now, origins }, before)
      return now
    } catch (error) {
      // A renewal writes the certificate and the key separately, so they briefly mismatch. A running process (`before`
      // is set) just keeps its old pair. A starting process has no old pair, so it retries.
      if (before !== null || tries === 1 || !(error instanceof KeyMismatchError)) throw error
      await sleep(KEY_PAUSE_MS)
      return readAll(files, null, tries - 1)
    }
  }
  const reread = await Reread.start('the files of TLS', readAll)
  return {
    tls: { ...reread.value, allowPlain, origins },
    follow: (log, use) => reread.follow(log, use),
    isUnusable: () => reread.isUnusable,
  }
}

/**
 * Tests the certificate in a TLS handshake with this process itself. Without `--tls-ca`, a good certificate may fail
 * just because its CA is unknown here. In that case we throw only if the previous certificate (`before`) passes the
 * same test.
 * @throws ParliamentError USAGE
 */
export async function refuseUnaccepted(tls: TlsOptions, before: TlsCertificates | null): Promise<void> {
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
const warn = (_fields: unknown, text: string) => void process.stderr.write(`parliament: ${forCommandLine(text)}\n`)

/** A logger that prints only warnings and errors, for commands without a log. */
export const warningsOnStderr: Log = { debug: nothing, info: nothing, warn, error: warn }
