import { type Citizen, type Plan, planSync } from '@paxon/citizen'
import { ParliamentError, quoted } from '@paxon/wire'
import { counted, printNote } from '../output/print-and-exit-codes.js'
import { carryOut, type Job, printPlan } from './carry-out.js'

/** What `import --sync` was asked to do. */
export interface Sync {
  readonly prefix: string
  readonly entries: ReadonlyMap<string, string>
  /** The input is no ordinary file, so it may have been cut short. */
  readonly isPiped: boolean
  readonly isDryRun: boolean
  /** `--yes` */
  readonly isConfirmed: boolean
  readonly call: Job['call']
}

/** Whether a prefix covers only what lies below it: `app` would also cover `apple/`. */
export const isFolder = (prefix: string, separator: string | null): boolean =>
  prefix.endsWith('/') || (separator !== null && prefix.endsWith(separator))

/** Makes the keys with the prefix equal to the entries. @returns the exit code */
export async function sync(citizen: Citizen, wish: Sync, signal: AbortSignal, onServed: () => void): Promise<number> {
  const { prefix, entries, call } = wish
  const makePlan = () => planSync(citizen, prefix, entries, { signal })
  const job = { plan: await makePlan(), topic: { prefix }, call }
  onServed()
  const doubt = wish.isConfirmed ? null : doubtAbout(job.plan, wish)
  if (wish.isDryRun) {
    if (doubt !== null) printNote(`this needs --yes, since ${doubt}`)
    return await printPlan(job)
  }
  if (doubt !== null)
    throw new ParliamentError('USAGE', `nothing was written, since ${doubt}: check it with --dry-run, and add --yes`)
  // No transaction can check that a prefix has no further keys.
  const findConflict = async () => firstDiffering(job.plan, await makePlan(), entries)
  const lacking = job.plan.leftOut.find(({ key }) => entries.has(key))
  const exit = await carryOut(citizen, job, signal, { findConflict, isRefused: lacking !== undefined })
  if (lacking !== undefined)
    printNote(
      `the prefix does not equal the input, since ${quoted(lacking.key)} will expire: delete such keys, and run the command again`,
    )
  return exit
}

/** A key of the input that has got a lease or a TTL since the first plan is a conflict too. */
function firstDiffering(first: Plan, second: Plan, entries: Sync['entries']): string | null {
  const told = new Set(first.leftOut.map(({ key }) => key))
  return (second.changes[0] ?? second.leftOut.find(({ key }) => entries.has(key) && !told.has(key)))?.key ?? null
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
