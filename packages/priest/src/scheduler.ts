import { type Clock, SharedTimer } from '@paxon/messenger'

/*
 * Who is served next, and why. A turn is one pass of the priest's loop (loop.ts). In each turn:
 *
 * 1. Messages of priests are handled, and the law carries out what has passed. Writes get their answers, and watches
 *    that are up to date get their changes. None of this waits for a budget, since the parliament depends on it.
 * 2. Requests that need the president go to it, in the order of QUEUES, as far as it or the link to it has room.
 *    Each client has a window for its reads and one for its writes (read-windows.ts, write-windows.ts), since what is
 *    under way can no longer be overtaken.
 * 3. A read that can be answered is answered at once, if the scheduler admits it. Renewals and checks always are,
 *    because a late one costs a lock.
 * 4. What is made so far leaves. So nothing of it waits for the next step.
 * 5. The Scheduler spends the rest of the turn's budget on the work that waits: reads that were not admitted, and the
 *    states, missed changes and past keys of watches. It serves clients in rounds, by their balances, so that a client
 *    that asks for little does not wait for all that another one has asked for. After a turn that has used up its
 *    time, it first lets the reads of other clients come back from the majority, but waits at most for one budget.
 */

/**
 * What gets one share: a connection. For a request that another priest forwards, it is a number that stands for the
 * connection there (`clientOf` in request.ts).
 */
export type Client = Connection | number

/** Where the replies to a client go: to a citizen, or to the priest that forwards for it. */
export interface Connection {
  /** Of replies that the network has not taken yet. */
  readonly unreadBytes: number
  readonly gone?: boolean
  /** In place of UNREAD_BYTES_MAX, for the link to a priest, which all its clients share. */
  readonly unreadBytesMax?: number
}

/**
 * The queues in which requests wait. Of those that wait for the same thing, an earlier row goes first.
 *
 * - `isFair`: clients are served in rounds. Otherwise requests are served as they came.
 * - `limits`: a new request is refused with OVERLOADED if the queues that limit its kind hold `waitingMax` requests
 *   together. `onward` is all that needs the president, and `local` a read that does not. All queues together hold
 *   `waitingBytesMax`. Renewals and checks may exceed both (request-limits.ts).
 * - `late`: the error at a request's deadline. `unsent` is OVERLOADED if others were served meanwhile, and otherwise
 *   NO_PRESIDENT or NO_MAJORITY. A queue without one is emptied within 100 ms.
 */
export const QUEUES = {
  /** Renewals and checks. */
  vital: { waitsFor: 'president', isFair: false, limits: 'onward', late: 'unsent' },
  /** Other linearizable reads. They go before writes, since they are short and need no disk. */
  reads: { waitsFor: 'president', isFair: true, limits: 'onward', late: 'unsent' },
  /** All that becomes a decree. */
  writes: { waitsFor: 'president', isFair: true, limits: 'onward', late: 'unsent' },
  /** Checks and renewals of many watchers, which then share one round of heartbeats. */
  gathered: { waitsFor: 'each other', isFair: false, limits: 'onward', late: null },
  /** Later pages of a list, whose state another priest keeps. */
  pages: { waitsFor: 'that priest', isFair: true, limits: 'reads', late: 'OVERLOADED' },
  /** Reads from this priest's own law. */
  local: { waitsFor: 'the end of the turn', isFair: false, limits: 'local', late: null },
  /** Reads that need a decree which the law has not applied yet. */
  waitingForLaw: { waitsFor: 'law', isFair: false, limits: 'local', late: 'BEHIND' },
  /** Reads that the scheduler has not admitted. */
  postponed: { waitsFor: 'scheduler', isFair: true, limits: 'reads', late: 'OVERLOADED' },
} as const

/** What a client may be served in one round. A ms of work counts as much. */
export const ROUND_BYTES = 64 * 1024
/**
 * The budget of one turn, which its last piece of work may exceed. A request passes through several turns, and waits
 * for the budget of each.
 */
export const TURN_MS = 2
export const TURN_BYTES = 512 * 1024
/**
 * While work waits, the budget is half of the time that went to other things since the last one, up to so many times
 * the above. Otherwise a watch could never catch up while writes make the turns long.
 */
const BUDGETS_MAX = 4
/**
 * Sending replies must go on however much is asked, so it has this time in each turn for itself. So has a citizen in
 * the priest's process for reading them.
 */
export const SENDING_MS_MAX = 10
/** With more unread bytes a connection is blocked: its reads and watches wait, and cost no memory meanwhile. */
export const UNREAD_BYTES_MAX = 1024 * 1024
/** Nothing tells when a blocked connection or the disk is ready again. The pause doubles from 1 ms up to this. */
const LOOK_MS_MAX = 50
/** Work that took longer was interrupted by a pause of the process, which is not its client's fault. */
const CHARGED_MS_MAX = 1_000

export const hasUnread = ({ unreadBytes, unreadBytesMax = UNREAD_BYTES_MAX, gone }: Connection): boolean =>
  unreadBytes > unreadBytesMax && !gone

/** Does one kind of work when the scheduler says so, and tells it the cost with {@link Scheduler.charge}. */
export interface Worker<Item> {
  serve(item: Item): void
  /** It can serve nobody for now, and wakes the scheduler when it can. */
  isPaused?(): boolean
  /** Something may have become possible, so it enqueues what has waited for that. */
  refill?(): void
  /** Others wait until its queue is empty, so it is also given the items of blocked clients, and puts them aside. */
  readonly takesBlocked?: true
}

/** A client that waits, or has a debt. */
interface Share {
  /** It is served while this is above 0. Costs are known only afterwards, so it may then sit out several rounds. */
  balance: number
  connection: Connection | null
  /** Its kinds of work alternate, so that its lists do not hold up its mirror. This counts through them. */
  kind: number
}

/** Shares the budget of each turn among the clients that wait (deficit round robin). */
export class Scheduler {
  /** In the order in which they are served. */
  private readonly shares = new Map<Client, Share>()
  private readonly kinds: { readonly queue: FairQueue<unknown>; readonly worker: Worker<unknown> }[] = []
  private readonly blocked = new Set<Connection>()
  private readonly spent = { bytes: 0, ms: 0, items: 0 }
  /** When the last turn left somebody waiting; null if it did not. */
  private leftWorkAt: number | null = null
  private budgets = 1
  /** Clients without a share whose reads have arrived since work was last served, and have no answer yet. */
  private readonly expected = new Set<Client>()
  /** Until when the work waits for them. It is infinite until that wait begins. */
  private givesWayUntil = 0
  private needsRefill = false
  private refillsLater = false
  private lookMs = 1
  private readonly timer: SharedTimer
  private readonly clock: Clock
  private readonly askForTurn: () => void
  private readonly onWork: () => void

  /** @param onWork hears of all work for clients, whether it had to wait or not */
  constructor(clock: Clock, askForTurn: () => void, onWork = () => {}) {
    this.clock = clock
    this.askForTurn = askForTurn
    this.onWork = onWork
    this.timer = new SharedTimer(clock, () => {
      this.lookMs = Math.min(LOOK_MS_MAX, 2 * this.lookMs)
      this.needsRefill ||= this.refillsLater
      this.refillsLater = false
      askForTurn()
    })
  }

  /** If so, the next turn must let in what has arrived meanwhile. */
  get isBusy(): boolean {
    return this.shares.size > 0
  }

  attach<Item>(queue: FairQueue<Item>, worker: Worker<Item>): void {
    this.kinds.push({ queue, worker })
  }

  /** Whether a read may be answered at once: the turn has time left, and the client neither waits nor has a debt. */
  admits(client: Client, connection: Connection): boolean {
    return !this.isUsedUp && !this.shares.has(client) && !hasUnread(connection)
  }

  /** A read of this client goes to a majority first. One piece of work can take ten times as long as that way. */
  expects(client: Client): void {
    if (this.isBusy && !this.shares.has(client)) this.expected.add(client)
  }

  /** A client that did not wait before is the last of the present round. */
  enqueue<Item>(queue: FairQueue<Item>, item: Item, connection: Connection): void {
    queue.push(item)
    this.shareOf(queue.clientOf(item)).connection = connection
    this.askForTurn()
  }

  /** Work that was admitted leaves a debt only if it has cost more than a round gives, and others have to wait. */
  charge(client: Client, bytes: number, ms: number): void {
    this.onWork()
    this.spent.bytes += bytes
    this.spent.ms += ms
    this.lookMs = 1
    if (this.expected.size > 0) this.expected.delete(client)
    const cost = bytes + Math.min(ms, CHARGED_MS_MAX) * ROUND_BYTES
    const counts = this.shares.has(client) || (cost > ROUND_BYTES && (this.isBusy || this.isUsedUp))
    if (counts) this.shareOf(client).balance -= cost
  }

  /** Step 5 of a turn. @returns whether anybody was served */
  serve(): boolean {
    const { spent, blocked, clock, leftWorkAt } = this
    if (this.givesWay()) {
      spent.bytes = spent.ms = 0
      return false
    }
    if (leftWorkAt !== null) this.budgets = Math.min(BUDGETS_MAX, Math.max(1, (clock.now() - leftWorkAt) / 2 / TURN_MS))
    for (const connection of blocked) if (!hasUnread(connection) && blocked.delete(connection)) this.wake()
    do {
      if (this.needsRefill) this.refill()
      if (this.isBusy) this.serveRounds()
    } while (this.needsRefill && !this.isFull)
    if (blocked.size > 0) this.timer.setBy(clock.now() + this.lookMs)
    const hasServed = spent.items > 0
    if (hasServed || this.needsRefill || (this.isFull && this.isBusy)) this.askForTurn()
    this.givesWayUntil = hasServed && spent.ms > TURN_MS ? Number.POSITIVE_INFINITY : 0
    spent.bytes = spent.ms = spent.items = 0
    this.budgets = 1
    this.leftWorkAt = this.isBusy ? clock.now() : null
    return hasServed
  }

  private givesWay(): boolean {
    if (this.expected.size === 0) return false
    const now = this.clock.now()
    this.givesWayUntil = Math.min(this.givesWayUntil, now + TURN_MS)
    if (now < this.givesWayUntil) this.timer.setBy(this.givesWayUntil)
    else this.expected.clear()
    return now < this.givesWayUntil
  }

  /** A client that has used up its balance gets more and goes last, so this loop comes to it again. */
  private serveRounds(): void {
    for (const [client, share] of this.shares) {
      this.serveClient(client, share)
      if (this.isFull) return
      if (share.balance <= 0) {
        share.balance += ROUND_BYTES
        this.shares.delete(client)
        this.shares.set(client, share)
      } else if (!this.kinds.some(({ queue }) => queue.has(client))) this.shares.delete(client)
    }
  }

  private serveClient(client: Client, share: Share): void {
    const { kinds } = this
    for (let tried = 0; tried < kinds.length && share.balance > 0 && !this.isFull; tried++) {
      const kind = kinds[share.kind++ % kinds.length]
      if (!kind?.queue.has(client) || kind.worker.isPaused?.()) continue
      if (share.connection !== null && this.isBlocked(share.connection) && !kind.worker.takesBlocked) continue
      this.spent.items += 1
      kind.worker.serve(kind.queue.shift(client))
      tried = -1
    }
  }

  /** If it is, a turn comes soon after it has been read, and the workers are asked to refill. */
  isBlocked(connection: Connection): boolean {
    const isBlocked = hasUnread(connection)
    if (isBlocked) this.blocked.add(connection)
    return isBlocked
  }

  /** Asks the workers to refill in the next turn. */
  wake(): void {
    this.needsRefill = true
    this.askForTurn()
  }

  /** Does so after a pause. */
  lookLater(): void {
    this.refillsLater = true
    this.timer.setBy(this.clock.now() + this.lookMs)
  }

  stop(): void {
    this.timer.stop()
    this.blocked.clear()
    this.kinds.length = 0
  }

  private get isUsedUp(): boolean {
    return this.spent.bytes > this.budgets * TURN_BYTES || this.spent.ms > this.budgets * TURN_MS
  }

  /** Of what the last turn has left, one item is served even if admitted reads have used up the budget. */
  private get isFull(): boolean {
    return this.isUsedUp && (this.spent.items > 0 || this.leftWorkAt === null)
  }

  private refill(): void {
    const startedAt = this.clock.now()
    this.needsRefill = false
    for (const { worker } of this.kinds) worker.refill?.()
    this.spent.ms += this.clock.now() - startedAt
  }

  private shareOf(client: Client): Share {
    const share = this.shares.get(client) ?? { balance: ROUND_BYTES, connection: null, kind: 0 }
    this.shares.set(client, share)
    return share
  }
}

interface Line<Item> {
  readonly items: Set<Item>
  /** Finds the first item without passing over the places of all deleted ones. */
  cursor?: Iterator<Item>
  /** How many bytes it may still pass on in this round. */
  credit: number
}

/**
 * Items in one line for each client, where they keep their order. The scheduler takes them with `shift`. Requests that
 * go on to the president are taken with `serve`. They use its link or its window and not this priest's time, and their
 * size is known, so each client passes on ROUND_BYTES of them in a round, whatever its balance is.
 */
export class FairQueue<Item> {
  length = 0
  bytes = 0
  private readonly lines = new Map<Client, Line<Item>>()
  /** Declared as methods, so that the scheduler can hold queues of different items. */
  private readonly of: { client(item: Item): Client; bytes(item: Item): number }

  constructor(client: (item: Item) => Client, bytes: (item: Item) => number = () => 0) {
    this.of = { client, bytes }
  }

  clientOf(item: Item): Client {
    return this.of.client(item)
  }

  has(client: Client): boolean {
    return this.lines.has(client)
  }

  /** An item that waits already keeps its place. */
  push(item: Item): void {
    const client = this.clientOf(item)
    const line = this.lines.get(client) ?? { items: new Set(), credit: ROUND_BYTES }
    const { size } = line.items
    if (size === 0) this.lines.set(client, line)
    if (line.items.add(item).size === size) return
    this.length += 1
    this.bytes += this.of.bytes(item)
  }

  delete(item: Item): void {
    const client = this.clientOf(item)
    const items = this.lines.get(client)?.items
    if (!items?.delete(item)) return
    if (items.size === 0) this.lines.delete(client)
    this.length -= 1
    this.bytes -= this.of.bytes(item)
    this.onLeft?.(item)
  }

  /** Hears of each item that leaves, in whatever way. */
  onLeft?(item: Item): void

  /** Removes the first item of a client that has one. */
  shift(client: Client): Item {
    const line = this.lines.get(client)
    if (line === undefined) throw new RangeError('this client has nothing in the queue')
    line.cursor ??= line.items.values()
    const item: Item = line.cursor.next().value
    this.delete(item)
    return item
  }

  /** Removes and serves items until `isFull`. A client whose next item `mustWait` is skipped and keeps its place. */
  serve(isFull: () => boolean, serve: (item: Item) => void, mustWait?: (item: Item) => boolean): void {
    for (const [client, line] of this.lines)
      for (const item of line.items) {
        if (isFull()) return
        if (mustWait?.(item)) break
        const bytes = this.of.bytes(item)
        if (bytes > line.credit) {
          line.credit += ROUND_BYTES
          this.lines.delete(client)
          this.lines.set(client, line)
          break
        }
        line.credit -= bytes
        this.delete(item)
        serve(item)
      }
  }

  /** Removes and returns the items for which the condition holds; without one, all. */
  remove(condition?: (item: Item) => boolean): Item[] {
    const removed: Item[] = []
    for (const { items } of this.lines.values())
      for (const item of items) if (condition?.(item) !== false) removed.push(item)
    for (const item of removed) this.delete(item)
    return removed
  }

  *[Symbol.iterator](): Generator<Item> {
    for (const { items } of this.lines.values()) yield* items
  }
}
