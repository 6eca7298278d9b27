import { drawable, type KeySpan, KeySpans, spanOfKey, spanOfRange, UNACKED_ANSWERS_MAX } from '@paxon/law'
import { SharedTimer } from '@paxon/messenger'
import { encodeTurnWaiting, type Petition, type TurnRequest } from '@paxon/wire'
import {
  CLIENT_TURN_SPANS_MAX,
  CLIENT_TURNS_MAX,
  PARKED_BYTES_MAX,
  PARKED_MAX,
  TURN_SPANS_MAX,
  TURNS_MAX,
} from '../request-limits.ts'
import { mayBeRelease } from '../store/lease-rights.ts'
import { accessesOf, Footprint } from './footprint.ts'
import type { OpenRequests, RequestOptions, RequestQueue } from './open-requests.ts'
import type { PendingRequest } from './request.ts'

/**
 * A session that asks for no turn, such as a loop around `cas`, loses against every turn. After this many losses it
 * gets one unasked, in case it tries again. Calls that ask do so after two.
 */
let LOSSES_MAX = 3
/** An unasked turn lasts this many times as long as the turn before it, since its caller may have to read first. */
const UNASKED_FACTOR = 3

type Phase =
  /** Its read is held, behind other turns. */
  | { readonly is: 'waiting' }
  /** It holds its keys. Its read is answered once the `earlier` writes of them are, so that it shows their values. */
  | { readonly is: 'draining'; readonly earlier: PendingRequest[] }
  /** Its read was answered, and the caller's function runs. */
  | { readonly is: 'granted' }
  /** The caller's write is queued. The queue is not FIFO across clients, so others wait until it is proposed. */
  | { readonly is: 'committing'; readonly commit: PendingRequest }
  /** Nobody has asked for it. It is kept for a session's next conditional write; see `LOSSES_MAX`. */
  | { readonly is: 'unasked'; readonly session: number }

interface Turn {
  /** The caller's own id, with its owner, so that no other account can use or end this turn. */
  readonly id: string
  readonly read: PendingRequest
  /** Its keys and ranges. */
  readonly spans: readonly KeySpan[]
  /** How long the caller needs from the answer to its write, in ms. */
  readonly ms: number
  /** When the caller first asked, by this priest's clock. */
  readonly since: number
  phase: Phase
  begunAt: number
  /** When the turn ends at the latest; while it is waiting, when its caller is told to ask again. */
  endsAt: number
  /** The sessions whose parked writes depend on its keys, and so will lose. Null for an unasked turn. */
  readonly losers: Set<number> | null
  /** The keys and locks of the writes that wait for this turn, by their session. */
  readonly parked: Map<number, Footprint>
}

/** How the requests go on that `KeyTurns` lets go. */
export interface TurnExits {
  /** Whether the rate limit of the read's account allows a turn. If not, the read is an ordinary one. */
  admits(read: PendingRequest): boolean
  propose(write: PendingRequest): void
  answer(read: PendingRequest): void
  /** For a read that this priest cannot answer, because it has resigned. */
  requeue(read: PendingRequest): void
}

/**
 * Gives a caller that keeps losing conflicts its turn. The caller asks with a linearizable read, which the president
 * holds until no older caller wants its keys. The president then parks other writes of those keys, answers the read,
 * and proposes the caller's next write before them.
 *
 * A turn only delays requests, and the caller's write still has its conditions. So no result depends on a turn, and
 * none of this is replicated. "Turns at keys" in docs/internals/PROTOCOL.md has the rules.
 */
export class KeyTurns {
  readonly timer: SharedTimer
  private readonly options: RequestOptions
  private readonly open: OpenRequests
  private readonly exits: TurnExits
  private readonly heldReads: RequestQueue
  private readonly parkedWrites: RequestQueue
  private readonly byId = new Map<string, Turn>()
  /** The turns that have not begun, oldest first. */
  private waiting: Turn[] = []
  private readonly begun = new Set<Turn>()
  /** The keys that the begun turns hold. */
  private readonly byKey = new KeySpans<Turn>()
  /** The turns that each parked write waits for. They had all begun when it arrived, so no write waits for a series. */
  private readonly awaited = new WeakMap<PendingRequest, readonly Turn[]>()
  /** How many turns each session has lost against since it had one itself. */
  private readonly losses = new Map<number, number>()
  /** Whether a waiting turn may be able to begin. */
  private hasChanged = false

  constructor(options: RequestOptions, open: OpenRequests, exits: TurnExits) {
    this.options = options
    this.open = open
    this.exits = exits
    this.heldReads = open.queue('turns')
    this.parkedWrites = open.queue('parked')
    this.timer = new SharedTimer(options.clock, () => options.loop.schedule())
  }

  /**
   * Handles a confirmed read that asks for a turn, or gives one back.
   * @returns whether the read is held; if not, it is an ordinary one
   */
  holds(read: PendingRequest, { id: number, keys, ranges = [], ms, waitedMs }: TurnRequest): boolean {
    const id = idOf(read, number)
    const former = this.byId.get(id)
    if (former !== undefined) this.end(former)
    const spans = [...keys.map(spanOfKey), ...ranges.map(spanOfRange)]
    if (spans.length === 0 || !this.options.store?.bodyRule || !this.hasRoomFor(read, spans.length)) return false
    if (!this.exits.admits(read)) return false
    const since = read.deadline - read.message.left - waitedMs
    const times = { ms, since, begunAt: 0, endsAt: halfTimeOf(read) }
    const turn: Turn = { id, read, spans, ...times, phase: { is: 'waiting' }, losers: new Set(), parked: new Map() }
    this.byId.set(id, turn)
    this.waiting.splice(this.waiting.findLastIndex((other) => other.since <= since) + 1, 0, turn)
    this.heldReads.push(read)
    this.changed()
    return true
  }

  /** Returns whether a new write has to wait for a turn. If so, it leaves through `exits.propose`. */
  parks(write: PendingRequest): boolean {
    const { message: asked } = write
    if (this.begun.size === 0 || asked.type !== 'petition') return false
    const contested = [...this.turnsHolding(accessesOf(write).keys.read)]
    const own =
      asked.turn === undefined
        ? contested.find(({ phase }) => phase.is === 'unasked' && phase.session === asked.session)
        : this.byId.get(idOf(write, asked.turn))
    const isCommit = own?.phase.is === 'granted' || own?.phase.is === 'unasked'
    if (isCommit) this.losses.delete(asked.session)
    // Only a call that has asked for its turn may overtake its session's parked writes, since it began before them.
    if (own?.phase.is === 'unasked' && own.parked.has(asked.session)) {
      this.end(own)
      return this.parks(write)
    }
    const turns = [...this.turnsBefore(write, asked)].filter((turn) => !isCommit || turn !== own)
    if (isCommit && turns.length === 0) own.phase = { is: 'committing', commit: write }
    else if (isCommit) this.end(own)
    if (turns.length === 0) {
      // A session can run only so far ahead of a write that has no answer, after which all its keys would wait.
      if (!isCommit && asked.seq - asked.acked > UNACKED_ANSWERS_MAX / 2)
        for (const turn of this.begun) if (turn.parked.has(asked.session)) this.end(turn)
      return false
    }
    const { parkedWrites } = this
    const hasRoom = parkedWrites.length < PARKED_MAX && parkedWrites.bytes < PARKED_BYTES_MAX
    // The write must keep enough of its time to pass.
    const dueAt = Math.max(halfTimeOf(write), write.deadline - this.options.times.keyTurnMs / 4)
    this.awaited.set(write, turns)
    parkedWrites.push(write)
    for (const turn of turns) {
      turn.parked.getOrInsertComputed(asked.session, () => new Footprint()).add(write)
      if (contested.includes(turn)) turn.losers?.add(asked.session)
      turn.endsAt = Math.min(turn.endsAt, dueAt)
      if (hasRoom) this.timer.setBy(turn.endsAt)
      else this.end(turn)
    }
    return true
  }

  /**
   * Ends the turns whose writes have just been proposed.
   * @returns how many parked writes that has queued
   */
  proposed(): number {
    if (this.begun.size === 0) return 0
    const before = this.parkedWrites.length
    for (const turn of this.begun) {
      const { phase } = turn
      if (phase.is === 'committing' && (phase.commit.tag !== null || phase.commit.done)) this.finish(turn)
    }
    return before - this.parkedWrites.length
  }

  /** Ends, begins and grants the turns that are due. Called at the end of each loop iteration. */
  advance(): void {
    if (this.waiting.length + this.begun.size === 0) return
    if (!this.options.core.presides) return this.resign()
    const now = this.options.clock.now()
    this.proposed()
    const isOver = ({ endsAt, read }: Turn) => now >= endsAt || read.requester.gone
    for (const turn of this.begun) if (isOver(turn)) this.end(turn)
    if (this.hasChanged) this.beginTurns(now)
    for (const turn of this.waiting.filter(isOver)) this.end(turn)
    for (const turn of this.begun) this.grantIfDrained(turn, now)
    for (const turns of [this.waiting, this.begun]) for (const { endsAt } of turns) this.timer.setBy(endsAt)
  }

  /** Lets all requests go on to the next president, the writes in their order. Callers keep their places by age. */
  resign(): void {
    if (this.waiting.length + this.begun.size === 0) return
    for (const read of this.heldReads.remove()) this.exits.requeue(read)
    for (const write of this.parkedWrites.remove()) this.exits.propose(write)
    this.waiting = []
    for (const all of [this.byId, this.begun, this.byKey, this.losses]) all.clear()
  }

  private hasRoomFor({ client }: PendingRequest, spanCount: number): boolean {
    const fits = (turns: readonly Turn[], turnsMax: number, spansMax: number) =>
      turns.length < turnsMax && turns.reduce((sum, { spans }) => sum + spans.length, spanCount) <= spansMax
    const all = [...this.byId.values()]
    const own = all.filter(({ read }) => read.client === client)
    return fits(all, TURNS_MAX, TURN_SPANS_MAX) && fits(own, CLIENT_TURNS_MAX, CLIENT_TURN_SPANS_MAX)
  }

  /**
   * Returns the turns that a write must wait for: those whose keys it changes, and those behind which its session has
   * a write that shares a key or lock with it. So one session's writes of a key keep their order. A release follows all
   * parked writes of its session, since any of them may have been made under its lock.
   */
  private turnsBefore(write: PendingRequest, { session, body }: Petition): Set<Turn> {
    const turns = this.turnsChangedBy(write)
    const isRelease = mayBeRelease(body)
    for (const turn of this.begun) {
      const footprint = turn.parked.get(session)
      if (footprint && (isRelease || footprint.meets(write))) turns.add(turn)
    }
    return turns
  }

  private turnsChangedBy(write: PendingRequest): Set<Turn> {
    return this.turnsHolding(accessesOf(write).keys.write)
  }

  private turnsHolding(spans: readonly KeySpan[]): Set<Turn> {
    const turns = new Set<Turn>()
    // Merging keeps the cost linear if many steps of a transaction name the same wide prefix.
    for (const span of spans.length > 1 ? merged(spans) : spans)
      for (const { value } of this.byKey.overlapping(span)) turns.add(value)
    return turns
  }

  /** Begins each turn whose keys are neither held nor wanted by an older one. */
  private beginTurns(now: number): void {
    this.hasChanged = false
    const wanted = new KeySpans<null>()
    const beginning = new Map<Turn, PendingRequest[]>()
    for (const turn of this.waiting) {
      const isFree = turn.spans.every((span) => !wanted.meets(span) && !this.byKey.meets(span))
      if (isFree && !turn.read.done) beginning.set(turn, [])
      for (const span of turn.spans) wanted.set(span, null)
    }
    if (beginning.size === 0) return
    this.waiting = this.waiting.filter((turn) => !beginning.has(turn))
    for (const [turn, earlier] of beginning) {
      turn.phase = { is: 'draining', earlier }
      this.holdKeys(turn, now, this.options.times.keyTurnMs)
    }
    for (const writes of [this.open.queue('writes'), this.parkedWrites, this.open.byTag.values()])
      for (const write of writes) for (const turn of this.turnsChangedBy(write)) beginning.get(turn)?.push(write)
  }

  private holdKeys(turn: Turn, now: number, ms: number): void {
    turn.begunAt = now
    turn.endsAt = now + ms
    this.begun.add(turn)
    for (const span of turn.spans) this.byKey.set(span, turn)
  }

  private grantIfDrained(turn: Turn, now: number): void {
    const { phase, read } = turn
    if (phase.is !== 'draining') return
    if (read.done) return this.end(turn)
    while (phase.earlier.at(-1)?.done) phase.earlier.pop()
    if (phase.earlier.length > 0) return
    turn.phase = { is: 'granted' }
    turn.endsAt = Math.min(turn.endsAt, now + turn.ms)
    read.hasTurn = true
    this.heldReads.delete(read)
    this.exits.answer(read)
  }

  /** Ends a turn that its caller has used. A session that keeps losing may go before the next one. */
  private finish(turn: Turn): void {
    const { losses } = this
    this.end(turn)
    if (losses.size > PARKED_MAX) losses.clear()
    const lossesOf = (session: number) => losses.get(session) ?? 0
    for (const session of turn.losers ?? []) losses.set(session, lossesOf(session) + 1)
    const [session] = [...(turn.losers ?? [])].sort((a, b) => lossesOf(b) - lossesOf(a))
    if (session === undefined || lossesOf(session) < LOSSES_MAX) return
    // A caller may pause after a loss. So if this turn goes unused, the next loss brings one more.
    if (lossesOf(session) > LOSSES_MAX) losses.delete(session)
    const now = this.options.clock.now()
    const ms = Math.min(UNASKED_FACTOR * (now - turn.begunAt), this.options.times.keyTurnMs)
    this.holdKeys({ ...turn, phase: { is: 'unasked', session }, losers: null, parked: new Map() }, now, ms)
  }

  /** Removes a turn in any phase, and lets go of the requests that wait only for it. */
  private end(turn: Turn): void {
    const { phase, read } = turn
    if (this.byId.get(turn.id) === turn) this.byId.delete(turn.id)
    if (phase.is === 'waiting') this.waiting = this.waiting.filter((other) => other !== turn)
    if (phase.is === 'waiting' || phase.is === 'draining') {
      this.heldReads.delete(read)
      this.open.answer(read, read.atLeast, encodeTurnWaiting())
    }
    if (this.begun.delete(turn)) for (const span of turn.spans) this.byKey.delete(span)
    const isFree = (write: PendingRequest) => !this.awaited.get(write)?.some((each) => this.begun.has(each))
    if (turn.parked.size > 0) for (const write of this.parkedWrites.remove(isFree)) this.exits.propose(write)
    this.changed()
  }

  private changed(): void {
    this.hasChanged = true
    this.options.loop.schedule()
  }
}

function merged(spans: readonly KeySpan[]): Iterable<KeySpan> {
  const all = new KeySpans<null>()
  for (const span of spans) all.set(span, null)
  return all
}

const idOf = ({ owner }: PendingRequest, id: number): string => `${id} ${owner ?? ''}`

const halfTimeOf = ({ deadline, message }: PendingRequest): number => deadline - message.left / 2

drawable((draw) => {
  LOSSES_MAX = draw('LOSSES_MAX', LOSSES_MAX)
})
