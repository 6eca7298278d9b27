import { UNACKED_ANSWERS_MAX } from '@paxon/law'
import type { ParliamentError } from '@paxon/wire'
import { Withdrawal } from '../errors.js'
import type { Call } from './call.js'

/** Lower bound on `window`, the number of writes allowed in flight. */
const PACED_WRITES_MIN = 8

/** The part of `LimitPace` that other modules and the HTTP API may use. */
export type AccountLimit = Readonly<Pick<LimitPace, 'refusal' | 'since' | 'withdrawal'>> & Pick<LimitPace, 'onRefused'>

/**
 * Paces a client's writes while its account's rate limit is refusing them. It works in rounds: the oldest write is
 * retried until it passes, then others follow until one is refused. Resending all waiting writes in each round would
 * cost the priests more in refusals than the writes would cost without a limit.
 */
export class LimitPace {
  /** The latest refusal while writes are waiting for the limit; otherwise null. */
  refusal: ParliamentError | null = null
  /** Called for each attempt that the limit refuses, including reads and session requests. */
  onRefused: ((refusal: ParliamentError) => void) | null = null
  /** The writes that the limit has refused, and that are not settled. */
  readonly refused = new Set<Call>()
  /**
   * Queue turns vacated by writes whose callers have gone. The newest writes get them, since the oldest ones' callers
   * are about to give up too. No write waits longer than it would have behind the abandoned ones.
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

  /** Returns the abort reason for a write that must not be retried after this refusal. */
  withdrawal(refusal: ParliamentError, hasCallerLeft = false): ParliamentError {
    return new Withdrawal(refusal, hasCallerLeft)
  }

  refuse(call: Call, refusal: ParliamentError): void {
    if (this.refusal === null) this.#passed = this.#passedBefore = 0
    this.refused.add(call)
    this.refusal = this.#latest = refusal
  }

  /** Counts a write that passed. @param beginsRound whether all other writes were waiting for this one */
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
    // Once UNACKED_ANSWERS_MAX writes have passed without a refusal, any that still wait are not waiting for the limit.
    if (this.refused.size > 0 || (othersWait && this.#passed < UNACKED_ANSWERS_MAX)) return
    this.refusal = null
    this.freeTurns = 0
    this.#endedAt = now
  }
}
