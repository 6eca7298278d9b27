import { LEASE_TTL_MS_MIN } from '@paxon/law'
import { stretch, stretched } from '@paxon/wire'
import * as limits from './defaults-and-limits.ts'

/** Returns the client's network timeouts before scaling. `defaults-and-limits.ts` explains each. */
const usual = () => ({
  deadlineMs: limits.DEADLINE_MS,
  leaseTtlMs: limits.LEASE_TTL_MS,
  connectMsMax: limits.CONNECT_MS_MAX,
  welcomeMsMax: limits.WELCOME_MS_MAX,
  refusedMs: limits.REFUSED_MS,
  switchEveryMs: limits.SWITCH_EVERY_MS,
  presidentRetryMs: limits.PRESIDENT_RETRY_MS,
  firstTimeoutMs: limits.FIRST_TIMEOUT_MS,
  graceMs: limits.GRACE_MS,
  probeMs: limits.PROBE_MS,
  silenceMsMax: limits.SILENCE_MS_MAX,
  marginMs: limits.MARGIN_MS,
  inTouchMs: limits.IN_TOUCH_MS,
  quickMs: limits.QUICK_MS,
})

/**
 * The round trips allowed for connecting. TCP and the WebSocket upgrade need one each, which leaves one spare. With TLS
 * the timeout is doubled.
 */
const CONNECT_ROUND_TRIPS = 3
/**
 * The shortest lease TTL, in round trips. A lease is renewed four times per TTL, and a renewal that is forwarded to the
 * president takes three round trips.
 */
const LEASE_ROUND_TRIPS = 4 * 3

/** Returns a citizen's timeouts in ms, scaled for the expected round trip. */
export const timesFor = (roundTripMs: number) => ({
  ...stretched(usual(), roundTripMs),
  roundTripMs,
  connectMsMin: stretch(limits.CONNECT_MS_MIN, roundTripMs, CONNECT_ROUND_TRIPS),
  leaseTtlMsMin: stretch(LEASE_TTL_MS_MIN, roundTripMs, LEASE_ROUND_TRIPS),
})

export type Times = Readonly<ReturnType<typeof timesFor>>
