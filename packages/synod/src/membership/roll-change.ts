import type { Decree } from '../decree.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { BeatAnswer, SeatWanted } from '../messages.ts'
import type { Identity, Name } from '../names.ts'
import type { Readiness, ReplicaProgress } from '../president/replica-progress.ts'
import type { ReadBack } from './rolls-in-force.ts'

/**
 * A step of a roll change, proposed by the president. `enrol` installs the new roll, and `settle` declares the old one
 * unnecessary. A step is ignored unless `after` is the number of the latest decree about the change.
 */
export type RollStep =
  | { readonly kind: 'enrol'; readonly after: number; readonly newcomers: readonly Identity[] }
  | { readonly kind: 'settle'; readonly after: number }

export type EncodeRollStep = (step: RollStep) => Decree

/** A priest that is waiting to be added to the roll, as of its latest answer to a heartbeat. */
interface Newcomer extends Readiness {
  readonly who: Identity
  /** When that answer arrived, monotonic ms. */
  readonly at: number
}

/**
 * The president's side of a roll change (section 3.3.6), for one ballot. A citizen's decree lists the wanted names. The
 * president then proposes `enrol`, which makes them the roll, and `settle`, which declares the old roll unnecessary. It
 * checks first that the new roll has a working majority and the earlier decrees. Otherwise nothing could pass any more,
 * not even a decree to undo the change.
 */
export class RollChanger {
  private readonly context: LegislatorContext
  private readonly progress: ReplicaProgress
  private readonly newcomers = new Map<Name, Newcomer>()
  /**
   * The pending check that the new roll's priests are still ready. `after` is the decree that requested the change.
   * They must answer heartbeat `beat`, the first one sent after they appeared ready.
   */
  private check: { readonly after: number; readonly beat: number } | null = null
  /**
   * The `after` (preceding decree's number) of the last step proposed in this ballot, so that no step is proposed
   * twice.
   */
  private proposedAfter = 0
  /** What the priest that is to have the only seat has said in its answer to heartbeat `beat`. */
  private readBack: { readonly beat: number; readonly state: ReadBack } = { beat: 0, state: 'intact' }

  constructor(context: LegislatorContext, progress: ReplicaProgress) {
    this.context = context
    this.progress = progress
  }

  /** Records the answer to a heartbeat from a priest that is not on the roll yet. */
  seatWanted(who: Identity, { heldTo, lawAt, beat = 0, answers, hasRoom }: SeatWanted, passedTo: number): void {
    const { plan, rolls, now } = this.context
    if (plan?.wanted.includes(who.name) !== true || rolls.knows(who.name)) return
    // Judge by decrees applied (`lawAt`), not stored (`heldTo`): a newcomer cannot promise until it has applied the
    // decree that puts it on the roll.
    const keepsUp = lawAt !== undefined && this.progress.keepsUp(lawAt, passedTo)
    const state = !keepsUp ? 'behind' : answers !== true ? 'no law' : hasRoom !== true ? 'disk full' : 'ready'
    this.newcomers.set(who.name, { who, at: now, beat, state, lag: Math.max(0, passedTo - (lawAt ?? heldTo)) })
  }

  /** The decree that has requested a waiting change to a roll of one seat; null if there is none. */
  get readBackFor(): number | null {
    const { plan, rolls } = this.context
    if (plan?.wanted.length !== 1) return null
    return rolls.latest.roll.seats.every(({ name }) => name === plan.wanted[0]) ? null : plan.changedAt
  }

  /** Records what an answer to a heartbeat says about reading back. */
  readBackReported(name: Name, answer: Pick<SeatWanted | BeatAnswer, 'beat' | 'isReading' | 'isDamaged'>): void {
    const { beat = 0, isReading, isDamaged } = answer
    if (beat <= this.readBack.beat || name !== this.context.plan?.wanted[0]) return
    this.readBack = { beat, state: isDamaged ? 'damaged' : isReading ? 'reading' : 'intact' }
  }

  /**
   * Reports whether a priest is ready to serve on the requested roll, and if not, why. A priest that is to have the
   * only seat must also have read its state back, since no other ledger will be left to repair it.
   */
  readinessOf(name: Name, passedTo: number): Readiness {
    const { context, readBackFor } = this
    const readiness = this.fitnessOf(name, passedTo)
    if (readBackFor === null || name !== context.plan?.wanted[0] || readiness.state !== 'ready') return readiness
    const state = name === context.me.name ? context.readBackOf(readBackFor) : this.readBack.state
    return state === 'intact' ? readiness : { ...readiness, state }
  }

  private fitnessOf(name: Name, passedTo: number): Readiness {
    const { rolls, now, timing } = this.context
    const seat = rolls.latest.roll.named(name)
    if (seat !== undefined) return this.progress.readinessOf(seat, passedTo)
    const newcomer = this.newcomers.get(name)
    if (newcomer === undefined || now - newcomer.at >= timing.electionMs) return { state: 'absent', lag: 0, beat: 0 }
    return { state: newcomer.state, lag: newcomer.lag, beat: newcomer.beat }
  }

  /**
   * Called before each heartbeat to start or cancel the readiness check. A priest counts as present for an election
   * timeout after its last answer, so it may have died just before the change was requested. The priests must therefore
   * confirm their readiness in answer to a new heartbeat.
   */
  beforeBeat(beat: number, passedTo: number): void {
    const { plan } = this.context
    for (const name of this.newcomers.keys()) if (plan?.wanted.includes(name) !== true) this.newcomers.delete(name)
    if (plan === null || !this.isReadySince(0, passedTo)) this.check = null
    else if (this.check?.after !== plan.changedAt) this.check = { after: plan.changedAt, beat }
  }

  /** Discards the readiness check, so that the priests must answer a later heartbeat. */
  checkAgain(): void {
    this.check = null
  }

  /**
   * Whether the roll change can be proposed. Petitions wait while this is true, because its decree is proposed together
   * with no-ops that fill the whole pipeline.
   */
  isDue(passedTo: number): boolean {
    const { check } = this
    return check !== null && check.after === this.context.plan?.changedAt && this.isReadySince(check.beat, passedTo)
  }

  /** Returns the step that changes the roll. Call only when `isDue` is true. */
  enrol(): RollStep {
    const { plan, rolls } = this.context
    // List the newcomers in the order of the request, not in the order in which they answered.
    const newcomers = (plan?.wanted ?? []).flatMap((name) => this.newcomers.get(name)?.who ?? [])
    const isNew = ({ name }: Identity) => !rolls.knows(name)
    this.proposedAfter = plan?.changedAt ?? 0
    return { kind: 'enrol', after: this.proposedAfter, newcomers: newcomers.filter(isNew) }
  }

  /**
   * Returns the `settle` step, which declares the old roll unnecessary, or null if it is too early. A majority of the
   * new roll must have synced a commit index that covers all the old roll's decrees. Otherwise, after a restart, only
   * the removed priests could tell them which of those decrees passed.
   */
  settle(log: DecreeLog): RollStep | null {
    const { plan, rolls } = this.context
    if (plan === null || plan.isSettled || plan.changedAt === this.proposedAfter) return null
    const { from, roll } = rolls.latest
    if (!this.progress.isDurableAtMajority(from - 1, roll, log.durableTo)) return null
    this.proposedAfter = plan.changedAt
    return { kind: 'settle', after: plan.changedAt }
  }

  /**
   * Whether a change is pending, and every newcomer and a majority of the new roll reported ready in answer to
   * heartbeat `beat` or a later one.
   */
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
