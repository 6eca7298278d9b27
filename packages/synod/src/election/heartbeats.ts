import { compareBallots, sameBallot } from '../ballot.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { Roll } from '../membership/rolls-in-force.ts'
import type { BeatAnswer } from '../messages.ts'
import type { Identity } from '../names.ts'
import { announcePassedTo, type BallotInHand } from '../president/ballot-in-hand.ts'
import type { President } from '../president/president.ts'

/** An idle president sends heartbeats this many times less often, since each one wakes every priest. */
const QUIET_BEATS = 3
/**
 * How many recent heartbeats `countedBeats` remembers. It only has to cover a third of an election timeout, which is
 * far fewer.
 */
const COUNTED_BEATS_MAX = 128

/** A president's heartbeats (section 3.3.1). Their answers keep it in office and confirm linearizable reads. */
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

  /** Whether a heartbeat is due: every `beatMs`, or every `quietMs` after an election timeout of idleness. */
  isBeatDue(inHand: BallotInHand): boolean {
    const { now, timing } = this.context
    const isBusy = this.president.inFlight > 0 || this.needsAnswers(inHand)
    const isQuiet = !isBusy && now - inHand.clock.progressWait.aliveAt >= timing.electionMs
    return now >= inHand.clock.lastBeatAt + (isQuiet ? this.quietMs : timing.beatMs)
  }

  /**
   * The longest interval between heartbeats. While decrees pass promptly, more frequent ones are sent along with other
   * messages.
   */
  get quietMs(): number {
    const { beatMs, electionMs } = this.context.timing
    return Math.max(beatMs, Math.min(QUIET_BEATS * beatMs, electionMs / 4))
  }

  /**
   * Whether the president urgently needs heartbeat answers: its ballot has passed no decree, it has no majority, or it
   * is slowing proposals for a lagging follower.
   */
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
   * Sends an additional heartbeat, just to confirm reads. Many can be in flight together, so they are not counted when
   * a follower's lag is measured in unanswered heartbeats.
   */
  sendExtraBeat(): void {
    const { inHand } = this.president
    if (inHand?.status !== 'presiding') return
    inHand.lastBeat += 1
    const { readBackFor } = inHand.rollChanger
    this.context.sendToAll({
      type: 'Beat',
      ballot: inHand.ballot,
      beat: inHand.lastBeat,
      majority: this.hasMajority(),
      upTo: announcePassedTo(inHand, this.log),
      batch: this.context.batch,
      ...(readBackFor === null ? {} : { readBackFor }),
    })
  }

  beatAnswer(from: Identity, message: BeatAnswer): void {
    const { inHand } = this.president
    if (inHand === null || !sameBallot(message.ballot, inHand.ballot)) return
    this.log.knownTo = Math.max(this.log.knownTo, message.heldTo)
    inHand.progress.onPace(from.name, message)
    inHand.rollChanger.readBackReported(from.name, message)
    if (message.stalled) inHand.progress.onStalled(from, message.beat)
    else inHand.progress.onAnswer(from, message, this.log.passedTo)
    // `beat` 0 marks an answer to no heartbeat. With `isWatched`, it means that a citizen is waiting at that follower,
    // so send the commit index immediately.
    if (message.beat === 0 && message.isWatched) this.president.announce(inHand)
  }

  /**
   * Whether a majority, including this priest, has answered this ballot within the election timeout. Also true for one
   * timeout after a roll change, because new members did not answer heartbeats as voters before.
   */
  hasMajority(): boolean {
    const { inHand } = this.president
    if (inHand === null) return false
    const { rolls, now, timing } = this.context
    return inHand.progress.isMajorityHeard(rolls.current) || now - inHand.clock.rollChangedAt < timing.electionMs
  }

  /** Sequence number of the last heartbeat sent. */
  get lastBeat(): number {
    return this.president.inHand?.lastBeat ?? 0
  }

  /**
   * Whether a majority of `roll` has answered heartbeat `beat` or a later one, showing that it had promised no higher
   * ballot then. This priest counts itself unless it has promised a higher one.
   */
  isAnsweredSince(beat: number, roll: Roll): boolean {
    return this.president.inHand?.progress.isMajoritySince(beat, roll, this.keepsBallot) ?? false
  }

  /** Whether this priest has an active ballot and has promised no higher one. */
  get keepsBallot(): boolean {
    const { ballot } = this.president
    return ballot !== null && compareBallots(this.context.nextBal, ballot) <= 0
  }

  /**
   * Sends a heartbeat when a membership change takes effect. New members learn of the change from it, and cannot answer
   * before.
   */
  followRoll(inHand: BallotInHand): void {
    const { rolls, plan, now } = this.context
    if (inHand.roll === rolls.current) return
    inHand.roll = rolls.current
    if (plan?.isSettled !== false || inHand.status !== 'presiding') return
    inHand.clock.rollChangedAt = now
    this.sendBeat()
  }
}
