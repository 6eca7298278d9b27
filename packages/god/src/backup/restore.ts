import { resolve } from 'node:path'
import { isName, type Name, SEATS_MAX } from '@paxon/synod'
import {
  badRequest,
  checkOptionsOf,
  definedOf,
  nameValue,
  type Optional,
  type OptionNames,
  ParliamentError,
} from '@paxon/wire'
import { type BackupFile, BackupSource } from './backup-source.ts'
import { ABOVE_MAX } from './first-number.ts'
import {
  ISLAND_OPTIONS,
  type IslandWriterOptions,
  type NewIslandOptions,
  nodeIslandWriter,
  type WrittenIsland,
  writeIslandWith,
} from './write-island.ts'

export interface RestoreOptions extends NewIslandOptions, Optional<IslandWriterOptions> {
  /** The backup: the path of its file, all of its bytes, or a stream of them. It may be compressed with gzip. */
  readonly file: BackupFile
  /** @internal Progress callback: bytes of the snapshot read so far, and in total. */
  readonly onRead?: ((bytes: number, of: number) => void) | undefined
}

const OPTIONS: OptionNames<RestoreOptions> = { file: true, onRead: true, ...ISLAND_OPTIONS }

export interface Restored extends WrittenIsland {
  /** The backup's origin: the old parliament's id, and the last decree included. */
  readonly from: { readonly parliament: string; readonly decree: number }
}

/**
 * Creates a new parliament from a backup by writing a folder for each priest. Start them with `parliament up --dir`, or
 * copy each folder to its machine and run `parliament priest`.
 * @throws ParliamentError USAGE if the backup is damaged, `dir` is not empty, or the option `secrets` or `above` is
 * needed; BAD_REQUEST for an invalid option
 */
export async function restore(options: RestoreOptions): Promise<Restored> {
  checkIslandOptions('restore', options, OPTIONS)
  const { file, dir, priests, endLeases = false, secrets, above, secretName, onRead, ...given } = options
  if (typeof file !== 'string' && !(file instanceof Uint8Array) && !(Symbol.asyncIterator in Object(file)))
    throw badRequest(`file is ${nameValue(file)}: give the path of a backup as text, all of its bytes, or a stream.`)
  const source = new BackupSource(file)
  try {
    const { parliament, decree, law, alpha, bytes, priests: oldNames, addresses = [] } = await source.head()
    const names = priests === undefined ? oldNames : priestNames(priests)
    const old = { snapshot: source.snapshot(onRead), bytes, law, alpha, lastNumber: decree, priests: oldNames }
    const island = await writeIslandWith(
      // A restore may be a rehearsal, so only `adopt` records that it replaces the old parliament.
      { ...old, parliament, addresses, isComplete: false, predecessors: [] },
      { dir: resolve(dir), names, endLeases, secrets, above, secretName },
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
 * Validates the options of `restore` and `refound`, for untyped callers.
 * @throws ParliamentError BAD_REQUEST
 */
export function checkIslandOptions(call: string, options: NewIslandOptions, names: OptionNames): void {
  checkOptionsOf(call, options, names)
  const { dir, priests, endLeases = false, secrets = 'keep', above = 0 } = options
  if (typeof dir !== 'string' || dir === '') throw badRequest(`dir is ${nameValue(dir)}: give the path of a folder.`)
  if (priests !== undefined && !Array.isArray(priests))
    throw badRequest(`priests is ${nameValue(priests)}: give a list of names, such as ["alpha"], or leave it out.`)
  if (typeof endLeases !== 'boolean') throw badRequest(`endLeases is ${nameValue(endLeases)}: give true or false.`)
  if (secrets !== 'new' && secrets !== 'keep')
    throw badRequest(`secrets is ${nameValue(secrets)}: give "new" or "keep".`)
  if (!Number.isInteger(above) || above < 0 || above > ABOVE_MAX)
    throw badRequest(`above is ${nameValue(above)}: give a whole number up to ${ABOVE_MAX}.`)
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
