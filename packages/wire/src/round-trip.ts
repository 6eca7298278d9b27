import { TIMING } from '@paxon/synod'
import { checkMs } from './user-input/options.ts'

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

// The time allowed for a final fsync at shutdown. Shutdown has three increasingly forceful stages, whose deadlines
// follow.

const LAST_SYNC_MS = 300
/** Shutdown stage 1: the priest abandons work in flight, and closes. */
export const GIVE_UP_AFTER_MS = TIMING.leaveMs + LAST_SYNC_MS
/** Stage 2: the `parliament priest` process exits, even if the priest has not closed. */
export const EXIT_AFTER_MS = GIVE_UP_AFTER_MS + 200
/** Stage 3: god (the supervisor) kills the process, so that `parliament up` exits within 3 s. */
export const KILL_AFTER_MS = EXIT_AFTER_MS + 500

/**
 * Validates the option `roundTripMs`, and returns at least the default.
 *
 * @throws ParliamentError BAD_REQUEST
 */
export const roundTripFrom = (given: unknown = ROUND_TRIP_MS): number =>
  Math.max(ROUND_TRIP_MS, checkMs('roundTripMs', given, ROUND_TRIP_MS_MAX))

/**
 * Scales a network timeout in proportion to the round-trip time. A short round trip never shortens it.
 *
 * @param roundTrips a scaled timeout lasts at least this many round trips. Use it for defaults that assume a very fast
 * network, which scaling alone would leave too short.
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
