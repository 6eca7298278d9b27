import { UNACKED_ANSWERS_MAX } from '@paxon/law'
import type { ParliamentError } from '@paxon/wire'
import { Withdrawal } from '../errors.js'
import type { Call } from './call.js'

/** Lower bound on `window`, the number of writes allowed in flight. */
const PACED_WRITES_MIN = 8

/** The part of `LimitPace` that other modules and the HTTP API may use. */
export type AccountLimit = Readonly<Pick<LimitPace, 'refusal' | 'since' | 'withdrawal'>> & Pick<LimitPace, 'onRefused'>

/**
 * Slows a client's writes while its account's rate limit is refusing them. It works in rounds. The oldest write is
 * retried alone until it passes. Then further writes follow, until one is refused and the next round begins.
 *
 * Simply retrying all waiting writes would flood the priests: refusing them would be more work than having no limit at
 * all.
 */
export class LimitPace {
  /** The latest refusal while writes are waiting for the limit; otherwise null. */
  refusal: ParliamentError | null = null
  /** Called for each attempt that the limit refuses, including reads and session requests. */
  onRefused: ((refusal: ParliamentError) => void) | null = null
  /** The writes that the limit has refused, and that are not settled. */
  readonly refused = new Set<Call>()
  /**
   * How many of the newest writes may jump the queue. Each write whose caller has gone leaves one such place. It goes
   * to the newest write, because the callers of old ones will probably give up soon too. The other writes lose nothing:
   * they would have waited for the abandoned one anyway.
   */
  freeTurns = 0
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

  /** Returns an abort reason that stops a write from being retried, but lets an attempt in flight get its answer. */
  withdrawal(refusal: ParliamentError, hasCallerLeft = false): ParliamentError {
    return new Withdrawal(refusal, hasCallerLeft)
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
   * Forgets a settled call, and stops pacing if nothing waits for the limit. @param othersWait whether any write is
   * still unsent
   */
  settle(call: Call, othersWait: boolean, now: number): void {
    this.refused.delete(call)
    // Keep pacing while refused writes remain, or while others queue behind them. But if UNACKED_ANSWERS_MAX writes
    // have passed since the last refusal, the limit is no longer what holds up the queue.
    if (this.refused.size > 0 || (othersWait && this.#passed < UNACKED_ANSWERS_MAX)) return
    this.refusal = null
    this.freeTurns = 0
    this.#endedAt = now
  }
}
