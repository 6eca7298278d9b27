import type { DecreeOutcome } from '@paxon/law'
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
import { ApplyQueue } from './law/apply-queue.js'
import { rollChangeBy } from './law/roll-conversions.js'
import type { Messagebook } from './messagebook/messagebook.js'

/** The part of the messenger that the loop uses. */
export interface PeerSender {
  send(to: Name, message: Message, sentAt?: number): void
  flush(): void
  /** Bytes that the peer has not taken yet. */
  bufferedBytes(to: Name): number
  transitOf(to: Name): Transit
}

interface SentPage {
  /** The number after which it began. */
  readonly after: number
  /** Monotonic ms. It is never on its way while it is being read, or if it is empty. */
  sentAt: number
}

/** Who wants to know what becomes of petitions and inquiries. */
export interface LoopListener {
  onProposed(tag: Tag, number: number): void
  onFailed(tag: Tag, why: 'unproposed' | 'abandoned'): void
  onConfirmed(tag: Tag, atLeast: number): void
  /** The law has applied a passed decree; called in the order of the numbers. */
  onApplied(number: number, outcome: DecreeOutcome): void
  onNotice(notice: Notice): void
  /** The turn is about to end; petitions that are given to the core now still belong to it. */
  onTurnEnds(): void
  /** Everything from this turn was given to the messenger and the ledger. */
  onTurnEnded(): void
  /**
   * The ledger cannot read a page that a peer or this priest itself has asked for. Whoever asked will ask another
   * priest.
   */
  onUnreadable(error: Error): void
  /** A peer has asked for the decrees after a number. @param isCut they were cut from the ledger */
  onPageWanted(from: Name, after: number, isCut: boolean): void
  /** Called regularly, for deadlines. @param lateMs by how much the tick came later than it should */
  onTick(now: number, lateMs: number): void
}

export interface LoopOptions {
  readonly me: Identity
  readonly core: LegislatorCore
  readonly ledger: Ledger
  readonly messenger: PeerSender
  /** `apply` returns null while the outcome is not known; `appliedInRebuild` then tells it. */
  readonly law: {
    readonly number: number
    readonly level: number
    readonly plan?: RollPlan | null
    apply(number: number, decree: Decree): DecreeOutcome | null
  }
  readonly clock: Clock
  readonly chance: () => number
  readonly endOfTurn: (call: () => void) => void
  readonly listener: LoopListener
  /** Sees the effects of each step before they are carried out, with the event and the time of the step. */
  readonly onEffects?: (effects: Effects, event: Event, now: number) => void
  /** Null or left out: messages are not recorded. */
  readonly messagebook?: Messagebook | null
  /** An invariant does not hold, or the law threw: the priest must stop. */
  readonly onBroken: (error: Error) => void
}

/** How often the core is told the time while it asks for that at once, ms. */
export const TICK_MS = 25
/**
 * A priest that is awake anyway ticks after this time, so that what is due shares the messages and the sync of a turn.
 */
const AWAKE_TICK_MS = 2 * TICK_MS
/** The longest sleep, for deadlines, leases and other periodic work. A follower is woken sooner by a heartbeat. */
const SLEEP_MS_MAX = 200
/** The most bytes of decrees in a page for a peer that is behind. */
const PAGE_BYTES = 1024 * 1024
/** The most decrees in a page. Olive-day decrees have no bytes, and a frame holds at most RUN_MAX decrees. */
const PAGE_DECREES = 16_384

/**
 * Joins the core, the ledger, the messenger and the law. Whatever happens to a priest is posted as an event and handled
 * in turns:
 *
 * 1. Each event of the turn is one step of the core, whose effects are carried out.
 * 2. Messages that depend on no unwritten record leave, and the batch with this turn's records is written to the
 *    ledger.
 * 3. The law applies the decrees that have passed, and their citizens are answered.
 * 4. The request table gives the core new petitions. What follows from them is sent and written as well.
 *
 * A promise or a vote must not leave before the ledger holds it: if the machine lost power in between, the priest would
 * have forgotten what others rely on. Such messages wait in `waitingForSync`, and `onSynced` lets them go once the sync
 * of their batch has ended.
 */
export class PriestLoop {
  private readonly options: LoopOptions
  private events: Event[] = []
  private isScheduled = false
  private isStopped = false
  /** How many records the ledger has been given, by the core and by others, and how many of them are durable. */
  private position = 0
  private synced = 0
  /** Done in this order, each once the ledger is durable up to its position. */
  private readonly waitingForSync: { readonly position: number; readonly act: () => void }[] = []
  /** The core counts only its own records: which count of the core belongs to which position of the ledger. */
  private readonly positions: { readonly ledger: number; readonly core: number }[] = []
  private coreSynced = 0
  private readonly applyQueue: ApplyQueue
  /** The notice that the priest has left, held back until the law has applied everything. */
  private leftNotice: Notice | null = null
  /** Peers for which a page is being read from the ledger. */
  private readonly readingFor = new Set<Name>()
  /** By peer, since it last connected. */
  private readonly lastPages = new Map<Name, SentPage>()
  /** By peer: the page that it asked for while it could not be sent. */
  private readonly postponedPages = new Map<Name, number>()
  /** This priest's last question for a page, if its law is so far behind that it need not catch up faster. */
  private heldQuestion: { readonly to: Name; readonly message: Message } | null = null
  private lastTickAt: number
  /** When the timer fires for the next tick. */
  private dueAt = Number.POSITIVE_INFINITY
  /** Since when the law has let syncs go first. */
  private lawWaitsSince: number | null = null
  private cancelTick: () => void = () => {}

  constructor(options: LoopOptions) {
    this.options = options
    const { law, clock, listener } = options
    this.applyQueue = new ApplyQueue({
      law,
      clock,
      onApplied: (number, outcome) => listener.onApplied(number, outcome),
    })
    this.lastTickAt = options.clock.now()
    this.sleep()
  }

  /** Adds an event to this turn. */
  post(event: Event): void {
    this.events.push(event)
    this.schedule()
  }

  /** Makes a turn end soon, even if no event was posted. */
  schedule(): void {
    if (this.isScheduled || this.isStopped) return
    this.isScheduled = true
    this.options.endOfTurn(() => this.stopOnError(() => this.turn()))
  }

  /** Writes records that do not come from the core. @returns the position of the last one */
  write(records: readonly LedgerRecord[]): number {
    this.position = this.options.ledger.append(records)
    this.schedule()
    return this.position
  }

  /** The ledger is durable up to this position, which is the end of this batch. */
  onSynced(position: number, batch: number, tookMs?: number): void {
    invariant(position >= this.synced, 'a record that is durable stays so')
    this.synced = position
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
   * While the law is rebuilt, it has applied a decree that passed earlier. The core is told at once, ahead of the
   * events of this turn: it has to know of a change of the roll before anything that follows from later decrees.
   */
  appliedInRebuild(number: number, outcome: DecreeOutcome): void {
    const change = rollChangeBy(outcome)
    const { level, plan = null } = this.options.law
    this.step({ type: 'Applied', upTo: number, rolls: change === null ? [] : [change], level, plan })
    this.schedule()
  }

  /**
   * The law did not finish in its slice of time. Before it goes on, the next turn has to handle everything that has
   * arrived.
   */
  get isLawBehind(): boolean {
    return this.applyQueue.isBehind
  }

  /** Decrees that have passed and were not applied yet. */
  get unappliedDecrees(): readonly Decree[] {
    return this.applyQueue.decrees
  }

  /** Ends all turns, ticks and messages. */
  stop(): void {
    this.isStopped = true
    this.cancelTick()
  }

  /** One step of the core, within the turn that is about to end. */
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

  /** After an error nothing goes on: an invariant does not hold, or the law threw. */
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

  private turn(): void {
    const { clock, core, listener, messagebook } = this.options
    // If the process was paused, the core has to learn of that before it acts on what has arrived meanwhile.
    if (clock.now() - this.lastTickAt >= AWAKE_TICK_MS) this.tick()
    // This list grows during the loop: messages of the priest to itself are handled in the same turn.
    for (let i = 0; i < this.events.length; i++) {
      const event = this.events[i]
      if (event !== undefined) this.step(event)
    }
    this.events = []
    // New decrees are on their way to the disk and to the peers before the law applies the ones before them.
    const lawWaits = !this.applyQueue.isEmpty && this.flush() && !core.presides && !this.isLawBehind
    if (!lawWaits) this.applySlice()
    listener.onTurnEnds()
    if (!lawWaits) this.applyPassed()
    // Calls of `schedule` up to here were for this turn.
    this.isScheduled = false
    if (this.events.length > 0 || this.isLawBehind) this.schedule()
    this.flush()
    listener.onTurnEnded()
    messagebook?.endTurn()
    this.sleep()
  }

  /**
   * Sends the messages and writes the batch of this turn.
   * @returns whether a sync has begun. In that case the law of a priest that does not preside waits for a turn
   * without one, or for the next tick. No citizen waits for this law, and on a busy machine the thread that runs the
   * sync might get no processor until the law is done.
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
      this.position = ledger.append(effects.writes)
      this.positions.push({ ledger: this.position, core: core.position })
    }
    for (const outgoing of effects.afterSync) this.afterSync(() => this.sendSynced(outgoing))
    for (const { to, message } of effects.now) if (to !== me.name) this.send(to, message, now)
    for (const { tag, number } of effects.proposed) listener.onProposed(tag, number)
    for (const { tag, why } of effects.failed) listener.onFailed(tag, why)
    this.applyQueue.add(effects.passed)
    // The listener may ask the law when it gets a notice, or end this loop.
    if (effects.notices.length > 0) this.applyPassed()
    for (const notice of effects.notices) this.notify(notice)
    for (const { tag, atLeast } of effects.confirmed) listener.onConfirmed(tag, atLeast)
    for (const { to, after } of effects.pages) this.sendPage(to, after)
  }

  /** Applies decrees that have passed, unless the law is behind: then it has already used its slice of this turn. */
  private applyPassed(): void {
    if (!this.isLawBehind) this.applySlice()
  }

  private applySlice(): void {
    if (this.applyQueue.isEmpty) return
    this.lawWaitsSince = null
    const rolls = this.applyQueue.applySlice()
    const behind = this.isLawBehind ? this.applyQueue.count : 0
    const { number: upTo, level, plan = null } = this.options.law
    this.step({ type: 'Applied', upTo, rolls, behind, level, plan })
    const { leftNotice } = this
    if (leftNotice === null || this.isLawBehind) return
    this.leftNotice = null
    this.notify(leftNotice)
  }

  /** The notice that the priest has left ends it, so the citizens whose decrees have passed are answered first. */
  private notify(notice: Notice): void {
    if (notice.event === 'left' && this.isLawBehind) this.leftNotice = notice
    else this.options.listener.onNotice(notice)
  }

  /** Acts once everything written so far is durable, and after all that was held back earlier. */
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
   * A priest is a voter like any other: its own promises and votes come back to it as messages once its ledger holds
   * them.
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
   * Sends a page of decrees to a peer that is behind: one at a time, and none while the peer has not taken what it was
   * sent before, so that memory stays bounded. A page that it asks for meanwhile is sent as soon as there is room.
   * Otherwise a peer on a slow link would have to ask again, and nothing would pass while a majority needs it.
   */
  private sendPage(to: Name, after: number): void {
    const { me, ledger, core, listener, messenger, clock } = this.options
    const last = this.lastPages.get(to)
    if (this.readingFor.has(to) || !this.hasRoomForPage(to)) {
      // If it asks for the last page again, that one is still on its way.
      if (last?.after !== after) this.postponedPages.set(to, after)
      return
    }
    this.postponedPages.delete(to)
    // Over a slow link, each copy would hold up the heartbeats for seconds.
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
        if (unreadable !== null && !isCut) listener.onUnreadable(unreadable)
        const decrees = run.decrees.slice(0, PAGE_DECREES)
        const page: Message = { type: 'Page', from: run.from, decrees, passedTo: core.passedTo }
        if (to === me.name) return this.post({ type: 'Received', from: me, message: page })
        this.send(to, page)
        if (decrees.length > 0) sent.sentAt = clock.now()
        this.schedule()
      }),
    )
  }

  /** A page for this priest itself goes to its law, which may be slower than its disk. */
  private hasRoomForPage(to: Name): boolean {
    const { me, messenger } = this.options
    return to === me.name ? !this.applyQueue.isHalfFull : messenger.bufferedBytes(to) <= PAGE_BYTES
  }

  private forgetPagesOf(name: Name): void {
    this.lastPages.delete(name)
    this.postponedPages.delete(name)
  }

  /** Sets the one timer of the loop. It is left alone unless it would come too late, or much too early. */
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
    // An overdue tick stays overdue, since the core must learn how late it is.
    if (this.isStopped || this.dueAt <= now || (this.dueAt <= dueAt && dueAt < this.dueAt + TICK_MS)) return
    this.cancelTick()
    // If this turn has outlasted the longest sleep, the next tick counts as late.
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
    this.sleep()
  }
}
