import { type Ballot, ballotText, compareBallots, sameBallot } from '../ballot.ts'
import { type Decree, sameDecree, type Vote } from '../decree.ts'
import { decreeText } from '../message-texts.ts'

/**
 * The paper's conditions as predicates: B1 to B3 of section 2.1, and the invariants I1 to I7 with which the appendix
 * proves the basic protocol consistent. Each checks the global history of one decree number.
 */

/**
 * A ballot for one decree number (section 2.1). Priest names are arbitrary unique strings. Incarnations of one name are
 * different priests.
 */
export interface BallotOnRecord {
  readonly ballot: Ballot
  readonly decree: Decree
  /**
   * The priests whose LastVotes the ballot is based on. Null if not recorded; conditions that need it are then skipped.
   */
  readonly quorum: ReadonlySet<string> | null
  /** The priests that voted in the ballot, in the quorum or not. */
  readonly voters: ReadonlySet<string>
}

/** Two ballots that break a condition, the lower one first. */
export interface Breach {
  readonly condition: 'B1' | 'B2' | 'B3'
  readonly between: readonly [BallotOnRecord, BallotOnRecord]
  readonly text: string
}

/** Returns the violations of B1 (section 2.1): every ballot has a unique number. */
export function breachesOfB1(ballots: readonly BallotOnRecord[]): Breach[] {
  return pairs(ballots)
    .filter(([a, b]) => sameBallot(a.ballot, b.ballot))
    .map((between) => ({
      condition: 'B1',
      between,
      text: `two ballots have the number ${ballotText(between[0].ballot)}`,
    }))
}

/** B2 (section 2.1): the quorums of any two ballots have a priest in common. */
export function breachesOfB2(ballots: readonly BallotOnRecord[]): Breach[] {
  return pairs(ballots)
    .filter(([a, b]) => a.quorum !== null && b.quorum !== null && !shareOne(a.quorum, b.quorum))
    .map((between) => {
      const [a, b] = between
      const text = `the quorums of ${ballotText(a.ballot)} and ${ballotText(b.ballot)} have no priest in common`
      return { condition: 'B2', between, text }
    })
}

/**
 * B3 (section 2.1): if any priest of a ballot's quorum voted in an earlier ballot, the ballot's decree equals the
 * decree of the latest of those earlier ballots.
 */
export function breachesOfB3(ballots: readonly BallotOnRecord[]): Breach[] {
  return ballots.flatMap((ballot): Breach[] => {
    const latest = ballot.quorum === null ? null : maxVote(ballot.ballot, ballot.quorum, ballots)
    if (latest === null || sameDecree(latest.decree, ballot.decree)) return []
    const text = `${ballotText(ballot.ballot)} has another decree than ${ballotText(latest.ballot)}, the latest that its quorum voted in`
    return [{ condition: 'B3', between: [latest, ballot], text }]
  })
}

/** B1, B2 and B3. While they hold, no two successful ballots have different decrees (theorem 1). */
export const breaches = (ballots: readonly BallotOnRecord[]): Breach[] => [
  ...breachesOfB1(ballots),
  ...breachesOfB2(ballots),
  ...breachesOfB3(ballots),
]

/** A ballot has succeeded when every priest of its quorum has voted in it (section 2.1). */
export const succeeded = ({ quorum, voters }: BallotOnRecord): boolean => quorum !== null && includes(voters, quorum)

/**
 * MaxVote (section 2.1): the highest ballot in which one of these priests voted; null for none.
 * @param below only lower ballots than this count; null for all
 */
export function maxVote(
  below: Ballot | null,
  priests: ReadonlySet<string>,
  ballots: readonly BallotOnRecord[],
): BallotOnRecord | null {
  let latest: BallotOnRecord | null = null
  for (const earlier of ballots) {
    if (below !== null && compareBallots(earlier.ballot, below) >= 0) continue
    if (latest !== null && compareBallots(earlier.ballot, latest.ballot) <= 0) continue
    if ([...priests].some((priest) => earlier.voters.has(priest))) latest = earlier
  }
  return latest
}

/** Every pair of ballots, the lower one first. */
function pairs(ballots: readonly BallotOnRecord[]): [BallotOnRecord, BallotOnRecord][] {
  const inOrder = [...ballots].sort((a, b) => compareBallots(a.ballot, b.ballot))
  return inOrder.flatMap((a, i) => inOrder.slice(i + 1).map((b): [BallotOnRecord, BallotOnRecord] => [a, b]))
}

/** The content of a LastVote: its sender's latest vote below the ballot being answered, null for none. */
export interface LastVoteOnRecord {
  readonly by: string
  readonly vote: Vote | null
  /** Whether the sender may already have voted in the ballot being answered; default true. */
  readonly mayHaveVoted?: boolean
}

/**
 * A priest's in-memory state for its last ballot. `trying`: it is collecting LastVotes (promises). `polling`: it is
 * collecting votes.
 */
export type SlipOnRecord =
  | { readonly status: 'idle' }
  | { readonly status: 'trying'; readonly prevVotes: readonly LastVoteOnRecord[] }
  | {
      readonly status: 'polling'
      readonly prevVotes: readonly LastVoteOnRecord[]
      readonly quorum: ReadonlySet<string>
      readonly voters: ReadonlySet<string>
      readonly decree: Decree
    }

/**
 * One priest's variables in the paper's appendix. All are durable except `slip`, the state of its current ballot.
 * `prevVote` combines the paper's prevBal and prevDec.
 */
export interface PriestOnRecord {
  readonly name: string
  readonly lastTried: Ballot | null
  readonly nextBal: Ballot | null
  readonly prevVote: Vote | null
  /** The decree that the priest knows to have passed; null for none. */
  readonly outcome: Decree | null
  readonly slip: SlipOnRecord
}

/** The messages of the basic protocol in the appendix. The proof does not need refusals and failures. */
export type MessageOnRecord =
  | { readonly type: 'NextBallot'; readonly ballot: Ballot }
  | ({ readonly type: 'LastVote'; readonly ballot: Ballot } & LastVoteOnRecord)
  | { readonly type: 'BeginBallot'; readonly ballot: Ballot; readonly decree: Decree }
  | { readonly type: 'Voted'; readonly ballot: Ballot; readonly by: string }
  | { readonly type: 'Success'; readonly decree: Decree }

/** The state of the basic protocol in the appendix. */
export interface SynodOnRecord {
  /** All ballots that were ever begun: the history variable of the proof. */
  readonly ballots: readonly BallotOnRecord[]
  /** The priests whose ledgers are known. LastVotes and votes of other priests are not checked. */
  readonly priests: readonly PriestOnRecord[]
  /**
   * Each priest's state during its earlier ballots; only `lastTried` and `slip` are used. The LastVotes and votes
   * collected then are still checked (I4, I5), since promises and votes are never retracted.
   */
  readonly earlier?: readonly PriestOnRecord[]
  /** All messages that were ever sent. */
  readonly messages: readonly MessageOnRecord[]
  /** The one priest that may begin this ballot; null when no recorded priest has tried it. */
  readonly owner: (ballot: Ballot) => string | null
  readonly isMajority: (priests: ReadonlySet<string>) => boolean
}

export interface BrokenInvariant {
  readonly invariant: 'I1' | 'I2' | 'I3' | 'I4' | 'I5' | 'I6' | 'I7'
  readonly text: string
}

/**
 * I1: an outcome that a priest has written is the decree of a ballot that succeeded. The paper asks for the votes of
 * the ballot's own quorum. Here the votes of any majority are enough (see docs/internals/PROTOCOL.md, "Ballots and
 * votes").
 */
export const breachesOfI1 = ({ ballots, priests, isMajority }: SynodOnRecord): BrokenInvariant[] =>
  priests.flatMap(({ name, outcome }) => {
    if (outcome === null || ballots.some((b) => sameDecree(b.decree, outcome) && isMajority(b.voters))) return []
    return broken('I1', `no ballot succeeded with ${decreeText(outcome)}, which ${name} has as passed`)
  })

/**
 * I2: `lastTried` is the priest's own ballot, and it has sent no BeginBallot for a higher one. While still collecting
 * LastVotes, it has sent none for `lastTried` either.
 */
export const breachesOfI2 = ({ ballots, priests, owner }: SynodOnRecord): BrokenInvariant[] =>
  priests.flatMap(({ name, lastTried, slip }) => {
    if (lastTried !== null && owner(lastTried) !== name)
      return broken('I2', `${name} tried ${ballotText(lastTried)}, which is not its own`)
    const least = slip.status === 'trying' ? 0 : 1
    const begun = ballots.find((b) => owner(b.ballot) === name && compareBallots(b.ballot, lastTried) >= least)
    if (begun === undefined) return []
    return broken('I2', `${name} has begun ${ballotText(begun.ballot)} and tried ${ballotText(lastTried)} last`)
  })

/**
 * I3: prevVote is the priest's latest vote in any ballot, and nextBal is not below it. Exception: once the priest knows
 * which decree passed, prevVote may be missing, or an older vote for that decree (see docs/internals/PROTOCOL.md,
 * "Ballots and votes").
 */
export const breachesOfI3 = ({ ballots, priests }: SynodOnRecord): BrokenInvariant[] =>
  priests.flatMap(({ name, nextBal, prevVote, outcome }) => {
    const isSettled = outcome !== null && (prevVote === null || sameDecree(prevVote.decree, outcome))
    const latest = maxVote(null, new Set([name]), ballots)
    if (!isSettled && !isVoteOf(prevVote, latest))
      return broken('I3', `${name} has ${voteText(prevVote)} as its latest vote, which was ${voteText(latest)}`)
    if (compareBallots(nextBal, prevVote?.ballot ?? null) >= 0) return []
    return broken('I3', `${name} voted in ${voteText(prevVote)}, above its promise ${ballotText(nextBal)}`)
  })

/**
 * I4: each collected LastVote reports its sender's latest vote below the ballot, and the sender has kept its promise.
 * Exception: a LastVote resent after voting in the ballot may report no vote, because the ballot's decree is already
 * chosen (see docs/internals/PROTOCOL.md, "Ballots and votes").
 */
export const breachesOfI4 = (synod: SynodOnRecord): BrokenInvariant[] =>
  withBallotsInHand(synod).flatMap(({ name, lastTried, slip }) => {
    if (slip.status === 'idle' || lastTried === null) return []
    return slip.prevVotes.flatMap((lastVote) => {
      const why = lastVoteIsWrong(lastTried, lastVote, synod)
      return why === null ? [] : broken('I4', `${name} rests ${ballotText(lastTried)} on a LastVote, but ${why}`)
    })
  })

/**
 * I5: a priest that is polling (collecting votes) has the LastVotes of its whole quorum, and its ballot is recorded
 * with all the votes it has counted.
 */
export const breachesOfI5 = (synod: SynodOnRecord): BrokenInvariant[] =>
  withBallotsInHand(synod).flatMap(({ name, lastTried, slip }) => {
    if (slip.status !== 'polling') return []
    const heard = [...slip.voters].filter((voter) => synod.priests.some((priest) => priest.name === voter))
    const missing = [...slip.quorum].find((member) => !slip.prevVotes.some(({ by }) => by === member))
    if (missing !== undefined)
      return broken('I5', `${name} polls in ${ballotText(lastTried)} without the LastVote of ${missing}`)
    const isOnRecord = synod.ballots.some(
      (b) =>
        sameBallot(b.ballot, lastTried) &&
        sameDecree(b.decree, slip.decree) &&
        b.quorum !== null &&
        includes(b.quorum, slip.quorum) &&
        includes(slip.quorum, b.quorum) &&
        heard.every((voter) => b.voters.has(voter)),
    )
    return isOnRecord ? [] : broken('I5', `${name} polls in ${ballotText(lastTried)} as it is not on record`)
  })

/** I6: B1, B2 and B3 hold, and the quorum of every ballot is a majority. */
export const breachesOfI6 = ({ ballots, isMajority }: SynodOnRecord): BrokenInvariant[] => [
  ...breaches(ballots).flatMap(({ condition, text }) => broken('I6', `${condition}: ${text}`)),
  ...ballots
    .filter((b) => b.quorum !== null && !isMajority(b.quorum))
    .flatMap((b) => broken('I6', `the quorum of ${ballotText(b.ballot)} is not a majority`)),
]

/**
 * I7: every message that was sent stays true.
 * - NextBallot: its ballot was tried.
 * - LastVote: it has its sender's latest vote below the ballot, and the promise is kept.
 * - BeginBallot, Voted, Success: the ballot, vote or outcome is recorded.
 */
export const breachesOfI7 = (synod: SynodOnRecord): BrokenInvariant[] =>
  synod.messages.flatMap((message) => {
    const why = messageIsWrong(message, synod)
    return why === null ? [] : broken('I7', why)
  })

/** The whole invariant of the appendix: I1 to I7, in this order. */
export const brokenInvariants = (synod: SynodOnRecord): BrokenInvariant[] =>
  [breachesOfI1, breachesOfI2, breachesOfI3, breachesOfI4, breachesOfI5, breachesOfI6, breachesOfI7].flatMap((of) =>
    of(synod),
  )

function messageIsWrong(message: MessageOnRecord, synod: SynodOnRecord): string | null {
  const { ballots, priests, owner } = synod
  switch (message.type) {
    case 'NextBallot': {
      const author = priests.find(({ name }) => name === owner(message.ballot))
      if (author !== undefined && compareBallots(message.ballot, author.lastTried) <= 0) return null
      return `NextBallot ${ballotText(message.ballot)} was sent and not tried`
    }
    case 'LastVote':
      return lastVoteIsWrong(message.ballot, message, synod)
    case 'BeginBallot':
      if (ballots.some((b) => sameBallot(b.ballot, message.ballot) && sameDecree(b.decree, message.decree))) return null
      return `BeginBallot ${ballotText(message.ballot)} was sent for ${decreeText(message.decree)}, and no such ballot is on record`
    case 'Voted':
      if (ballots.some((b) => sameBallot(b.ballot, message.ballot) && b.voters.has(message.by))) return null
      return `${message.by} said that it voted in ${ballotText(message.ballot)}, and its vote is not on record`
    case 'Success':
      if (priests.some(({ outcome }) => outcome !== null && sameDecree(outcome, message.decree))) return null
      return `Success was said of ${decreeText(message.decree)}, and nobody has it as passed`
  }
}

function lastVoteIsWrong(ballot: Ballot, lastVote: LastVoteOnRecord, { ballots, priests }: SynodOnRecord) {
  const { by, vote, mayHaveVoted } = lastVote
  const author = priests.find(({ name }) => name === by)
  if (author === undefined) return null
  const latest = maxVote(ballot, new Set([by]), ballots)
  const hasVoted = ballots.some((b) => sameBallot(b.ballot, ballot) && b.voters.has(by))
  if (!(vote === null && mayHaveVoted !== false && hasVoted) && !isVoteOf(vote, latest))
    return `${by} told ${voteText(vote)} as its latest vote below ${ballotText(ballot)}, which was ${voteText(latest)}`
  if (compareBallots(author.nextBal, ballot) >= 0) return null
  return `the promise of ${by} to ${ballotText(ballot)} is gone: it is ${ballotText(author.nextBal)}`
}

const broken = (invariant: BrokenInvariant['invariant'], text: string): BrokenInvariant[] => [{ invariant, text }]

/** Returns every priest's state for its current ballot and for each earlier one. */
const withBallotsInHand = ({ priests, earlier = [] }: SynodOnRecord): readonly PriestOnRecord[] => [
  ...priests,
  ...earlier,
]

const shareOne = (a: ReadonlySet<string>, b: ReadonlySet<string>): boolean => [...a].some((one) => b.has(one))

const includes = (all: ReadonlySet<string>, some: ReadonlySet<string>): boolean =>
  [...some].every((one) => all.has(one))

const isVoteOf = (vote: Vote | null, ballot: BallotOnRecord | null): boolean =>
  vote === null || ballot === null
    ? vote === ballot
    : sameBallot(vote.ballot, ballot.ballot) && sameDecree(vote.decree, ballot.decree)

const voteText = (vote: Vote | null): string =>
  vote === null ? 'none' : `${ballotText(vote.ballot)} for ${decreeText(vote.decree)}`
