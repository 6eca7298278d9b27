import { HISTORY_LEVEL } from '../feature-level.ts'

/**
 * The clock for key TTLs, from feature level 4 on. The law deletes no key by itself. The president decides when to
 * propose a sweep (priest/src/store/key-expiry-sweeper.ts), and that decree deletes the keys that have expired by this
 * clock.
 */

/**
 * The most that one sweep (the decree that deletes expired keys) advances the TTL clock, in ms. A president sweeps more
 * often than this while any key has a TTL.
 */
const stepMsMaxAt = (level: number): number => (level < HISTORY_LEVEL ? 2_000 : 65_000)

/**
 * The clock that key TTLs run on, in ms. Decree timestamps alone will not do: they jump when an earlier president's
 * decree passes late, which could expire keys early.
 *
 * This clock advances only at a sweep (the decree that deletes expired keys), by the time since the same ballot's
 * previous sweep. One process measured that interval, so the clock never runs faster than real time. Each sweep returns
 * a new immutable value.
 */
export interface KeyClock {
  /** The clock's reading at the last sweep (the decree that deletes expired keys). */
  readonly at: number
  /** The timestamp of that decree. */
  readonly sweptAt: number
}

export const UNSWEPT: KeyClock = { at: 0, sweptAt: 0 }

/**
 * Returns the TTL clock's reading at the decree timestamp `time`: its last reading plus the time since, up to a cap. A
 * new key's TTL counts from there.
 */
export const readingOf = ({ at, sweptAt }: KeyClock, time: number, level: number): number =>
  at + Math.min(Math.max(0, time - sweptAt), stepMsMaxAt(level))

/**
 * Returns the TTL clock after a sweep (the decree that deletes expired keys).
 * @param isFirst whether this is its ballot's first sweep. It does not advance the clock, since the previous sweep may
 * have been timed by another process
 */
export function swept(clock: KeyClock, time: number, isFirst: boolean, level: number): KeyClock {
  if (isFirst) return { at: clock.at, sweptAt: time }
  // A re-proposed sweep can pass after newer ones. Ignore it: moving `sweptAt` back would make the next sweep count the
  // same interval twice.
  return time > clock.sweptAt ? { at: readingOf(clock, time, level), sweptAt: time } : clock
}
