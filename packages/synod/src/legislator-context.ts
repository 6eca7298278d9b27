import { type Ballot, compareBallots } from './ballot.js'
import { DiskPace } from './disk-pace.js'
import { type Effects, type Notice, noEffects } from './effects.js'
import { ElectionTime } from './election/election-backoff.js'
import { invariant } from './invariant.js'
import type { RollPlan, Rolls } from './membership/rolls-in-force.js'
import type { MessageAfterSync, MessageAtOnce } from './messages.js'
import type { Identity, Name } from './names.js'
import type { LedgerRecord } from './records.js'
import type { Bounds, Timing } from './timeouts-and-limits.js'
import { NOTHING_IN_TRANSIT, type TransitOf } from './transit.js'

/** The most connected peers that are remembered; of more, the one that connected first is forgotten. */
const CONNECTED_MAX = 64
/** How many records may wait for a stalled disk. */
const STALLED_RECORDS_MAX = 16

/**
 * What the parts of a legislator share: who it is, the time, what its ledger says of ballots, and the effects of the
 * step under way. Records and messages leave a legislator only through here, so that a message that rests on a write
 * cannot be sent before the write is durable.
 */
export class LegislatorContext {
  readonly rolls: Rolls
  readonly electionTime: ElectionTime
  readonly bounds: Bounds
  readonly recentDecrees: RecentDecrees
  readonly transitOf: TransitOf
  readonly diskPace: DiskPace
  /** This priest should preside only if no other can. */
  readonly isLastResort: boolean

  /** This priest. Its incarnation has no meaning until the law has given this birth a seat. */
  me: Identity
  /** Monotonic ms, set at the beginning of each step. */
  now = 0
  /** The last ballot that this priest tried, as its ledger has it. It never falls. */
  lastTried: Ballot | null
  /** The highest ballot that this priest has promised, as its ledger has it. It never falls. */
  nextBal: Ballot | null
  /** What `nextBal` was when it was last on disk, so that no crash takes it back. The protocol does not read it. */
  syncedNextBal: Ballot | null
  /** The position of the record that has raised `nextBal`. */
  private promisedAt = 0
  /** How many records were given to the ledger since the start. */
  position = 0
  /** How many of these records are durable. */
  synced = 0
  /** The last synced batch. Peers are told of it, so that they can tell if this ledger is replaced by an older copy. */
  batch: number
  /** Since when this priest's law has answered nothing, monotonic ms; null while it answers. */
  lawUnavailableSince: number | null = null
  /** Its law carries out no more decrees, so it must not preside. */
  isLawHalted = false
  /** Since when this priest's disk has had no room for petitions, monotonic ms; null while it has. */
  diskFullSince: number | null = null
  /** How long the sync under way has taken, as of the last tick. */
  stalledMs = 0
  /**
   * How many passed decrees wait for this priest's law, which is slow or has just been given many at once by a page.
   */
  lawBehind = 0
  /** The priest was told to leave: it finishes what is under way, and begins no change of the roll. */
  isLeaving = false

  /** What the law says of changes of the roll; null while the feature level allows none. */
  plan: RollPlan | null = null

  private readonly connected = new Set<Name>()
  private gathered: Effects = noEffects()

  constructor(options: {
    me: Identity
    rolls: Rolls
    timing: Timing
    bounds: Bounds
    lastTried: Ballot | null
    nextBal: Ballot | null
    batch: number
    transitOf?: TransitOf | undefined
    isLastResort?: boolean | undefined
  }) {
    this.isLastResort = options.isLastResort === true
    this.transitOf = options.transitOf ?? (() => NOTHING_IN_TRANSIT)
    this.me = options.me
    this.rolls = options.rolls
    this.electionTime = new ElectionTime(options.timing)
    this.diskPace = new DiskPace(options.timing.electionMs)
    this.bounds = options.bounds
    this.recentDecrees = new RecentDecrees(options.bounds.lagBytes)
    this.lastTried = options.lastTried
    this.nextBal = options.nextBal
    this.syncedNextBal = options.nextBal
    this.batch = options.batch
  }

  /** How long the protocol waits at this moment. */
  get timing(): Timing {
    return this.electionTime.timing
  }

  /** The effects gathered since they were last taken. */
  get effects(): Effects {
    return this.gathered
  }

  takeEffects(): Effects {
    const effects = this.gathered
    this.gathered = noEffects()
    return effects
  }

  /** @returns the position of the record, which is durable once `synced` has reached it */
  write(record: LedgerRecord): number {
    if (record.type === 'LastTried') {
      invariant(compareBallots(record.ballot, this.lastTried) > 0, 'no ballot is tried twice')
      this.lastTried = record.ballot
    } else if (record.type === 'NextBal' || record.type === 'Voted') {
      const order = compareBallots(record.ballot, this.nextBal)
      invariant(order >= 0, 'no promise or vote is below an earlier promise')
      if (order > 0) this.promisedAt = this.position + 1
      this.nextBal = record.ballot
    }
    this.gathered.writes.push(record)
    this.position += 1
    return this.position
  }

  /** The records up to this position are durable, and this is their batch. */
  markSynced(position: number, batch: number): void {
    invariant(position >= this.synced && position <= this.position, 'only written records are synced, and they stay so')
    this.synced = position
    if (position >= this.promisedAt) this.syncedNextBal = this.nextBal
    this.batch = batch
  }

  send(to: Name, message: MessageAtOnce): void {
    this.gathered.now.push({ to, message })
  }

  /**
   * Sends the message once everything written so far is durable; the event loop of the priest holds it back until then.
   * A priest sends its own promises and votes to itself too.
   */
  sendAfterSync(to: Name, message: MessageAfterSync): void {
    const written = message.type === 'NextBallot' ? this.lastTried : this.nextBal
    invariant(
      compareBallots(message.ballot, written) <= 0,
      'a ballot is written before it is tried, promised or voted in',
    )
    this.gathered.afterSync.push({ to, message })
  }

  /** Sends the message to every other priest, with a seat or without. */
  sendToAll(message: MessageAtOnce): void {
    for (const name of this.others()) this.send(name, message)
  }

  /** Every other priest on the rolls. */
  otherLegislators(): Name[] {
    return this.rolls.names().filter((name) => name !== this.me.name)
  }

  /** The connected priests whose names are on no roll. They learn all decrees, and count nowhere. */
  learners(): Name[] {
    return [...this.connected].filter((name) => !this.rolls.knows(name))
  }

  others(): Name[] {
    return [...this.otherLegislators(), ...this.learners()]
  }

  isConnected(name: Name): boolean {
    return this.connected.has(name)
  }

  linkChanged(name: Name, isLost: boolean): void {
    this.connected.delete(name)
    if (!isLost) this.connected.add(name)
    const [first] = this.connected
    if (this.connected.size > CONNECTED_MAX && first !== undefined) this.connected.delete(first)
  }

  notice(notice: Notice): void {
    this.gathered.notices.push(notice)
  }

  /** As president this priest could serve citizens as well as any other. */
  get canServeCitizens(): boolean {
    return this.lawUnavailableSince === null && this.diskFullSince === null && this.diskPace.longestMs < this.stallMs
  }

  /**
   * A sync has taken so long that hardly anything is accepted that needs another write. Otherwise the records that wait
   * for the disk could fill the memory. The others repeat what was not accepted. The limit does not grow with the
   * election time, so that a president learns of other slow disks before it finds its own too slow.
   */
  get isStalled(): boolean {
    return this.stalledMs >= this.stallMs
  }

  get stallMs(): number {
    return this.electionTime.usualMs / 2
  }

  /**
   * Votes may still join the batch behind a stalled sync, while it is short. So a write waits for two syncs at most.
   */
  get hasRoomForVotes(): boolean {
    return !this.isStalled || this.position - this.synced < STALLED_RECORDS_MAX
  }

  /** Which part of the buffer for decrees above a gap this many decrees with this many bytes fill; 1 is all of it. */
  shareOfBuffer(decrees: number, bytes: number): number {
    const { bounds, rolls } = this
    return Math.max(decrees / (bounds.aheadWindows * rolls.alpha), bytes / bounds.aheadBytes)
  }
}

/**
 * Finds where the last `lagBytes` bytes of passed decrees begin. A priest that lacks more than these lags, even if they
 * are only a few large decrees.
 */
class RecentDecrees {
  /**
   * The decrees after this number have at least `bytes` bytes together, and less than twice that if the last one is not
   * counted. It is 0 until that many bytes have passed.
   */
  startAfter = 0
  private mark = 0
  private bytesSinceMark = 0
  private readonly bytes: number

  constructor(bytes: number) {
    this.bytes = bytes
  }

  onPassed(number: number, bytes: number): void {
    this.bytesSinceMark += bytes
    if (this.bytesSinceMark < this.bytes) return
    this.startAfter = this.mark
    this.mark = number
    this.bytesSinceMark = 0
  }
}
