import type { PeerMet } from '../events.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { RollChange } from './rolls-in-force.js'

/** `readmitted`: the law has given it a seat that counts from a later decree on; it votes already. */
export type SeatState = 'legislator' | 'learner' | 'catching up' | 'readmitted'

export const NOT_ON_ROLL = 'its birth is not on the roll'
const IS_REPLACED = 'another ledger has its seat'
const IS_REMOVED = 'it was removed from the roll'
export const NAME_HAS_NO_SEAT = 'its name is not on the roll'
export const IS_WANTED_AGAIN = 'it was removed from the roll, and its name is wanted again'
export const LAW_IS_BEHIND = 'its law is behind the decree that gave it its seat'

/**
 * Whether this birth may vote. The law must have given it a seat (section 3.3.6), and its ledger must be in no doubt: a
 * ledger that may have forgotten a promise or a vote never votes again (section 3.3.5).
 */
export class OwnSeat {
  private readonly context: LegislatorContext
  /** Why the ledger before this one was lost. This does not keep the new birth from voting once it has a seat. */
  private readonly lostReason: string | null
  /**
   * Why this birth must never vote again; null while it is in no doubt. When its ledger is opened next, it
   * gets a new birth.
   */
  private doubted: string | null
  /** This birth had a seat once, as its ledger says. The law never gives it another. */
  private hadSeat: boolean
  /**
   * This priest's law has reached the decree that gave it its seat. If it is on no roll after that, it
   * has lost the seat.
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

  /** Why this priest neither promises, votes nor tries a ballot; null when it does. */
  get learnerReason(): string | null {
    if (this.doubted !== null) return this.doubted
    if (this.context.rolls.seatOf(this.context.me) !== undefined) return null
    if (this.hasLostSeat) return this.isRemoved ? IS_REMOVED : IS_REPLACED
    if (this.hadSeat) return LAW_IS_BEHIND
    return this.context.rolls.knows(this.context.me.name) ? (this.lostReason ?? NOT_ON_ROLL) : NAME_HAS_NO_SEAT
  }

  /** This birth has no seat, and may be given one. */
  get isWanted(): boolean {
    return this.learnerReason !== null && this.doubted === null && !this.hadSeat && !this.hasLostSeat
  }

  /** This birth had a seat, and its name is on no roll any more. */
  get isRemoved(): boolean {
    return this.hasLostSeat && !this.context.rolls.knows(this.context.me.name)
  }

  /**
   * Why this priest has to begin anew with another birth; null while it need not. A removed priest keeps its ledger,
   * since it may be the only one that knows of its removal. Its name can be wanted again only after the change is
   * settled, and then nobody needs that ledger.
   */
  get beginsAnewReason(): string | null {
    if (!this.hasLostSeat) return null
    if (!this.isRemoved) return IS_REPLACED
    return this.context.plan?.wanted.includes(this.context.me.name) === true ? IS_WANTED_AGAIN : null
  }

  /** The law has taken the seat of this birth away, so that it never votes again. */
  private get hasLostSeat(): boolean {
    return this.wasSeatedByLaw && this.context.rolls.seatOf(this.context.me) === undefined
  }

  /** @param isBehind it lacks decrees that others have */
  state(isBehind: boolean): SeatState {
    const { rolls, me } = this.context
    if (this.learnerReason === null) return rolls.current.has(me) ? 'legislator' : 'readmitted'
    return isBehind ? 'catching up' : 'learner'
  }

  /**
   * Takes the seat that the law may have given this birth. From then on the priest acts under the
   * incarnation of that seat.
   * @param changes what the law has just said of the rolls. A priest that learns many decrees at once may get its seat
   * and lose it again in them.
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

  /** This birth must never vote again. @returns false when that was known already */
  doubt(why: string): boolean {
    if (this.doubted !== null) return false
    this.doubted = why
    this.context.write({ type: 'Doubted', why })
    return true
  }
}

/**
 * Finds out from what a peer remembers whether this ledger was replaced by an older copy of itself. Such a copy may
 * lack promises and votes, so it is in doubt.
 * @param openedAt the last batch of the ledger when it was opened
 * @param batch its last batch now
 * @returns why the ledger is in doubt; null when the peer remembers no more than it holds
 */
export function rollbackReason(met: PeerMet, openedAt: number, batch: number): string | null {
  const { peer, remembers, remembersBefore, remembersLater } = met
  // These texts are written into the ledger.
  const reason = (what: string) => `${peer.name} remembers ${what}: it was put back from a copy`
  if (remembersLater) return reason('a later opening of this ledger than it holds')
  if (remembersBefore > openedAt)
    return reason(`batch ${remembersBefore} of this ledger, which ended at batch ${openedAt} when it was opened`)
  if (remembers > batch) return reason(`batch ${remembers} of this ledger, which ends at batch ${batch}`)
  return null
}
