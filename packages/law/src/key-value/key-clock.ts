import { HISTORY_LEVEL } from '../feature-level.js'

/**
 * The clock by which keys end, from feature level 4 on. The law deletes no key by itself. The president decides when to
 * propose a sweep (priest/src/store/key-expiry-sweeper.ts), and that decree deletes the keys which are due by this
 * clock.
 */

/** One sweep moves the clock by so much at most, ms. A president sweeps more often while any key has a TTL. */
const stepMsMaxAt = (level: number): number => (level < HISTORY_LEVEL ? 2_000 : 65_000)

/**
 * The clock counts ms. Parliament time cannot serve: it jumps when a decree passes late that an earlier
 * president has stamped. This clock moves only from one sweep to the next of the same ballot, which one process has
 * timed. So it never runs faster than real time. It is a value: each sweep gives another one.
 */
export interface KeyClock {
  /** As of the last sweep. */
  readonly at: number
  /** The parliament time of that sweep. */
  readonly sweptAt: number
}

export const UNSWEPT: KeyClock = { at: 0, sweptAt: 0 }

/** What a sweep at this parliament time would set the clock to. The TTL of a new key counts from there. */
export const readingOf = ({ at, sweptAt }: KeyClock, time: number, level: number): number =>
  at + Math.min(Math.max(0, time - sweptAt), stepMsMaxAt(level))

/** @param isFirst of its ballot. Its time has nothing to do with that of the sweep before, so it moves nothing */
export function swept(clock: KeyClock, time: number, isFirst: boolean, level: number): KeyClock {
  if (isFirst) return { at: clock.at, sweptAt: time }
  // A sweep that was proposed again passes after later ones. The time since it must not count twice.
  return time > clock.sweptAt ? { at: readingOf(clock, time, level), sweptAt: time } : clock
}
