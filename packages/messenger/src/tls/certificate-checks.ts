import type { X509Certificate } from 'node:crypto'
import { checkServerIdentity, createSecureContext } from 'node:tls'
import { ParliamentError, showInvisible } from '@paxon/wire'
import type { Pem, TlsIdentity, TlsOptions } from './option-types.ts'
import { certificatesIn, privateKeyIn, unusable } from './pem.ts'

// Rejects a certificate for this process that diallers would reject. A bad new certificate could otherwise go
// unnoticed, since open connections keep working: it might reach all priests before a restart reveals it. These checks
// are synchronous, as `setTls` requires. try-certificates.ts makes the definitive check with OpenSSL.

/** Certificates that were found usable. */
export interface Credentials {
  /** Null: there is no certificate, and nothing listens with TLS. */
  readonly identity: TlsIdentity | null
  /** The earliest expiry among the certificate and its issuers, in epoch ms. */
  readonly endsAt: number | null
  /** The trusted certificate authorities, as normalized PEM; undefined for Node's built-in ones. */
  readonly authorities: readonly string[] | undefined
  /** The fingerprint of the root in `authorities` that the certificate chains to. */
  readonly issuer?: string | undefined
}

/** @internal The private key does not match the certificate, as happens briefly while both are being renewed. */
export class KeyMismatchError extends ParliamentError {}

const FOR_SERVERS = '1.3.6.1.5.5.7.3.1'

/**
 * Parses and validates the certificates and key in `options`.
 * @param urls the addresses at which others reach this listener
 * @param now epoch ms
 * @throws ParliamentError USAGE
 */
export function credentialsFrom(options: TlsOptions, urls: readonly string[], now: number): Credentials {
  const { cert, key, ca, origins = {} } = options
  const { cert: ofCert = 'tls.cert', key: ofKey = 'tls.key', ca: ofCa = 'tls.ca' } = origins
  const trusted = ca === undefined ? undefined : authoritiesIn(ca, ofCa)
  const authorities = trusted?.map(String)
  if (cert === undefined && key === undefined) return { identity: null, endsAt: null, authorities }
  if (cert === undefined) throw unusable(ofKey, `is given without ${ofCert}: give both`)
  if (key === undefined) throw unusable(ofCert, `is given without ${ofKey}: give both`)

  const chain = certificatesIn(cert, ofCert)
  const [own] = chain
  const privateKey = privateKeyIn(key, ofKey)
  if (!chain.some((each) => each.checkPrivateKey(privateKey)))
    throw new KeyMismatchError(
      'USAGE',
      `${ofKey} does not fit the certificate in ${ofCert}: give the key for which that one was made`,
    )
  if (!own.checkPrivateKey(privateKey))
    throw unusable(ofCert, 'has its chain in the wrong order: write its own certificate first, then the issuer of each')
  const signers = signersOf(own, chain, trusted ?? [], now)
  if (trusted !== undefined && !signers.some((each) => isRootIn(trusted, each)))
    throw unusable(ofCert, `is not signed by an authority in ${ofCa}: add its root there, and intermediates after it`)
  // Choose the certificates whose dates must be valid. Without `ca`, clients use Node's built-in roots, and may reach
  // one before the end of the chain. So an expired certificate above the direct issuer, such as an old cross-signed
  // root, is ignored.
  const path = signers.filter((each, at) => trusted !== undefined || at < 2 || whyNotValid(each, now) === null)
  for (const each of path) {
    const why = whyNotValid(each, now)
    if (why !== null) throw unusable(chain.includes(each) ? ofCert : ofCa, why)
  }
  if (own.keyUsage?.includes(FOR_SERVERS) === false)
    throw unusable(ofCert, 'has a certificate that is not for servers: get one with the extended key usage serverAuth')
  for (const host of urls.map(hostOf))
    if (checkServerIdentity(host, own.toLegacyObject()) !== undefined)
      throw unusable(ofCert, `is for ${namesIn(own)}, but others are told to dial ${host}: get one that has this name`)

  const identity = { cert: chain.join(''), key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })) }
  try {
    createSecureContext(identity)
  } catch (error) {
    throw unusable(ofCert, `is refused by OpenSSL (${(error as { reason?: string }).reason}): get another certificate`)
  }
  const issuer = trusted && signers.at(-1)?.fingerprint256
  return { identity, endsAt: Math.min(...path.map(endOf)), authorities, issuer }
}

function authoritiesIn(ca: Pem | readonly Pem[], origin: string): X509Certificate[] {
  const all: readonly Pem[] = Array.isArray(ca) ? ca : [ca]
  if (all.length === 0) throw unusable(origin, 'is an empty list: give at least one certificate, or leave it out')
  return all.flatMap((pem) => certificatesIn(pem, origin))
}

const isSignedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)

const isRootIn = (trusted: readonly X509Certificate[], { subject, issuer, raw }: X509Certificate): boolean =>
  subject === issuer && trusted.some((each) => each.raw.equals(raw))

/** Returns `own` followed by its issuers, up to a trusted root or as far as known. The inputs may be in any order. */
function signersOf(
  own: X509Certificate,
  chain: readonly X509Certificate[],
  trusted: readonly X509Certificate[],
  now: number,
) {
  // Prefer valid certificates, since a renewed authority may be listed twice.
  const isLapsed = (certificate: X509Certificate) => Number(whyNotValid(certificate, now) !== null)
  const candidates = [
    ...trusted.toSorted((a, b) => isLapsed(a) - isLapsed(b) || endOf(b) - endOf(a)),
    ...chain.toSorted((a, b) => isLapsed(a) - isLapsed(b)),
  ]
  const path: X509Certificate[] = []
  for (let next: X509Certificate | undefined = own; next !== undefined && !path.includes(next);) {
    const last: X509Certificate = next
    path.push(last)
    next = isRootIn(trusted, last) ? undefined : candidates.find((each) => isSignedBy(last, each))
  }
  return path
}

const endOf = ({ validTo }: X509Certificate): number => Date.parse(validTo)

function whyNotValid(certificate: X509Certificate, now: number): string | null {
  const [begin, end] = [Date.parse(certificate.validFrom), endOf(certificate)]
  const has = `has a certificate for ${namesIn(certificate)} that`
  if (now > end) return `${has} has expired on ${new Date(end).toISOString()}: renew it`
  if (now >= begin) return null
  return `${has} is not valid before ${new Date(begin).toISOString()}: wait, or check the clock of this machine`
}

const NAMES_SHOWN_MAX = 200

const namesIn = ({ subjectAltName, subject }: X509Certificate): string =>
  showInvisible((subjectAltName ?? subject ?? 'no name').replaceAll('\n', ', ').slice(0, NAMES_SHOWN_MAX))

const hostOf = (url: string): string => new URL(url).hostname.replace(/^\[(.*)\]$/, '$1')
