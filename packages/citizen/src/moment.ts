import type { Clock } from '@paxon/messenger'

/**
 * A reading of both clocks. Neither suffices alone: the monotonic clock stops while the machine sleeps, and the wall
 * clock can be set back.
 */
export interface Moment {
  readonly now: number
  readonly wall: number
}

export function momentOf(clock: Clock): Moment {
  const now = clock.now()
  return { now, wall: clock.wallNow?.() ?? now }
}

/** Returns the moment that is `ms` ago by both clocks. */
export function momentBefore(ms: number, clock: Clock): Moment {
  const { now, wall } = momentOf(clock)
  return { now: now - ms, wall: wall - ms }
}

/** Returns the ms since `moment`, by whichever clock has advanced more. */
export const msSince = (moment: Moment, clock: Clock): number => msBetween(moment, momentOf(clock))

export const msBetween = (from: Moment, to: Moment): number => Math.max(to.now - from.now, to.wall - from.wall)
