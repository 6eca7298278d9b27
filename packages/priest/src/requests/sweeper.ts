import { encodeEnvelope, type KeyValueLaw } from '@paxon/law'
import { type Ballot, compareBallots, type Decree, type LegislatorCore, sameBallot, type Tag } from '@paxon/synod'
import type { LawKeeper } from '../law/law-keeper.js'
import type { ParliamentTime } from '../law/parliament-time.js'

export interface SweeperOptions {
  readonly core: Pick<LegislatorCore, 'presides' | 'presidingBallot' | 'petitionRoom' | 'refusesForDiskSpace'>
  readonly law: Pick<LawKeeper, 'state' | 'namedBallot' | 'isSwept'>
  /** Null where the law has none that expire. */
  readonly keys: Pick<KeyValueLaw, 'expiringCount' | 'overdueMs'> | null
  readonly time: Pick<ParliamentTime, 'now'>
  /** Gives the core a sweep. {@link Sweeper.proposed} is called meanwhile. */
  readonly propose: (decree: Decree) => void
  /** Lets the core try a ballot above this one. */
  readonly goAbove: (ballot: Ballot) => void
}

/** Marks the decrees of {@link Sweeper}. Those of requests have tags from 1 on. */
export const SWEEP_TAG: Tag = -2

/** The least time between sweeps for keys that have just become due, ms. */
export const SWEEP_DUE_MS = 50
/**
 * The time between sweeps while no key is due, ms. Without them the clock of the keys would stand still, and each new
 * president would begin where the last write was.
 */
export const SWEEP_IDLE_MS = 1_000
/** So many sweeps may be under way, so that deleting keeps up with writing. */
export const SWEEPS_MAX = 4

/** The president's part of keys that expire: it proposes the sweeps. docs/internals/PROTOCOL.md has the rules. */
export class Sweeper {
  private readonly options: SweeperOptions
  /** All that follows is of this ballot. */
  private ballot: Ballot | null = null
  /** The numbers of the sweeps that were proposed and not carried out yet. */
  private underWay: number[] = []
  /** The parliament time of the last sweep. */
  private proposedAt = Number.NEGATIVE_INFINITY

  constructor(options: SweeperOptions) {
    this.options = options
  }

  /**
   * Whether this president may propose a write with a TTL; if not, it proposes its first sweep. Until the law has
   * carried that out, sweeps of an earlier president could pass after the write, and count time from before it against
   * its key.
   */
  prepare(): boolean {
    const { law } = this.options
    const ballot = this.followBallot()
    if (ballot === null) return false
    if (law.isSwept && sameBallot(law.namedBallot, ballot)) return true
    if (this.underWay.length === 0) this.propose(ballot)
    return false
  }

  /** Called at the end of each turn: proposes what is due. It does nothing while no key has a TTL. */
  advance(): void {
    const { keys, time } = this.options
    if (keys === null || keys.expiringCount === 0 || !this.prepare() || this.ballot === null) return
    const now = time.now()
    const { length: underWay } = this.underWay
    // Writes wait behind each sweep that is under way. So more than one is only proposed where they are slow to pass.
    const goesOn = underWay === 0 && keys.overdueMs() > 0
    const pauseMs = goesOn ? 0 : keys.overdueMs(now) > 0 ? SWEEP_DUE_MS : SWEEP_IDLE_MS
    if (underWay < SWEEPS_MAX && now - this.proposedAt >= pauseMs) this.propose(this.ballot)
  }

  private propose(ballot: Ballot): void {
    const { core, law, time, propose, goAbove } = this.options
    // On full disks the keys wait, since sweeps would use up the room that is kept for elections.
    if (law.state !== 'good' || core.petitionRoom === 0 || core.refusesForDiskSpace) return
    // An earlier roll may have had a higher ballot, and then the law ignores this one.
    if (law.namedBallot !== null && compareBallots(law.namedBallot, ballot) > 0) return goAbove(law.namedBallot)
    const { round, by } = ballot
    this.proposedAt = time.now()
    propose(encodeEnvelope({ kind: 'sweep', time: this.proposedAt, ballot: [round, by.name, by.incarnation] }))
  }

  /** A sweep has this number. */
  proposed(number: number): void {
    this.underWay.push(number)
  }

  /** The law has carried out this decree. @returns whether writes or more sweeps may have waited for it */
  applied(number: number): boolean {
    if (number < (this.underWay[0] ?? Number.POSITIVE_INFINITY)) return false
    this.underWay = this.underWay.filter((each) => each > number)
    return true
  }

  /** @returns the ballot with which this priest presides */
  private followBallot(): Ballot | null {
    const { core } = this.options
    const ballot = core.presides ? core.presidingBallot : null
    if (!sameBallot(ballot, this.ballot)) {
      this.ballot = ballot
      this.underWay = []
    }
    return ballot
  }
}
