/**
 * When each lease ends unless it is renewed. The store may have over a million leases, and does not count what the
 * president keeps for them. So this is three lists of numbers, and no object for each lease.
 */
export class LeaseTimes {
  /** Rising. */
  private readonly leases: number[] = []
  private readonly ttlsMs: number[] = []
  private readonly endsAt: number[] = []

  get size(): number {
    return this.leases.length
  }

  /** @param lease higher than all before */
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

  /** Goes through all leases in their order, and removes those for which the condition does not hold. */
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
