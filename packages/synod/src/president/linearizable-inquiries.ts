import { type Ballot, sameBallot } from '../ballot.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import type { Heartbeats } from '../election/heartbeats.js'
import type { Tag } from '../events.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { Roll } from '../membership/rolls-in-force.js'
import type { President } from './president.js'

/** Inquiries that are being confirmed together. */
interface Round {
  readonly tags: Tag[]
  readonly ballot: Ballot
  /** The beat that a majority of the roll must answer. */
  readonly beat: number
  readonly roll: Roll
  /** The number as of which the inquiries may be answered, or a later one. */
  readonly atLeast: number
}

/**
 * Confirms linearizable inquiries (section 3.3.4). A president may answer one from its law once a majority has
 * answered a beat that it sent after the inquiry came. By answering they say that they have promised no higher ballot,
 * so nobody else can have passed a decree before the inquiry. No clock is involved. Inquiries that come during a round
 * share the next one. Some inquiries can wait for the next regular beat, so that they cost no beat of their own.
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
  private round: Round | null = null

  constructor(context: LegislatorContext, log: DecreeLog, president: President, heartbeats: Heartbeats) {
    this.context = context
    this.log = log
    this.president = president
    this.heartbeats = heartbeats
  }

  ask(tags: readonly Tag[], canWait: boolean): void {
    const { context, waiting } = this
    const before = waiting.length
    for (const tag of tags) {
      if (this.president.ballot !== null && waiting.length < context.bounds.inquiries) waiting.push(tag)
      else context.effects.failed.push({ tag, why: 'unproposed' })
    }
    if (waiting.length === before) return
    this.isUrgent ||= !canWait
    this.lastBeat = this.heartbeats.lastBeat
    this.advance()
  }

  /**
   * Ends the round if it is confirmed, and begins the next. Called after each step, since any event may have confirmed
   * the round, ended the ballot, or made the president fit to answer.
   */
  advance(): void {
    const { context, log, president, heartbeats } = this
    const { ballot } = president
    if (ballot === null) return this.fail()
    // A majority that confirms this president's new ballot does not rule out another president between its two ballots.
    if (this.round !== null && !sameBallot(this.round.ballot, ballot)) this.beginAgain(this.round)
    if (this.round !== null && heartbeats.isAnsweredSince(this.round.beat, this.round.roll)) {
      for (const tag of this.round.tags) context.effects.confirmed.push({ tag, atLeast: this.round.atLeast })
      this.round = null
    }
    // Priests that have lost their seats answer no beats, so an earlier roll might never confirm the round.
    if (this.round !== null && context.rolls.nextFrom(this.round.atLeast + 1) <= log.passedTo + 1)
      this.beginAgain(this.round)
    if (this.round !== null || this.waiting.length === 0 || !president.canConfirmInquiries) return
    // The roll that must answer is not known until the law has got further.
    if (log.passedTo >= context.rolls.knownTo) return
    if (this.isUrgent) heartbeats.sendBeat()
    else if (heartbeats.lastBeat === this.lastBeat) return
    const tags = this.waiting
    this.waiting = []
    this.isUrgent = false
    const atLeast = log.passedTo
    // The roll of the next decree: while a majority of it has promised no higher ballot, no higher
    // ballot has passed one.
    const roll = context.rolls.of(atLeast + 1)
    this.round = { tags, ballot, beat: heartbeats.lastBeat, atLeast, roll }
    if (heartbeats.isAnsweredSince(this.round.beat, roll)) this.advance()
  }

  private beginAgain({ tags }: Round): void {
    this.waiting.unshift(...tags)
    this.isUrgent = true
    this.round = null
  }

  private fail(): void {
    for (const tag of [...(this.round?.tags ?? []), ...this.waiting])
      this.context.effects.failed.push({ tag, why: 'unproposed' })
    this.round = null
    this.waiting = []
    this.isUrgent = false
  }
}
