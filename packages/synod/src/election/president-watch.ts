import { type Ballot, compareBallots, sameBallot } from '../ballot.js'
import { patienceMs } from '../disk-pace.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { Beat } from '../messages.js'
import type { Name } from '../names.js'
import { Wait } from '../transit.js'

interface Heard {
  readonly ballot: Ballot
  /** For the next message of its author. */
  readonly wait: Wait
  /** Its author has probably restarted or given up, so it gets no extra time. */
  isSuspect?: boolean
}

/**
 * Knows which president this priest hears, by its heartbeats, and which ballot it gives time because it has promised it
 * (section 3.3.1).
 */
export class PresidentWatch {
  private readonly context: LegislatorContext
  /** The last beat of a president with a majority. */
  private beat: Heard | null = null
  /** When that beat came, also after its author is lost. */
  private beatAt = Number.NEGATIVE_INFINITY
  private promise: (Heard & { readonly proposes: boolean }) | null = null
  /** The last ballot that was promised in vain. */
  private lastInVain: Ballot | null = null
  /**
   * When a president was last heard, or this priest last had a reason to wait for one. An election is
   * due some time later.
   */
  waitingSince = Number.NEGATIVE_INFINITY

  constructor(context: LegislatorContext) {
    this.context = context
  }

  /**
   * A long message from the author of a ballot is no silence, and neither is its wait for a long LastVote from here.
   */
  tick(): void {
    const { now, timing, transitOf } = this.context
    for (const heard of [this.beat, this.promise]) {
      if (heard === null || heard.isSuspect === true) continue
      const { wait } = heard
      const [before, transit] = [wait.aliveAt, transitOf(heard.ballot.by.name)]
      wait.followIncoming(transit, timing)
      if (heard === this.promise && !sameBallot(heard.ballot, this.beat?.ballot ?? null))
        wait.followOutgoing(transit, now, timing)
      if (wait.aliveAt > before) this.waitingSince = Math.max(this.waitingSince, wait.aliveAt)
    }
  }

  /** A beat of a ballot that is not below this priest's promise. */
  heardBeat(message: Beat): void {
    if (!message.majority) {
      if (this.beat !== null && compareBallots(this.beat.ballot, message.ballot) <= 0) this.beat = null
      return
    }
    this.beat = { ballot: message.ballot, wait: new Wait(this.context.now) }
    this.beatAt = this.context.now
    this.waitingSince = this.context.now
    this.context.electionTime.presidentHeard(this.context.now)
  }

  /** This priest has promised the ballot, or voted in it: its author is given time to preside. */
  promised(ballot: Ballot, proposes: boolean): void {
    this.promise = { ballot, wait: new Wait(this.context.now), proposes }
    this.waitingSince = this.context.now
  }

  /**
   * Whether the author of the ballot promised last has not got as far as to propose decrees or to preside. Says so once
   * for each ballot.
   */
  findsPromiseInVain(): boolean {
    const { promise, beat, lastInVain } = this
    if (promise === null || promise.proposes || sameBallot(promise.ballot, beat?.ballot ?? null)) return false
    if (sameBallot(promise.ballot, lastInVain)) return false
    this.lastInVain = promise.ballot
    return true
  }

  /** This priest has given its own ballot up, and leaves others the time to stand. */
  ownBallotFailed(): void {
    this.lost(this.context.me.name, null)
    this.waitingSince = this.context.now
  }

  /**
   * The priest has resigned or its process is gone, so nobody need wait for it.
   * @param ballot the highest ballot that it has given up; null for all
   */
  lost(name: Name, ballot: Ballot | null): void {
    const isLost = (heard: Heard | null) =>
      heard !== null && heard.ballot.by.name === name && (ballot === null || compareBallots(heard.ballot, ballot) <= 0)
    if (isLost(this.beat)) {
      this.beat = null
      this.waitingSince = Number.NEGATIVE_INFINITY
    }
    if (isLost(this.promise)) {
      this.promise = null
      if (this.beat === null) this.waitingSince = Number.NEGATIVE_INFINITY
    }
  }

  /** The priest has probably restarted or given up, so a ballot of its own gets no extra time. */
  suspect(name: Name): void {
    for (const heard of [this.beat, this.promise]) if (heard?.ballot.by.name === name) heard.isSuspect = true
  }

  /** The ballot whose author is heard to preside; null when nobody is. A promise alone does not count. */
  presidingBallot(): Ballot | null {
    return this.isCurrent(this.beat) ? this.beat.ballot : null
  }

  /** When the president counts as silent, unless it is heard again. */
  get silentAt(): number {
    return this.isCurrent(this.beat) ? this.beat.wait.aliveAt + this.context.timing.electionMs : this.context.now
  }

  president(): Name | null {
    return this.presidingBallot()?.by.name ?? null
  }

  /** The president was lost a moment ago, and another priest is about to follow it. */
  get expectsSuccessor(): boolean {
    const { now, timing, nextBal, me } = this.context
    return this.president() === null && nextBal?.by.name !== me.name && now - this.beatAt < 2 * timing.electionMs
  }

  /** The ballot whose author is heard to preside, or is waited for because of a promise; null for none. */
  awaitedBallot(): Ballot | null {
    const { context, promise } = this
    // If this priest's promise took long to write, those of the others may too, and the author is waiting for them.
    const isPatient = promise?.proposes === false && promise.isSuspect !== true
    const paceMs = isPatient ? context.diskPace.longestMs : 0
    return this.presidingBallot() ?? (this.isCurrent(promise, paceMs) ? promise.ballot : null)
  }

  /** It was heard within an election time, and no higher ballot has been promised since. */
  private isCurrent(heard: Heard | null, paceMs = 0): heard is Heard {
    const { now, timing, nextBal } = this.context
    if (heard === null || compareBallots(heard.ballot, nextBal) < 0) return false
    return now - heard.wait.aliveAt < patienceMs(timing.electionMs, paceMs)
  }
}
