import { dirname, resolve } from 'node:path'
import { ACCEPTED_SECRETS_MAX, checkSecrets, ENTRY_SECRETS_MAX, entriesIn, type Secrets } from '@paxon/priest'
import { ParliamentError } from '@paxon/wire'
import { CONFIG_BYTES_MAX, charterFiles, foundersIn } from '../charter/charter.ts'
import { inputJson } from '../input/json-input.ts'
import { SECRET_BYTES_MAX, secretIn, unusableSecretFile } from '../input/secret-file.ts'
import { shownPath } from '../input/value-parsers.ts'
import { type Files, Reread } from './reread.ts'

// Loads a server's secrets: its main one, other accepted ones, and those in the rights file.

/** A larger file is assumed to be the wrong file. */
const RIGHTS_BYTES_MAX = 256 * 1024

interface SecretValues {
  readonly 'secret-file': string | null
  readonly 'accept-secrets': string | null
  readonly rights?: string | null
  readonly law?: string | null
  /**
   * The charter folder. If `accept-secrets` is not given, the accepted secrets are its `accepted-*` files. (They cannot
   * be in a subfolder, since a Kubernetes Secret has none.)
   */
  readonly charter?: string | null
}

/** The last valid secret read from each file, by path. */
type Texts = Readonly<Record<string, string>>

/** An entry of the rights file, with the resolved paths of its secrets. */
interface Entry {
  readonly name: string
  readonly prefixes: object
  readonly paths: readonly string[]
}

export interface SecretFiles {
  readonly secrets: Secrets & { readonly secret: string }
  readonly ofFolder: Texts
  readonly entries: readonly Entry[]
  readonly ofEntries: Texts
}

type Rights = Pick<SecretFiles, 'entries' | 'ofEntries'>

/**
 * Reads all secret files. On a reread, an unusable file keeps its old value while the others are still updated. That
 * way, a typo in the rights file cannot hold up the replacement of a stolen secret. But a file that is gone
 * gives no access, apart from the main secret, without which anybody would have it.
 * @returns null if no secret is configured
 * @throws ParliamentError USAGE, which never reveals a file's content
 */
export async function readSecrets(values: SecretValues): Promise<Reread<SecretFiles> | null> {
  const { 'secret-file': own, 'accept-secrets': folder, rights: file = null, law = null, charter = null } = values
  if (own === null && folder === null && file === null) return null
  if (own === null)
    throw usage(
      `without a secret anybody may do everything, so ${file === null ? '--accept-secrets' : '--rights'} would protect nothing: give --secret-file FILE too`,
    )
  const [accepted, prefix] = folder === null ? [charter, 'accepted-'] : [folder, '']
  return await Reread.start<SecretFiles>('the secrets', async (files, before) => {
    const secret = await orAsBefore(files, before?.secrets.secret, ownSecretAt(files, own))
    const ofFolder =
      accepted === null ? {} : await orAsBefore(files, before?.ofFolder, folderAt(files, accepted, prefix, before))
    // Also validate config.json, although only startup needs it. A mistake is then logged right after the edit, and not
    // first at the next restart.
    if (charter !== null && before !== null)
      await orAsBefore(
        files,
        [],
        files.read("the charter's file", charterFiles(charter).config, CONFIG_BYTES_MAX, foundersIn),
      )
    const shared = { secret, acceptSecrets: Object.values(ofFolder) }
    if (file === null) return { secrets: shared, ofFolder, entries: [], ofEntries: {} }
    const joined = (read: Rights): SecretFiles => {
      const secrets = { ...shared, rights: rightsOf(read) }
      ofRightsFile(file, () => checkSecrets(secrets, law === null))
      return { secrets, ofFolder, ...read }
    }
    try {
      return joined(await rightsAt(files, file, before?.ofEntries ?? {}))
    } catch (error) {
      if (before === null || !(error instanceof ParliamentError)) throw error
      files.skipped.push(error.message)
      const ofEntries: Record<string, string> = {}
      for (const [path, text] of Object.entries(before.ofEntries))
        if (!(await files.isGone(path))) ofEntries[path] = text
      return joined({ entries: before.entries, ofEntries })
    }
  })
}

const secretAt = (files: Files, what: string, file: string): Promise<string> =>
  files.read(what, file, SECRET_BYTES_MAX, secretIn)

const ownSecretAt = (files: Files, file: string): Promise<string> =>
  secretAt(files, '', file).catch((error: Error) => Promise.reject(unusableSecretFile(file, error.cause ?? error)))

/** Keeps the last value while a file cannot be used: an editor empties a file for a moment when it saves it. */
async function orAsBefore<T>(files: Files, before: T | undefined, reading: Promise<T>): Promise<T> {
  try {
    return await reading
  } catch (error) {
    if (before === undefined || !(error instanceof ParliamentError)) throw error
    files.skipped.push(error.message)
    return before
  }
}

async function folderAt(files: Files, folder: string, prefix: string, before: SecretFiles | null): Promise<Texts> {
  if (before !== null && (await files.isGone(folder))) {
    // The priest would not start without it.
    files.skipped.push('the folder of accepted secrets is gone, and its secrets with it: make it again')
    return {}
  }
  const all = await files.namesIn('', folder).catch((error: Error) => Promise.reject(unusableFolder(error)))
  const names = all.filter((name) => name.startsWith(prefix))
  if (names.length > ACCEPTED_SECRETS_MAX)
    throw usage(
      `the folder of accepted secrets ${folder} has ${names.length} files, and the limit is ${ACCEPTED_SECRETS_MAX}: remove old ones`,
    )
  const texts: Record<string, string> = {}
  for (const file of names.map((name) => resolve(folder, name))) {
    // A link stays in the folder when its target is deleted.
    if (await files.isGone(file)) {
      files.losses.push(`the accepted secret ${shownPath(file)} does not exist`)
      continue
    }
    const text = await orAsBefore(files, before?.ofFolder[file] ?? null, secretAt(files, 'the accepted secret', file))
    if (text !== null) texts[file] = text
  }
  return texts
}

/**
 * Builds the error for an unreadable `--accept-secrets` folder, without its path. The library's option `acceptSecrets`
 * takes the secrets themselves, so the "path" may be a secret given by mistake.
 */
function unusableFolder(error: Error): ParliamentError {
  const { code = 'no path' } = (error.cause ?? error) as NodeJS.ErrnoException
  return usage(`the folder of accepted secrets cannot be read (${code}): give --accept-secrets a readable folder`)
}

async function rightsAt(files: Files, file: string, before: Texts): Promise<Rights> {
  const entries: Entry[] = []
  const ofEntries: Record<string, string> = {}
  if (await files.isGone(file)) {
    files.losses.push(`the rights file ${shownPath(file)} does not exist, so there are no entries`)
    return { entries, ofEntries }
  }
  const json = await files.read('the rights file', file, RIGHTS_BYTES_MAX, inputJson)
  for (const [name, { secretFiles, ...prefixes }] of ofRightsFile(file, () => entriesIn(json, 'secretFiles'))) {
    const paths = ofRightsFile(file, () => pathsIn(name, secretFiles)).map((given) => resolve(dirname(file), given))
    entries.push({ name, prefixes, paths })
    for (const [at, path] of paths.entries()) {
      const what = `secret file ${at + 1} of the entry ${name} in ${file}`
      if (await files.isGone(path)) files.losses.push(`${what} does not exist: ${WHERE_PATHS_BEGIN}`)
      else ofEntries[path] = await orAsBefore(files, before[path], entrySecretAt(files, path, what))
    }
  }
  return { entries, ofEntries }
}

/** The cast is safe because `checkSecrets` validates the prefixes afterwards. */
const rightsOf = ({ entries, ofEntries }: Rights) =>
  Object.fromEntries(
    entries.map(({ name, prefixes, paths }) => [
      name,
      { ...prefixes, secrets: paths.flatMap((path) => ofEntries[path] ?? []) },
    ]),
  ) as Secrets['rights']

const WHERE_PATHS_BEGIN = 'check its path, which counts from the folder of the rights file'

/** Reads an entry's secret. Errors omit the path, since a user may have written the secret itself there. */
async function entrySecretAt(files: Files, file: string, what: string): Promise<string> {
  try {
    return await secretAt(files, '', file)
  } catch (error) {
    const { cause } = error as Error
    if (cause instanceof RangeError) throw usage(`${what} ${cause.message}`)
    const { code = 'no path' } = (cause ?? error) as NodeJS.ErrnoException
    throw usage(`${what} cannot be read (${code}): ${WHERE_PATHS_BEGIN}`)
  }
}

function pathsIn(name: string, given: unknown): readonly string[] {
  const isPath = (each: unknown): each is string => typeof each === 'string' && each !== ''
  if (Array.isArray(given) && given.length <= ENTRY_SECRETS_MAX && given.every(isPath)) return given
  throw usage(`"secretFiles" of the entry ${name} must be a list of up to ${ENTRY_SECRETS_MAX} paths of files`)
}

function ofRightsFile<T>(file: string, check: () => T): T {
  try {
    return check()
  } catch (error) {
    throw error instanceof ParliamentError ? usage(`in the rights file ${file}, ${error.message}`) : error
  }
}

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
