import type { KeyValueLaw } from '@paxon/law'
import { type Ballot, type LegislatorCore, sameBallot } from '@paxon/synod'
import type { LawKeeper } from '../law/law-keeper.js'
import type { ParliamentTime } from '../law/parliament-time.js'
import { numberOf, type OwnDecrees, type Proposer } from '../own-decrees.js'

export interface SweeperOptions {
  readonly core: Pick<LegislatorCore, 'refusesForDiskSpace'>
  readonly keeper: Pick<LawKeeper, 'verdict' | 'namedBallot' | 'isSwept'>
  readonly time: Pick<ParliamentTime, 'now'>
  readonly own: OwnDecrees
}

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
export class Sweeper implements Proposer {
  private readonly keys: Pick<KeyValueLaw, 'expiringCount' | 'overdueMs'>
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
    const { keeper, own } = this.options
    const { ballot } = own
    if (!sameBallot(ballot, this.ballot)) {
      this.ballot = ballot
      this.underWay = []
    }
    if (ballot === null) return false
    if (keeper.isSwept && sameBallot(keeper.namedBallot, ballot)) return true
    if (this.underWay.length === 0) this.propose(ballot)
    return false
  }

  /** Called at the end of each turn: proposes what is due. It does nothing while no key has a TTL. */
  advance(): void {
    const { keys } = this
    if (keys.expiringCount === 0 || !this.prepare() || this.ballot === null) return
    const now = this.options.time.now()
    const { length: underWay } = this.underWay
    // Writes wait behind each sweep. So a backlog gets the next one at once only if none is under way.
    const goesOn = underWay === 0 && keys.overdueMs() > 0
    const pauseMs = goesOn ? 0 : keys.overdueMs(now) > 0 ? SWEEP_DUE_MS : SWEEP_IDLE_MS
    if (underWay < SWEEPS_MAX && now - this.proposedAt >= pauseMs) this.propose(this.ballot)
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
