import {
  type Citizen,
  LEFT_OUT,
  type Plan,
  type PlannedChange,
  type PlanWritten,
  partsOf,
  type Span,
  writePlan,
} from '@paxon/citizen'
import { jsonLine, withoutControls } from '@paxon/law'
import { ParliamentError, quoted, shellWord } from '@paxon/wire'
import type { Call } from '../define-command.js'
import { counted, EXIT, print, printLines, printNote, progressLine } from '../output/print-and-exit-codes.js'
import type { citizenSettings } from '../settings/priests.js'

// What `import --sync` and `undo` do with a plan, and what they print.

/** A plan, and the command that has made it. */
export interface Job {
  readonly plan: Plan
  readonly topic: { readonly key: string } | { readonly prefix: string }
  readonly call: Pick<Call<typeof citizenSettings>, 'values' | 'origins' | 'json'>
}

const LEFT_OUT_NAMED_MAX = 20

/** For `--dry-run`. Only this shows values, since the output of a deploy is often kept in a log. */
export async function printPlan({ plan, call: { json } }: Job): Promise<number> {
  const parts = partsOf(plan)
  const changes = parts.flatMap((part) => part.changes)
  function* lines() {
    for (const change of changes) {
      const { key, before, after } = change
      const values = [before, after].flatMap((value) => (value === null ? [] : withoutControls(jsonLine(value))))
      yield json ? jsonLine({ action: actionOf(change), key, before, after }) : [lineOf(change), ...values].join('\t')
    }
    if (json) for (const { key, why } of plan.leftOut) yield jsonLine({ action: 'leave', key, why })
  }
  await printLines(lines())
  noteLeftOut(plan)
  const { written, deleted } = countsOf(changes)
  printNote(
    `would write ${counted(written, 'key')} and delete ${deleted} in ${counted(parts.length, 'decree')}; ${plan.unchanged.length} unchanged`,
  )
  return EXIT.DONE
}

interface Judging {
  /** Is called after the last write, and gives a key that is not as planned, or null. */
  readonly findConflict?: () => Promise<string | null>
  /** The plan leaves out what was asked for, so that it is no success. */
  readonly isRefused?: boolean
}

/** Writes the plan, and prints what has changed and how to undo that. @returns the exit code */
export async function carryOut(
  citizen: Citizen,
  job: Job,
  signal: AbortSignal,
  { findConflict = async () => null, isRefused = false }: Judging = {},
): Promise<number> {
  const { plan, call } = job
  const parts = partsOf(plan)
  noteLeftOut(plan)
  if (parts.length > 1)
    printNote(
      `the ${plan.changes.length} changes take ${parts.length} decrees, so readers may see a part of them. Deletions come last; after an interruption, run the command again`,
    )
  const show = progressLine(call.json)
  let done: PlanWritten = { changes: [], decrees: null, conflict: null }
  const onProgress = (written: PlanWritten) => {
    done = written
    show(`writing: ${Math.floor((100 * written.changes.length) / plan.changes.length)} %`)
  }
  try {
    done = await writePlan(citizen, parts, { signal, onProgress }).finally(() => show(''))
    const key = done.conflict === null && done.decrees !== null ? await findConflict().catch(notChecked) : null
    if (key !== null) done = { ...done, conflict: { key } }
  } catch (error) {
    if (done.decrees !== null) printNote(`to undo what is known to have passed: ${undoLine(job, done.decrees)}`)
    throw error
  }
  return await printWritten(job, done, done.conflict === null && !isRefused)
}

function notChecked(cause: unknown): never {
  if (!(cause instanceof ParliamentError)) throw cause
  const message = `All changes have passed, but the keys could not be read again. ${cause.message}`
  throw new ParliamentError(cause.code, message, 'unknown', { cause })
}

async function printWritten(job: Job, { changes, decrees, conflict }: PlanWritten, ok: boolean): Promise<number> {
  const { unchanged, leftOut } = job.plan
  const exit = ok ? EXIT.DONE : decrees === null ? EXIT.NOT_DONE : EXIT.UNKNOWN
  const counts = { ...countsOf(changes), unchanged: unchanged.length }
  const undo = decrees && undoLine(job, decrees)
  if (job.call.json) {
    process.exitCode = exit
    const keys = changes.map((change) => ({ action: actionOf(change), key: change.key }))
    const result = { ok, ...counts, changes: keys, leftOut, decrees, undo }
    print(true, { decree: decrees?.to ?? 0, result }, '')
  } else if (ok || decrees !== null) {
    const by = decrees === null ? '' : ` in decree${decrees.from < decrees.to ? 's' : ''} ${spanOf(decrees)}`
    const summary = `wrote ${counted(counts.written, 'key')} and deleted ${counts.deleted}${by}; ${counts.unchanged} unchanged`
    await printLines([...changes.map(lineOf), summary, ...(undo === null ? [] : [`to undo it: ${undo}`])], exit)
  }
  if (conflict !== null)
    printNote(
      `${decrees === null ? 'nothing was written' : 'the keys are not all as planned'}, since somebody has changed ${conflict.key === null ? 'a key' : quoted(conflict.key)} meanwhile: look at it, and run the command again`,
    )
  return exit
}

function noteLeftOut({ leftOut, changes, unchanged }: Plan): void {
  for (const { key, why } of leftOut.slice(0, LEFT_OUT_NAMED_MAX))
    printNote(`${withoutControls(key)} is left as it is, since it ${LEFT_OUT[why]}`)
  if (leftOut.length > LEFT_OUT_NAMED_MAX)
    printNote(`${leftOut.length} keys in all are left as they are: --json names all of them`)
  if (changes.length + unchanged.length > 0 && leftOut.some(({ why }) => why === 'changedLater'))
    printNote(
      'so old and new values are mixed: check keys that belong together, or widen --decrees to the later changes',
    )
}

/** It repeats the flags that name the parliament, but not `--url`, which has the secret. */
function undoLine({ topic, call: { values, origins } }: Job, decrees: Span): string {
  const flags = (['charter', 'at', 'dir', 'secret-file', 'tls-ca'] as const)
    .filter((name) => origins[name] === `--${name}`)
    .flatMap((name) => [values[name] ?? []].flat().flatMap((value) => [`--${name}`, shellWord(value)]))
  if (origins.url === '--url') flags.push('--url', 'URL')
  const [key, kind] = 'key' in topic ? [topic.key, []] : [topic.prefix, ['--prefix']]
  const rest = [...kind, '--decrees', spanOf(decrees), ...flags]
  const words = key.startsWith('-') ? [...rest, '--', shellWord(key)] : [shellWord(key), ...rest]
  return withoutControls(`parliament undo ${words.join(' ')}`)
}

const spanOf = ({ from, to }: Span): string => (from === to ? `${from}` : `${from}-${to}`)

const actionOf = ({ before, after }: PlannedChange): string =>
  after === null ? 'delete' : before === null ? 'add' : 'change'

const lineOf = (change: PlannedChange): string => `${actionOf(change)}\t${withoutControls(change.key)}`

function countsOf(changes: readonly PlannedChange[]) {
  const deleted = changes.filter(({ after }) => after === null).length
  return { written: changes.length - deleted, deleted }
}
