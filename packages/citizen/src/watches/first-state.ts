import type { Clock } from '@paxon/messenger'
import { UNCONFIRMED_AFTER_MS } from '../defaults-and-limits.js'

export interface FirstStateOptions {
  readonly clock: Clock
  readonly deadlineMs: number
  /** Asks a majority for the last decree. */
  readonly latest: (signal: AbortSignal) => Promise<number>
}

/**
 * Judges the first state of a watch, which may come from a priest that lags or refills its disk. A majority is asked
 * beside the watch and not before it, so that a write which the program makes next is usually seen as a change.
 */
export class FirstState {
  readonly #options: FirstStateOptions
  readonly #onNews: () => void
  readonly #asking = new AbortController()
  /** The last decree, once a majority has named it. */
  #majority: 'unasked' | 'asked' | 'silent' | number = 'unasked'
  /** The last decree as of which the state is known to be right. */
  #decree = 0
  /** The last request was for an unconfirmed state, which only a voting priest gives. */
  #isOfVoter = false
  #stopTimer = () => {}

  /** @param onNews called when a majority has answered, or has been silent for too long */
  constructor(options: FirstStateOptions, onNews: () => void) {
    this.#options = options
    this.#onNews = onNews
  }

  /** The watch is being requested. @returns the fields that the request needs for this */
  requested(after: number | null): { readonly unconfirmed?: true; readonly checks?: true } {
    this.#isOfVoter = this.#majority === 'silent'
    if (this.#isOfVoter) return { unconfirmed: true }
    return after === null && typeof this.#majority !== 'number' ? { checks: true } : {}
  }

  /** The state has arrived, or the priest has shown that nothing in it has changed up to this decree. */
  noteRightAsOf(decree: number): void {
    this.#decree = decree
  }

  ask(): void {
    if (this.#majority !== 'unasked') return
    const { clock, deadlineMs, latest } = this.#options
    this.#majority = 'asked'
    const learn = (majority: 'silent' | number) => {
      this.#stopTimer()
      this.#majority = majority
      this.#onNews()
    }
    this.#stopTimer = clock.after(Math.min(deadlineMs / 2, UNCONFIRMED_AFTER_MS), () => learn('silent'))
    // Whatever refuses this read for good also refuses the watch.
    latest(this.#asking.signal).then(learn, () => {})
  }

  /** Asks the majority, if a state has come that was not expected. */
  judge(): 'wait' | 'ask again' | 'confirmed' | 'unconfirmed' {
    this.ask()
    if (typeof this.#majority === 'number') return this.#decree >= this.#majority ? 'confirmed' : 'ask again'
    if (this.#majority === 'silent') return this.#isOfVoter ? 'unconfirmed' : 'ask again'
    return 'wait'
  }

  stop(): void {
    this.#stopTimer()
    if (typeof this.#majority !== 'number') this.#asking.abort()
  }
}
