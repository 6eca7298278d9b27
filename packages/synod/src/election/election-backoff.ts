import type { Timing } from '../timeouts-and-limits.ts'

/** The election timeout grows to at most this multiple of its base value. */
const FACTOR_MAX = 4
/** The timeout halves after this many election timeouts without a failed ballot. */
const CALM_ELECTIONS = 8

/**
 * Adapts the election timeout to slow machines and networks. A failed ballot may have had too little time, so every
 * priest that tried or promised it doubles its own timeout. With a working president, the timeout shrinks again in
 * steps. Priests need not agree on it, since it only controls how long each waits.
 */
export class ElectionTime {
  /** The timing settings, with the current election timeout. */
  timing: Timing
  changedAt = Number.NEGATIVE_INFINITY
  readonly usualMs: number

  constructor(timing: Timing) {
    this.timing = timing
    this.usualMs = timing.electionMs
  }

  /** Doubles the timeout after a ballot whose author did not preside for long enough. */
  ballotFailed(now: number): void {
    this.change(2 * this.timing.electionMs, now)
  }

  /** Called while a president is working; gradually undoes the backoff. */
  presidentHeard(now: number): void {
    const { electionMs } = this.timing
    if (electionMs > this.usualMs && now - this.changedAt >= CALM_ELECTIONS * electionMs)
      this.change(electionMs / 2, now)
  }

  private change(ms: number, now: number): void {
    this.timing = { ...this.timing, electionMs: Math.max(this.usualMs, Math.min(ms, FACTOR_MAX * this.usualMs)) }
    this.changedAt = now
  }
}
