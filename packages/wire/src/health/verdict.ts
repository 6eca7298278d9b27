import type { ErrorCode } from '../error-codes.js'
import { DISK_RESERVE_BYTES } from '../limits.js'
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
  rightsProblems,
  runbookAt,
  storeProblems,
  strayProblems,
} from './problems.js'
import { changeOf, holdTexts, rollOf, standingOf } from './roll-standing.js'
import { majorityIn, misses, type Sighting, seatedIn, type Told, toldIn } from './sightings.js'

/** What came of a decree that was proposed to see whether writes pass. */
export type Trial =
  | { readonly passed: true; readonly decree: number; readonly parliament: string }
  | { readonly passed: false; readonly code: ErrorCode; readonly why: string }

/** What is known besides the statuses. */
export interface Evidence {
  /** Without one, the priests' own word decides whether writes pass. */
  readonly trial?: Trial
  /** The names in the charter. */
  readonly founders?: readonly string[] | undefined
  /** A decree that each priest has had time to sync and carry out; by default that of the trial. */
  readonly due?: number
  /** The priests that have answered only before the trial. */
  readonly late?: readonly string[]
}

/** What is worth knowing, but changes no verdict. */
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
  /** Where the runbook has the steps for that code. */
  readonly runbook: string | null
  readonly president: string | null
  readonly seats: number
  /** The seats whose priests answer and vote. */
  readonly present: number
  /** Whether writes pass, or why not. */
  readonly summary: string
  readonly problems: readonly Problem[]
  readonly notes: readonly Note[]
  /** A change of the roll that has not ended. It is no problem, since writes pass meanwhile. */
  readonly rollChange: 'waits' | 'unsettled' | null
  /** All of it in one line. */
  readonly text: string
}

/** The one verdict on a parliament, which `health`, `found`, `status` and the console show. */
export function judgeHealth(sightings: readonly Sighting[], evidence: Evidence = {}): HealthReport {
  const { trial, founders = [], late = [], due = trial?.passed ? trial.decree : 0 } = evidence
  // Priests of another parliament may have the same names.
  const own = trial?.passed ? trial.parliament : null
  const all = sightings.filter((one) => own === null || one.pid === null || (one.parliament ?? own) === own)
  const told = toldIn(all)
  const witness = told.find(({ name, president }) => name === president) ?? told[0]
  const president = witness?.president ?? null
  const seats = seatedIn(all)
  const failure = trial === undefined ? failureIn(all) : trial.passed ? null : trial

  // Without a president it is not known who is on the wrong side of a cut.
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
    // There is a majority and a president, also where the observer cannot reach them.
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

/** What can be said without a verdict, which needs the answers of exactly one parliament. */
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

/** Decrees pass, and what problems are left are those of size, which no waiting cures. */
export const isAtWork = ({ code, problems }: HealthReport): boolean =>
  (code === null || (code === 'REFUSED_BY_LAW' && problems.length > 0)) &&
  problems.every((each) => each.problem === 'store' || each.problem === 'memory')

const UNSTEADY = 'most priests heard no president when they were asked, as during an election or under heavy load'

const CAUSES: Partial<Record<ErrorCode, Problem['problem']>> = { DISK_FULL: 'disk', OVERLOADED: 'load' }

const majorityOf = (seats: number): number => Math.floor(seats / 2) + 1

/** Why a decree would fail, by the statuses alone; null if it would pass. */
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

/** A silent founder without a seat may be meant to have none. */
function notesOn(all: readonly Sighting[], founders: readonly string[]): Note[] {
  const note = (text: string, section?: string) => ({ text, runbook: section ? runbookAt(section) : null })
  const change = changeOf(rollOf(all))
  const answers = (name: string) => toldIn(all).some((one) => one.name === name)
  const unseated = founders.filter((name) => !answers(name) && standingOf({ name }, all) === 'no seat')
  return [
    ...(change === null ? [] : [note(`a ${change.text}`, 'a-change-of-the-roll-waits')]),
    ...[...holdTexts(all), ...secretTexts(all)].map((text) => note(`the ${text}`)),
    ...(unseated.length === 0 ? [] : [note(`the charter also names ${unseated.join(', ')}, but the roll does not`)]),
    ...prefixNotes(toldIn(all).find((one) => one.store)?.store).map((text) => note(text, 'a-full-prefix')),
  ]
}

/** Who still has the old main secret during a change, as the rest of a sentence that begins with "the". */
export function secretTexts(all: readonly Sighting[]): string[] {
  const told = all.filter((one) => one.pid !== null)
  const clients = told.reduce((sum, { oldSecretClients = 0 }) => sum + oldSecretClients, 0)
  const have = clients === 1 ? '1 connected client has' : `${clients} connected clients have`
  // Without the file accepted-old, and up to 0.9, a priest cannot tell which of its secrets is the old one.
  const unsure = told.filter(
    (one) => one.oldSecretClients === undefined && one.onOtherSecrets && one.entry === undefined,
  )
  const counts = unsure.map(({ name, onOtherSecrets }) => `${onOtherSecrets} at ${name}`).join(', ')
  // The clients of a priest that is silent, or lacks the new charter, are in no count.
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
