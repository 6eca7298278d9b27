import type { Times } from '../scaled-timeouts.ts'

/** This many changes in quick succession count as a steady flow. */
const CHANGES_MIN = 2

/**
 * Notices when a steady flow of changes suddenly stops. The priest may have frozen, so the next liveness check is
 * brought forward. More often the writer has just paused, so such early checks are rate-limited.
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

  /** Records a change. A decree counts once, however many watches receive it. */
  changed(decree: number, now: number): void {
    if (decree === this.#decree) return
    this.#changes = now - this.#lastAt < this.#times.probeMs ? this.#changes + 1 : 1
    this.#decree = decree
    this.#lastAt = now
  }

  /** Records that the check sent at time `at` was answered. */
  checked(at: number): void {
    if (at < this.#lastAt + this.#times.probeMs) return
    if (this.#changes >= CHANGES_MIN) this.#restsUntil = at + this.#times.inTouchMs / 2
    this.#changes = 0
  }
}
