import { UNACKED_ANSWERS_MAX } from '@paxon/law'
import type { ParliamentError } from '@paxon/wire'
import { Withdrawal } from '../errors.js'
import type { Call } from './call.js'

/** So many writes may always be at a priest, whatever the limit has let pass. */
const PACED_WRITES_MIN = 8

/** What other parts, and the door for HTTP, may use of it. */
export type AccountLimit = Readonly<Pick<LimitPace, 'refusal' | 'since' | 'withdrawal'>> & Pick<LimitPace, 'onRefused'>

/**
 * What a client knows of the limit of its account. The limit lets writes pass in rounds: the oldest one is repeated
 * until it passes, and others follow until one is refused. If all that wait followed each time, their refusals would
 * cost the priests more than the writes do without a limit.
 */
export class LimitPace {
  /** The latest refusal, for as long as writes wait because of it. */
  refusal: ParliamentError | null = null
  /** Hears of each try that the limit refuses, also of a read or of the opening of a session. */
  onRefused: ((refusal: ParliamentError) => void) | null = null
  /** The writes that the limit has refused, and that are not settled. */
  readonly refused = new Set<Call>()
  /**
   * The turns of writes whose callers have left. They go to the newest writes, since the callers of the oldest are
   * about to leave too. No write waits longer for that than it would have behind those that are gone.
   */
  freeTurns = 0
  #latest: ParliamentError | null = null
  /** When writes stopped waiting for the limit, ms of the clock. */
  #endedAt = Number.NEGATIVE_INFINITY
  #passed = 0
  #passedBefore = 0

  /** How many writes may be at a priest. It doubles with each round trip in which all of them pass. */
  get window(): number {
    if (this.refusal === null) return Number.POSITIVE_INFINITY
    return Math.max(PACED_WRITES_MIN, 2 * this.#passedBefore) + this.#passed
  }

  /** The latest refusal, if writes have waited for the limit at this time or later. */
  since(time: number): ParliamentError | null {
    return this.refusal ?? (this.#endedAt > time ? this.#latest : null)
  }

  /** The reason with which to abort a write that is not to be sent again after this refusal. */
  withdrawal(refusal: ParliamentError, hasCallerLeft = false): ParliamentError {
    return new Withdrawal(refusal, hasCallerLeft)
  }

  refuse(call: Call, refusal: ParliamentError): void {
    if (this.refusal === null) this.#passed = this.#passedBefore = 0
    this.refused.add(call)
    this.refusal = this.#latest = refusal
  }

  /** @param beginsRound all others have waited for this write */
  pass(beginsRound: boolean): void {
    if (beginsRound) [this.#passedBefore, this.#passed] = [this.#passed, 0]
    this.#passed += 1
  }

  /** @param othersWait whether any write is still to be sent */
  settle(call: Call, othersWait: boolean, now: number): void {
    this.refused.delete(call)
    // After a whole session of writes without a refusal, those that wait do so for another reason.
    if (this.refused.size > 0 || (othersWait && this.#passed < UNACKED_ANSWERS_MAX)) return
    this.refusal = null
    this.freeTurns = 0
    this.#endedAt = now
  }
}
