import { type Ballot, compareBallots, sameBallot } from '../ballot.ts'
import { type Decree, sameDecree } from '../decree.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import type { ResignReason } from '../election/resigning.ts'
import { invariant } from '../invariant.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { LastVote, Refused, Voted } from '../messages.ts'
import type { Identity, Name } from '../names.ts'
import type { Voter } from '../voter.ts'
import { lostDecrees } from './b3-and-gaps.ts'
import {
  announcePassedTo,
  type BallotInHand,
  hasAllOfLowerBallots,
  InheritedPetitions,
  isFreeFrom,
  lacksLastVotes,
  newBallotInHand,
} from './ballot-in-hand.ts'
import { type Proposal, type Proposed, Proposer } from './proposals.ts'

/** `checkInvariants` looks at this many numbers above the commit index, so that its cost does not grow with α. */
const CHECKED_NUMBERS = 16

/**
 * The proposer of Paxos: steps 1, 3 and 5 of The Part-Time Parliament (sections 2.3 to 3.2). `voter.ts` is the
 * acceptor.
 *
 * Phase 1 (prepare) runs once for all decree numbers, and ends when this priest presides. Phase 2 (accept) runs for
 * each decree. This class never reads the time. The code in `election/` decides when to start a ballot, retransmit and
 * give up; safety depends on none of that.
 */
export class President {
  onPresides: () => void = () => {}
  onResigned: () => void = () => {}
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly proposer: Proposer
  private slips: BallotInHand | null = null

  constructor(context: LegislatorContext, log: DecreeLog, voter: Voter) {
    this.context = context
    this.log = log
    this.proposer = new Proposer(context, log, voter)
    log.onLearnt = (decree, from, to) => this.learntFromOthers(decree, from, to)
  }

  // Phase 1a, prepare (step 1): choose a ballot, and send NextBallot.

  /**
   * Starts a ballot higher than `above` and than any that this priest has tried or promised. The ballot number is
   * synced to the ledger before NextBallot is sent.
   */
  tryNewBallot(above: Ballot | null): void {
    if (this.context.isLawHalted) return
    const inheritedPetitions = this.inHand?.inheritedPetitions ?? new InheritedPetitions(this.context)
    for (const { from, value } of this.proposer.inFlight.clear()) {
      if (value.tag === null || this.log.hasPassed(from)) continue
      if (value.isAnonymous) this.abandon(value)
      else inheritedPetitions.add(from, value.decree, value.tag)
    }
    const { me, lastTried, nextBal } = this.context
    const round = Math.max(lastTried?.round ?? 0, nextBal?.round ?? 0, above?.round ?? 0) + 1
    const ballot = { round, by: { name: me.name, incarnation: me.incarnation } }
    this.slips = newBallotInHand(this.context, this.log, ballot, {
      lastBeat: this.inHand?.lastBeat ?? 0,
      inheritedPetitions,
    })
    this.context.write({ type: 'LastTried', ballot })
    this.context.notice({ event: 'stood', ballot })
    this.askForLastVotes(this.slips)
  }

  /**
   * Sends NextBallot to each priest whose LastVote is incomplete, requesting only the missing part. If it requested
   * everything again, a LastVote too long to be sent in one go would never complete.
   */
  private askForLastVotes(inHand: BallotInHand): void {
    // While the disk is stalled, retries would only pile up behind the fsync. The first tick afterwards retries.
    if (this.context.isStalled) return
    const { lastVotes, ballot } = inHand
    const incomplete = new Map<Name, number>()
    for (const seat of this.context.rolls.seats) {
      if (lastVotes.isWhole(seat)) continue
      const toldTo = lastVotes.toldTo(seat, this.log.heldTo)
      incomplete.set(seat.name, Math.min(incomplete.get(seat.name) ?? toldTo, toldTo))
    }
    for (const [name, after] of incomplete) this.context.sendAfterSync(name, { type: 'NextBallot', ballot, after })
    inHand.clock.asked()
  }

  // Phase 1b, promise (step 3): collect LastVotes, and re-propose the decrees that they report.

  /**
   * Handles one part of a LastVote, even if a majority has already answered. A priest that already presides stores the
   * votes only after a roll change, until a majority of the new roll has answered.
   */
  lastVote(from: Identity, message: LastVote): void {
    const { inHand, context, log } = this
    if (inHand === null || !sameBallot(message.ballot, inHand.ballot)) return
    const { lastVotes, progress } = inHand
    const isNew = (inHand.status === 'trying' || lacksLastVotes(inHand, context.rolls)) && lastVotes.add(from, message)
    progress.onAnswer(from, { beat: 0, heldTo: message.passedTo, full: null }, log.passedTo)
    log.knownTo = Math.max(log.knownTo, message.passedTo)
    if (inHand.status === 'trying' && isNew) inHand.clock.promised()
    // More pages will follow, so postpone retransmitting NextBallot.
    if (message.to !== null) inHand.clock.asked()
    for (const run of message.passed) {
      log.learn(run)
      if (this.inHand !== inHand) return
    }
    // The LastVote is incomplete, so request the rest immediately. The voter does not resend parts already in flight.
    if (isNew && message.to !== null && !lastVotes.isWhole(from)) {
      const after = lastVotes.toldTo(from, log.heldTo)
      context.sendAfterSync(from.name, { type: 'NextBallot', ballot: inHand.ballot, after })
    }
    if (inHand.status === 'trying') this.tryToPreside(inHand)
  }

  /**
   * Resolves every number that a lower ballot may have decided, and starts presiding once none is left.
   * - A decree known to have passed is fetched, or recovered from LastVotes if ledger damage destroyed it.
   * - Any other number gets the decree of the highest-ballot vote in a majority's LastVotes (rule B3), or a no-op if
   *   they report none.
   */
  tryToPreside(inHand: BallotInHand): void {
    const { log, context } = this
    const { lastVotes } = inHand
    const { rolls } = context
    if (log.passedTo > inHand.announcedTo) inHand.clock.learnt()
    inHand.announcedTo = log.passedTo
    const { found, areMore } = lostDecrees(lastVotes, log, rolls)
    for (const run of found) log.learn(run)
    const highest = Math.max(lastVotes.highest, log.highestPassed)
    const freeFrom = highest + 1
    // Phase 1 is over once a majority has reported no votes from `freeFrom` on, and every earlier number has passed or
    // been proposed.
    if (freeFrom <= rolls.knownTo && !isFreeFrom(inHand, rolls, freeFrom)) return
    const firstOpen = this.proposer.proposeInherited(inHand, log.passedTo + 1, Math.min(highest, rolls.knownTo))
    if (firstOpen === null && !areMore && freeFrom <= rolls.knownTo) this.preside(inHand, highest)
  }

  private preside(inHand: BallotInHand, boundTo: number): void {
    inHand.status = 'presiding'
    inHand.boundTo = boundTo
    inHand.nextNumber = boundTo + 1
    inHand.clock.presides()
    inHand.progress.expectAnswers()
    inHand.inheritedPetitions.abandonAll()
    this.context.notice({ event: 'presides', ballot: inHand.ballot })
    this.onPresides()
    // Inquiries and roll changes wait until a decree of this ballot has passed, so propose a no-op if nothing is in
    // flight.
    if (this.inFlight === 0) this.proposeOliveDays(inHand, 1)
  }

  // Phase 2a, accept (the end of step 3): send BeginBallot, which is built in `proposals.ts`.

  /** Proposes new decrees at the next numbers. A majority must have reported no votes for those numbers. */
  propose(inHand: BallotInHand, decrees: readonly Proposed[]): void {
    this.proposer.proposeFree(inHand, decrees)
  }

  proposeOliveDays(inHand: BallotInHand, atMost: number): void {
    this.proposer.proposeOliveDays(inHand, atMost)
  }

  /**
   * Re-proposes the decrees that LastVotes from a new roll report (rule B3). After a roll change this can be necessary
   * even though this priest already presides.
   * @returns whether all such decrees have been proposed
   */
  proposeBound(inHand: BallotInHand): boolean {
    inHand.lastVotes.freeVotes(this.log.heldTo)
    const boundTo = Math.min(inHand.lastVotes.highest, this.context.rolls.knownTo)
    if (inHand.nextNumber > boundTo) return true
    inHand.boundTo = boundTo
    const firstOpen = this.proposer.proposeInherited(inHand, inHand.nextNumber, boundTo)
    inHand.nextNumber = firstOpen ?? boundTo + 1
    return firstOpen === null
  }

  /** Retransmits NextBallot and BeginBallot to the priests that have not answered, since messages may be lost. */
  repeat(inHand: BallotInHand): void {
    const isTrying = inHand.status === 'trying'
    if (isTrying || lacksLastVotes(inHand, this.context.rolls)) this.askForLastVotes(inHand)
    this.proposer.beginAgain(inHand)
    if (!isTrying && !inHand.hasPassedDecree && this.inFlight === 0) this.proposeOliveDays(inHand, 1)
  }

  // Phase 2b, accepted (step 5): count the votes, and send Success.

  /**
   * Counts a priest's votes. A decree has passed once a majority of its roll has voted for it. This priest's own votes
   * also arrive here, after their fsync.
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
    // A new vote for the oldest decree restarts the timeout for resigning. Each priest votes only once, so a minority
    // cannot postpone it forever.
    if (oldest?.voters !== votersBefore) inHand.clock.progressed()
    const [earliest] = passed
    if (earliest === undefined) return
    for (const { from: first, to } of passed) this.log.pass(first, to)
    inHand.window.onPassed(bytesBefore - inFlight.bytes, earliest.value.begunAt, bytesBefore)
    inHand.hasPassedDecree = true
    const { to: number, value } = passed.at(-1) ?? earliest
    inHand.lastPassed = { number, roll: value.roll, voters: value.voters }
    inHand.clock.progressed()
    this.log.advance()
    // Notify priests that serve watches immediately. The others learn of the commit with the next BeginBallot or tick.
    for (const name of inHand.progress.watched)
      this.context.send(name, { type: 'Success', ballot: inHand.ballot, upTo: this.log.passedTo })
  }

  /** Broadcasts Success if no other message has carried the current commit index. */
  announce(inHand: BallotInHand): void {
    if (this.log.passedTo > inHand.announcedTo)
      this.context.sendToAll({ type: 'Success', ballot: inHand.ballot, upTo: announcePassedTo(inHand, this.log) })
  }

  // Yielding to a higher ballot.

  /** Called when this priest promises a ballot. Resigns if that ballot is higher than its own. */
  promised(ballot: Ballot): void {
    if (this.inHand !== null && compareBallots(ballot, this.inHand.ballot) > 0)
      this.resign('it promised a higher ballot')
  }

  /**
   * Handles a rejection from a priest that has promised a higher ballot. Resigns if that priest hears the ballot's
   * author, as a president or as a live candidate.
   * @returns true if the promise is left over from a failed ballot, so that retrying with a still higher ballot may
   * succeed
   */
  refused(from: Identity, message: Refused): boolean {
    const { ballot } = this
    if (ballot === null || !sameBallot(message.ballot, ballot) || compareBallots(message.promised, ballot) <= 0)
      return false
    this.context.notice({ event: 'refused', ballot, promised: message.promised, by: from.name })
    if (message.hears) this.resign('another presides')
    return !message.hears
  }

  /**
   * Called on learning that `decree` has passed for these numbers, from a fetched decree, a LastVote or a commit index.
   * Resigns if this ballot proposed a different decree for one of them, or presides and has not used one yet. Either
   * means that a higher ballot decided it. Otherwise our next commit announcement could make voters treat our losing
   * proposal as passed.
   */
  private learntFromOthers(decree: Decree, from: number, to: number): void {
    const { inHand } = this
    if (inHand === null) return
    const { inFlight } = this.proposer
    inHand.inheritedPetitions.takeAll(decree, from, to)
    for (const proposed of inFlight.within(from, to)) {
      if (!sameDecree(proposed.value.decree, decree)) return this.resign('another decree passed than it had proposed')
      if (proposed.value.isAnonymous) this.abandon(proposed.value)
      inFlight.remove(proposed)
      inHand.clock.progressed()
    }
    if (inHand.status === 'presiding' && to >= inHand.nextNumber) this.resign('another presides')
  }

  /**
   * Gives up the ballot and discards its state. Petitions in flight fail as `abandoned`, which means that they may
   * still pass.
   */
  resign(why: ResignReason): void {
    const { inHand } = this
    if (inHand === null) return
    this.slips = null
    for (const { from, value } of this.proposer.inFlight.clear()) if (!this.log.hasPassed(from)) this.abandon(value)
    inHand.inheritedPetitions.abandonAll()
    this.context.sendToAll({ type: 'Failed', ballot: inHand.ballot })
    this.context.notice({ event: 'resigned', ballot: inHand.ballot, why })
    this.onResigned()
  }

  private abandon({ tag }: Proposal): void {
    if (tag !== null) this.context.effects.failed.push({ tag, why: 'abandoned' })
  }

  checkInvariants(): void {
    const { inHand, log, context } = this
    const { inFlight } = this.proposer
    if (inHand === null) return invariant(inFlight.size === 0, 'only a ballot has decrees in flight')
    const { ballot, status, nextNumber, inheritedPetitions } = inHand
    invariant(sameBallot(ballot, context.lastTried), 'the ballot in hand is the one that was tried last')
    invariant(compareBallots(context.nextBal, ballot) <= 0, 'a priest resigns when it promises a higher ballot')
    invariant(inHand.announcedTo <= log.passedTo, 'a ballot announces only what has passed')
    for (const { from, value } of inFlight.within(log.heldTo - CHECKED_NUMBERS, log.passedTo + CHECKED_NUMBERS)) {
      invariant(!log.hasPassed(from), 'a ballot is told when a number that it has proposed passes')
      const vote = log.prevVote(from)
      const isOwn = vote !== null && sameBallot(vote.ballot, ballot) && sameDecree(vote.decree, value.decree)
      invariant(isOwn, 'a priest votes for its own proposals')
    }
    for (const number of inheritedPetitions.numbers)
      invariant(status === 'trying' && !log.hasPassed(number), 'an inherited petition waits only for an open number')
    if (status === 'trying') return
    invariant(!log.hasPassed(nextNumber), 'a president resigns when a number passes that it has not used')
    invariant(nextNumber <= context.rolls.knownTo + 1, 'a president proposes only where it knows the roll')
  }

  // Read-only accessors.

  get inHand(): BallotInHand | null {
    return this.slips
  }

  /** The ballot that this priest is conducting, as candidate or president; null for none. */
  get ballot(): Ballot | null {
    return this.inHand?.ballot ?? null
  }

  get presides(): boolean {
    return this.inHand?.status === 'presiding'
  }

  /** The number of decrees in flight. */
  get inFlight(): number {
    return this.proposer.inFlight.size
  }

  get oldestInFlight(): Proposal | undefined {
    return this.proposer.inFlight.get(this.log.passedTo + 1)
  }

  /** How many more bytes of petitions may be proposed. The last petition of a batch may overshoot this limit. */
  get roomBytes(): number {
    return this.inHand?.status === 'presiding' ? this.proposer.roomBytes(this.inHand) : 0
  }

  /**
   * Whether this president may confirm linearizable reads: a decree of its own ballot has passed, and its law has
   * applied everything that can have passed in lower ballots. Before that, a read could return stale state.
   */
  get canConfirmInquiries(): boolean {
    const { inHand } = this
    if (inHand?.status !== 'presiding' || !inHand.hasPassedDecree) return false
    return hasAllOfLowerBallots(inHand, this.context.rolls, this.log.passedTo)
  }
}
