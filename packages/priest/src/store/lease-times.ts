/**
 * The deadline of each lease. It uses three parallel arrays instead of an object per lease, since there may be over a
 * million leases and this memory does not count toward the store's limit.
 */
export class LeaseTimes {
  /** Lease ids in ascending order. */
  private readonly leases: number[] = []
  private readonly ttlsMs: number[] = []
  private readonly endsAt: number[] = []

  get size(): number {
    return this.leases.length
  }

  /** @param lease must be higher than all ids added before */
  add(lease: number, ttlMs: number, now: number): void {
    this.leases.push(lease)
    this.ttlsMs.push(ttlMs)
    this.endsAt.push(now + ttlMs)
  }

  /** Does nothing for a lease that was not added. */
  renew(lease: number, now: number): void {
    let [from, to] = [0, this.size]
    while (from < to) {
      const middle = (from + to) >>> 1
      if ((this.leases[middle] ?? 0) < lease) from = middle + 1
      else to = middle
    }
    if (this.leases[from] === lease) this.endsAt[from] = now + (this.ttlsMs[from] ?? 0)
  }

  renewAll(now: number): void {
    for (let at = 0; at < this.size; at++) this.endsAt[at] = now + (this.ttlsMs[at] ?? 0)
  }

  /** Visits all leases in order, and removes those for which `condition` is false. */
  keep(condition: (lease: number, endsAt: number) => boolean): void {
    const { leases, ttlsMs, endsAt } = this
    let kept = 0
    for (let at = 0; at < leases.length; at++) {
      const lease = leases[at] ?? 0
      const end = endsAt[at] ?? 0
      if (!condition(lease, end)) continue
      leases[kept] = lease
      ttlsMs[kept] = ttlsMs[at] ?? 0
      endsAt[kept] = end
      kept += 1
    }
    leases.length = ttlsMs.length = endsAt.length = kept
  }
}
