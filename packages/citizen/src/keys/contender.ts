import { attachedQuestion, EMPTY_QUESTION } from '@paxon/law'
import { decodeTurnAnswer, TURN_KEYS_MAX } from '@paxon/wire'
import { inTurn } from '../deadline.ts'
import type { CallOptions } from '../options.ts'
import { gotIn } from './get-and-delete.ts'
import type { Got } from './results.ts'
import type { BudgetParts, TimeBudget } from './time-budget.ts'

/** What a turn lasts beyond twice the time that the last attempt would have needed, for a busy process or network. */
const SPARE_MS = 100

export interface ContenderParts extends BudgetParts {
  readonly randomHex: (bytes: number) => string
}

/**
 * Decides when a call that has lost a conflict tries again. The first retry is immediate. After that, the call asks the
 * president for its turn at the keys that keep changing, in which other writes of them wait. If no turn is offered, or
 * the function is too slow for one, retries alternate between delayed and immediate.
 */
export class Contender {
  readonly #parts: ContenderParts
  /** The keys that were found changed, the latest last. */
  readonly #keys = new Set<string>()
  #retriesAtOnce = true
  /** The id of the turn that this call has asked for, and has neither used nor given back. */
  #turn: number | null = null
  /** When the current attempt began, and when the last one sent its write. */
  #readyAt: number
  #sentAt = Number.NEGATIVE_INFINITY
  /** How long the last attempt took until its write, and how long the quickest of the lost writes took, in ms. */
  #workMs = 0
  #writeMs = Number.POSITIVE_INFINITY

  constructor(parts: ContenderParts) {
    this.#parts = parts
    this.#readyAt = parts.clock.now()
  }

  /** The keys that a turn holds. */
  get keys(): string[] {
    return [...this.#keys].slice(-TURN_KEYS_MAX)
  }

  /** Starts to measure how long an attempt takes until its write. */
  beginAttempt(): void {
    this.#readyAt = this.#parts.clock.now()
  }

  /** Returns the options for the attempt's write, which ends its turn if it has one. */
  forWrite(limits: CallOptions): CallOptions {
    const id = this.#turn
    this.#turn = null
    this.#sentAt = this.#parts.clock.now()
    this.#workMs = this.#sentAt - this.#readyAt
    return id === null ? limits : inTurn(limits, { id, keys: [], ms: 0, waitedMs: 0 })
  }

  /**
   * Records a conflict, and waits until the next attempt should begin.
   * @param changed the keys that have changed since the attempt read them, as far as known
   * @returns in a turn, the present state of the first key of `changed`
   */
  async lost(changed: readonly string[], budget: TimeBudget): Promise<Got | 'at once' | 'paused'> {
    budget.collided(changed[0])
    const next = this.#retriesAtOnce ? 'at once' : ((await this.awaitTurn(changed, budget)) ?? 'paused')
    if (next === 'at once') this.#note(changed)
    if (next === 'paused') await budget.backOff()
    this.#retriesAtOnce = next === 'paused'
    this.beginAttempt()
    return next
  }

  /** Waits for a turn. @returns the present state of the first key of `changed`; null if there is no turn */
  async awaitTurn(changed: readonly string[], budget: TimeBudget): Promise<Got | null> {
    const { calls, clock, randomHex } = this.#parts
    const [key] = changed
    this.#note(changed)
    this.leave()
    this.beginAttempt()
    if (key === undefined || this.#workMs > calls.times().quickMs) return null
    const [id, askedAt] = [Number.parseInt(randomHex(6), 16), clock.now()]
    const wantedMs = SPARE_MS + 2 * (this.#workMs + this.#writeMs)
    this.#turn = id
    for (;;) {
      // The function may itself wait for a write that its turn holds back. It then still has time to finish.
      const ms = Math.ceil(Math.min(wantedMs, budget.leftMs / 2))
      const turn = { id, keys: this.keys, ms, waitedMs: Math.floor(clock.now() - askedAt) }
      const asking = calls.inquiry(
        () => attachedQuestion({ op: 'get', key }),
        inTurn(budget.rest(), turn),
        (answer) => {
          const body = decodeTurnAnswer(answer.body)
          return typeof body === 'string' ? body : gotIn({ ...answer, body })
        },
      )
      const answer = await budget.awaitRead(asking)
      this.beginAttempt()
      if (typeof answer !== 'string') return answer
      if (answer === 'waiting') continue
      this.#turn = null
      return null
    }
  }

  /** Gives back a turn that was not used for a write, so that others need not wait for its end. */
  leave(): void {
    const { calls } = this.#parts
    if (this.#turn === null) return
    const turn = { id: this.#turn, keys: [], ms: 0, waitedMs: 0 }
    const limits = inTurn({ deadlineMs: calls.times().firstTimeoutMs }, turn)
    this.#turn = null
    // If this fails, the turn ends by itself.
    calls.inquiry(() => EMPTY_QUESTION, limits, Boolean).catch(() => {})
  }

  #note(changed: readonly string[]): void {
    this.#writeMs = Math.min(this.#writeMs, this.#parts.clock.now() - this.#sentAt)
    for (const key of changed.toReversed()) {
      this.#keys.delete(key)
      this.#keys.add(key)
    }
  }
}
