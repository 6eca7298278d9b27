import type { Decree } from '../decree.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { SeatWanted } from '../messages.ts'
import type { Birth, Identity, Name } from '../names.ts'
import type { BallotInHand } from '../president/ballot-in-hand.ts'
import type { ReplicaProgress } from '../president/replica-progress.ts'
import { Roll } from './rolls-in-force.ts'

/** Encodes the decree that replaces priest `name`'s lost ledger on the roll with its new one, whose id is `birth`. */
export type EncodeReadmission = (name: Name, birth: Birth) => Decree

/** A priest that lost its ledger and is asking to rejoin the roll. */
interface Learner {
  readonly who: Identity
  readonly heldTo: number
  /**
   * Whether the learner was caught up when its last request arrived. Judged later, its reported position would be stale
   * and make it seem behind.
   */
  readonly keepsUp: boolean
  /** Time of its last request, monotonic ms. */
  readonly at: number
  /** When its `heldTo` last increased, monotonic ms. */
  readonly lastProgressAt: number
}

/** Maximum size of `reported`, the set that suppresses duplicate `cannot readmit` notices. */
const REPORTED_MAX = 64

/**
 * The president's side of readmission (section 3.3.6). A priest that has lost its ledger returns with a new birth
 * (storage id) that is not on the roll. It is a non-voting learner, and answers heartbeats by asking for its old seat.
 * The president restores seats by decree, one at a time, once the learner has caught up and a majority of the resulting
 * roll is present.
 */
export class Readmission {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly encode: EncodeReadmission
  private readonly learners = new Map<Name, Learner>()
  /** The ledgers for which a `cannot readmit` notice has already been emitted. */
  private readonly reported = new Set<Birth>()

  constructor(context: LegislatorContext, log: DecreeLog, encode: EncodeReadmission) {
    this.context = context
    this.log = log
    this.encode = encode
  }

  /** Handles the request of a priest that lost its ledger to get back on the roll. */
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
   * Returns the learner to readmit next, or null if there is none or this priest is shutting down. Picks the first by
   * name that:
   * - is present and has nearly caught up;
   * - has not been proposed in this ballot yet;
   * - would leave the new roll with a working majority.
   *
   * Petitions wait meanwhile, because a readmission and the no-ops after it need the whole pipeline.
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

  /**
   * Returns the decree that readmits the next learner. Returns null while that learner is still alpha (the pipeline
   * depth) or more decrees behind.
   */
  nextDecree(inHand: BallotInHand): Decree | null {
    const learner = this.nextLearner(inHand)
    if (learner === null || this.log.passedTo - learner.heldTo >= this.context.rolls.alpha) return null
    const { name, birth } = learner.who
    inHand.readmittedBirths.add(birth)
    this.context.notice({ event: 'readmits', name, birth, number: inHand.nextNumber })
    return this.encode(name, birth)
  }

  /**
   * Whether the learner can be readmitted safely: no other ledger is active under its name, and a majority of the
   * resulting roll is present and caught up. Otherwise the change itself would leave the parliament without a majority.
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
   * Whether the learner is worth pausing petitions for. Either it is fewer than alpha (the pipeline depth) decrees
   * behind, or it keeps pace and will close the gap during the pause. The latter no longer counts after an election
   * timeout without progress.
   */
  private hasNearlyCaughtUp({ heldTo, keepsUp, lastProgressAt }: Learner): boolean {
    const { rolls, now, timing } = this.context
    return this.log.passedTo - heldTo < rolls.alpha || (keepsUp && now - lastProgressAt < timing.electionMs)
  }
}
