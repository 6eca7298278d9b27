import { TIMING } from '@paxon/synod'
import { checkMs } from './user-input/options.js'

// All network timeouts are designed for ROUND_TRIP_MS, and scale up with a longer round-trip time. The user configures
// that time. If it were measured, one frozen priest answering late would lengthen the next election.

/** The longest round trip that the default timeouts allow for, and the longest that can be configured. */
export const ROUND_TRIP_MS = 300
export const ROUND_TRIP_MS_MAX = 2_000

/**
 * The round trips to establish a connection: one each for TCP, WebSocket, authentication and hello, and up to two for
 * TLS.
 */
export const HANDSHAKE_ROUND_TRIPS = 6

// The time for a final fsync at shutdown. The three shutdown deadlines below escalate, each leaving time for the
// previous one.

const LAST_SYNC_MS = 300
/** Shutdown stage 1: the priest abandons work in flight, and closes. */
export const GIVE_UP_AFTER_MS = TIMING.leaveMs + LAST_SYNC_MS
/** Stage 2: the `parliament priest` process exits, even if the priest has not closed. */
export const EXIT_AFTER_MS = GIVE_UP_AFTER_MS + 200
/** Stage 3: god (the supervisor) kills the process, so that `parliament up` exits within 3 s. */
export const KILL_AFTER_MS = EXIT_AFTER_MS + 500

/** Validates the option `roundTripMs`, and returns at least the default. @throws ParliamentError BAD_REQUEST */
export const roundTripFrom = (given: unknown = ROUND_TRIP_MS): number =>
  Math.max(ROUND_TRIP_MS, checkMs('roundTripMs', given, ROUND_TRIP_MS_MAX))

/**
 * Scales a network timeout in proportion to the round-trip time. A short round trip never shortens it.
 * @param roundTrips how many round trips must fit. Some defaults assume a network much faster than ROUND_TRIP_MS, and
 * would stay too short if only scaled
 */
export function stretch(usualMs: number, roundTripMs = ROUND_TRIP_MS, roundTrips = 0): number {
  if (roundTripMs <= ROUND_TRIP_MS) return usualMs
  return Math.ceil(Math.max((usualMs * roundTripMs) / ROUND_TRIP_MS, roundTrips * roundTripMs))
}

/** Copies a table of timeouts, applying {@link stretch} to those in `names` (by default all). */
export function stretched<Name extends string>(
  usual: Readonly<Record<Name, number>>,
  roundTripMs: number,
  names = Object.keys(usual) as NoInfer<Name>[],
): Readonly<Record<Name, number>> {
  return { ...usual, ...Object.fromEntries(names.map((name) => [name, stretch(usual[name], roundTripMs)])) }
}
