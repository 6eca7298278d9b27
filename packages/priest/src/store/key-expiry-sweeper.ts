import { HISTORY_LEVEL, type KeyValueLaw } from '@paxon/law'
import { type Ballot, type LegislatorCore, sameBallot } from '@paxon/synod'
import type { LawKeeper } from '../law/law-keeper.js'
import type { ParliamentTime } from '../law/parliament-time.js'
import { numberOf, type OwnDecrees, type Proposer } from '../own-decrees.js'

export interface SweeperOptions {
  readonly core: Pick<LegislatorCore, 'refusesForDiskSpace'>
  readonly keeper: Pick<LawKeeper, 'verdict' | 'namedBallot' | 'isSwept' | 'level'>
  readonly time: Pick<ParliamentTime, 'now' | 'catchUpWith'>
  readonly own: OwnDecrees
}

/** The least time between sweeps for keys that have just become due, ms. */
export const SWEEP_DUE_MS = 50
/**
 * The least and the most time between sweeps while no key is due, ms. Without them the clock of the keys would stand
 * still, and each new president would begin where the last write was.
 */
export const SWEEP_IDLE_MS = 1_000
const SWEEP_IDLE_MS_MAX = 60_000
/** Between the two, it is this share of the time until the next key is due. An election adds no more to that key. */
const IDLE_SHARE = 1 / 200
/** So many sweeps may be under way, so that deleting keeps up with writing. */
export const SWEEPS_MAX = 4

/** The president's part of keys that expire: it proposes the sweeps. docs/internals/PROTOCOL.md has the rules. */
export class Sweeper implements Proposer {
  private readonly keys: Pick<KeyValueLaw, 'expiringCount' | 'overdueMs' | 'dueInMs' | 'sweptAt'>
  private readonly options: SweeperOptions
  /** The ballot in which the sweeps of `underWay` were proposed. */
  private ballot: Ballot | null = null
  /** The numbers of the sweeps that were proposed and not carried out yet. */
  private underWay: number[] = []
  /** The parliament time of the last sweep. */
  private proposedAt = Number.NEGATIVE_INFINITY

  constructor(keys: Sweeper['keys'], options: SweeperOptions) {
    this.keys = keys
    this.options = options
  }

  /**
   * Whether this president may propose a write with a TTL; if not, it proposes its first sweep. Until the law has
   * carried that out, sweeps of an earlier president could pass after the write, and count time from before it against
   * its key.
   */
  prepare(): boolean {
    const { keeper, own, time } = this.options
    const { ballot } = own
    if (!sameBallot(ballot, this.ballot)) {
      this.ballot = ballot
      this.underWay = []
    }
    if (ballot === null) return false
    if (keeper.isSwept && sameBallot(keeper.namedBallot, ballot)) {
      time.catchUpWith(this.keys.sweptAt)
      return true
    }
    if (this.underWay.length === 0) this.propose(ballot)
    return false
  }

  /** A write with a TTL is about to be proposed. An election would add the time since the last sweep to its key. */
  sweepBeforeWrite(): void {
    const { keeper, time } = this.options
    if (keeper.level < HISTORY_LEVEL || this.ballot === null || this.underWay.length > 0) return
    if (time.now() - this.keys.sweptAt >= SWEEP_IDLE_MS) this.propose(this.ballot)
  }

  /** Called at the end of each turn: proposes what is due. It does nothing while no key has a TTL. */
  advance(): void {
    const { keys } = this
    if (keys.expiringCount === 0 || !this.prepare() || this.ballot === null) return
    const now = this.options.time.now()
    const { length: underWay } = this.underWay
    // Writes wait behind each sweep. So a backlog gets the next one at once only if none is under way.
    const goesOn = underWay === 0 && keys.overdueMs() > 0
    const pauseMs = goesOn ? 0 : this.pauseMs(keys.dueInMs(now))
    if (underWay < SWEEPS_MAX && now - this.proposedAt >= pauseMs) this.propose(this.ballot)
  }

  private pauseMs(dueInMs: number): number {
    if (dueInMs < 0) return SWEEP_DUE_MS
    if (this.options.keeper.level < HISTORY_LEVEL) return SWEEP_IDLE_MS
    return Math.min(Math.max(SWEEP_IDLE_MS, dueInMs * IDLE_SHARE), SWEEP_IDLE_MS_MAX)
  }

  private propose(ballot: Ballot): void {
    const { core, keeper, time, own } = this.options
    // On full disks the keys wait, since sweeps would use up the room that is kept for elections.
    if (!keeper.verdict.mayRead || !own.hasRoom || core.refusesForDiskSpace || own.goAboveNamed()) return
    this.proposedAt = time.now()
    own.propose(this, { kind: 'sweep', time: this.proposedAt, ballot: numberOf(ballot) })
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
}
