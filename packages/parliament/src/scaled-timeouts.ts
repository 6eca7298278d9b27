import { EXIT_AFTER_MS, HANDSHAKE_ROUND_TRIPS, stretch, stretched } from '@paxon/wire'

/** The round trips needed to connect to a priest and get its status, with one to spare. */
export const STATUS_ROUND_TRIPS = HANDSHAKE_ROUND_TRIPS + 2

const USUAL = {
  exitAfterMs: EXIT_AFTER_MS,
  /** How long a change of the roll looks for a priest that answers. */
  reachMs: 10_000,
  /**
   * The delay before explaining on a terminal why there is no result yet. A change of president takes about a second.
   */
  wonderMs: 2_000,
  /** A live priest answers within this time, even if a few frozen ones are asked first, each for 400 ms. */
  signOfLifeMs: 2_000,
}

/** Returns the timeouts that have no flag, in ms, scaled by `--round-trip`. */
export const timesOf = ({ 'round-trip': roundTripMs }: { readonly 'round-trip': number }) => ({
  ...stretched(USUAL, roundTripMs),
  /** How long `status` waits for each priest; with `--watch` less, since it soon asks again. */
  statusMs: stretch(5_000, roundTripMs, STATUS_ROUND_TRIPS),
  watchedStatusMs: stretch(1_000, roundTripMs, STATUS_ROUND_TRIPS),
})

export type Times = ReturnType<typeof timesOf>
