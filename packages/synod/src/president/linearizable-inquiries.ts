import { type Ballot, sameBallot } from '../ballot.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import type { Heartbeats } from '../election/heartbeats.ts'
import type { Event, Tag, Vouch } from '../events.ts'
import { invariant } from '../invariant.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { Roll } from '../membership/rolls-in-force.ts'
import { ROUNDS_MAX, SLOW_ROUND_MS } from '../timeouts-and-limits.ts'
import type { President } from './president.ts'

/** A round is a heartbeat exchange that confirms reads. Rounds overlap only if so many in a row were slow. */
const ROUNDS_JUDGED = 4

/** A batch of inquiries (reads) that one heartbeat confirms. */
interface Round {
  readonly tags: Tag[]
  readonly ballot: Ballot
  /** The heartbeat that a majority of `roll` must answer. */
  readonly beat: number
  /** When that heartbeat was sent, monotonic ms. */
  readonly sentAt: number
  readonly roll: Roll
  /** The read index: the inquiries may be answered once the law has applied this decree. */
  readonly atLeast: number
}

/**
 * Confirms linearizable inquiries (section 3.3.4), like Raft's ReadIndex. A president may answer one from its law once
 * a majority has answered a heartbeat sent after the inquiry arrived. Those answers show that the majority had promised
 * no higher ballot, so no other president can have passed a decree before the inquiry. A follower that forwards an
 * inquiry can attach the same assurance (a "vouch"), valid for that inquiry only. Clocks affect only when a round of
 * heartbeats starts, never whether it is confirmed.
 *
 * Inquiries that arrive during a round share the next one. If rounds are slow, they overlap. Inquiries marked `canWait`
 * use the next regular heartbeat instead of triggering their own.
 */
export class LinearizableInquiries {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly president: President
  private readonly heartbeats: Heartbeats
  private waiting: Tag[] = []
  /** Whether an inquiry in `waiting` cannot wait for the next regular heartbeat. */
  private isUrgent = false
  /** The last heartbeat sent before the newest inquiry in `waiting` arrived. */
  private lastBeat = 0
  /** The rounds in flight, oldest first. */
  private rounds: Round[] = []
  /** The durations of the most recent rounds. */
  private readonly roundsMs = new Array<number>(ROUNDS_JUDGED).fill(0)

  constructor(context: LegislatorContext, log: DecreeLog, president: President, heartbeats: Heartbeats) {
    this.context = context
    this.log = log
    this.president = president
    this.heartbeats = heartbeats
  }

  ask({ tags, canWait = false, vouched = [] }: Extract<Event, { type: 'Inquiry' }>): void {
    const { waiting } = this
    const before = waiting.length
    for (const tag of tags) this.wait(tag, canWait)
    const roll = vouched.length > 0 ? this.confirmingRoll() : null
    for (const { tag, vouch } of vouched) {
      if (roll !== null && this.isEnough(vouch, roll))
        this.context.effects.confirmed.push({ tag, atLeast: this.log.passedTo })
      else this.wait(tag, false)
    }
    if (waiting.length === before) return
    this.lastBeat = this.heartbeats.lastBeat
    this.advance()
  }

  private wait(tag: Tag, canWait: boolean): void {
    const { context, waiting } = this
    if (this.president.ballot !== null && waiting.length < context.bounds.inquiries) {
      waiting.push(tag)
      this.isUrgent ||= !canWait
    } else context.effects.failed.push({ tag, why: 'unproposed' })
  }

  /**
   * Returns the roll whose majority must confirm reads: the one that votes on the next decree. If that majority has
   * promised no higher ballot, no other president can have passed the next decree. Null if this priest may not confirm
   * reads yet, or does not know that roll yet.
   */
  private confirmingRoll(): Roll | null {
    const { rolls } = this.context
    const { passedTo } = this.log
    return this.president.canConfirmInquiries && passedTo < rolls.knownTo ? rolls.of(passedTo + 1) : null
  }

  /**
   * Whether a forwarded inquiry needs no heartbeat. The follower attests (`Vouch`) that it had promised no higher
   * ballot when the inquiry arrived. That suffices if this priest has not either, and the two form a majority.
   */
  private isEnough({ by, ballot }: Vouch, roll: Roll): boolean {
    if (!sameBallot(ballot, this.president.ballot) || !this.heartbeats.keepsBallot) return false
    return roll.isMajority(roll.seatOf(this.context.me) | roll.seatOf(by))
  }

  /**
   * Completes confirmed rounds and starts the next one. Called after every event, since any event may confirm a round,
   * end the ballot, or enable the president to answer reads.
   */
  advance(): void {
    const { context, log, president, heartbeats } = this
    const { inHand } = president
    if (inHand === null) return this.fail()
    const { ballot, clock } = inHand
    if (this.rounds.length > 0) this.endRounds(ballot)
    if (this.waiting.length === 0 || !this.hasRoomForRound()) return
    const roll = this.confirmingRoll()
    if (roll === null || (!this.isUrgent && heartbeats.lastBeat === this.lastBeat)) return
    if (this.isUrgent && this.rounds.length > 0) heartbeats.sendExtraBeat()
    else if (this.isUrgent) heartbeats.sendBeat()
    const beat = heartbeats.lastBeat
    const sentAt = this.isUrgent ? context.now : clock.lastBeatAt
    this.rounds.push({ tags: this.waiting, ballot, beat, sentAt, atLeast: log.passedTo, roll })
    this.waiting = []
    this.isUrgent = false
    if (heartbeats.isAnsweredSince(beat, roll)) this.advance()
  }

  private endRounds(ballot: Ballot): void {
    const { context, log, heartbeats } = this
    const again: Round[] = []
    const open: Round[] = []
    for (const round of this.rounds) {
      // Restart the round if the ballot changed: another president may have been in office between this priest's two
      // ballots.
      if (!sameBallot(round.ballot, ballot)) again.push(round)
      else if (heartbeats.isAnsweredSince(round.beat, round.roll)) this.confirm(round)
      // Restart the round if the roll changed: removed priests do not answer heartbeats, so the old roll might never
      // confirm it.
      else if (context.rolls.nextFrom(round.atLeast + 1) <= log.passedTo + 1) again.push(round)
      else open.push(round)
    }
    this.rounds = open
    if (again.length === 0) return
    this.waiting = [...again.flatMap(({ tags }) => tags), ...this.waiting]
    this.isUrgent = true
  }

  private confirm({ tags, atLeast, sentAt }: Round): void {
    for (const tag of tags) this.context.effects.confirmed.push({ tag, atLeast })
    this.roundsMs.shift()
    this.roundsMs.push(this.context.now - sentAt)
  }

  /**
   * Whether another heartbeat round may start to confirm the waiting inquiries. Rounds overlap only on a slow network;
   * on a fast one that would just cost throughput. Latency is judged by the fastest recent round, since a busy machine
   * also causes an occasional slow one.
   */
  private hasRoomForRound(): boolean {
    const { rounds, context } = this
    const last = rounds.at(-1)
    if (last === undefined) return true
    const roundMs = Math.min(...this.roundsMs)
    if (roundMs < SLOW_ROUND_MS || rounds.length >= ROUNDS_MAX) return false
    if (rounds.reduce((sum, { tags }) => sum + tags.length, this.waiting.length) > context.bounds.inquiries)
      return false
    // Once half of `ROUNDS_MAX` are in flight, space out further rounds. If a burst used them all, later inquiries
    // would wait a full round trip to start.
    return rounds.length < ROUNDS_MAX / 2 || context.now - last.sentAt >= roundMs / (ROUNDS_MAX / 2)
  }

  checkInvariants(): void {
    const { ballot } = this.president
    invariant(ballot !== null || this.waiting.length === 0, 'inquiries wait only while there is a ballot')
    for (const round of this.rounds) {
      invariant(sameBallot(round.ballot, ballot), 'a round belongs to the ballot in hand')
      invariant(round.beat <= this.heartbeats.lastBeat, 'a round waits for a heartbeat that was sent')
      invariant(round.atLeast <= this.log.passedTo, 'a read waits only for decrees that have passed')
    }
  }

  private fail(): void {
    if (this.rounds.length + this.waiting.length === 0) return
    for (const tag of [...this.rounds.flatMap(({ tags }) => tags), ...this.waiting])
      this.context.effects.failed.push({ tag, why: 'unproposed' })
    this.rounds = []
    this.waiting = []
    this.isUrgent = false
  }
}
