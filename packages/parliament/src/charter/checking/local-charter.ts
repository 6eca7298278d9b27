import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync } from 'node:fs'
import { basename } from 'node:path'
import { cleanCertificates, cleanPrivateKey, PEM_BYTES_MAX } from '@paxon/messenger'
import { checkSecrets, rightsDigestOf } from '@paxon/priest'
import { ParliamentError } from '@paxon/wire'
import { readSecrets } from '../../reloading/secrets.js'
import { type Charter, charterFile, NEW_SECRET, OLD_SECRET, readCharter } from '../charter.js'

export interface Authority {
  /** Its fingerprint. */
  readonly id: string
  readonly pem: string
  /** Whether `init` or `authority` has made it. */
  readonly isOwn: boolean
}

/** All of a charter that priests load, and the files of a change that is under way. */
export interface LocalCharter extends Charter {
  /** The secrets of the files `accepted-*`, by the names of those. */
  readonly accepted: ReadonlyMap<string, string>
  /** Each of those but the main secret, once. */
  readonly otherSecrets: readonly string[]
  /** Whether a new secret is accepted, and is yet to become the main one. */
  readonly awaitsNewSecret: boolean
  readonly entries: readonly string[]
  readonly rightsDigest: string
  readonly trusted: readonly Authority[]
  /** Whether `cat` can append a certificate to `ca.crt`, which needs UTF-8 and a line end in both files. */
  readonly canAppend: boolean
  /** The id of the authority of `ca.key`. A copy that only runs commands may lack that file. */
  readonly issuer: string | null
  /** Whether `ca.key` fits no authority, which does no harm where all priests have `--tls-cert`. */
  readonly hasStrayKey: boolean
  /** That of `ca.crt.new`. */
  readonly newAuthority: Authority | null
  readonly hasNewKey: boolean
}

/** @throws ParliamentError USAGE for a charter that a priest could not use, now or after the next step */
export async function readLocalCharter(dir: string): Promise<LocalCharter> {
  const charter = readCharter(dir)
  const { files, secret } = charter
  const read = await readSecrets({
    'secret-file': files.secret,
    'accept-secrets': null,
    rights: files.rights,
    charter: dir,
  })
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
    // If the main secret is a third one, as after a theft during a change, both others must end.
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

/** Null if there is no such file, and undefined if the key fits none of them. */
function ownerOf(keyFile: string, authorities: readonly Authority[]): Authority | null | undefined {
  if (!existsSync(keyFile)) return null
  const key = createPrivateKey(cleanPrivateKey(bytesOf(keyFile), keyFile))
  return authorities.find(({ pem }) => new X509Certificate(pem).checkPrivateKey(key))
}

export const strayKey = (keyFile: string, caFile: string): ParliamentError =>
  new ParliamentError('USAGE', `${keyFile} fits no authority in ${caFile}: take both from one charter`)
