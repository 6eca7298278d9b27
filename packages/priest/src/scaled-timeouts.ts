import { MESSENGER_LIMITS } from '@paxon/messenger'
import { TIMING } from '@paxon/synod'
import { GIVE_UP_AFTER_MS, HANDSHAKE_ROUND_TRIPS, stretch, stretched } from '@paxon/wire'

/** A priest's network timeouts in ms, before scaling by the expected round trip. */
const USUAL = {
  giveUpAfterMs: GIVE_UP_AFTER_MS,
  /** A citizen that has not sent its hello by then is disconnected (LATE), so that others can connect. */
  helloMs: 3_000,
  /**
   * A follower shortens a forwarded request's deadline by this much (at most a tenth of the time left). So even the
   * president's timeout error arrives before the real deadline, and tells the citizen whether the request was proposed.
   */
  replyMarginMs: 100,
  /** The longest time for which one caller's turn holds its keys (requests/key-turns.ts). */
  keyTurnMs: 1_000,
  /** How long a priest tries to catch up before refusing a secret or an account's request. */
  catchUpMs: 1_000,
  /**
   * How often a priest confirms that its watchers are current: a little more often than they would ask, which is every
   * 2.5 s for a mirror, and every 2 s for any other watch.
   */
  confirmMirrorsMs: 2_200,
  confirmWatchesMs: 1_750,
  /** How long a priest with a user-defined law waits at shutdown for a majority to confirm its last answers. */
  lastDigestMs: 250,
  /** Timeout for receiving one chunk of a snapshot. It is paused while a large frame is arriving. */
  pieceMsMin: 1_000,
  /** If the priest has no parliament after this time, the log says what may be wrong. */
  unfoundedMs: 10_000,
  /** After a start or a roll change, peers have this long to connect before they are logged as missing. */
  gatheringMs: 2_000,
  /** A connection that is re-established within this time is not logged as lost. */
  reconnectMs: 250,
  /** How long a majority may be missing before that is logged. */
  noMajorityMs: 500,
  /** How long a president, or this priest's own right to vote, may be missing before that is logged. */
  noPresidentMs: 4_000,
}

/** Returns a priest's timeouts, scaled for the expected round trip, in ms. Heartbeat intervals are not scaled. */
export const timesFor = (roundTripMs: number) => ({
  ...stretched(USUAL, roundTripMs),
  roundTripMs,
  protocol: {
    ...stretched(TIMING, roundTripMs, ['electionMs', 'leaveMs', 'rankMs', 'pageMs']),
    // After starting, a priest waits this long for its peers' handshakes before it votes. Only they can reveal that it
    // was started on an old copy of its ledger.
    enterMs: stretch(TIMING.enterMs, roundTripMs, HANDSHAKE_ROUND_TRIPS),
  },
  messenger: stretched(MESSENGER_LIMITS, roundTripMs, ['dialMs', 'handshakeMs', 'silentMs']),
})

export type Times = Readonly<ReturnType<typeof timesFor>>
