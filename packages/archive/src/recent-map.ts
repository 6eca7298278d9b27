/**
 * A map that evicts old entries a whole generation at a time. Repeatedly deleting the first key of a single `Map` would
 * be slow, because iteration walks over the holes left behind.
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
