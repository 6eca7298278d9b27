import type { Ballot } from './ballot.ts'
import type { Run, VoteRun } from './decree.ts'
import type { Legislator } from './names.ts'

/**
 * A message between priests. A {@link MessageAfterSync} depends on a record written in the same step, such as a
 * promise, so it is sent only once that record is durable. A {@link MessageAtOnce} depends on no unsynced record and is
 * sent immediately.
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

/**
 * Prepare (the paper's step 1), for all decrees above `after` (section 3.1). At first, `after` is the sender's durable
 * commit index. A long reply comes in parts, and a higher `after` requests the next ones.
 */
export interface NextBallot {
  readonly type: 'NextBallot'
  readonly ballot: Ballot
  readonly after: number
}

/**
 * A promise (the paper's step 2), or one page (part) of a long one.
 * - `from`, `to`: the decree numbers covered; a null `to` means no upper limit.
 * - `passedTo`: the sender's commit index. The lists have only numbers above it.
 * - `votes`: the sender's latest votes in ballots below `ballot`. An unlisted number has no such vote.
 * - `passed`: decrees that the sender knows to have passed and has in its synced ledger.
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

/**
 * Accept request (the paper's step 3). `quorum` lists the priests whose LastVotes were used to choose the decrees.
 * `upTo` is the commit index, as in Success.
 */
export interface BeginBallot extends Run {
  readonly type: 'BeginBallot'
  readonly ballot: Ballot
  readonly quorum: readonly Legislator[]
  readonly upTo: number
}

/** Accepted (the paper's step 4): the sender has voted for the decrees `from` to `to`. */
export interface Voted {
  readonly type: 'Voted'
  readonly ballot: Ballot
  readonly from: number
  readonly to: number
}

/**
 * Announces that all decrees up to `upTo` have passed (the paper's step 5). The receiver marks as passed only those
 * that it last voted for in this ballot, since another ballot's decree may have lost.
 */
export interface Success {
  readonly type: 'Success'
  readonly ballot: Ballot
  readonly upTo: number
}

/**
 * Rejects a ballot that is lower than the sender's promise (steps 2 and 4). `hears` is true if the sender sees the
 * author of `promised` acting as president, or as a live candidate.
 */
export interface Refused {
  readonly type: 'Refused'
  readonly ballot: Ballot
  /**
   * The type of the rejected message. Heartbeats are rejected too, so that an idle president learns of the higher
   * promise. It can then move to a higher ballot before it needs this priest's vote.
   */
  readonly of: 'NextBallot' | 'BeginBallot' | 'Beat'
  readonly promised: Ballot
  readonly hears: boolean
}

/** Announces that the ballot's author has given it up. */
export interface Failed {
  readonly type: 'Failed'
  readonly ballot: Ballot
}

/** A president's heartbeat (section 3.3.1). */
export interface Beat {
  readonly type: 'Beat'
  readonly ballot: Ballot
  /** The heartbeat's sequence number. Answers echo it, so that the president can match them to heartbeats. */
  readonly beat: number
  /** Whether a majority is answering the sender's heartbeats. If not, receivers do not treat it as a live president. */
  readonly majority: boolean
  /** The commit index, as in Success. */
  readonly upTo: number
  /**
   * The number of the sender's last synced batch (group commit). Peers remember it, to detect a ledger restored from an
   * old copy.
   */
  readonly batch: number
  /**
   * Sent while a change of the roll waits to leave one seat: the decree that requested the change. The answer says
   * whether the receiver has yet to read its state back.
   */
  readonly readBackFor?: number
}

export interface BeatAnswer {
  readonly type: 'BeatAnswer'
  readonly ballot: Ballot
  /** The heartbeat being answered. 0 if there is none, as when a priest with a stalled disk answers a NextBallot. */
  readonly beat: number
  /** Whether an fsync of the sender has been running for more than half an election timeout. */
  readonly stalled: boolean
  readonly heldTo: number
  /**
   * Fill level (per mille) of the sender's buffer for decrees that it cannot apply yet. At 1,000 it withholds votes.
   */
  readonly full: number
  /** Whether the sender's law can serve citizens. */
  readonly answers: boolean
  /** Whether the sender has enough disk space for petitions. */
  readonly hasRoom: boolean
  /**
   * Apply lag: passed decrees that the sender's law has not applied yet, because it is slow or has just received many
   * while catching up.
   */
  readonly lawBehind: number
  readonly batch: number
  /**
   * The durable commit index: the `heldTo` that the sender would recover after a crash. Sent only while a roll change
   * is not yet settled.
   */
  readonly durableTo?: number
  /**
   * Whether citizens have watches on the sender. If so, the president sends it Success immediately instead of
   * piggybacking it.
   */
  readonly isWatched?: boolean
  /** The duration of the sender's slowest recent fsync, including one in progress; default 0. */
  readonly syncMs?: number
  /** Whether the sender can reach a majority without the president and is willing to take over. */
  readonly canRelieve?: boolean
  /** The sender should preside only if no other priest can. */
  readonly isLastResort?: boolean
  /**
   * The heartbeat had `readBackFor`, and the sender is still reading its state back, or has found it damaged. A release
   * that does not read back sends neither, and so is not waited for.
   */
  readonly isReading?: boolean
  readonly isDamaged?: boolean
}

/**
 * Pre-vote: before starting a ballot, a priest asks whether the others still hear from a president. `round`
 * distinguishes the answers from those to earlier Asks.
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
  /** The ballot of the president or candidate that the sender currently follows; null for none. */
  readonly hears: Ballot | null
  readonly promised: Ballot | null
  readonly heldTo: number
  /** The sender should preside only if no other priest can. */
  readonly isLastResort?: boolean
}

/** Leadership transfer: a resigning president sends this to its successor, which may start a new ballot immediately. */
export interface Handover {
  readonly type: 'Handover'
  readonly ballot: Ballot
  readonly heldTo: number
}

/** A lagging priest's request for the passed decrees above `after`. */
export interface PageWanted {
  readonly type: 'PageWanted'
  readonly after: number
}

/**
 * The answer to a heartbeat from a priest whose ledger has never been on the roll: the priest is new, or has lost its
 * previous ledger (section 3.3.6). The optional fields are present once the sender's feature level allows roll changes.
 */
export interface SeatWanted {
  readonly type: 'SeatWanted'
  readonly heldTo: number
  /** The last decree that the sender's law has applied. */
  readonly lawAt?: number
  /** These mean the same as in {@link BeatAnswer}. */
  readonly beat?: number
  readonly answers?: boolean
  readonly hasRoom?: boolean
  readonly isReading?: boolean
  readonly isDamaged?: boolean
}

/**
 * The answer to PageWanted: passed decrees from the sender's synced ledger. `passedTo` is the sender's commit index.
 */
export interface Page extends Run {
  readonly type: 'Page'
  readonly passedTo: number
}
