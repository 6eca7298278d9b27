import type { Ballot } from './ballot.ts'
import type { Run, VoteRun } from './decree.ts'
import type { Founding, FoundingBallot } from './founding/founding.ts'
import type { Birth, Legislator, Name } from './names.ts'

/**
 * A priest's network addresses. Peers and citizens may need different ones, for example inside and outside of
 * containers.
 */
export interface Address {
  readonly peer: string
  readonly citizens: string
}

/** The last known position of a peer's ledger, used to detect that it was restored from an older copy. */
export interface PeerLedger {
  readonly birth: Birth
  /** `life` is the id of the peer's last known process. `start` counts how often its ledger had been opened by then. */
  readonly life: string
  readonly start: number
  /**
   * The highest batch (group commit) number reported by that process. `before` is the highest from the peer's earlier
   * processes.
   */
  readonly batch: number
  readonly before: number
}

/** Checksums of all decrees up to `number` and of the law's answers to them, on which a majority has agreed. */
export interface BindingDigest {
  readonly number: number
  readonly decrees: string
  readonly answers: string
}

/**
 * Marks a decree at which the law's code may have been changed. `snapshot` is the checksum of a snapshot that includes
 * this decree, on which a majority agreed.
 */
export interface Boundary {
  readonly number: number
  readonly snapshot: string
}

/**
 * Majority-agreed checksums of past results, which a user-defined law must still match after its code is edited
 * (docs/internals/LAWS.md). The core only stores them.
 */
export interface Agreed {
  readonly digest: BindingDigest | null
  readonly boundary: Boundary | null
}

/** A durable record in a priest's ledger (section 2.2 of the paper). The ledger keeps records in the order written. */
export type LedgerRecord =
  /** Step 1: the last ballot that this priest tried. */
  | { readonly type: 'LastTried'; readonly ballot: Ballot }
  /** Step 2: the highest ballot that this priest has promised. */
  | { readonly type: 'NextBal'; readonly ballot: Ballot }
  /** Step 4: votes for consecutive decrees. They also raise the promise (`nextBal`) to their ballot. */
  | ({ readonly type: 'Voted' } & VoteRun)
  /** Step 6: passed decrees that this ledger lacked, learnt from a Page or LastVote message. */
  | ({ readonly type: 'Learnt' } & Run)
  /**
   * All decrees up to `number` have passed. Any decree that this ledger holds for those numbers is the one that passed.
   */
  | { readonly type: 'PassedTo'; readonly number: number }
  /**
   * From decree `from` on, this priest's ballot chose its decrees from the LastVotes of `quorum`. Needed to audit rule
   * B3.
   */
  | { readonly type: 'Begun'; readonly ballot: Ballot; readonly from: number; readonly quorum: readonly Legislator[] }
  | { readonly type: 'FoundingPromised'; readonly ballot: FoundingBallot }
  | { readonly type: 'FoundingVoted'; readonly ballot: FoundingBallot; readonly founding: Founding }
  | { readonly type: 'Founded'; readonly founding: Founding }
  | { readonly type: 'Addresses'; readonly addresses: ReadonlyMap<Name, Address> }
  /**
   * The last known positions of the peers' ledgers, from feature level 2. They reveal a ledger that was restored from
   * an older copy, even if all priests were stopped meanwhile.
   */
  | { readonly type: 'PeerLedgers'; readonly peers: readonly PeerLedger[] }
  /** The history on which a majority has agreed. Written from feature level 6. */
  | { readonly type: 'Agreed'; readonly agreed: Agreed }
  /** The law has given this ledger a seat on the roll, with this incarnation number. */
  | { readonly type: 'Seated'; readonly incarnation: number }
  /** This ledger may have forgotten a promise or a vote, so it must never vote again. */
  | { readonly type: 'Doubted'; readonly why: string }
