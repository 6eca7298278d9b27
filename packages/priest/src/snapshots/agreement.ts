import type { SnapshotInfo } from '@paxon/ledger'
import type { Birth, Seat } from '@paxon/synod'
import { keepLatest, type Tally, tally } from '../law/tally.ts'

/**
 * Tracks the peers' snapshots. A snapshot is agreed, and usable, only once a majority of the roll has the same bytes.
 * This keeps a value that was corrupted in one priest's memory from spreading. The running checksums
 * (law/digest-comparison.ts) would miss it, since they cover only decrees and answers.
 */
export class SnapshotAgreement {
  private readonly me: Birth
  private readonly received = new Map<Birth, readonly SnapshotInfo[]>()

  constructor(me: Birth) {
    this.me = me
  }

  /** Records a peer's complete list of snapshots, replacing its previous list. */
  receive(from: Birth, snapshots: readonly SnapshotInfo[]): void {
    keepLatest(this.received, from, snapshots)
  }

  judge({ number, digest }: SnapshotInfo, roll: readonly Seat[]): Tally['kind'] {
    return tally(roll, digest, (birth) =>
      birth === this.me ? digest : this.received.get(birth)?.find((info) => info.number === number)?.digest,
    ).kind
  }

  /** Whether every other priest on the roll has reported this same snapshot. */
  isListedByAll({ number, digest }: SnapshotInfo, roll: readonly Seat[]): boolean {
    const isSame = (info: SnapshotInfo) => info.number === number && info.digest === digest
    return roll.every(({ birth }) => birth === this.me || this.received.get(birth)?.some(isSame) === true)
  }

  /** Whether a peer has a majority-agreed snapshot at or after this decree. */
  isGivenByOthers(decree: number): boolean {
    return [...this.received.values()].some((snapshots) => includes(snapshots, decree))
  }

  /** Whether a majority of the priests each have an agreed snapshot at or after this decree. */
  isGivenByMajority(decree: number, own: readonly SnapshotInfo[], roll: readonly Seat[]): boolean {
    const gives = (birth: Birth) => includes(birth === this.me ? own : (this.received.get(birth) ?? []), decree)
    return tally(roll, 'gives', (birth) => (gives(birth) ? 'gives' : undefined)).kind === 'agreed'
  }
}

const includes = (snapshots: readonly SnapshotInfo[], decree: number): boolean =>
  snapshots.some(({ number, agreed }) => agreed && number >= decree)
