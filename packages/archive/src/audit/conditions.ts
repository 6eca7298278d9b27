import type { RollSeat } from '@paxon/law'
import type { HeldDecree } from '@paxon/ledger'
import {
  type BallotOnRecord,
  type Breach,
  ballotText,
  breaches,
  compareBallots,
  type Decree,
  type Legislator,
  legislatorText,
  sameDecree,
} from '@paxon/synod'
import { type AuditedPriest, tellsOf } from './ledgers.ts'
import { keyBytes, type VotedBallot } from './votes.ts'

/** What the ledgers record about one decree number. */
export interface NumberOnRecord {
  readonly number: number
  /** The members entitled to vote on this number. */
  readonly roll: readonly RollSeat[]
  readonly priests: readonly AuditedPriest[]
  readonly ballots: readonly VotedBallot[]
}

export interface Problem {
  readonly check: 'B1' | 'B2' | 'B3' | 'held by a majority'
  readonly text: string
}

/**
 * Checks the paper's safety conditions (section 2.1) over all recorded ballots for one decree number:
 *
 * - B1: ballot numbers are unique.
 * - B2: any two quorums intersect.
 * - B3: a ballot proposes the decree of its quorum's latest earlier vote.
 * - Theorem 1: once a majority has voted in a ballot, every later ballot has the same decree.
 */
export function checkBallots(of: NumberOnRecord): Problem[] {
  const { ballots, roll } = of
  const problems = ballots.flatMap((ballot) => checkQuorum(ballot, of))
  // Most numbers have a single ballot, for which only the quorum needs checking.
  if (ballots.length < 2) return problems
  const known = ballots.map((ballot) => onRecord(ballot, of))
  for (const breach of breaches(known)) {
    const [earlier, later] = breach.between.map((one) => ballots[known.indexOf(one)])
    if (later !== undefined && isCertain(breach, later, earlier, of))
      problems.push({ check: breach.condition, text: breach.text })
  }
  for (const [i, chosen] of ballots.entries()) {
    const voters = known[i]?.voters ?? new Set<string>()
    if (2 * voters.size <= roll.length) continue
    for (const other of ballots)
      if (other.decree !== chosen.decree && compareBallots(other.ballot, chosen.ballot) > 0)
        problems.push({
          check: 'B3',
          text: `${ballotText(other.ballot)} has another decree than ${ballotText(chosen.ballot)}, in which a majority had voted`,
        })
  }
  return problems
}

/**
 * Reports whether the available ledgers prove a breach. B2 (quorums intersect) needs both quorums on record. B3
 * (propose the quorum's latest vote) needs the later quorum and all its members' ledgers, since a missing one may hold
 * that vote.
 */
function isCertain(
  { condition }: Breach,
  later: VotedBallot,
  earlier: VotedBallot | undefined,
  of: NumberOnRecord,
): boolean {
  switch (condition) {
    case 'B1':
      return true
    case 'B2':
      return later.quorum !== null && earlier !== undefined && earlier.quorum !== null
    case 'B3':
      return (
        later.wasBegunBefore &&
        later.quorum !== null &&
        !of.roll.some((seat) => isIn(later.quorum, seat) && !isHere(seat, of))
      )
  }
}

const isIn = (quorum: VotedBallot['quorum'], seat: RollSeat): boolean =>
  quorum?.some(({ name, incarnation }) => seat.name === name && seat.incarnation === incarnation) === true

/**
 * Reports whether this roll member's ledger is available and has all its votes for the number. A ledger that replaced a
 * lost one does not count, since it lacks the old votes.
 */
const isHere = ({ name, birth }: RollSeat, { priests, number }: NumberOnRecord): boolean =>
  priests.some((priest) => priest.name === name && priest.birth === birth && tellsOf(priest, number))

/** Checks that a ballot's quorum is a majority of the roll, so that any two quorums intersect. */
function checkQuorum({ ballot, quorum }: VotedBallot, { roll }: NumberOnRecord): Problem[] {
  if (quorum === null) return []
  const seats = roll.filter((seat) => isIn(quorum, seat))
  if (2 * seats.length > roll.length) return []
  const text = `the quorum of ${ballotText(ballot)}, ${namesOf(quorum)}, is not a majority of the ${roll.length} on the roll`
  return [{ check: 'B2', text }]
}

const namesOf = (quorum: readonly Legislator[]): string => quorum.map(legislatorText).join(', ')

/**
 * Checks that each member of a ballot's quorum has the promise in its ledger (step 2 of section 2.3). Skips ledgers
 * marked as possibly having lost promises, and promises that may have been truncated.
 */
export function forgottenPromises({ ballots, roll, priests }: NumberOnRecord): string[] {
  return ballots.flatMap(({ ballot, quorum, wasBegunBefore }) => {
    // A quorum recorded during the audit may rely on promises made after a ledger was read.
    if (!wasBegunBefore) return []
    const text = ballotText(ballot)
    const forgetful = priests.filter(
      ({ birth, promised, promisedFrom, reading: { durableState }, isWhole }) =>
        !promised.has(text) &&
        isWhole &&
        (promisedFrom === null || compareBallots(ballot, promisedFrom) > 0) &&
        durableState.doubted === null &&
        roll.some((seat) => seat.birth === birth && isIn(quorum, seat)),
    )
    return forgetful.map(({ name }) => `${text} rests on a LastVote of ${name}, whose ledger has no such promise`)
  })
}

/**
 * Reports whether a ledger has lost a decree: the number is in a damaged range, or is marked as passed but absent.
 * False if a segment file is unreadable, since the decree may be there.
 */
export function hasLost({ isWhole, reading: { durableState, refused } }: AuditedPriest, number: number): boolean {
  if (refused.length > 0) return false
  const { holes, writtenTo, passedTo, entries } = durableState
  if (number <= writtenTo) return holes.some(({ from, to }) => from <= number && number <= to)
  return isWhole && number <= passedTo && !entries.has(number)
}

/** Converts a ballot to the form that synod's condition checks take. Only members of the roll count as voters. */
function onRecord({ ballot, decree, quorum, voters }: VotedBallot, of: NumberOnRecord): BallotOnRecord {
  return {
    ballot,
    decree: keyBytes(decree),
    quorum: new Set((quorum ?? []).map(legislatorText)),
    voters: new Set(votersOf(voters, of).map((seat) => seatText(seat))),
  }
}

/** Returns the seats of the roll that voted. @param voters indexes into `priests` */
export const votersOf = (
  voters: readonly number[],
  { roll, priests }: Pick<NumberOnRecord, 'roll' | 'priests'>,
): RollSeat[] =>
  roll.filter((seat) =>
    priests.some(({ name, birth }, i) => name === seat.name && birth === seat.birth && voters.includes(i)),
  )

export const seatText = ({ name, incarnation }: RollSeat): string =>
  incarnation === 1 ? name : `${name}.${incarnation}`

/**
 * Checks that a majority voted for a passed decree in one ballot, and that a majority holds it. Members with a missing
 * or damaged ledger are assumed to have done both.
 *
 * @param decree the `decreeKey`
 * @param held what each ledger holds for the number, in the order of the priests
 */
export function checkHolders(decree: string, held: readonly (HeldDecree | null)[], of: NumberOnRecord): Problem[] {
  const { ballots, roll, priests } = of
  const unknown = roll.filter((seat) => !isHere(seat, of))
  const holders = roll.filter(({ name }) => priests.some((priest, i) => priest.name === name && held[i] !== null))
  const problems: Problem[] = []
  const mayHold = new Set([...unknown, ...holders].map(({ name }) => name))
  if (2 * mayHold.size <= roll.length) {
    const names = holders.length === 0 ? 'no ledger' : `${holders.map(({ name }) => name).join(', ')} only`
    const text = `held by ${names}, which is not a majority of the ${roll.length} on the roll`
    problems.push({ check: 'held by a majority', text })
  }
  const isVotedFor = ballots.some((ballot) => {
    if (ballot.decree !== decree) return false
    const mayHaveVoted = new Set([...unknown, ...votersOf(ballot.voters, of)].map(({ name }) => name))
    return 2 * mayHaveVoted.size > roll.length
  })
  if (!isVotedFor && 2 * unknown.length <= roll.length)
    problems.push({ check: 'held by a majority', text: 'it passed, and no ballot has the votes of a majority for it' })
  return problems
}

/** Reports whether the available ledgers prove that a majority voted for `decree` (a `decreeKey`) in one ballot. */
export const isKnownVoted = (decree: string, of: NumberOnRecord): boolean =>
  of.ballots.some((ballot) => ballot.decree === decree && 2 * votersOf(ballot.voters, of).length > of.roll.length)

/** Reports whether the available ledgers prove that a majority holds a passed decree. */
export function isKnownHeld(
  decree: Decree,
  held: readonly (HeldDecree | null)[],
  { roll, priests }: NumberOnRecord,
): boolean {
  const holders = priests.filter((_, i) => {
    const own = held[i]?.decree
    return own !== undefined && sameDecree(own, decree)
  })
  const seats = roll.filter((seat) => holders.some(({ name, birth }) => name === seat.name && birth === seat.birth))
  return 2 * seats.length > roll.length
}
