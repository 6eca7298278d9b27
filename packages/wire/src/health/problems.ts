import type { QuotaUse } from '@paxon/law'
import { ENTRY_BYTES } from '@paxon/law'
import { LAW_IS_BEHIND, NAME_HAS_NO_SEAT } from '@paxon/synod'
import { sizeText } from '../amount-texts.ts'
import { type PriestStatus, STORE_WARN_PERCENT } from '../citizen-messages.ts'
import { showInvisible } from '../error-codes.ts'
import { rollOf, standingOf } from './roll-standing.ts'
import { type Sighting, type Told, toldIn } from './sightings.ts'

/** The section of the runbook for each kind of problem. */
export const PROBLEM_SECTIONS = {
  absent: 'a-priest-is-down',
  'cut off': 'a-priest-is-down',
  'no vote': 'a-priest-is-not-ready',
  lags: 'a-priest-is-not-ready',
  lost: 'no-majority',
  'no seat': 'a-founder-has-no-seat',
  load: 'too-much-load',
  law: 'a-law-differs',
  disk: 'a-full-disk',
  store: 'a-full-store',
  memory: 'too-little-memory',
  files: 'an-unusable-charter',
  rights: 'the-rights-differ',
} as const

export interface Problem {
  readonly problem: keyof typeof PROBLEM_SECTIONS
  /** Null for a problem of the whole parliament, and where only an address is known. */
  readonly priest: string | null
  readonly text: string
  /** The runbook page and section for this problem, the same as in the alerts. */
  readonly runbook: string
}

export const runbookAt = (section: string): string => `docs/operations/RUNBOOK.md#${section}`

export const problem = (kind: Problem['problem'], priest: string | null, text: string): Problem => ({
  problem: kind,
  priest,
  text,
  runbook: runbookAt(PROBLEM_SECTIONS[kind]),
})

const MIB = 2 ** 20
/**
 * A disk is nearly full with less than this free beyond the space for the next snapshot. The alert uses the same
 * number.
 */
export const DISK_WARN_BYTES = 268_435_456

/** Returns why a voting member (seat) does not count towards a majority; null if it does. */
export function absenceOf(seat: Sighting, isCutOff: (seat: Told) => boolean): Problem | null {
  const { name, url } = seat
  if (seat.absent) return problem('absent', name, `${name ?? url} was made absent`)
  if (seat.pid === null && seat.unresolved)
    return problem('absent', name, `${name ?? url} was not asked, since ${seat.unresolved}`)
  if (seat.pid === null && seat.refusesSecret)
    return problem('absent', name, `${name ?? url} runs, but does not accept this secret`)
  if (seat.pid === null && seat.doubtsSecret)
    return problem(
      'absent',
      name,
      `${name ?? url} runs, but this secret is wrong or of an account that it has not learnt of yet`,
    )
  if (seat.pid === null) return problem('absent', name, `${name ?? 'the priest'} does not answer${url && ` at ${url}`}`)
  if (seat.role !== 'legislator' || seat.state !== 'legislator')
    return problem('no vote', name, `${name} has no vote yet`)
  return isCutOff(seat) ? problem('cut off', name, `${name} is cut off from the president`) : null
}

/**
 * Returns the members that lost their ledgers, if the rest are no majority and so can never readmit them; otherwise
 * none. A priest with a new ledger reports the founding roll, which may be outdated. So the result is also empty while
 * a priest outside that roll is unreachable, since it may be a member.
 */
export function lostForGood(seats: readonly Sighting[], all: readonly Sighting[]): Told[] {
  const mayHeal = all.some((one) =>
    one.pid === null ? !seats.includes(one) : one.president !== null || isOpening(one),
  )
  const lost = toldIn(seats).filter((one) => one.role === 'learner' && one.seats && !mayBeBehind(one))
  return !mayHeal && 2 * lost.length >= seats.length ? lost : []
}

/** Whether the priest's ledger may be intact, and its law has just not reached the decree that made it a member. */
const mayBeBehind = ({ why }: Told): boolean => [LAW_IS_BEHIND, NAME_HAS_NO_SEAT].some((text) => why?.includes(text))

const isOpening = ({ state, seats }: Told): boolean => state === 'catching up' && seats === undefined

export function lostProblem(lost: readonly Told[]): Problem {
  const names = lost.map(({ name }) => name).sort()
  const what = names.length === 1 ? `ledger of ${names[0]} is` : `ledgers of ${names.join(', ')} are`
  const text = `the ${what} lost or damaged, and no majority is left to give a vote back, so waiting does not help: make a new parliament with "parliament refound" or "parliament restore"`
  return problem('lost', null, text)
}

/**
 * Reports priests that the charter lists as founders, but that are not on the roll. A priest with `--no-seat` is
 * skipped.
 */
export const founderProblems = (founders: readonly string[], all: readonly Sighting[]): Problem[] =>
  all
    .filter((one) => one.pid !== null && one.noSeat === false && founders.includes(one.name))
    .filter((one) => standingOf(one, all) === 'no seat')
    .map(({ name }) => {
      const seats = rollOf(all)?.seats.map((seat) => seat.name)
      const text = `${name} is a founder in the charter, but has no seat: the roll has only ${seats?.join(', ')}`
      return problem('no seat', name, text)
    })

/**
 * Reports founders that answer only as priests of another parliament.
 * @param own this parliament's members and running priests, which are checked elsewhere
 */
export const strayProblems = (
  founders: readonly string[],
  all: readonly Sighting[],
  own: readonly Sighting[],
): Problem[] =>
  founders
    .filter((name) => toldIn(all).some((one) => one.name === name) && !own.some((one) => one.name === name))
    .map((name) => problem('no seat', name, `${name} is a founder in the charter, but belongs to another parliament`))

/** The last decree that a priest has both synced and applied. `applied` alone keeps advancing while its disk hangs. */
export const progressOf = ({ applied, held = applied }: PriestStatus): number => Math.min(applied, held)

/**
 * Reports the voters that have not reached `decree`. That decree has passed, so a majority has synced it. If a majority
 * still seems to lag, they were only slow to answer, and overload is reported instead.
 *
 * @param late the priests whose status predates the decree
 */
export function lagProblems(voters: readonly Told[], seats: number, decree: number, late: readonly string[]) {
  const behind = voters.filter((one) => lawTrouble(one) === null && progressOf(one) < decree)
  if (2 * behind.length > seats) {
    const text = `decree ${decree} has passed, but most priests were too slow to confirm it in time, as under heavy load`
    return [problem('load', null, text)]
  }
  return behind.map((one) => {
    const how = late.includes(one.name) ? 'is too slow to answer' : `lags, at decree ${progressOf(one)} of ${decree}`
    return problem('lags', one.name, `${one.name} ${how}`)
  })
}

export function machineProblems({ name, diskFreeBytes, snapshot, safeLimitBytes, unusableFiles }: Told): Problem[] {
  const problems: Problem[] = []
  if (diskFreeBytes !== undefined && diskFreeBytes < DISK_WARN_BYTES + (snapshot?.bytes ?? 0))
    problems.push(problem('disk', name, `the disk of ${name} has ${Math.floor(diskFreeBytes / MIB)} MiB left`))
  if (safeLimitBytes !== undefined) {
    const text = `${name} has memory for a store of only ${safeLimitBytes / MIB} MiB: see "memory too small" in its log`
    problems.push(problem('memory', name, text))
  }
  if (unusableFiles)
    problems.push(problem('files', name, `${name} could not start again: see "files unusable" in its log`))
  return problems
}

/**
 * Reports differing rights files. Learners count too, since a client will find any priest that still accepts its
 * secret.
 */
export function rightsProblems(told: readonly Told[]): Problem[] {
  const digests = [...new Set(told.flatMap(({ rightsDigest }) => rightsDigest ?? []))]
  if (digests.length < 2) return []
  const namesWith = (digest: string) => told.flatMap(({ name, rightsDigest }) => (rightsDigest === digest ? name : []))
  const groups = digests.map((digest) => `one at ${namesWith(digest).sort().join(' and ')}`).sort()
  return [problem('rights', null, `the rights files differ, so a revoked secret may still work: ${groups.join(', ')}`)]
}

/** Returns a word or two on why a priest's law does not answer; null if it does. */
export function lawTrouble({
  law,
  lawState,
  ownLaw,
}: Pick<PriestStatus, 'law' | 'lawState' | 'ownLaw'>): string | null {
  if (ownLaw?.halted) return 'halted'
  if (ownLaw?.isDisputed) return 'disputed'
  const state = law?.state ?? lawState ?? 'good'
  return state === 'good' ? null : state
}

/**
 * Reports a priest whose law does not answer. Learners are reported only if their law has halted, since that keeps them
 * from getting a vote.
 */
export function lawProblems(priest: Told): Problem[] {
  const trouble = lawTrouble(priest)
  const counts = trouble === 'halted' || (trouble !== null && priest.state === 'legislator')
  const why = trouble === 'disputed' ? ', since its results differ from those of another priest' : ''
  return counts ? [problem('law', priest.name, `the law of ${priest.name} is ${trouble}${why}`)] : []
}

/** Whether no new key fits. That can happen below 100%, since even the shortest key takes some memory. */
export const isFull = ({ usedPercent, usedBytes, limitBytes }: NonNullable<PriestStatus['store']>): boolean =>
  usedPercent >= 100 || (limitBytes !== null && limitBytes - usedBytes <= ENTRY_BYTES)

/** Reports a nearly full store, with the space left, since a store at 99% already refuses a large value. */
export function storeProblems(store: PriestStatus['store']): Problem[] {
  if (store === undefined || store.usedPercent < STORE_WARN_PERCENT) return []
  const { usedPercent, usedBytes, limitBytes } = store
  const room =
    limitBytes === null || usedPercent >= 100 ? '' : `, and only ${sizeText(limitBytes - usedBytes)} more fit`
  return [problem('store', null, `the store is ${usedPercent}% full${room}`)]
}

/** A standby that is further behind needs attention. The alert uses the same number. */
export const STANDBY_WARN_MS = 30_000

export const RECORDS_SECTION = 'no-room-for-idempotency-keys'

export type RecordBudget = NonNullable<NonNullable<PriestStatus['store']>['records']>[number]

export const recordsText = ({ of, usedBytes, limitBytes, usedPercent }: RecordBudget): string =>
  `the idempotency keys of ${showInvisible(of)} take ${sizeText(usedBytes)} of ${sizeText(limitBytes)}, and their busiest caller has ${usedPercent}% of its share`

/** Describes nearly full budgets of records. As with a prefix, one caller is affected, so no deploy is blocked. */
export const recordNotes = (store: PriestStatus['store']): string[] =>
  (store?.records ?? []).filter(({ usedPercent }) => usedPercent >= STORE_WARN_PERCENT).map(recordsText)

/** The prefixes with a limit, the fullest first. */
export const fullestPrefixes = (store: { readonly prefixes?: readonly QuotaUse[] | undefined } | undefined) =>
  (store?.prefixes ?? []).toSorted((a, b) => b.usedPercent - a.usedPercent)

/** Whether the `usedPercent` of a quota is that of its locks, which have as much room as its keys. */
export const isFilledByLocks = ({ usedBytes, lockBytes = 0 }: QuotaUse): boolean => lockBytes > usedBytes

const PREFIXES_NAMED_MAX = 3

/**
 * Describes nearly full prefixes. These are notes, not problems, since they affect one team and must not block a
 * deploy.
 */
export function prefixNotes(store: PriestStatus['store']): string[] {
  const full = fullestPrefixes(store).filter(({ usedPercent }) => usedPercent >= STORE_WARN_PERCENT)
  const notes = full
    .slice(0, PREFIXES_NAMED_MAX)
    .map(
      (use) =>
        `the prefix "${showInvisible(use.prefix)}" is ${use.usedPercent}% full${isFilledByLocks(use) ? ' of locks' : ''}`,
    )
  const isCut = store?.morePrefixes !== undefined && full.length === store.prefixes?.length
  const more = `"parliament status" shows ${isCut ? 'at least ' : ''}${full.length - notes.length} more`
  return full.length > notes.length ? [...notes, more] : notes
}
