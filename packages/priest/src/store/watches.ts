import { hasMore, type KeyValueLaw } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import type { LegislatorCore } from '@paxon/synod'
import {
  ALL_WATCHES,
  badRequest,
  CHANGES_VERSION,
  type CitizenReply,
  type CitizenRequest,
  ParliamentError,
  WINDOW_BYTES,
} from '@paxon/wire'
import type { LawKeeper } from '../law/law-keeper.js'
import { roomBeside, shareOf } from '../memory-budget.js'
import { UNSENT_BYTES_MAX } from '../request-limits.js'
import { errorReply } from '../requester.js'
import type { Scheduler } from '../scheduler.js'
import { CatchUp } from './catch-up.js'
import type { ChangeHistory } from './change-history.js'
import { KeptCopies } from './kept-copies.js'
import { PastStates } from './past-states.js'
import { questionFor, type SharedBody, TopicIndex } from './topics.js'
import {
  bytesOf,
  hasRoom,
  isReading,
  type Lack,
  send,
  useWindow,
  type Watch,
  type Watcher,
  type WatchRequest,
  wantsEachChange,
  watchFor,
} from './watch-kinds.js'

export interface WatchesOptions {
  readonly me: string
  readonly clock: Clock
  readonly scheduler: Scheduler
  /** The last decree that the law has applied, and whether its answers may be given. */
  readonly keeper: Pick<LawKeeper, 'number' | 'verdict' | 'inquire'>
  readonly core: Pick<LegislatorCore, 'presidentName' | 'isBehind' | 'state' | 'passedTo'>
  readonly history: Pick<
    ChangeHistory,
    | 'last'
    | 'agreedTo'
    | 'bytesAfter'
    | 'read'
    | 'keepTail'
    | 'unwatched'
    | 'from'
    | 'since'
    | 'findDate'
    | 'pastSource'
  >
}

type Reach = Extract<CitizenReply, { type: 'watching' }>['reach']

/** The most watches of one citizen. */
export const WATCHES_OF_CITIZEN_MAX = 10_000
/** The most watches of all citizens of a priest. */
export const WATCHES_MAX = 100_000
/** What V8 needs for an event until it is sent, and for a body beside its bytes. */
const EVENT_BYTES = 64
const BODY_BYTES = 200
/** A watch is far behind if more bytes of the ledger follow its place. */
export const FAR_BYTES = 4 * 1024 * 1024
/** The most citizens that begin far behind and have not caught up. */
export const FAR_CITIZENS_MAX = 2_048
/** If the disk gives no changes for this time, ms, those who wait for them go on without it. */
export const STUCK_MS = 2_000
/** How often citizens are told how far they have seen everything, ms. */
export const SEEN_MS = 5_000
/** The same while so much is written that their place would soon be far behind, ms. */
const SEEN_MS_MIN = 1_000
/** With more watchers, their mirrors are asked to leave so many ms between their reads. */
const CROWD = 1_024
const PACE_MS = 3_000

const NO_BYTES: Uint8Array = new Uint8Array(0)

/**
 * What citizens follow at this priest. Changes come from its own law, so any priest can serve a watch, and each change
 * is sent once and in the order of the decrees. A watch is a place in that order: one that has no room for a change, or
 * that begins at an earlier decree, is behind until it has caught up from the history.
 */
export class Watches {
  readonly copies: KeptCopies
  private readonly law: KeyValueLaw
  /** Why the law does not know a question yet, because of the parliament's feature level. */
  private readonly refusalForLevel: (question: Uint8Array) => ParliamentError | null
  private readonly options: WatchesOptions
  private readonly catchUp: CatchUp
  /** Null for a subclass of the store. */
  private readonly pasts: PastStates | null
  private readonly index = new TopicIndex<Watch>()
  private readonly byWatcher = new Map<Watcher, Map<number, Watch>>()
  private count = 0
  private watchBytes = 0
  /** The memory of the events that this turn has made. Many events may share a body, in each of its two forms. */
  private readonly turn = { eventBytes: 0, lastBodies: [NO_BYTES, NO_BYTES] }
  /** Those that wait for the law to come as far as their citizens have seen. */
  private readonly waiting = new Set<Watch>()
  private readonly far = new Set<Watcher>()
  /** By citizen, the new watches that are told their place before its next check is answered. */
  private readonly checking = new WeakMap<object, Set<Watch>>()
  private seenAt = 0
  /** The decree of the last `seen`, and the citizens whose mirrors were answered since then. */
  private seenDecree = 0
  private readonly paced = new Set<object>()

  constructor(law: KeyValueLaw, options: WatchesOptions, refusalForLevel: Watches['refusalForLevel']) {
    this.law = law
    this.refusalForLevel = refusalForLevel
    this.options = options
    const { clock, scheduler, history, keeper } = options
    this.catchUp = new CatchUp({
      history,
      clock,
      scheduler,
      applied: () => (keeper.verdict.mayRead ? keeper.number : null),
      sendState: (watch) => (isReading(watch) ? this.breakOff(watch) : this.sendState(watch)),
      advanced: (watch, after) =>
        watch.kind === 'past' ? this.pastAdvanced(watch, after) : this.tellProgress(watch, after),
    })
    const done = (watch: Watch, lack: Lack | null) => this.endPast(watch, lack)
    this.pasts = history.pastSource && new PastStates({ ...history.pastSource, clock, scheduler, done })
    this.copies = new KeptCopies(law, clock, () => Math.min(shareOf(law), roomBeside(law) - this.bytes))
  }

  /** How many watches there are. */
  get size(): number {
    return this.count
  }

  get behindCount(): number {
    return this.catchUp.readers.size
  }

  /** The memory that watches take. */
  get bytes(): number {
    return this.watchBytes
  }

  /** How many citizens watch. */
  get watchers(): number {
    return this.byWatcher.size
  }

  countOf(citizen: object): number {
    const byCitizen: ReadonlyMap<object, ReadonlyMap<number, Watch>> = this.byWatcher
    return byCitizen.get(citizen)?.size ?? 0
  }

  /** `owed`: a watch of this citizen that may be a mirror lacks changes that the law has applied. */
  standingOf(citizen: object): 'no watcher' | 'served' | 'owed' {
    const byCitizen: ReadonlyMap<object, unknown> = this.byWatcher
    return !byCitizen.has(citizen) ? 'no watcher' : this.catchUp.owes(citizen) ? 'owed' : 'served'
  }

  /** A check of this citizen is being answered. @returns after how many ms it should ask again; null for as usual */
  pace(citizen: object): number | null {
    this.paced.add(citizen)
    for (const watch of this.checking.get(citizen) ?? [])
      if (!this.waiting.has(watch) && !this.catchUp.readers.has(watch))
        watch.watcher.push({ type: 'watching', id: watch.id, decree: this.options.keeper.number })
    this.checking.delete(citizen)
    return this.watchers > CROWD ? PACE_MS : null
  }

  watch(watcher: Watcher, request: WatchRequest): void {
    const { id, seen, unconfirmed } = request
    const watch = watchFor(request, watcher, unconfirmed ? Math.max(seen, this.options.core.passedTo) : seen)
    if (watch === null)
      return watcher.push(
        errorReply(id, badRequest('a request for the history must be about keys, and must state its "room"')),
      )
    const refusal = this.refusalToServe(request) ?? this.refusalForLimits(watch)
    if (refusal !== null) return watcher.push(errorReply(id, refusal))
    if (this.beginsFarBehind(watch)) this.far.add(watcher)
    const own = this.byWatcher.get(watcher) ?? new Map<number, Watch>()
    // An id that is used twice replaces the first watch.
    this.unwatch(watcher, id)
    this.law.tellsLocks = true
    this.byWatcher.set(watcher, own)
    own.set(id, watch)
    this.count += 1
    this.watchBytes += bytesOf(watch)
    this.waiting.add(watch)
    if (request.checks) this.checking.set(watcher, (this.checking.get(watcher) ?? new Set<Watch>()).add(watch))
  }

  private refusalToServe({ topic, unconfirmed, past }: WatchRequest): ParliamentError | null {
    const { me, core } = this.options
    if (past && this.pasts === null)
      return badRequest('only the built-in store can tell its past: this parliament has a subclass of it')
    let question: Uint8Array
    try {
      question = questionFor(topic)
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      return badRequest(error.message)
    }
    const refusal = this.refusalForState() ?? this.refusalForLevel(question)
    if (refusal !== null || !unconfirmed || core.state === 'legislator') return refusal
    return new ParliamentError(
      'BEHIND',
      `no majority answers, and ${me} cannot answer alone: it has no vote, so its copy of the store may be incomplete`,
    )
  }

  private refusalForLimits(watch: Watch): ParliamentError | null {
    const { me } = this.options
    if ((this.byWatcher.get(watch.watcher)?.size ?? 0) >= WATCHES_OF_CITIZEN_MAX)
      return badRequest(`a citizen may have ${WATCHES_OF_CITIZEN_MAX} watches: end some`)
    if (this.count >= WATCHES_MAX || this.watchBytes + bytesOf(watch) > shareOf(this.law))
      return new ParliamentError('OVERLOADED', `${me} serves ${this.count} watches already: ask another priest`)
    if (this.far.size >= FAR_CITIZENS_MAX && !this.far.has(watch.watcher) && this.beginsFarBehind(watch))
      return new ParliamentError(
        'OVERLOADED',
        `${FAR_CITIZENS_MAX} clients catch up at ${me} already: ask another priest`,
      )
    return null
  }

  private beginsFarBehind(watch: Watch): boolean {
    const readsHistory = isReading(watch) || (watch.kind === 'changes' && watch.after !== null)
    return readsHistory && this.options.history.bytesAfter(watch.after ?? 0) > FAR_BYTES
  }

  more(watcher: Watcher, { id, room }: Extract<CitizenRequest, { type: 'more' }>): void {
    const watch = this.byWatcher.get(watcher)?.get(id)
    if (watch !== undefined && wantsEachChange(watch)) watch.room += room
    if (id === ALL_WATCHES || (watch !== undefined && (watch.kind === 'past' || this.catchUp.readers.has(watch))))
      this.options.scheduler.wake()
  }

  unwatch(watcher: Watcher, id: number): void {
    const own = this.byWatcher.get(watcher)
    const watch = own?.get(id)
    if (own === undefined || watch === undefined) return
    own.delete(id)
    if (own.size === 0) this.byWatcher.delete(watcher)
    this.forget(watch)
  }

  /** The connection has ended. */
  watcherGone(watcher: Watcher): void {
    for (const watch of this.byWatcher.get(watcher)?.values() ?? []) this.forget(watch)
    this.byWatcher.delete(watcher)
    this.paced.delete(watcher)
    this.far.delete(watcher)
  }

  /** The law has applied this decree, and its outcome may be told to citizens. */
  applied(number: number): void {
    this.copies.dropCostly()
    if (this.count === 0) return
    const { last } = this.options.history
    if (last.length > 0) this.index.distribute(last, (watch, body) => this.changed(watch, number, body), number)
  }

  /** Called at the end of each turn, before its replies leave. */
  turnEnds(): void {
    if (this.waiting.size > 0 && this.options.keeper.verdict.mayRead) this.beginWaiting()
    this.turn.eventBytes = 0
    this.turn.lastBodies.fill(NO_BYTES)
  }

  /** Begins the watches whose decree the law has reached. */
  private beginWaiting(): void {
    const { number } = this.options.keeper
    for (const watch of this.waiting) {
      if (number < watch.beginsAt) continue
      if (watch.kind === 'past') this.beginPast(watch)
      else if (watch.kind !== 'history') this.beginWatch(watch)
      else if (this.options.history.findDate(watch.upTo)) this.beginReading(watch)
    }
  }

  private beginWatch(watch: Watch): void {
    const { id, topic, after } = watch
    this.waiting.delete(watch)
    this.index.add(topic, watch)
    if (after !== this.options.keeper.number) this.fallBehind(watch, after)
    if (watch.after !== null) watch.watcher.push({ type: 'watching', id, decree: watch.after })
  }

  /** A reading of the history is behind until it ends, so it needs no place in the index. */
  private beginReading(watch: Watch): void {
    const { from, since } = this.options.history
    const after = watch.after ?? Math.min(from - 1, watch.upTo)
    this.waiting.delete(watch)
    this.fallBehind(watch, after)
    this.tellProgress(watch, after, { from, since })
  }

  private beginPast(watch: Watch): void {
    const { base = null, oldest = null } = this.pasts?.begin(watch, this.options.history.from) ?? {}
    const decree = base ?? watch.upTo
    this.waiting.delete(watch)
    watch.watcher.push({ type: 'watching', id: watch.id, decree, past: { base: decree, oldest } })
    if (base === null) this.endPast(watch, 'cut')
    else if (base === watch.upTo) this.pasts?.sendKeys(watch)
    else this.fallBehind(watch, base)
  }

  private pastAdvanced(watch: Watch, decree: number): void {
    watch.watcher.push({ type: 'watching', id: watch.id, decree })
    if (decree < watch.upTo) return
    this.catchUp.delete(watch)
    this.pasts?.sendKeys(watch)
  }

  private endPast(watch: Watch, lack: Lack | null): void {
    watch.lacks = lack
    if (lack !== null) return void this.breakOff(watch)
    watch.watcher.push({ type: 'watching', id: watch.id, decree: watch.upTo, isLast: true })
    this.unwatch(watch.watcher, watch.id)
  }

  private tellProgress({ watcher, id, upTo }: Watch, decree: number, reach?: Reach): void {
    watcher.push({ type: 'watching', id, decree, ...(reach && { reach }) })
    if (decree >= upTo) this.unwatch(watcher, id)
  }

  /**
   * While the law is rebuilt, what it has told since its last agreed snapshot may be wrong, so the state follows. If
   * it will not answer any more, citizens have to ask another priest.
   */
  verdictChanged(): void {
    this.copies.clear()
    if (this.options.keeper.verdict.action === 'wait') {
      this.catchUp.reset()
      const { agreedTo } = this.options.history
      const isRight = (watch: Watch) => this.catchUp.readers.has(watch) && (watch.after ?? 0) <= agreedTo
      for (const watch of this.all())
        if (!this.waiting.has(watch)) this.fallBehind(watch, isRight(watch) ? watch.after : null)
      return
    }
    const refusal = this.refusalForState()
    if (refusal === null) this.options.scheduler.wake()
    else this.endAll(refusal)
  }

  /** Called regularly. */
  tick(now: number): void {
    this.copies.dropOld()
    if (this.count === 0) return this.options.history.unwatched()
    const { core, keeper, history } = this.options
    const { stuckSince } = this.catchUp
    if (stuckSince !== null && now - stuckSince > STUCK_MS) this.goOnWithoutDisk(now)
    if (now - (this.pasts?.stuckSince ?? now) > STUCK_MS)
      for (const watch of this.pasts?.giveUp() ?? []) this.endForDisk(watch)
    if (now - this.seenAt < SEEN_MS_MIN) return
    if (now - this.seenAt < SEEN_MS && history.bytesAfter(this.seenDecree) <= FAR_BYTES) return
    // A president resigns without a majority. So a priest that hears one, and lacks no decree, has missed no change.
    if (!keeper.verdict.mayRead || core.presidentName === null || core.isBehind) return
    this.seenAt = now
    const behind = this.reviewBehind()
    // While no decree passes, it would tell those nothing that the answers to their mirrors have not.
    if (keeper.number !== this.seenDecree) this.paced.clear()
    for (const [watcher, own] of this.byWatcher) {
      const ids = behind.get(watcher)
      if (ids === undefined ? this.needsSeen(watcher, own) : watcher.version >= CHANGES_VERSION)
        watcher.push({ type: 'seen', decree: keeper.number, ...(ids && { behind: ids }) })
    }
    this.seenDecree = keeper.number
    this.paced.clear()
  }

  /** A watch hands each `seen` to its program. A citizen before 0.6 does not say whether it has only mirrors. */
  private needsSeen(watcher: Watcher, own: ReadonlyMap<number, Watch>): boolean {
    if (!this.paced.has(watcher)) return true
    if (watcher.version < CHANGES_VERSION) return this.watchers <= CROWD
    return [...own.values()].some(wantsEachChange)
  }

  /** This priest leaves, or opens its ledger again. */
  end(): void {
    this.endAll(new ParliamentError('NO_PRESIDENT', `${this.options.me} leaves`))
  }

  /** This priest has failed, and sends nothing more. */
  halt(): void {
    for (const watcher of [...this.byWatcher.keys()]) this.watcherGone(watcher)
    this.copies.clear()
  }

  private endAll(why: ParliamentError): void {
    for (const { watcher, id } of this.all()) watcher.push(errorReply(id, why))
    this.halt()
  }

  /** Tells those that catch up how far they have got, since few changes may concern them. @returns their ids */
  private reviewBehind(): Map<Watcher, number[]> {
    const behind = new Map<Watcher, number[]>()
    for (const watch of [...this.catchUp.readers, ...(this.pasts?.readers ?? [])]) {
      const { watcher, id } = watch
      if (watch.after !== null && this.prefersState(watch)) this.fallBehind(watch, null)
      if (watch.after !== null && hasRoom(watch)) watcher.push({ type: 'watching', id, decree: watch.after })
      if (behind.get(watcher)?.push(id) === undefined) behind.set(watcher, [id])
    }
    for (const watcher of this.far) if (!behind.has(watcher)) this.far.delete(watcher)
    return behind
  }

  private goOnWithoutDisk(now: number): void {
    this.catchUp.stuckSince = now
    for (const watch of this.catchUp.readers) {
      if (!wantsEachChange(watch)) watch.after = null
      if (watch.after !== null && hasRoom(watch)) this.endForDisk(watch)
    }
    this.options.scheduler.wake()
  }

  private endForDisk({ watcher, id }: Watch): void {
    const why = new ParliamentError('BEHIND', `the disk of ${this.options.me} is too slow to read old changes`, 'none')
    watcher.push(errorReply(id, why))
    this.unwatch(watcher, id)
  }

  private refusalForState(): ParliamentError | null {
    const { me, keeper } = this.options
    if (keeper.verdict.mayRead) return null
    const code = keeper.verdict.hasFailed ? 'LAW_NOT_DETERMINISTIC' : 'BEHIND'
    return new ParliamentError(code, `the law of ${me} is ${keeper.verdict.why}`, 'none')
  }

  private *all(): Iterable<Watch> {
    for (const own of this.byWatcher.values()) yield* own.values()
  }

  private forget(watch: Watch): void {
    this.count -= 1
    this.watchBytes -= bytesOf(watch)
    this.law.tellsLocks = this.count > 0
    this.index.remove(watch.topic, watch)
    this.checking.get(watch.watcher)?.delete(watch)
    this.waiting.delete(watch)
    this.catchUp.delete(watch)
    this.pasts?.delete(watch)
  }

  private changed(watch: Watch, decree: number, bodyIn: SharedBody): void {
    if (this.catchUp.readers.has(watch)) return
    const { turn } = this
    if (!hasRoom(watch) || turn.eventBytes > UNSENT_BYTES_MAX) return this.fallBehind(watch, decree - 1)
    const body = bodyIn(watch.attached)
    turn.eventBytes += EVENT_BYTES + (turn.lastBodies.includes(body) ? 0 : BODY_BYTES + body.length)
    turn.lastBodies[watch.attached ? 1 : 0] = body
    send(watch, decree, body)
  }

  private fallBehind(watch: Watch, after: number | null): void {
    watch.after = after
    watch.lacks = null
    if (after === null) this.pasts?.delete(watch)
    if (this.prefersState(watch)) watch.after = null
    this.catchUp.add(watch)
  }

  private prefersState({ kind, topic, after }: Watch): boolean {
    if (after === null || kind === 'lock') return true
    if (kind !== 'mirror') return false
    // The state is cheaper once the ledger has grown by more than the store takes.
    return this.options.history.bytesAfter(after) > FAR_BYTES + ('key' in topic ? 0 : this.law.use.usedBytes)
  }

  /** A reading of the history has no use for a state, so an empty one tells it that it cannot go on here. */
  private breakOff({ watcher, id, lacks }: Watch): number {
    const why = {
      ...(lacks !== null && { lacks: true as const }),
      ...(lacks === 'damaged' && { isDamaged: true as const }),
    }
    watcher.push({ type: 'state', id, decree: this.options.keeper.number, ...why, body: NO_BYTES })
    this.unwatch(watcher, id)
    return 0
  }

  private sendState(watch: Watch): number {
    const { keeper } = this.options
    const { id, topic } = watch
    const lacks = watch.lacks !== null
    watch.after = keeper.number
    const question = questionFor(topic, watch.attached && this.law.takesAttached)
    const answer = keeper.inquire(question)
    if (answer.kind === 'unanswered') {
      watch.watcher.push(
        errorReply(id, new ParliamentError('REFUSED_BY_LAW', 'the law threw when asked for the state')),
      )
      this.unwatch(watch.watcher, id)
      return 0
    }
    // The renewals of the citizen wait behind the first page. It chooses the size of later ones itself.
    const room = Math.max(WINDOW_BYTES / 8, watch.watcher.window ?? Infinity)
    const body = 'prefix' in topic && answer.bytes.length > room ? this.law.queryWithin(room, question) : answer.bytes
    const isSplit = hasMore(body) && !hasMore(answer.bytes)
    useWindow(watch, body)
    this.copies.keepFor(body, keeper.number)
    watch.watcher.push({
      type: 'state',
      id,
      decree: keeper.number,
      ...(lacks && { lacks }),
      ...(isSplit && { isSplit }),
      body,
    })
    return body.length
  }
}
