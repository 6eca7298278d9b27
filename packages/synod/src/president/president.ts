import { type Ballot, compareBallots, sameBallot } from '../ballot.js'
import { type Decree, sameDecree } from '../decree.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import type { ResignReason } from '../effects.js'
import type { Tag } from '../events.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { FeatureLevel } from '../membership/feature-level.js'
import { type EncodeReadmission, Readmission } from '../membership/readmission.js'
import type { EncodeRollStep } from '../membership/roll-change.js'
import type { Roll } from '../membership/rolls-in-force.js'
import type { BeatAnswer, LastVote, Refused, SeatWanted, Voted } from '../messages.js'
import type { Identity, Name } from '../names.js'
import type { Voter } from '../voter.js'
import { lostDecrees } from './b3-and-gaps.js'
import {
  announcePassedTo,
  type BallotInHand,
  freeNumbers,
  hasAllOfLowerBallots,
  InheritedPetitions,
  isFreeFrom,
  lacksLastVotes,
  newBallotInHand,
} from './ballot-in-hand.js'
import { oliveDays, Proposer } from './proposals.js'
import type { Fitness, Readiness } from './replica-progress.js'

/**
 * While this priest tries a ballot, learning passed decrees counts as progress only if it lacks at most this many, and
 * only for this many election times. A priest that lacks more should leave the presidency to one with a fuller ledger.
 */
const DECREES_LEARNT_MAX = 64
const LEARNING_ELECTIONS_MAX = 2
/** An election time has proved to be enough once a president has lasted for this many of them. */
const LASTING_ELECTIONS = 4
/**
 * For how many election times a ballot waits for slow disks. It does not wait for ever, since they may hang while
 * another priest can reach a majority without them.
 */
const DISK_ELECTIONS_MAX = 16
/** A parliament in which nothing passes sends one beat in this many, since each beat wakes every priest. */
const QUIET_BEATS = 3

/**
 * The president's half of a legislator: steps 1, 3 and 5 of the protocol (sections 2.3, 3.1 and 3.2),
 * heartbeats, and resigning. A priest is a president in this sense from the moment it tries a ballot; citizens
 * are served once it presides.
 */
export class President {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly proposer: Proposer
  private readonly readmission: Readmission
  private readonly featureLevel: FeatureLevel
  private readonly encodeRollStep: EncodeRollStep | null
  private inHand: BallotInHand | null = null
  /** Called when the ballot in hand was given up. */
  onResigned: () => void = () => {}
  /** When a refusal last made this priest try a higher ballot. */
  private lastRaisedAt = Number.NEGATIVE_INFINITY

  constructor(
    context: LegislatorContext,
    log: DecreeLog,
    voter: Voter,
    encodeReadmission: EncodeReadmission,
    featureLevel: FeatureLevel,
    encodeRollStep: EncodeRollStep | null,
  ) {
    this.context = context
    this.log = log
    this.proposer = new Proposer(context, log, voter)
    this.readmission = new Readmission(context, log, encodeReadmission)
    this.featureLevel = featureLevel
    this.encodeRollStep = encodeRollStep
    log.onLearnt = (decree, from, to) => this.learntFromOthers(decree, from, to)
  }

  /** The ballot that is being tried or presided over; null for none. */
  get ballot(): Ballot | null {
    return this.inHand?.ballot ?? null
  }

  get presides(): boolean {
    return this.inHand?.status === 'presiding'
  }

  /** How many decrees are under way. */
  get inFlight(): number {
    return this.proposer.inFlight.size
  }

  // Step 1: a new ballot.

  /** Tries a ballot above all that this priest has tried or promised. It is in the ledger before NextBallot is sent. */
  tryNewBallot(above: Ballot | null): void {
    if (this.context.isLawHalted) return
    const inheritedPetitions = this.inHand?.inheritedPetitions ?? new InheritedPetitions(this.context)
    for (const { from, value } of this.proposer.inFlight.clear()) {
      const { decree, tag } = value
      if (tag !== null && !this.log.hasPassed(from)) inheritedPetitions.add(from, decree, tag)
    }
    const { me, lastTried, nextBal } = this.context
    const round = Math.max(lastTried?.round ?? 0, nextBal?.round ?? 0, above?.round ?? 0) + 1
    const ballot = { round, by: { name: me.name, incarnation: me.incarnation } }
    this.inHand = newBallotInHand(this.context, ballot, { lastBeat: this.lastBeat, inheritedPetitions })
    this.context.write({ type: 'LastTried', ballot })
    this.context.notice({ event: 'stood', ballot })
    this.askForLastVotes(this.inHand)
  }

  /**
   * Sends NextBallot to those whose LastVote is not complete, each for the part that is missing. If it asked for
   * everything again, a LastVote that is too long to be sent at once would never be complete.
   */
  private askForLastVotes(inHand: BallotInHand): void {
    // Repeats would only gather behind a stalled sync. The first tick after it asks again.
    if (this.context.isStalled) return
    const { lastVotes, ballot } = inHand
    const incomplete = new Map<Name, number>()
    for (const seat of this.context.rolls.seats) {
      if (lastVotes.isWhole(seat)) continue
      const toldTo = lastVotes.toldTo(seat, this.log.heldTo)
      incomplete.set(seat.name, Math.min(incomplete.get(seat.name) ?? toldTo, toldTo))
    }
    for (const [name, after] of incomplete) this.context.sendAfterSync(name, { type: 'NextBallot', ballot, after })
    inHand.nextBallotSentAt = this.context.now
  }

  // Step 3: LastVotes, and what they bind the ballot to.

  /**
   * Collects a LastVote, also of those that answer when a majority already has. A president that presides needs them
   * only while it lacks a majority of a later roll.
   */
  lastVote(from: Identity, message: LastVote): void {
    const { inHand, context, log } = this
    if (inHand === null || !sameBallot(message.ballot, inHand.ballot)) return
    const { lastVotes, progress } = inHand
    const isNew = (inHand.status === 'trying' || lacksLastVotes(inHand, context.rolls)) && lastVotes.add(from, message)
    progress.onAnswer(from, { beat: 0, heldTo: message.passedTo, full: null }, log.passedTo)
    log.knownTo = Math.max(log.knownTo, message.passedTo)
    // A page that repeats an earlier one is no progress: this ballot may be stuck where a new one with
    // new slips is not.
    const isFarBehind = log.knownTo - log.passedTo > DECREES_LEARNT_MAX
    if (inHand.status === 'trying' && isNew && !isFarBehind) inHand.progressWait.restart(context.now)
    // The next page is on its way, so NextBallot need not be repeated yet.
    if (message.to !== null) inHand.nextBallotSentAt = context.now
    for (const run of message.passed) {
      log.learn(run)
      if (this.inHand !== inHand) return
    }
    // The pages after this one are asked for at once, except for those that are on their way already.
    if (isNew && message.to !== null && !lastVotes.isWhole(from)) {
      const after = lastVotes.toldTo(from, log.heldTo)
      context.sendAfterSync(from.name, { type: 'NextBallot', ballot: inHand.ballot, after })
    }
    this.advance()
  }

  /** Called after each step, since any event may have made the next thing possible. */
  advance(): void {
    const { inHand } = this
    if (inHand === null) return
    this.followRoll(inHand)
    if (inHand.status === 'trying') this.tryToPreside(inHand)
    else this.advancePresiding(inHand)
  }

  /** When a roll with other names comes into force, its newcomers learn of it from a beat, and can answer only then. */
  private followRoll(inHand: BallotInHand): void {
    const { rolls, plan, now } = this.context
    if (inHand.roll === rolls.current) return
    inHand.roll = rolls.current
    if (plan?.isSettled !== false || inHand.status !== 'presiding') return
    inHand.rollChangedAt = now
    this.sendBeat()
  }

  /**
   * Finishes every number that may have been decided in a lower ballot. Decrees that are known to have passed are
   * fetched, or recovered from LastVotes if damage took them. For the others B3 chooses, and gaps get olive-days. The
   * priest presides once no such number is left.
   */
  private tryToPreside(inHand: BallotInHand): void {
    const { log, context } = this
    const { lastVotes } = inHand
    const { rolls } = context
    if (log.passedTo > inHand.announcedTo) {
      inHand.announcedTo = log.passedTo
      const lacksFew = log.knownTo - log.passedTo <= DECREES_LEARNT_MAX
      if (lacksFew && context.now - inHand.phaseStartedAt < LEARNING_ELECTIONS_MAX * context.timing.electionMs)
        inHand.progressWait.restart(context.now)
    }
    const { found, areMore } = lostDecrees(lastVotes, log, rolls)
    for (const run of found) log.learn(run)
    const highest = Math.max(lastVotes.highest, log.highestPassed)
    const freeFrom = highest + 1
    if (freeFrom <= rolls.knownTo && !isFreeFrom(inHand, rolls, freeFrom)) return
    const firstOpen = this.proposer.proposeChosen(inHand, log.passedTo + 1, Math.min(highest, rolls.knownTo))
    if (firstOpen === null && !areMore && freeFrom <= rolls.knownTo) this.preside(inHand, highest)
  }

  private preside(inHand: BallotInHand, boundTo: number): void {
    inHand.status = 'presiding'
    inHand.boundTo = boundTo
    inHand.nextNumber = boundTo + 1
    inHand.phaseStartedAt = this.context.now
    inHand.progressWait.restart(this.context.now)
    inHand.progress.expectAnswers()
    inHand.inheritedPetitions.abandonAll()
    this.context.notice({ event: 'presides', ballot: inHand.ballot })
    this.sendBeat()
    if (this.inFlight === 0) this.passOliveDay(inHand)
  }

  /** A new president without petitions passes one olive-day, so that its own ballot has decided something. */
  private passOliveDay(inHand: BallotInHand): void {
    this.proposer.proposeOliveDays(inHand, 1)
  }

  /**
   * Does what a change of the roll asks of a president: it proposes what the LastVotes of the later roll bind it to,
   * and fills the numbers up to that roll with olive-days. Then it raises the feature level, readmits the next learner,
   * or takes the next step towards the wanted roll.
   */
  private advancePresiding(inHand: BallotInHand): void {
    const { rolls } = this.context
    inHand.lastVotes.freeVotes(this.log.heldTo)
    const boundTo = Math.min(inHand.lastVotes.highest, rolls.knownTo)
    if (inHand.nextNumber <= boundTo) {
      inHand.boundTo = boundTo
      const firstOpen = this.proposer.proposeChosen(inHand, inHand.nextNumber, boundTo)
      inHand.nextNumber = firstOpen ?? boundTo + 1
      if (firstOpen !== null) return
    }
    const untilNextRoll = rolls.latest.from - inHand.nextNumber
    if (untilNextRoll > 0) return this.proposer.proposeOliveDays(inHand, untilNextRoll)
    if (this.isRaising(inHand)) return this.raise(inHand)
    this.settleRoll(inHand)
    if (!this.isChangingRoll(inHand) || freeNumbers(inHand, rolls) < rolls.alpha) return
    const decree =
      this.readmission.nextLearner(inHand) !== null ? this.readmission.nextDecree(inHand) : this.enrol(inHand)
    // The new roll counts alpha decrees later, and until then the old one does. So the decrees between
    // are proposed at once.
    if (decree !== null) this.proposer.proposeFree(inHand, [{ decree, tag: null }, oliveDays(rolls.alpha - 1)])
  }

  /**
   * A learner waits for its seat or all are ready for the wanted roll, no other change of the roll is under way, and
   * this ballot has passed a decree. Without the last condition a president could begin a change while one that it has
   * not heard of is still undecided.
   */
  private isChangingRoll(inHand: BallotInHand): boolean {
    if (!inHand.hasPassedDecree || this.context.rolls.latest.from > inHand.nextNumber || this.isBeingRemoved)
      return false
    return this.readmission.nextLearner(inHand) !== null || inHand.rollChanger.isDue(this.log.passedTo)
  }

  private enrol(inHand: BallotInHand): Decree | null {
    return this.encodeRollStep?.(inHand.rollChanger.enrol()) ?? null
  }

  private settleRoll(inHand: BallotInHand): void {
    const { plan, rolls } = this.context
    if (plan?.isSettled !== false || this.isBeingRemoved || freeNumbers(inHand, rolls) === 0) return
    const step = inHand.rollChanger.settle(this.log)
    const decree = step === null ? undefined : this.encodeRollStep?.(step)
    if (decree !== undefined) this.proposer.proposeFree(inHand, [{ decree, tag: null }])
  }

  /** This priest's name is not on the latest roll. It finishes the decrees of the old one, and chooses no others. */
  private get isBeingRemoved(): boolean {
    const { rolls, me } = this.context
    return rolls.latest.roll.named(me.name) === undefined
  }

  /** Whether a priest could do its part on the wanted roll, or preside. Only a president knows. */
  readinessOf(name: Name): Readiness | null {
    return this.inHand?.status === 'presiding' ? this.inHand.rollChanger.readinessOf(name, this.log.passedTo) : null
  }

  /**
   * Everybody supports a higher feature level, or a decree that raises it may be under way already: one of an earlier
   * president, or of this one. Petitions wait until the law has carried it out, so that none is encoded for the old
   * level and carried out at the new one.
   */
  private isRaising(inHand: BallotInHand): boolean {
    const { rolls, lawUnavailableSince, isLeaving } = this.context
    if (this.featureLevel.isLatest) return false
    if (rolls.lawAt < inHand.boundTo) return true
    if (!inHand.hasPassedDecree || isLeaving || lawUnavailableSince !== null) return false
    return rolls.latest.from <= inHand.nextNumber && this.featureLevel.next(inHand.progress) !== null
  }

  /**
   * Once everything before has passed and is carried out, so that the law says whether the level was raised already.
   */
  private raise(inHand: BallotInHand): void {
    const { rolls } = this.context
    if (this.inFlight > 0 || rolls.lawAt < inHand.nextNumber - 1 || freeNumbers(inHand, rolls) === 0) return
    const level = this.featureLevel.next(inHand.progress)
    const decree = level === null ? null : this.featureLevel.encodeRaise(level)
    if (level === null || decree === null) return
    this.context.notice({ event: 'raises', level, number: inHand.nextNumber })
    inHand.boundTo = inHand.nextNumber
    this.proposer.proposeFree(inHand, [{ decree, tag: null }])
  }

  /** A learner has answered a beat. */
  seatWanted(from: Identity, message: SeatWanted): void {
    const { inHand } = this
    if (inHand?.status !== 'presiding') return
    this.readmission.seatWanted(from, message, inHand.progress)
    inHand.rollChanger.seatWanted(from, message, this.log.passedTo)
  }

  // Petitions.

  /** Proposes citizens' petitions, at most {@link room} of them. The others fail as certainly not proposed. */
  petition(petitions: readonly { decree: Decree; tag: Tag }[]): void {
    const { inHand } = this
    const room = Math.min(this.room, petitions.length)
    for (const { tag } of petitions.slice(room)) this.context.effects.failed.push({ tag, why: 'unproposed' })
    if (inHand === null || room === 0) return
    this.proposer.proposeFree(inHand, room === petitions.length ? petitions : petitions.slice(0, room))
  }

  /**
   * How many more petitions may be proposed now. There are none while the roll is about to change, while another
   * priest should preside, while replicas or laws that a majority needs are too far behind, and while many of this
   * priest's own votes wait for its stalled disk.
   */
  get room(): number {
    const { inHand } = this
    if (inHand === null || this.roomBytes === 0 || !this.context.hasRoomForVotes) return 0
    if (inHand.progress.throttle.isBlocking || this.isBeingRemoved || this.fitterPresident() !== null) return 0
    if (!inHand.progress.lawsKeepUp(this.context.rolls.current)) return 0
    return this.isChangingRoll(inHand) || this.isRaising(inHand) ? 0 : freeNumbers(inHand, this.context.rolls)
  }

  /** How many bytes these petitions may have together. The last of them may exceed it. */
  get roomBytes(): number {
    return this.inHand?.status === 'presiding' ? this.proposer.roomBytes(this.inHand) : 0
  }

  /**
   * Petitions are refused because disks are nearly full: a majority would soon have no room for its votes and stop, or
   * this priest has no room itself and nobody who has could preside.
   */
  get lacksDiskSpace(): boolean {
    const { inHand } = this
    if (inHand === null) return false
    if (this.context.diskFullSince !== null && this.bestSuccessor('has room') === null) return true
    return !inHand.progress.majorityMayHaveDiskRoom(this.context.rolls.current)
  }

  // Step 5: votes.

  /**
   * Counts a priest's votes. A decree has passed once a majority of its roll has voted for it. This priest's own vote
   * reaches it in the same way, after its sync.
   */
  voted(from: Identity, message: Voted): void {
    const { inHand } = this
    if (inHand === null || !sameBallot(message.ballot, inHand.ballot)) return
    const { inFlight } = this.proposer
    const first = Math.max(message.from, this.log.passedTo + 1)
    const last = Math.min(message.to, first + inFlight.size + this.context.rolls.alpha)
    const bytesBefore = inFlight.bytes
    const oldest = inFlight.get(this.log.passedTo + 1)
    const votersBefore = oldest?.voters
    const passed = inFlight.vote(from, first, last)
    // A decree gets few votes, so a minority cannot keep a president going by this.
    if (oldest?.voters !== votersBefore) inHand.progressWait.restart(this.context.now)
    const [earliest] = passed
    if (earliest === undefined) return
    for (const { from: first, to } of passed) this.log.pass(first, to)
    inHand.window.onPassed(bytesBefore - inFlight.bytes, earliest.value.begunAt, bytesBefore)
    inHand.hasPassedDecree = true
    inHand.progressWait.restart(this.context.now)
    this.log.advance()
    // The others hear of it with the next BeginBallot, or at the next tick.
    for (const name of inHand.progress.watched)
      this.context.send(name, { type: 'Success', ballot: inHand.ballot, upTo: this.log.passedTo })
  }

  // Heartbeats (section 3.3.1), and what else is due by the clock.

  /**
   * Resigns if it must; otherwise sends heartbeats, repeats what was not answered, and sends Success where no other
   * message has carried it.
   * @param lateMs how much later than it was due this tick comes
   */
  tick(lateMs: number): void {
    const { inHand } = this
    if (inHand === null) return
    if (this.context.isLawHalted) return this.resign('its law answers nothing')
    // While this process stood still, answers may have come that it has not counted yet.
    inHand.progressWait.leaveOut(lateMs, this.context.now)
    this.followTransit(inHand)
    const reason = this.resignReasonByClock(inHand, lateMs)
    if (reason !== null) {
      if (this.mayHaveLackedTime(inHand, reason, lateMs)) this.context.electionTime.ballotFailed(this.context.now)
      return this.resign(reason)
    }
    if (this.handOverIfRemoved(inHand)) return
    if (inHand.status === 'trying') return this.tickTrying(inHand)
    this.context.electionTime.presidentHeard(this.context.now)
    if (this.handOverIfUnfit()) return
    const { now, timing } = this.context
    const isBeatDue = this.isBeatDue(inHand)
    if (isBeatDue) this.sendBeat()
    // Inquiries send beats too, so under many reads none is ever due.
    if (isBeatDue || now - Math.max(inHand.askedAgainAt, inHand.phaseStartedAt) >= timing.beatMs) this.askAgain(inHand)
    if (this.log.passedTo > inHand.announcedTo)
      this.context.sendToAll({ type: 'Success', ballot: inHand.ballot, upTo: announcePassedTo(inHand, this.log) })
  }

  private askAgain(inHand: BallotInHand): void {
    inHand.askedAgainAt = this.context.now
    if (lacksLastVotes(inHand, this.context.rolls)) this.askForLastVotes(inHand)
    this.proposer.beginAgain(inHand)
    if (!inHand.hasPassedDecree && this.inFlight === 0) this.passOliveDay(inHand)
  }

  /**
   * Moving bytes are progress if the ballot waits for them: those to and from a priest whose vote is missing, and while
   * the ballot is tried also LastVotes and a few passed decrees. What a priest sends while it answers beats in time
   * holds up no vote.
   */
  private followTransit({ status, progress, progressWait, lastBeat }: BallotInHand): void {
    const { log, context } = this
    const { now, timing, transitOf } = context
    progress.followTransit()
    if (status === 'trying' ? log.knownTo - log.passedTo > DECREES_LEARNT_MAX : this.inFlight === 0) return
    const oldest = this.proposer.inFlight.get(log.passedTo + 1)
    for (const name of context.otherLegislators()) {
      if (oldest !== undefined && (oldest.roll.seatNamed(name) & ~oldest.voters) === 0) continue
      const transit = transitOf(name)
      const isHeldUp = (lastBeat - progress.answeredBeatOf(name)) * timing.beatMs >= timing.electionMs / 3
      progressWait.followOutgoing(transit, now, timing)
      if (oldest === undefined || status === 'trying' || isHeldUp) progressWait.followIncoming(transit, timing)
    }
  }

  /**
   * A longer election time does not help a president whose process stood still, since the others have not waited for
   * it. Nor does it help one that was cut off, which is likely if it hears nobody after the present time has long been
   * enough.
   */
  private mayHaveLackedTime({ status, phaseStartedAt }: BallotInHand, reason: ResignReason, lateMs: number): boolean {
    const { now, timing, electionTime } = this.context
    if (status === 'trying') return true
    const hasLasted = now - Math.max(phaseStartedAt, electionTime.changedAt) >= LASTING_ELECTIONS * timing.electionMs
    return lateMs < timing.electionMs && !(hasLasted && reason === 'no majority answers its beats')
  }

  private tickTrying(inHand: BallotInHand): void {
    if (this.context.now - inHand.nextBallotSentAt < this.context.timing.beatMs) return
    this.askForLastVotes(inHand)
    this.proposer.beginAgain(inHand)
    this.advance()
  }

  /** A beat is due a beat after the last one, and less often once nothing has passed for an election time. */
  private isBeatDue(inHand: BallotInHand): boolean {
    const { now, timing } = this.context
    const isBusy = this.inFlight > 0 || !this.hasMajority() || inHand.progress.throttle.isActive
    const isQuiet = !isBusy && inHand.hasPassedDecree && now - inHand.progressWait.aliveAt >= timing.electionMs
    const quietMs = Math.max(timing.beatMs, Math.min(QUIET_BEATS * timing.beatMs, timing.electionMs / 4))
    return now - inHand.lastBeatAt >= (isQuiet ? quietMs : timing.beatMs)
  }

  sendBeat(): void {
    const { inHand } = this
    if (inHand?.status !== 'presiding') return
    inHand.progress.updateLagging(this.log.passedTo)
    inHand.lastBeat += 1
    inHand.lastBeatAt = this.context.now
    inHand.rollChanger.beforeBeat(inHand.lastBeat, this.log.passedTo)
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
    const { inHand } = this
    if (inHand === null || !sameBallot(message.ballot, inHand.ballot)) return
    this.log.knownTo = Math.max(this.log.knownTo, message.heldTo)
    inHand.progress.onPace(from.name, message)
    if (message.stalled) inHand.progress.onStalled(from, message.beat)
    else inHand.progress.onAnswer(from, message, this.log.passedTo)
  }

  /**
   * A majority of the roll, this priest included, has answered this ballot within an election time. A new roll has a
   * whole election time for that, since its newcomers gave no such answers as learners.
   */
  hasMajority(): boolean {
    const { inHand } = this
    if (inHand === null) return false
    const { progress, rollChangedAt } = inHand
    return progress.isMajorityHeard(this.context.rolls.current) || !this.hasLastedElectionTime(rollChangedAt)
  }

  /** The number of the last beat sent. */
  get lastBeat(): number {
    return this.inHand?.lastBeat ?? 0
  }

  /**
   * A majority of the roll has answered this beat or a later one, and so had promised no higher ballot when it did.
   * This priest counts itself unless it has promised a higher one.
   */
  isAnsweredSince(beat: number, roll: Roll): boolean {
    if (this.inHand === null) return false
    const keepsBallot = compareBallots(this.context.nextBal, this.inHand.ballot) <= 0
    return this.inHand.progress.isMajoritySince(beat, roll, keepsBallot)
  }

  /**
   * This president may confirm inquiries: a decree of its own ballot has passed, and its law has all that can have
   * passed in lower ballots. Before that a citizen could be answered from a state that others have already left behind.
   */
  get canConfirmInquiries(): boolean {
    const { inHand } = this
    if (inHand?.status !== 'presiding' || !inHand.hasPassedDecree) return false
    return hasAllOfLowerBallots(inHand, this.context.rolls, this.log.passedTo)
  }

  // Resigning.

  /**
   * Gives the ballot up: slips are lost, and citizens whose petitions are under way are told that these may still pass.
   */
  resign(why: ResignReason): void {
    const { inHand } = this
    if (inHand === null) return
    this.inHand = null
    for (const { from, value } of this.proposer.inFlight.clear()) {
      const { tag } = value
      if (tag !== null && !this.log.hasPassed(from)) this.context.effects.failed.push({ tag, why: 'abandoned' })
    }
    inHand.inheritedPetitions.abandonAll()
    this.context.sendToAll({ type: 'Failed', ballot: inHand.ballot })
    this.context.notice({ event: 'resigned', ballot: inHand.ballot, why })
    this.onResigned()
  }

  /**
   * Why this president must resign by its own clock; null while it need not. It does so within an election time, which
   * is when others begin to look for a new president. Slow disks that every majority needs are no reason: another
   * president would need them too, and its election would cost two more syncs.
   */
  private resignReasonByClock(inHand: BallotInHand, lateMs: number): ResignReason | null {
    const { now, timing, stalledMs, rolls } = this.context
    const { progress, phaseStartedAt, progressWait } = inHand
    const isTooLong = (ms: number) => ms >= timing.electionMs
    const waitedMs = now - progressWait.aliveAt
    const hasNoProgress =
      isTooLong(waitedMs) &&
      (isTooLong(waitedMs / DISK_ELECTIONS_MAX) || !progress.needsSlowDisks(rolls.current, waitedMs))
    if (inHand.status === 'trying') return hasNoProgress ? 'its ballot was not answered' : null
    // A new president has heard how quick the other disks are only after an election time.
    const isSlowest = isTooLong(Math.min(stalledMs, now - phaseStartedAt)) && progress.othersMayBeQuicker(rolls.current)
    if (isSlowest || isTooLong(lateMs)) return 'its disk or its loop stalled'
    if (!this.hasMajority() && isTooLong(now - phaseStartedAt)) return 'no majority answers its beats'
    if (this.inFlight > 0 && hasNoProgress) return 'decrees are under way and none passes'
    // Nothing is proposed while a majority needs disks that hang, so no decree would show that they do.
    const since = now - DISK_ELECTIONS_MAX * timing.electionMs
    const hasWaited = Math.max(phaseStartedAt, inHand.rollChangedAt) <= since
    return hasWaited && !progress.isMajorityUnstalledAfter(since, rolls.current)
      ? 'no majority answers its beats'
      : null
  }

  /** This priest has promised a ballot; if it is a higher one, its own is over. */
  promised(ballot: Ballot): void {
    if (this.inHand !== null && compareBallots(ballot, this.inHand.ballot) > 0)
      this.resign('it promised a higher ballot')
  }

  /**
   * A priest has refused the ballot because it promised a higher one. If the author of that one presides, this
   * president resigns. Otherwise the promise is left over from a ballot that came to nothing, and this
   * president goes above it.
   */
  refused(from: Identity, message: Refused): void {
    const { inHand, context } = this
    if (inHand === null || !sameBallot(message.ballot, inHand.ballot)) return
    if (compareBallots(message.promised, inHand.ballot) <= 0) return
    context.notice({ event: 'refused', ballot: inHand.ballot, promised: message.promised, by: from.name })
    if (message.hears) return this.resign('another presides')
    if (context.now - this.lastRaisedAt < context.timing.electionMs) return
    if (inHand.status === 'presiding' && !this.hasMajority()) return
    this.lastRaisedAt = context.now
    this.tryNewBallot(message.promised)
  }

  /**
   * Another priest says that these numbers have passed. If this ballot proposed another decree for one, or could still
   * have chosen one, then a higher ballot decided it, and this president must resign. If it went on to announce "passed
   * up to n", its voters would take their votes for the wrong decree as passed.
   */
  private learntFromOthers(decree: Decree, from: number, to: number): void {
    const { inHand } = this
    if (inHand === null) return
    const { inFlight } = this.proposer
    inHand.inheritedPetitions.takeAll(decree, from, to)
    for (const proposed of inFlight.within(from, to)) {
      if (!sameDecree(proposed.value.decree, decree)) return this.resign('another decree passed than it had proposed')
      inFlight.remove(proposed)
      inHand.progressWait.restart(this.context.now)
    }
    if (inHand.status === 'presiding' && to >= inHand.nextNumber) this.resign('another presides')
  }

  // Handing over.

  /** Resigns, and tells the successor that it may stand at once. */
  handOver(successor: Name | null, why: ResignReason): void {
    const { ballot } = this
    if (ballot !== null && successor !== null) {
      this.context.sendToAll({ type: 'Success', ballot, upTo: this.log.passedTo })
      this.context.send(successor, { type: 'Handover', ballot, heldTo: this.log.heldTo })
    }
    this.resign(why)
  }

  /**
   * The one to hand over to when this priest leaves: if possible one whose law answers and whose disk has room. Null
   * when nobody else is present.
   */
  successor(): Name | null {
    return this.bestSuccessor('has room') ?? this.bestSuccessor('answers') ?? this.bestSuccessor('present')
  }

  private bestSuccessor(fitness: Fitness): Name | null {
    return this.inHand?.progress.bestSuccessor(this.context.rolls.current, fitness) ?? null
  }

  /**
   * A president whose law has answered nothing for an election time, or whose disk has had no room for so long, is of
   * no use to citizens, and one whose disk limps delays each write. Once nothing is under way it hands over to a priest
   * that serves them better. While there is none it goes on presiding, so that decrees pass.
   * @returns whether it has handed over
   */
  private handOverIfUnfit(): boolean {
    const successor = this.inFlight === 0 ? this.fitterPresident() : null
    if (successor === null) return false
    const why = successor === this.askedSuccessor() ? 'it was asked to hand over' : this.unfitReason()
    if (why === 'its disk is much slower than the others') this.context.diskPace.handedOver(this.context.now)
    this.handOver(successor, why)
    return true
  }

  private unfitReason(): ResignReason {
    const { lawUnavailableSince, diskFullSince } = this.context
    if (this.hasLastedElectionTime(lawUnavailableSince)) return 'its law answers nothing'
    return this.hasLastedElectionTime(diskFullSince)
      ? 'its disk is nearly full'
      : 'its disk is much slower than the others'
  }

  /**
   * A removed president goes on sending beats until somebody of the new roll is ready to succeed it, for an election
   * time at most. The beats tell the newcomers that they have seats.
   * @returns whether it has given its ballot up
   */
  private handOverIfRemoved(inHand: BallotInHand): boolean {
    if (this.context.rolls.knows(this.context.me.name)) return false
    const isReady = this.inFlight === 0 && this.bestSuccessor('has room') !== null
    if (!isReady && !this.hasLastedElectionTime(inHand.rollChangedAt)) return false
    this.handOver(this.successor(), 'it was removed from the roll')
    return true
  }

  /** A citizen asks for another president. The wish lapses after an election time, so that it holds up nothing. */
  askToHandOver(name: Name): void {
    const { me, now } = this.context
    if (this.inHand?.status === 'presiding') this.inHand.askedSuccessor = name === me.name ? null : { name, at: now }
  }

  /** The priest that was asked for, while it has a seat in force and is ready. */
  private askedSuccessor(): Name | null {
    const asked = this.inHand?.askedSuccessor ?? null
    if (asked === null || this.hasLastedElectionTime(asked.at)) return null
    const hasSeat = this.context.rolls.current.named(asked.name) !== undefined
    return hasSeat && this.readinessOf(asked.name)?.state === 'ready' ? asked.name : null
  }

  /** The priest that should preside instead of this one; null when this one is fit, or when nobody is fitter. */
  private fitterPresident(): Name | null {
    const { lawUnavailableSince, diskFullSince } = this.context
    const asked = this.askedSuccessor()
    if (asked !== null) return asked
    if (this.hasLastedElectionTime(lawUnavailableSince))
      return this.bestSuccessor('has room') ?? this.bestSuccessor('answers')
    if (this.hasLastedElectionTime(diskFullSince)) return this.lacksDiskSpace ? null : this.bestSuccessor('has room')
    return this.inHand?.progress.quickerSuccessor(this.context.rolls.current) ?? null
  }

  /** After an election time the other priests have said whether they are any better. */
  private hasLastedElectionTime(since: number | null): boolean {
    return since !== null && this.context.now - since >= this.context.timing.electionMs
  }
}
