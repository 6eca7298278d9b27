/** How many recent fsyncs the latency estimate uses, besides the one in flight. */
const SYNCS_JUDGED = 4
/** An fsync measurement expires after this many base election timeouts. */
export const JUDGED_ELECTIONS = 8
/**
 * Fsyncs that a timeout allows for one vote: the one already in flight, the vote's own, and one as margin for network
 * delay and clock error.
 */
const SYNCS_PER_VOTE = 3
/**
 * The longest wait for a disk, in election timeouts. The disk may be hung while another priest could reach a majority
 * without it.
 */
export const DISK_ELECTIONS_MAX = 16
/**
 * Cooldown after a president hands over because its disk is slow. Meanwhile it neither hands over nor takes over for
 * that reason. Doubles each time.
 */
const REST_MS_FIRST = 60_000
const REST_MS_MAX = 3_600_000

/** Returns the timeout for a promise or vote, given that the required disks take `paceMs` per fsync. */
export const patienceMs = (electionMs: number, paceMs: number): number =>
  Math.min(electionMs + SYNCS_PER_VOTE * paceMs, DISK_ELECTIONS_MAX * electionMs)

/** Tracks this priest's fsync latency. */
export class DiskPace {
  /**
   * For how long the disk has been slow, meaning that every fsync took at least a sixth of the election timeout.
   * Smaller delays are not worth changing the president.
   */
  slowForMs = 0
  private readonly electionMs: number
  private readonly last = Array.from({ length: SYNCS_JUDGED }, () => ({ ms: 0, at: 0 }))
  private syncs = 0
  /** Age of the fsync in flight, as of the last tick. */
  private stalledMs = 0
  /**
   * The part of `stalledMs` in which the process was paused. Not blamed on the disk: a busy CPU would slow the next
   * president too.
   */
  private lateMs = 0
  private slowSince: number | null = null
  private restMs = REST_MS_FIRST
  private restsUntil = Number.NEGATIVE_INFINITY

  /** @param electionMs the base election timeout */
  constructor(electionMs: number) {
    this.electionMs = electionMs
  }

  tick(now: number, stalledMs: number, lateMs: number): void {
    this.lateMs = lateMs + (this.stalledMs === 0 ? 0 : this.lateMs)
    this.stalledMs = stalledMs
    for (const sync of this.last) if (now - sync.at >= JUDGED_ELECTIONS * this.electionMs) sync.ms = 0
  }

  synced(now: number, tookMs = this.stalledMs): void {
    const ms = Math.max(0, tookMs - this.lateMs)
    this.last[this.syncs++ % SYNCS_JUDGED] = { ms, at: now }
    this.slowSince = ms < this.electionMs / 6 ? null : (this.slowSince ?? now)
    this.slowForMs = now - (this.slowSince ?? now)
    this.stalledMs = 0
    this.lateMs = 0
  }

  /** The longest recent fsync, including the one in flight. Followers report this to the president. */
  get longestMs(): number {
    return Math.ceil(this.last.reduce((longest, { ms }) => Math.max(longest, ms), this.stalledMs))
  }

  /**
   * Typical fsync latency: the second longest recent one. The longest is ignored, or one slow fsync just before a hang
   * would count as normal.
   */
  get usualMs(): number {
    return this.last.map(({ ms }) => ms).sort((a, b) => b - a)[1] ?? 0
  }

  /**
   * Whether the priest is in its cooldown. It then neither hands over nor takes over for a slow disk, so the presidency
   * does not flap.
   */
  rests(now: number): boolean {
    return now < this.restsUntil
  }

  handedOver(now: number): void {
    if (now - this.restsUntil > REST_MS_MAX) this.restMs = REST_MS_FIRST
    this.restsUntil = now + this.restMs
    this.restMs = Math.min(2 * this.restMs, REST_MS_MAX)
  }
}
