import { type Ballot, sameBallot } from '../ballot.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import type { Heartbeats } from '../election/heartbeats.js'
import type { Event, Tag, Vouch } from '../events.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { Roll } from '../membership/rolls-in-force.js'
import type { President } from './president.js'

/** Rounds overlap only where each of the last ROUNDS_JUDGED has taken at least this long, ms. */
const SLOW_ROUND_MS = 10
const ROUNDS_JUDGED = 4
/** The most rounds under way. */
const ROUNDS_MAX = 16

/** Inquiries that are being confirmed together. */
interface Round {
  readonly tags: Tag[]
  readonly ballot: Ballot
  /** The beat that a majority of the roll must answer. */
  readonly beat: number
  /** When that beat was sent, monotonic ms. */
  readonly sentAt: number
  readonly roll: Roll
  /** The number as of which the inquiries may be answered, or a later one. */
  readonly atLeast: number
}

/**
 * Confirms linearizable inquiries (section 3.3.4). A president may answer one from its law once a majority has
 * answered a beat that it sent after the inquiry came. By answering they say that they have promised no higher ballot,
 * so nobody else can have passed a decree before the inquiry. A follower's vouch says the same, for the one inquiry
 * that it came with. Time decides only when a round begins, never whether it is confirmed.
 *
 * Inquiries that come during a round share the next one, which begins before that ends if rounds take long. Some
 * inquiries can wait for the next regular beat, so that they cost no beat of their own.
 */
export class LinearizableInquiries {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly president: President
  private readonly heartbeats: Heartbeats
  private waiting: Tag[] = []
  /** One of those that wait cannot wait for a regular beat. */
  private isUrgent = false
  /** The last beat that was sent before the latest of them came. */
  private lastBeat = 0
  /** Those under way, the oldest first. */
  private rounds: Round[] = []
  /** How long the latest rounds took. */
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
   * The roll of the next decree: while a majority of it has promised no higher ballot, no higher ballot has passed one.
   * Null while this priest may confirm nothing, or its law has not got far enough to know that roll.
   */
  private confirmingRoll(): Roll | null {
    const { rolls } = this.context
    const { passedTo } = this.log
    return this.president.canConfirmInquiries && passedTo < rolls.knownTo ? rolls.of(passedTo + 1) : null
  }

  /** The follower and this priest are a majority, and neither had promised a higher ballot after the inquiry came. */
  private isEnough({ by, ballot }: Vouch, roll: Roll): boolean {
    if (!sameBallot(ballot, this.president.ballot) || !this.heartbeats.keepsBallot) return false
    return roll.isMajority(roll.seatOf(this.context.me) | roll.seatOf(by))
  }

  /**
   * Ends the rounds that are confirmed, and begins the next. Called after each step, since any event may have confirmed
   * a round, ended the ballot, or made the president fit to answer.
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
      // A majority that confirms this president's new ballot does not rule out another president between its ballots.
      if (!sameBallot(round.ballot, ballot)) again.push(round)
      else if (heartbeats.isAnsweredSince(round.beat, round.roll)) this.confirm(round)
      // Priests that have lost their seats answer no beats, so an earlier roll might never confirm the round.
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
   * Whether those that wait may have a round now. Where rounds are quick, more of them would only cost throughput. The
   * quickest of the latest ones tells the distance, since a busy machine also makes a round slow now and then.
   */
  private hasRoomForRound(): boolean {
    const { rounds, context } = this
    const last = rounds.at(-1)
    if (last === undefined) return true
    const roundMs = Math.min(...this.roundsMs)
    if (roundMs < SLOW_ROUND_MS || rounds.length >= ROUNDS_MAX) return false
    if (rounds.reduce((sum, { tags }) => sum + tags.length, this.waiting.length) > context.bounds.inquiries)
      return false
    // A burst must not take all rounds, or the inquiries after it would wait for a whole one.
    return rounds.length < ROUNDS_MAX / 2 || context.now - last.sentAt >= roundMs / (ROUNDS_MAX / 2)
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
