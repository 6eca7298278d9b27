import { createPrivateKey, X509Certificate } from 'node:crypto'
import {
  type Clock,
  cleanCertificates,
  cleanPrivateKey,
  PEM_BYTES_MAX,
  systemClock,
  type TlsCertificates,
} from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { charterFiles } from '../charter/charter.ts'
import { bareHostFrom, hostOrRefuse } from '../charter/hosts.ts'
import type { Authority } from '../charter/x509.ts'
import { refuseUnaccepted, type TlsFiles } from './certificates.ts'
import { type Files, Reread } from './reread.ts'

export const CERTIFICATE_MS = 90 * 86_400_000

export interface OwnCertificateOptions {
  /** The folder of the charter. */
  readonly charter: string
  /** Host names and IP addresses for the certificate, without ports or brackets. Loopback names are always added. */
  readonly hosts: readonly string[]
  /** Additional names for the certificate, as unparsed user input. */
  readonly tlsNames?: readonly string[] | undefined
  readonly allowPlain?: boolean | undefined
  /** The certificate's lifetime. It is renewed after a third of this time. Default: {@link CERTIFICATE_MS} */
  readonly lifetimeMs?: number | undefined
  readonly clock?: Clock | undefined
}

/**
 * Names in every certificate, for local commands and probes, forwarded ports, and nginx, which checks a single name.
 */
const LOOPBACK = ['localhost', '127.0.0.1', '::1']

/**
 * Issues a priest's TLS certificate from the charter's CA, in memory. While `follow` is active, the CA files are
 * reread, and the certificate is reissued when they change and long before it expires.
 * @throws ParliamentError USAGE
 */
export async function ownCertificate(options: OwnCertificateOptions): Promise<TlsFiles> {
  const { allowPlain, lifetimeMs = CERTIFICATE_MS, clock = systemClock } = options
  const { newCertificate } = await import('../charter/x509.ts')
  const paths = charterFiles(options.charter)
  const names = [options.tlsNames ?? []].flat().map((name) => hostOrRefuse(String(name), bareHostFrom))
  const hosts = [...new Set([...options.hosts, ...names, ...LOOPBACK])]
  const origins = { cert: `the certificate from ${paths.caKey}`, key: paths.caKey, ca: paths.ca }
  let last: { readonly at: number; readonly pems: Buffer; readonly tls: TlsCertificates } | null = null

  const read = async (files: Files): Promise<TlsCertificates> => {
    const bytesOf = (path: string) => files.read("the charter's file", path, PEM_BYTES_MAX, (bytes) => bytes)
    const [ca, caKey] = [await bytesOf(paths.ca), await bytesOf(paths.caKey)]
    const [at, pems] = [clock.wallNow?.() ?? Date.now(), Buffer.concat([ca, caKey])]
    // Also reissue if the clock was set back, since the certificate might then not be valid yet.
    const isFresh = last !== null && at - last.at < lifetimeMs / 3 && last.at - at < SET_BACK_MS
    if (isFresh && last?.pems.equals(pems)) return last.tls
    const tls = { ...newCertificate(authorityIn(ca, caKey, paths), hosts, at, lifetimeMs), ca }
    if (!last?.pems.equals(pems)) await refuseUnaccepted({ ...tls, origins }, null)
    last = { at, pems, tls }
    return tls
  }
  const reread = await Reread.start('the certificates', read)
  return {
    tls: { ...reread.value, allowPlain, origins },
    follow: (log, use) => reread.follow(log, use, clock),
    isUnusable: () => reread.isUnusable,
  }
}

const SET_BACK_MS = 3_600_000

/** Returns the issuing CA: the certificate in `ca.crt`, which may hold several, that matches `ca.key`. */
function authorityIn(ca: Uint8Array, caKey: Uint8Array, paths: ReturnType<typeof charterFiles>): Authority {
  const key = createPrivateKey(cleanPrivateKey(caKey, paths.caKey))
  const certificate = cleanCertificates(ca, paths.ca)
    .map((pem) => new X509Certificate(pem))
    .find((each) => each.checkPrivateKey(key))
  if (certificate === undefined)
    throw new ParliamentError('USAGE', `${paths.caKey} fits no authority in ${paths.ca}: copy both from one charter`)
  if (key.asymmetricKeyType !== 'ec')
    throw new ParliamentError(
      'USAGE',
      `${paths.caKey} is not the key of a charter: give certificates of another authority with --tls-cert and --tls-key`,
    )
  return { certificate, key }
}
