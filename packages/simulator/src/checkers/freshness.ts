import type { Mirror } from '@paxon/citizen'
import type { Verdict } from '../outcome.ts'
import type { Timeline } from './timeline.ts'

/** How far out of date a mirror may be while it is `inTouch`, in ms on its own clock. */
const STALE_MS_MAX = 5_000
/** Allows for the rounding of times. */
const ROUNDING_MS = 0.01

/** Checks that a mirror which is `inTouch` has every write that took effect over 5 s ago, at any priest. */
export class FreshnessChecker {
  private readonly timeline: Pick<Timeline, 'appliedAt'>
  private readonly verdict: Verdict
  /** The decrees that have changed the mirrored keys, in order. */
  private readonly writes: number[] = []

  constructor(timeline: Pick<Timeline, 'appliedAt'>, verdict: Verdict) {
    this.timeline = timeline
    this.verdict = verdict
  }

  written(decree: number): void {
    this.writes.push(decree)
  }

  /** @param now the virtual time @param clockRate the speed of the clock of the mirror's process */
  look(name: string, mirror: Pick<Mirror, 'inTouch' | 'decree'>, now: number, clockRate: number): void {
    if (!mirror.inTouch) return
    const missed = this.writes[this.writes.findLastIndex((decree) => decree <= mirror.decree) + 1]
    if (missed === undefined) return
    const staleMs = (now - this.timeline.appliedAt(missed)) * clockRate
    if (staleMs > STALE_MS_MAX + ROUNDING_MS)
      this.verdict.wrong(
        `the mirror of ${name} is in touch, and has lacked decree ${missed} for ${Math.ceil(staleMs)} ms`,
      )
  }
}
