import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { cleanCertificates, cleanPrivateKey, PEM_BYTES_MAX } from '@paxon/messenger'
import { checkSecrets, rightsDigestOf } from '@paxon/priest'
import { ParliamentError } from '@paxon/wire'
import { type Charter, charterFile, NEW_SECRET, OLD_SECRET, readCharter } from '../charter/charter.ts'
import { warn } from '../output/print-and-exit-codes.ts'
import { readSecrets } from '../reloading/secrets.ts'

export interface Authority {
  /** The SHA-256 fingerprint of the CA certificate. */
  readonly id: string
  readonly pem: string
  /** Whether `parliament init` or `parliament authority` created this CA. */
  readonly isOwn: boolean
}

/**
 * The charter on this machine: all that priests load from it, plus the files of an unfinished secret or CA rotation.
 */
export interface LocalCharter extends Charter {
  /** The secrets in the `accepted-*` files, by file name. */
  readonly accepted: ReadonlyMap<string, string>
  /** The distinct secrets in `accepted`, without the main secret. */
  readonly otherSecrets: readonly string[]
  /** Whether a new secret is accepted, and is yet to become the main one. */
  readonly awaitsNewSecret: boolean
  readonly entries: readonly string[]
  readonly rightsDigest: string
  readonly trusted: readonly Authority[]
  /** Whether `cat` can append a certificate to `ca.crt`, which needs UTF-8 and a line end in both files. */
  readonly canAppend: boolean
  /** The id of the CA that `ca.key` belongs to, or null. A machine that only runs commands may not have that file. */
  readonly issuer: string | null
  /** Whether `ca.key` matches no trusted CA. That is harmless if all priests use `--tls-cert`. */
  readonly hasStrayKey: boolean
  /** The CA in `ca.crt.new`, or null. */
  readonly newAuthority: Authority | null
  readonly hasNewKey: boolean
}

/**
 * Reads the charter in `dir`.
 * @throws ParliamentError USAGE if a priest could not use it, now or after the next rotation step
 */
export async function readLocalCharter(dir: string): Promise<LocalCharter> {
  const charter = readCharter(dir)
  const { files, secret } = charter
  const read = await readSecrets({
    'secret-file': files.secret,
    'accept-secrets': null,
    rights: files.rights,
    charter: dir,
  })
  for (const loss of read?.losses ?? []) warn(loss)
  const rights = read?.value.secrets.rights ?? {}
  const accepted = new Map(Object.entries(read?.value.ofFolder ?? {}).map(([path, text]) => [basename(path), text]))
  const trusted = charter.authorities.map(authorityOf)
  const newCa = `${files.ca}.new`
  const coming = existsSync(newCa) ? cleanCertificates(bytesOf(newCa), newCa).map(authorityOf) : []
  const issuer = ownerOf(files.caKey, trusted)
  const newIssuer = ownerOf(`${files.caKey}.new`, coming)
  if (newIssuer === undefined) throw strayKey(`${files.caKey}.new`, newCa)
  return {
    ...charter,
    accepted,
    otherSecrets: [...new Set(accepted.values())].filter((text) => text !== secret),
    // A rotation is only waiting while the main secret is still the old one. If someone replaced the main secret in
    // mid-rotation, say after a theft, both `accepted-*` secrets must be revoked instead.
    awaitsNewSecret: accepted.get(OLD_SECRET) === secret && (accepted.get(NEW_SECRET) ?? secret) !== secret,
    entries: Object.keys(rights),
    rightsDigest: rightsDigestOf(checkSecrets({ secret, rights }, true)),
    trusted,
    canAppend: coming.length === 1 && [files.ca, newCa].every((path) => /^-[^\0]*\n$/.test(String(bytesOf(path)))),
    issuer: issuer?.id ?? null,
    hasStrayKey: issuer === undefined,
    newAuthority: newIssuer ?? coming.find(({ id }) => id === issuer?.id) ?? coming[0] ?? null,
    hasNewKey: newIssuer !== null,
  }
}

const bytesOf = (path: string): Buffer => charterFile(path, PEM_BYTES_MAX, (bytes) => Buffer.from(bytes))

function authorityOf(pem: string): Authority {
  const { fingerprint256, subject } = new X509Certificate(pem)
  return { id: fingerprint256, pem, isOwn: /^CN=Paxon charter [\da-f]{8}$/.test(subject) }
}

/** Returns the CA that the key belongs to: null if `keyFile` does not exist, undefined if no CA matches. */
function ownerOf(keyFile: string, authorities: readonly Authority[]): Authority | null | undefined {
  if (!existsSync(keyFile)) return null
  const key = createPrivateKey(cleanPrivateKey(bytesOf(keyFile), keyFile))
  return authorities.find(({ pem }) => new X509Certificate(pem).checkPrivateKey(key))
}

export const strayKey = (keyFile: string, caFile: string): ParliamentError =>
  new ParliamentError('USAGE', `${keyFile} fits no authority in ${caFile}: take both from one charter`)
