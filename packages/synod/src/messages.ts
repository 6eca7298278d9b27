import type { Ballot } from './ballot.js'
import type { Run, VoteRun } from './decree.js'
import type { Legislator } from './names.js'

/**
 * What priests send each other. A {@link MessageAfterSync} depends on a record that is written in the same step, such
 * as a promise, so it is sent only once that record is durable. A {@link MessageAtOnce} depends on nothing, or on what
 * is durable already.
 */
export type Message = MessageAfterSync | MessageAtOnce
export type MessageAfterSync = NextBallot | LastVote | Voted
export type MessageAtOnce =
  | BeginBallot
  | Success
  | Refused
  | Failed
  | Beat
  | BeatAnswer
  | Ask
  | AskAnswer
  | Handover
  | PageWanted
  | Page
  | SeatWanted

/** Step 1, for all decrees after the number `after` at once (section 3.1), which is the author's heldTo. */
export interface NextBallot {
  readonly type: 'NextBallot'
  readonly ballot: Ballot
  readonly after: number
}

/**
 * Step 2, one page. It speaks for the numbers `from` to `to`, or all from `from` on where `to` is null. For those of
 * them above `passedTo` it lists the latest votes of its author in ballots below `ballot`; for a number that is not
 * listed the author has no such vote. `passed` lists decrees above `passedTo` that the author knows to have passed and
 * holds in its synced ledger.
 */
export interface LastVote {
  readonly type: 'LastVote'
  readonly ballot: Ballot
  readonly after: number
  readonly passedTo: number
  readonly from: number
  readonly to: number | null
  readonly votes: readonly VoteRun[]
  readonly passed: readonly Run[]
}

/** Step 3. `quorum` names those whose LastVotes the decrees were chosen on. `upTo` is the same as in Success. */
export interface BeginBallot extends Run {
  readonly type: 'BeginBallot'
  readonly ballot: Ballot
  readonly quorum: readonly Legislator[]
  readonly upTo: number
}

/** Step 4, for the numbers `from` to `to`. */
export interface Voted {
  readonly type: 'Voted'
  readonly ballot: Ballot
  readonly from: number
  readonly to: number
}

/** Step 5: "passed up to `upTo`". It speaks only of numbers for which the receiver's latest vote was in this ballot. */
export interface Success {
  readonly type: 'Success'
  readonly ballot: Ballot
  readonly upTo: number
}

/**
 * Steps 2 and 4, for a ballot below the promise. `hears`: whether the sender hears the author of `promised` preside.
 */
export interface Refused {
  readonly type: 'Refused'
  readonly ballot: Ballot
  /**
   * What was refused. A beat is refused too: a priest may come back with a higher promise while nothing is proposed,
   * and the president must go above it before it needs that priest's vote.
   */
  readonly of: 'NextBallot' | 'BeginBallot' | 'Beat'
  readonly promised: Ballot
  readonly hears: boolean
}

/** The author has resigned this ballot. */
export interface Failed {
  readonly type: 'Failed'
  readonly ballot: Ballot
}

/** A president's heartbeat (section 3.3.1). */
export interface Beat {
  readonly type: 'Beat'
  readonly ballot: Ballot
  /** Rises with each beat. An answer repeats it, so that the president can tell to which beat it belongs. */
  readonly beat: number
  /** A majority answers the author's beats. Without one it is not heard as a president. */
  readonly majority: boolean
  /** The same as in Success. */
  readonly upTo: number
  /** The author's last synced batch. */
  readonly batch: number
}

export interface BeatAnswer {
  readonly type: 'BeatAnswer'
  readonly ballot: Ballot
  /** 0 answers a NextBallot, while the sender's disk is stalled. */
  readonly beat: number
  /** A sync of the sender has been under way for longer than half an election time. */
  readonly stalled: boolean
  readonly heldTo: number
  /** How full the sender's buffer of decrees above heldTo is, per mille. With 1,000 it withholds votes. */
  readonly full: number
  /** The sender's law may answer citizens. */
  readonly answers: boolean
  /** The sender's disk has room for petitions. */
  readonly hasRoom: boolean
  /** How many passed decrees wait for the sender's law, which is slow or has just been given many at once by a page. */
  readonly lawBehind: number
  readonly batch: number
  /** While a change of the roll is not settled: the heldTo that the sender would have after a crash. */
  readonly durableTo?: number
  /** Citizens watch at the sender, so Success should not wait for another message to carry it. */
  readonly isWatched?: boolean
  /** From feature level 6: the longest of the sender's last syncs, including the one under way. */
  readonly syncMs?: number
  /** From feature level 6: the sender reaches a majority without the president, and would take over from it. */
  readonly canRelieve?: boolean
  /** The sender should preside only if no other priest can. */
  readonly isLastResort?: boolean
}

/**
 * "Do you hear a president?", asked before a priest stands. `round` tells the answers from those to earlier questions.
 */
export interface Ask {
  readonly type: 'Ask'
  readonly round: number
  readonly heldTo: number
}

export interface AskAnswer {
  readonly type: 'AskAnswer'
  readonly round: number
  readonly role: 'legislator' | 'learner'
  /** The ballot whose author the sender hears preside or waits for; null for none. */
  readonly hears: Ballot | null
  readonly promised: Ballot | null
  readonly heldTo: number
  /** As in a BeatAnswer. */
  readonly isLastResort?: boolean
}

/** A president that resigns tells its successor, which may try a new ballot at once. */
export interface Handover {
  readonly type: 'Handover'
  readonly ballot: Ballot
  readonly heldTo: number
}

/** A priest that catches up asks for the passed decrees after a number. */
export interface PageWanted {
  readonly type: 'PageWanted'
  readonly after: number
}

/**
 * The answer to a beat of a ledger that has never had a seat: its priest is new, or has lost the ledger that had one
 * (section 3.3.6). The optional fields are there once the sender's law has a feature level at which the roll may change.
 */
export interface SeatWanted {
  readonly type: 'SeatWanted'
  readonly heldTo: number
  /** The last decree that the sender's law has carried out. */
  readonly lawAt?: number
  /** As in a BeatAnswer. */
  readonly beat?: number
  readonly answers?: boolean
  readonly hasRoom?: boolean
}

/**
 * Passed decrees that the sender's synced ledger holds. All decrees up to `passedTo` are known to it to have passed.
 */
export interface Page extends Run {
  readonly type: 'Page'
  readonly passedTo: number
}
