/** How long the protocol waits, in ms. Safety depends on none of these. */
export interface Timing {
  /** The interval of a president's heartbeats, and of repeats to those that have not answered. */
  readonly beatMs: number
  /**
   * How long a priest hears no president before it asks for one. Each draws its own time, from 1 to 1.25 times this.
   */
  readonly electionMs: number
  /** How long a priest that has started waits for its peers at most before it promises and votes. */
  readonly enterMs: number
  /** passedTo is written together with other records. If there are none for this long, it is written alone. */
  readonly passedToMs: number
  /** How long a leaving president may take to finish what is under way. */
  readonly leaveMs: number
  /** How long a priest that may stand waits for each one that should stand before it. */
  readonly rankMs: number
  /** After a priest has said that it lacks a page, the next one is asked this much later than that one was. */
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

/** Limits of what the core keeps, and of what it sends at once. docs/internals/BOUNDS.md has the defaults. */
export interface Bounds {
  /** Bytes of decrees in one LastVote page or one repeated BeginBallot. */
  readonly pageBytes: number
  /** Bytes of decrees in the pages of a LastVote that are sent at once. At least one page is. */
  readonly lastVoteBytes: number
  /** Bytes of decrees under way. */
  readonly underWayBytes: number
  /** Bytes under way of decrees that lower ballots bind a new president to. At least one decree is proposed. */
  readonly chosenBytes: number
  /**
   * The buffer for decrees above heldTo, in windows of α decrees and in bytes. While it is full, a priest votes for
   * nothing above the next window.
   */
  readonly aheadWindows: number
  readonly aheadBytes: number
  /**
   * A priest lags if it lacks more than this many windows of α decrees, or more than this many bytes. The bytes are
   * counted in steps, so it may lack up to twice as many. It is sent no new decrees while there is a majority without
   * it.
   */
  readonly lagWindows: number
  readonly lagBytes: number
  /** Inquiries that wait for a majority to confirm them. */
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
