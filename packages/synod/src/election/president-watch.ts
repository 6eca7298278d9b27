import { type Ballot, compareBallots, sameBallot } from '../ballot.ts'
import { patienceMs } from '../disk-pace.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import type { Beat } from '../messages.ts'
import type { Name } from '../names.ts'
import { Wait } from '../transit.ts'

interface Heard {
  readonly ballot: Ballot
  /** Liveness timer for the ballot's author. */
  readonly wait: Wait
  /** The author has probably restarted or given up, so its timeout is not extended. */
  isSuspect?: boolean
}

/**
 * A follower's failure detector (section 3.3.1). Tracks the president whose heartbeats it receives, and the candidate
 * whose ballot it has promised.
 */
export class PresidentWatch {
  private readonly context: LegislatorContext
  /** The last heartbeat from a president with a majority. */
  private beat: Heard | null = null
  /** When that heartbeat arrived. Kept after `beat` is cleared. */
  private beatAt = Number.NEGATIVE_INFINITY
  private promise: (Heard & { readonly proposes: boolean }) | null = null
  /** The last promised ballot that `findsPromiseInVain` reported as failed. */
  private lastInVain: Ballot | null = null
  /**
   * Start of the election timer: the last sign of life from a president or candidate, or the failure of this priest's
   * own ballot.
   */
  waitingSince = Number.NEGATIVE_INFINITY

  constructor(context: LegislatorContext) {
    this.context = context
  }

  /**
   * Extends the timers while a large message is arriving from a ballot's author, or our large LastVote is being sent to
   * it.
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

  /** Records a heartbeat whose ballot is not below this priest's promise. */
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

  /** Restarts the election timer after a promise or vote, giving the ballot's author time to become president. */
  promised(ballot: Ballot, proposes: boolean): void {
    this.promise = { ballot, wait: new Wait(this.context.now), proposes }
    this.waitingSince = this.context.now
  }

  /**
   * Whether the last promised ballot failed, because its author never proposed or presided. Returns true at most once
   * per ballot, so that the election timeout backs off only once.
   */
  findsPromiseInVain(): boolean {
    const { promise, beat, lastInVain } = this
    if (promise === null || promise.proposes || sameBallot(promise.ballot, beat?.ballot ?? null)) return false
    if (sameBallot(promise.ballot, lastInVain)) return false
    this.lastInVain = promise.ballot
    return true
  }

  /** Restarts the election timer after this priest abandons its ballot, giving others time to try theirs. */
  ownBallotFailed(): void {
    this.lost(this.context.me.name, null)
    this.waitingSince = this.context.now
  }

  /**
   * Stops waiting for a priest that has resigned or exited.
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

  /** Stops extending timeouts for a priest that has probably restarted or given up. */
  suspect(name: Name): void {
    for (const heard of [this.beat, this.promise]) if (heard?.ballot.by.name === name) heard.isSuspect = true
  }

  /** Returns the live president's ballot, or null. A promise alone does not count. */
  presidingBallot(): Ballot | null {
    return this.isCurrent(this.beat) ? this.beat.ballot : null
  }

  /** When the president times out unless it is heard again, monotonic ms. */
  get silentAt(): number {
    return this.isCurrent(this.beat) ? this.beat.wait.aliveAt + this.context.timing.electionMs : this.context.now
  }

  president(): Name | null {
    return this.presidingBallot()?.by.name ?? null
  }

  /** Whether the president was lost recently and another priest is expected to succeed it. */
  get expectsSuccessor(): boolean {
    const { now, timing, nextBal, me } = this.context
    return this.president() === null && nextBal?.by.name !== me.name && now - this.beatAt < 2 * timing.electionMs
  }

  /** Returns the live president's ballot, else a promised ballot that has not timed out, else null. */
  awaitedBallot(): Ballot | null {
    const { context, promise } = this
    // If our promise was slow to fsync, others may be too, so give the candidate longer to collect them.
    const isPatient = promise?.proposes === false && promise.isSuspect !== true
    const paceMs = isPatient ? context.diskPace.longestMs : 0
    return this.presidingBallot() ?? (this.isCurrent(promise, paceMs) ? promise.ballot : null)
  }

  /** Whether `heard` has not timed out and no higher ballot has been promised. */
  private isCurrent(heard: Heard | null, paceMs = 0): heard is Heard {
    const { now, timing, nextBal } = this.context
    if (heard === null || compareBallots(heard.ballot, nextBal) < 0) return false
    return now - heard.wait.aliveAt < patienceMs(timing.electionMs, paceMs)
  }
}
