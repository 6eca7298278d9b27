/** The protocol's timeouts, in ms. Safety depends on none of them. */
export interface Timing {
  /** The interval between a president's heartbeats, and between retransmissions to priests that have not answered. */
  readonly beatMs: number
  /**
   * The election timeout: how long a priest goes without hearing from a president before it seeks an election. Each
   * priest multiplies it by a random factor from 1 to 1.25.
   */
  readonly electionMs: number
  /** The longest that a priest waits for its peers' handshakes after startup before it promises and votes. */
  readonly enterMs: number
  /**
   * The longest that a new commit index waits to be written along with other ledger records. It is then written alone.
   */
  readonly passedToMs: number
  /** How long a president that is shutting down may take to finish the decrees in flight. */
  readonly leaveMs: number
  /** How long a candidate delays its ballot for each better-ranked candidate. */
  readonly rankMs: number
  /** If a priest answers that it lacks the requested decrees, another is asked this long after the first request. */
  readonly pageMs: number
}

export const TIMING: Timing = {
  beatMs: 50,
  electionMs: 600,
  enterMs: 300,
  passedToMs: 50,
  leaveMs: 1_500,
  rankMs: 100,
  pageMs: 200,
}

/** Limits on how much the core buffers and sends at a time. */
export interface Bounds {
  /** Maximum bytes of decrees in one LastVote page or one retransmitted BeginBallot. */
  readonly pageBytes: number
  /** Bytes of decrees after which a voter sends no more LastVote pages until asked again. At least one page is sent. */
  readonly lastVoteBytes: number
  /** Maximum bytes of decrees in flight. */
  readonly underWayBytes: number
  /**
   * Maximum bytes in flight when a new president re-proposes decrees from lower ballots. At least one decree is
   * proposed.
   */
  readonly chosenBytes: number
  /**
   * The size of the buffer for decrees that cannot be applied yet, in multiples of α (the pipeline depth) and in bytes.
   * While it is full, a priest votes only for the α decrees after the last one that it may apply.
   */
  readonly aheadWindows: number
  readonly aheadBytes: number
  /**
   * A priest counts as lagging if it is more than `lagWindows` × α decrees or `lagBytes` bytes behind. Bytes are
   * counted coarsely, so it may be up to twice that far behind. A lagging priest is sent no new decrees while there is
   * a majority without it.
   */
  readonly lagWindows: number
  readonly lagBytes: number
  /** The maximum number of inquiries waiting for a majority to confirm them. */
  readonly inquiries: number
}

export const BOUNDS: Bounds = {
  pageBytes: 256 * 1024,
  lastVoteBytes: 512 * 1024,
  underWayBytes: 4 * 1024 * 1024,
  chosenBytes: 2 * 1024 * 1024,
  aheadWindows: 16,
  aheadBytes: 192 * 1024 * 1024,
  lagWindows: 2,
  lagBytes: 32 * 1024 * 1024,
  inquiries: 10_000,
}

/**
 * Rate limit: how many costly requests from one priest are answered per heartbeat interval. These are NextBallots, and
 * BeginBallots above the promised ballot. Each costs a disk write or resends all votes.
 */
export let REQUESTS_PER_BEAT_MAX = 8
/** How often, at most, a follower reports its ledger's progress to the other followers, ms. */
export let REPORT_MS = 250
/** How many records may wait for a stalled disk. */
export let STALLED_RECORDS_MAX = 16
/** A candidate that lacks more passed decrees than this leaves the presidency to a priest with a fuller ledger. */
export let DECREES_LEARNT_MAX = 64
/** Rounds of heartbeats that confirm reads may overlap only if the last few took at least this many ms each. */
export let SLOW_ROUND_MS = 10
/** The maximum number of those rounds in flight. */
export let ROUNDS_MAX = 16
/** The bytes of decrees that a new president may have in flight, and the least to which flow control lowers that. */
export let BYTES_AT_FIRST = 128 * 1024
export let BYTES_AT_LEAST = 64 * 1024
/** The first size of a table of decree numbers, a power of two. */
export let CAPACITY_MIN = 64

/**
 * Gives the thresholds above the values that `draw` returns for their names and current values. Only the simulator and
 * the search call it, so that their short runs cross them.
 */
export function drawThresholds(draw: (name: string, value: number) => number): void {
  REQUESTS_PER_BEAT_MAX = draw('REQUESTS_PER_BEAT_MAX', REQUESTS_PER_BEAT_MAX)
  REPORT_MS = draw('REPORT_MS', REPORT_MS)
  STALLED_RECORDS_MAX = draw('STALLED_RECORDS_MAX', STALLED_RECORDS_MAX)
  DECREES_LEARNT_MAX = draw('DECREES_LEARNT_MAX', DECREES_LEARNT_MAX)
  SLOW_ROUND_MS = draw('SLOW_ROUND_MS', SLOW_ROUND_MS)
  ROUNDS_MAX = draw('ROUNDS_MAX', ROUNDS_MAX)
  BYTES_AT_FIRST = draw('BYTES_AT_FIRST', BYTES_AT_FIRST)
  BYTES_AT_LEAST = draw('BYTES_AT_LEAST', BYTES_AT_LEAST)
  CAPACITY_MIN = draw('CAPACITY_MIN', CAPACITY_MIN)
}
