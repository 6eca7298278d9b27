import type { DecreeLog } from '../decrees/decree-log.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { OwnSeat } from '../membership/own-seat.ts'
import type { Identity, Name } from '../names.ts'
import type { President } from '../president/president.ts'
import type { Office } from './office.ts'

/**
 * Decides whether this priest may promise, vote and try ballots. It must be on the roll, with a trustworthy ledger.
 * After startup it also waits for its peers, whose handshakes reveal if its ledger was replaced by an old copy. Any of
 * these ends the wait:
 * - A majority of the roll has completed the handshake.
 * - Every peer has completed it or was reported unreachable.
 * - `enterMs` has elapsed.
 */
export class Participation {
  private readonly context: LegislatorContext
  private readonly seat: OwnSeat
  private readonly startedAt: number
  private hasEntered = false
  private readonly met = new Map<Name, Identity>()
  /** Peers that completed the handshake or were reported unreachable. */
  private readonly answered = new Set<Name>()

  constructor(context: LegislatorContext, seat: OwnSeat) {
    this.context = context
    this.seat = seat
    this.startedAt = context.now
  }

  peerMet(peer: Identity): void {
    if (this.hasEntered || !this.context.rolls.knows(peer.name)) return
    this.met.set(peer.name, peer)
    this.answered.add(peer.name)
  }

  peerLost(name: Name): void {
    if (this.context.rolls.knows(name)) this.answered.add(name)
  }

  /** Whether this priest may promise, vote and try ballots. */
  mayVote(): boolean {
    return this.enter() && this.seat.learnerReason === null
  }

  /** Like {@link mayVote}, but false while the disk is stalled. */
  mayVoteNow(): boolean {
    return !this.context.isStalled && this.mayVote()
  }

  /** Whether this priest may send pre-votes. They invite others to fetch its decrees, so its ledger must be sound. */
  mayAsk(): boolean {
    return !this.context.isStalled && this.enter() && !this.seat.isInDoubt
  }

  /** Returns whether the startup wait for peers is over. Once true, it stays true. */
  private enter(): boolean {
    if (this.hasEntered) return true
    const { rolls, me, now, timing } = this.context
    const roll = rolls.current
    let set = roll.seatOf(me)
    for (const peer of this.met.values()) set |= roll.seatOf(peer)
    this.hasEntered =
      roll.isMajority(set) ||
      this.context.otherLegislators().every((name) => this.answered.has(name)) ||
      now - this.startedAt >= timing.enterMs
    return this.hasEntered
  }
}

/**
 * Graceful shutdown: the priest stops accepting petitions, waits at most `leaveMs` for decrees in flight, and hands
 * over the presidency.
 */
export class Departure {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly president: President
  private readonly office: Office
  private begun: { readonly at: number; readonly everyoneLeaves: boolean } | null = null

  constructor(context: LegislatorContext, log: DecreeLog, president: President, office: Office) {
    this.context = context
    this.log = log
    this.president = president
    this.office = office
  }

  /** @param everyoneLeaves the whole parliament is stopping, so no successor is named */
  begin(everyoneLeaves: boolean): void {
    this.begun ??= { at: this.context.now, everyoneLeaves }
    this.context.isLeaving = true
  }

  get hasBegun(): boolean {
    return this.begun !== null
  }

  /** Hands over once nothing is in flight or `leaveMs` has elapsed. Returns whether the priest has left. */
  advance(): boolean {
    if (this.begun === null) return false
    const isLate = this.context.now - this.begun.at >= this.context.timing.leaveMs
    const { ballot, inFlight } = this.president
    const isUnfinished = ballot !== null && (inFlight > 0 || this.log.heldTo < this.log.passedTo)
    if (isUnfinished && !isLate) return false
    this.office.handOver(this.begun.everyoneLeaves ? null : this.office.successor(), 'it leaves')
    return true
  }
}
