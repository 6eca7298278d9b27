import {
  type Citizen,
  LEFT_OUT,
  type OwnWrites,
  type Plan,
  type PlannedChange,
  type PlanPart,
  type PlanWritten,
  partsOf,
  type Watched,
  type WriteOptions,
  writePlan,
} from '@paxon/citizen'
import { jsonLine, withoutControls } from '@paxon/law'
import { counted, ParliamentError, quoted } from '@paxon/wire'
import { advice } from '../output/advice.ts'
import { EXIT, print, printFailure, printLines, printNote, progressLine } from '../output/print-and-exit-codes.ts'
import { noteUnknown, notingUntil, spanText, undoLine } from '../output/undo-line.ts'
import { lackOfRoom } from './room.ts'

// Executes and prints the plans (lists of key changes) of `import --sync` and `undo`.

export interface Job {
  readonly plan: Plan
  readonly topic: Watched
  /** Whether `--json` was given. */
  readonly json: boolean
  /** The lock of `--fenced`. */
  readonly lock?: WriteOptions['lock']
}

const LEFT_OUT_NAMED_MAX = 20

/** Prints the plan for `--dry-run`. A real run shows no values, since the output of a deploy is often kept in a log. */
export async function printPlan(citizen: Citizen, { plan, json, lock }: Job, signal: AbortSignal): Promise<number> {
  const parts = partsOf(plan, lock)
  const tooLarge = await whyTooLarge(citizen, parts, signal)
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
  if (tooLarge !== null) printNote(`this would be refused, since ${tooLarge}`)
  const { written, deleted } = countsOf(changes)
  printNote(
    `would write ${counted(written, 'key')} and delete ${deleted} in ${counted(parts.length, 'decree')}; ${plan.unchanged.length} unchanged`,
  )
  return EXIT.DONE
}

interface Judging {
  /** Called after the last write. Returns a key whose state differs from the plan, or null. */
  readonly findConflict?: () => Promise<string | null>
  /** Whether the plan omits requested changes, so that the command must report failure. */
  readonly isRefused?: boolean
}

/**
 * Applies the planned key changes, and prints what has changed and how to undo that.
 * @returns the exit code
 */
export async function carryOut(
  citizen: Citizen,
  job: Job,
  signal: AbortSignal,
  { findConflict = async () => null, isRefused = false }: Judging = {},
): Promise<number> {
  const { plan, json, lock } = job
  const parts = partsOf(plan, lock)
  const tooLarge = await whyTooLarge(citizen, parts, signal)
  if (tooLarge !== null) throw new ParliamentError('REFUSED_BY_LAW', `nothing was written, since ${tooLarge}`, 'none')
  noteLeftOut(plan)
  if (parts.length > 1)
    printNote(
      `the ${plan.changes.length} changes take ${parts.length} decrees, so readers may see a part of them. Deletions come last`,
    )
  const show = progressLine(json)
  const noting = notingUntil(signal)
  const { own } = noting
  let done: PlanWritten = { changes: [], decrees: null, conflict: null }
  const onProgress = (written: PlanWritten) => {
    done = written
    show(`writing: ${Math.floor((100 * written.changes.length) / plan.changes.length)} %`)
  }
  try {
    done = await writePlan(citizen, parts, { ...noting, onProgress, lock }).finally(() => show(''))
    const key = done.conflict === null && done.decrees !== null ? await findConflict().catch(notChecked) : null
    if (key !== null) done = { ...done, conflict: { key } }
  } catch (error) {
    if (done.decrees === null && own.unknown.length === 0) throw error
    return await printStopped(job, done, own, error)
  }
  return await printWritten(job, done, own, done.conflict === null && !isRefused)
}

async function whyTooLarge(citizen: Citizen, parts: readonly PlanPart[], signal: AbortSignal): Promise<string | null> {
  const lack = await lackOfRoom(citizen, parts, signal)
  if (lack === null) return null
  const { prefix, limitBytes, peakBytes } = lack
  const raise = advice('decree limit', [`${Math.ceil(peakBytes / 2 ** 20)}MiB`], { prefix })
  return `${prefix === null ? 'the store' : `the keys under ${quoted(prefix)}`} would take ${peakBytes} bytes before the deletions, which come last. That is ${peakBytes - limitBytes} more than the limit of ${limitBytes}. Delete keys first, or raise the limit: ${raise}`
}

function notChecked(cause: unknown): never {
  if (!(cause instanceof ParliamentError)) throw cause
  const message = `All changes have passed, but the keys could not be read again. ${cause.message}`
  throw new ParliamentError(cause.code, message, 'unknown', { cause })
}

async function printWritten(job: Job, done: PlanWritten, own: OwnWrites, ok: boolean): Promise<number> {
  const { decrees, conflict } = done
  const exit = ok ? EXIT.DONE : decrees === null ? EXIT.NOT_DONE : EXIT.UNKNOWN
  const undo = undoLine(job.topic, own, job.json)
  process.exitCode = exit
  if (job.json) print(true, resultOf(job, done, ok, undo), '')
  else if (ok || decrees !== null) await printLines(linesOf(job, done, own, undo), exit)
  if (conflict !== null)
    printNote(
      `${decrees === null ? 'nothing was written' : 'the keys are not all as planned'}, since somebody has changed ${conflict.key === null ? 'a key' : quoted(conflict.key)} meanwhile: look at it, and run the command again`,
    )
  return exit
}

/** Reports a failure after which some of the changes have, or may have, been written. */
async function printStopped(job: Job, done: PlanWritten, own: OwnWrites, error: unknown): Promise<number> {
  const undo = undoLine(job.topic, own, job.json)
  process.exitCode = EXIT.UNKNOWN
  noteUnknown(job.topic, own)
  // Repeat the undo command on stderr, since whoever reads the error may not see the redirected stdout.
  if (undo !== null && !process.stdout.isTTY) printNote(`to undo what is known to have passed: ${undo}`)
  if (!job.json && undo !== null) await printLines(linesOf(job, done, own, undo), EXIT.UNKNOWN)
  const { decree, result } = resultOf(job, done, false, undo)
  const unknown = own.unknown.map(({ key }) => key)
  return printFailure(error, job.json, { decree, result: { ...result, unknown } })
}

function resultOf({ plan }: Job, { changes, decrees }: PlanWritten, ok: boolean, undo: string | null) {
  const counts = { ...countsOf(changes), unchanged: plan.unchanged.length }
  const keys = changes.map((change) => ({ action: actionOf(change), key: change.key }))
  return { decree: decrees?.to ?? 0, result: { ok, ...counts, changes: keys, leftOut: plan.leftOut, decrees, undo } }
}

/** Lines per write to stdout. One write per line would take a large part of the command's time. */
const LINES_AT_ONCE = 1_000

function* linesOf({ plan }: Job, { changes, decrees }: PlanWritten, { spans }: OwnWrites, undo: string | null) {
  for (let at = 0; at < changes.length; at += LINES_AT_ONCE)
    yield changes
      .slice(at, at + LINES_AT_ONCE)
      .map(lineOf)
      .join('\n')
  const { written, deleted } = countsOf(changes)
  const which = spans.length > 1 ? 'some of the decrees' : decrees?.from === decrees?.to ? 'decree' : 'decrees'
  const by = decrees === null ? '' : ` in ${which} ${spanText(decrees)}`
  yield `wrote ${counted(written, 'key')} and deleted ${deleted}${by}; ${plan.unchanged.length} unchanged`
  if (undo !== null) yield `to undo it: ${undo}`
}

/** Whether an undo skips a key because a decree outside `--decrees` has also changed it. */
export const isConflict = ({ why }: Plan['leftOut'][number]): boolean =>
  why === 'changedLater' || why === 'changedBetween'

function noteLeftOut({ leftOut, changes, unchanged }: Plan): void {
  for (const { key, why } of leftOut.slice(0, LEFT_OUT_NAMED_MAX))
    printNote(`${withoutControls(key)} is left as it is, since it ${LEFT_OUT[why]}`)
  if (leftOut.length > LEFT_OUT_NAMED_MAX)
    printNote(`${leftOut.length} keys in all are left as they are: --json names all of them`)
  if (changes.length + unchanged.length > 0 && leftOut.some(isConflict))
    printNote(
      'so old and new values are mixed: check keys that belong together, or widen --decrees to the later changes',
    )
}

const actionOf = ({ before, after }: PlannedChange): string =>
  after === null ? 'delete' : before === null ? 'add' : 'change'

const lineOf = (change: PlannedChange): string => `${actionOf(change)}\t${withoutControls(change.key)}`

function countsOf(changes: readonly PlannedChange[]) {
  const deleted = changes.filter(({ after }) => after === null).length
  return { written: changes.length - deleted, deleted }
}
