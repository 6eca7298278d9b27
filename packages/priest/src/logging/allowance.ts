/** How many lines of one kind may be logged: some at once, and one more after each pause (a token bucket). */
export class Allowance {
  private readonly atOnce: number
  private readonly pauseMs: number
  /** When all lines will be allowed again, if none is taken until then. */
  private fullAt = Number.NEGATIVE_INFINITY

  constructor(atOnce: number, pauseMs: number) {
    this.atOnce = atOnce
    this.pauseMs = pauseMs
  }

  /** @returns whether a line may be logged now, and counts it if so */
  take(now: number): boolean {
    const fullAt = Math.max(this.fullAt, now) + this.pauseMs
    if (fullAt - now > this.atOnce * this.pauseMs) return false
    this.fullAt = fullAt
    return true
  }

  /** Takes all that is left. */
  exhaust(now: number): void {
    this.fullAt = now + this.atOnce * this.pauseMs
  }
}
