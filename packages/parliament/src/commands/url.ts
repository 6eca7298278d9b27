import { existsSync } from 'node:fs'
import { isOwner } from '@paxon/law'
import { cleanCertificates, learntAddress, secretText } from '@paxon/messenger'
import { cleanText, nearestName, ParliamentError, type ParliamentUrl, quoted, standingOf, writeUrl } from '@paxon/wire'
import { charterFiles } from '../charter/charter.ts'
import { command } from '../define-command.ts'
import { secretFrom } from '../input/secret-file.ts'
import { flag, list, orNull, rankOf, type Settings, type Values } from '../input/settings.ts'
import { url as addressFrom } from '../input/value-parsers.ts'
import { EXIT, print, warn } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { readSecrets } from '../reloading/secrets.ts'
import { charter } from '../settings/charter.ts'
import { ISLAND } from '../settings/island-secret.ts'
import { at, dir, priestAddresses } from '../settings/priests.ts'
import { countdown, deadline, rightsFile, roundTrip, secretFile } from '../settings/shared-flags.ts'
import { tlsCa } from '../settings/tls.ts'
import { accessWith, askStatus, surveyPriests } from '../survey/ask-all-priests.ts'
import { accessOf } from './account.ts'

/** The flags that select a secret, shared by `url` and `token`. */
export const secretSettings = {
  for: orNull('an account or an entry of the rights file, whose last secret it gets', cleanText, 'all rights'),
  charter,
  'secret-file': secretFile,
  rights: { ...rightsFile, describe: 'the rights file, for --for', defaultText: 'that of --charter' },
  at: { ...at, defaultText: 'those of --charter or --dir' },
  dir,
  'tls-ca': tlsCa,
  deadline: { ...deadline, describe: 'how long to ask the priests for an account' },
  'round-trip': roundTrip,
} satisfies Settings

/** The maximum URL length. Linux refuses to start a program with an environment variable over 128 KiB. */
const LONGEST = 100_000

function pairFrom(text: string): [inner: string, outer: string] {
  const [inner, outer, more] = text.split('=')
  if (!inner || !outer || more !== undefined)
    throw new RangeError('write pairs, such as ws://beta:4701=ws://127.0.0.1:4702')
  return [addressFrom(inner), addressFrom(outer)]
}

export const url = command({
  usage: 'url',
  describe: 'print the URL with which programs connect; it has a secret in it',
  settings: {
    ...secretSettings,
    for: {
      ...secretSettings.for,
      describe: `${secretSettings.for.describe}; for an account, the usual form is "parliament account url"`,
    },
    'published-at': list<ReadonlyMap<string, string> | null>(
      'pairs INNER=OUTER of addresses: print OUTER in place of INNER, as for programs outside a container',
      (texts) => new Map(texts.map(pairFrom)),
      { env: 'PARLIAMENT_PUBLISHED_AT', default: null },
    ),
    present: flag('ask the priests which have seats now, and name those; by default it names those of the charter'),
  },
  examples: [
    ['url', 'for the parliament in ./island'],
    ['url --charter charter --for billing', 'for an entry of the rights file'],
    ['url --charter charter --present', 'after a change of the roll'],
  ],
  run: async ({ values, origins, json }) => {
    // `published-at` describes one particular parliament. If it comes from an environment variable, say, while a flag
    // selects the parliament, the two may not match. So ignore it if its source has the lower priority.
    const isOutranked = [origins.at, origins.dir, origins.charter].some(
      (of) => rankOf(of) > rankOf(origins['published-at']),
    )
    const published = isOutranked ? null : values['published-at']
    const { urls, guessed } = await priestAddresses(values)
    if (guessed) throw usage(`there is no parliament in ${ISLAND}: name one with --charter, --dir or --at`)
    const secret = values.for === null ? secretFrom(values['secret-file']) : await secretFor(values.for, values)
    const { ca = [] } = (await tlsFilesFrom(values)).tls
    const authorities = [ca].flat().flatMap((pem) => cleanCertificates(pem, `--tls-ca ${values['tls-ca']}`))
    const at = (values.present ? await presentUrls(values) : urls).map((inner) => published?.get(inner) ?? inner)
    const url = writeUrl({ at, ...secret, ca: authorities.join('') })
    if (url.length > LONGEST)
      throw usage(
        `${authorities.length} authorities are too many for a variable: give --tls-ca only those of the priests`,
      )
    print(json, { url }, url)
    return EXIT.DONE
  },
})

/** Returns the addresses of the priests that are on the roll or about to join it, including those that are down. */
async function presentUrls(values: Values<typeof secretSettings>): Promise<string[]> {
  const addresses = await priestAddresses(values)
  const access = accessWith(values['secret-file'], (await tlsFilesFrom(values)).tls)
  const leftMs = countdown(values.deadline)
  const lines = await surveyPriests(addresses, (url, parliament) => askStatus(url, parliament, access, leftMs))
  const seated = lines.filter((line) => ['seat', 'to be added', 'to be removed'].includes(`${standingOf(line, lines)}`))
  if (seated.length > 0) return seated.map(({ url }) => learntAddress(addresses.urls, url))
  throw new ParliamentError('UNREACHABLE', 'no priest tells the roll: name one of the present priests with --at')
}

type SecretValues = Values<typeof secretSettings> & { readonly url?: ParliamentUrl | null }

/**
 * Returns the secret of a rights file entry or of an account. The priests are asked only if the file has no such entry.
 */
export async function secretFor(name: string, values: SecretValues): Promise<{ readonly secret: string }> {
  const entry = await secretOfEntry(name, values)
  if ('secret' in entry) return entry
  if (!isOwner(name) || (await priestAddresses(values)).guessed) throw usage(entry.missing)
  try {
    const { secret } = await accessOf(name, { url: null, ...values })
    return { secret }
  } catch (error) {
    if (!(error instanceof ParliamentError) || error.code === 'ABORTED') throw error
    throw usage(`${entry.missing}. Asking for an account of that name failed: ${error.message}`)
  }
}

/**
 * Looks up an entry's secret. The rights file is validated as a priest would, so an entry with the main secret is an
 * error.
 */
async function secretOfEntry(name: string, values: SecretValues): Promise<{ secret: string } | { missing: string }> {
  const file = values.rights ?? (values.charter === null ? null : charterFiles(values.charter).rights)
  if (file === null)
    return { missing: 'for an entry of the rights file, give --charter, or --rights and --secret-file' }
  if (values.rights === null && !existsSync(file)) return { missing: `there is no ${file}` }
  const read = await readSecrets({ ...values, 'accept-secrets': null, rights: file })
  // A missing file may be the one with the entry, or with its last secret.
  if (read?.losses[0] !== undefined) warn(read.losses[0])
  const { rights = {} } = read?.value.secrets ?? {}
  if (!Object.hasOwn(rights, name)) {
    const meant = nearestName(name, Object.keys(rights))
    return { missing: `${file} has no entry ${quoted(name)}${meant === null ? '' : ` (did you mean ${meant}?)`}` }
  }
  // Take the last secret: during a rotation, the new one is listed after the old.
  const secret = rights[name]?.secrets.at(-1)
  if (secret === undefined) throw usage(`the entry ${name} in ${file} has no secret: name a file in its "secretFiles"`)
  return { secret: secretText(secret) }
}

const usage = (message: string) => new ParliamentError('USAGE', message)
