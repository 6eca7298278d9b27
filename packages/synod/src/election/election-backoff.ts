import type { Timing } from '../timeouts-and-limits.js'

/** The election time grows to this many times the usual one at most. */
const FACTOR_MAX = 4
/** It falls again after this many election times in which no ballot came to nothing. */
const CALM_ELECTIONS = 8

/**
 * Fits the election time to slow machines and to long ways. A ballot that comes to nothing may have had too little
 * time, so every priest that tried or promised it doubles its own election time. Once presidents work again, the time
 * falls back in steps. Priests need not agree on it, since it only says how long each of them waits.
 */
export class ElectionTime {
  /** With the election time of this moment. */
  timing: Timing
  changedAt = Number.NEGATIVE_INFINITY
  readonly usualMs: number

  constructor(timing: Timing) {
    this.timing = timing
    this.usualMs = timing.electionMs
  }

  /** A ballot has ended, and its author did not get to preside for long enough. */
  ballotFailed(now: number): void {
    this.change(2 * this.timing.electionMs, now)
  }

  /** A president works. */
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
