/** The part of a room that all clients share which the writes of limited accounts may hold together. */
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
 * Counts the writes that wait because of the limits of their accounts, so that they leave room for everybody else.
 * When they take too much, the account that holds most loses its newest write. A single write always fits.
 */
export class LimitedRoom<Write> {
  private readonly byAccount = new Map<string, Holding<Write>>()
  private readonly places = new Map<Write, { readonly holding: Holding<Write>; readonly bytes: number }>()
  /** Of all writes that have a place. */
  bytes = 0
  private readonly size: () => RoomSize

  /** @param size what they may hold together */
  constructor(size: () => RoomSize) {
    this.size = size
  }

  holds(account: string): boolean {
    return this.byAccount.has(account)
  }

  /** @returns the writes that have lost their places, and must be refused. This one may be among them. */
  enter(account: string, write: Write, bytes: number): Write[] {
    const holding = this.byAccount.get(account) ?? { account, writes: new Set(), count: 0, bytes: 0 }
    this.byAccount.set(account, holding)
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

  /** Does nothing for a write that has no place. */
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
