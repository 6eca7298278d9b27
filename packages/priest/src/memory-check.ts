import type { Environment } from './environment.ts'
import type { Log } from './logging/log.ts'

const MIB = 2 ** 20
/** The memory that Node, the code and buffers need outside the heap. */
const BESIDE_HEAP_BYTES = 128 * MIB

interface Limited {
  readonly use: { readonly usedBytes: number; readonly limitBytes: number | null }
}

/** Warns if the store could outgrow this process. memory-budget.ts assumes a heap of twice the store's limit. */
export class MemoryCheck {
  private readonly store: Limited | null
  private readonly log: Log
  private readonly safeBytes: number
  private readonly remedy: string
  private hasWarned = false

  /** @param store null for a law that does not count its memory */
  constructor(store: Limited | null, environment: Environment, log: Log) {
    const { heapLimitBytes = Number.POSITIVE_INFINITY, memoryBytes = Number.POSITIVE_INFINITY } = environment
    const roomBytes = Math.max(0, memoryBytes - BESIDE_HEAP_BYTES)
    this.store = store
    this.log = log
    this.safeBytes = Math.floor(Math.min(heapLimitBytes, roomBytes) / 2 / MIB) * MIB
    this.remedy =
      roomBytes < heapLimitBytes
        ? 'give its container or machine more memory'
        : 'give it a larger heap with NODE_OPTIONS=--max-old-space-size=MIB'
    this.tick()
  }

  /** Reports the highest safe memory limit, if the store could exceed it. */
  get status(): { readonly safeLimitBytes?: number } {
    return this.largestBytes > this.safeBytes ? { safeLimitBytes: this.safeBytes } : {}
  }

  /** Null for a law that does not count its memory. */
  get usedBytes(): number | null {
    return this.store?.use.usedBytes ?? null
  }

  /**
   * How large the store may get: its limit, or its usage if that is larger. Usage exceeds the limit if the limit was
   * lowered. Stores from the first release have no limit.
   */
  private get largestBytes(): number {
    const use = this.store?.use
    return Math.max(use?.limitBytes ?? 0, use?.usedBytes ?? 0)
  }

  tick(): void {
    const { largestBytes, safeBytes } = this
    const isUnsafe = largestBytes > safeBytes
    if (isUnsafe && !this.hasWarned)
      this.log.warn(
        { event: 'memory too small', limitBytes: largestBytes, safeLimitBytes: safeBytes },
        `has memory for a store of ${safeBytes / MIB} MiB, and may be killed before the store has reached ${Math.ceil(largestBytes / MIB)} MiB: ${this.remedy}, or lower the limit (docs/reference/LIMITS.md)`,
      )
    this.hasWarned = isUnsafe
  }
}
