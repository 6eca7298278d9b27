import type { SnapshotInfo } from '@paxon/ledger'
import type { Birth, Seat } from '@paxon/synod'

/** The most peers whose snapshots are remembered: a whole roll, and some priests that were on an earlier one. */
const PEERS_MAX = 64

/** What the snapshots of a majority say about this priest's snapshot of the same decree. */
export type Judgement =
  | 'agreed'
  /** A majority has saved other bytes, so the law of this priest is wrong. */
  | 'differs'
  /** So many priests have saved different bytes that no majority can agree on any. */
  | 'no majority'
  /** Too few priests have told yet. */
  | 'open'

/**
 * Which snapshots the other priests have. The digests of decrees and answers (law/digest-comparison.ts) do not see the
 * state: a value that was changed in memory shows only in a snapshot. So a snapshot counts only once a majority of the
 * roll has the same bytes.
 */
export class SnapshotAgreement {
  private readonly me: Birth
  /** By birth; the peer that was silent for longest comes first. */
  private readonly received = new Map<Birth, readonly SnapshotInfo[]>()

  constructor(me: Birth) {
    this.me = me
  }

  /** A peer sends all its snapshots at once; they replace those that it sent before. */
  receive(from: Birth, snapshots: readonly SnapshotInfo[]): void {
    this.received.delete(from)
    this.received.set(from, snapshots)
    const [oldest] = this.received.keys()
    if (this.received.size > PEERS_MAX && oldest !== undefined) this.received.delete(oldest)
  }

  /** @param roll the one in force, even if it was another one at the number of the snapshot */
  judge({ number, digest }: SnapshotInfo, roll: readonly Seat[]): Judgement {
    const weights = new Map<string, number>()
    let all = 0
    let untold = 0
    for (const { birth, weight } of roll) {
      all += weight
      const theirs = birth === this.me ? digest : this.digestOf(birth, number)
      if (theirs === null) untold += weight
      else weights.set(theirs, (weights.get(theirs) ?? 0) + weight)
    }
    const isMajority = (weight: number) => 2 * weight > all
    if (isMajority(weights.get(digest) ?? 0)) return 'agreed'
    const most = Math.max(0, ...weights.values())
    if (isMajority(most)) return 'differs'
    return weights.size > 1 && !isMajority(most + untold) ? 'no majority' : 'open'
  }

  /** Whether a peer has an agreed snapshot that includes this decree. */
  isGivenByOthers(decree: number): boolean {
    return [...this.received.values()].flat().some(({ number, agreed }) => agreed && number >= decree)
  }

  private digestOf(birth: Birth, number: number): string | null {
    return this.received.get(birth)?.find((info) => info.number === number)?.digest ?? null
  }
}
