import { type DecreeOutcome, drawable } from '@paxon/law'
import type { Ledger } from '@paxon/ledger'
import type { Clock } from '@paxon/messenger'
import type {
  Decree,
  Effects,
  Event,
  Identity,
  LedgerRecord,
  LegislatorCore,
  Message,
  MessageAfterSync,
  Name,
  Notice,
  Outgoing,
  RollPlan,
  Tag,
  Transit,
} from '@paxon/synod'
import { invariant, isOnItsWay } from '@paxon/synod'
import { ApplyQueue } from './law/apply-queue.ts'
import { rollChangeBy } from './law/roll-conversions.ts'
import type { Messagebook } from './messagebook/messagebook.ts'

/** The part of the messenger that the loop uses. */
export interface PeerSender {
  send(to: Name, message: Message, sentAt?: number): void
  flush(): void
  /** Bytes still buffered for the peer. */
  bufferedBytes(to: Name): number
  transitOf(to: Name): Transit
}

interface SentPage {
  /** The page (a batch of decrees for a peer that is catching up) began after this decree number. */
  readonly after: number
  /**
   * When this batch of decrees was sent, monotonic ms. It is -Infinity, meaning "not in flight", if the batch is empty
   * or still being read from disk.
   */
  sentAt: number
}

/** Receives the loop's callbacks, such as the results of writes and reads. */
export interface LoopListener {
  onProposed(tag: Tag, number: number): void
  onFailed(tag: Tag, why: 'unproposed' | 'abandoned'): void
  onConfirmed(tag: Tag, atLeast: number): void
  /** The law has applied a passed decree; called in the order of the numbers. */
  onApplied(number: number, outcome: DecreeOutcome, decree: Decree): void
  onNotice(notice: Notice): void
  /**
   * Called near the end of an iteration of the priest's loop. Petitions given to the core now are still sent
   * in this iteration.
   */
  onIterationEnds(): void
  /** Called after an iteration, once its messages and records have been given to the messenger and the ledger. */
  onIterationEnded(): void
  /**
   * The ledger cannot read a requested page of decrees. The requester, a peer or this priest, will ask another priest.
   */
  onUnreadable(error: Error): void
  /** A peer has asked for the decrees after `after`. @param isCut they were truncated from the ledger */
  onPageWanted(from: Name, after: number, isCut: boolean): void
  /** Called regularly, for deadlines. @param lateMs by how much the tick came later than it should */
  onTick(now: number, lateMs: number): void
}

export interface LoopOptions {
  readonly me: Identity
  readonly core: LegislatorCore
  readonly ledger: Ledger
  readonly messenger: PeerSender
  /** `apply` returns null during a rebuild; the outcome then arrives through `appliedInRebuild`. */
  readonly law: {
    readonly number: number
    readonly level: number
    readonly roll: RollPlan | null
    apply(number: number, decree: Decree): DecreeOutcome | null
  }
  readonly clock: Clock
  readonly chance: () => number
  readonly endOfTurn: (call: () => void) => void
  readonly listener: LoopListener
  /** Sees the effects of each step before they are carried out, with the event and the time of the step. */
  readonly onEffects?: (effects: Effects, event: Event, now: number) => void
  /**
   * Returns a record that is due, but that no vote should wait for. The loop asks for it when the core writes anyway,
   * and at a tick that finds the disk idle.
   */
  readonly lazyRecord?: (now: number) => LedgerRecord | null
  /** Null or left out: messages are not recorded. */
  readonly messagebook?: Messagebook | null
  /** An invariant does not hold, or the law threw: the priest must stop. */
  readonly onBroken: (error: Error) => void
}

/** The shortest interval between ticks, used while the core has work due, ms. */
export const TICK_MS = 25
/**
 * If an event wakes the loop and the last tick is at least this old, the loop ticks early. Periodic work, such as
 * heartbeats, can then share the event's network write and fsync.
 */
const AWAKE_TICK_MS = 2 * TICK_MS
/** The longest sleep, for deadlines, leases and other periodic work. A follower is woken sooner by a heartbeat. */
const SLEEP_MS_MAX = 200
/**
 * A disk counts as idle once it has rested for as long as its last fsync took, but for this long at most, ms. The next
 * vote often arrives a round trip after the last one is synced, and would wait for an fsync that began in between.
 */
const REST_MS_MAX = 250
/** The most bytes in a page, which is one batch of decrees sent to a peer that is catching up. */
let PAGE_BYTES = 1024 * 1024
/**
 * The most decrees in one batch for a peer that is catching up. A byte limit alone would not bound the count, since
 * olive-days have no bytes, and a network frame holds at most RUN_MAX decrees.
 */
let PAGE_DECREES = 16_384

/**
 * The event loop of a priest, which connects the core, the ledger, the messenger and the law. Everything that happens
 * is posted as an event and handled in iterations:
 * 1. Each event is one step of the core, whose effects are executed.
 * 2. Messages that depend on no unwritten record are sent, and the iteration's records are written to the ledger as one
 *    batch.
 * 3. The law applies the decrees that have passed, and their citizens are answered.
 * 4. The request table gives the core new petitions, whose effects are sent and written as well.
 *
 * A promise or a vote must not be sent before it is durable: after a power loss, the priest would have forgotten what
 * others rely on. Such messages wait in `waitingForSync` until `onSynced` reports their batch.
 */
export class PriestLoop {
  private readonly options: LoopOptions
  private events: Event[] = []
  private isScheduled = false
  private isStopped = false
  /** How many records have been appended to the ledger, by the core or others, and how many of them are durable. */
  private position = 0
  private synced = 0
  /** Actions to run in order, each once the ledger is durable up to its `position`. */
  private readonly waitingForSync: { readonly position: number; readonly act: () => void }[] = []
  /**
   * For each write, its position in the ledger and its position as the protocol core counts. They differ because the
   * ledger also holds records that the core did not write.
   */
  private readonly positions: { readonly ledger: number; readonly core: number }[] = []
  private coreSynced = 0
  /** When the disk will have rested after its last fsync, monotonic ms. */
  private restedAt = Number.NEGATIVE_INFINITY
  private readonly applyQueue: ApplyQueue
  /** The notice that the priest has left, held back until the law has applied everything. */
  private leftNotice: Notice | null = null
  /** Peers for which a page is being read from the ledger. */
  private readonly readingFor = new Set<Name>()
  /** The last page sent to each peer since it connected. */
  private readonly lastPages = new Map<Name, SentPage>()
  /**
   * For each peer whose request for missed decrees had to be postponed: the decree number after which it wants them.
   */
  private readonly postponedPages = new Map<Name, number>()
  /** This priest's last request for missed decrees (`PageWanted`), held back while the apply queue is half full. */
  private heldQuestion: { readonly to: Name; readonly message: Message } | null = null
  private lastTickAt: number
  /** When the timer fires for the next tick. */
  private dueAt = Number.POSITIVE_INFINITY
  /**
   * Since when passed decrees have been waiting to be applied. A follower postpones applying them while it is busy with
   * fsyncs.
   */
  private lawWaitsSince: number | null = null
  private cancelTick: () => void = () => {}

  constructor(options: LoopOptions) {
    this.options = options
    const { law, clock, listener } = options
    this.applyQueue = new ApplyQueue({
      law,
      clock,
      onApplied: (number, outcome, decree) => listener.onApplied(number, outcome, decree),
    })
    this.lastTickAt = options.clock.now()
    this.sleep()
  }

  /** Adds an event to this iteration. */
  post(event: Event): void {
    this.events.push(event)
    this.schedule()
  }

  /** Schedules an iteration, even if no event was posted. */
  schedule(): void {
    if (this.isScheduled || this.isStopped) return
    this.isScheduled = true
    this.options.endOfTurn(() => this.stopOnError(() => this.iteration()))
  }

  /** Writes records that do not come from the core. @returns the position of the last one */
  write(records: readonly LedgerRecord[]): number {
    this.position = this.options.ledger.append(records)
    this.schedule()
    return this.position
  }

  /** Called when the ledger is durable up to `position`, the end of `batch`. */
  onSynced(position: number, batch: number, tookMs?: number): void {
    invariant(position >= this.synced, 'a record that is durable stays so')
    this.synced = position
    this.restedAt = this.options.clock.now() + Math.min(tookMs ?? 0, REST_MS_MAX)
    let count = 0
    for (const { ledger, core } of this.positions) {
      if (ledger > position) break
      this.coreSynced = core
      count += 1
    }
    this.positions.splice(0, count)
    this.post({ type: 'Synced', position: this.coreSynced, batch, tookMs })
  }

  /**
   * Tells the protocol core that a decree was applied during a rebuild of the law. This bypasses the event queue: the
   * decree may have changed the roll, and the core must know that before it handles later decrees.
   */
  appliedInRebuild(number: number, outcome: DecreeOutcome): void {
    const change = rollChangeBy(outcome)
    const { level, roll: plan } = this.options.law
    this.step({ type: 'Applied', upTo: number, rolls: change === null ? [] : [change], level, plan })
    this.schedule()
  }

  /**
   * Whether the law ran out of its time slice with decrees still to apply. It continues once the loop has handled the
   * events that arrived meanwhile.
   */
  get isLawBehind(): boolean {
    return this.applyQueue.isBehind
  }

  /** Decrees that have passed and were not applied yet. */
  get unappliedDecrees(): readonly Decree[] {
    return this.applyQueue.decrees
  }

  /** Stops all iterations, ticks and messages. */
  stop(): void {
    this.isStopped = true
    this.cancelTick()
  }

  /** Runs one step of the core immediately, as part of the current iteration. */
  step(event: Event): void {
    if (this.isStopped) return
    const { core, clock, me, messagebook, onEffects } = this.options
    if (event.type === 'PeerLost') this.forgetPagesOf(event.name)
    if (event.type === 'PeerMet') this.forgetPagesOf(event.peer.name)
    if (messagebook && event.type === 'Received' && event.from.name !== me.name)
      messagebook.received(event.from, event.message)
    const now = clock.now()
    const effects = core.step(event, now)
    if (event.type === 'Applied' && event.rolls.length > 0) messagebook?.followRoll()
    onEffects?.(effects, event, now)
    this.carryOut(effects, now)
    if (event.type === 'Synced') this.releaseSynced()
  }

  /** Runs `act`, and stops the loop if it throws, as for a broken invariant or an exception in the law. */
  private stopOnError(act: () => void): void {
    if (this.isStopped) return
    try {
      act()
    } catch (error) {
      this.stop()
      this.options.messagebook?.flush()
      this.options.onBroken(error instanceof Error ? error : new Error(String(error)))
    }
  }

  private iteration(): void {
    const { clock, core, listener, messagebook } = this.options
    // If the process was paused, the core has to learn of that before it acts on what has arrived meanwhile.
    if (clock.now() - this.lastTickAt >= AWAKE_TICK_MS) this.tick()
    // This list grows during the loop: messages of the priest to itself are handled in the same iteration.
    for (let i = 0; i < this.events.length; i++) {
      const event = this.events[i]
      if (event !== undefined) this.step(event)
    }
    this.events = []
    // Start writing and sending new decrees before the law applies earlier ones.
    const lawWaits = !this.applyQueue.isEmpty && this.flush() && !core.presides && !this.isLawBehind
    if (!lawWaits) this.applySlice()
    listener.onIterationEnds()
    if (!lawWaits) this.applyPassed()
    // Clear the flag only now. Calls of `schedule` made during the work above need no further iteration of the loop.
    this.isScheduled = false
    if (this.events.length > 0 || this.isLawBehind) this.schedule()
    this.flush()
    listener.onIterationEnded()
    messagebook?.endIteration()
    this.sleep()
  }

  /**
   * Sends the queued messages, and writes the queued records as one batch.
   *
   * @returns whether this began an fsync. A follower then postpones applying decrees, at most until the next tick, so
   * that on a busy machine the fsync thread gets the CPU first. That delays no write, since writes do not wait for a
   * follower's law.
   */
  private flush(): boolean {
    const { messenger, ledger, messagebook } = this.options
    if (messagebook?.mustBeFirst === true) messagebook.flush()
    messenger.flush()
    const wasSyncing = ledger.syncingSince !== null
    ledger.flush()
    return !wasSyncing && ledger.syncingSince !== null
  }

  private carryOut(effects: Effects, now: number): void {
    const { core, ledger, listener, me, messagebook } = this.options
    messagebook?.stepped(effects)
    if (effects.writes.length > 0) {
      this.writeLazyRecord(now)
      this.position = ledger.append(effects.writes)
      this.positions.push({ ledger: this.position, core: core.position })
    }
    for (const outgoing of effects.afterSync) this.afterSync(() => this.sendSynced(outgoing))
    for (const { to, message } of effects.now) if (to !== me.name) this.send(to, message, now)
    for (const { tag, number } of effects.proposed) listener.onProposed(tag, number)
    for (const { tag, why } of effects.failed) listener.onFailed(tag, why)
    this.applyQueue.add(effects.passed)
    // Apply the passed decrees before delivering notices, since the listener may react by reading the law or stopping
    // this loop.
    if (effects.notices.length > 0) this.applyPassed()
    for (const notice of effects.notices) this.notify(notice)
    for (const { tag, atLeast } of effects.confirmed) listener.onConfirmed(tag, atLeast)
    for (const { to, after } of effects.pages) this.sendPage(to, after)
  }

  private writeLazyRecord(now: number): void {
    const record = this.options.lazyRecord?.(now)
    if (record) this.write([record])
  }

  /**
   * Applies decrees that have passed. Does nothing if the law has already used up its time slice for this iteration of
   * the loop.
   */
  private applyPassed(): void {
    if (!this.isLawBehind) this.applySlice()
  }

  private applySlice(): void {
    if (this.applyQueue.isEmpty) return
    this.lawWaitsSince = null
    const rolls = this.applyQueue.applySlice()
    const behind = this.isLawBehind ? this.applyQueue.count : 0
    const { number: upTo, level, roll: plan } = this.options.law
    this.step({ type: 'Applied', upTo, rolls, behind, level, plan })
    const { leftNotice } = this
    if (leftNotice === null || this.isLawBehind) return
    this.leftNotice = null
    this.notify(leftNotice)
  }

  /**
   * Passes a notice to the listener. `left` shuts the priest down, so it is delayed until all passed decrees are
   * applied and answered.
   */
  private notify(notice: Notice): void {
    if (notice.event === 'left' && this.isLawBehind) this.leftNotice = notice
    else this.options.listener.onNotice(notice)
  }

  /** Runs `act` once everything written so far is durable, and after all actions queued earlier. */
  private afterSync(act: () => void): void {
    if (this.waitingForSync.length === 0 && this.position <= this.synced) act()
    else this.waitingForSync.push({ position: this.position, act })
  }

  private releaseSynced(): void {
    let count = 0
    for (const { position, act } of this.waitingForSync) {
      if (position > this.synced) break
      act()
      count += 1
    }
    this.waitingForSync.splice(0, count)
  }

  /**
   * Sends a promise or vote that has become durable. If it is addressed to this priest, it is queued as a received
   * message, so a president counts its own vote like any other.
   */
  private sendSynced({ to, message }: Outgoing<MessageAfterSync>): void {
    const { me, messagebook } = this.options
    if (to !== me.name) return this.send(to, message)
    messagebook?.sent(to, message)
    this.events.push({ type: 'Received', from: me, message })
  }

  private send(to: Name, message: Message, sentAt?: number): void {
    if (message.type === 'PageWanted') {
      this.heldQuestion = this.applyQueue.isHalfFull ? { to, message } : null
      if (this.heldQuestion !== null) return
    }
    this.options.messagebook?.sent(to, message)
    this.options.messenger.send(to, message, sentAt)
  }

  /**
   * Sends a page (a batch of missed decrees) to a peer that is behind. To bound memory, the request is postponed while
   * another page is being read for that peer, or its send buffer is full.
   *
   * Dropping the request instead would make the peer ask again. On a slow link, that delay would block all decrees if
   * the majority needs this peer.
   */
  private sendPage(to: Name, after: number): void {
    const { me, ledger, core, listener, messenger, clock } = this.options
    const last = this.lastPages.get(to)
    if (this.readingFor.has(to) || !this.hasRoomForPage(to)) {
      // Ignore a repeated request for the last page, which is still in flight.
      if (last?.after !== after) this.postponedPages.set(to, after)
      return
    }
    this.postponedPages.delete(to)
    // Do not resend a page that is in flight: over a slow link, each copy would delay heartbeats for seconds.
    if (last?.after === after && isOnItsWay(messenger.transitOf(to), last.sentAt)) return
    const sent = { after, sentAt: Number.NEGATIVE_INFINITY }
    this.lastPages.set(to, sent)
    this.readingFor.add(to)
    this.afterSync(() =>
      ledger.read(after, PAGE_BYTES, (run, unreadable) => {
        this.readingFor.delete(to)
        if (this.isStopped) return
        const isCut = unreadable?.isCut === true
        if (to !== me.name) listener.onPageWanted(to, after, isCut)
        if (unreadable !== null && !isCut) {
          listener.onUnreadable(unreadable)
          this.post({ type: 'Unreadable', number: after + run.decrees.length + 1 })
        }
        const decrees = run.decrees.slice(0, PAGE_DECREES)
        const page: Message = { type: 'Page', from: run.from, decrees, passedTo: core.passedTo }
        if (to === me.name) return this.post({ type: 'Received', from: me, message: page })
        this.send(to, page)
        if (decrees.length > 0) sent.sentAt = clock.now()
        this.schedule()
      }),
    )
  }

  /**
   * Whether `to` can take another batch of missed decrees. For a peer, the limit is its send buffer. `to` can also be
   * this priest, reading its own ledger; the limit is then the queue of decrees to apply.
   */
  private hasRoomForPage(to: Name): boolean {
    const { me, messenger } = this.options
    return to === me.name ? !this.applyQueue.isHalfFull : messenger.bufferedBytes(to) <= PAGE_BYTES
  }

  private forgetPagesOf(name: Name): void {
    this.lastPages.delete(name)
    this.postponedPages.delete(name)
  }

  /** Sets the timer for the next tick. A running timer is kept unless it would fire too late, or much too early. */
  private sleep(): void {
    const { clock, core, ledger } = this.options
    const now = clock.now()
    if (!this.applyQueue.isEmpty) this.lawWaitsSince ??= now
    const wantedAt = Math.min(
      this.postponedPages.size > 0 || this.heldQuestion !== null ? now : core.dueAt,
      (this.lawWaitsSince ?? Number.POSITIVE_INFINITY) + TICK_MS,
      (ledger.syncingSince ?? Number.POSITIVE_INFINITY) + AWAKE_TICK_MS,
      this.lastTickAt + SLEEP_MS_MAX,
    )
    const dueAt = Math.max(now, wantedAt, this.lastTickAt + TICK_MS)
    // Do not reschedule an overdue tick, since the core must learn how late it is.
    if (this.isStopped || this.dueAt <= now || (this.dueAt <= dueAt && dueAt < this.dueAt + TICK_MS)) return
    this.cancelTick()
    // A tick is due at most `SLEEP_MS_MAX` after the previous one. If that moment has already passed, it is still
    // recorded, so that the next tick reports how late it is.
    this.dueAt = Math.min(dueAt, this.lastTickAt + SLEEP_MS_MAX)
    this.cancelTick = clock.after(dueAt - now, this.wake)
  }

  private readonly wake = (): void =>
    this.stopOnError(() => {
      this.tick()
      this.schedule()
    })

  private tick(): void {
    const { clock, chance, ledger, listener, messagebook } = this.options
    messagebook?.flush()
    const now = clock.now()
    const lateMs = Math.max(0, now - this.dueAt)
    this.lastTickAt = now
    this.dueAt = Number.POSITIVE_INFINITY
    const stalledMs = ledger.syncingSince === null ? 0 : now - ledger.syncingSince
    this.step({ type: 'Tick', chance: chance(), lateMs, stalledMs })
    this.applyPassed()
    for (const [to, after] of this.postponedPages) this.sendPage(to, after)
    if (this.heldQuestion !== null) this.send(this.heldQuestion.to, this.heldQuestion.message)
    listener.onTick(now, lateMs)
    if (this.position <= this.synced && now >= this.restedAt) this.writeLazyRecord(now)
    this.sleep()
  }
}

drawable((draw) => {
  PAGE_BYTES = draw('PAGE_BYTES', PAGE_BYTES)
  PAGE_DECREES = draw('PAGE_DECREES', PAGE_DECREES)
})
