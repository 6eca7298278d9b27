import { createHash, generateKeyPairSync, type KeyObject, randomBytes, sign, X509Certificate } from 'node:crypto'
import { isIP } from 'node:net'
import { AsnConvert, OctetString } from '@peculiar/asn1-schema'
import * as x509 from '@peculiar/asn1-x509'

// Issues X.509 certificates. The ASN.1 library only encodes them; Node generates the keys and signatures. Import this
// file with `import()`, so that only a process that issues a certificate loads the library.

/** A certificate and its private key, as PEM. */
export interface Issued {
  readonly cert: string
  readonly key: string
}

export interface Authority {
  readonly certificate: X509Certificate
  readonly key: KeyObject
}

const DAY_MS = 86_400_000
const AUTHORITY_MS = 20 * 365.25 * DAY_MS

/**
 * Creates a CA with a unique name. OpenSSL looks CAs up by name, so it could confuse the old and the new CA while both
 * are trusted during a rotation.
 */
export function newAuthority(now: number): Issued {
  return issue(`Paxon charter ${randomBytes(4).toString('hex')}`, null, now, AUTHORITY_MS, [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: true, pathLenConstraint: 0 }), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.keyCertSign), true),
  ])
}

export function newCertificate(by: Authority, hosts: readonly string[], now: number, lifetimeMs: number): Issued {
  const names = hosts.map((host) => new x509.GeneralName(isIP(host) === 0 ? { dNSName: host } : { iPAddress: host }))
  return issue('Paxon priest', by, now, lifetimeMs, [
    extension(x509.id_ce_basicConstraints, new x509.BasicConstraints({ cA: false }), true),
    extension(x509.id_ce_keyUsage, new x509.KeyUsage(x509.KeyUsageFlags.digitalSignature), true),
    extension(x509.id_ce_extKeyUsage, new x509.ExtendedKeyUsage([x509.id_kp_serverAuth])),
    extension(x509.id_ce_subjectAltName, new x509.SubjectAlternativeName(names)),
  ])
}

const COMMON_NAME = '2.5.4.3'
const ECDSA_WITH_SHA256 = '1.2.840.10045.4.3.2'

/** @param by the issuing CA, or null for a self-signed certificate */
function issue(name: string, by: Authority | null, now: number, lifetimeMs: number, uses: x509.Extension[]): Issued {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' })
  const value = new x509.AttributeValue({ utf8String: name })
  const subject = new x509.Name([
    new x509.RelativeDistinguishedName([new x509.AttributeTypeAndValue({ type: COMMON_NAME, value })]),
  ])
  const subjectPublicKeyInfo = AsnConvert.parse(
    publicKey.export({ type: 'spki', format: 'der' }),
    x509.SubjectPublicKeyInfo,
  )
  const issuer =
    by === null
      ? { subject, subjectPublicKeyInfo }
      : AsnConvert.parse(by.certificate.raw, x509.Certificate).tbsCertificate
  const keyIdentifier = keyIdOf(issuer)
  const signatureAlgorithm = new x509.AlgorithmIdentifier({ algorithm: ECDSA_WITH_SHA256 })
  const tbsCertificate = new x509.TBSCertificate({
    version: x509.Version.v3,
    // The first byte keeps the number positive, and free of leading zeros.
    serialNumber: Uint8Array.of(1, ...randomBytes(16)).buffer,
    signature: signatureAlgorithm,
    issuer: issuer.subject,
    // Backdate by a day to tolerate clock skew between machines.
    validity: new x509.Validity({ notBefore: inSeconds(now - DAY_MS), notAfter: inSeconds(now + lifetimeMs) }),
    subject,
    subjectPublicKeyInfo,
    extensions: new x509.Extensions([
      ...uses,
      // Python rejects certificates without these two key identifiers.
      extension(x509.id_ce_subjectKeyIdentifier, new x509.SubjectKeyIdentifier(keyId(subjectPublicKeyInfo))),
      extension(x509.id_ce_authorityKeyIdentifier, new x509.AuthorityKeyIdentifier({ keyIdentifier })),
    ]),
  })
  const signature = sign('sha256', Buffer.from(AsnConvert.serialize(tbsCertificate)), by?.key ?? privateKey)
  const signatureValue = Uint8Array.from(signature).buffer
  const der = AsnConvert.serialize(new x509.Certificate({ tbsCertificate, signatureAlgorithm, signatureValue }))
  return {
    cert: String(new X509Certificate(Buffer.from(der))),
    key: String(privateKey.export({ type: 'pkcs8', format: 'pem' })),
  }
}

const extension = (extnID: string, content: object, critical = false): x509.Extension =>
  new x509.Extension({ extnID, critical, extnValue: new OctetString(AsnConvert.serialize(content)) })

/**
 * Returns the issuer's key identifier, preferring the one stated in its certificate. A user's own CA may have computed
 * it in any way, and OpenSSL needs an exact match.
 */
function keyIdOf(issuer: Pick<x509.TBSCertificate, 'subjectPublicKeyInfo' | 'extensions'>): x509.KeyIdentifier {
  const stated = issuer.extensions?.find(({ extnID }) => extnID === x509.id_ce_subjectKeyIdentifier)
  if (stated === undefined) return new x509.KeyIdentifier(keyId(issuer.subjectPublicKeyInfo))
  return AsnConvert.parse(stated.extnValue, x509.KeyIdentifier)
}

/** The usual identifier of a key (RFC 5280, 4.2.1.2). It only names the key, so SHA-1 protects nothing here. */
const keyId = ({ subjectPublicKey }: x509.SubjectPublicKeyInfo): Uint8Array =>
  Uint8Array.from(createHash('sha1').update(Buffer.from(subjectPublicKey)).digest())

/** X.509 allows no fractions of a second. */
const inSeconds = (ms: number): Date => new Date(Math.floor(ms / 1_000) * 1_000)
