import type { Clock } from '@paxon/messenger'
import { FairQueue, type Scheduler } from '../scheduler.ts'
import type { ChangeHistory, Stretch } from './change-history.ts'
import { concerns, encodeWithCause, encodeWithEffects, type SharedBody, sharedBody } from './topics.ts'
import { hasRoom, isCongested, isReading, send, type Watch, type Watcher, wantsEachChange } from './watch-kinds.ts'

export interface CatchUpOptions {
  readonly history: Pick<ChangeHistory, 'read' | 'keepTail'>
  readonly clock: Clock
  readonly scheduler: Scheduler
  /** The last applied decree; null while the law must not answer. */
  readonly applied: () => number | null
  /**
   * Sends a watch the current state instead of the changes that it missed, which brings it up to date.
   * @returns the bytes sent
   */
  readonly sendState: (reader: Watch) => number
  /** Called when a watch has advanced, a `history` or `past` watch possibly to its end. */
  readonly advanced: (reader: Watch, after: number) => void
}

/** Approximate size of a reply without its body. */
const REPLY_BYTES = 64

/**
 * Brings lagging watches up to date, paced by the scheduler. To bound memory, it loads one range of decrees (a
 * `Stretch`) at a time, and serves all watches that need that range from it.
 */
export class CatchUp {
  /** Since when a history read has been waiting for the disk; null if none is. */
  stuckSince: number | null = null
  private readonly options: CatchUpOptions
  /** All lagging watches. Each is also in `waiting`, `forState` or `forStretch`. */
  private readonly behind = new Set<Watch>()
  /**
   * Watches waiting for flow-control credit, or for their next changes to be read from the history; longest-waiting
   * first.
   */
  private readonly waiting = new Set<Watch>()
  private readonly forState = new FairQueue<Watch>(({ watcher }) => watcher)
  /** Watches to be served from the range of decrees now in memory. The next range is read once this queue is empty. */
  private readonly forStretch = new FairQueue<Watch>(({ watcher }) => watcher)
  /**
   * For each citizen, how many of its lagging watches are of kind `mirror` or `lock`. Until that is 0, the citizen must
   * not be told that it is up to date.
   */
  private readonly owed = new WeakMap<object, number>()
  private shared: { readonly stretch: Stretch; readonly bodies: SharedBody[] } | null = null
  private reading: object | null = null
  private readings = 0
  /** When each citizen last had its turn in `nextPlace`, as a value of the counter `readings`. */
  private readonly lastReadings = new WeakMap<Watcher, number>()

  constructor(options: CatchUpOptions) {
    this.options = options
    const worker = { serve: (reader: Watch) => this.serve(reader), isPaused: () => options.applied() === null }
    options.scheduler.attach(this.forState, worker)
    options.scheduler.attach(this.forStretch, { ...worker, takesBlocked: true, refill: () => this.refill() })
  }

  get readers(): ReadonlySet<Watch> {
    return this.behind
  }

  /** Whether this citizen has a lagging watch that may be a mirror. */
  owes(citizen: object): boolean {
    return (this.owed.get(citizen) ?? 0) > 0
  }

  add(reader: Watch): void {
    this.dequeue(reader)
    if (!this.behind.has(reader)) this.countOwed(reader, 1)
    this.behind.add(reader)
    if (reader.after === null) return this.options.scheduler.enqueue(this.forState, reader, reader.watcher)
    this.options.history.keepTail(true)
    this.waiting.add(reader)
    this.options.scheduler.wake()
  }

  delete(reader: Watch): void {
    if (!this.behind.delete(reader)) return
    this.countOwed(reader, -1)
    this.dequeue(reader)
    if (this.behind.size === 0) this.reset()
  }

  /** Discards the range of decrees in memory, and any read in progress. */
  reset(): void {
    for (const reader of this.forStretch.remove()) this.waiting.add(reader)
    this.shared = this.reading = this.stuckSince = null
    this.options.history.keepTail(false)
  }

  private countOwed(reader: Watch, sign: 1 | -1): void {
    if (!wantsEachChange(reader)) this.owed.set(reader.watcher, (this.owed.get(reader.watcher) ?? 0) + sign)
  }

  private dequeue(reader: Watch): void {
    this.waiting.delete(reader)
    this.forState.delete(reader)
    this.forStretch.delete(reader)
    if (this.shared === null || this.forStretch.length > 0) return
    this.shared = null
    this.options.scheduler.wake()
  }

  private enqueue(queue: FairQueue<Watch>, reader: Watch): void {
    this.waiting.delete(reader)
    this.options.scheduler.enqueue(queue, reader, reader.watcher)
  }

  private refill(): void {
    const { scheduler, applied } = this.options
    const upTo = applied()
    if (upTo === null) return
    const ofHistory: Watch[] = []
    for (const reader of this.waiting) {
      if (scheduler.isBlocked(reader.watcher) || !hasRoom(reader)) continue
      if (reader.after === null || reader.after === upTo) this.enqueue(this.forState, reader)
      else if (reader.after < upTo) ofHistory.push(reader)
      // The watch is ahead of the law, which is being rebuilt. Check again later.
      else scheduler.lookLater()
    }
    if (this.reading !== null || this.shared !== null) return
    if (ofHistory.length > 0) this.read(this.nextPlace(ofHistory))
    else this.stuckSince = null
  }

  /**
   * Chooses where to read the history next, and returns that decree number. The choice rotates among three watches:
   * - the one least behind, which will finish soon;
   * - the one furthest behind, which picks up the others as it advances;
   * - one whose citizen has waited longest, so that nobody starves.
   */
  private nextPlace(readers: readonly Watch[]): number {
    const which = this.readings++ % 3
    const rankOf = ({ watcher, after }: Watch) =>
      which === 2 ? (this.lastReadings.get(watcher) ?? 0) : (after ?? 0) * (which === 0 ? -1 : 1)
    const next = readers.reduce((best, reader) => (rankOf(reader) < rankOf(best) ? reader : best))
    if (which === 2) this.lastReadings.set(next.watcher, this.readings)
    return next.after ?? 0
  }

  private read(after: number): void {
    const { history, clock, scheduler } = this.options
    const reading = {}
    this.reading = reading
    this.stuckSince ??= clock.now()
    history.read(after, (read) => {
      if (this.reading !== reading) return
      this.reading = null
      if (read === 'later') return scheduler.lookLater()
      this.stuckSince = null
      for (const reader of this.waiting) {
        if (typeof read !== 'string') {
          if (isWithin(read, reader.after) && hasRoom(reader)) this.enqueue(this.forStretch, reader)
        } else if (reader.after === after) Object.assign(reader, { after: null, lacks: read })
      }
      if (typeof read === 'string') scheduler.wake()
      else if (this.forStretch.length > 0) this.shared = { stretch: read, bodies: [] }
      else scheduler.lookLater()
    })
  }

  private serve(reader: Watch): void {
    const { clock, scheduler, applied, sendState } = this.options
    if (hasRoom(reader)) {
      const startedAt = clock.now()
      const bytes = reader.after === null ? sendState(reader) : this.sendStretch(reader, reader.after)
      scheduler.charge(reader.watcher, REPLY_BYTES + bytes, clock.now() - startedAt)
      if (reader.after === applied()) return this.delete(reader)
      // The watch is still behind, since the law has advanced after it was enqueued.
      if (this.shared === null) scheduler.wake()
    }
    if (!this.behind.has(reader)) return
    this.dequeue(reader)
    this.waiting.add(reader)
  }

  /**
   * Sends a watch its changes from the range of decrees now in memory.
   * @returns the bytes sent
   */
  private sendStretch(reader: Watch, after: number): number {
    if (this.shared === null || !isWithin(this.shared.stretch, after)) return 0
    const { stretch, bodies } = this.shared
    let bytes = 0
    const isOwn = concerns(reader.topic)
    const encode = reader.kind === 'past' ? encodeWithEffects : encodeWithCause
    const ends = isReading(reader)
    const to = ends ? Math.min(stretch.to, reader.upTo) : stretch.to
    const unsent = stretch.changed.find(({ number, decree, changes }, at) => {
      if (number <= after || number > to || !changes.some(isOwn)) return false
      // Stop when the citizen's flow-control credit is used up. The remaining decrees are read again later.
      if (isCongested(reader)) return true
      const isShared = !ends && changes.every(isOwn)
      const bodyIn = (isShared ? bodies[at] : undefined) ?? sharedBody(changes.filter(isOwn))
      if (isShared) bodies[at] = bodyIn
      const body = ends ? encode(changes.filter(isOwn), decree, reader.attached) : bodyIn(reader.attached)
      bytes += REPLY_BYTES + body.length
      send(reader, number, body)
      return false
    })
    reader.after = unsent === undefined ? to : unsent.number - 1
    this.options.advanced(reader, reader.after)
    return bytes
  }
}

const isWithin = (stretch: Stretch, after: number | null): boolean =>
  after !== null && after >= stretch.after && after < stretch.to
