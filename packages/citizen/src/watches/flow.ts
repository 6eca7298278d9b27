import type { Times } from '../scaled-timeouts.js'

/** So many changes in quick succession make a flow. */
const CHANGES_MIN = 2

/**
 * Notices that a steady flow of changes has stopped, as it does when the priest freezes. The regular check of the
 * watches is then made early. Mostly the writer has only paused, so that happens at most once in the time between two
 * regular checks.
 */
export class Flow {
  readonly #times: Times
  #decree = 0
  #changes = 0
  #lastAt = Number.NEGATIVE_INFINITY
  #restsUntil = Number.NEGATIVE_INFINITY

  constructor(times: Times) {
    this.#times = times
  }

  /** When a check is due unless another change arrives; infinity if there is no flow. */
  get dueAt(): number {
    if (this.#changes < CHANGES_MIN) return Number.POSITIVE_INFINITY
    return Math.max(this.#lastAt + this.#times.probeMs, this.#restsUntil)
  }

  /** A decree counts once, however many watches get it. */
  changed(decree: number, now: number): void {
    if (decree === this.#decree) return
    this.#changes = now - this.#lastAt < this.#times.probeMs ? this.#changes + 1 : 1
    this.#decree = decree
    this.#lastAt = now
  }

  /** A check that was made at this time has its answer. */
  checked(at: number): void {
    if (at < this.#lastAt + this.#times.probeMs) return
    if (this.#changes >= CHANGES_MIN) this.#restsUntil = at + this.#times.inTouchMs / 2
    this.#changes = 0
  }
}
