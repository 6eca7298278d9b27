import { type KeyValueLaw, memoryOf } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import type { LegislatorCore } from '@paxon/synod'
import { type CitizenReply, type CitizenRequest, type LawState, ParliamentError } from '@paxon/wire'
import type { LawKeeper } from '../law/law-keeper.js'
import { hasFailed } from '../law/law-state.js'
import { roomBeside, shareOf } from '../memory-budget.js'
import { TURN_BYTES_MAX, TurnBudget } from '../request-limits.js'
import { errorReply } from '../requester.js'
import { KeptCopies } from './kept-copies.js'
import { CHANGES_BYTES_MAX, RecentChanges } from './recent-changes.js'
import { nameIn, questionFor, TopicIndex } from './topics.js'

/** The connection of a citizen that watches. */
export interface Watcher {
  /** The replies of one turn leave together. */
  push(reply: CitizenReply): void
  /** Bytes that were sent to the citizen and not taken by the network yet. */
  readonly unreadBytes: number
}

export interface WatchesOptions {
  readonly me: string
  readonly clock: Clock
  /** The last decree that the law has applied, and whether its answers may be given. */
  readonly keeper: Pick<LawKeeper, 'number' | 'state' | 'inquire'>
  readonly core: Pick<LegislatorCore, 'presidentName' | 'isBehind'>
}

type WatchRequest = Extract<CitizenRequest, { type: 'watch' }>

interface Watch extends Readonly<Omit<WatchRequest, 'type'>> {
  readonly watcher: Watcher
  /**
   * `waiting`: for the law to come as far as the citizen has seen. `lost`: some changes were not sent, and the state is
   * sent once the citizen has read what it has, or once the law answers again.
   */
  phase: 'waiting' | 'live' | 'lost'
}

/** The most watches of one citizen. */
export const WATCHES_OF_CITIZEN_MAX = 10_000
/** The most watches of all citizens of a priest. */
export const WATCHES_MAX = 100_000
/** What V8 needs for a watch beside the characters of its topic, about. */
const WATCH_BYTES = 280
/** What it needs for an event until it is sent, and for a body beside its bytes. */
const EVENT_BYTES = 64
const BODY_BYTES = 200
/** With more unread bytes a citizen gets no more changes, and a fresh state when it has read half of them. */
export const LAG_BYTES_MAX = 4 * 1024 * 1024
/** How often citizens are told how far they have seen everything, ms. */
export const SEEN_MS = 5_000
/** The same while so much changes that their place would soon not be known any more, ms. */
const SEEN_MS_MIN = 1_000
const SEEN_BYTES = 4 * 1024 * 1024
/** With more watchers, their mirrors are asked to leave so many ms between their reads. */
const CROWD = 1_024
const PACE_MS = 3_000
/** After the last watch has ended, changes are noted for so long, ms, since its citizen may come back. */
const UNWATCHED_MS = 60_000

const NO_BYTES: Uint8Array = new Uint8Array(0)

/** The index has another text with the name of a lock for each who waits for it. */
const bytesOf = ({ topic }: Pick<Watch, 'topic'>): number =>
  WATCH_BYTES + ('lease' in topic ? 2 : 1) * memoryOf(nameIn(topic))

/**
 * What citizens follow at this priest. Changes come from its own law, so any priest can serve a watch, and each change
 * is sent once and in the order of the decrees. A citizen goes on at another priest from the last decree that it has
 * seen; where the changes since then are not known, it gets the state instead.
 */
export class Watches {
  readonly copies: KeptCopies
  private readonly law: KeyValueLaw
  /** Why the law does not know a question yet, because of the parliament's feature level. */
  private readonly refusalForLevel: (question: Uint8Array) => ParliamentError | null
  private readonly options: WatchesOptions
  private readonly recent = new RecentChanges()
  private readonly index = new TopicIndex<Watch>()
  private readonly byWatcher = new Map<Watcher, Map<number, Watch>>()
  private count = 0
  private watchBytes = 0
  /** The memory of the events that this turn has made. Many events may share a body. */
  private readonly turn = { eventBytes: 0, lastBody: NO_BYTES }
  private readonly states: TurnBudget
  private readonly waiting = new Set<Watch>()
  private readonly lost = new Set<Watch>()
  private seenAt = 0
  private addedWhenSeen = 0
  /** The decree of the last `seen`, and those of a crowd whose mirrors were answered since then. */
  private seenDecree = 0
  private readonly paced = new Set<object>()
  /** When there was a watch last. */
  private watchedAt = 0

  constructor(law: KeyValueLaw, options: WatchesOptions, refusalForLevel: Watches['refusalForLevel']) {
    this.law = law
    this.refusalForLevel = refusalForLevel
    this.options = options
    const { clock } = options
    this.states = new TurnBudget(clock)
    this.copies = new KeptCopies(law, clock, () => Math.min(shareOf(law), roomBeside(law) - this.bytes))
    this.forgetChanges()
  }

  /** How many watches there are. */
  get size(): number {
    return this.count
  }

  /** The memory that watches and their changes take. */
  get bytes(): number {
    return this.watchBytes + this.recent.bytes
  }

  /** How many citizens watch. */
  get watchers(): number {
    return this.byWatcher.size
  }

  /** `owed`: a watch of this citizen lacks changes that the law has applied, until it gets the state. */
  standingOf(citizen: object): 'no watcher' | 'served' | 'owed' {
    const byCitizen: ReadonlyMap<object, ReadonlyMap<number, Watch>> = this.byWatcher
    const own = byCitizen.get(citizen)
    if (own === undefined) return 'no watcher'
    if (this.lost.size > 0) for (const { phase } of own.values()) if (phase === 'lost') return 'owed'
    return 'served'
  }

  /** A mirror of this citizen is being answered. @returns after how many ms it should ask again; null for as usual */
  pace(citizen: object): number | null {
    if (this.watchers <= CROWD) return null
    this.paced.add(citizen)
    return PACE_MS
  }

  watch(watcher: Watcher, request: WatchRequest): void {
    const { me } = this.options
    const { id, topic, after, seen } = request
    const refuse = (error: ParliamentError) => watcher.push(errorReply(id, error))
    let question: Uint8Array
    try {
      question = questionFor(topic)
    } catch (error) {
      if (!(error instanceof RangeError)) throw error
      return refuse(new ParliamentError('BAD_REQUEST', error.message))
    }
    const refusal = this.refusalForState() ?? this.refusalForLevel(question)
    if (refusal !== null) return refuse(refusal)
    const own = this.byWatcher.get(watcher) ?? new Map<number, Watch>()
    if (own.size >= WATCHES_OF_CITIZEN_MAX)
      return refuse(
        new ParliamentError('BAD_REQUEST', `a citizen may have ${WATCHES_OF_CITIZEN_MAX} watches: end some`),
      )
    if (this.count >= WATCHES_MAX || this.watchBytes + bytesOf(request) > shareOf(this.law))
      return refuse(new ParliamentError('OVERLOADED', `${me} serves ${this.count} watches already: ask another priest`))
    // An id that is used twice replaces the first watch.
    this.unwatch(watcher, id)
    this.noteChanges()
    const watch: Watch = { id, topic, after, seen, watcher, phase: 'waiting' }
    this.byWatcher.set(watcher, own)
    own.set(id, watch)
    this.count += 1
    this.watchBytes += bytesOf(watch)
    this.index.add(topic, watch)
    this.waiting.add(watch)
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
  }

  /** The law has applied this decree, and its outcome may be told to citizens. */
  applied(number: number): void {
    this.copies.dropCostly()
    if (this.count === 0) return
    const { last } = this.recent
    if (last?.number === number)
      this.index.distribute(last.changes, (watch, body) => this.send(watch, number, body), number)
  }

  /** Called at the end of each turn, before its replies leave. */
  turnEnds(): void {
    this.beginWaiting()
    const { turn } = this
    // The next tick may be 200 ms away, and a thousand states would then take minutes.
    if (this.states.isUsedUp) this.options.clock.after(0, () => this.resumeLost())
    this.states.renew()
    turn.eventBytes = 0
    turn.lastBody = NO_BYTES
  }

  /**
   * Begins the watches whose decree the law has reached. Each gets the changes since then if they are known, and else
   * the state. Thousands may come at once when a priest has failed, so they go through the changes together.
   */
  private beginWaiting(): void {
    if (this.waiting.size === 0 || this.options.keeper.state !== 'good') return
    const index = new TopicIndex<Watch>()
    let from = Number.POSITIVE_INFINITY
    for (const watch of this.waiting) {
      if (!this.hasCaughtUpWith(watch)) continue
      const { id, topic, after } = watch
      this.waiting.delete(watch)
      watch.phase = 'live'
      if (after === null || !this.recent.hasAllAfter(after)) {
        this.sendState(watch)
        continue
      }
      watch.watcher.push({ type: 'watching', id, decree: after })
      index.add(topic, watch)
      from = Math.min(from, after)
    }
    if (from === Number.POSITIVE_INFINITY) return
    for (const { number, changes } of this.recent.after(from))
      index.distribute(
        changes,
        (watch, body) => {
          if (number > (watch.after ?? 0)) this.send(watch, number, body)
        },
        number,
      )
  }

  /**
   * While the law is rebuilt, nothing is known of what it has told before: everybody gets the state afterwards. If it
   * will not answer any more, citizens have to ask another priest.
   */
  lawStateChanged(state: LawState): void {
    this.copies.clear()
    if (state === 'rebuilding') {
      this.recent.clear()
      for (const watch of this.all()) this.lose(watch)
      return
    }
    if (state === 'good') {
      if (this.law.onChanges !== null) this.recent.startAt(this.options.keeper.number)
      return this.resumeLost()
    }
    this.endAll(this.refusalForState() ?? new ParliamentError('BEHIND', `the law of ${this.options.me} is ${state}`))
  }

  /** Called regularly. */
  tick(now: number): void {
    this.copies.dropOld()
    if (this.count > 0) this.watchedAt = now
    else if (now - this.watchedAt >= UNWATCHED_MS) this.forgetChanges()
    if (this.count === 0) return
    this.resumeLost()
    const { core, keeper } = this.options
    this.recent.bytesMax = Math.min(CHANGES_BYTES_MAX, (roomBeside(this.law) - this.watchBytes) / 2)
    const addedBytes = this.recent.added - this.addedWhenSeen
    if (now - this.seenAt < (addedBytes > SEEN_BYTES ? SEEN_MS_MIN : SEEN_MS)) return
    // A president resigns without a majority. So a priest that hears one, and lacks no decree, has missed no change.
    if (keeper.state !== 'good' || core.presidentName === null || core.isBehind) return
    this.seenAt = now
    this.addedWhenSeen = this.recent.added
    const behind = new Set([...this.lost].map(({ watcher }) => watcher))
    // While no decree passes, it would tell those nothing that the answers to their mirrors have not.
    if (keeper.number !== this.seenDecree) this.paced.clear()
    for (const watcher of this.byWatcher.keys())
      if (!behind.has(watcher) && !this.paced.has(watcher)) watcher.push({ type: 'seen', decree: keeper.number })
    this.seenDecree = keeper.number
    this.paced.clear()
  }

  /** This priest leaves, or opens its ledger again. */
  end(): void {
    this.endAll(new ParliamentError('NO_PRESIDENT', `${this.options.me} leaves`))
  }

  private endAll(why: ParliamentError): void {
    for (const { watcher, id } of this.all()) watcher.push(errorReply(id, why))
    for (const watcher of [...this.byWatcher.keys()]) this.watcherGone(watcher)
    this.copies.clear()
  }

  /** Notes all changes from now on. This makes each write more expensive, so it is done only where somebody watches. */
  private noteChanges(): void {
    if (this.law.onChanges !== null) return
    this.law.onChanges = (number, changes) => this.recent.add({ number, changes })
    this.recent.startAt(this.options.keeper.number)
    this.watchedAt = this.options.clock.now()
  }

  private forgetChanges(): void {
    if (this.law.onChanges === null) return
    this.law.onChanges = null
    this.recent.clear()
  }

  private refusalForState(): ParliamentError | null {
    const { me, keeper } = this.options
    if (keeper.state === 'good') return null
    const code = hasFailed(keeper.state) ? 'LAW_NOT_DETERMINISTIC' : 'BEHIND'
    return new ParliamentError(code, `the law of ${me} is ${keeper.state}`, 'none')
  }

  private *all(): Iterable<Watch> {
    for (const own of this.byWatcher.values()) yield* own.values()
  }

  private forget(watch: Watch): void {
    this.count -= 1
    this.watchBytes -= bytesOf(watch)
    this.index.remove(watch.topic, watch)
    this.waiting.delete(watch)
    this.lost.delete(watch)
  }

  private hasCaughtUpWith({ after, seen }: Watch): boolean {
    return this.options.keeper.number >= Math.max(after ?? 0, seen)
  }

  /** A citizen gets it later if it has too much to read, or if this turn has made too many states. */
  private sendState(watch: Watch): void {
    if (watch.watcher.unreadBytes > LAG_BYTES_MAX || this.states.isUsedUp) return this.lose(watch)
    const { keeper } = this.options
    const { id, topic } = watch
    this.lost.delete(watch)
    watch.phase = 'live'
    const { number } = keeper
    const answer = this.states.timed(() => keeper.inquire(questionFor(topic)))
    if (answer.kind === 'unanswered') return
    this.states.bytes += EVENT_BYTES + BODY_BYTES + answer.bytes.length
    this.copies.keepFor(answer.bytes, number)
    watch.watcher.push({ type: 'state', id, decree: number, body: answer.bytes })
  }

  private send(watch: Watch, decree: number, body: Uint8Array): void {
    if (watch.phase !== 'live') return
    const { turn } = this
    if (watch.watcher.unreadBytes > LAG_BYTES_MAX || turn.eventBytes > TURN_BYTES_MAX) return this.lose(watch)
    turn.eventBytes += EVENT_BYTES + (body === turn.lastBody ? 0 : BODY_BYTES + body.length)
    turn.lastBody = body
    watch.watcher.push({ type: 'event', id: watch.id, decree, body })
  }

  private lose(watch: Watch): void {
    if (watch.phase === 'waiting') return
    watch.phase = 'lost'
    this.lost.add(watch)
  }

  private resumeLost(): void {
    if (this.options.keeper.state !== 'good') return
    for (const watch of this.lost) if (watch.watcher.unreadBytes <= LAG_BYTES_MAX / 2) this.sendState(watch)
  }
}
