import type { PriestStatus } from '@paxon/citizen'
import { type Ballot, compareBallots, legislatorText, parseBallot, parseLegislator } from '@paxon/synod'
import { CLOSE, majorityIn, type Sighting, says } from '@paxon/wire'
import { compareNames, shortNumber } from '../scene/labels.js'
import type { Absence, Line, PriestInScene, Scene, Tally } from '../scene/scene.js'

/** What is known of a living priest. */
export interface LivePriest {
  readonly name: string
  /** What it said last; null until it has answered once. */
  readonly status: PriestStatus | null
  /** Why it does not answer; null while it does. */
  readonly silence: string | null
  /** It runs, and is silent only since it does not accept the page's secret. */
  readonly refusesSecret?: boolean
  /** When it was asked the question that it has not answered. */
  readonly askedAt?: number | undefined
  /** What god says of its process. */
  readonly trouble?: Absence | undefined
  /** What the priests that answer say of one that does not. `presides` is the ballot in which they follow it. */
  readonly hearsay?: { readonly isHeard: boolean; readonly presides: Ballot | null }
  /** The last decrees in its ledger, as far as they were heard of. */
  readonly ledger: readonly Line[]
}

/**
 * Completes what the page has learnt by asking: it adds the seats whose address it does not know, and what the others
 * say of each silent priest. A browser may fail to reach a healthy priest, above all for its certificate.
 */
export function wholeParliament(asked: readonly LivePriest[]): LivePriest[] {
  const unasked = seatedOf(asked)
    .filter((priest) => !asked.includes(priest))
    .map((priest) => ({ ...priest, silence: 'Its address is not known yet.' }))
  const there = asked.filter(isPresent)
  // Only the president hears from all others, so it is the first to miss one that is frozen.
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

/** It works, as the other priests say, and only this browser cannot reach it. */
export const isOutOfSight = (priest: LivePriest): boolean => absenceOf(priest) === 'out of sight'

/** The present state of a living parliament. `letter-replay.ts` adds the letters that have led to it. */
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

/** A priest may hold a decree without having voted for it, so these are not called its voters. */
function holdersIn(priests: readonly LivePriest[]): Tally | null {
  const number = passedOf(priests)
  const holders = seatedOf(priests).filter(({ status }) => status !== null && status.passed >= number)
  return number === 0
    ? null
    : { title: `decree ${shortNumber(number)}`, note: 'held by', counted: holders.map(sceneName) }
}

/** The last decree that a majority is known to have. Under load each priest answers at another one. */
export function passedOf(priests: readonly LivePriest[]): number {
  // Priests that are out of sight tell no number, but a majority has voted for what any priest knows to have passed.
  const furthest = Math.max(0, ...priests.map(({ status }) => status?.passed ?? 0))
  const passed = seatedOf(priests).map((priest) => (isOutOfSight(priest) ? furthest : (priest.status?.passed ?? 0)))
  return passed.sort((a, b) => b - a)[Math.floor(passed.length / 2)] ?? 0
}

/** A priest as the verdict on health takes it. All count as of one parliament, since those before 0.7 name none. */
export function sightingOf(priest: LivePriest, url = ''): Sighting {
  const { name, status, silence } = priest
  const absence = absenceOf(priest)
  const absent = absence === 'cut off'
  if (status !== null && silence === null)
    return { ...status, absent, parliament: status.parliament === null ? null : '' }
  const secret = priest.refusesSecret
    ? ({ refusesSecret: true } as const)
    : says('secret-unknown', silence ?? '') && ({ doubtsSecret: true } as const)
  return { name, url, pid: null, absent, ...secret, isDown: absence !== 'no answer' && absence !== 'out of sight' }
}

/** It is silent, and not only slow or hidden from this browser. */
export const isDown = (priest: LivePriest): boolean =>
  priest.silence !== null && absenceOf(priest) !== 'no answer' && !isOutOfSight(priest)

/** Whether each priest has answered or failed to, so that something can be said of the parliament. */
export const areAllAsked = (priests: readonly LivePriest[]): boolean =>
  priests.length > 0 && priests.every(({ status, silence }) => status !== null || silence !== null)

/** No priest answers, and too few are known to be down for that to prove an outage; or a majority refuses the page. */
export function isBlind(priests: readonly LivePriest[]): boolean {
  const seated = seatedOf(priests)
  if (2 * seated.filter(({ refusesSecret }) => refusesSecret).length > seated.length) return true
  return priests.every(({ silence }) => silence !== null) && 2 * seated.filter(isDown).length < seated.length
}

export const blindText = (priests: readonly LivePriest[]): string =>
  `This page gets no status from ${priests.some(({ silence }) => silence === null) ? 'most priests' : 'any priest'}`

/** The last status of the priest whose law has got furthest. */
export const furthestOf = (priests: readonly LivePriest[]): PriestStatus | undefined =>
  priests.flatMap(({ status }) => status ?? []).sort((a, b) => b.applied - a.applied)[0]

/** Why no decree passes; null while they do, and where the page cannot know. */
export function pauseOf(priests: readonly LivePriest[]): NonNullable<Scene['pause']> | null {
  const lacks =
    areAllAsked(priests) && !isBlind(priests) ? majorityIn(priests.map((priest) => sightingOf(priest))).lacks : null
  return lacks && (lacks === 'NO_MAJORITY' ? 'no majority' : 'election')
}

/** Null for a priest that is there, or has not been asked yet. */
export function absenceOf({ status, silence, trouble, hearsay }: LivePriest): Absence | null {
  if (silence === null) return status?.present === false ? 'cut off' : null
  if (hearsay !== undefined) return hearsay.isHeard ? 'out of sight' : 'absent'
  return trouble ?? (silence.includes(`(${CLOSE.ABSENT}`) ? 'cut off' : 'no answer')
}

/** Those on the roll, as the priest knows it that has got furthest. Older releases tell none, and all have seats there. */
export function seatedOf(priests: readonly LivePriest[]): readonly LivePriest[] {
  const told = priests.flatMap(({ status }) => (status?.seats === undefined ? [] : [status]))
  const seats = told.sort((a, b) => b.applied - a.applied)[0]?.seats
  if (seats === undefined) return priests
  return seats.map(
    ({ name }) => priests.find((priest) => priest.name === name) ?? { name, status: null, silence: null, ledger: [] },
  )
}

/** An older president tells neither its quorum nor its voters, and nor does one that is out of sight. */
export interface LivePresident extends Pick<PriestStatus, 'quorum' | 'lastPassed'> {
  readonly name: string
  readonly ballot: Ballot
}

/** The president in the highest ballot that a priest presides now. */
export function presidentOf(priests: readonly LivePriest[]): LivePresident | null {
  const presiding = priests.flatMap((priest) => {
    const ballot = ballotOf(priest)
    const isLeading = ballot !== null && presides(priest) && !isDeserted(priest.name, priests)
    // The last status of a silent president may be of an earlier ballot than the one that the others follow.
    const told = isPresent(priest) ? priest.status : null
    return isLeading ? [{ name: sceneName(priest), ballot, quorum: told?.quorum, lastPassed: told?.lastPassed }] : []
  })
  return presiding.sort((a, b) => compareBallots(b.ballot, a.ballot))[0] ?? null
}

/** Such a parliament has no keys and no locks. Older releases tell neither a roll nor a store. */
export const hasOwnLaw = (priests: readonly LivePriest[]): boolean =>
  priests.some(({ status }) => status?.roll !== undefined && status.store === undefined)

const ballotOf = ({ status, hearsay }: LivePriest): Ballot | null =>
  hearsay?.presides ?? (status === null || status.ballot === null ? null : parseBallot(status.ballot))

const isPresent = ({ status, silence }: LivePriest): boolean => silence === null && status?.present === true

const misses = ({ status }: LivePriest, name: string): boolean =>
  status?.seats?.some((seat) => seat.name === name && !seat.present) ?? false

/** Some priest answers, and none that does hears this one. */
export function isMissedByAll(name: string, priests: readonly LivePriest[]): boolean {
  const there = priests.filter(isPresent)
  return there.length > 0 && there.every((priest) => misses(priest, name))
}

/** Whether the president of the highest ballot reports this priest as absent. */
export function isMissedByPresident(name: string, priests: readonly LivePriest[]): boolean {
  const president = presidentOf(priests)?.name
  return priests.some((priest) => sceneName(priest) === president && isPresent(priest) && misses(priest, name))
}

/** The parliament that more than half of these priests name now, or null. */
export function parliamentOfMost(priests: readonly LivePriest[]): string | null {
  const named = priests.flatMap(({ status, silence }) => (silence === null && status?.parliament) || [])
  return named.find((id) => 2 * named.filter((other) => other === id).length > priests.length) ?? null
}

/** A majority does not hear this priest, whatever it has said last of itself. */
function isDeserted(name: string, priests: readonly LivePriest[]): boolean {
  const seated = seatedOf(priests)
  return 2 * seated.filter((priest) => isPresent(priest) && misses(priest, name)).length > seated.length
}

/** Priests are named as in logs: `alpha.2` after it has lost its ledger once. */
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
