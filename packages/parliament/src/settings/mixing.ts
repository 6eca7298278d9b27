import { statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { cleanCertificates, PEM_BYTES_MAX, withTls } from '@paxon/messenger'
import { ParliamentError, type ParliamentUrl } from '@paxon/wire'
import { type Charter, readCharter } from '../charter/charter.ts'
import { secretFrom } from '../input/secret-file.ts'
import { RANK, type Resolved, rankOf, type Settings } from '../input/settings.ts'
import { fileBytes } from '../input/value-parsers.ts'

// Detects settings that mix two parliaments. A charter or URL gives addresses, a secret and a CA, and other settings
// may override each of them. We take a flag as deliberate. But a variable or config file may be left over from another
// parliament, so we compare its value with the charter or URL.

/** The addresses, secret and CAs that a charter or URL specifies. */
interface Named {
  readonly by: 'charter' | 'url'
  readonly at: readonly string[]
  readonly hasSecret: (secret: string | undefined) => boolean | Promise<boolean>
  readonly authorities: readonly string[]
}

/**
 * Checks the other settings against a charter.
 * @param connects whether the charter selects the priests to connect to. If not, mismatches only warn: a priest must
 * still start, and `refound` needs the old parliament's secret.
 * @returns warnings. @throws ParliamentError USAGE
 */
export async function besideCharter(dir: string, resolved: Resolved<Settings>, connects: boolean): Promise<string[]> {
  const { values, origins } = resolved
  const charter = readCharter(dir)
  const at = charter.founders.map(({ url }) => url)
  const hasSecret = (secret: string | undefined) => secret === charter.secret || isFurtherSecret(secret, charter)
  const { addresses, files } = await foreignTo({ ...charter, by: 'charter', at, hasSecret }, resolved)
  const isOutranked = (name: string) => values[name] != null && rankOf(origins[name]) < rankOf(origins.charter)
  const hasOtherSecret = files.includes('secret-file') && isOutranked('secret-file')
  if (connects && (hasOtherSecret || (addresses.length > 0 && files.length > 0)))
    throw refusal('charter', [...addresses, ...files], resolved)
  const isOutside = (name: string) => isOutranked(name) && resolve(dirname(String(values[name]))) !== resolve(dir)
  // If only the addresses differ from the charter, just warn. They may belong to priests that have replaced the
  // founders, and a priest of another parliament would fail the CA and secret checks anyway.
  const doubtful = [...addresses.filter(isOutranked), ...files, ...['rights', 'accept-secrets'].filter(isOutside)]
  return doubtful.map((name) => warning('charter', name, resolved))
}

/** Checks the other settings against a URL. @returns warnings. @throws ParliamentError USAGE */
export async function besideUrl(url: ParliamentUrl, resolved: Resolved<Settings>): Promise<string[]> {
  const lead = (name: string) => rankOf(resolved.origins[name]) - rankOf(resolved.origins.url)
  if (lead('dir') > 0 || lead('charter') >= 0) return []
  const authorities = url.ca === undefined ? [] : cleanCertificates(url.ca, 'the CA of the URL')
  const hasSecret = (secret: string | undefined) => secret === url.secret
  const foreign = await foreignTo({ by: 'url', at: url.at, authorities, hasSecret }, resolved)
  // Ignore settings with lower priority than the URL, and files that only supply what the URL omits.
  const addresses = foreign.addresses.filter((name) => lead(name) >= 0)
  const files = foreign.files.filter((name) => lead(name) >= 0 && url[name === 'tls-ca' ? 'ca' : 'secret'])
  if (addresses.length > 0 && files.length > 0) throw refusal('url', [...addresses, ...files], resolved)
  return [...(url.secret === undefined ? addresses : []), ...files].map((name) => warning('url', name, resolved))
}

/**
 * Returns the settings that may be left over from a variable or config file, and match nothing in the charter or URL.
 */
async function foreignTo({ by, at, hasSecret, authorities }: Named, { values, origins }: Resolved<Settings>) {
  const isLeftOver = (name: string) =>
    rankOf(origins[name]) === RANK.VARIABLE ||
    (rankOf(origins[name]) === RANK.CONFIG && rankOf(origins[by]) > RANK.CONFIG)
  const isKnown = (url: string) => at.some((own) => new URL(withTls(own)).host === new URL(withTls(url)).host)
  const addresses = ['at', 'god'].filter((name) => isLeftOver(name) && !(values[name] as string[]).some(isKnown))
  const fits = {
    'secret-file': (path: string) => hasSecret(secretFrom(path).secret),
    'tls-ca': (path: string) =>
      cleanCertificates(fileBytes(path, PEM_BYTES_MAX), path).some((pem) => authorities.includes(pem)),
  }
  const files: string[] = []
  for (const [name, isOwn] of Object.entries(fits).filter(([name]) => isLeftOver(name))) {
    const path = String(values[name])
    try {
      // A pipe can be read only once, so it cannot be compared.
      if (!statSync(path).isFile() || !(await isOwn(path))) files.push(name)
    } catch {
      // Ignore: the command reads the file itself, and reports the error.
    }
  }
  return { addresses, files }
}

/** Whether `secret` is in one of the charter's `accepted-*` files, or belongs to an entry of its rights file. */
async function isFurtherSecret(secret: string | undefined, { dir, files }: Charter): Promise<boolean> {
  const { readSecrets } = await import('../reloading/secrets.ts')
  const paths = { 'secret-file': files.secret, 'accept-secrets': null, rights: files.rights, charter: dir }
  const read = await readSecrets(paths).catch(() => null)
  return Object.values({ ...read?.value.ofFolder, ...read?.value.ofEntries }).some((each) => each === secret)
}

function refusal(by: string, names: readonly string[], { origins }: Resolved<Settings>): ParliamentError {
  const [others, flags] = [names.map((name) => origins[name]).join(', '), names.map((name) => `--${name}`).join(', ')]
  return new ParliamentError(
    'USAGE',
    `the settings seem to be of two parliaments, since ${origins[by]} does not match ${others}: unset what is not meant, or give ${flags} on the command line`,
  )
}

const warning = (by: string, name: string, { origins }: Resolved<Settings>): string =>
  `${origins[name]} is used, though it differs from what ${origins[by]} has: unset it if it is of another parliament, or else give it as --${name}`
