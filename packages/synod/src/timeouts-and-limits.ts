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
