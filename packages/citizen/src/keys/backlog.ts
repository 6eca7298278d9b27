/** The calls that need a turn at one key, and the turns that have ended since the key was last unwanted. */
interface Demand {
  calls: number
  turns: number
  totalMs: number
  longestMs: number
}

/** Estimates how long the calls of a citizen that need a turn at a key will take. */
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
   * The time that all calls but one need at the pace so far. The longest turn is left out, since one stall says nothing
   * about the pace.
   * @param assumedMs the length of a turn while the pace is unknown
   */
  othersMs(key: string, assumedMs: number): number {
    const demand = this.#demands.get(key)
    if (demand === undefined) return 0
    const { calls, turns, totalMs, longestMs } = demand
    return (calls - 1) * (turns > 1 ? (totalMs - longestMs) / (turns - 1) : assumedMs)
  }
}
