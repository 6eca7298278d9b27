import { resolve } from 'node:path'
import { checkOptionsOf } from '@paxon/messenger'
import { isName, type Name, SEATS_MAX } from '@paxon/synod'
import { badRequest, definedOf, nameValue, type Optional, type OptionNames, ParliamentError } from '@paxon/wire'
import { type BackupFile, BackupSource } from './backup-source.js'
import {
  ISLAND_OPTIONS,
  type IslandWriterOptions,
  type NewIslandOptions,
  nodeIslandWriter,
  type WrittenIsland,
  writeIslandWith,
} from './write-island.js'

export interface RestoreOptions extends NewIslandOptions, Optional<IslandWriterOptions> {
  /** The backup: the path of its file, all of its bytes, or a stream of them. It may be compressed with gzip. */
  readonly file: BackupFile
  /** @internal So many bytes of the state were read. */
  readonly onRead?: ((bytes: number, of: number) => void) | undefined
}

const OPTIONS: OptionNames<RestoreOptions> = { file: true, onRead: true, ...ISLAND_OPTIONS }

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
  checkIslandOptions('restore', options, OPTIONS)
  const { file, dir, priests, endLeases = false, onRead, ...given } = options
  if (typeof file !== 'string' && !(file instanceof Uint8Array) && !(Symbol.asyncIterator in Object(file)))
    throw badRequest(`file is ${nameValue(file)}: give the path of a backup as text, all of its bytes, or a stream.`)
  const source = new BackupSource(file)
  try {
    const { parliament, decree, law, alpha, bytes, priests: oldNames } = await source.head()
    const names = priests === undefined ? oldNames : priestNames(priests)
    const old = { snapshot: source.snapshot(onRead), bytes, law, alpha, lastNumber: decree, priests: oldNames }
    const island = await writeIslandWith(
      old,
      { dir: resolve(dir), names, endLeases },
      { ...nodeIslandWriter(), ...definedOf(given) },
    )
    return { ...island, from: { parliament, decree } }
  } catch (error) {
    throw error instanceof RangeError ? await source.refusalFor(error) : error
  } finally {
    await source.close()
  }
}

/**
 * Checks what a program without types may get wrong in the options of `restore` and `refound`.
 * @throws ParliamentError BAD_REQUEST
 */
export function checkIslandOptions(call: string, options: NewIslandOptions, names: OptionNames): void {
  checkOptionsOf(call, options, names)
  const { dir, priests, endLeases = false } = options
  if (typeof dir !== 'string' || dir === '') throw badRequest(`dir is ${nameValue(dir)}: give the path of a folder.`)
  if (priests !== undefined && !Array.isArray(priests))
    throw badRequest(`priests is ${nameValue(priests)}: give a list of names, such as ["alpha"], or leave it out.`)
  if (typeof endLeases !== 'boolean') throw badRequest(`endLeases is ${nameValue(endLeases)}: give true or false.`)
}

/** @throws ParliamentError USAGE */
export function priestNames(given: readonly string[]): readonly Name[] {
  const names = given.map((text) => {
    if (isName(text)) return text
    throw new ParliamentError(
      'USAGE',
      `${nameValue(text)} is not a valid priest name: write lower-case letters, digits and dashes, such as alpha`,
    )
  })
  if (names.length < 1 || names.length > SEATS_MAX)
    throw new ParliamentError('USAGE', `a parliament has 1 to ${SEATS_MAX} priests, not ${names.length}`)
  const twice = names.find((name, index) => names.indexOf(name) !== index)
  if (twice !== undefined) throw new ParliamentError('USAGE', `${twice} is named twice: give each priest its own name`)
  return names
}
