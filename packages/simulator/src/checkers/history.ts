import type { PriestStatus } from '@paxon/wire'
import type { Verdict } from '../outcome.ts'

/**
 * Checks that a priest that catches up does not needlessly skip change history (which watches replay). The priest
 * fetches a snapshot, and copies only the history after it. That snapshot must not skip changes that every priest still
 * has, unless the history after it already fills the priest's retention limit.
 */
export class HistoryChecker {
  /** The highest decree that a priest has found damaged in its ledger. Its status does not show that loss. */
  unreadableTo = 0
  private readonly verdict: Verdict
  private readonly keptBytes: number
  private readonly shortOfRoom: string | null
  private readonly priests: (() => PriestStatus | null)[] = []
  private lost = 0

  /** @param shortOfRoom a priest whose disk is so full that it keeps no history, and so need not copy any */
  constructor(verdict: Verdict, keptBytes: number | 'all' = 'all', shortOfRoom: string | null = null) {
    this.shortOfRoom = shortOfRoom
    this.verdict = verdict
    this.keptBytes = keptBytes === 'all' ? Number.POSITIVE_INFINITY : keptBytes
  }

  follow(status: () => PriestStatus | null): void {
    this.priests.push(status)
  }

  /**
   * Polls the priests, and returns the highest decree number that was ever missing from any priest's change history.
   * Call it also before a priest stops, since its status is then lost.
   */
  look(): number {
    for (const status of this.priests) this.lost = Math.max(this.lost, (status()?.historyFrom ?? 1) - 1)
    return this.lost
  }

  logged(who: string, { event, number, historyBytes, why }: Readonly<Record<string, unknown>>): void {
    if (event === 'unreadable')
      this.unreadableTo = Math.max(this.unreadableTo, Number(/^decree (\d+)/.exec(String(why))?.[1] ?? 0))
    if (event === 'in doubt' || event === 'snapshot received') this.look()
    if (event !== 'fetches snapshot' || typeof number !== 'number') return
    const lostTo = this.look()
    const keptBytes = who === this.shortOfRoom ? 0 : this.keptBytes
    if (typeof historyBytes === 'number' && historyBytes < keptBytes && number > lostTo)
      this.verdict.wrong(
        `${who} skips to the snapshot of decree ${number}, although each history has the changes after decree ${lostTo}`,
      )
    this.lost = Math.max(lostTo, number)
  }
}
