import { statSync } from 'node:fs'
import { join } from 'node:path'
import { cleanCertificates, PEM_BYTES_MAX } from '@paxon/messenger'
import { ParliamentError, quoted } from '@paxon/wire'
import { inputJson } from '../input/json-input.ts'
import { SECRET_BYTES_MAX, secretIn } from '../input/secret-file.ts'
import { fileBytes, shownPath } from '../input/value-parsers.ts'
import { type Founder, foundersFrom } from './hosts.ts'

// A charter is a folder with the secrets, the CA and the configuration that all machines of a parliament share. It
// needs no subfolders and its files may be symlinks, so that it can be mounted as a Kubernetes Secret.

/** Each of a charter's files except the CA key can also be given with a flag. */
export const charterFiles = (dir: string) => ({
  secret: join(dir, 'secret'),
  ca: join(dir, 'ca.crt'),
  caKey: join(dir, 'ca.key'),
  rights: join(dir, 'rights.json'),
  config: join(dir, 'config.json'),
})

/** Names of the files that hold the old and the new main secret during a rotation. */
export const OLD_SECRET = 'accepted-old'
export const NEW_SECRET = 'accepted-new'

export interface Charter {
  readonly dir: string
  readonly files: ReturnType<typeof charterFiles>
  readonly founders: readonly Founder[]
  readonly secret: string
  /** Every CA certificate in `ca.crt`, as normalized PEM. */
  readonly authorities: readonly string[]
}

export const CONFIG_BYTES_MAX = 65_536

/**
 * Reads the charter files that are needed to connect. Priests read `rights.json` and the CA key separately.
 * @throws ParliamentError USAGE, which names the file and reveals no secret
 */
export function readCharter(dir: string): Charter {
  if (!isFolder(dir))
    throw new ParliamentError(
      'USAGE',
      `there is no charter in ${shownPath(dir)}: name the folder that "parliament init" has written, or a copy of it`,
    )
  const files = charterFiles(dir)
  return {
    dir,
    files,
    founders: charterFile(files.config, CONFIG_BYTES_MAX, foundersIn),
    secret: charterFile(files.secret, SECRET_BYTES_MAX, secretIn),
    authorities: charterFile(files.ca, PEM_BYTES_MAX, (bytes) => cleanCertificates(bytes, files.ca)),
  }
}

/**
 * Returns the charter, and the names of the priests for which `restore` and `refound` write data folders. With a
 * charter, these must be the names of its founding priests: a founder with another name would start with an empty
 * folder.
 * @throws ParliamentError USAGE
 */
export function restoredFor(values: { readonly charter: string | null; readonly priests: readonly string[] | null }) {
  const charter = values.charter === null ? null : readCharter(values.charter)
  const priests = charter?.founders.map(({ name }) => name) ?? values.priests
  if (values.priests !== null && String(values.priests) !== String(priests))
    throw new ParliamentError(
      'USAGE',
      `the founders of the charter are ${priests?.join(', ')}: leave --priests out, or change them in ${charter?.files.config}`,
    )
  return { charter, priests: priests ?? undefined }
}

/**
 * Whether `dir` is a folder. Also true if permission is denied, so that the caller goes on and fails with an error that
 * names the unreadable file.
 */
function isFolder(dir: string): boolean {
  try {
    return statSync(dir).isDirectory()
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EACCES'
  }
}

/**
 * Reads one file of a charter and parses it with `make`.
 * @param make may throw a RangeError, whose message is shown after the file's path
 * @throws ParliamentError USAGE
 */
export function charterFile<T>(path: string, bytesMax: number, make: (bytes: Uint8Array) => T): T {
  try {
    return make(fileBytes(path, bytesMax))
  } catch (error) {
    const { code, syscall, message } = error as NodeJS.ErrnoException
    if (!(error instanceof RangeError) && syscall === undefined) throw error
    const unread =
      code === 'ENOENT'
        ? 'is missing: copy the whole charter again'
        : `cannot be read (${code}): give the charter to the user that runs this`
    throw new ParliamentError('USAGE', `the charter's file ${path} ${syscall === undefined ? message : unread}`)
  }
}

/** The content of `config.json`: the settings `--priests` and `--at`, in the same order. */
export function configText(founders: readonly Founder[]): string {
  const config = { priests: founders.map(({ name }) => name), at: founders.map(({ url }) => url) }
  return `${JSON.stringify(config, null, 2)}\n`
}

/** Parses `config.json`. @throws RangeError whose message is meant to follow the file's path */
export function foundersIn(bytes: Uint8Array): readonly Founder[] {
  const { priests, at, ...others } = Object(inputJson(bytes)) as Record<string, unknown>
  if (!Array.isArray(priests) || !Array.isArray(at) || priests.length !== at.length)
    throw new RangeError('does not name the founders: write their names as "priests", and as many addresses as "at"')
  const [other] = Object.keys(others)
  if (other !== undefined)
    throw new RangeError(`has ${quoted(other)}, and may only name the founders: give other settings with --config`)
  try {
    return foundersFrom(priests.map((name, index) => `${name}=${String(at[index]).replace(/^wss:\/\/|\/$/g, '')}`))
  } catch (error) {
    throw error instanceof ParliamentError ? new RangeError(`has a mistake, since ${error.message}`) : error
  }
}
