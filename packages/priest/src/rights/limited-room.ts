/** The fraction of a shared queue that the writes of rate-limited accounts may occupy together. */
export const LIMITED_PART = 1 / 2

export interface RoomSize {
  readonly count: number
  readonly bytes: number
}

interface Holding<Write> {
  readonly account: string
  /** The oldest first. */
  readonly writes: Set<Write>
  count: number
  bytes: number
}

/**
 * Limits how much of a queue the writes of rate-limited accounts may take, so that other clients still find space. On
 * overflow, the account that takes the most has its newest write evicted. A single write always fits.
 */
export class LimitedRoom<Write> {
  private readonly byAccount = new Map<string, Holding<Write>>()
  private readonly places = new Map<Write, { readonly holding: Holding<Write>; readonly bytes: number }>()
  /** Total size of the tracked writes. */
  bytes = 0
  private readonly size: () => RoomSize

  /** @param size returns the capacity for all accounts together */
  constructor(size: () => RoomSize) {
    this.size = size
  }

  holds(account: string): boolean {
    return this.byAccount.has(account)
  }

  /** Adds a write. @returns the evicted writes, which must be refused; they may include this one */
  enter(account: string, write: Write, bytes: number): Write[] {
    const holding = this.byAccount.getOrInsertComputed(account, () => ({
      account,
      writes: new Set(),
      count: 0,
      bytes: 0,
    }))
    this.places.set(write, { holding, bytes })
    holding.count = holding.writes.add(write).size
    holding.bytes += bytes
    this.bytes += bytes
    const losers: Write[] = []
    for (let lacking = this.lacking(); lacking !== null; lacking = this.lacking()) {
      let most = holding
      for (const each of this.byAccount.values()) if (each[lacking] > most[lacking]) most = each
      const loser = most.writes.has(write) ? write : ([...most.writes].at(-1) ?? write)
      this.leave(loser)
      losers.push(loser)
    }
    return losers
  }

  /** Removes a write, if it is tracked. */
  leave(write: Write): void {
    const place = this.places.get(write)
    if (place === undefined) return
    const { holding, bytes } = place
    this.places.delete(write)
    holding.writes.delete(write)
    holding.count -= 1
    holding.bytes -= bytes
    this.bytes -= bytes
    if (holding.count === 0) this.byAccount.delete(holding.account)
  }

  private lacking(): keyof RoomSize | null {
    if (this.places.size <= 1) return null
    const { count, bytes } = this.size()
    if (this.bytes > bytes) return 'bytes'
    return this.places.size > count ? 'count' : null
  }
}
