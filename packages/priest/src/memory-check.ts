import { LEASE_RECORDS_BYTES_MAX, RECORDS_BYTES_MAX } from '@paxon/law'
import type { Environment } from './environment.ts'
import type { Log } from './logging/log.ts'

const MIB = 2 ** 20
/** The memory that Node, the code and buffers need outside the heap. */
const BESIDE_HEAP_BYTES = 128 * MIB

interface Limited {
  readonly use: { readonly usedBytes: number; readonly limitBytes: number | null }
  /** Only the key-value law has idempotency records. */
  readonly recordLimitBytes?: number
}

/** Warns if the store could outgrow this process. memory-budget.ts assumes a heap of twice the store's limit. */
export class MemoryCheck {
  private readonly store: Limited | null
  private readonly log: Log
  private readonly environment: Environment
  private hasWarned = false

  /** @param store null for a law that does not count its memory */
  constructor(store: Limited | null, environment: Environment, log: Log) {
    this.store = store
    this.environment = environment
    this.log = log
    this.tick()
  }

  /** The highest limit of the store that this process has memory for, and how to raise that. */
  private get plan(): { readonly safeBytes: number; readonly remedy: string } {
    const { heapLimitBytes = Number.POSITIVE_INFINITY, memoryBytes = Number.POSITIVE_INFINITY } = this.environment
    const recordBytes = this.store?.recordLimitBytes ?? 0
    const roomBytes = Math.max(0, memoryBytes - BESIDE_HEAP_BYTES - recordBytes)
    // memory-budget.ts has room for the index of the default budgets. Each further byte of records needs a third more.
    const indexBytes = Math.max(0, recordBytes - RECORDS_BYTES_MAX - LEASE_RECORDS_BYTES_MAX) / 3
    return {
      safeBytes: Math.max(0, Math.floor((Math.min(heapLimitBytes, roomBytes) - indexBytes) / 2 / MIB) * MIB),
      remedy:
        roomBytes < heapLimitBytes
          ? 'give its container or machine more memory'
          : 'give it a larger heap with NODE_OPTIONS=--max-old-space-size=MIB',
    }
  }

  /** Reports the highest safe memory limit, if the store could exceed it. */
  get status(): { readonly safeLimitBytes?: number } {
    const { safeBytes } = this.plan
    return this.largestBytes > safeBytes ? { safeLimitBytes: safeBytes } : {}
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
    const [{ largestBytes }, { safeBytes, remedy }] = [this, this.plan]
    const isUnsafe = largestBytes > safeBytes
    if (isUnsafe && !this.hasWarned)
      this.log.warn(
        { event: 'memory too small', limitBytes: largestBytes, safeLimitBytes: safeBytes },
        `has memory for a store of ${safeBytes / MIB} MiB, and may be killed before the store has reached ${Math.ceil(largestBytes / MIB)} MiB: ${remedy}, or lower the limit (docs/reference/LIMITS.md)`,
      )
    this.hasWarned = isUnsafe
  }
}
