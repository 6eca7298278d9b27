import type { Clock } from '@paxon/messenger'
import { TURN_MS_MAX } from '../request-limits.js'
import { ROUND_BYTES, Turns } from '../turns.js'
import type { ChangeHistory, Stretch } from './change-history.js'
import { concerns, encodeWithCause, encodeWithEffects, type SharedBody, sharedBody } from './topics.js'
import { hasRoom, isCongested, isReading, send, type Watch, type Watcher, WatcherOrder } from './watch-kinds.js'

export interface CatchUpOptions {
  readonly history: Pick<ChangeHistory, 'read' | 'keepTail'>
  readonly clock: Clock
  /** The last decree that the law has applied; null while its answers must not be given. */
  readonly applied: () => number | null
  /** Sends the state, and moves the reader to its decree. @returns its bytes */
  readonly sendState: (reader: Watch) => number
  /** A reading of the history has got further, perhaps to its end. */
  readonly advanced: (reader: Watch, after: number) => void
}

/** The bytes that one step sends; the last reader may exceed it. */
export const STEP_BYTES = 2 * 1024 * 1024
/** What a reply takes beside its body, about. */
const REPLY_BYTES = 64
/**
 * Nothing tells when the ledger or a network is ready again. So they are asked after 1 ms, and then ever more rarely.
 */
const RETRY_MS_MAX = 100
/** So many watches of one citizen that need the state may join a round that has begun. So each round ends. */
const JOINED_MAX = 16

/** Readers that are served from one stretch. Without a stretch they get the state. */
interface Round {
  readonly stretch: Stretch | null
  readonly readers: Turns<Watch>
  readonly bodies: SharedBody[]
  readonly joined: Map<Watcher, number>
}

/**
 * Brings watches up to date that are behind. One stretch of the history is in memory at a time, however many read and
 * however far behind they are, and all who are within it share it. The priest does its other work between two steps.
 * Citizens are served in turn, by the bytes and the time that their watches take.
 */
export class CatchUp {
  /** Since when a stretch is wanted and the disk gives none; null otherwise. */
  stuckSince: number | null = null
  private readonly options: CatchUpOptions
  /** The one that has waited longest comes first. */
  private readonly behind = new Set<Watch>()
  private readonly order = new WatcherOrder()
  private round: Round | null = null
  private rounds = 0
  private reading: object | null = null
  private timer: { readonly ms: number; readonly cancel: () => void } | null = null
  private retryMs = 1
  private sentBytes = 0

  constructor(options: CatchUpOptions) {
    this.options = options
  }

  get readers(): ReadonlySet<Watch> {
    return this.behind
  }

  add(reader: Watch): void {
    this.behind.add(reader)
    if (reader.after !== null) this.options.history.keepTail(true)
    else if (this.round !== null && this.round.readers.length > 0) join(this.round, reader)
    this.wake()
  }

  delete(reader: Watch): void {
    if (this.behind.delete(reader) && this.behind.size === 0) this.reset()
  }

  /** A reader has room again, or the law answers again. */
  wake(): void {
    this.retryMs = 1
    this.stepAfter(0)
  }

  /** Drops what was read, and what is being read. */
  reset(): void {
    this.timer?.cancel()
    this.round = this.reading = this.timer = this.stuckSince = null
    this.options.history.keepTail(false)
  }

  step(): void {
    const { clock, applied } = this.options
    const [until, upTo] = [clock.now() + TURN_MS_MAX, applied()]
    const isUsedUp = () => this.sentBytes > STEP_BYTES || clock.now() > until
    for (this.sentBytes = 0; upTo !== null && this.behind.size > 0; ) {
      if (isUsedUp()) return this.stepAfter(0)
      const { round } = this
      if (round !== null && round.readers.length > 0)
        round.readers.serve({ isFull: isUsedUp, serve: (reader) => this.serve(reader, upTo) })
      else if (!this.beginRound(upTo)) return
    }
  }

  private stepAfter(ms: number): void {
    if (this.behind.size === 0 || (this.timer !== null && this.timer.ms <= ms)) return
    this.timer?.cancel()
    const cancel = this.options.clock.after(ms, () => {
      this.timer = null
      this.step()
    })
    this.timer = { ms, cancel }
  }

  private retry(): void {
    this.stepAfter(this.retryMs)
    this.retryMs = Math.min(RETRY_MS_MAX, 2 * this.retryMs)
  }

  private ready(): Watch[] {
    return [...this.behind].filter(hasRoom)
  }

  /** @returns whether somebody can be served at once */
  private beginRound(upTo: number): boolean {
    const ready = this.ready()
    const needsNoDisk = ({ after }: Watch) => after === null || after >= upTo
    const [ofState, ofHistory] = [ready.filter(needsNoDisk), ready.filter((reader) => !needsNoDisk(reader))]
    // States go first, but not twice in a row, since new watches may come without end.
    const isHistoryDue = ofState.length === 0 || this.round?.stretch === null
    this.round = null
    if (this.reading === null && ready.length === 0) {
      this.stuckSince = null
      this.retry()
    }
    if (this.reading === null && ofHistory.length > 0 && isHistoryDue) this.read(this.nextPlace(ofHistory))
    // A state does not wait for the disk.
    if (ofState.length > 0) this.round ??= roundOf(null, ofState)
    return this.round !== null
  }

  /**
   * Three readers take turns. The nearest is soon done, the furthest takes all others along on its way, and the citizen
   * that has waited longest must not starve.
   */
  private nextPlace(readers: readonly Watch[]): number {
    const turn = this.rounds++ % 3
    if (turn === 2) return this.order.next(readers)?.after ?? 0
    return readers.map(({ after }) => after ?? 0).reduce((a, b) => (turn === 0 ? Math.max(a, b) : Math.min(a, b)))
  }

  private read(after: number): void {
    const { history, clock } = this.options
    const reading = { isAwaited: false }
    this.reading = reading
    this.stuckSince ??= clock.now()
    history.read(after, (read) => {
      if (this.reading !== reading) return
      this.reading = null
      if (read === 'later') return this.retry()
      this.stuckSince = null
      this.retryMs = 1
      if (typeof read === 'string')
        for (const reader of this.behind)
          if (reader.after === after) Object.assign(reader, { after: null, lacks: read })
      this.round = roundOf(typeof read === 'string' ? null : read, this.ready())
      if (reading.isAwaited) this.step()
    })
    reading.isAwaited = true
  }

  /** @returns what it has cost, in bytes */
  private serve(reader: Watch, upTo: number): number {
    if (!this.behind.has(reader) || !hasRoom(reader)) return 0
    const { clock } = this.options
    const [sentBefore, startedAt] = [this.sentBytes, clock.now()]
    if (reader.after === null) this.sentBytes += REPLY_BYTES + this.options.sendState(reader)
    else this.sendStretch(reader, reader.after)
    if (reader.after === upTo) this.delete(reader)
    return this.sentBytes - sentBefore + (clock.now() - startedAt) * ROUND_BYTES
  }

  private sendStretch(reader: Watch, after: number): void {
    const { stretch, bodies = [] } = this.round ?? {}
    if (!stretch || after < stretch.after || after >= stretch.to) return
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
      this.sentBytes += REPLY_BYTES + body.length
      send(reader, number, body)
      return false
    })
    reader.after = unsent === undefined ? to : unsent.number - 1
    this.behind.delete(reader)
    this.behind.add(reader)
    if (ends) this.options.advanced(reader, reader.after)
  }
}

function roundOf(stretch: Stretch | null, ready: readonly Watch[]): Round {
  const readers = new Turns<Watch>(
    ({ watcher }) => watcher,
    () => REPLY_BYTES,
  )
  for (const reader of ready) readers.push(reader)
  return { stretch, readers, bodies: [], joined: new Map() }
}

function join({ readers, joined }: Round, reader: Watch): void {
  const count = joined.get(reader.watcher) ?? 0
  if (count >= JOINED_MAX) return
  joined.set(reader.watcher, count + 1)
  readers.push(reader)
}
