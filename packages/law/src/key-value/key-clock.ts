import { HISTORY_LEVEL } from '../feature-level.js'

/**
 * The clock for key TTLs, from feature level 4 on. The law deletes no key by itself. The president decides when to
 * propose a sweep (priest/src/store/key-expiry-sweeper.ts), and that decree deletes the keys that have expired by this
 * clock.
 */

/**
 * The most that one sweep advances the clock, in ms. A president sweeps more often than this while any key has a TTL.
 */
const stepMsMaxAt = (level: number): number => (level < HISTORY_LEVEL ? 2_000 : 65_000)

/**
 * The TTL clock, in ms. Parliament time is unsuitable, because it jumps when an earlier president's decree passes late.
 * This clock advances only between consecutive sweeps of the same ballot, which a single process has timed, so it never
 * runs faster than real time. It is immutable: each sweep returns a new value.
 */
export interface KeyClock {
  /** The clock's reading at the last sweep. */
  readonly at: number
  /** The parliament time of that sweep. */
  readonly sweptAt: number
}

export const UNSWEPT: KeyClock = { at: 0, sweptAt: 0 }

/** Returns the reading that a sweep at parliament time `time` would set. A new key's TTL counts from there. */
export const readingOf = ({ at, sweptAt }: KeyClock, time: number, level: number): number =>
  at + Math.min(Math.max(0, time - sweptAt), stepMsMaxAt(level))

/**
 * Returns the clock after a sweep.
 * @param isFirst whether this is its ballot's first sweep, which advances nothing, since its time is unrelated to the
 * previous sweep's
 */
export function swept(clock: KeyClock, time: number, isFirst: boolean, level: number): KeyClock {
  if (isFirst) return { at: clock.at, sweptAt: time }
  // A re-proposed sweep can pass after later ones. Ignore it, or the time since then would count twice.
  return time > clock.sweptAt ? { at: readingOf(clock, time, level), sweptAt: time } : clock
}
