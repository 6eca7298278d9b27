import type { PeerMet } from '../events.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { RollChange } from './rolls-in-force.ts'

/**
 * This priest's membership status. `readmitted`: a decree has put it on a roll that takes effect later, and it may
 * already vote.
 */
export type SeatState = 'legislator' | 'learner' | 'catching up' | 'readmitted'

export const NOT_ON_ROLL = 'its birth is not on the roll'
const IS_REPLACED = 'another ledger has its seat'
const IS_REMOVED = 'it was removed from the roll'
export const NAME_HAS_NO_SEAT = 'its name is not on the roll'
export const IS_WANTED_AGAIN = 'it was removed from the roll, and its name is wanted again'
export const LAW_IS_BEHIND = 'its law is behind the decree that gave it its seat'

/**
 * Decides whether this priest may vote with its current ledger. The roll must list that ledger's storage id, its
 * "birth" (section 3.3.6). The ledger must also be trustworthy: one that may have forgotten a promise or a vote never
 * votes again (section 3.3.5).
 */
export class OwnSeat {
  private readonly context: LegislatorContext
  /** Why the previous ledger was lost. This does not prevent the new ledger from voting once it has a seat. */
  private readonly lostReason: string | null
  /**
   * Why this ledger must never vote again; null while it is trusted. The next time it is opened, it gets a new birth
   * (storage id).
   */
  private doubted: string | null
  /** Whether the ledger records that it has been on the roll. The same ledger is never added twice. */
  private hadSeat: boolean
  /**
   * Whether this priest's law has applied the decree that put this ledger on the roll. If so, and no roll lists it now,
   * it was removed or replaced.
   */
  private wasSeatedByLaw: boolean

  constructor(
    context: LegislatorContext,
    born: { lostReason: string | null; doubted: string | null; hadSeat: boolean; wasSeatedByLaw: boolean },
  ) {
    this.context = context
    this.lostReason = born.lostReason
    this.doubted = born.doubted
    this.hadSeat = born.hadSeat
    this.wasSeatedByLaw = born.wasSeatedByLaw
  }

  /** Why this priest may not promise, vote or start a ballot; null if it may. */
  get learnerReason(): string | null {
    if (this.doubted !== null) return this.doubted
    if (this.context.rolls.seatOf(this.context.me) !== undefined) return null
    if (this.hasLostSeat) return this.isRemoved ? IS_REMOVED : IS_REPLACED
    if (this.hadSeat) return LAW_IS_BEHIND
    return this.context.rolls.knows(this.context.me.name) ? (this.lostReason ?? NOT_ON_ROLL) : NAME_HAS_NO_SEAT
  }

  get isInDoubt(): boolean {
    return this.doubted !== null
  }

  /** Whether this ledger is not on the roll and may be added to it. */
  get isWanted(): boolean {
    return this.learnerReason !== null && this.doubted === null && !this.hadSeat && !this.hasLostSeat
  }

  /** Whether this ledger has lost its seat and the priest's name is not on any roll. */
  get isRemoved(): boolean {
    return this.hasLostSeat && !this.context.rolls.knows(this.context.me.name)
  }

  /**
   * Why this priest must start over with a new ledger, or null if it need not. A removed priest keeps its ledger at
   * first, since the others may have to learn of the removal from it. It starts over once its name is requested for the
   * roll again. That is possible only after the removal is complete, when nobody needs the old ledger.
   */
  get beginsAnewReason(): string | null {
    if (!this.hasLostSeat) return null
    if (!this.isRemoved) return IS_REPLACED
    return this.context.plan?.wanted.includes(this.context.me.name) === true ? IS_WANTED_AGAIN : null
  }

  /** Whether a decree has taken this ledger's seat away, so that it never votes again. */
  private get hasLostSeat(): boolean {
    return this.wasSeatedByLaw && this.context.rolls.seatOf(this.context.me) === undefined
  }

  /** @param isBehind whether this priest lacks decrees that others have */
  state(isBehind: boolean): SeatState {
    const { rolls, me } = this.context
    if (this.learnerReason === null) return rolls.current.has(me) ? 'legislator' : 'readmitted'
    return isBehind ? 'catching up' : 'learner'
  }

  /**
   * If a decree has put this ledger on the roll, adopts the incarnation number assigned there.
   * @param changes the roll changes that the law has just reported. During catch-up, they may both add this ledger and
   * remove it again.
   */
  take(changes: readonly RollChange[]): void {
    const { rolls, me } = this.context
    const given = changes.flatMap(({ seats }) => seats).find(({ birth }) => birth === me.birth)
    const seat = rolls.seatOf(me) ?? given
    if (seat === undefined) return
    const { name, incarnation, birth } = seat
    const isNew = !this.hadSeat
    this.hadSeat = this.wasSeatedByLaw = true
    if (incarnation === me.incarnation && !isNew) return
    this.context.me = { name, incarnation, birth }
    this.context.write({ type: 'Seated', incarnation })
    const from = rolls.seatedFrom(seat)
    if (isNew && from !== null && incarnation > 1) this.context.notice({ event: 'readmitted', incarnation, from })
  }

  /** Marks this ledger as untrusted, so that it never votes again. @returns false if it was already marked */
  doubt(why: string): boolean {
    if (this.doubted !== null) return false
    this.doubted = why
    this.context.write({ type: 'Doubted', why })
    return true
  }
}

/**
 * Uses a peer's handshake to detect that this ledger was replaced by an older copy of itself. Such a copy may lack
 * promises and votes, so it must not vote.
 * @param openedAt the ledger's last batch number when it was opened
 * @param batch its current last batch number
 * @returns why the ledger cannot be trusted, or null if the peer remembers nothing that the ledger lacks
 */
export function rollbackReason(met: PeerMet, openedAt: number, batch: number): string | null {
  const { peer, remembers, remembersBefore, remembersLater } = met
  // These strings are stored in the ledger.
  const reason = (what: string) => `${peer.name} remembers ${what}: it was put back from a copy`
  if (remembersLater) return reason('a later opening of this ledger than it holds')
  if (remembersBefore > openedAt)
    return reason(`batch ${remembersBefore} of this ledger, which ended at batch ${openedAt} when it was opened`)
  if (remembers > batch) return reason(`batch ${remembers} of this ledger, which ends at batch ${batch}`)
  return null
}
