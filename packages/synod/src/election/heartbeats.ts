import { compareBallots, sameBallot } from '../ballot.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { Roll } from '../membership/rolls-in-force.js'
import type { BeatAnswer } from '../messages.js'
import type { Identity } from '../names.js'
import { announcePassedTo, type BallotInHand } from '../president/ballot-in-hand.js'
import type { President } from '../president/president.js'

/** A parliament in which nothing passes sends one beat in this many, since each beat wakes every priest. */
const QUIET_BEATS = 3
/** Unanswered beats are counted up to this number, which is far more than a third of any election time has. */
const COUNTED_BEATS_MAX = 128

/** A president's heartbeats (section 3.3.1). Their answers keep it in office, and confirm inquiries. */
export class Heartbeats {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly president: President

  constructor(context: LegislatorContext, log: DecreeLog, president: President) {
    this.context = context
    this.log = log
    this.president = president
    president.onPresides = () => this.sendBeat()
  }

  /** A beat is due a beat after the last one, and less often once nothing has passed for an election time. */
  isBeatDue(inHand: BallotInHand): boolean {
    const { now, timing } = this.context
    const isBusy = this.president.inFlight > 0 || this.needsAnswers(inHand)
    const isQuiet = !isBusy && now - inHand.clock.progressWait.aliveAt >= timing.electionMs
    return now >= inHand.clock.lastBeatAt + (isQuiet ? this.quietMs : timing.beatMs)
  }

  /** The longest time between two beats. While decrees pass in time, the beats between leave with other messages. */
  get quietMs(): number {
    const { beatMs, electionMs } = this.context.timing
    return Math.max(beatMs, Math.min(QUIET_BEATS * beatMs, electionMs / 4))
  }

  /** Whether something waits for the answers to the next beat. */
  needsAnswers({ hasPassedDecree, progress }: BallotInHand): boolean {
    return !hasPassedDecree || !this.hasMajority() || progress.throttle.isActive
  }

  sendBeat(): void {
    const { inHand } = this.president
    if (inHand?.status !== 'presiding') return
    inHand.progress.updateLagging(this.log.passedTo)
    inHand.clock.lastBeatAt = this.context.now
    if (inHand.countedBeats.push(inHand.lastBeat + 1) > COUNTED_BEATS_MAX) inHand.countedBeats.shift()
    inHand.rollChanger.beforeBeat(inHand.lastBeat + 1, this.log.passedTo)
    this.sendExtraBeat()
  }

  /**
   * Sends a beat that only confirms inquiries. Many of these are on their way at once, so they are no measure of time:
   * a priest that is several of them behind neither lags nor is held up. The regular beats go on between them.
   */
  sendExtraBeat(): void {
    const { inHand } = this.president
    if (inHand?.status !== 'presiding') return
    inHand.lastBeat += 1
    this.context.sendToAll({
      type: 'Beat',
      ballot: inHand.ballot,
      beat: inHand.lastBeat,
      majority: this.hasMajority(),
      upTo: announcePassedTo(inHand, this.log),
      batch: this.context.batch,
    })
  }

  beatAnswer(from: Identity, message: BeatAnswer): void {
    const { inHand } = this.president
    if (inHand === null || !sameBallot(message.ballot, inHand.ballot)) return
    this.log.knownTo = Math.max(this.log.knownTo, message.heldTo)
    inHand.progress.onPace(from.name, message)
    if (message.stalled) inHand.progress.onStalled(from, message.beat)
    else inHand.progress.onAnswer(from, message, this.log.passedTo)
    // An answer to no beat says that a citizen has begun to wait at that priest.
    if (message.beat === 0 && message.isWatched) this.president.announce(inHand)
  }

  /**
   * A majority of the roll, this priest included, has answered this ballot within an election time. A new roll has a
   * whole election time for that, since its newcomers gave no such answers as learners.
   */
  hasMajority(): boolean {
    const { inHand } = this.president
    if (inHand === null) return false
    const { rolls, now, timing } = this.context
    return inHand.progress.isMajorityHeard(rolls.current) || now - inHand.clock.rollChangedAt < timing.electionMs
  }

  /** The number of the last beat sent. */
  get lastBeat(): number {
    return this.president.inHand?.lastBeat ?? 0
  }

  /**
   * A majority of the roll has answered this beat or a later one, and so had promised no higher ballot when it did.
   * This priest counts itself unless it has promised a higher one.
   */
  isAnsweredSince(beat: number, roll: Roll): boolean {
    return this.president.inHand?.progress.isMajoritySince(beat, roll, this.keepsBallot) ?? false
  }

  /** This priest has a ballot in hand, and has promised no higher one. */
  get keepsBallot(): boolean {
    const { ballot } = this.president
    return ballot !== null && compareBallots(this.context.nextBal, ballot) <= 0
  }

  /** When a roll with other names comes into force, its newcomers learn of it from a beat, and can answer only then. */
  followRoll(inHand: BallotInHand): void {
    const { rolls, plan, now } = this.context
    if (inHand.roll === rolls.current) return
    inHand.roll = rolls.current
    if (plan?.isSettled !== false || inHand.status !== 'presiding') return
    inHand.clock.rollChangedAt = now
    this.sendBeat()
  }
}
