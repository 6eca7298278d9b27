import type { Ballot } from '../ballot.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import type { Petition } from '../events.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { RollDecrees } from '../membership/roll-decrees.ts'
import type { Name } from '../names.ts'
import { type BallotInHand, freeNumbers } from '../president/ballot-in-hand.ts'
import type { President } from '../president/president.ts'
import type { Fitness } from '../president/replica-progress.ts'
import type { Heartbeats } from './heartbeats.ts'
import { LastResort } from './last-resort.ts'
import { type ResignReason, type Standing, whoShouldPreside, whyResign } from './resigning.ts'

/** The election timeout has proved long enough once a president has lasted this many timeouts. */
const LASTING_ELECTIONS = 4

/** Decides when the president accepts petitions, resends messages, and steps down (by the rules in `resigning.ts`). */
export class Office {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly president: President
  private readonly heartbeats: Heartbeats
  private readonly rollDecrees: RollDecrees
  private readonly lastResort = new LastResort()
  /** When a refusal last made this priest try a higher ballot. */
  private lastRaisedAt = Number.NEGATIVE_INFINITY

  constructor(
    context: LegislatorContext,
    log: DecreeLog,
    president: President,
    heartbeats: Heartbeats,
    rollDecrees: RollDecrees,
  ) {
    this.context = context
    this.log = log
    this.president = president
    this.heartbeats = heartbeats
    this.rollDecrees = rollDecrees
  }

  /** Drives the current ballot forward. Called after every event, since any event may unblock it. */
  advance(): void {
    const { president } = this
    const { inHand } = president
    if (inHand === null) return this.lastResort.outOfOffice()
    this.heartbeats.followRoll(inHand)
    if (inHand.status === 'trying') president.tryToPreside(inHand)
    else if (president.proposeBound(inHand)) this.rollDecrees.advance(inHand)
  }

  // Petitions.

  /** Proposes at most {@link room} of the petitions. The rest fail as `unproposed`. */
  petition(petitions: readonly Petition[]): void {
    const { inHand } = this.president
    const room = Math.min(this.room, petitions.length)
    for (const { tag } of petitions.slice(room)) this.context.effects.failed.push({ tag, why: 'unproposed' })
    if (inHand === null || room === 0) return
    this.president.propose(inHand, room === petitions.length ? petitions : petitions.slice(0, room))
  }

  /**
   * How many more petitions may be proposed. Zero while:
   * - the roll is about to change, or a handover is pending;
   * - priests needed for a majority lag in replicating or applying;
   * - many local votes await a stalled disk.
   */
  get room(): number {
    const { inHand } = this.president
    if (inHand === null || this.president.roomBytes === 0 || !this.context.hasRoomForVotes) return 0
    if (
      inHand.progress.throttle.isBlocking ||
      this.rollDecrees.isBeingRemoved ||
      this.fitterPresident(inHand)[0] !== null
    )
      return 0
    if (!inHand.progress.lawsKeepUp(this.context.rolls.current)) return 0
    return this.rollDecrees.isDue(inHand) ? 0 : freeNumbers(inHand, this.context.rolls)
  }

  /**
   * Whether petitions are refused for lack of disk space: either a majority would soon be unable to store votes, or
   * this priest's disk is full and no priest with space could take over.
   */
  get lacksDiskSpace(): boolean {
    const { inHand } = this.president
    if (inHand === null) return false
    if (this.context.diskFullSince !== null && this.bestSuccessor('has room') === null) return true
    return !inHand.progress.majorityMayHaveDiskRoom(this.context.rolls.current)
  }

  // Timers.

  /**
   * Returns when the next tick is needed, for a heartbeat or a resend. Outside the steady state, returns the current
   * time.
   * @param hasLearners whether a learner is connected, which cannot say that it urgently needs the commit index
   */
  dueAt(inHand: BallotInHand, hasLearners: () => boolean): number {
    const { president, heartbeats, context } = this
    const isCalm =
      inHand.status === 'presiding' &&
      context.plan?.isSettled !== false &&
      !heartbeats.needsAnswers(inHand) &&
      inHand.progress.lawsKeepUp(context.rolls.current) &&
      this.askedSuccessor() === null &&
      this.lastResort.successor === null &&
      !(this.log.passedTo > inHand.announcedTo && hasLearners())
    if (!isCalm) return context.now
    const repeatAt = (president.oldestInFlight?.begunAt ?? Number.POSITIVE_INFINITY) + context.timing.beatMs
    return Math.min(repeatAt, inHand.clock.lastBeatAt + heartbeats.quietMs)
  }

  /** @param lateMs how long this tick is overdue */
  tick(lateMs: number): void {
    const { president, context } = this
    const { inHand } = president
    if (inHand === null) return
    if (context.isLawHalted) return president.resign('its law answers nothing')
    // Do not count a process pause as waiting: answers may have arrived that are still unread.
    inHand.clock.progressWait.leaveOut(lateMs, context.now)
    this.followTransit(inHand)
    const reason = whyResign(this.standingOf(inHand, lateMs))
    if (reason !== null) {
      if (this.mayHaveLackedTime(inHand, reason, lateMs)) context.electionTime.ballotFailed(context.now)
      return president.resign(reason)
    }
    if (this.handOverIfRemoved(inHand)) return
    if (inHand.status === 'trying') return this.tickTrying(inHand)
    context.electionTime.presidentHeard(context.now)
    if (context.isLastResort) this.tickAsLastResort(inHand)
    if (!this.handOverIfUnfit(inHand)) this.tickPresiding(inHand)
  }

  private tickAsLastResort({ progress }: BallotInHand): void {
    const { now, rolls } = this.context
    const isFit = (name: Name) => progress.unmarkedSuccessor(rolls.current, (each) => each === name) !== null
    // Prefer a successor that reports it can reach a majority without this priest. Any other might be connected to this
    // priest alone.
    const best = () => progress.reliever(rolls.current) ?? progress.unmarkedSuccessor(rolls.current, () => true)
    this.lastResort.tick(now, isFit, best)
  }

  private tickTrying(inHand: BallotInHand): void {
    if (this.msSince(inHand.clock.nextBallotSentAt) < this.context.timing.beatMs) return
    this.president.repeat(inHand)
    this.advance()
  }

  private tickPresiding(inHand: BallotInHand): void {
    const { clock } = inHand
    const isBeatDue = this.heartbeats.isBeatDue(inHand)
    // The heartbeat carries the commit index too, which would make Success unnecessary. Send Success first, so that it
    // still appears in an idle parliament's messages.
    if (this.context.now >= clock.lastBeatAt + this.heartbeats.quietMs) this.president.announce(inHand)
    if (isBeatDue) this.heartbeats.sendBeat()
    // Resends need their own timer: reads send heartbeats too, so under read load `isBeatDue` is never true.
    if (isBeatDue || this.msSince(Math.max(clock.repeatedAt, clock.phaseStartedAt)) >= this.context.timing.beatMs) {
      clock.repeatedAt = this.context.now
      this.president.repeat(inHand)
    }
    this.president.announce(inHand)
  }

  private standingOf({ status, progress, clock }: BallotInHand, lateMs: number): Standing {
    const { timing, stalledMs, rolls, diskPace } = this.context
    const waitedMs = status === 'trying' || this.president.inFlight > 0 ? this.msSince(clock.progressWait.aliveAt) : 0
    return {
      electionMs: timing.electionMs,
      presidedMs: status === 'trying' ? null : this.msSince(clock.phaseStartedAt),
      waitedMs,
      lateMs,
      stalledMs,
      hasMajority: this.heartbeats.hasMajority(),
      blockedMs: this.msSince(
        Math.max(clock.phaseStartedAt, clock.rollChangedAt, progress.majorityUnstalledAt(rolls.current)),
      ),
      canBeRelieved: progress.reliever(rolls.current) !== null,
      usualSyncMs: diskPace.usualMs,
      paceMs: clock.paced(progress.paceMs(rolls.current, status === 'trying')),
      othersPaceMs: progress.othersPaceMs(rolls.current),
    }
  }

  /**
   * Extends the ballot's timeout while a vote may be queued behind a data transfer. Only traffic with priests whose
   * vote is missing counts. For a candidate, that includes LastVotes and a few passed decrees. A president ignores
   * incoming data from a priest that answers heartbeats promptly, since that link is not congested.
   */
  private followTransit({ status, progress, clock, countedBeats }: BallotInHand): void {
    const { president, context } = this
    const { progressWait } = clock
    const { now, timing, transitOf } = context
    progress.followTransit()
    if (status === 'trying' ? clock.isFarBehind : president.inFlight === 0) return
    const oldest = president.oldestInFlight
    for (const name of context.otherLegislators()) {
      if (oldest !== undefined && (oldest.roll.seatNamed(name) & ~oldest.voters) === 0) continue
      const transit = transitOf(name)
      const answered = progress.answeredBeatOf(name)
      const isHeldUp = countedBeats.filter((beat) => beat > answered).length * timing.beatMs >= timing.electionMs / 3
      progressWait.followOutgoing(transit, now, timing)
      if (oldest === undefined || status === 'trying' || isHeldUp) progressWait.followIncoming(transit, timing)
    }
  }

  /**
   * Whether a longer election timeout might have avoided this resignation. False in two cases:
   * - This process was paused: the others have not waited for it anyway.
   * - It lost its majority after presiding for long with the current timeout: that suggests a partition.
   */
  private mayHaveLackedTime({ status, clock }: BallotInHand, reason: ResignReason, lateMs: number): boolean {
    const { now, timing, electionTime } = this.context
    if (status === 'trying') return true
    const hasLasted =
      now - Math.max(clock.phaseStartedAt, electionTime.changedAt) >= LASTING_ELECTIONS * timing.electionMs
    return lateMs < timing.electionMs && !(hasLasted && reason === 'no majority answers its beats')
  }

  /**
   * Tries a ballot above `promised`, a promise left over from a failed ballot. Does so at most once per election
   * timeout, and not if this president has lost its majority.
   */
  goAbove(promised: Ballot): void {
    if (!this.hasLastedElectionTime(this.lastRaisedAt)) return
    if (this.president.presides && !this.heartbeats.hasMajority()) return
    this.lastRaisedAt = this.context.now
    this.president.tryNewBallot(promised)
  }

  // Handing over.

  /** Resigns, and tells the successor, if any, to try a ballot immediately. */
  handOver(successor: Name | null, why: ResignReason): void {
    const { ballot, inHand } = this.president
    if (ballot !== null && successor !== null) {
      this.context.sendToAll({ type: 'Success', ballot, upTo: this.log.passedTo })
      this.context.send(successor, { type: 'Handover', ballot, heldTo: this.log.heldTo })
    } else if (inHand?.status === 'presiding') this.president.announce(inHand)
    this.president.resign(why)
  }

  /**
   * Returns the priest to hand over to, preferring one with a working law and free disk space. Null if no other is
   * present.
   */
  successor(): Name | null {
    return this.bestSuccessor('has room') ?? this.bestSuccessor('answers') ?? this.bestSuccessor('present')
  }

  private bestSuccessor(fitness: Fitness): Name | null {
    return this.president.inHand?.progress.bestSuccessor(this.context.rolls.current, fitness) ?? null
  }

  /**
   * Hands over if a majority lacks a passed decree that this priest cannot read. Perhaps no other priest knows that it
   * has passed, so none can supply it. But that majority can elect a president without this priest's LastVote, and B3
   * then recovers the decree from their votes.
   */
  cannotSupply(number: number): void {
    const { inHand } = this.president
    if (inHand?.status === 'presiding' && inHand.progress.isLackedByMajority(number, this.context.rolls.current))
      this.handOver(this.successor(), 'it cannot read a decree that a majority lacks')
  }

  /** Hands over to a fitter priest once nothing is in flight. Returns whether it did. */
  private handOverIfUnfit(inHand: BallotInHand): boolean {
    const [successor, why] = this.fitterPresident(inHand)
    if (successor === null || this.president.inFlight > 0) return false
    if (why === 'its disk is much slower than the others') this.context.diskPace.handedOver(this.context.now)
    if (why === 'it presides only as a last resort') this.lastResort.handedOver(this.context.now)
    this.handOver(successor, why)
    return true
  }

  /**
   * Hands over if this president was removed from the roll, and returns whether it did. It first keeps presiding until
   * a successor is ready, for at most an election timeout, because new members learn from its heartbeats that they are
   * on the roll.
   */
  private handOverIfRemoved(inHand: BallotInHand): boolean {
    if (this.context.rolls.knows(this.context.me.name)) return false
    const isReady = this.president.inFlight === 0 && this.bestSuccessor('has room') !== null
    if (!isReady && !this.hasLastedElectionTime(inHand.clock.rollChangedAt)) return false
    this.handOver(this.successor(), 'it was removed from the roll')
    return true
  }

  /**
   * Records a citizen's request that `name` preside. The request expires after an election timeout, so that it cannot
   * block petitions.
   */
  askToHandOver(name: Name): void {
    const { me, now } = this.context
    if (this.president.inHand?.status !== 'presiding') return
    this.president.inHand.askedSuccessor = name === me.name ? null : { name, at: now }
    // A request that names this president means that a citizen wants it to stay. This also happens after a requested
    // handover, because the citizen retries until the chosen priest answers.
    if (name === me.name) this.lastResort.override()
  }

  /** Returns the successor that a citizen requested, if it is on the current roll and ready. */
  private askedSuccessor(): Name | null {
    const asked = this.president.inHand?.askedSuccessor ?? null
    if (asked === null || this.hasLastedElectionTime(asked.at)) return null
    const hasSeat = this.context.rolls.current.named(asked.name) !== undefined
    return hasSeat && this.rollDecrees.readinessOf(asked.name)?.state === 'ready' ? asked.name : null
  }

  private fitterPresident({ progress }: BallotInHand): ReturnType<typeof whoShouldPreside> {
    const { lawUnavailableSince, diskFullSince, timing, rolls, diskPace, now } = this.context
    return whoShouldPreside({
      electionMs: timing.electionMs,
      lawSilentMs: this.msSince(lawUnavailableSince),
      diskFullMs: this.msSince(diskFullSince),
      disk: diskPace,
      asked: this.askedSuccessor(),
      unmarked: this.lastResort.successor,
      withLaw: () => this.bestSuccessor('has room') ?? this.bestSuccessor('answers'),
      withRoom: () => (this.lacksDiskSpace ? null : this.bestSuccessor('has room')),
      withSyncsWithin: (ms) => (diskPace.rests(now) ? null : progress.successorWithin(rolls.current, ms)),
    })
  }

  private hasLastedElectionTime(since: number): boolean {
    return this.msSince(since) >= this.context.timing.electionMs
  }

  private msSince(time: number | null): number {
    return time === null ? 0 : this.context.now - time
  }
}
