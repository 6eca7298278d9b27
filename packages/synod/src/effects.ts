import type { Ballot } from './ballot.js'
import type { Decree, Run } from './decree.js'
import type { ResignReason } from './election/resigning.js'
import type { Tag } from './events.js'
import type { MessageAfterSync, MessageAtOnce } from './messages.js'
import type { Birth, Name } from './names.js'
import type { LedgerRecord } from './records.js'

export interface Outgoing<M> {
  /** A peer, or this priest itself: its own promises and votes reach it in the same way, after its own sync. */
  readonly to: Name
  readonly message: M
}

/** Something that an operator may want to see. It is logged under `event`. */
export type Notice =
  | { readonly event: 'stood'; readonly ballot: Ballot }
  | { readonly event: 'presides'; readonly ballot: Ballot }
  | { readonly event: 'resigned'; readonly ballot: Ballot; readonly why: ResignReason }
  | { readonly event: 'refused'; readonly ballot: Ballot; readonly promised: Ballot; readonly by: Name }
  | { readonly event: 'caught up'; readonly heldTo: number }
  | { readonly event: 'in doubt'; readonly why: string }
  /** The president proposes to give the seat of this name to another ledger, as decree `number`. */
  | { readonly event: 'readmits'; readonly name: Name; readonly birth: Birth; readonly number: number }
  /** The president proposes to raise the feature level of the parliament, as decree `number`. */
  | { readonly event: 'raises'; readonly level: number; readonly number: number }
  | { readonly event: 'cannot readmit'; readonly name: Name; readonly why: string }
  /** The law has given this ledger the seat of a name that has had one before. */
  | { readonly event: 'readmitted'; readonly incarnation: number; readonly from: number }
  | { readonly event: 'left' }

/** What the caller must do after a step. The core itself does no I/O. */
export interface Effects {
  /** Records to write, in this order. */
  readonly writes: LedgerRecord[]
  /** Messages to send once all records so far are durable. Their type keeps them out of `now`. */
  readonly afterSync: Outgoing<MessageAfterSync>[]
  /** Messages to send at once. */
  readonly now: Outgoing<MessageAtOnce>[]
  /**
   * Decrees that have passed and are in this priest's synced ledger. The law carries them out in
   * this order, without gaps.
   */
  readonly passed: { readonly number: number; readonly decree: Decree }[]
  /**
   * Pages to send once all records so far are durable: passed decrees after a number, read from the ledger. One may be
   * for this priest itself.
   */
  readonly pages: { readonly to: Name; readonly after: number }[]
  /**
   * The petition was proposed as this decree, which has not passed yet. This comes before anything else about the tag.
   */
  readonly proposed: { readonly tag: Tag; readonly number: number }[]
  /**
   * `unproposed`: the petition will never pass. `abandoned`: it was proposed by a ballot that was given up,
   * and may still pass.
   */
  readonly failed: { readonly tag: Tag; readonly why: 'unproposed' | 'abandoned' }[]
  /** The inquiry may be answered from the law once that has carried out the decrees up to this number. */
  readonly confirmed: { readonly tag: Tag; readonly atLeast: number }[]
  /** For the log: what this priest has proposed because the LastVotes bind its ballot to it (B3), or leave a gap. */
  readonly takenOver: Run[]
  readonly notices: Notice[]
}

export const noEffects = (): Effects => ({
  writes: [],
  afterSync: [],
  now: [],
  passed: [],
  pages: [],
  proposed: [],
  failed: [],
  confirmed: [],
  takenOver: [],
  notices: [],
})
