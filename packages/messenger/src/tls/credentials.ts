import type { X509Certificate } from 'node:crypto'
import { checkServerIdentity, createSecureContext } from 'node:tls'
import { showInvisible } from '@paxon/wire'
import type { Pem, TlsIdentity, TlsOptions } from './options.js'
import { certificatesIn, privateKeyIn, unusable } from './pem.js'

// Refuses here what diallers would refuse. Open connections outlast a certificate, so a bad one would otherwise be
// noticed only when all priests have it, and one of them starts again.

/** Certificates that were found usable. */
export interface Credentials {
  /** Null: there is no certificate, and nothing listens with TLS. */
  readonly identity: TlsIdentity | null
  /** When the first of the certificate and its authorities ends, in ms of the time of day. */
  readonly endsAt: number | null
  /** As clean PEM. Undefined: those that Node knows. */
  readonly authorities: readonly string[] | undefined
}

const FOR_SERVERS = '1.3.6.1.5.5.7.3.1'

/**
 * @param urls the addresses at which others reach this listener
 * @param now ms of the time of day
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
    throw unusable(ofKey, `does not fit the certificate in ${ofCert}: give the key for which that one was made`)
  const isInOrder = chain.every((each, at) => chain.slice(at + 1, at + 2).every((next) => isSignedBy(each, next)))
  if (!isInOrder || !own.checkPrivateKey(privateKey))
    throw unusable(ofCert, 'has its chain in the wrong order: write its own certificate first, then who signed each')
  const path = trusted === undefined ? chain : pathToRoot(chain, trusted, now)
  if (path === null)
    throw unusable(ofCert, `is not signed by an authority in ${ofCa}: add its root there, and intermediates behind it`)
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
  return { identity, endsAt: Math.min(...path.map(endOf)), authorities }
}

function authoritiesIn(ca: Pem | readonly Pem[], origin: string): X509Certificate[] {
  const all: readonly Pem[] = Array.isArray(ca) ? ca : [ca]
  if (all.length === 0) throw unusable(origin, 'is an empty list: give at least one certificate, or leave it out')
  return all.flatMap((pem) => certificatesIn(pem, origin))
}

const isSignedBy = (certificate: X509Certificate, issuer: X509Certificate): boolean =>
  certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey)

/** The certificates by which a dialler would come from the first of the chain to a root that it trusts. */
function pathToRoot(chain: readonly X509Certificate[], trusted: readonly X509Certificate[], now: number) {
  // An authority that was renewed may be there twice.
  const usableUntil = (certificate: X509Certificate) => (whyNotValid(certificate, now) ? 0 : endOf(certificate))
  const candidates = [...trusted.toSorted((a, b) => usableUntil(b) - usableUntil(a)), ...chain]
  const path: X509Certificate[] = []
  for (let next = chain[0]; next !== undefined && !path.includes(next); ) {
    const last = next
    path.push(last)
    if (last.subject === last.issuer && trusted.some(({ raw }) => raw.equals(last.raw))) return path
    next = candidates.find((each) => isSignedBy(last, each))
  }
  return null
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
