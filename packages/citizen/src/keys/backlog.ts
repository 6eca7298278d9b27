/**
 * Statistics of one key's queue of updates. `calls` is its current length. The other fields describe the updates that
 * have finished since it was last empty.
 */
interface Demand {
  calls: number
  turns: number
  totalMs: number
  longestMs: number
}

/** Estimates how long the updates that are queued for a key will take. */
export class Backlog {
  readonly #demands = new Map<string, Demand>()

  /** Counts a call as queued for `key`, until `remove` is called. */
  add(key: string): void {
    const demand = this.#demands.get(key) ?? { calls: 0, turns: 0, totalMs: 0, longestMs: 0 }
    this.#demands.set(key, demand)
    demand.calls += 1
  }

  remove(key: string): void {
    const demand = this.#demands.get(key)
    if (demand !== undefined && --demand.calls === 0) this.#demands.delete(key)
  }

  noteTurn(key: string, ms: number): void {
    const demand = this.#demands.get(key)
    if (demand === undefined) return
    demand.turns += 1
    demand.totalMs += ms
    demand.longestMs = Math.max(demand.longestMs, ms)
  }

  /**
   * Estimates how many ms the other calls queued for `key` will need, from the average of the finished ones. The
   * slowest is left out, so that one stall does not skew the average.
   * @param assumedMs the duration to assume per call, until two have been measured
   */
  othersMs(key: string, assumedMs: number): number {
    const demand = this.#demands.get(key)
    if (demand === undefined) return 0
    const { calls, turns, totalMs, longestMs } = demand
    return (calls - 1) * (turns > 1 ? (totalMs - longestMs) / (turns - 1) : assumedMs)
  }
}
