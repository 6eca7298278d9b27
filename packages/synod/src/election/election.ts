import type { Ballot } from '../ballot.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { Ask, AskAnswer } from '../messages.js'
import type { Identity, Name } from '../names.js'
import type { President } from '../president/president.js'
import type { Heartbeats } from './heartbeats.js'
import type { PresidentWatch } from './president-watch.js'

/** For this part of an election time, a priest that is marked as a last resort lets the others stand. */
const LAST_RESORT_ELECTIONS = 3 / 4

/** What another priest has answered to Ask. */
interface Answer {
  readonly who: Identity
  readonly hearsPresident: boolean
  /** It may vote; a learner may not. */
  readonly isLegislator: boolean
  readonly heldTo: number
  readonly isLastResort: boolean
  /** Monotonic ms. */
  readonly at: number
}

/**
 * Picks a president (sections 2.4 and 3.3.1). A priest that hears none for its election time asks the others, and
 * stands once a majority says that it hears none either. Priests that hold more decrees wait less, then those with
 * later names, so that one usually stands alone. To stand means to try a ballot. None of this is needed for safety.
 */
export class Election {
  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  private readonly presidentWatch: PresidentWatch
  private readonly president: President
  private readonly heartbeats: Heartbeats
  /** Priests whose addresses refuse connections: their processes are gone, so they need not be waited for. */
  private readonly gone = new Set<Name>()
  private readonly answers = new Map<Name, Answer>()
  /** How often this priest has asked; an answer names it. */
  private round = 0
  /** Set while this priest asks. `majoritySince`: since when a majority has heard no president. */
  private asking: { lastAskedAt: number; majoritySince: number | null } | null = null
  /**
   * The random part of this priest's waiting times, in [0, 1). A new one is drawn whenever a president has been heard.
   */
  private chance = 0.5
  private chanceDrawnFor: number | null = null

  constructor(
    context: LegislatorContext,
    log: DecreeLog,
    presidentWatch: PresidentWatch,
    president: President,
    heartbeats: Heartbeats,
  ) {
    this.context = context
    this.log = log
    this.presidentWatch = presidentWatch
    this.president = president
    this.heartbeats = heartbeats
  }

  /** @param lateMs time in which this priest has read nothing, not even the NextBallot of one that it waits for */
  tick(chance: number, lateMs: number): void {
    const { asking } = this
    if (asking !== null && asking.majoritySince !== null)
      asking.majoritySince = Math.min(this.context.now, asking.majoritySince + lateMs)
    if (this.presidentWatch.waitingSince === this.chanceDrawnFor) return
    this.chanceDrawnFor = this.presidentWatch.waitingSince
    this.chance = chance
  }

  /**
   * Asks the others when no president has been heard for this priest's election time, and stands when it is its turn.
   * @param isRemoved it never stands, and asks all the same. Its question tells how far it is, and those who have taken
   * over the seats may not know of them yet.
   */
  askOrStand(isRemoved: boolean): void {
    const { now, timing, rolls, me, canServeCitizens, isLastResort } = this.context
    const roll = rolls.current
    if (
      this.president.ballot !== null ||
      !(roll.has(me) || isRemoved) ||
      this.presidentWatch.awaitedBallot() !== null ||
      now - this.presidentWatch.waitingSince < timing.electionMs * (1 + this.chance / 4)
    ) {
      this.asking = null
      return
    }
    if (this.asking === null && this.presidentWatch.findsPromiseInVain()) this.context.electionTime.ballotFailed(now)
    this.asking ??= { lastAskedAt: Number.NEGATIVE_INFINITY, majoritySince: null }
    if (now - this.asking.lastAskedAt >= timing.beatMs) this.ask(this.asking)
    if (isRemoved) return
    let withoutPresident = roll.seatOf(me)
    let gone = withoutPresident
    for (const seat of roll.seats) {
      if (this.gone.has(seat.name)) gone |= roll.seatOf(seat)
      const answer = this.answers.get(seat.name)
      if (answer !== undefined && this.isWithoutPresident(answer)) withoutPresident |= roll.seatOf(answer.who)
    }
    if (!roll.isMajority(withoutPresident)) {
      this.asking.majoritySince = null
      return
    }
    this.asking.majoritySince ??= now
    const otherAnswersMs = roll.isAll(withoutPresident | gone) ? 0 : timing.beatMs * (1 + this.chance)
    // A priest that could not serve citizens first gives the others an election time to stand.
    const fitterPriestsMs = timing.electionMs * (!canServeCitizens ? 1 : isLastResort ? LAST_RESORT_ELECTIONS : 0)
    const waitMs = this.rank() * timing.rankMs + otherAnswersMs + fitterPriestsMs
    if (now - this.asking.majoritySince < waitMs) return
    this.asking = null
    this.president.tryNewBallot(null)
  }

  private ask(asking: { lastAskedAt: number }): void {
    asking.lastAskedAt = this.context.now
    this.round += 1
    this.context.sendToAll({ type: 'Ask', round: this.round, heldTo: this.log.heldTo })
  }

  /** The answer is recent, and is that of a legislator that hears no president. */
  private isWithoutPresident({ hearsPresident, isLegislator, at }: Answer): boolean {
    return !hearsPresident && isLegislator && this.context.now - at < this.context.timing.electionMs
  }

  /**
   * How many priests should stand before this one: those that hold more, then those later in the alphabet. Only priests
   * with the same mark are compared, since a last resort has a longer wait of its own.
   */
  private rank(): number {
    const { me, isLastResort } = this.context
    let before = 0
    for (const answer of this.answers.values()) {
      const { who, heldTo } = answer
      if (!this.isWithoutPresident(answer) || who.birth === me.birth || answer.isLastResort !== isLastResort) continue
      if (heldTo > this.log.heldTo || (heldTo === this.log.heldTo && who.name > me.name)) before += 1
    }
    return before
  }

  /**
   * Answers a priest that hears no president. This priest learns from the question how far the other one is: perhaps
   * only that one holds the decree that gives this one its seat. The question does not count as an answer to this
   * priest's own, since it does not show whether messages from here reach the other priest.
   */
  asked(from: Identity, message: Ask, role: 'legislator' | 'learner'): void {
    this.log.knownTo = Math.max(this.log.knownTo, message.heldTo)
    this.presidentWatch.suspect(from.name)
    this.context.send(from.name, {
      type: 'AskAnswer',
      round: message.round,
      role,
      hears: this.awaitedBallot(),
      promised: this.context.nextBal,
      heldTo: this.log.heldTo,
      ...(this.context.isLastResort ? { isLastResort: true } : {}),
    })
  }

  /**
   * This priest's own ballot while it is trying it, or presides with a majority; otherwise the one that it waits for.
   */
  private awaitedBallot(): Ballot | null {
    const { ballot, presides } = this.president
    const isAlive = ballot !== null && (!presides || this.heartbeats.hasMajority())
    return isAlive ? ballot : this.presidentWatch.awaitedBallot()
  }

  answered(from: Identity, message: AskAnswer): void {
    // With a round trip longer than a beat the answer comes after the next question has left. It counts
    // for an election time.
    const lateMs = (this.round - message.round) * this.context.timing.beatMs
    if (lateMs < 0 || lateMs >= this.context.timing.electionMs) return
    this.log.knownTo = Math.max(this.log.knownTo, message.heldTo)
    if (!this.context.rolls.knows(from.name)) return
    this.answers.set(from.name, {
      who: from,
      hearsPresident: message.hears !== null,
      isLegislator: message.role === 'legislator',
      heldTo: message.heldTo,
      isLastResort: message.isLastResort === true,
      at: this.context.now,
    })
  }

  peerMet(name: Name): void {
    this.gone.delete(name)
  }

  /** @param refused its address refuses connections, so its process is gone */
  peerLost(name: Name, refused: boolean): void {
    this.answers.delete(name)
    this.presidentWatch.suspect(name)
    if (!refused || !this.context.rolls.knows(name)) return
    this.gone.add(name)
    this.presidentWatch.lost(name, null)
  }
}
