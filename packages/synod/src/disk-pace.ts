/** A disk is judged by so many of its last syncs, and by the one under way. */
const SYNCS_JUDGED = 4
/** A sync says nothing about its disk after so many usual election times. */
export const JUDGED_ELECTIONS = 8
/** A vote waits for the sync under way and for its own. A third is allowed for its way, and for the clocks. */
const SYNCS_PER_VOTE = 3
/** No disk is waited for longer, since it may hang while another priest can reach a majority without it. */
export const DISK_ELECTIONS_MAX = 16
/** After a priest has handed over for its pace, it takes no part in such a handover for this time, which doubles. */
const REST_MS_FIRST = 60_000
const REST_MS_MAX = 3_600_000

/** How long a promise or a vote is waited for, if the disks that it needs take `paceMs` for a sync. */
export const patienceMs = (electionMs: number, paceMs: number): number =>
  Math.min(electionMs + SYNCS_PER_VOTE * paceMs, DISK_ELECTIONS_MAX * electionMs)

/** How long this priest's syncs take. */
export class DiskPace {
  /** For how long each sync has taken at least a sixth of an election time. Quicker ones are not worth an election. */
  slowForMs = 0
  private readonly electionMs: number
  private readonly last = Array.from({ length: SYNCS_JUDGED }, () => ({ ms: 0, at: 0 }))
  private syncs = 0
  /** How long the sync under way had taken at the last tick. */
  private stalledMs = 0
  /** For how much of that the process stood still. A busy processor would be as busy at the next president. */
  private lateMs = 0
  private slowSince: number | null = null
  private restMs = REST_MS_FIRST
  private restsUntil = Number.NEGATIVE_INFINITY

  /** @param electionMs the usual election time */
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

  /** How long the next sync may be expected to take at worst. This is what priests tell their president. */
  get longestMs(): number {
    return Math.ceil(this.last.reduce((longest, { ms }) => Math.max(longest, ms), this.stalledMs))
  }

  /** The second longest of the last syncs, since a disk often falters once before it hangs. */
  get usualMs(): number {
    return this.last.map(({ ms }) => ms).sort((a, b) => b - a)[1] ?? 0
  }

  /** It neither hands over for its pace nor takes over, so that the presidency does not go back and forth. */
  rests(now: number): boolean {
    return now < this.restsUntil
  }

  handedOver(now: number): void {
    if (now - this.restsUntil > REST_MS_MAX) this.restMs = REST_MS_FIRST
    this.restsUntil = now + this.restMs
    this.restMs = Math.min(2 * this.restMs, REST_MS_MAX)
  }
}
