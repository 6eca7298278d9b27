import { type Ballot, compareBallots } from './ballot.ts'
import { DiskPace } from './disk-pace.ts'
import { type Effects, type Notice, noEffects } from './effects.ts'
import { ElectionTime } from './election/election-backoff.ts'
import { invariant } from './invariant.ts'
import type { ReadBack, RollPlan, Rolls } from './membership/rolls-in-force.ts'
import type { MessageAfterSync, MessageAtOnce } from './messages.ts'
import type { Birth, Identity, Name } from './names.ts'
import type { LedgerRecord } from './records.ts'
import type { Bounds, Timing } from './timeouts-and-limits.ts'
import { STALLED_RECORDS_MAX } from './timeouts-and-limits.ts'
import { NOTHING_IN_TRANSIT, type TransitOf } from './transit.ts'

/** Cap on tracked connected peers. Beyond it, the earliest to connect is forgotten. */
const CONNECTED_MAX = 64

/**
 * State shared by the parts of a legislator: identity, time, ballots, and the current step's effects. All records and
 * messages go through here, so that a message that depends on a write cannot be sent before the write is durable.
 */
export class LegislatorContext {
  readonly rolls: Rolls
  readonly electionTime: ElectionTime
  readonly bounds: Bounds
  readonly recentDecrees: RecentDecrees
  readonly transitOf: TransitOf
  /** Reports on reading back for the change of the roll that decree `changedAt` has requested. */
  readonly readBackOf: (changedAt: number) => ReadBack
  readonly diskPace: DiskPace
  /** Whether this priest should preside only if no other can. */
  readonly isLastResort: boolean

  /** This priest's identity. Its incarnation is meaningless until its ledger has a seat on the roll. */
  me: Identity
  /** The time of the current step, monotonic ms. */
  now = 0
  /** The last ballot that this priest tried. Stored in the ledger; never decreases. */
  lastTried: Ballot | null
  /** The highest ballot that this priest has promised. Stored in the ledger; never decreases. */
  nextBal: Ballot | null
  /** The last `nextBal` known to be on disk, so a crash cannot undo it. The protocol does not read it. */
  syncedNextBal: Ballot | null
  /** Write position of the record that last raised `nextBal`. */
  private promisedAt = 0
  /** How many records were given to the ledger since startup. */
  position = 0
  /** How many of these records are durable. */
  synced = 0
  /**
   * Number of the last synced batch (group commit). Sent to peers, so that they can detect if this ledger is replaced
   * by an older copy.
   */
  batch: number
  /** Since when this priest's law has been unavailable, monotonic ms; null while it is available. */
  lawUnavailableSince: number | null = null
  /** Whether the law has stopped applying decrees, so this priest must not preside. */
  isLawHalted = false
  /** Since when the disk has been too full for petitions, monotonic ms; otherwise null. */
  diskFullSince: number | null = null
  /** Age of the fsync in flight, as of the last tick. */
  stalledMs = 0
  /** Apply lag: passed decrees queued because the law is slow or a catch-up page just delivered many. */
  lawBehind = 0
  /** Whether the priest is shutting down: it finishes decrees in flight, and begins no roll change. */
  isLeaving = false

  /** The law's membership change state; null while the feature level allows no changes. */
  plan: RollPlan | null = null

  /** The connected peers, each with the birth in its last handshake. */
  private readonly connected = new Map<Name, Birth>()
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
    readBackOf?: ((changedAt: number) => ReadBack) | undefined
    isLastResort?: boolean | undefined
  }) {
    this.isLastResort = options.isLastResort === true
    this.transitOf = options.transitOf ?? (() => NOTHING_IN_TRANSIT)
    this.readBackOf = options.readBackOf ?? (() => 'intact')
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

  /** The current timeouts, including election backoff. */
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

  /** Queues a ledger record and returns its position. The record is durable once `synced` reaches that position. */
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

  /** Marks the records up to `position`, ending with `batch`, as durable. */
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
   * Queues a message that the event loop holds back until everything written so far is durable. A priest also sends its
   * promises and votes to itself this way.
   */
  sendAfterSync(to: Name, message: MessageAfterSync): void {
    const written = message.type === 'NextBallot' ? this.lastTried : this.nextBal
    invariant(
      compareBallots(message.ballot, written) <= 0,
      'a ballot is written before it is tried, promised or voted in',
    )
    this.gathered.afterSync.push({ to, message })
  }

  /** Sends the message to all other priests, including learners. */
  sendToAll(message: MessageAtOnce): void {
    for (const name of this.others()) this.send(name, message)
  }

  /** Every other priest on the rolls. */
  otherLegislators(): Name[] {
    return this.rolls.names().filter((name) => name !== this.me.name)
  }

  /** Returns the connected priests that are on no roll. They learn all decrees, but count in no quorum. */
  learners(): Name[] {
    return [...this.connected.keys()].filter((name) => !this.rolls.knows(name))
  }

  others(): Name[] {
    return [...this.otherLegislators(), ...this.learners()]
  }

  isConnected(name: Name): boolean {
    return this.connected.has(name)
  }

  /** Whether the priest that is connected under this name has another ledger. */
  isConnectedAsOther({ name, birth }: Identity): boolean {
    return (this.connected.get(name) ?? birth) !== birth
  }

  /** @param birth null if the connection was lost */
  linkChanged(name: Name, birth: Birth | null): void {
    this.connected.delete(name)
    if (birth !== null) this.connected.set(name, birth)
    const [first] = this.connected.keys()
    if (this.connected.size > CONNECTED_MAX && first !== undefined) this.connected.delete(first)
  }

  notice(notice: Notice): void {
    this.gathered.notices.push(notice)
  }

  /** Whether this priest is fit to preside: its law is available, and its disk is neither full nor slow. */
  get canServeCitizens(): boolean {
    return this.lawUnavailableSince === null && this.diskFullSince === null && this.diskPace.longestMs < this.stallMs
  }

  /**
   * Whether the fsync in flight has taken too long. Most messages that need a write are then dropped, or queued records
   * could exhaust memory; peers resend them.
   *
   * The threshold does not grow with election backoff. Followers thus report their slow disks before a president
   * concludes that only its own is slow.
   */
  get isStalled(): boolean {
    return this.stalledMs >= this.stallMs
  }

  get stallMs(): number {
    return this.electionTime.usualMs / 2
  }

  /**
   * Whether votes may be written. Even during a stalled fsync a few may queue, so that the very next fsync covers them.
   */
  get hasRoomForVotes(): boolean {
    return !this.isStalled || this.position - this.synced < STALLED_RECORDS_MAX
  }

  /** Returns the fraction of the buffer above `heldTo` that this many decrees and bytes would fill; 1 is full. */
  shareOfBuffer(decrees: number, bytes: number): number {
    const { bounds, rolls } = this
    return Math.max(decrees / (bounds.aheadWindows * rolls.alpha), bytes / bounds.aheadBytes)
  }
}

/**
 * Converts a lag limit in bytes into a decree number, by tracking where the last `lagBytes` bytes of passed decrees
 * begin. A priest further behind counts as lagging, even if it lacks only a few large decrees.
 */
class RecentDecrees {
  /**
   * A priest that lacks this decree is at least `bytes` bytes behind. The value moves in steps, so it may trail by
   * about twice that. 0 until enough bytes have passed.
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
