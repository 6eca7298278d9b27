import type { Clock } from '@paxon/messenger'
import { FairQueue, type Scheduler } from '../scheduler.js'
import type { ChangeHistory, Stretch } from './change-history.js'
import { concerns, encodeWithCause, encodeWithEffects, type SharedBody, sharedBody } from './topics.js'
import { hasRoom, isCongested, isReading, send, type Watch, type Watcher, wantsEachChange } from './watch-kinds.js'

export interface CatchUpOptions {
  readonly history: Pick<ChangeHistory, 'read' | 'keepTail'>
  readonly clock: Clock
  readonly scheduler: Scheduler
  /** The last decree that the law has applied; null while its answers must not be given. */
  readonly applied: () => number | null
  /** Sends the state, and moves the reader to its decree. @returns its bytes */
  readonly sendState: (reader: Watch) => number
  /** A reading of the history has got further, perhaps to its end. */
  readonly advanced: (reader: Watch, after: number) => void
}

/** What a reply takes beside its body, about. */
const REPLY_BYTES = 64

/**
 * Brings watches up to date that are behind, when the scheduler says so. One stretch of the history is in memory at a
 * time, however many read and however far behind they are, and all who are within it share it.
 */
export class CatchUp {
  /** Since when a stretch is wanted and the disk gives none; null otherwise. */
  stuckSince: number | null = null
  private readonly options: CatchUpOptions
  /** Each of these is also in one of the next three. */
  private readonly behind = new Set<Watch>()
  /** They wait for room, or for their stretch. The one that has waited longest comes first. */
  private readonly waiting = new Set<Watch>()
  private readonly forState = new FairQueue<Watch>(({ watcher }) => watcher)
  /** The next stretch is read once all of these have had the present one. */
  private readonly forStretch = new FairQueue<Watch>(({ watcher }) => watcher)
  /** For each citizen, how many of its watches are behind and may be mirrors. */
  private readonly owed = new WeakMap<object, number>()
  private shared: { readonly stretch: Stretch; readonly bodies: SharedBody[] } | null = null
  private reading: object | null = null
  private readings = 0
  /** For each citizen, the last reading that was made because it had waited longest. */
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

  /** Whether a watch of this citizen is behind that may be a mirror. */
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

  /** Drops what was read, and what is being read. */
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
      // A law that was rebuilt has not come to its place again yet.
      else scheduler.lookLater()
    }
    if (this.reading !== null || this.shared !== null) return
    if (ofHistory.length > 0) this.read(this.nextPlace(ofHistory))
    else this.stuckSince = null
  }

  /**
   * Three readers alternate. The nearest is soon done, the furthest takes all others along on its way, and the citizen
   * that has waited longest must not starve.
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
      // The law has gone on since it was enqueued.
      if (this.shared === null) scheduler.wake()
    }
    if (!this.behind.has(reader)) return
    this.dequeue(reader)
    this.waiting.add(reader)
  }

  /** @returns the bytes that were sent */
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
      // The rest of the stretch is read again later.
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
    if (ends) this.options.advanced(reader, reader.after)
    return bytes
  }
}

const isWithin = (stretch: Stretch, after: number | null): boolean =>
  after !== null && after >= stretch.after && after < stretch.to
