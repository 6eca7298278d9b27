import { HANDSHAKE_ROUND_TRIPS, stretch, stretched } from '@paxon/wire'

/** A connection that has not sent a hello or a command by then is closed (LATE). */
export const HELLO_MS = 3_000
/** How often god repeats or continues a founding ballot, times 1 to 2 at random. */
export const FOUNDING_BEAT_MS = 100
/** A cautious god founds nothing for this long after its start. Priests dial their gods at least once a second. */
export const CAUTION_MS = 3_000
/** How long a priest may take to become absent or present. */
export const PRESENCE_MS = 2_000

const USUAL = {
  helloMs: HELLO_MS,
  foundingBeatMs: FOUNDING_BEAT_MS,
  presenceMs: PRESENCE_MS,
  /** After waiting this long for the same missing priests, the log says what may be wrong. */
  missingMs: 10_000,
  /** How long priests that were told to leave may take to disconnect. */
  dismissMs: 3_000,
}

/** The times of a god that expects this round trip, all in ms. */
export const timesFor = (roundTripMs: number) => ({
  ...stretched(USUAL, roundTripMs),
  // A priest may have dialled just before god listened. Then it hears of the refusal, pauses, and dials again.
  cautionMs: stretch(CAUTION_MS, roundTripMs, HANDSHAKE_ROUND_TRIPS + 3),
})
