import type { Name } from '../names.ts'

/**
 * A priest that should preside only as a last resort hands over once another has been fit to preside for this long, ms.
 */
const FIT_MS_FIRST = 5_000
/**
 * Cap on the wait before a handover, which doubles each time. The wait resets once this priest has not presided for
 * this long.
 */
const FIT_MS_MAX = 3_600_000

/**
 * Decides when a last-resort president (one that should preside only if no other can) hands over. If the others cannot
 * keep the presidency, for example with slow disks or bad links, it comes back. Each handover therefore doubles the
 * wait, to stop flapping.
 */
export class LastResort {
  /** The priest that has been fit to preside for long enough; null if none. */
  successor: Name | null = null
  private candidate: { readonly name: Name; readonly since: number } | null = null
  private fitMs = FIT_MS_FIRST
  private handedOverAt: number | null = null
  private isWanted = false

  /**
   * Called at each tick while this priest presides.
   * @param isFit whether a priest could preside and is not a last resort
   * @param best returns the best such priest
   */
  tick(now: number, isFit: (name: Name) => boolean, best: () => Name | null): void {
    if (this.handedOverAt !== null && now - this.handedOverAt > FIT_MS_MAX) this.fitMs = FIT_MS_FIRST
    this.handedOverAt = null
    if (this.isWanted) return
    if (this.candidate === null || !isFit(this.candidate.name)) {
      const name = best()
      this.candidate = name === null ? null : { name, since: now }
    }
    this.successor = this.candidate !== null && now - this.candidate.since >= this.fitMs ? this.candidate.name : null
  }

  handedOver(now: number): void {
    this.handedOverAt = now
    this.fitMs = Math.min(2 * this.fitMs, FIT_MS_MAX)
  }

  /** Suspends handovers for the rest of this presidency, because a citizen explicitly asked for this president. */
  override(): void {
    this.isWanted = true
    this.successor = null
  }

  outOfOffice(): void {
    this.isWanted = false
    this.candidate = this.successor = null
  }
}
