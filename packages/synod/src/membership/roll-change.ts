import type { Decree } from '../decree.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { SeatWanted } from '../messages.js'
import type { Identity, Name } from '../names.js'
import type { Readiness, ReplicaProgress } from '../president/replica-progress.js'

/** A step of a change that the president decrees. It has an effect only right after the decree `after`. */
export type RollStep =
  | { readonly kind: 'enrol'; readonly after: number; readonly newcomers: readonly Identity[] }
  | { readonly kind: 'settle'; readonly after: number }

export type EncodeRollStep = (step: RollStep) => Decree

/** A priest without a seat whose name is wanted, by its latest answer to a beat. */
interface Newcomer extends Readiness {
  readonly who: Identity
  /** Monotonic ms. */
  readonly at: number
}

/**
 * The president's half of a change of the roll (section 3.3.6), for one ballot. A citizen's decree says which names are
 * wanted. The president makes the roll equal to them with one decree, and settles the change with another. It waits
 * before each, because no decree can take back a roll that has no majority, or one that lacks the decrees before it.
 */
export class RollChanger {
  private readonly context: LegislatorContext
  private readonly progress: ReplicaProgress
  private readonly newcomers = new Map<Name, Newcomer>()
  /** Everybody seemed ready for the roll that a decree wants, and this is the first beat that was sent after that. */
  private check: { readonly after: number; readonly beat: number } | null = null
  /** The decree after which this ballot has proposed the next step. */
  private proposedAfter = 0

  constructor(context: LegislatorContext, progress: ReplicaProgress) {
    this.context = context
    this.progress = progress
  }

  /** A priest without a seat has answered a beat. */
  seatWanted(who: Identity, { heldTo, lawAt, beat = 0, answers, hasRoom }: SeatWanted, passedTo: number): void {
    const { plan, rolls, now } = this.context
    if (plan?.wanted.includes(who.name) !== true || rolls.knows(who.name)) return
    // It can promise nothing before its law has reached the decree that gives it the seat, so the law counts.
    const keepsUp = lawAt !== undefined && this.progress.keepsUp(lawAt, passedTo)
    const state = !keepsUp ? 'behind' : answers !== true ? 'no law' : hasRoom !== true ? 'disk full' : 'ready'
    this.newcomers.set(who.name, { who, at: now, beat, state, lag: Math.max(0, passedTo - (lawAt ?? heldTo)) })
  }

  /** Whether a priest could do its part on the wanted roll, and if not, why. */
  readinessOf(name: Name, passedTo: number): Readiness {
    const { rolls, now, timing } = this.context
    const seat = rolls.latest.roll.named(name)
    if (seat !== undefined) return this.progress.readinessOf(seat, passedTo)
    const newcomer = this.newcomers.get(name)
    if (newcomer === undefined || now - newcomer.at >= timing.electionMs) return { state: 'absent', lag: 0, beat: 0 }
    return { state: newcomer.state, lag: newcomer.lag, beat: newcomer.beat }
  }

  /**
   * Called before each beat. A priest counts as present for an election time after its last answer, so it may have died
   * just before the change was asked for. Therefore all must say once more that they are ready.
   */
  beforeBeat(beat: number, passedTo: number): void {
    const { plan } = this.context
    for (const name of this.newcomers.keys()) if (plan?.wanted.includes(name) !== true) this.newcomers.delete(name)
    if (plan === null || !this.isReadySince(0, passedTo)) this.check = null
    else if (this.check?.after !== plan.changedAt) this.check = { after: plan.changedAt, beat }
  }

  /** The roll can be changed now. Petitions wait meanwhile, since its decree is proposed with the whole window. */
  isDue(passedTo: number): boolean {
    const { check } = this
    return check !== null && check.after === this.context.plan?.changedAt && this.isReadySince(check.beat, passedTo)
  }

  /** The step that changes the roll. It must be due. */
  enrol(): RollStep {
    const { plan, rolls } = this.context
    // In the order in which they were asked for, whichever came first.
    const newcomers = (plan?.wanted ?? []).flatMap((name) => this.newcomers.get(name)?.who ?? [])
    const isNew = ({ name }: Identity) => !rolls.knows(name)
    this.proposedAfter = plan?.changedAt ?? 0
    return { kind: 'enrol', after: this.proposedAfter, newcomers: newcomers.filter(isNew) }
  }

  /**
   * The step that settles the last change, once the ledgers of a majority of the new roll say durably that all decrees
   * of the old one have passed; otherwise null. Before that a restart could leave them with votes that only removed
   * priests can confirm.
   */
  settle(log: DecreeLog): RollStep | null {
    const { plan, rolls } = this.context
    if (plan === null || plan.isSettled || plan.changedAt === this.proposedAfter) return null
    const { from, roll } = rolls.latest
    if (!this.progress.isDurableAtMajority(from - 1, roll, log.durableTo)) return null
    this.proposedAfter = plan.changedAt
    return { kind: 'settle', after: plan.changedAt }
  }

  /** A change waits, and every newcomer and a majority of the new roll were ready at this beat or a later one. */
  private isReadySince(beat: number, passedTo: number): boolean {
    const { plan, rolls, isLeaving } = this.context
    if (plan === null || plan.changedAt === this.proposedAfter || isLeaving) return false
    const { roll } = rolls.latest
    const isNew = (name: Name) => roll.named(name) === undefined
    if (plan.wanted.length === roll.seats.length && !plan.wanted.some(isNew)) return false
    const unready = plan.wanted.filter((name) => {
      const readiness = this.readinessOf(name, passedTo)
      return readiness.state !== 'ready' || readiness.beat < beat
    })
    return !unready.some(isNew) && 2 * unready.length < plan.wanted.length
  }
}
