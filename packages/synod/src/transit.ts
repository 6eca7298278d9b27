import type { Name } from './names.ts'
import type { Timing } from './timeouts-and-limits.ts'

/**
 * The transport's view of the data in transit between this priest and one peer. Times are monotonic ms. This is the
 * single source for whether a message is still in transit. Safety does not depend on it.
 */
export interface Transit {
  /**
   * The send time of the oldest decrees or forwarded data still in transit to the peer; null if there are none.
   * Everything sent earlier was delivered, or lost with its connection.
   */
  readonly oldestSentAt: number | null
  /** When the peer last acknowledged receiving a sizable amount of data. */
  readonly takenAt: number
  /** When a sizable amount of data last arrived from the peer. */
  readonly arrivedAt: number
  /** When the partially received frame from the peer began to arrive; null if there is none. */
  readonly frameBeganAt: number | null
}

export type TransitOf = (name: Name) => Transit

export const NOTHING_IN_TRANSIT: Transit = {
  oldestSentAt: null,
  takenAt: Number.NEGATIVE_INFINITY,
  arrivedAt: Number.NEGATIVE_INFINITY,
  frameBeganAt: null,
}

/** A transfer that takes less than this many ms is not considered to delay other messages. */
const HOLDING_MS = 100
/** An incoming frame counts as stalled after this many ms without data. */
const STOPPED_MS = 600
/** The maximum extension of a timeout, in ms, so that a peer that sends bytes but never answers still times out. */
const EXTENDED_MS_MAX = 60_000

/** Whether a message sent at `sentAt` may still be in transit, so that a retransmission would only queue behind it. */
export const isOnItsWay = ({ oldestSentAt }: Transit, sentAt: number): boolean =>
  oldestSentAt !== null && oldestSentAt <= sentAt

/** Whether data for the peer has been in transit for at least `HOLDING_MS`, so that the peer cannot vote soon. */
export const isLeaving = (transit: Transit, now: number): boolean => isOnItsWay(transit, now - HOLDING_MS)

/**
 * Whether a long frame is arriving from the peer. An answer may be in it or behind it, so this time does not count
 * towards timeouts.
 */
export const isArriving = ({ frameBeganAt, arrivedAt }: Transit, now: number): boolean =>
  frameBeganAt !== null && now - frameBeganAt >= HOLDING_MS && now - arrivedAt < STOPPED_MS

/**
 * A liveness timer for a peer's next message. It is extended during transfers that the message may be queued behind.
 */
export class Wait {
  /** The peer's last sign of life: the timer's start, or the latest progress of a transfer. */
  aliveAt: number
  private since: number

  constructor(since: number) {
    this.since = since
    this.aliveAt = since
  }

  restart(now: number): void {
    this.since = now
    this.aliveAt = now
  }

  /** Discounts a pause of this process that lasted `ms`, since messages that arrived meanwhile are still unread. */
  leaveOut(ms: number, now: number): void {
    this.aliveAt = Math.min(now, this.aliveAt + ms)
  }

  /**
   * Extends the timer while the peer acknowledges our data. Data sent long after the timer started does not count, or
   * retransmissions would extend it forever.
   */
  followOutgoing({ oldestSentAt, takenAt }: Transit, now: number, timing: Timing): void {
    if (oldestSentAt !== null && oldestSentAt <= Math.min(this.since + timing.electionMs, now - HOLDING_MS))
      this.extend(takenAt)
  }

  /**
   * Extends the timer while data arrives from the peer, since the awaited message may be behind that data. Not after a
   * whole election timeout of silence, when no transfer was delaying the message.
   */
  followIncoming({ arrivedAt }: Transit, timing: Timing): void {
    if (arrivedAt - this.aliveAt < timing.electionMs) this.extend(arrivedAt)
  }

  private extend(to: number): void {
    this.aliveAt = Math.max(this.aliveAt, Math.min(to, this.since + EXTENDED_MS_MAX))
  }
}
