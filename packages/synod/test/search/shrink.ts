import { type Failure, replay } from './run.ts'
import type { Schedule, Setup } from './schedule.ts'

const SIMPLER_SETUPS: readonly Partial<Setup>[] = [
  { bounds: {} },
  { thresholds: {} },
  { hasSlowLaws: false },
  { hasLongIterations: false },
  { hasMuteNewcomers: false },
  { lastResorts: 0 },
  { firstLevel: 1, latestLevel: 1 },
  { pageDecrees: 100 },
]
/** Pairs of acts are left out only from schedules up to this length, and only if they are this near to each other. */
const PAIRS_LENGTH_MAX = 150
const PAIRS_DISTANCE_MAX = 30

/** Leaves out acts and simplifies the setup, for as long as the same check fails. */
export function shrink(failure: Failure): Failure {
  let best = failure
  const attempt = (schedule: Schedule) => {
    const again = replay(schedule)
    if (again !== null && checkOf(again) === checkOf(failure)) best = again
  }
  for (let before = Number.POSITIVE_INFINITY; best.acts.length < before;) {
    before = best.acts.length
    for (const simpler of SIMPLER_SETUPS) attempt({ ...best, setup: { ...best.setup, ...simpler } })
    for (const size of [64, 16, 8, 4, 3, 2, 1])
      for (let at = best.acts.length - size; at >= 0; at = Math.min(at, best.acts.length) - Math.ceil(size / 4))
        attempt({ ...best, acts: best.acts.toSpliced(at, size) })
    if (best.acts.length < before || best.acts.length > PAIRS_LENGTH_MAX) continue
    // Without the act that sends a message, the act that delivers it would deliver a later one too early.
    for (let first = best.acts.length - 2; first >= 0; first--)
      for (let second = first + 2; second < Math.min(first + PAIRS_DISTANCE_MAX, best.acts.length); second++)
        attempt({ ...best, acts: best.acts.filter((_, i) => i !== first && i !== second) })
  }
  return best
}

/** Most checks begin their messages with a name in capitals, such as `AGREEMENT` or `I4`. */
const checkOf = ({ why }: Failure): string => /^[A-Z][A-Z\d ]*\b/.exec(why)?.[0] ?? ''
