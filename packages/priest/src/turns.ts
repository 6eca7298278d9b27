/** How many bytes a client may add to its credit in each round. */
export const ROUND_BYTES = 64 * 1024

/** What one client waits for, and how many bytes it may still be served in its turn. Below 0 that is a debt. */
interface Line<Item> {
  items: Item[]
  credit: number
}

/** Who works off the items of {@link Turns}. */
export interface Server<Item> {
  /** Nothing more is served for now. */
  isFull(): boolean
  /** The client of this item is passed over, and keeps its place. */
  mustWait?(item: Item): boolean
  /** @returns what the item has cost beside its own bytes, which is known only afterwards */
  serve(item: Item): number
}

/**
 * Items that wait for the same thing. Clients are served in turn, by bytes (deficit round robin): a short request does
 * not wait until the many large ones of another client are gone. The items of one client keep their order. A client
 * whose item has cost more than its credit sits out as many rounds, also if it has nothing else waiting. All debts are
 * forgotten when nobody waits.
 */
export class Turns<Item> {
  /** How many items wait. */
  length = 0
  bytes = 0
  /** In the order of their turns. */
  private readonly lines = new Map<unknown, Line<Item>>()
  private readonly clientOf: (item: Item) => unknown
  private readonly bytesOf: (item: Item) => number

  constructor(clientOf: (item: Item) => unknown, bytesOf: (item: Item) => number) {
    this.clientOf = clientOf
    this.bytesOf = bytesOf
  }

  push(item: Item): void {
    const client = this.clientOf(item)
    const line = this.lines.get(client)
    if (line === undefined) this.lines.set(client, { items: [item], credit: ROUND_BYTES })
    else line.items.push(item)
    this.length += 1
    this.bytes += this.bytesOf(item)
  }

  /** Whether the client of this item has others that wait, or a debt. If not, it may be served out of turn. */
  hasLineOf(item: Item): boolean {
    return this.length > 0 && this.lines.has(this.clientOf(item))
  }

  /** An item was served out of turn. If that has cost more than a round gives, the next one of its client waits. */
  charge(item: Item, bytes: number): void {
    if (this.length > 0 && bytes > ROUND_BYTES && !this.hasLineOf(item))
      this.lines.set(this.clientOf(item), { items: [], credit: ROUND_BYTES - bytes })
  }

  /** Removes and serves items until the server is full, or all that are left must wait. */
  serve(server: Server<Item>): void {
    if (this.length === 0) return
    // A client that is moved to the end during this loop has its next turn in the same loop.
    for (const [client, line] of this.lines) {
      const mustWait = this.serveLine(line, server)
      const isServed = line.items.length === 0 && line.credit >= 0
      if (isServed) this.lines.delete(client)
      if (this.length === 0) return this.lines.clear()
      if (server.isFull()) return
      if (isServed || mustWait) continue
      line.credit += ROUND_BYTES
      this.lines.delete(client)
      this.lines.set(client, line)
    }
  }

  /** @returns whether its next item must wait */
  private serveLine(line: Line<Item>, server: Server<Item>): boolean {
    let [served, mustWait] = [0, false]
    for (const item of line.items) {
      const bytes = this.bytesOf(item)
      if (server.isFull() || bytes > line.credit) break
      mustWait = server.mustWait?.(item) === true
      if (mustWait) break
      served += 1
      this.length -= 1
      this.bytes -= bytes
      line.credit -= bytes + server.serve(item)
    }
    if (served > 0) line.items.splice(0, served)
    return mustWait
  }

  /** Removes the next items: at most `count`, and none after those that reach `bytesMax` together. */
  take(count: number, bytesMax = Number.POSITIVE_INFINITY): Item[] {
    const taken: Item[] = []
    const before = this.bytes
    const serve = (item: Item) => {
      taken.push(item)
      return 0
    }
    this.serve({ isFull: () => taken.length >= count || before - this.bytes >= bytesMax, serve })
    return taken
  }

  /** Removes and returns the items for which the condition holds; without one, all. */
  remove(condition?: (item: Item) => boolean): Item[] {
    const removed: Item[] = []
    for (const [client, line] of this.lines) {
      const kept: Item[] = []
      for (const item of line.items) (condition?.(item) === false ? kept : removed).push(item)
      if (kept.length === 0 && line.credit >= 0) this.lines.delete(client)
      else line.items = kept
    }
    this.length -= removed.length
    for (const item of removed) this.bytes -= this.bytesOf(item)
    if (this.length === 0 && this.lines.size > 0) this.lines.clear()
    return removed
  }

  *[Symbol.iterator](): Generator<Item> {
    for (const { items } of this.lines.values()) yield* items
  }
}
