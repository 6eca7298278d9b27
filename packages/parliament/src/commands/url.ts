import { cleanCertificates, secretText } from '@paxon/messenger'
import { cleanText, nearestName, ParliamentError, quoted, writeUrl } from '@paxon/wire'
import { charterFiles } from '../charter/charter.js'
import { command } from '../define-command.js'
import { EXIT, print } from '../output/print-and-exit-codes.js'
import { tlsFilesFrom } from '../reloading/certificates.js'
import { readSecrets } from '../reloading/secrets.js'
import { charter } from '../settings/charter.js'
import { at, dir, ISLAND, priestAddresses } from '../settings/priests.js'
import { orNull, type Settings, type Values } from '../settings/settings.js'
import { rightsFile, secretFile, secretFrom } from '../settings/shared-flags.js'
import { tlsCa } from '../settings/tls.js'

/** The flags that choose a secret, which `token` has too. */
export const secretSettings = {
  for: orNull('an entry of the rights, whose last secret it gets', cleanText, 'all rights'),
  charter,
  'secret-file': secretFile,
  rights: { ...rightsFile, describe: 'the rights file, for --for', defaultText: 'that of --charter' },
} satisfies Settings

const settings = {
  ...secretSettings,
  at: { ...at, defaultText: 'those of --charter or --dir' },
  dir,
  'tls-ca': tlsCa,
} satisfies Settings

/** Linux starts no program with a variable of over 128 KiB. */
const LONGEST = 100_000

export const url = command({
  usage: 'url',
  describe: 'print the URL with which programs connect; it has a secret in it',
  settings,
  examples: [
    ['url', 'for the parliament in ./island'],
    ['url --charter charter --for billing', 'for a service, with the rights of its entry'],
  ],
  run: async ({ values, json }) => {
    const { urls, guessed } = await priestAddresses(values)
    if (guessed) throw usage(`there is no parliament in ${ISLAND}: name one with --charter, --dir or --at`)
    const secret = values.for === null ? secretFrom(values['secret-file']) : await secretOfEntry(values.for, values)
    const { ca = [] } = (await tlsFilesFrom(values)).tls
    const authorities = [ca].flat().flatMap((pem) => cleanCertificates(pem, `--tls-ca ${values['tls-ca']}`))
    const url = writeUrl({ at: urls, ...secret, ca: authorities.join('') })
    if (url.length > LONGEST)
      throw usage(
        `${authorities.length} authorities are too many for a variable: give --tls-ca only those of the priests`,
      )
    print(json, { url }, url)
    return EXIT.DONE
  },
})

/** Reads the rights as a priest does, which refuses an entry that has the parliament's secret. */
export async function secretOfEntry(
  name: string,
  values: Values<typeof secretSettings>,
): Promise<{ readonly secret: string }> {
  const file = values.rights ?? (values.charter === null ? null : charterFiles(values.charter).rights)
  if (file === null) throw usage('--for names an entry of the rights: give --charter, or --rights and --secret-file')
  const { rights = {} } = (await readSecrets({ ...values, 'accept-secrets': null, rights: file }))?.value.secrets ?? {}
  if (!Object.hasOwn(rights, name)) {
    const meant = nearestName(name, Object.keys(rights))
    throw usage(`${file} has no entry ${quoted(name)}: ${meant === null ? 'add it first' : `did you mean ${meant}?`}`)
  }
  // While a secret is being changed, the new one is listed behind the old.
  const secret = rights[name]?.secrets.at(-1)
  if (secret === undefined) throw usage(`the entry ${name} in ${file} has no secret: name a file in its "secretFiles"`)
  return { secret: secretText(secret) }
}

const usage = (message: string) => new ParliamentError('USAGE', message)
