import { type Citizen, commonPrefix, LEFT_OUT, type Plan, planSync, progressKind } from '@paxon/citizen'
import { counted, ParliamentError, quoted } from '@paxon/wire'
import { printNote } from '../output/print-and-exit-codes.ts'
import { carryOut, type Job, printPlan } from './carry-out.ts'

export interface Sync extends Pick<Job, 'lock'> {
  readonly prefix: string
  readonly entries: ReadonlyMap<string, string>
  /** The keys of the input that are not in `entries`, since they had a TTL or a lease. */
  readonly skipped?: readonly string[]
  /** Whether the input is not a regular file, and so may have been truncated. */
  readonly isPiped: boolean
  readonly isDryRun: boolean
  /** Whether `--yes` was given. */
  readonly isConfirmed: boolean
  readonly json: boolean
  /**
   * Builds the command line to suggest, with `stripped` added to `--strip-prefix`. Null unless the input's keys may
   * still have their old prefix.
   */
  readonly lineToStrip: ((stripped: string) => string) | null
  /** Whether `--strip-prefix` was given. */
  readonly isStripped: boolean
}

/** Whether a prefix ends with a separator. Without one, `app` would also match `apple/`. */
export const isFolder = (prefix: string, separator: string | null): boolean =>
  prefix.endsWith('/') || (separator !== null && prefix.endsWith(separator))

/** Makes the keys with the prefix equal to the entries. @returns the exit code */
export async function sync(citizen: Citizen, wish: Sync, signal: AbortSignal, onServed: () => void): Promise<number> {
  const { prefix, entries, skipped = [], json, lock } = wish
  const makePlan = () => planSync(citizen, prefix, entries, { signal, skipped })
  const job = { plan: await makePlan(), topic: { prefix }, json, lock }
  onServed()
  const mistake = keptPrefix(job.plan, wish)
  const doubt = wish.isConfirmed ? null : doubtAbout(job.plan, wish)
  if (wish.isDryRun) {
    if (mistake !== null) printNote(`this would be refused, since ${mistake}`)
    else if (doubt !== null) printNote(`this needs --yes, since ${doubt}`)
    return await printPlan(citizen, job, signal)
  }
  if (mistake !== null) throw new ParliamentError('USAGE', `nothing was written, since ${mistake}`)
  if (doubt !== null)
    throw new ParliamentError('USAGE', `nothing was written, since ${doubt}: check it with --dry-run, and add --yes`)
  // After writing, compare the store with the input again. Another client may have added a key meanwhile, and a
  // transaction has no condition that could detect that.
  const findConflict = async () => firstDiffering(job.plan, await makePlan(), entries)
  const lacking = job.plan.leftOut.find(({ key }) => isSetting(key, entries))
  const exit = await carryOut(citizen, job, signal, { findConflict, isRefused: lacking !== undefined })
  if (lacking !== undefined)
    printNote(
      `the prefix does not equal the input, since ${quoted(lacking.key)} ${lacking.why === 'expiring' ? 'will expire: delete such keys' : `${LEFT_OUT[lacking.why]}: give the setting another name`}, and run the command again`,
    )
  return exit
}

/** Whether the input has this key as ordinary data, rather than as a consumer's cursor or a `runOnce` note. */
export const isSetting = (key: string, entries: Sync['entries']): boolean =>
  entries.has(key) && progressKind(key, entries.get(key) ?? null) === null

/**
 * Returns a key that still differs from the input in the `second` plan, or that has gained a lease or TTL since the
 * `first`.
 */
function firstDiffering(first: Plan, second: Plan, entries: Sync['entries']): string | null {
  const told = new Set(first.leftOut.map(({ key }) => key))
  return (second.changes[0] ?? second.leftOut.find(({ key }) => entries.has(key) && !told.has(key)))?.key ?? null
}

/**
 * Detects an input whose keys still have the prefix that they were exported with. Syncing it would replace `shop/a`
 * with, say, `shop/staging/a`, which no program reads.
 * @returns the reason to refuse, or null
 */
function keptPrefix({ changes, unchanged }: Plan, { prefix, entries, lineToStrip, isStripped }: Sync): string | null {
  const present = changes.filter(({ before }) => before !== null)
  if (lineToStrip === null || unchanged.length > 0 || present.length === 0) return null
  if (present.some(({ after }) => after !== null)) return null
  const [first = ''] = entries.keys()
  const names = Array.from(entries.keys(), (key) => key.slice(prefix.length))
  const presentNames = new Set(present.map(({ key }) => key.slice(prefix.length)))
  const stripped = oldPrefixOf(names, prefix, presentNames)
  // If the user gave `--strip-prefix`, refuse only if it seems too short: stripping more (its last slash, say) would
  // make a name match an existing key.
  if (isStripped && !names.some((name) => presentNames.has(name.slice(stripped?.length)))) return null
  const what = `it would delete every key under ${quoted(prefix)}, and write keys such as ${quoted(first)}. If that is meant, delete the old keys first`
  return stripped === undefined
    ? `${what}. Otherwise export only the keys with one prefix, and name that with --strip-prefix`
    : `${what}. Otherwise give the same input to: ${lineToStrip(stripped)}`
}

/**
 * Guesses the prefix with which `names` were exported. Of the folders that all names begin with, picks the one whose
 * removal yields the most `present` names. Ties go to the folder closest in depth to `prefix`.
 */
function oldPrefixOf(names: readonly string[], prefix: string, present: ReadonlySet<string>): string | undefined {
  const common = commonPrefix(names)
  if (common.startsWith(prefix)) return prefix
  const depth = prefix.split('/').length - 1
  const folders = Array.from(common.matchAll(/\//g), ({ index }, at) => ({
    folder: common.slice(0, index + 1),
    found: names.filter((name) => present.has(name.slice(index + 1))).length,
    distance: Math.abs(at + 1 - depth),
  }))
  return folders.sort((a, b) => b.found - a.found || a.distance - b.distance)[0]?.folder
}

function doubtAbout({ changes, unchanged }: Plan, { prefix, isPiped }: Sync): string | null {
  const deleted = changes.filter(({ after }) => after === null).length
  const present = unchanged.length + changes.filter(({ before }) => before !== null).length
  if (2 * deleted > present)
    return `it would delete ${deleted} of the ${counted(present, 'key')} under ${quoted(prefix)}`
  if (deleted > 0 && isPiped)
    return `it would delete ${counted(deleted, 'key')}, and input from a pipe may have been cut short`
  return null
}
