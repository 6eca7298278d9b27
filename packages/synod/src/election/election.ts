import type { Ballot } from '../ballot.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { Ask, AskAnswer } from '../messages.ts'
import type { Identity, Name } from '../names.ts'
import type { President } from '../president/president.ts'
import type { Heartbeats } from './heartbeats.ts'
import type { PresidentWatch } from './president-watch.ts'

/**
 * Extra delay, in election timeouts, before a last-resort priest (one that should preside only if no other can) becomes
 * a candidate.
 */
const LAST_RESORT_ELECTIONS = 3 / 4

/** A peer's answer to Ask, the pre-vote request. */
interface Answer {
  readonly who: Identity
  readonly hearsPresident: boolean
  /** Whether the peer may vote; false for a learner. */
  readonly isLegislator: boolean
  readonly heldTo: number
  readonly isLastResort: boolean
  /** Arrival time, monotonic ms. */
  readonly at: number
}

/**
 * Elects a president (sections 2.4 and 3.3.1). A priest that hears none for its election timeout sends Ask, like Raft's
 * pre-vote. Once a majority hears none either, it stands: it tries a new ballot. Priests with more decrees wait less,
 * then those with later names, so there is usually one candidate. Safety depends on none of this.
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
  /** Sequence number of the last Ask; answers echo it. */
  private round = 0
  /** Set during a pre-vote. `majoritySince`: since when a majority has heard no president. */
  private asking: { lastAskedAt: number; majoritySince: number | null } | null = null
  /** Jitter for this priest's timeouts, in [0, 1). Regenerated whenever a president is heard. */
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

  /**
   * @param lateMs how long the process was paused. The pause does not count towards the delay before becoming a
   * candidate, since a rival's NextBallot may still be unread.
   */
  tick(chance: number, lateMs: number): void {
    const { asking } = this
    if (asking !== null && asking.majoritySince !== null)
      asking.majoritySince = Math.min(this.context.now, asking.majoritySince + lateMs)
    if (this.presidentWatch.waitingSince === this.chanceDrawnFor) return
    this.chanceDrawnFor = this.presidentWatch.waitingSince
    this.chance = chance
  }

  /**
   * Starts a pre-vote after an election timeout without a president. Once a majority hears none either, waits for
   * better-ranked candidates and then tries a ballot.
   * A priest that may not stand, or is not on the roll, sends pre-votes all the same. They and their answers reveal how
   * many decrees each priest has, and a newcomer may lack the one that puts it on the roll.
   */
  askOrStand(mayStand: boolean): void {
    const { now, timing, rolls, me, canServeCitizens, isLastResort } = this.context
    const roll = rolls.current
    if (
      this.president.ballot !== null ||
      this.presidentWatch.awaitedBallot() !== null ||
      now - this.presidentWatch.waitingSince < timing.electionMs * (1 + this.chance / 4)
    ) {
      this.asking = null
      return
    }
    if (this.asking === null && this.presidentWatch.findsPromiseInVain()) this.context.electionTime.ballotFailed(now)
    this.asking ??= { lastAskedAt: Number.NEGATIVE_INFINITY, majoritySince: null }
    if (now - this.asking.lastAskedAt >= timing.beatMs) this.ask(this.asking)
    if (!mayStand || !roll.has(me)) return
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
    // Wait longer if this priest is unhealthy or should preside only as a last resort, so that others become candidates
    // first.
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

  /** Whether the answer is recent and from a legislator that hears no president. */
  private isWithoutPresident({ hearsPresident, isLegislator, at }: Answer): boolean {
    return !hearsPresident && isLegislator && this.context.now - at < this.context.timing.electionMs
  }

  /**
   * Returns how many priests should become candidates before this one: those with more decrees or, on a tie, later
   * names. Priests with a different `isLastResort` are skipped, since a separate delay already orders the two groups.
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
   * Answers a pre-vote request. Notes how many decrees the sender has, since it may be the only holder of the decree
   * that puts this priest on the roll. The request is no support for our own pre-vote: our messages may not be reaching
   * the sender.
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
   * Returns this priest's own ballot if it is a candidate or presides with a majority; otherwise the ballot it is
   * waiting on.
   */
  private awaitedBallot(): Ballot | null {
    const { ballot, presides } = this.president
    const isAlive = ballot !== null && (!presides || this.heartbeats.hasMajority())
    return isAlive ? ballot : this.presidentWatch.awaitedBallot()
  }

  answered(from: Identity, message: AskAnswer): void {
    // If the round trip exceeds a heartbeat interval, the answer arrives after the next Ask was sent. Accept answers up
    // to an election timeout old.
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

  /** @param refused the peer refuses connections, so its process has exited */
  peerLost(name: Name, refused: boolean): void {
    this.answers.delete(name)
    this.presidentWatch.suspect(name)
    if (!refused || !this.context.rolls.knows(name)) return
    this.gone.add(name)
    this.presidentWatch.lost(name, null)
  }
}
