import { UNACKED_ANSWERS_MAX } from '@paxon/law'
import type { ParliamentError } from '@paxon/wire'
import type { Call } from './call.ts'

/** Lower bound on `window`, the number of writes allowed in flight. */
const PACED_WRITES_MIN = 8

/**
 * Slows a client's writes while its account's rate limit is refusing them. Without this, all waiting writes would be
 * retried at once, and flood the priests.
 *
 * It works in rounds. The oldest refused write is retried alone until it passes. Then the others follow until one is
 * refused, which starts the next round.
 */
export class LimitPace {
  /** The latest refusal while writes are waiting for the limit; otherwise null. */
  refusal: ParliamentError | null = null
  /** The unsettled writes that the limit has refused, or that were refused for overtaking one of those. */
  readonly refused = new Set<Call>()
  #latest: ParliamentError | null = null
  /** The clock time at which writes last stopped waiting for the limit. */
  #endedAt = Number.NEGATIVE_INFINITY
  #passed = 0
  #passedBefore = 0

  /** How many writes may be in flight. Doubles with each round trip in which all of them pass. */
  get window(): number {
    if (this.refusal === null) return Number.POSITIVE_INFINITY
    return Math.max(PACED_WRITES_MIN, 2 * this.#passedBefore) + this.#passed
  }

  /** Returns the latest refusal, if writes have waited for the limit since `time`. */
  since(time: number): ParliamentError | null {
    return this.refusal ?? (this.#endedAt > time ? this.#latest : null)
  }

  refuse(call: Call, refusal: ParliamentError): void {
    if (this.refusal === null) this.#passed = this.#passedBefore = 0
    this.refused.add(call)
    this.refusal = this.#latest = refusal
  }

  /**
   * Counts a write that passed.
   * @param beginsRound whether this was the oldest refused write, for which all others were waiting
   */
  pass(beginsRound: boolean): void {
    if (beginsRound) [this.#passedBefore, this.#passed] = [this.#passed, 0]
    this.#passed += 1
  }

  /**
   * Forgets a settled call, and stops slowing writes if none waits for the rate limit any more.
   * @param othersWait whether any write is still unsent
   */
  settle(call: Call, othersWait: boolean, now: number): void {
    this.refused.delete(call)
    // Keep slowing writes while any refused write is unsettled. Also keep slowing while unsent writes are queued, until
    // UNACKED_ANSWERS_MAX have passed in a row. After that many, the rate limit is clearly not what delays them.
    if (this.refused.size > 0 || (othersWait && this.#passed < UNACKED_ANSWERS_MAX)) return
    this.refusal = null
    this.#endedAt = now
  }
}
