import type { Name } from '../names.js'

/** A marked president hands over once another priest has been fit for this time, ms. */
const FIT_MS_FIRST = 5_000
/** The time doubles up to this one. It is the first one again once the office has stayed away for as long. */
const FIT_MS_MAX = 3_600_000

/**
 * When a priest that should preside only if no other can gives the office away. If the others cannot keep it, as with
 * slow disks or bad links, it returns. So each handover doubles the wait, and the office settles.
 */
export class LastResort {
  /** The priest that has been fit for long enough; null while there is none. */
  successor: Name | null = null
  private candidate: { readonly name: Name; readonly since: number } | null = null
  private fitMs = FIT_MS_FIRST
  private handedOverAt: number | null = null
  private isWanted = false

  /**
   * Called at each tick while this priest presides.
   * @param isFit whether a priest without the mark could preside
   * @param best the best of these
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

  /** A citizen has asked for this priest as president, which holds until it loses the office. */
  override(): void {
    this.isWanted = true
    this.successor = null
  }

  outOfOffice(): void {
    this.isWanted = false
    this.candidate = this.successor = null
  }
}
