import { HANDSHAKE_ROUND_TRIPS, stretch, stretched } from '@paxon/wire'

/** A connection that has not sent a hello or a command by then is closed (LATE). */
export const HELLO_MS = 3_000
/** The interval at which god retries or advances a founding ballot, multiplied by a random 1 to 2. */
export const FOUNDING_BEAT_MS = 100
/**
 * A god with `isCautious` waits this long before founding a parliament, so that priests of an existing one can connect
 * first. They try at least once a second.
 */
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

/** Returns god's timeouts in ms, scaled to the expected round-trip time. */
export const timesFor = (roundTripMs: number) => ({
  ...stretched(USUAL, roundTripMs),
  // Allow for a priest that tried to connect just before god listened: it must get the refusal, pause, and reconnect.
  cautionMs: stretch(CAUTION_MS, roundTripMs, HANDSHAKE_ROUND_TRIPS + 3),
})
