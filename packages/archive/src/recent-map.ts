/**
 * A map that keeps only recent entries. It writes to `newer`, and `beginGeneration` discards `older` as a whole.
 * Evicting entries one by one from a single `Map` would be slow, because finding the first key walks over all the
 * deleted slots.
 */
export class RecentMap<K, V> {
  private newer = new Map<K, V>()
  private older: ReadonlyMap<K, V> = new Map()

  /** The size of the newer generation. */
  get size(): number {
    return this.newer.size
  }

  get(key: K): V | undefined {
    return this.newer.get(key) ?? this.older.get(key)
  }

  set(key: K, value: V): void {
    this.newer.set(key, value)
  }

  /** Starts a new generation and drops the oldest. */
  beginGeneration(): void {
    this.older = this.newer
    this.newer = new Map()
  }
}
