import type { DecreeLog } from '../decrees/decree-log.js'
import type { LegislatorContext } from '../legislator-context.js'
import { Wait } from '../transit.js'

/**
 * While this priest tries a ballot, learning passed decrees counts as progress only if it lacks at most this many, and
 * only for this many election times. A priest that lacks more should leave the presidency to one with a fuller ledger.
 */
const DECREES_LEARNT_MAX = 64
const LEARNING_ELECTIONS_MAX = 2

/** When things have happened in the ballot in hand, in monotonic ms. The president reports them, and reads none. */
export class BallotClock {
  /**
   * The wait for the next progress: a new LastVote, a vote for the first decree under way, a decree learnt or passed.
   */
  readonly progressWait: Wait
  /** When the ballot was tried, or began to preside. */
  phaseStartedAt: number
  nextBallotSentAt: number
  /** While presiding: when it last looked for what has to be repeated. */
  repeatedAt: number
  lastBeatAt: number
  /** When the names on the roll in force last changed while this ballot presided. */
  rollChangedAt = Number.NEGATIVE_INFINITY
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

  /** A new page of a LastVote has come. A repeated one is no progress, since this ballot may be stuck. */
  promised(): void {
    if (!this.isFarBehind) this.progressed()
  }

  /** More decrees are known to have passed, while the ballot is tried. */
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
  }
}
