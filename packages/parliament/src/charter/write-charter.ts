import { randomBytes } from 'node:crypto'
import { fsyncSync } from 'node:fs'
import { type FileHandle, mkdir, open, rm } from 'node:fs/promises'
import { keepOutOfGit } from '@paxon/ledger'
import { secretWeakness } from '@paxon/messenger'
import { checkOptionsOf, listOf, ParliamentError } from '@paxon/wire'
import { charterFiles, configText } from './charter.ts'
import { type Founder, foundersFrom } from './hosts.ts'

/** The options of {@link writeCharter}. */
export interface WriteCharterOptions {
  /** The folder to write the charter to. It is created if necessary, and a new or empty folder gets a `.gitignore`. */
  readonly charter: string
  /** The founders' addresses, each as `HOST` or `NAME=HOST:PORT`. Default names: alpha, beta…; default port: 4701. */
  readonly hosts: readonly string[]
  /** The main secret to keep, for a parliament that is already running. Default: a random one. */
  readonly secret?: string | undefined
}

/**
 * Writes a new charter, as `parliament init` does: a secret, a certificate authority, and the list of founders. It
 * never overwrites an existing charter. The files are readable only by their owner.
 * @returns the founders, each with its `name`, `host`, `port` and `url`
 * @throws ParliamentError `USAGE`; no file is written then
 */
export async function writeCharter(options: WriteCharterOptions): Promise<readonly Founder[]> {
  checkOptionsOf('writeCharter', options, { charter: true, hosts: true, secret: true })
  const { charter: dir, hosts, secret = newSecret() } = options
  if (typeof dir !== 'string' || !Array.isArray(hosts) || typeof secret !== 'string')
    throw usage('writeCharter needs "charter", the path of a folder, and "hosts", a list; "secret" is a string')
  const founders = foundersFrom(hosts.map(String).flatMap(listOf))
  const weakness = secret === secret.trim() ? secretWeakness(secret) : 'has white space around it'
  if (weakness !== null) throw usage(`the secret ${weakness}: give another, or leave it out for a random one`)
  const authority = (await import('./x509.ts')).newAuthority(Date.now())
  const files = charterFiles(dir)
  const advice = 'and a charter is never overwritten: use that one, or name another folder with --charter'
  await writeAllOrNone(dir, advice, {
    [files.secret]: `${secret}\n`,
    [files.ca]: authority.cert,
    [files.caKey]: authority.key,
    [files.rights]: '{}\n',
    [files.config]: configText(founders),
  })
  return founders
}

export const newSecret = (): string => randomBytes(32).toString('hex')

/**
 * Creates files that only their owner can read. If one fails, those already created are removed.
 * @param ifExists the end of the error message for a file that already exists
 * @throws ParliamentError USAGE
 */
export async function writeAllOrNone(dir: string, ifExists: string, texts: Record<string, string>): Promise<void> {
  const made = new Map<string, FileHandle>()
  try {
    await mkdir(dir, { recursive: true, mode: 0o700 })
    keepOutOfGit(dir)
    for (const [path, text] of Object.entries(texts)) {
      const file = await open(path, 'wx', 0o600)
      made.set(path, file)
      await file.writeFile(text)
      // Under Yarn's Plug'n'Play, a `FileHandle` has no `sync`.
      fsyncSync(file.fd)
    }
  } catch (error) {
    for (const path of made.keys()) await rm(path, { force: true })
    const { code, syscall, path } = error as NodeJS.ErrnoException
    if (code === 'EEXIST' && syscall === 'open') throw usage(`${path} exists already, ${ifExists}`)
    throw usage(`cannot write into ${dir} (${code}): name a folder that this user may write with --charter`)
  } finally {
    for (const file of made.values()) await file.close()
  }
}

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)
