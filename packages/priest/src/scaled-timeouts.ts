import { MESSENGER_LIMITS } from '@paxon/messenger'
import { TIMING } from '@paxon/synod'
import { GIVE_UP_AFTER_MS, HANDSHAKE_ROUND_TRIPS, stretch, stretched } from '@paxon/wire'

/** The times of a priest that wait for the network. */
const USUAL = {
  giveUpAfterMs: GIVE_UP_AFTER_MS,
  /** A citizen that has not sent its hello by then is disconnected (LATE), so that others can connect. */
  helloMs: 3_000,
  /**
   * The president is asked to answer forwarded requests this long before their deadline (at most a tenth of the time
   * that is left), so that its answer arrives in time. Otherwise nobody would know whether it has proposed them.
   */
  replyMarginMs: 100,
  /** Before it refuses a secret or an account's request, a priest tries for so long to catch up. */
  catchUpMs: 1_000,
  /** Before it leaves, a priest with a law of the user's own waits so long for the digests of a majority. */
  lastDigestMs: 250,
  /** A piece of a snapshot is waited for so long, not counting the time in which long frames arrive. */
  pieceMsMin: 1_000,
  /** If the priest has no parliament after this time, the log says what may be wrong. */
  unfoundedMs: 10_000,
  /** After a start, and after a change of the roll, the others have this long to connect before the log misses them. */
  gatheringMs: 2_000,
  /** A connection that is made again within this time is not logged as lost. */
  reconnectMs: 250,
  /** How long a majority may be missing before that is logged. */
  noMajorityMs: 500,
  /** The same for a president, and for the priest's own vote. */
  noPresidentMs: 4_000,
}

/** The times of a priest that expects this round trip, all in ms. Heartbeats stay as they are. */
export const timesFor = (roundTripMs: number) => ({
  ...stretched(USUAL, roundTripMs),
  roundTripMs,
  protocol: {
    ...stretched(TIMING, roundTripMs, ['electionMs', 'leaveMs', 'rankMs', 'pageMs']),
    // If this priest was started on an old copy of its ledger, only its peers' hellos show that. So it waits for them
    // before it votes.
    enterMs: stretch(TIMING.enterMs, roundTripMs, HANDSHAKE_ROUND_TRIPS),
  },
  messenger: stretched(MESSENGER_LIMITS, roundTripMs, ['dialMs', 'handshakeMs', 'silentMs']),
})

export type Times = Readonly<ReturnType<typeof timesFor>>
