import type { Clock } from '@paxon/messenger'
import { UNCONFIRMED_AFTER_MS } from '../defaults-and-limits.ts'

export interface FirstStateOptions {
  readonly clock: Clock
  readonly deadlineMs: number
  /** Returns the latest decree number, by a linearizable read. */
  readonly latest: (signal: AbortSignal) => Promise<number>
}

/**
 * Checks that a watch's initial state is current, since its priest may lag or be refilling its disk. It compares the
 * state's decree with that of a linearizable read.
 *
 * The read is sent together with the watch request, not before it. Delaying the request would let the program's next
 * write overtake it. That write would then be in the initial state, instead of arriving as a change.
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
   * Whether the last watch request said `unconfirmed`, because no majority had answered. Only a voting priest serves
   * such a request, so the state then comes from a voter.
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
   * Records that the initial state is still valid at `decree`. Called when the state arrives, and when the priest later
   * reports that nothing has changed.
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
   * Decides whether the initial state may be delivered to the program. Starts the linearizable read first if necessary:
   * a watch that resumes from a cursor expects no state, and has not sent that read.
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
