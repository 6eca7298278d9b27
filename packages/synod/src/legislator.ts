import { type Ballot, compareBallots, sameBallot } from './ballot.js'
import { CatchingUp } from './decrees/catching-up.js'
import { DecreeLog } from './decrees/decree-log.js'
import type { DurableState } from './decrees/durable-state.js'
import { type Effects, noEffects } from './effects.js'
import { Election } from './election/election.js'
import { Departure, Participation } from './election/entering-and-leaving.js'
import { Heartbeats } from './election/heartbeats.js'
import { Office } from './election/office.js'
import { PresidentWatch } from './election/president-watch.js'
import type { Event } from './events.js'
import type { Founding } from './founding/founding.js'
import { LegislatorContext } from './legislator-context.js'
import { FeatureLevel, type FeatureLevelOptions } from './membership/feature-level.js'
import { OwnSeat, rollbackReason, type SeatState } from './membership/own-seat.js'
import { type EncodeReadmission, Readmission } from './membership/readmission.js'
import type { EncodeRollStep } from './membership/roll-change.js'
import { RollDecrees } from './membership/roll-decrees.js'
import type { RollPlan } from './membership/rolls-in-force.js'
import { type Roll, type RollChange, Rolls } from './membership/rolls-in-force.js'
import type { Beat, Message } from './messages.js'
import type { Identity, Legislator, Name, Seat } from './names.js'
import { LinearizableInquiries } from './president/linearizable-inquiries.js'
import { President } from './president/president.js'
import type { Readiness } from './president/replica-progress.js'
import { BOUNDS, type Bounds, TIMING, type Timing } from './timeouts-and-limits.js'
import type { TransitOf } from './transit.js'
import { Voter } from './voter.js'

/** From this feature level on, an answer to a beat says how quick its sender's disk is. */
const DISK_PACE_LEVEL = 6
/** From this feature level on, a priest tells its president at once when a citizen waits for its law. */
const AWAITED_LEVEL = 7

export interface LegislatorOptions {
  readonly me: Identity
  readonly founding: Founding
  readonly durableState: DurableState
  /** Why this birth must never vote, where the founding has shown that it forgot its vote; default null. */
  readonly doubted?: string | null
  /** The last synced batch. */
  readonly batch: number
  /** The last decree that the law has carried out from the ledger; at most heldTo. */
  readonly lawAt: number
  /** What the law says of rolls at that point: the one in force, and those that will be. */
  readonly rolls: readonly RollChange[]
  /** Among these decrees was one that gave this birth a seat, which another ledger may have by now; default false. */
  readonly wasSeatedByLaw?: boolean
  readonly encodeReadmission: EncodeReadmission
  /** What the law says of changes of the roll at that point, and how their steps are decreed. Default: there are none. */
  readonly rollChanges?: { readonly plan: RollPlan | null; readonly encode: EncodeRollStep }
  /** Default: the feature level never changes. */
  readonly featureLevel?: FeatureLevelOptions
  /** Monotonic ms. */
  readonly now: number
  /** The core reads this during a step, like the time. Default: each message is delivered or lost at once. */
  readonly transitOf?: TransitOf
  /** It should preside only if no other priest can; default false. */
  readonly isLastResort?: boolean
  readonly timing?: Partial<Timing>
  readonly bounds?: Partial<Bounds>
}

/**
 * One legislator of a founded parliament: the protocol of sections 2.3, 3.1 and 3.2 as a state machine. {@link step}
 * takes an event and the time, and returns what the caller must do: write records, send messages, carry out decrees.
 * The core itself does no I/O and has no clock.
 *
 * This class passes each event and message on to the part that handles it.
 */
export class LegislatorCore {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly voter: Voter
  private readonly president: President
  private readonly heartbeats: Heartbeats
  private readonly rollDecrees: RollDecrees
  private readonly office: Office
  private readonly presidentWatch: PresidentWatch
  private readonly election: Election
  private readonly inquiries: LinearizableInquiries
  private readonly catchingUp: CatchingUp
  private readonly seat: OwnSeat
  private readonly featureLevel: FeatureLevel
  private readonly participation: Participation
  private readonly departure: Departure
  /** The last batch of the ledger when it was opened. */
  private readonly openedAt: number
  private left = false
  private wasBehind = false
  private hasCaughtUp = false
  private isWatched = false

  constructor(options: LegislatorOptions) {
    const { me, founding, durableState } = options
    this.context = new LegislatorContext({
      me,
      rolls: new Rolls({
        founding: founding.roll,
        alpha: founding.alpha,
        lawAt: options.lawAt,
        changes: options.rolls,
      }),
      timing: { ...TIMING, ...options.timing },
      bounds: { ...BOUNDS, ...options.bounds },
      lastTried: durableState.lastTried,
      nextBal: durableState.nextBal,
      batch: options.batch,
      transitOf: options.transitOf,
      isLastResort: options.isLastResort,
    })
    this.context.now = options.now
    this.context.plan = options.rollChanges?.plan ?? null
    this.openedAt = options.batch
    this.seat = new OwnSeat(this.context, {
      lostReason: durableState.doubted,
      doubted: options.doubted ?? null,
      hadSeat: durableState.incarnation !== null || founding.roll.some((seat) => seat.birth === me.birth),
      wasSeatedByLaw: options.wasSeatedByLaw ?? false,
    })
    this.log = new DecreeLog(this.context, durableState)
    this.voter = new Voter(this.context, this.log)
    this.featureLevel = new FeatureLevel(this.context, options.featureLevel ?? null)
    const { encodeReadmission, rollChanges } = options
    this.president = new President(this.context, this.log, this.voter)
    const parts = [this.context, this.log, this.president] as const
    const readmission = new Readmission(this.context, this.log, encodeReadmission)
    this.heartbeats = new Heartbeats(...parts)
    this.rollDecrees = new RollDecrees(...parts, readmission, this.featureLevel, rollChanges?.encode ?? null)
    this.office = new Office(...parts, this.heartbeats, this.rollDecrees)
    this.presidentWatch = new PresidentWatch(this.context)
    this.election = new Election(this.context, this.log, this.presidentWatch, this.president, this.heartbeats)
    this.inquiries = new LinearizableInquiries(...parts, this.heartbeats)
    this.catchingUp = new CatchingUp(this.context, this.log, this.presidentWatch)
    this.participation = new Participation(this.context, this.seat)
    this.departure = new Departure(...parts, this.office)
    this.voter.onPromised = (ballot, proposes) => {
      this.presidentWatch.promised(ballot, proposes)
      this.president.promised(ballot)
    }
    this.voter.hearsPresident = (ballot) => this.hearsPreside(ballot)
    this.president.onResigned = () => this.presidentWatch.ownBallotFailed()
    this.seat.take([])
  }

  /** @param now monotonic ms, never falling */
  step(event: Event, now: number): Effects {
    if (this.left) return noEffects()
    this.context.now = now
    this.handle(event)
    this.advance()
    return this.context.takeEffects()
  }

  // State that callers may read.

  /**
   * When the core needs the next tick, unless an event comes first, monotonic ms. While it lacks a president or
   * decrees, or something is overdue, that time is in the past, and it wants a few ticks in each beat. More ticks do no
   * harm.
   */
  get dueAt(): number {
    const { context, log } = this
    const { inHand } = this.president
    if (context.isLeaving || this.isBehind) return context.now
    if (inHand === null) return Math.min(this.presidentWatch.silentAt, log.writeDueAt)
    const dueAt = this.office.dueAt(inHand, this.mayAwaitSuccess)
    // The record of what has passed waits for the next proposal or beat, as Success does.
    return log.passedTo > inHand.announcedTo ? dueAt : Math.min(dueAt, log.writeDueAt)
  }

  private readonly mayAwaitSuccess = (): boolean =>
    !this.featureLevel.hasReached(AWAITED_LEVEL) || this.learners.length > 0

  /** All decrees up to here are known to have passed. */
  get passedTo(): number {
    return this.log.passedTo
  }

  /** This priest has all decrees up to here, though some may still wait for its disk. */
  get missingAfter(): number {
    return this.log.missingAfter
  }

  /** All decrees up to here are in this priest's synced ledger. */
  get heldTo(): number {
    return this.log.heldTo
  }

  /** The largest number that this priest has heard of as passed. */
  get knownTo(): number {
    return this.log.knownTo
  }

  /** It lacks decrees that have passed, and fetches them from others. */
  get isBehind(): boolean {
    return this.catchingUp.isBehind
  }

  get nextBal(): Ballot | null {
    return this.context.nextBal
  }

  /** The promise that is on disk. `nextBal` is ahead of it during a sync. */
  get syncedNextBal(): Ballot | null {
    return this.context.syncedNextBal
  }

  /** Those on whose LastVotes this priest's own ballot has last proposed; empty if it has none, or has not proposed. */
  get quorum(): readonly Legislator[] {
    return this.president.inHand?.quorum ?? []
  }

  /**
   * The decree that has passed last in this priest's own ballot. Votes that came after the majority are not counted.
   */
  get lastPassed(): { readonly number: number; readonly voters: readonly Legislator[] } | null {
    const last = this.president.inHand?.lastPassed
    return last ? { number: last.number, voters: last.roll.members(last.voters) } : null
  }

  get lastTried(): Ballot | null {
    return this.context.lastTried
  }

  /** Why this priest neither promises, votes nor tries a ballot; null when it does. */
  get learnerReason(): string | null {
    return this.seat.learnerReason
  }

  /** This priest as the law knows it. */
  get me(): Identity {
    return this.context.me
  }

  /** Whether this priest votes, was given a seat that does not count yet, or only learns. */
  get state(): SeatState {
    return this.seat.state(this.log.knownTo > this.log.heldTo)
  }

  /** This birth has no seat, and may be given one. */
  get wantsSeat(): boolean {
    return this.seat.isWanted
  }

  /**
   * The seat that a known roll gives this ledger. Its incarnation counts, not the one in the priest's handshake, which
   * may have been before it had the seat.
   */
  seatOf(who: Identity): Seat | undefined {
    return this.context.rolls.seatOf(who)
  }

  /** Whether a known roll gives this ledger a seat. */
  isSeated(who: Identity): boolean {
    return this.seatOf(who) !== undefined
  }

  /** The roll for the decree after the last one that this priest's law has carried out. */
  get roll(): readonly Seat[] {
    return this.context.rolls.current.seats
  }

  /** The last roll that this priest's law has made. It may count only from a later decree on. */
  get latestRoll(): readonly Seat[] {
    return this.context.rolls.latest.roll.seats
  }

  /** The roll that decides on a decree which is being proposed. */
  rollOf(number: number): Roll {
    return this.context.rolls.of(number)
  }

  /** The known rolls that come into force after this number. */
  rollsAfter(number: number): RollChange[] {
    return this.context.rolls.after(number)
  }

  /** This birth had a seat, and its name is on no roll any more. */
  get isRemoved(): boolean {
    return this.seat.isRemoved
  }

  /** The connected priests whose names are on no roll. */
  get learners(): Name[] {
    return this.context.learners()
  }

  /** Whether a priest could do its part on the wanted roll, or preside; null unless this priest presides. */
  readinessOf(name: Name): Readiness | null {
    return this.rollDecrees.readinessOf(name)
  }

  /** This priest presides, so it takes petitions. */
  get presides(): boolean {
    return this.president.presides
  }

  /** The ballot of the priest that is heard to preside, this one included; null when nobody is. */
  get presidingBallot(): Ballot | null {
    return this.president.presides ? this.president.ballot : this.presidentWatch.presidingBallot()
  }

  /**
   * The ballot for which this priest vouches when it forwards an inquiry now; null for none. It says as much as an
   * answer to a beat, so it has the same conditions. It must be read after the inquiry came.
   */
  get vouchedBallot(): Ballot | null {
    const ballot = this.presidentWatch.presidingBallot()
    if (ballot === null || this.left || compareBallots(ballot, this.context.nextBal) < 0) return null
    return this.participation.mayVote() ? ballot : null
  }

  get presidentName(): Name | null {
    return this.presidingBallot?.by.name ?? null
  }

  /** The last synced batch. */
  get batch(): number {
    return this.context.batch
  }

  /** How many records have been written in all steps so far. The position in a Synced event counts in these. */
  get position(): number {
    return this.context.position
  }

  /** The legislators that are not known to support a feature level. */
  withoutLevel(level: number): Name[] {
    return this.featureLevel.without(level)
  }

  /** The legislators that are known not to support a feature level. */
  olderThanLevel(level: number): Name[] {
    return this.featureLevel.olderThan(level)
  }

  /** How many more petitions may be proposed now. */
  get petitionRoom(): number {
    return this.departure.hasBegun ? 0 : this.office.room
  }

  /** How many bytes these petitions may have together. The last of them may exceed it. */
  get petitionRoomBytes(): number {
    return this.president.roomBytes
  }

  /** As president it refuses petitions because disks are nearly full. */
  get refusesForDiskSpace(): boolean {
    return this.office.lacksDiskSpace
  }

  /**
   * The decrees above this number, up to `to` if it is given, that have a vote or are learnt. They carry times that the
   * parliament's time must not precede.
   */
  *decreesAbove(number: number, to?: number): Generator<Uint8Array> {
    for (const { value } of this.log.entriesWithin(number + 1, to)) yield value.decree
  }

  // Events and messages.

  private handle(event: Event): void {
    switch (event.type) {
      case 'Tick':
        if (!this.isSeated(this.context.me) && !this.seat.isRemoved)
          this.president.resign('another ledger has its seat')
        this.doubt(this.seat.beginsAnewReason)
        this.context.stalledMs = event.stalledMs
        this.context.diskPace.tick(this.context.now, event.stalledMs, event.lateMs)
        this.presidentWatch.tick()
        this.catchingUp.tick()
        this.office.tick(event.lateMs)
        return this.election.tick(event.chance, event.lateMs)
      case 'Received':
        return this.receive(event.from, event.message)
      case 'PeerMet':
        this.context.linkChanged(event.peer.name, false)
        this.election.peerMet(event.peer.name)
        this.catchingUp.linkChanged(event.peer.name, false)
        this.participation.peerMet(event.peer)
        if (event.level !== undefined) this.featureLevel.peerMet(event.peer, event.level)
        return this.doubt(rollbackReason(event, this.openedAt, this.context.batch))
      case 'Doubt':
        return this.doubt(event.why)
      case 'PeerLost':
        this.context.linkChanged(event.name, true)
        this.participation.peerLost(event.name)
        this.catchingUp.linkChanged(event.name, true)
        return this.election.peerLost(event.name, event.refused)
      case 'Petition':
        if (!this.departure.hasBegun) return this.office.petition(event.petitions)
        for (const { tag } of event.petitions) this.context.effects.failed.push({ tag, why: 'unproposed' })
        return
      case 'Inquiry':
        return this.inquiries.ask(event)
      case 'Synced':
        this.context.stalledMs = 0
        this.context.diskPace.synced(this.context.now, event.tookMs)
        this.context.markSynced(event.position, event.batch)
        return this.log.synced()
      case 'Applied':
        this.context.rolls.applied(event.upTo, event.rolls)
        this.context.lawBehind = event.behind ?? 0
        this.context.plan = event.plan ?? this.context.plan
        if (event.level !== undefined) this.featureLevel.reached(event.level)
        if (event.rolls.length > 0) this.seat.take(event.rolls)
        return
      case 'Preside':
        return this.office.askToHandOver(event.name)
      case 'GoAbove':
        return this.president.presides ? this.president.tryNewBallot(event.ballot) : undefined
      case 'Law':
        this.context.isLawHalted = event.isHalted === true
        this.context.lawUnavailableSince = event.answers ? null : (this.context.lawUnavailableSince ?? this.context.now)
        return
      case 'Disk':
        this.context.diskFullSince = event.full ? (this.context.diskFullSince ?? this.context.now) : null
        return
      case 'Watched':
        this.isWatched = event.isWatched
        return this.askForSuccess()
      case 'Leave':
        return this.departure.begin(event.all)
    }
  }

  private receive(from: Identity, message: Message): void {
    const { context, log, voter, president, presidentWatch, election, catchingUp, participation } = this
    switch (message.type) {
      case 'NextBallot':
        if (!this.isAuthor(from, message) || !participation.mayVote()) return
        return context.isStalled ? this.askForPatience(from, message.ballot) : voter.nextBallot(from, message)
      case 'BeginBallot':
        if (!this.isAuthor(from, message)) return
        if (context.hasRoomForVotes && participation.mayVote()) voter.beginBallot(from, message)
        return log.success(message.ballot, message.upTo)
      case 'LastVote':
        catchingUp.heldBy(from.name, message.passedTo)
        return president.lastVote(from, message)
      case 'Voted':
        return president.voted(from, message)
      case 'Success':
        if (this.isAuthor(from, message)) log.success(message.ballot, message.upTo)
        return
      case 'Refused':
        return president.refused(from, message) ? this.office.goAbove(message.promised) : undefined
      case 'Failed':
        if (this.isAuthor(from, message)) presidentWatch.lost(from.name, message.ballot)
        return
      case 'Beat':
        if (this.isAuthor(from, message)) this.beat(from, message)
        return
      case 'BeatAnswer':
        this.featureLevel.beatAnswered(from)
        return this.heartbeats.beatAnswer(from, message)
      case 'Ask':
        return election.asked(from, message, participation.mayVoteNow() ? 'legislator' : 'learner')
      case 'AskAnswer':
        catchingUp.heldBy(from.name, message.heldTo)
        return election.answered(from, message)
      case 'Handover':
        if (participation.mayVoteNow() && sameBallot(presidentWatch.awaitedBallot(), message.ballot))
          president.tryNewBallot(message.ballot)
        return
      case 'PageWanted':
        return context.isStalled ? undefined : catchingUp.pageWanted(from, message)
      case 'Page':
        return context.isStalled ? undefined : catchingUp.page(from, message)
      case 'SeatWanted':
        return this.rollDecrees.seatWanted(from, message)
    }
  }

  private isAuthor(from: Identity, message: { readonly ballot: Ballot }): boolean {
    return this.context.rolls.speaksAs(from, message.ballot.by)
  }

  /** Answers a president's heartbeat. */
  private beat(from: Identity, message: Beat): void {
    const { context, log, seat, participation } = this
    if (seat.isWanted && !context.isStalled) {
      const forNewRoll =
        context.plan === null && !context.isLawHalted
          ? {}
          : { lawAt: context.rolls.lawAt, ...this.fitness(message.beat) }
      context.send(from.name, { type: 'SeatWanted', heldTo: log.heldTo, ...forNewRoll })
    }
    if (compareBallots(message.ballot, context.nextBal) < 0) {
      // A removed priest keeps its last promise. It would hear no president unless that one went above it.
      if (participation.mayVote() || seat.isRemoved) this.voter.refuse(from, message.ballot, 'Beat')
      return
    }
    this.presidentWatch.heardBeat(message)
    log.success(message.ballot, message.upTo)
    // An answer confirms that no higher ballot was promised. A priest that may have forgotten a promise cannot say so.
    if (participation.mayVote()) this.answerBeat(from.name, message.ballot, message.beat)
  }

  /** Tells the author of a ballot that the LastVote waits for this priest's disk. Beat 0 confirms no inquiry. */
  private askForPatience(author: Identity, ballot: Ballot): void {
    if (compareBallots(ballot, this.context.nextBal) >= 0) this.answerBeat(author.name, ballot, 0)
  }

  /** The president may be holding a Success back for its next message. */
  private askForSuccess(): void {
    const ballot = this.presidentWatch.presidingBallot()
    if (
      this.isWatched &&
      ballot !== null &&
      this.featureLevel.hasReached(AWAITED_LEVEL) &&
      this.participation.mayVote()
    )
      this.answerBeat(ballot.by.name, ballot, 0)
  }

  private fitness(beat: number) {
    const { lawUnavailableSince, diskFullSince } = this.context
    return { beat, answers: lawUnavailableSince === null, hasRoom: diskFullSince === null }
  }

  private answerBeat(to: Name, ballot: Ballot, beat: number): void {
    const { context, log } = this
    context.send(to, {
      type: 'BeatAnswer',
      ballot,
      ...this.fitness(beat),
      stalled: context.isStalled,
      heldTo: log.heldTo,
      full: log.bufferFill,
      lawBehind: context.lawBehind,
      batch: context.batch,
      ...(context.plan?.isSettled === false ? { durableTo: log.durableTo } : {}),
      ...(this.isWatched ? { isWatched: true } : {}),
      ...(this.featureLevel.hasReached(DISK_PACE_LEVEL) ? this.pace(to) : {}),
      ...(context.isLastResort ? { isLastResort: true } : {}),
    })
  }

  private pace(president: Name) {
    const { context } = this
    const { rolls, me, diskPace, now, isLeaving, isLastResort } = context
    const roll = rolls.current
    let reached = roll.seatOf(me)
    for (const { name } of roll.seats)
      if (name !== president && context.isConnected(name)) reached |= roll.seatNamed(name)
    const isWilling = !isLeaving && !isLastResort && !diskPace.rests(now)
    return { syncMs: diskPace.longestMs, canRelieve: isWilling && roll.isMajority(reached) }
  }

  /** The author of this ballot, or of a higher one, is heard to preside or waited for. */
  private hearsPreside(ballot: Ballot): boolean {
    const { president, presidentWatch } = this
    const heard =
      president.presides && this.heartbeats.hasMajority() ? president.ballot : presidentWatch.awaitedBallot()
    return heard !== null && compareBallots(heard, ballot) >= 0
  }

  /** Called after each event, since any event may have made one of these steps possible or necessary. */
  private advance(): void {
    const { context, log, office, catchingUp, participation, departure } = this
    office.advance()
    const { isRemoved } = this.seat
    if (!departure.hasBegun && (participation.mayVoteNow() || isRemoved)) this.election.askOrStand(isRemoved)
    this.inquiries.advance()
    // A page costs a write, so a priest whose disk is stalled would not accept it.
    if (!context.isStalled) catchingUp.askForPage()
    if (catchingUp.isBehind) this.wasBehind = true
    else if (this.wasBehind && log.heldTo >= log.knownTo) {
      this.wasBehind = false
      // A priest on no roll asks for each decree after it has passed, so it catches up all the time.
      if (!this.hasCaughtUp || this.context.rolls.knows(this.context.me.name))
        this.context.notice({ event: 'caught up', heldTo: log.heldTo })
      this.hasCaughtUp = true
    }
    if (departure.advance()) this.leave()
    if (!context.isStalled || this.left) log.writePassedTo(this.left)
  }

  private leave(): void {
    this.inquiries.advance()
    this.left = true
    this.context.notice({ event: 'left' })
  }

  /**
   * This ledger may have forgotten a promise or a vote, so this birth never votes again.
   * @param why null when it has not
   */
  private doubt(why: string | null): void {
    if (why === null || !this.seat.doubt(why)) return
    this.president.resign('its ledger is in doubt')
    this.context.notice({ event: 'in doubt', why })
  }
}
