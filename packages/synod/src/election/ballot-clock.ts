import type { DecreeLog } from '../decrees/decree-log.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import { DECREES_LEARNT_MAX } from '../timeouts-and-limits.ts'
import { Wait } from '../transit.ts'

/**
 * A candidate gives up after a timeout without progress. Fetching passed decrees counts as progress only within these
 * limits: `DECREES_LEARNT_MAX`, and so many election timeouts. A priest further behind should leave the presidency
 * to one with a fuller ledger.
 */
const LEARNING_ELECTIONS_MAX = 2

/** Timestamps of the current ballot, in monotonic ms. `President` updates them but never reads them. */
export class BallotClock {
  /**
   * Timer that restarts on progress: a new LastVote, a vote for the oldest decree in flight, or a decree learnt or
   * passed.
   */
  readonly progressWait: Wait
  /** When the ballot was started, or when its author began to preside. */
  phaseStartedAt: number
  nextBallotSentAt: number
  /** When the president last checked for messages to resend. */
  repeatedAt: number
  lastBeatAt: number
  /** When the current roll's membership last changed during this presidency. */
  rollChangedAt = Number.NEGATIVE_INFINITY
  private slowestPaceMs = 0
  private readonly context: LegislatorContext
  private readonly log: DecreeLog

  constructor(context: LegislatorContext, log: DecreeLog) {
    this.context = context
    this.log = log
    this.progressWait = new Wait(context.now)
    this.phaseStartedAt = this.nextBallotSentAt = this.repeatedAt = this.lastBeatAt = context.now
  }

  get isFarBehind(): boolean {
    return this.log.knownTo - this.log.passedTo > DECREES_LEARNT_MAX
  }

  asked(): void {
    this.nextBallotSentAt = this.context.now
  }

  /**
   * Counts a new part of a LastVote (promise) as progress. Not called for duplicates, since a stuck ballot receives
   * those too.
   */
  promised(): void {
    if (!this.isFarBehind) this.progressed()
  }

  /** Records that `passedTo` advanced while this priest is a candidate. */
  learnt(): void {
    const { now, timing } = this.context
    if (!this.isFarBehind && now - this.phaseStartedAt < LEARNING_ELECTIONS_MAX * timing.electionMs) this.progressed()
  }

  presides(): void {
    this.phaseStartedAt = this.context.now
    this.progressed()
  }

  progressed(): void {
    this.progressWait.restart(this.context.now)
    this.slowestPaceMs = 0
  }

  /**
   * Notes the current pace of the disks, and returns the slowest since the last progress. A quick priest that has just
   * returned must not shorten the wait, since it has had no time to vote.
   */
  paced(paceMs: number): number {
    this.slowestPaceMs = Math.max(this.slowestPaceMs, paceMs)
    return this.slowestPaceMs
  }
}
