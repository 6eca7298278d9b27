import { TIMING } from '@paxon/synod'
import { checkMs } from './user-input/options.js'

// All times that wait for the network are written for ROUND_TRIP_MS, and grow with a longer round trip. The user sets
// it. If it were measured, one frozen priest that answers late would lengthen the next election.

/** The longest round trip that the usual times are made for, and the longest that can be set, ms. */
export const ROUND_TRIP_MS = 300
export const ROUND_TRIP_MS_MAX = 2_000

/**
 * The round trips until two sides can talk: one each for TCP, the WebSocket, the secret and the hello, and up to two
 * for TLS.
 */
export const HANDSHAKE_ROUND_TRIPS = 6

// A priest that was told to leave is ended in three stages. Each gives the one before it the time to work.

const LAST_SYNC_MS = 300
/** The priest gives up what is still under way, and closes. */
export const GIVE_UP_AFTER_MS = TIMING.leaveMs + LAST_SYNC_MS
/** The process of `parliament priest` exits, even if the priest has not closed. */
export const EXIT_AFTER_MS = GIVE_UP_AFTER_MS + 200
/** The god of an island kills the process. So `up` has ended within 3 s. */
export const KILL_AFTER_MS = EXIT_AFTER_MS + 500

/** Checks the option `roundTripMs`, or gives the default. @throws ParliamentError BAD_REQUEST */
export const roundTripFrom = (given: unknown = ROUND_TRIP_MS): number =>
  Math.max(ROUND_TRIP_MS, checkMs('roundTripMs', given, ROUND_TRIP_MS_MAX))

/**
 * A time that waits for the network, in proportion to the round trip. A short round trip shortens nothing.
 * @param roundTrips how many must fit in. Some usual times count on a network that is much faster than ROUND_TRIP_MS,
 * and would stay too short in proportion
 */
export function stretch(usualMs: number, roundTripMs = ROUND_TRIP_MS, roundTrips = 0): number {
  if (roundTripMs <= ROUND_TRIP_MS) return usualMs
  return Math.ceil(Math.max((usualMs * roundTripMs) / ROUND_TRIP_MS, roundTrips * roundTripMs))
}

/** A copy of a table in which the named times are stretched; all of them, unless some are named. */
export function stretched<Name extends string>(
  usual: Readonly<Record<Name, number>>,
  roundTripMs: number,
  names = Object.keys(usual) as NoInfer<Name>[],
): Readonly<Record<Name, number>> {
  return { ...usual, ...Object.fromEntries(names.map((name) => [name, stretch(usual[name], roundTripMs)])) }
}
