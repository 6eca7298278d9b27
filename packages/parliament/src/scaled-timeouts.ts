import { EXIT_AFTER_MS, HANDSHAKE_ROUND_TRIPS, stretch, stretched } from '@paxon/wire'

/** The round trips from a dial to a priest's status, with one to spare. */
export const STATUS_ROUND_TRIPS = HANDSHAKE_ROUND_TRIPS + 2

const USUAL = {
  exitAfterMs: EXIT_AFTER_MS,
  /** How long a change of the roll looks for a priest that answers. */
  reachMs: 10_000,
  /** After this time without a result, somebody at a terminal wonders. A change of president takes about a second. */
  wonderMs: 2_000,
  /** A priest that is there answers within this time, also if a few frozen ones are asked first, each for 400 ms. */
  signOfLifeMs: 2_000,
}

/** The times of a command that no flag sets, all in ms. */
export const timesOf = ({ 'round-trip': roundTripMs }: { readonly 'round-trip': number }) => ({
  ...stretched(USUAL, roundTripMs),
  /** How long `status` waits for each priest; with `--watch` less, since it soon asks again. */
  statusMs: stretch(5_000, roundTripMs, STATUS_ROUND_TRIPS),
  watchedStatusMs: stretch(1_000, roundTripMs, STATUS_ROUND_TRIPS),
})

export type Times = ReturnType<typeof timesOf>
