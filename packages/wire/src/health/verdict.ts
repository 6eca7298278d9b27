import type { ErrorCode } from '../error-codes.ts'
import { DISK_RESERVE_BYTES } from '../limits.ts'
import { majorityOf } from '../roll-state.ts'
import {
  absenceOf,
  founderProblems,
  isFull,
  lagProblems,
  lawProblems,
  lostForGood,
  lostProblem,
  machineProblems,
  PROBLEM_SECTIONS,
  type Problem,
  prefixNotes,
  problem,
  RECORDS_SECTION,
  recordNotes,
  rightsProblems,
  runbookAt,
  STANDBY_WARN_MS,
  storeProblems,
  strayProblems,
} from './problems.ts'
import { changeOf, holdTexts, rollOf, standingOf } from './roll-standing.ts'
import { majorityIn, misses, type Sighting, seatedIn, type Told, toldIn } from './sightings.ts'

/** The result of a trial write, proposed to test whether writes pass. */
export type Trial =
  | { readonly passed: true; readonly decree: number; readonly parliament: string }
  | { readonly passed: false; readonly code: ErrorCode; readonly why: string }

/** Inputs to the health verdict other than the priests' statuses. */
export interface Evidence {
  /** Without a trial write, the statuses decide whether writes pass. */
  readonly trial?: Trial
  /** The priests named in the charter (configuration file). */
  readonly founders?: readonly string[] | undefined
  /** A decree that every priest has had time to sync and apply; by default the trial's. */
  readonly due?: number
  /** The priests whose latest status predates the trial write. */
  readonly late?: readonly string[]
}

/** A remark that does not affect the health verdict. */
export interface Note {
  readonly text: string
  /** Null if the runbook has no steps for it. */
  readonly runbook: string | null
}

export interface HealthReport {
  /** `unavailable`: a write would be refused. `degraded`: it would pass, but there are problems. */
  readonly health: 'healthy' | 'degraded' | 'unavailable'
  /** Why a write is refused; null if it would pass. */
  readonly code: ErrorCode | null
  /** The runbook section for `code`. */
  readonly runbook: string | null
  readonly president: string | null
  readonly seats: number
  /** How many voting members answer and can vote. */
  readonly present: number
  /** Whether writes pass, or why not. */
  readonly summary: string
  readonly problems: readonly Problem[]
  readonly notes: readonly Note[]
  /** The state of a membership change in progress. It is not a problem, since writes pass meanwhile. */
  readonly rollChange: 'waits' | 'unsettled' | null
  /** The whole report in one line. */
  readonly text: string
}

/** Computes a parliament's health verdict, which `health`, `found`, `status` and the console all show. */
export function judgeHealth(sightings: readonly Sighting[], evidence: Evidence = {}): HealthReport {
  const { trial, founders = [], late = [], due = trial?.passed ? trial.decree : 0 } = evidence
  // Filter out priests of other parliaments, which may have the same names.
  const own = trial?.passed ? trial.parliament : null
  const all = sightings.filter((one) => own === null || one.pid === null || (one.parliament ?? own) === own)
  const told = toldIn(all)
  const witness = told.find(({ name, president }) => name === president) ?? told[0]
  const president = witness?.president ?? null
  const seats = seatedIn(all)
  const failure = trial === undefined ? failureIn(all) : trial.passed ? null : trial

  // Report partitioned priests only if there is a president; otherwise it is unknown which side is cut off.
  const isLed = failure === null && 2 * toldIn(seats).filter((seat) => seat.president === null).length <= seats.length
  const isCutOff = (seat: Told) => isLed && (seat.president === null || misses(witness ?? seat, seat.name))
  const voters = seats.filter((seat) => seat.pid !== null).filter((seat) => absenceOf(seat, isCutOff) === null)
  const lost = failure === null ? [] : lostForGood(seats, all)
  const store = told.map((one) => one.store ?? one.ownLaw?.memory).find(Boolean)
  const { obstacle, isDisputed } = witness?.ownLaw ?? {}
  const isPaused = told[0]?.ownLaw?.isPaused === true
  const problems = [
    ...(lost.length > 0 ? [lostProblem(lost)] : []),
    ...seats.flatMap((seat) =>
      lost.some((one) => one === seat)
        ? problem('no vote', seat.name, `${seat.name} has no vote`)
        : (absenceOf(seat, isCutOff) ?? []),
    ),
    ...founderProblems(founders, all),
    ...strayProblems(founders, sightings, [...seats, ...told]),
    ...(failure === null && !isLed ? [problem('load', null, UNSTEADY)] : []),
    ...(isLed ? lagProblems(voters, seats.length, due, late) : []),
    ...voters.flatMap(machineProblems),
    ...told.flatMap(lawProblems),
    ...rightsProblems(told),
    ...(isPaused ? [problem('law', null, 'the law is paused until "parliament law resume"')] : []),
    ...(obstacle ? [problem('law', null, obstacle)] : []),
    ...storeProblems(store),
  ]

  const lawCode = isPaused || obstacle ? 'OVERLOADED' : isDisputed ? 'NO_MAJORITY' : null
  const code = failure?.code ?? (store !== undefined && isFull(store) ? 'REFUSED_BY_LAW' : lawCode)
  const health = code !== null ? 'unavailable' : problems.length > 0 ? 'degraded' : 'healthy'
  const cause = failure === null ? (lawCode ? 'law' : 'store') : (CAUSES[failure.code] ?? 'lost')
  const count = `${voters.length} of ${seats.length} seats`
  const isMinority = voters.length < majorityOf(seats.length)
  let summary: string
  if (failure === null) {
    const works = trial === undefined ? 'a majority works' : 'writes pass'
    const what =
      code === null ? works : lawCode ? 'no command passes' : 'writes are being refused, since no new key fits'
    // A majority and a president exist in this branch, even if the observer cannot reach them.
    const seen = `${trial === undefined ? '' : 'so a majority works, '}but only ${count} are seen from here`
    const presiding = told.some(({ name }) => name === president) ? `, ${president} presides` : ''
    summary = `${what}, ${isMinority ? seen : `${count} present`}${presiding}`
  } else {
    const isFounded = told.some(({ parliament }) => parliament !== null)
    const tooFew = `${count} present, and a majority needs ${majorityOf(seats.length)}`
    summary = `no write can pass: ${isFounded && isMinority ? tooFew : failure.why}`
  }
  const notes = notesOn(all, founders)
  return {
    health,
    code,
    runbook: code === null ? null : runbookAt(PROBLEM_SECTIONS[cause]),
    president,
    seats: seats.length,
    present: voters.length,
    summary,
    problems,
    notes,
    rollChange: changeOf(rollOf(all))?.state ?? null,
    text: `${health}: ${[summary, ...[...problems, ...notes].map(({ text }) => text)].join('; ')}`,
  }
}

/** Returns the problems that can be reported without a verdict, which needs answers from exactly one parliament. */
export function problemsWithoutVerdict(all: readonly Sighting[]): Problem[] {
  const unasked = all.filter((one) => one.pid === null && (one.unresolved || one.doubtsSecret))
  const told = toldIn(all)
  const stores = [...new Set(told.flatMap(({ parliament }) => parliament ?? []))].flatMap((id) =>
    storeProblems(told.find((one) => one.parliament === id && one.store)?.store).map(({ text }) =>
      problem('store', null, `in parliament ${id.slice(0, 8)}… ${text}`),
    ),
  )
  return [...unasked.flatMap((one) => absenceOf(one, () => false) ?? []), ...stores]
}

/** Whether decrees pass, and the only problems left are store or memory size, which waiting does not fix. */
export const isAtWork = ({ code, problems }: HealthReport): boolean =>
  (code === null || (code === 'REFUSED_BY_LAW' && problems.length > 0)) &&
  problems.every((each) => each.problem === 'store' || each.problem === 'memory')

const UNSTEADY = 'most priests heard no president when they were asked, as during an election or under heavy load'

const CAUSES: Partial<Record<ErrorCode, Problem['problem']>> = { DISK_FULL: 'disk', OVERLOADED: 'load' }

/** Returns why a write would fail, judging by the statuses alone; null if it would pass. */
function failureIn(all: readonly Sighting[]): { readonly code: ErrorCode; readonly why: string } | null {
  const told = toldIn(all)
  if (told.length === 0) return { code: 'UNREACHABLE', why: 'no priest answers' }
  if (told.every(({ parliament, state }) => parliament === null && state === 'learner'))
    return { code: 'UNFOUNDED', why: 'no priest that answers belongs to a parliament' }
  const { seats, together, lacks } = majorityIn(all)
  if (lacks === 'NO_MAJORITY') return { code: lacks, why: `only ${together} of ${seats} seats hear each other` }
  if (lacks === 'NO_PRESIDENT') return { code: lacks, why: 'the priests are electing a president' }
  const full = toldIn(seatedIn(all)).filter((one) => (one.diskFreeBytes ?? DISK_RESERVE_BYTES) < DISK_RESERVE_BYTES)
  return together - full.length < majorityOf(seats) ? { code: 'DISK_FULL', why: 'too many disks are full' } : null
}

/**
 * Collects remarks that do not affect the verdict. One concerns an unreachable founder that is not on the roll, which
 * may be intended.
 */
function notesOn(all: readonly Sighting[], founders: readonly string[]): Note[] {
  const note = (text: string, section?: string) => ({ text, runbook: section ? runbookAt(section) : null })
  const change = changeOf(rollOf(all))
  const answers = (name: string) => toldIn(all).some((one) => one.name === name)
  const unseated = founders.filter((name) => !answers(name) && standingOf({ name }, all) === 'no seat')
  return [
    ...(change === null ? [] : [note(`a ${change.text}`, 'a-change-of-the-roll-waits')]),
    ...[...holdTexts(all), ...secretTexts(all)].map((text) => note(`the ${text}`)),
    ...(unseated.length === 0 ? [] : [note(`the charter also names ${unseated.join(', ')}, but the roll does not`)]),
    ...standbyNotes(toldIn(all)),
    ...divergedTexts(toldIn(all)).map((text) => note(text, 'a-ledger-is-in-doubt')),
    ...snapshotTexts(toldIn(all)).map((text) => note(text, PROBLEM_SECTIONS.law)),
    ...prefixNotes(toldIn(all).find((one) => one.store)?.store).map((text) => note(text, 'a-full-prefix')),
    ...recordNotes(toldIn(all).find((one) => one.store)?.store).map((text) => note(text, RECORDS_SECTION)),
  ]
}

/** Says how far the standby lags. It is a note, since an outage of the second site must not block a deploy. */
function standbyNotes(told: readonly Told[]): Note[] {
  const { standby, standbyLagMs: ms } = told.find((one) => one.standbyLagMs !== undefined) ?? {}
  if (ms === undefined) return []
  const runbook = runbookAt('the-standby-lags')
  if (ms === null) return [{ text: `the standby ${standby} is absent or has not caught up yet`, runbook }]
  const text = `the standby ${standby} is at most ${Math.ceil(ms / 100) / 10} s behind`
  return [{ text, runbook: ms > STANDBY_WARN_MS ? runbook : null }]
}

const divergedTexts = (told: readonly Told[]): string[] =>
  told
    .flatMap(({ name, diverged = [] }) => diverged.map((folder) => ({ name, folder })))
    .map(
      ({ name, folder }) =>
        `${name} once took other decrees as passed than the majority, so acknowledged writes may be lost: it keeps them in ledger/${folder}`,
    )
    .sort()

/** Names the priests whose last snapshot no majority shares. That is no problem during a deploy of a new layout. */
function snapshotTexts(told: readonly Told[]): string[] {
  const names = told.flatMap(({ name, snapshot }) => (snapshot?.state === 'disputed' ? name : [])).sort()
  return names.length === 0
    ? []
    : [`no majority shares the last snapshot of ${names.join(', ')}, so the state may differ there`]
}

/** Describes who still uses the old main secret during a rotation, in sentence fragments that follow "the". */
export function secretTexts(all: readonly Sighting[]): string[] {
  const told = all.filter((one) => one.pid !== null)
  const clients = told.reduce((sum, { oldSecretClients = 0 }) => sum + oldSecretClients, 0)
  const have = clients === 1 ? '1 connected client has' : `${clients} connected clients have`
  // Without the file `accepted-old`, a priest does not know which of its secrets is the old one.
  const unsure = told.filter(
    (one) => one.oldSecretClients === undefined && one.onOtherSecrets && one.entry === undefined,
  )
  const counts = unsure.map(({ name, onOtherSecrets }) => `${onOtherSecrets} at ${name}`).join(', ')
  // Clients with the old secret go uncounted at a priest that did not answer, or that has not received the rotated
  // secret files.
  const silent = seatedIn(all).filter((one) => one.pid === null)
  const uncounted = [...told.filter((one) => one.oldSecretClients === undefined), ...silent]
  const where = uncounted.map(({ name, url }) => name ?? url).join(', ')
  const sum =
    uncounted.length === 0
      ? `${have} the old one`
      : clients === 0
        ? `clients at ${where} may still have the old one`
        : `${have} the old one, not counting those at ${where}`
  const facts = [
    ...(told.some((one) => one.oldSecretClients !== undefined) ? [sum] : []),
    ...(unsure.length > 0 ? [`some connections use another secret than their priest: ${counts}`] : []),
  ]
  return facts.length === 0 ? [] : [`main secret is being changed, and ${facts.join(', and ')}`]
}
