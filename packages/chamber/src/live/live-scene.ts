import type { PriestStatus } from '@paxon/citizen'
import { type Ballot, compareBallots, legislatorText, parseBallot, parseLegislator } from '@paxon/synod'
import { CLOSE, majorityIn, type Sighting, says } from '@paxon/wire'
import { compareNames, shortNumber } from '../scene/labels.ts'
import type { Absence, Line, PriestInScene, Scene, Tally } from '../scene/scene.ts'

/** What the page knows about a priest of a running parliament. */
export interface LivePriest {
  readonly name: string
  /** The priest's latest status; null until it first answers. */
  readonly status: PriestStatus | null
  /** Why the priest does not answer; null while it does. */
  readonly silence: string | null
  /** Whether the priest is running but refuses the page's secret. */
  readonly refusesSecret?: boolean
  /** When the unanswered status request was sent. */
  readonly askedAt?: number | undefined
  /** The process state that god (the supervisor) reports. */
  readonly trouble?: Absence | undefined
  /**
   * What other priests report about this silent one: whether they reach it, and the ballot in which it is their
   * president.
   */
  readonly hearsay?: { readonly isHeard: boolean; readonly presides: Ballot | null }
  /** The last known decrees in the priest's ledger. */
  readonly ledger: readonly Line[]
}

/**
 * Completes the list of polled priests. Adds members of the roll whose address is unknown, and sets `hearsay` (what the
 * others report) for each silent priest. That matters because a browser may fail to reach a healthy priest, mostly over
 * its certificate.
 */
export function wholeParliament(asked: readonly LivePriest[]): LivePriest[] {
  const unasked = seatedOf(asked)
    .filter((priest) => !asked.includes(priest))
    .map((priest) => ({ ...priest, silence: 'Its address is not known yet.' }))
  const there = asked.filter(isPresent)
  // Prefer the president's report: only it hears from all priests, so it notices a frozen one first.
  const president = there.find((priest) => sceneName(priest) === presidentOf(asked)?.name)
  const witnesses = president === undefined ? there : [president]
  const withHearsay = (priest: LivePriest): LivePriest => {
    const seats = witnesses.flatMap(({ status }) => status?.seats?.find(({ name }) => name === priest.name) ?? [])
    if (absenceOf(priest) !== 'no answer' || seats.length === 0) return priest
    const isHeard = seats.some(({ present }) => present)
    const followed = witnesses.filter(({ status }) => status?.president === priest.name).map(ballotOf)
    const presides = followed.find((ballot) => isHeard && ballot?.by.name === priest.name) ?? null
    return { ...priest, hearsay: { isHeard, presides } }
  }
  return [...asked, ...unasked].map(withHearsay).sort((a, b) => compareNames(a.name, b.name))
}

/** Whether other priests reach this priest, but the browser cannot. */
export const isOutOfSight = (priest: LivePriest): boolean => absenceOf(priest) === 'out of sight'

/** Builds the scene of a running parliament. `letter-replay.ts` adds the messages. */
export function liveScene(priests: readonly LivePriest[]): Scene {
  const last = presidentOf(priests)?.lastPassed
  return {
    priests: priests.map(priestInScene),
    letters: [],
    cuts: priests.filter((priest) => absenceOf(priest) === 'cut off').map((priest) => [sceneName(priest)]),
    pause: pauseOf(priests),
    ballots: new Map(),
    tally: last ? votesOn(last) : holdersIn(priests),
  }
}

export const votesOn = ({ decree, voters }: NonNullable<PriestStatus['lastPassed']>): Tally => ({
  title: `decree ${shortNumber(decree)}`,
  note: 'passed by',
  counted: voters,
})

/** Tallies the priests that have the last passed decree. They did not necessarily vote for it. */
function holdersIn(priests: readonly LivePriest[]): Tally | null {
  const number = passedOf(priests)
  const holders = seatedOf(priests).filter(({ status }) => status !== null && status.passed >= number)
  return number === 0
    ? null
    : { title: `decree ${shortNumber(number)}`, note: 'held by', counted: holders.map(sceneName) }
}

/** Returns the last decree that a majority is known to have. Under load each priest reports a different one. */
export function passedOf(priests: readonly LivePriest[]): number {
  // A priest that its peers reach but this browser cannot reports no number. Count it as having the highest decree that
  // any priest reports. That is safe, since a majority has voted for any decree known to have passed.
  const furthest = Math.max(0, ...priests.map(({ status }) => status?.passed ?? 0))
  const passed = seatedOf(priests).map((priest) => (isOutOfSight(priest) ? furthest : (priest.status?.passed ?? 0)))
  return passed.sort((a, b) => b - a)[Math.floor(passed.length / 2)] ?? 0
}

/** Converts a priest to the input of `judgeHealth`. */
export function sightingOf(priest: LivePriest, url = ''): Sighting {
  const { name, status, silence } = priest
  const absence = absenceOf(priest)
  const absent = absence === 'cut off'
  if (status !== null && silence === null) return { ...status, absent, parliament: status.parliament ?? null }
  const secret = priest.refusesSecret
    ? ({ refusesSecret: true } as const)
    : says('secret-unknown', silence ?? '') && ({ doubtsSecret: true } as const)
  return { name, url, pid: null, absent, ...secret, isDown: absence !== 'no answer' && absence !== 'out of sight' }
}

/** Whether the priest is known to be down, not just slow or unreachable from this browser. */
export const isDown = (priest: LivePriest): boolean =>
  priest.silence !== null && absenceOf(priest) !== 'no answer' && !isOutOfSight(priest)

/** Whether every priest has answered or failed to answer. */
export const areAllAsked = (priests: readonly LivePriest[]): boolean =>
  priests.length > 0 && priests.every(({ status, silence }) => status !== null || silence !== null)

/**
 * Whether the page cannot judge the parliament's health, for either reason:
 * - A majority refuses the page's secret.
 * - No priest answers, but too few are known to be down to prove an outage.
 */
export function isBlind(priests: readonly LivePriest[]): boolean {
  const seated = seatedOf(priests)
  if (2 * seated.filter(({ refusesSecret }) => refusesSecret).length > seated.length) return true
  return priests.every(({ silence }) => silence !== null) && 2 * seated.filter(isDown).length < seated.length
}

export const blindText = (priests: readonly LivePriest[]): string =>
  `This page gets no status from ${priests.some(({ silence }) => silence === null) ? 'most priests' : 'any priest'}`

/** Returns the status of the priest that has applied the most decrees. */
export const furthestOf = (priests: readonly LivePriest[]): PriestStatus | undefined =>
  priests.flatMap(({ status }) => status ?? []).sort((a, b) => b.applied - a.applied)[0]

/** Returns why no decree can pass; null if they can, or if the page cannot know. */
export function pauseOf(priests: readonly LivePriest[]): NonNullable<Scene['pause']> | null {
  const lacks =
    areAllAsked(priests) && !isBlind(priests) ? majorityIn(priests.map((priest) => sightingOf(priest))).lacks : null
  return lacks && (lacks === 'NO_MAJORITY' ? 'no majority' : 'election')
}

/** Returns why a priest is absent; null if it is present or was not asked yet. */
export function absenceOf({ status, silence, trouble, hearsay }: LivePriest): Absence | null {
  if (silence === null) return status?.present === false ? 'cut off' : null
  if (hearsay !== undefined) return hearsay.isHeard ? 'out of sight' : 'absent'
  return trouble ?? (silence.includes(`(${CLOSE.ABSENT}`) ? 'cut off' : 'no answer')
}

/** Returns the roll's members according to the most up-to-date priest. While none reports it, all priests count. */
export function seatedOf(priests: readonly LivePriest[]): readonly LivePriest[] {
  const told = priests.flatMap(({ status }) => (status?.seats === undefined ? [] : [status]))
  const seats = told.sort((a, b) => b.applied - a.applied)[0]?.seats
  if (seats === undefined) return priests
  return seats.map(
    ({ name }) => priests.find((priest) => priest.name === name) ?? { name, status: null, silence: null, ledger: [] },
  )
}

/** The current president. `quorum` and `lastPassed` are missing if it is unreachable. */
export interface LivePresident extends Pick<PriestStatus, 'quorum' | 'lastPassed'> {
  readonly name: string
  readonly ballot: Ballot
}

/** Returns the president with the highest ballot, or null. */
export function presidentOf(priests: readonly LivePriest[]): LivePresident | null {
  const presiding = priests.flatMap((priest) => {
    const ballot = ballotOf(priest)
    const isLeading = ballot !== null && presides(priest) && !isDeserted(priest.name, priests)
    // Ignore a silent president's last status, which may predate its current ballot.
    const told = isPresent(priest) ? priest.status : null
    return isLeading ? [{ name: sceneName(priest), ballot, quorum: told?.quorum, lastPassed: told?.lastPassed }] : []
  })
  return presiding.sort((a, b) => compareBallots(b.ballot, a.ballot))[0] ?? null
}

/**
 * Whether the parliament runs a custom law (state machine), without keys or locks. Its priests report no `store`. Nor
 * does a priest that has no law yet, but that also reports no `roll`.
 */
export const hasOwnLaw = (priests: readonly LivePriest[]): boolean =>
  priests.some(({ status }) => status?.roll !== undefined && status.store === undefined)

const ballotOf = ({ status, hearsay }: LivePriest): Ballot | null =>
  hearsay?.presides ?? (status === null || status.ballot === null ? null : parseBallot(status.ballot))

const isPresent = ({ status, silence }: LivePriest): boolean => silence === null && status?.present === true

const misses = ({ status }: LivePriest, name: string): boolean =>
  status?.seats?.some((seat) => seat.name === name && !seat.present) ?? false

/** Whether at least one priest answers, and all that do report `name` as absent. */
export function isMissedByAll(name: string, priests: readonly LivePriest[]): boolean {
  const there = priests.filter(isPresent)
  return there.length > 0 && there.every((priest) => misses(priest, name))
}

/** Whether the president of the highest ballot reports this priest as absent. */
export function isMissedByPresident(name: string, priests: readonly LivePriest[]): boolean {
  const president = presidentOf(priests)?.name
  return priests.some((priest) => sceneName(priest) === president && isPresent(priest) && misses(priest, name))
}

/** Whether the page is blind because priests refuse its secret. */
export const isRefused = (priests: readonly LivePriest[]): boolean =>
  isBlind(priests) && priests.some(({ refusesSecret }) => refusesSecret)

/** Returns the parliament id that more than half of `priests` report, or null. */
export function parliamentOfMost(priests: readonly LivePriest[]): string | null {
  const named = priests.flatMap(({ status, silence }) => (silence === null && status?.parliament) || [])
  return named.find((id) => 2 * named.filter((other) => other === id).length > priests.length) ?? null
}

/** Whether a majority reports `name` as absent, whatever its own last status claims. */
function isDeserted(name: string, priests: readonly LivePriest[]): boolean {
  const seated = seatedOf(priests)
  return 2 * seated.filter((priest) => isPresent(priest) && misses(priest, name)).length > seated.length
}

/** Returns the priest's name as in logs: `alpha.2` after it has lost its ledger once. */
export function sceneName({ name, status }: LivePriest): string {
  const legislator = parseLegislator(name)
  if (status === null || legislator === null) return name
  return legislatorText({ ...legislator, incarnation: status.incarnation })
}

export function presides(priest: LivePriest): boolean {
  if (priest.hearsay?.presides) return true
  const president = priest.status?.president ?? null
  return isPresent(priest) && president !== null && (president === priest.name || president === sceneName(priest))
}

function priestInScene(priest: LivePriest): PriestInScene {
  const { promised, president = null } = priest.status ?? {}
  const isPresident = presides(priest)
  return {
    name: sceneName(priest),
    isPresent: isPresent(priest) || isOutOfSight(priest),
    absence: absenceOf(priest),
    role: isPresident ? 'presides' : 'none',
    ballot: isPresident ? ballotOf(priest) : null,
    promised: promised ? parseBallot(promised) : null,
    ...(promised === undefined && { follows: president }),
    ledger: priest.ledger,
    isLastSeen: priest.silence !== null && priest.ledger.length > 0,
  }
}
