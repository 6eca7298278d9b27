import { closeSync, fstatSync, openSync, readSync } from 'node:fs'
import { resolve } from 'node:path'
import { type Backup, readBackup } from '@paxon/ledger'
import { type OptionNames, warnOfIgnored } from '@paxon/messenger'
import { isName, type Name, SEATS_MAX } from '@paxon/synod'
import { badRequest, checkOptions, definedOf, nameValue, type Optional, ParliamentError } from '@paxon/wire'
import {
  type IslandWriterOptions,
  nodeIslandWriter,
  WRITER_OPTIONS,
  type WrittenIsland,
  writeIslandWith,
} from './write-island.js'

export interface RestoreOptions extends Optional<IslandWriterOptions> {
  /** The backup: the path of its file, or all of its bytes. */
  readonly file: string | Uint8Array
  /** The folder of the new island. It must not exist yet, or be empty. */
  readonly dir: string
  /** The names of its priests; those of the old parliament unless given. */
  readonly priests?: readonly string[] | undefined
}

const OPTIONS: OptionNames<RestoreOptions> = { file: true, dir: true, priests: true, ...WRITER_OPTIONS }

export interface Restored extends WrittenIsland {
  /** What the backup was of: the old parliament, and the decree as of which it has the state. */
  readonly from: { readonly parliament: string; readonly decree: number }
}

/**
 * Founds another parliament with the state of a backup, by writing the folders of its priests. `parliament up --dir`
 * starts them, and so does `parliament priest`, if each folder is copied to the machine of its priest.
 * @throws ParliamentError USAGE where the backup is damaged, or there is something in the folder already; BAD_REQUEST
 * for a wrong option
 */
export async function restore(options: RestoreOptions): Promise<Restored> {
  checkIslandOptions('the options of restore', options, ['file'])
  warnOfIgnored('restore', options, OPTIONS)
  const { file, dir, priests, ...given } = options
  if (typeof file !== 'string' && !(file instanceof Uint8Array))
    throw badRequest(`file is ${nameValue(file)}: give the path of a backup as text, or all of its bytes.`)
  const backup = backupIn(file)
  const { parliament, decree, snapshot, law, alpha } = backup
  const names = priests === undefined ? backup.priests : priestNames(priests)
  const old = { snapshot, law, alpha, lastNumber: decree }
  const island = await writeIslandWith(old, resolve(dir), names, { ...nodeIslandWriter(), ...definedOf(given) })
  return { ...island, from: { parliament, decree } }
}

/**
 * Checks what a program without types may get wrong in the options of `restore` and `refound`.
 * @param names the options that only one of the two has
 * @throws ParliamentError BAD_REQUEST
 */
export function checkIslandOptions(
  what: string,
  options: Pick<RestoreOptions, 'dir' | 'priests'>,
  names: readonly string[],
): void {
  checkOptions(what, options, ['dir', 'priests', ...names])
  const { dir, priests } = options
  if (typeof dir !== 'string' || dir === '') throw badRequest(`dir is ${nameValue(dir)}: give the path of a folder.`)
  if (priests !== undefined && !Array.isArray(priests))
    throw badRequest(`priests is ${nameValue(priests)}: give a list of names, such as ["alpha"], or leave it out.`)
}

/** @throws ParliamentError USAGE */
export function priestNames(given: readonly string[]): readonly Name[] {
  const names = given.map((text) => {
    if (isName(text)) return text
    throw new ParliamentError(
      'USAGE',
      `${nameValue(text)} is no name of a priest: write small letters, digits and dashes, such as alpha`,
    )
  })
  if (names.length < 1 || names.length > SEATS_MAX)
    throw new ParliamentError('USAGE', `a parliament has 1 to ${SEATS_MAX} priests, not ${names.length}`)
  const twice = names.find((name, index) => names.indexOf(name) !== index)
  if (twice !== undefined) throw new ParliamentError('USAGE', `${twice} is named twice: give each priest its own name`)
  return names
}

function backupIn(file: string | Uint8Array): Backup {
  const [name, bytes] = typeof file === 'string' ? [file, wholeFile(file)] : ['the backup', Buffer.from(file)]
  try {
    return readBackup(bytes)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new ParliamentError('USAGE', `${name} ${error.message}`)
  }
}

const CHUNK_BYTES = 16 * 1024 * 1024

/** Also reads pipes, and files that are too large for `readFileSync`. @throws ParliamentError USAGE */
function wholeFile(path: string): Buffer {
  try {
    const fd = openSync(path, 'r')
    try {
      let bytes = Buffer.allocUnsafe(fstatSync(fd).size + 1)
      for (let length = 0; ; ) {
        const count = readSync(fd, bytes, length, Math.min(CHUNK_BYTES, bytes.length - length), null)
        if (count === 0) return bytes.subarray(0, length)
        length += count
        if (length === bytes.length) bytes = Buffer.concat([bytes], 2 * length + CHUNK_BYTES)
      }
    } finally {
      closeSync(fd)
    }
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException
    throw new ParliamentError(
      'USAGE',
      `${path} cannot be read (${code}): name the file that "parliament backup" has written`,
      'none',
      { cause: error },
    )
  }
}
