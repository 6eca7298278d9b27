import { type Clock, SharedTimer } from '@paxon/messenger'

/** The longest time that petitions wait for the batch before them, ms. */
export const GATHER_MS = 4

/**
 * Lets petitions that reach a president while a batch is under way share the next batch, with one message to each peer
 * and one sync. If each of many citizens had a batch to itself, its petition would take as long as all of them
 * together. They wait until the batch before has passed and is in this priest's ledger, but only for a short time: if
 * the majority is far away or a disk is slow, they are proposed beside it.
 */
export class PetitionBatching {
  private readonly clock: Clock
  private readonly alarm: SharedTimer
  private proposedAt = Number.NEGATIVE_INFINITY

  /** @param wake schedules a turn, in which the petitions that waited are proposed */
  constructor(clock: Clock, wake: () => void) {
    this.clock = clock
    this.alarm = new SharedTimer(clock, wake)
  }

  /**
   * Whether petitions must wait; if not, they have to be proposed in this turn.
   * @param isBatchUnderWay a decree that was proposed here has not passed yet, or a sync has not ended
   */
  mustWait(isBatchUnderWay: boolean): boolean {
    const now = this.clock.now()
    const end = this.proposedAt + GATHER_MS
    if (isBatchUnderWay && now < end) {
      this.alarm.setBy(end)
      return true
    }
    this.proposedAt = now
    return false
  }

  stop(): void {
    this.alarm.stop()
  }
}
