import type { Clock } from '@paxon/messenger'

/** A time by both clocks: the monotonic one stands still while the machine sleeps, and the time of day can be set back. */
export interface Moment {
  readonly now: number
  readonly wall: number
}

export function momentOf(clock: Clock): Moment {
  const now = clock.now()
  return { now, wall: clock.wallNow?.() ?? now }
}

/** How long ago a moment was, by the clock that says it was longer ago. */
export const msSince = (moment: Moment, clock: Clock): number => msBetween(moment, momentOf(clock))

export const msBetween = (from: Moment, to: Moment): number => Math.max(to.now - from.now, to.wall - from.wall)
