/** Statistics of one key's queue: its current calls, and the turns completed since it was last empty. */
interface Demand {
  calls: number
  turns: number
  totalMs: number
  longestMs: number
}

/** Estimates how long the calls queued for a turn at a key will take. */
export class Backlog {
  readonly #demands = new Map<string, Demand>()

  /** Counts a call until `remove`. */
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
   * Estimates the ms that all queued calls but one will need. The average omits the longest turn, so that one stall
   * does not skew it.
   * @param assumedMs the duration of a turn until two were measured
   */
  othersMs(key: string, assumedMs: number): number {
    const demand = this.#demands.get(key)
    if (demand === undefined) return 0
    const { calls, turns, totalMs, longestMs } = demand
    return (calls - 1) * (turns > 1 ? (totalMs - longestMs) / (turns - 1) : assumedMs)
  }
}
