import type { Decree } from '../decree.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { SeatWanted } from '../messages.js'
import type { Birth, Identity, Name } from '../names.js'
import type { BallotInHand } from '../president/ballot-in-hand.js'
import type { ReplicaProgress } from '../president/replica-progress.js'
import { Roll } from './rolls-in-force.js'

/** Encodes the decree that gives the seat of a name to the ledger of this birth. */
export type EncodeReadmission = (name: Name, birth: Birth) => Decree

/** A priest that wants its seat back. */
interface Learner {
  readonly who: Identity
  readonly heldTo: number
  /**
   * Whether it kept up when it last asked. This is judged at once, since by the next beat many
   * more decrees have passed.
   */
  readonly keepsUp: boolean
  /** When it last asked, monotonic ms. */
  readonly at: number
  /** When its heldTo last rose, monotonic ms. */
  readonly lastProgressAt: number
}

/** How many births are remembered for which `cannot readmit` was reported, so that each is reported once. */
const REPORTED_MAX = 64

/**
 * The president's half of a readmission (section 3.3.6). A priest that has lost its ledger comes back with a new birth,
 * which has no seat: it is a learner, and asks for the seat of its name in answer to beats. The president gives seats
 * back by decree, one at a time, once the learner has caught up and a majority of the changed roll is present.
 */
export class Readmission {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly encode: EncodeReadmission
  private readonly learners = new Map<Name, Learner>()
  /** Births for which it has been reported that they cannot be readmitted now. */
  private readonly reported = new Set<Birth>()

  constructor(context: LegislatorContext, log: DecreeLog, encode: EncodeReadmission) {
    this.context = context
    this.log = log
    this.encode = encode
  }

  /** A learner asks for the seat of its name. */
  seatWanted(who: Identity, { heldTo, answers }: SeatWanted, progress: ReplicaProgress): void {
    const { rolls, now, me } = this.context
    if (who.name === me.name || rolls.latest.roll.named(who.name) === undefined) return
    if (rolls.seatOf(who) !== undefined) return
    const before = this.learners.get(who.name)
    const hasNoProgress = before?.who.birth === who.birth && heldTo <= before.heldTo
    const keepsUp = progress.keepsUp(heldTo, this.log.passedTo)
    if (!keepsUp) progress.addLaggingLearner(who.name)
    if (answers === false) return void this.learners.delete(who.name)
    const lastProgressAt = hasNoProgress ? before.lastProgressAt : now
    this.learners.set(who.name, { who, heldTo, keepsUp, at: now, lastProgressAt })
  }

  /**
   * The learner that is to be readmitted next; null when there is none, or while this priest leaves. It is the
   * first by name that is present, has nearly caught up, was not proposed in this ballot before, and has a
   * majority of the changed roll with it. While there is one, petitions wait, since its decree and the rest of the
   * window are proposed together.
   */
  nextLearner(inHand: BallotInHand): Learner | null {
    if (this.learners.size === 0 || this.context.isLeaving) return null
    const { now, timing, rolls } = this.context
    let next: Learner | null = null
    for (const [name, learner] of this.learners) {
      if (now - learner.at >= timing.electionMs || rolls.seatOf(learner.who) !== undefined) this.learners.delete(name)
      else if (inHand.readmittedBirths.has(learner.who.birth) || !this.hasNearlyCaughtUp(learner)) continue
      else if ((next === null || name < next.who.name) && this.isPossible(learner, inHand.progress)) next = learner
    }
    return next
  }

  /** The decree that readmits the next learner, once it lacks fewer than alpha decrees. */
  nextDecree(inHand: BallotInHand): Decree | null {
    const learner = this.nextLearner(inHand)
    if (learner === null || this.log.passedTo - learner.heldTo >= this.context.rolls.alpha) return null
    const { name, birth } = learner.who
    inHand.readmittedBirths.add(birth)
    this.context.notice({ event: 'readmits', name, birth, number: inHand.nextNumber })
    return this.encode(name, birth)
  }

  /**
   * Nobody else is present under the learner's name, and a majority of the changed roll is present and keeps up.
   * Otherwise the change itself would leave the parliament without a majority.
   */
  private isPossible({ who }: Learner, progress: ReplicaProgress): boolean {
    const { seats } = this.context.rolls.latest.roll
    if (seats.some((seat) => seat.name === who.name && progress.isPresent(seat))) return false
    const changed = new Roll(seats.map((seat) => (seat.name === who.name ? { ...seat, birth: who.birth } : seat)))
    if (progress.isMajorityKeepingUp(changed, who)) return true
    if (!this.reported.has(who.birth)) {
      if (this.reported.size >= REPORTED_MAX) this.reported.clear()
      this.reported.add(who.birth)
      const why = 'no majority of the roll with it is present and has caught up'
      this.context.notice({ event: 'cannot readmit', name: who.name, why })
    }
    return false
  }

  /**
   * The learner lacks fewer than alpha decrees, or will soon after petitions have stopped, because it keeps up. If it
   * makes no progress for an election time, petitions wait for it no longer.
   */
  private hasNearlyCaughtUp({ heldTo, keepsUp, lastProgressAt }: Learner): boolean {
    const { rolls, now, timing } = this.context
    return this.log.passedTo - heldTo < rolls.alpha || (keepsUp && now - lastProgressAt < timing.electionMs)
  }
}
