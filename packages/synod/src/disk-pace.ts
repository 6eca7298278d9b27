/** A disk is judged by so many of its last syncs, and by the one under way. */
const SYNCS_JUDGED = 4
/** A working disk now and then takes up to this many times as long as usual. */
const OUTLIER_FACTOR = 8
/** A disk limps if each sync has taken at least this long, for at least this long, ms. */
const LIMPING_SYNC_MS = 100
const LIMPING_MS = 3_000
/**
 * After a priest has handed over because it limped, it takes no part in such a handover for this time, which doubles.
 */
const REST_MS_FIRST = 60_000
const REST_MS_MAX = 3_600_000

/** How long this priest's syncs take. */
export class DiskPace {
  private readonly lastMs: number[] = new Array<number>(SYNCS_JUDGED).fill(0)
  private syncs = 0
  /** How long the sync under way had taken at the last tick. */
  private stalledMs = 0
  /** For how much of that the process stood still. A busy processor would be as busy at the next president. */
  private lateMs = 0
  /** When the first and the last of an unbroken row of slow syncs ended. */
  private slow: { readonly from: number; readonly to: number } | null = null
  private restMs = REST_MS_FIRST
  private restsUntil = Number.NEGATIVE_INFINITY

  tick(stalledMs: number, lateMs: number): void {
    this.lateMs = lateMs + (this.stalledMs === 0 ? 0 : this.lateMs)
    this.stalledMs = stalledMs
  }

  synced(now: number, tookMs = this.stalledMs): void {
    const ms = Math.max(0, tookMs - this.lateMs)
    this.lastMs[this.syncs++ % SYNCS_JUDGED] = ms
    this.slow = ms < LIMPING_SYNC_MS ? null : { from: this.slow?.from ?? now, to: now }
    this.stalledMs = 0
    this.lateMs = 0
  }

  /** How long the next sync may be expected to take at worst. */
  get longestMs(): number {
    return Math.ceil(Math.max(this.stalledMs, ...this.lastMs))
  }

  /** The sync under way takes far longer than this disk's last ones. An outlier of a slow disk does not. */
  get seemsHung(): boolean {
    return this.stalledMs >= OUTLIER_FACTOR * Math.max(...this.lastMs)
  }

  /** The same without the longest of them, since a disk often falters once before it hangs. */
  get mayBeHung(): boolean {
    const [, secondLongestMs = 0] = [...this.lastMs].sort((a, b) => b - a)
    return this.stalledMs >= OUTLIER_FACTOR * secondLongestMs
  }

  /** How long each sync takes at least, if the disk limps; null if it does not. */
  get limpingMs(): number | null {
    if (this.slow === null || this.slow.to - this.slow.from < LIMPING_MS) return null
    const shortestMs = Math.min(...this.lastMs)
    return shortestMs >= LIMPING_SYNC_MS ? shortestMs : null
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
