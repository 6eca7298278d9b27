import { MESSENGER_LIMITS, type MessengerLimits } from '@paxon/messenger'
import { TIMING, type Timing } from '@paxon/synod'
import { HANDSHAKE_ROUND_TRIPS, stretch, stretched } from '@paxon/wire'

/** The times of the protocol for a round trip. Heartbeats stay as they are. */
export const timingFor = (roundTripMs: number): Timing => ({
  ...stretched(TIMING, roundTripMs, ['electionMs', 'leaveMs', 'rankMs', 'pageMs']),
  // A priest with an old copy of its ledger must not vote before the hellos of those who remember more can have come.
  enterMs: stretch(TIMING.enterMs, roundTripMs, HANDSHAKE_ROUND_TRIPS),
})

/** The limits of connections between priests for a round trip. */
export const messengerLimitsFor = (roundTripMs: number): MessengerLimits =>
  stretched(MESSENGER_LIMITS, roundTripMs, ['dialMs', 'handshakeMs', 'stalledMs', 'silentMs'])
