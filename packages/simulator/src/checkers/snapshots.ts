import { createHash } from 'node:crypto'
import { type Law, LawExecutor } from '@paxon/law'
import type { SnapshotInfo } from '@paxon/ledger'
import type { Decree, Founding } from '@paxon/synod'
import type { Verdict } from '../outcome.ts'

interface AgreedSnapshot {
  readonly digest: string
  readonly where: string
}

/**
 * Checks that each snapshot agreed by a majority is the same on every priest, and equals the state from replaying all
 * decrees up to it. Snapshots replace truncated decrees, so they must be exact.
 */
export class SnapshotChecker {
  private readonly verdict: Verdict
  /** The agreed snapshots, by the last decree number they include. */
  private readonly agreed = new Map<number, AgreedSnapshot>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  /** The number of different snapshots that a majority agreed on. */
  get count(): number {
    return this.agreed.size
  }

  /** Records the snapshots found in a ledger. */
  found(snapshots: readonly SnapshotInfo[], where: string): void {
    for (const { number, digest, agreed } of snapshots) {
      if (!agreed) continue
      const before = this.agreed.get(number)
      if (before === undefined) this.agreed.set(number, { digest, where })
      else if (before.digest !== digest)
        this.verdict.wrong(`${before.where} and ${where} have different snapshots as of decree ${number}`)
    }
  }

  /**
   * @param decrees all passed decrees, from number 1 on
   * @param law a fresh instance of the priests' law
   */
  check({ roll, alpha, format }: Founding, decrees: readonly Decree[], law: Law): void {
    const executor = new LawExecutor(law, { seats: roll, alpha, level: format })
    for (const [index, decree] of decrees.entries()) {
      executor.apply(index + 1, decree)
      const snapshot = this.agreed.get(index + 1)
      if (snapshot === undefined) continue
      const digest = createHash('sha256').update(executor.snapshot()).digest('hex').slice(0, snapshot.digest.length)
      if (digest !== snapshot.digest)
        return this.verdict.wrong(
          `the snapshot of ${snapshot.where} as of decree ${index + 1} is not the state that follows from the decrees`,
        )
    }
  }
}
