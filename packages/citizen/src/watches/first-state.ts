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
  #stopTimer = () => {}

  /** @param onNews called when a majority has answered, or has been silent for too long */
  constructor(options: FirstStateOptions, onNews: () => void) {
    this.#options = options
    this.#onNews = onNews
  }

  /** Whether the state of a voting priest has to do. */
  get isUnconfirmed(): boolean {
    return this.#majority === 'silent'
  }

  /** Whether a majority may still answer in time. */
  get isAwaited(): boolean {
    return this.#majority === 'unasked' || this.#majority === 'asked'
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

  /** @param isOfVoter the state was asked for as unconfirmed, which only a voting priest answers */
  judge(decree: number, isOfVoter: boolean): 'wait' | 'ask again' | 'confirmed' | 'unconfirmed' {
    if (typeof this.#majority === 'number') return decree >= this.#majority ? 'confirmed' : 'ask again'
    if (this.isUnconfirmed) return isOfVoter ? 'unconfirmed' : 'ask again'
    return 'wait'
  }

  stop(): void {
    this.#stopTimer()
    if (typeof this.#majority !== 'number') this.#asking.abort()
  }
}
