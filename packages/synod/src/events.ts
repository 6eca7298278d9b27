import type { Ballot } from './ballot.ts'
import type { Decree } from './decree.ts'
import type { RollChange, RollPlan } from './membership/rolls-in-force.ts'
import type { Message } from './messages.ts'
import type { Identity, Name } from './names.ts'

/** Identifies a petition (write) or inquiry (read). The core returns it with the outcome. */
export type Tag = number

/** A peer has connected; the fields come from its handshake. */
export interface PeerMet {
  readonly type: 'PeerMet'
  readonly peer: Identity
  /** The highest batch (group commit) number that we have reported to the peer since opening our ledger; 0 for none. */
  readonly remembers: number
  /** The highest batch number that the peer remembers from before we opened our ledger; 0 for none. */
  readonly remembersBefore: number
  /**
   * Whether the peer remembers our ledger being opened more often than the ledger records, which exposes an old copy.
   */
  readonly remembersLater: boolean
  /**
   * The highest feature level that the peer supports. Set only for a connection that the peer opened, since all its
   * messages arrive over that one.
   */
  readonly level?: number
}

/**
 * A follower's statement, attached to a forwarded read, that it had promised nothing above `ballot` after that read
 * arrived.
 */
export interface Vouch {
  readonly by: Identity
  readonly ballot: Ballot
}

/** A write for the president to propose. */
export interface Petition {
  readonly decree: Decree
  readonly tag: Tag
  /**
   * Whether another petition can have the same bytes. An equal decree from another ballot may then have passed before
   * this petition was made, so only the votes of the ballot that proposes it can pass it. Default false.
   */
  readonly isAnonymous?: boolean
}

/**
 * Everything that can happen to a priest. The core has neither a clock nor a random source: the time is passed in with
 * each event, and a random number with each tick.
 */
export type Event =
  /**
   * A timer tick. `chance` is random, in [0, 1). `lateMs` is how long the tick is overdue, and `stalledMs` the age of
   * the fsync in flight.
   */
  | { readonly type: 'Tick'; readonly chance: number; readonly lateMs: number; readonly stalledMs: number }
  | { readonly type: 'Received'; readonly from: Identity; readonly message: Message }
  | PeerMet
  /** `refused`: the peer's address refuses connections, so its process is gone. */
  | { readonly type: 'PeerLost'; readonly name: Name; readonly refused: boolean }
  | { readonly type: 'Petition'; readonly petitions: readonly Petition[] }
  /** Linearizable reads, confirmed together by one heartbeat. */
  | {
      readonly type: 'Inquiry'
      readonly tags: readonly Tag[]
      /** Whether to wait for the next regular heartbeat instead of sending one; default false. */
      readonly canWait?: boolean
      /**
       * Reads forwarded by a follower that attests it promised no higher ballot. They need a heartbeat only if that
       * {@link Vouch} is not enough. `canWait` does not apply.
       */
      readonly vouched?: readonly { readonly tag: Tag; readonly vouch: Vouch }[]
    }
  /**
   * An fsync finished: the first `position` records since startup are durable, and `batch` is the last synced batch.
   */
  | { readonly type: 'Synced'; readonly position: number; readonly batch: number; readonly tookMs?: number | undefined }
  /** The caller found that this ledger cannot be trusted, so the priest must never vote with it again. */
  | { readonly type: 'Doubt'; readonly why: string }
  /** A priest has asked for this passed decree, and the ledger cannot read it. */
  | { readonly type: 'Unreadable'; readonly number: number }
  /** The law has applied the decrees up to `upTo`. `rolls` lists the roll changes that they made. */
  | {
      readonly type: 'Applied'
      readonly upTo: number
      readonly rolls: readonly RollChange[]
      /** Apply lag: how many passed decrees are queued for a slow law; default 0. */
      readonly behind?: number
      /** The feature level for the next decree; omitted if unchanged. */
      readonly level?: number
      /** The law's membership change state; omitted or null while the feature level allows no changes. */
      readonly plan?: RollPlan | null
    }
  /** A citizen asks the president to hand over to this priest. */
  | { readonly type: 'Preside'; readonly name: Name }
  /**
   * Makes the president try a ballot above `ballot`. After a roll change, the new members may never have promised the
   * old roll's higher ballots.
   */
  | { readonly type: 'GoAbove'; readonly ballot: Ballot }
  /**
   * Whether this priest's law may answer citizens: not while it is being rebuilt, nor after it was found to be wrong.
   */
  | { readonly type: 'Law'; readonly answers: boolean; readonly isHalted?: boolean }
  /** Whether the disk is so full that petitions must be refused. Promises and votes still fit. */
  | { readonly type: 'Disk'; readonly full: boolean }
  /** Whether citizens are watching or reading at this priest, so that it needs commit notifications immediately. */
  | { readonly type: 'Watched'; readonly isWatched: boolean }
  /** Starts a graceful shutdown. `all`: every priest is stopping, so no successor is named. */
  | { readonly type: 'Leave'; readonly all: boolean }
