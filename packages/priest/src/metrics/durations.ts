/** A histogram of times. */
export class Durations {
  /** Sorted by upper bound; the last is infinite. Counts are not cumulative. */
  readonly buckets: readonly { readonly boundMs: number; count: number }[]
  sumMs = 0
  /** Longest duration since `Samples` last reset this to 0. */
  longestMs = 0

  constructor(boundsMs: readonly number[]) {
    this.buckets = [...boundsMs, Number.POSITIVE_INFINITY].map((boundMs) => ({ boundMs, count: 0 }))
  }

  add(ms: number): void {
    this.sumMs += ms
    if (ms > this.longestMs) this.longestMs = ms
    for (const bucket of this.buckets) {
      if (ms > bucket.boundMs) continue
      bucket.count += 1
      return
    }
  }
}
