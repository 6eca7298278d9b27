import type { Ballot } from './ballot.ts'
import type { Decree, Run } from './decree.ts'
import type { ResignReason } from './election/resigning.ts'
import type { Tag } from './events.ts'
import type { MessageAfterSync, MessageAtOnce } from './messages.ts'
import type { Birth, Name } from './names.ts'
import type { LedgerRecord } from './records.ts'

export interface Outgoing<M> {
  /** The recipient. A priest also sends its promises and votes to itself, after its own fsync. */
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
  /**
   * The president proposes, as decree `number`, to let priest `name` vote again with its new ledger, whose id is
   * `birth`.
   */
  | { readonly event: 'readmits'; readonly name: Name; readonly birth: Birth; readonly number: number }
  /** The president proposes to raise the feature level of the parliament, as decree `number`. */
  | { readonly event: 'raises'; readonly level: number; readonly number: number }
  /** The legislators `holders` keep the feature level below `least`, at which this priest begins to serve. */
  | { readonly event: 'does not stand'; readonly holders: readonly Name[]; readonly least: number }
  | { readonly event: 'cannot readmit'; readonly name: Name; readonly why: string }
  /** This priest lost its earlier ledger, and a decree has put its new ledger on the roll. */
  | { readonly event: 'readmitted'; readonly incarnation: number; readonly from: number }
  | { readonly event: 'left' }

/** What the caller must do after a step. The core itself does no I/O. */
export interface Effects {
  /** Records to write, in this order. */
  readonly writes: LedgerRecord[]
  /** Messages to send once all records so far are durable. The type system keeps them out of `now`. */
  readonly afterSync: Outgoing<MessageAfterSync>[]
  /** Messages to send immediately. */
  readonly now: Outgoing<MessageAtOnce>[]
  /**
   * Decrees that have passed and are in this priest's synced ledger. The law must apply them in this order, without
   * gaps.
   */
  readonly passed: { readonly number: number; readonly decree: Decree }[]
  /**
   * Catch-up requests to serve once all records so far are durable: read passed decrees after `after` from the ledger
   * and send them to `to`, which may be this priest.
   */
  readonly pages: { readonly to: Name; readonly after: number }[]
  /**
   * Petitions (writes) that were assigned a decree number and have not passed yet. A petition appears here before any
   * other effect mentions it.
   */
  readonly proposed: { readonly tag: Tag; readonly number: number }[]
  /**
   * Failed petitions and inquiries. `unproposed`: it will never pass or be confirmed. `abandoned`: it was proposed in a
   * ballot that was given up, and may still pass.
   */
  readonly failed: { readonly tag: Tag; readonly why: 'unproposed' | 'abandoned' }[]
  /** Inquiries (reads) that may be answered once the law has applied the decrees up to `atLeast`. */
  readonly confirmed: { readonly tag: Tag; readonly atLeast: number }[]
  /** For logging: decrees proposed because earlier votes required them (B3), or to fill gaps. */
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
