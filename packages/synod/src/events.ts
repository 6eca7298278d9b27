import type { Ballot } from './ballot.js'
import type { Decree } from './decree.js'
import type { RollChange, RollPlan } from './membership/rolls-in-force.js'
import type { Message } from './messages.js'
import type { Identity, Name } from './names.js'

/** Marks a citizen's petition or inquiry. The core returns it with the outcome. */
export type Tag = number

/** A connection to a peer was made, and this is what the peer said. */
export interface PeerMet {
  readonly type: 'PeerMet'
  readonly peer: Identity
  /** The last batch of this priest's ledger that the peer has heard of since the ledger was opened; 0 for none. */
  readonly remembers: number
  /** The last batch that the peer had heard of before the ledger was opened; 0 for none. */
  readonly remembersBefore: number
  /** The peer has met this ledger after a later opening than the ledger itself knows of. */
  readonly remembersLater: boolean
  /**
   * The highest feature level that the peer supports. Only told for a connection that the peer has dialled, since all
   * its messages arrive over that one.
   */
  readonly level?: number
}

/** A follower's word that it had promised nothing above this ballot after a certain inquiry came to it. */
export interface Vouch {
  readonly by: Identity
  readonly ballot: Ballot
}

/**
 * Everything that can happen to a priest. The core has neither a clock nor a random source: the time is passed in with
 * each event, and a random number with each tick.
 */
export type Event =
  /**
   * Time goes by. `chance` is random, in [0, 1). `lateMs` is how much later than it was due the tick comes, and
   * `stalledMs` how long the sync under way has taken.
   */
  | { readonly type: 'Tick'; readonly chance: number; readonly lateMs: number; readonly stalledMs: number }
  | { readonly type: 'Received'; readonly from: Identity; readonly message: Message }
  | PeerMet
  /** `refused`: the peer's address refuses connections, so its process is gone. */
  | { readonly type: 'PeerLost'; readonly name: Name; readonly refused: boolean }
  | { readonly type: 'Petition'; readonly petitions: readonly { readonly decree: Decree; readonly tag: Tag }[] }
  /** Inquiries that share a beat. */
  | {
      readonly type: 'Inquiry'
      readonly tags: readonly Tag[]
      /** No beat is sent for them, and the next regular one serves; default false. */
      readonly canWait?: boolean
      /** Further inquiries, which need a beat only if their vouches are not enough. These never wait for one. */
      readonly vouched?: readonly { readonly tag: Tag; readonly vouch: Vouch }[]
    }
  /** The records up to this position, counted since the start, are durable, and this is the last batch. */
  | { readonly type: 'Synced'; readonly position: number; readonly batch: number; readonly tookMs?: number | undefined }
  /** The caller has found that this ledger cannot be trusted, so this birth must never vote again. */
  | { readonly type: 'Doubt'; readonly why: string }
  /** The law has carried out the decrees up to this number. `rolls` is what it says of later rolls. */
  | {
      readonly type: 'Applied'
      readonly upTo: number
      readonly rolls: readonly RollChange[]
      /** How many passed decrees wait for the law because it is too slow for them; default 0. */
      readonly behind?: number
      /** The feature level for the next decree; left out where it has not changed. */
      readonly level?: number
      /** What the law says of changes of the roll; left out or null while the feature level allows none. */
      readonly plan?: RollPlan | null
    }
  /** A citizen asks the president to hand over to this priest. */
  | { readonly type: 'Preside'; readonly name: Name }
  /** The president needs a ballot above this one, of which its roll knows nothing, since an earlier roll promised it. */
  | { readonly type: 'GoAbove'; readonly ballot: Ballot }
  /**
   * Whether this priest's law may answer citizens from now on. It may not while it is rebuilt, nor once
   * it was found wrong.
   */
  | { readonly type: 'Law'; readonly answers: boolean; readonly isHalted?: boolean }
  /** Whether the disk is so full from now on that petitions must be refused. Promises and votes still find room. */
  | { readonly type: 'Disk'; readonly full: boolean }
  /** Whether citizens watch or read at this priest from now on, so that it should hear at once what has passed. */
  | { readonly type: 'Watched'; readonly isWatched: boolean }
  /** The priest is to leave. `all`: everyone leaves, so no successor is named. */
  | { readonly type: 'Leave'; readonly all: boolean }
