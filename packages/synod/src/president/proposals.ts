import { sameBallot } from '../ballot.ts'
import { addDecree, type Decree, forEachDecree, lastOf, OLIVE_DAY, type Run } from '../decree.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import type { Tag } from '../events.ts'
import { invariant } from '../invariant.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { Roll, SeatSet } from '../membership/rolls-in-force.ts'
import type { BeginBallot } from '../messages.ts'
import { type Identity, type Legislator, type Name, sameLegislators } from '../names.ts'
import { RangeMap, type ValueRange } from '../range-map.ts'
import { isArriving, isOnItsWay } from '../transit.ts'
import type { Voter } from '../voter.ts'
import { chooseRuns, type Settled } from './b3-and-gaps.ts'
import { announcePassedTo, type BallotInHand, freeNumbers } from './ballot-in-hand.ts'

/**
 * Before BeginBallot is resent, a priest gets time to sync and vote: 1 ms per this many bytes in flight. This avoids
 * costly retransmissions of large decrees.
 */
const COPIED_BYTES_PER_MS = 20

/** A decree to propose. `tag` identifies the citizen's petition, if there is one. */
export interface Proposed {
  readonly decree: Decree
  readonly tag: Tag | null
  /** See `Petition`. */
  readonly isAnonymous?: boolean
  /** How many consecutive numbers get this decree; default 1. */
  readonly count?: number
}

export const oliveDays = (count: number): Proposed => ({ decree: OLIVE_DAY, tag: null, count })

/**
 * Phase 2a (the end of the paper's step 3): assigns numbers to decrees, and sends BeginBallot until they have passed.
 */
export class Proposer {
  readonly inFlight = new ProposalsInFlight()
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly voter: Voter

  constructor(context: LegislatorContext, log: DecreeLog, voter: Voter) {
    this.context = context
    this.log = log
    this.voter = voter
  }

  /**
   * For the numbers `from` to `to`, re-proposes the decrees that the LastVotes require (rule B3) and fills gaps with
   * no-ops. Large decrees are proposed in batches, each after the previous one has passed. Proposed together, they
   * would overflow a peer's send buffer, and their fsync would take so long that this priest would have to resign.
   * @returns the first number that is still without a proposal, or null if there is none
   */
  proposeInherited(inHand: BallotInHand, from: number, to: number): number | null {
    const { log, inFlight } = this
    const settled: Settled = {
      has: (number) => log.hasPassed(number) || inFlight.has(number),
      sameTo: (number) => Math.min(log.sameTo(number), inFlight.sameTo(number)),
    }
    const bytesMax = Math.min(this.context.bounds.chosenBytes, inHand.window.bytesMax) - this.inFlight.bytes
    const { runs, firstOpen } = chooseRuns(inHand.lastVotes, this.context.rolls, from, to, settled, bytesMax)
    for (const run of runs) {
      const decrees: Proposed[] = []
      forEachDecree(run, (decree, first, last) => {
        const isOne = first === last
        const tag = isOne ? inHand.inheritedPetitions.take(first, decree) : null
        if (!isOne) inHand.inheritedPetitions.takeAll(decree, first, last)
        decrees.push({ decree, tag, count: last - first + 1 })
      })
      this.beginBallot(inHand, run.from, decrees, run.quorum)
      this.context.effects.takenOver.push(run)
    }
    return firstOpen
  }

  /** Proposes new decrees at the next numbers, which must have no reported votes and belong to a single roll. */
  proposeFree(inHand: BallotInHand, decrees: readonly Proposed[]): void {
    const roll = this.context.rolls.of(inHand.nextNumber)
    const from = inHand.nextNumber
    invariant(from > inHand.lastVotes.highest, 'no decree is chosen freely where a LastVote may have a vote (B3)')
    for (const { count = 1 } of decrees) inHand.nextNumber += count
    this.beginBallot(inHand, from, decrees, inHand.lastVotes.coveringOnwards(from, roll))
  }

  proposeOliveDays(inHand: BallotInHand, atMost: number): void {
    const count = Math.min(atMost, freeNumbers(inHand, this.context.rolls))
    if (count > 0) this.proposeFree(inHand, [oliveDays(count)])
  }

  /** How many bytes of petitions may be proposed now. */
  roomBytes(inHand: BallotInHand): number {
    return Math.max(0, inHand.window.bytesMax - this.inFlight.bytes)
  }

  /**
   * Sends BeginBallot for consecutive decrees of one roll, and casts this priest's own vote (step 4). `quorum` holds
   * the priests whose LastVotes were used to choose the decrees. See section 3.2.2 of the paper for the cost of a
   * decree.
   */
  private beginBallot(inHand: BallotInHand, from: number, decrees: readonly Proposed[], quorum: SeatSet): void {
    const { context } = this
    const { now } = context
    const roll = context.rolls.of(from)
    invariant(roll.isMajority(quorum), 'a decree is chosen on the LastVotes of a majority (B2)')
    invariant(!this.log.hasPassed(from) && !this.inFlight.has(from), 'a ballot proposes one decree for a number')
    invariant(sameBallot(inHand.ballot, context.lastTried), 'only the ballot that was tried last proposes (B1)')
    const members = roll.members(quorum)
    if (!sameLegislators(members, inHand.quorum)) {
      context.write({ type: 'Begun', ballot: inHand.ballot, from, quorum: members })
      inHand.quorum = members
    }
    if (this.inFlight.size === 0) inHand.clock.progressed()
    const run = { from, decrees: [] as Decree[] }
    for (const { decree, tag, isAnonymous = false, count = 1 } of decrees) {
      const number = from + run.decrees.length
      const proposal = { decree, roll, quorum: inHand.quorum, voters: 0, tag, isAnonymous, begunAt: now }
      this.inFlight.add(number, proposal, number + count - 1)
      if (tag !== null) context.effects.proposed.push({ tag, number })
      addDecree(run.decrees, decree, count)
    }
    invariant(context.rolls.of(lastOf(run)) === roll, 'the decrees of a run have one roll')
    const message: BeginBallot = {
      type: 'BeginBallot',
      ballot: inHand.ballot,
      quorum: inHand.quorum,
      upTo: announcePassedTo(inHand, this.log),
      ...run,
    }
    inHand.progress.throttle.onProposed(run.decrees)
    for (const to of inHand.progress.keepingUp()) context.send(to, message)
    for (const voted of this.voter.vote(inHand.ballot, run)) {
      context.sendAfterSync(context.me.name, { type: 'Voted', ballot: inHand.ballot, from: voted.from, to: voted.to })
    }
  }

  /**
   * Retransmits BeginBallot to priests that have not voted, since it may have been lost, or dropped by a priest with a
   * full buffer. Messages still in transit are not resent: on a slow link each copy would delay the votes and so cause
   * more copies.
   */
  beginAgain(inHand: BallotInHand): void {
    const { ballot, progress, repeatedAt } = inHand
    const { now, timing, bounds, transitOf } = this.context
    if (this.inFlight.size === 0) return repeatedAt.clear()
    const votingMs = Math.min((2 * timing.electionMs) / 3, Math.floor(this.inFlight.bytes / COPIED_BYTES_PER_MS))
    for (const to of progress.keepingUp()) {
      if (progress.isStalled(to)) continue
      const transit = transitOf(to)
      const lastAt = repeatedAt.get(to) ?? Number.NEGATIVE_INFINITY
      if (now - lastAt < votingMs - timing.beatMs || isOnItsWay(transit, lastAt) || isArriving(transit, now)) continue
      const isDue = (begunAt: number) =>
        begunAt < now - Math.max(timing.beatMs, votingMs) && !isOnItsWay(transit, begunAt)
      for (const run of this.inFlight.withoutVoteOf(to, isDue, bounds.pageBytes)) {
        this.context.send(to, { type: 'BeginBallot', ballot, upTo: announcePassedTo(inHand, this.log), ...run })
        repeatedAt.set(to, now)
      }
    }
  }
}

/** A decree in flight in the current ballot, or a range of olive-days (no-ops). */
export interface Proposal {
  readonly decree: Decree
  /** The roll that votes on this decree. */
  readonly roll: Roll
  /**
   * The priests whose LastVotes were used to choose the decree. Retransmissions list the same ones, even if others have
   * answered since.
   */
  readonly quorum: readonly Legislator[]
  voters: SeatSet
  /** Identifies the citizen's petition; null for a no-op or a decree taken over from another president. */
  tag: Tag | null
  readonly isAnonymous: boolean
  /** When the decree was proposed, monotonic ms. */
  readonly begunAt: number
}

interface ProposedRun extends Run {
  readonly quorum: readonly Legislator[]
}

/** The current ballot's decrees in flight, by number, with the votes for each. */
class ProposalsInFlight {
  bytes = 0
  private readonly byNumber = new RangeMap<Proposal>()

  get size(): number {
    return this.byNumber.size
  }

  get(number: number): Proposal | undefined {
    return this.byNumber.get(number)
  }

  has(number: number): boolean {
    return this.byNumber.has(number)
  }

  /** Returns a number up to which {@link has} gives the same result as for `number`. */
  sameTo(number: number): number {
    return this.byNumber.sameTo(number)
  }

  within(from: number, to: number): ValueRange<Proposal>[] {
    return this.byNumber.within(from, to)
  }

  add(from: number, proposal: Proposal, to: number): void {
    this.byNumber.set(from, proposal, to)
    this.bytes += (to - from + 1) * proposal.decree.length
  }

  remove({ from, to, value }: ValueRange<Proposal>): void {
    this.byNumber.delete(from, to)
    this.bytes -= (to - from + 1) * value.decree.length
  }

  /**
   * Counts the votes of `who` for the numbers `from` to `to`.
   * @returns the decrees that thereby reached a majority of their roll and so have passed (section 3.2.1). They are
   * removed from this set.
   */
  vote(who: Identity, from: number, to: number): ValueRange<Proposal>[] {
    const passed: ValueRange<Proposal>[] = []
    let roll: Roll | null = null
    let seat: SeatSet = 0
    this.byNumber.forEachCut(from, to, (proposal, first, last) => {
      if (proposal.roll !== roll) {
        roll = proposal.roll
        seat = roll.seatOf(who)
      }
      if ((proposal.voters & seat) === seat) return
      proposal.voters |= seat
      if (!proposal.roll.isMajority(proposal.voters)) return
      const proposed = { from: first, to: last, value: proposal }
      this.remove(proposed)
      passed.push(proposed)
    })
    return passed
  }

  /** Removes and returns all proposals. */
  clear(): ValueRange<Proposal>[] {
    const left = this.byNumber.within()
    this.byNumber.clear()
    this.bytes = 0
    return left
  }

  /**
   * Returns the decrees that `name` has not voted for and that are due for retransmission, grouped into consecutive
   * runs with the same quorum. They total at most `bytesMax` bytes, unless the first decree alone is larger.
   */
  withoutVoteOf(name: Name, isDue: (begunAt: number) => boolean, bytesMax: number): ProposedRun[] {
    const runs: (ProposedRun & { decrees: Decree[] })[] = []
    let bytes = 0
    for (const { from, to, value } of this.byNumber.within()) {
      const { begunAt, voters, roll, decree, quorum } = value
      if (!isDue(begunAt) || (voters & roll.seatNamed(name)) !== 0) continue
      const each = decree.length + 8
      const fitting = Math.floor((bytesMax - bytes) / each)
      const count = Math.min(to - from + 1, Math.max(fitting, runs.length === 0 ? 1 : 0))
      if (count <= 0) break
      bytes += count * each
      const last = runs[runs.length - 1]
      if (last !== undefined && lastOf(last) === from - 1 && last.quorum === quorum)
        addDecree(last.decrees, decree, count)
      else runs.push({ from, decrees: new Array<Decree>(count).fill(decree), quorum })
    }
    return runs
  }
}
