import type { Ballot } from './ballot.js'
import type { Run, VoteRun } from './decree.js'
import type { Founding, FoundingBallot } from './founding/founding.js'
import type { Birth, Legislator, Name } from './names.js'

/**
 * Where a priest is found. Peers and citizens may need different addresses, for example inside
 * and outside of containers.
 */
export interface Address {
  readonly peer: string
  readonly citizens: string
}

/** How far the ledger of a peer had got when it was last heard of. */
export interface PeerLedger {
  readonly birth: Birth
  /** The last run of its process that was met, and how often the ledger had been opened by then. */
  readonly life: string
  readonly start: number
  /** The largest batch heard of in that run, and the largest one before it. */
  readonly batch: number
  readonly before: number
}

/** The digests of all decrees up to a number and of the law's answers to them, which a majority has shared. */
export interface BindingDigest {
  readonly number: number
  readonly decrees: string
  readonly answers: string
}

/** A decree at which the law may have been changed, and the digest of an agreed snapshot that includes it. */
export interface Boundary {
  readonly number: number
  readonly snapshot: string
}

/** What a law of the user's own is held to. The core only keeps it. */
export interface Agreed {
  readonly digest: BindingDigest | null
  readonly boundary: Boundary | null
}

/**
 * What a priest writes in its ledger, in indelible ink (section 2.2). The ledger keeps records in the order of writing.
 */
export type LedgerRecord =
  /** Step 1: the last ballot that this priest tried. */
  | { readonly type: 'LastTried'; readonly ballot: Ballot }
  /** Step 2: the highest ballot that this priest has promised. */
  | { readonly type: 'NextBal'; readonly ballot: Ballot }
  /** Step 4: votes for a run of numbers. They raise nextBal to their ballot. */
  | ({ readonly type: 'Voted' } & VoteRun)
  /** Step 6: passed decrees that this ledger did not hold, learnt from a page or a LastVote. */
  | ({ readonly type: 'Learnt' } & Run)
  /** All decrees up to the number have passed. Where this ledger holds one of them, it is the one that passed. */
  | { readonly type: 'PassedTo'; readonly number: number }
  /** From this number on the priest's own ballot rests on the LastVotes of this quorum. Audits of B3 need it. */
  | { readonly type: 'Begun'; readonly ballot: Ballot; readonly from: number; readonly quorum: readonly Legislator[] }
  | { readonly type: 'FoundingPromised'; readonly ballot: FoundingBallot }
  | { readonly type: 'FoundingVoted'; readonly ballot: FoundingBallot; readonly founding: Founding }
  | { readonly type: 'Founded'; readonly founding: Founding }
  | { readonly type: 'Addresses'; readonly addresses: ReadonlyMap<Name, Address> }
  /**
   * How far the ledgers of the peers have got, from feature level 2 on. If all priests are stopped and one ledger is
   * put back from an older copy, the others can tell.
   */
  | { readonly type: 'PeerLedgers'; readonly peers: readonly PeerLedger[] }
  /** From feature level 6 on. */
  | { readonly type: 'Agreed'; readonly agreed: Agreed }
  /** The law has given this birth a seat, as this incarnation of its name. */
  | { readonly type: 'Seated'; readonly incarnation: number }
  /** This ledger may have forgotten a promise or a vote, so this birth must never vote again. */
  | { readonly type: 'Doubted'; readonly why: string }
