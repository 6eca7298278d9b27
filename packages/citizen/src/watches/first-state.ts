import type { Clock } from '@paxon/messenger'
import { UNCONFIRMED_AFTER_MS } from '../defaults-and-limits.js'

export interface FirstStateOptions {
  readonly clock: Clock
  readonly deadlineMs: number
  /** Returns the latest decree number, by a linearizable read. */
  readonly latest: (signal: AbortSignal) => Promise<number>
}

/**
 * Checks that a watch's initial state is current, since its priest may lag or be refilling its disk. The state's decree
 * is compared with that of a linearizable read.
 *
 * That read runs alongside the watch request. If it ran first, the program's next write would often be part of the
 * initial state, instead of appearing as a change.
 */
export class FirstState {
  readonly #options: FirstStateOptions
  readonly #onNews: () => void
  readonly #asking = new AbortController()
  /** The status of the linearizable read, or the decree number that it returned. */
  #majority: 'unasked' | 'asked' | 'silent' | number = 'unasked'
  /** The last decree at which the initial state is known to be current. */
  #decree = 0
  /**
   * Whether the last request accepted a state that no majority has confirmed. Only a voting priest serves such a
   * request.
   */
  #isOfVoter = false
  #stopTimer = () => {}

  /** @param onNews called when the linearizable read is answered or times out */
  constructor(options: FirstStateOptions, onNews: () => void) {
    this.#options = options
    this.#onNews = onNews
  }

  /** Called when the watch request is sent. @returns the extra request fields for confirming the state */
  requested(after: number | null): { readonly unconfirmed?: true; readonly checks?: true } {
    this.#isOfVoter = this.#majority === 'silent'
    if (this.#isOfVoter) return { unconfirmed: true }
    return after === null && typeof this.#majority !== 'number' ? { checks: true } : {}
  }

  /**
   * Records that the state is current as of `decree`: it has just arrived, or the priest has shown that it is
   * unchanged.
   */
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
    // Errors can be ignored: any permanent refusal of this read also fails the watch.
    latest(this.#asking.signal).then(learn, () => {})
  }

  /**
   * Decides whether the initial state may be delivered. Starts the linearizable read if that has not happened yet, as
   * when the watch expected to resume from a cursor.
   */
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
