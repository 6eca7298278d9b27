import type { PriestStatus } from '@paxon/citizen'
import { type Ballot, legislatorText, parseBallot, parseLegislator } from '@paxon/synod'
import type { Line, PriestInScene, Scene } from '../scene/scene.js'

/** What is known of a living priest. */
export interface LivePriest {
  readonly name: string
  /** What it said last; null until it has answered once. */
  readonly status: PriestStatus | null
  /** Why it does not answer; null while it does. */
  readonly silence: string | null
  /** The last decrees in its ledger, as far as they were heard of. */
  readonly ledger: readonly Line[]
}

/** The scene of a living parliament. Votes and letters are not told, so it has none. */
export function liveScene(priests: readonly LivePriest[]): Scene {
  const seated = seatedOf(priests)
  const passed = seated.map(({ status }) => status?.passed ?? 0).sort((a, b) => b - a)
  // Priests are asked one after another, so under load each is asked at another decree. This is the last one that a
  // majority is known to have.
  const number = passed[Math.floor(passed.length / 2)] ?? 0
  const ballot = presidentOf(priests)?.ballot ?? null
  const holders = seated.filter(({ status }) => status !== null && status.passed >= number).map(sceneName)
  const record = { ballot, decree: new Uint8Array(0), quorum: null, voters: new Set(holders) }
  return {
    priests: priests.map(priestInScene),
    letters: [],
    ballots: number === 0 || ballot === null ? new Map() : new Map([[number, [{ ...record, ballot }]]]),
  }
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

/** The president in the highest ballot that a priest presides now. */
export function presidentOf(priests: readonly LivePriest[]): { readonly name: string; readonly ballot: Ballot } | null {
  const presiding = priests.flatMap((priest) => {
    const ballot = ballotOf(priest)
    return ballot !== null && presides(priest) ? [{ name: sceneName(priest), ballot }] : []
  })
  return presiding.sort((a, b) => b.ballot.round - a.ballot.round)[0] ?? null
}

const ballotOf = ({ status }: LivePriest): Ballot | null =>
  status === null || status.ballot === null ? null : parseBallot(status.ballot)

const isPresent = ({ status, silence }: LivePriest): boolean => silence === null && status?.present === true

/** Priests are named as in logs: `alpha.2` after it has lost its ledger once. */
function sceneName({ name, status }: LivePriest): string {
  const legislator = parseLegislator(name)
  if (status === null || legislator === null) return name
  return legislatorText({ ...legislator, incarnation: status.incarnation })
}

function presides(priest: LivePriest): boolean {
  const president = priest.status?.president ?? null
  return isPresent(priest) && president !== null && (president === priest.name || president === sceneName(priest))
}

function priestInScene(priest: LivePriest): PriestInScene {
  const ballot = ballotOf(priest)
  const isPresident = presides(priest)
  return {
    name: sceneName(priest),
    isPresent: isPresent(priest),
    role: isPresident ? 'presides' : 'none',
    ballot: isPresident ? ballot : null,
    promised: ballot,
    ledger: priest.ledger,
  }
}
