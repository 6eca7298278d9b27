import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { NodeDisk, parliamentIn, parliamentOfSnapshot, readLedger } from '@paxon/ledger'
import { isName } from '@paxon/synod'
import { ParliamentError } from '@paxon/wire'

// Detects misplaced ledgers. A priest that finds its folder empty may take part in founding a new parliament.

/** Decree numbers this high occur only after a restore, and a later restore starts higher. */
export const RESTORED_FROM = 2 ** 50

const usage = (message: string): ParliamentError => new ParliamentError('USAGE', message)

/** Lists a folder, or returns [] on error. The error is reported when the priest opens its ledger. */
export function namesIn(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

const hasPages = (folder: string): boolean => namesIn(join(folder, 'ledger')).some((name) => name.endsWith('.page'))

/** Whether a priest's ledger has no trace of any parliament, as after a start that found none. It reads the ledger. */
export function isEmpty(folder: string): boolean {
  const reading = hasPages(folder) ? readLedger(new NodeDisk(), folder) : null
  if (reading === null) return true
  const { parliament, doubt, durableState } = reading
  return [parliament, doubt, durableState.doubted, durableState.foundingVote].every((trace) => trace === null)
}

/** @throws ParliamentError USAGE if this priest's folder is empty, and the user has probably meant another */
export function refuseWrongFolder(dir: string, name: string, allowPlain: boolean): void {
  refuseWrongCopy(dir, name)
  const own = join(dir, name)
  refuseOtherName(dir, name)
  if (allowPlain && isEmpty(own))
    throw usage(
      `${own} is empty, and only a priest that ran without TLS may go on without it: give its folder as the option \`dir\`, or leave out the option \`allowPlain\``,
    )
}

/** @throws ParliamentError USAGE if this priest's folder is empty, and `dir` has the ledger of another */
export function refuseOtherName(dir: string, name: string): void {
  const own = join(dir, name)
  const others = namesIn(dir).filter((other) => other !== name && isName(other) && hasPages(join(dir, other)))
  if ((others.length === 0 && !hasPages(dir)) || !isEmpty(own)) return
  const other = others.find((each) => !isEmpty(join(dir, each)))
  if (other !== undefined)
    throw usage(
      `${own} is empty, and beside it is the ledger of ${other}: start ${other} here with the option \`host\`, restore a backup for the charter's names, or give ${name} a folder of its own with the option \`dir\``,
    )
  if (hasPages(dir)) throw usage(`${dir} is the folder of one priest: give the one above it as the option \`dir\``)
}

/** Reads the ledger in a priest's folder, and returns its commit index. */
export const lastDecreeIn = (folder: string): number => readLedger(new NodeDisk(), folder)?.durableState.passedTo ?? 0

const parliamentOf = (folder: string) => (hasPages(folder) ? parliamentIn(new NodeDisk(), folder) : null)

/** Whether a restored snapshot shares the folder with a ledger or snapshot of another parliament. */
function isMixed(folder: string): boolean {
  const files = namesIn(join(folder, 'snapshots')).filter((file) => /^\d+\.snapshot$/.test(file))
  if (!files.some((file) => Number.parseInt(file, 10) > RESTORED_FROM)) return false
  const ids = files.map((file) => parliamentOfSnapshot(new NodeDisk(), join(folder, 'snapshots', file)))
  return new Set([parliamentOf(folder), ...ids].filter((id) => id !== null)).size > 1
}

/**
 * Detects mistakes in copying a restored folder by hand:
 * - `cp -r restored/alpha data/alpha` creates `data/alpha/alpha` if the target exists.
 * - `cp -r restored data` creates `data/restored/alpha`.
 * - `cp -r restored/alpha data` mixes two ledgers.
 *
 * After the first two, the priest would run with no state, or with the old one.
 * @throws ParliamentError USAGE
 */
export function refuseWrongCopy(dir: string, name: string): void {
  const own = join(dir, name)
  if (isMixed(own))
    throw usage(
      `a restored ledger was copied over an old one in ${own}: restore again, and put the result in place with "parliament adopt", as docs/operations/BACKUP.md shows`,
    )
  const restoredIn = (folder: string) =>
    namesIn(folder).flatMap((each) => (existsSync(join(folder, each, 'island.json')) ? join(folder, each, name) : []))
  const within = [...namesIn(own).map((each) => join(own, each)), ...restoredIn(own)]
  const beside = restoredIn(dir)
  if (![...within, ...beside].some(hasPages)) return
  const ours = parliamentOf(own)
  // A restored folder beside the priest's own is a mistake only if the priest's own has no parliament. Otherwise the
  // user may just be testing a backup.
  const deep = [...within, ...(ours === null ? beside : [])]
    .filter((folder) => ![null, ours].includes(parliamentOf(folder)))
    .find((folder) => ours === null || lastDecreeIn(folder) > lastDecreeIn(own))
  if (deep !== undefined)
    throw usage(
      `the ledger in ${deep} lies too deep, since ${name} reads ${join(own, 'ledger')}: move it out of ${dir}, and put a restored folder in place with "parliament adopt", as docs/operations/BACKUP.md shows`,
    )
}
