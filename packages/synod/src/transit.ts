import type { Name } from './names.js'
import type { Timing } from './timeouts-and-limits.js'

/**
 * What the messenger knows of the bytes between this priest and one peer, in monotonic ms. It is the only answer to
 * "is my message still on its way?". Safety does not depend on it.
 */
export interface Transit {
  /**
   * When the oldest decrees or forwarded bytes were sent that are still on their way to the peer; null if there are
   * none. All that was sent earlier is delivered, or is lost with its connection.
   */
  readonly oldestSentAt: number | null
  /** When the peer last reported that many bytes have reached it. */
  readonly takenAt: number
  /** When many bytes had last come from the peer. */
  readonly arrivedAt: number
  /** When the frame began that is still coming from the peer; null if there is none. */
  readonly frameBeganAt: number | null
}

export type TransitOf = (name: Name) => Transit

export const NOTHING_IN_TRANSIT: Transit = {
  oldestSentAt: null,
  takenAt: Number.NEGATIVE_INFINITY,
  arrivedAt: Number.NEGATIVE_INFINITY,
  frameBeganAt: null,
}

/** Bytes that are quicker than this hold nothing up, ms. */
const HOLDING_MS = 100
/** A frame of which nothing has come for so long has stopped, ms. */
const STOPPED_MS = 600
/** No wait is extended by more than this, ms, so that a peer which only ever sends bytes is given up. */
const EXTENDED_MS_MAX = 60_000

/** A copy of what was sent at this time would only wait behind it. */
export const isOnItsWay = ({ oldestSentAt }: Transit, sentAt: number): boolean =>
  oldestSentAt !== null && oldestSentAt <= sentAt

/** Bytes to the peer have been on their way for long, so it cannot vote soon. */
export const isLeaving = (transit: Transit, now: number): boolean => isOnItsWay(transit, now - HOLDING_MS)

/** A long frame is coming from the peer. An answer may be in it or behind it, so this time is not spent waiting. */
export const isArriving = ({ frameBeganAt, arrivedAt }: Transit, now: number): boolean =>
  frameBeganAt !== null && now - frameBeganAt >= HOLDING_MS && now - arrivedAt < STOPPED_MS

/** The wait for a peer's next message. It is extended while bytes move that this message may have to wait for. */
export class Wait {
  /** The last sign of life: the beginning of the wait, or moving bytes. */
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

  /** This process stood still for so long, and has not read yet what came meanwhile. */
  leaveOut(ms: number, now: number): void {
    this.aliveAt = Math.min(now, this.aliveAt + ms)
  }

  /** Bytes that were sent long after the wait began do not count, or copies of a message would extend it for ever. */
  followOutgoing({ oldestSentAt, takenAt }: Transit, now: number, timing: Timing): void {
    if (oldestSentAt !== null && oldestSentAt <= Math.min(this.since + timing.electionMs, now - HOLDING_MS))
      this.extend(takenAt)
  }

  /** Bytes that come after a silence do not count, since they do not explain it. */
  followIncoming({ arrivedAt }: Transit, timing: Timing): void {
    if (arrivedAt - this.aliveAt < timing.electionMs) this.extend(arrivedAt)
  }

  private extend(to: number): void {
    this.aliveAt = Math.max(this.aliveAt, Math.min(to, this.since + EXTENDED_MS_MAX))
  }
}
