import { JUDGED_ELECTIONS } from '../disk-pace.js'
import type { LegislatorContext } from '../legislator-context.js'
import type { Roll, SeatSet } from '../membership/rolls-in-force.js'
import type { BeatAnswer } from '../messages.js'
import type { Identity, Name } from '../names.js'
import { isArriving, isLeaving, Wait } from '../transit.js'
import { CatchUpThrottle, type LaggingReplica } from './flow-control.js'

/** What a president knows of another priest, by its latest answer. */
interface Replica {
  readonly who: Identity
  /** The latest beat that it answered; 0 for a LastVote. */
  readonly beat: number
  /** When it answered last, monotonic ms. */
  readonly at: number
  /** For its next answer. */
  readonly wait: Wait
  readonly heldTo: number
  /** How full its buffer of decrees above its gap is, per mille; null while it has not said. */
  readonly full: number | null
  /**
   * Whether it kept up when it answered. This is judged at once, since by the next beat many more decrees have passed.
   */
  readonly keepsUp: boolean
  /** Its law answers citizens; false until it has said so. */
  readonly answers: boolean
  /** Its disk has room for petitions; true until it has denied it. */
  readonly hasRoom: boolean
  /** How many decrees that it held waited for its law. */
  readonly lawBehind: number
  /** {@link lawBehind}, plus the decrees that it lacked. */
  readonly lawBacklog: number
  /** The smallest backlog of its law since a majority has needed it. */
  readonly leastLawBacklog: number
  /** The heldTo that it would have after a crash; 0 while it has not said. */
  readonly durableTo: number
  /** Citizens watch there. */
  readonly isWatched: boolean
}

/** What a priest has said of its disk, and of its will to preside. */
interface Pace {
  readonly syncMs: number
  readonly canRelieve: boolean
  readonly isLastResort: boolean
  /** When it said so, and since when it has said that it is stalled, monotonic ms. */
  readonly at: number
  readonly stalledSince: number | null
}

/** Whether a priest could do its part on a new roll, or preside. */
export interface Readiness {
  /** `no law`: its law answers nothing. */
  readonly state: 'ready' | 'absent' | 'behind' | 'no law' | 'disk full'
  /** How many passed decrees its law lacks. */
  readonly lag: number
  /** The latest beat that it has answered. */
  readonly beat: number
}

/** What a priest says of itself in a BeatAnswer, or in a LastVote, which says nothing of its law. */
type Answer = Pick<BeatAnswer, 'beat' | 'heldTo'> &
  Partial<Pick<BeatAnswer, 'answers' | 'hasRoom' | 'lawBehind' | 'durableTo' | 'isWatched'>> &
  Pick<LaggingReplica, 'full'>

/**
 * What is asked of a successor. Each includes the one before: it is present; its law answers and is near enough to
 * preside; its disk has room.
 */
export type Fitness = 'present' | 'answers' | 'has room'

/**
 * A lagging priest counts towards a majority only if it answered within this many beats. Otherwise it may have died.
 */
const RECENT_ANSWER_BEATS = 3
/** How many decrees the laws of a majority may be behind, as a part of alpha. */
const LAW_BEHIND_MAX_PER_ALPHA = 1 / 16
const NOBODY: ReadonlySet<Name> = new Set()

/**
 * How far the other priests are, by their answers to the ballot in hand. Only those that answer it count
 * as present (section 3.3.1).
 */
export class ReplicaProgress {
  private readonly context: LegislatorContext
  private readonly replicas = new Map<Name, Replica>()
  /**
   * The last answer that each priest gave while its disk was stalled. Such a priest still keeps its promises, so it
   * keeps this president in office and confirms inquiries. For all that needs a write it counts as absent.
   */
  private readonly stalls = new Map<Name, Pick<Replica, 'who' | 'beat' | 'at' | 'wait'>>()
  /** What each priest has last said of its disk, stalled or not. */
  private readonly paces = new Map<Name, Pace>()
  private readonly lagging: LaggingReplicas
  /** Learners that lag, and when each was last seen to, monotonic ms. */
  private readonly laggingLearners = new Map<Name, number>()
  /** Slows new decrees down while a majority needs a priest that lags. */
  readonly throttle: CatchUpThrottle

  constructor(context: LegislatorContext) {
    this.context = context
    this.lagging = new LaggingReplicas(context)
    this.throttle = new CatchUpThrottle(context)
  }

  /** A priest has answered a beat, or sent a LastVote. @param passedTo this priest's own */
  onAnswer(who: Identity, answer: Answer, passedTo: number): void {
    const { beat, heldTo, full, answers, hasRoom, lawBehind = 0, durableTo = 0, isWatched = false } = answer
    if (!this.context.rolls.knows(who.name)) return
    const before = this.replicas.get(who.name)
    const latest = before?.who.birth === who.birth ? before : null
    // Only a BeatAnswer says how far the law is.
    const lawBacklog = answers === undefined ? Number.POSITIVE_INFINITY : lawBehind + Math.max(0, passedTo - heldTo)
    // While the priest was away no majority needed it, so its earlier backlog does not count.
    const leastBefore = latest !== null && this.isRecent(latest) ? latest.leastLawBacklog : Number.POSITIVE_INFINITY
    this.throttle.onAnswer({ name: who.name, heldTo, full })
    this.replicas.set(who.name, {
      who,
      beat: Math.max(beat, latest?.beat ?? 0),
      at: this.context.now,
      wait: new Wait(this.context.now),
      heldTo,
      full,
      keepsUp: this.keepsUp(heldTo, passedTo),
      answers: answers ?? latest?.answers ?? false,
      hasRoom: hasRoom ?? latest?.hasRoom ?? true,
      lawBehind,
      lawBacklog,
      durableTo,
      isWatched,
      leastLawBacklog: this.isLawNotNeeded(who, lawBehind, lawBacklog) ? lawBacklog : Math.min(lawBacklog, leastBefore),
    })
  }

  onStalled(who: Identity, beat: number): void {
    const { rolls, now } = this.context
    if (rolls.knows(who.name)) this.stalls.set(who.name, { who, beat, at: now, wait: new Wait(now) })
  }

  /** Below feature level 6 a priest says only whether it is stalled, so its sync lasts as long as it says so. */
  onPace(name: Name, { syncMs, canRelieve = false, isLastResort = false, stalled }: BeatAnswer): void {
    const { rolls, now, stallMs } = this.context
    if (!rolls.knows(name)) return
    const before = this.paces.get(name)
    const stalledSince = stalled ? (before?.stalledSince ?? now) : null
    const guessedMs = stalledSince === null ? 0 : stallMs + now - stalledSince
    const isNews = syncMs !== undefined || before === undefined || guessedMs > this.syncMsOf(name)
    const pace = isNews ? { syncMs: syncMs ?? guessedMs, at: now } : before
    this.paces.set(name, { ...pace, canRelieve, isLastResort, stalledSince })
  }

  /** A priest stays present while its next answer, or the beat for it, waits behind bytes that move. */
  followTransit(): void {
    const { now, timing, transitOf } = this.context
    for (const name of this.context.otherLegislators()) {
      const latest = this.latestOf(name)
      if (latest === undefined) continue
      const transit = transitOf(name)
      latest.wait.followOutgoing(transit, now, timing)
      latest.wait.followIncoming(transit, timing)
    }
  }

  /** Those that have promised owe nothing until they are sent decrees or beats, however long the others took. */
  expectAnswers(): void {
    for (const { wait, beat } of this.replicas.values()) if (beat === 0) wait.restart(this.context.now)
  }

  /** It has just said that its disk is stalled, so its vote may only be waiting for the sync. */
  isStalled(name: Name): boolean {
    const stall = this.stalls.get(name)
    return stall !== undefined && stall === this.latestOf(name) && this.isRecent(stall)
  }

  /** The latest beat that the priest has answered; 0 for none. */
  answeredBeatOf(name: Name): number {
    return this.latestOf(name)?.beat ?? 0
  }

  private latestOf(name: Name): Pick<Replica, 'who' | 'beat' | 'wait'> | undefined {
    const [replica, stall] = [this.replicas.get(name), this.stalls.get(name)]
    return replica === undefined || (stall !== undefined && stall.at > replica.at) ? stall : replica
  }

  /** The priests that are present, and at which citizens watch. */
  get watched(): Name[] {
    const names: Name[] = []
    for (const replica of this.replicas.values())
      if (replica.isWatched && this.isRecent(replica)) names.push(replica.who.name)
    return names
  }

  // Who is present.

  /** A majority of the roll is present and kept up when it answered. @param also one that counts in any case */
  isMajorityKeepingUp(roll: Roll, also: Identity): boolean {
    return roll.isMajority(this.presentSeats(roll, ({ keepsUp }) => keepsUp) | roll.seatOf(also))
  }

  /**
   * A majority of the roll, this priest included, has answered within an election time, with stalled disks or not.
   * A priest counts too while its first answer may be arriving, since a LastVote can have a large value.
   */
  isMajorityHeard(roll: Roll): boolean {
    const { now, transitOf } = this.context
    let set = this.presentSeats(roll, () => true)
    for (const stall of this.stalls.values()) if (this.isRecent(stall)) set |= roll.seatOf(stall.who)
    for (const seat of this.othersOn(roll))
      if (this.latestOf(seat.name) === undefined && isArriving(transitOf(seat.name), now)) set |= roll.seatOf(seat)
    return roll.isMajority(set)
  }

  /** When a majority of the roll, this priest included, had last answered with disks that were not stalled. */
  majorityUnstalledAt(roll: Roll): number {
    const ages = [...this.replicas.values()].map(({ who, wait }) => ({ who, ms: this.context.now - wait.aliveAt }))
    return (
      this.context.now - (leastOfMajority(roll, [{ who: this.context.me, ms: 0 }, ...ages]) ?? Number.POSITIVE_INFINITY)
    )
  }

  /** A majority of the roll has answered this beat or a later one. @param countsItself whether this priest counts */
  isMajoritySince(beat: number, roll: Roll, countsItself: boolean): boolean {
    let set = countsItself ? roll.seatOf(this.context.me) : 0
    for (const { who, beat: answered } of this.replicas.values()) if (answered >= beat) set |= roll.seatOf(who)
    for (const { who, beat: answered } of this.stalls.values()) if (answered >= beat) set |= roll.seatOf(who)
    return roll.isMajority(set)
  }

  /**
   * The longest sync within the quickest majority of the priests that are present, this one included. While they are no
   * majority, the ballot needs each of them. A quick disk is of no use while the decrees are still on their way to it.
   * @param isTrying no beats are sent yet, so one that has promised is silent until its vote is synced
   */
  paceMs(roll: Roll, isTrying = false): number {
    const { me, diskPace, now, transitOf } = this.context
    const times = [{ who: me, ms: diskPace.longestMs }]
    for (const seat of this.othersOn(roll))
      if (this.isHeard(seat) || (isTrying && this.replicas.has(seat.name)))
        times.push({ who: seat, ms: this.syncMsOf(seat.name) })
    const ready = times.filter(({ who }) => who === me || !isLeaving(transitOf(who.name), now))
    return leastOfMajority(roll, ready) ?? Math.max(...times.map(({ ms }) => ms))
  }

  /**
   * The same without this priest; infinite if every majority needs it. One that is not heard may be dead, or only cut
   * off from here, so its syncs count as an election time.
   */
  othersPaceMs(roll: Roll): number {
    const { usualMs } = this.context.electionTime
    const times = this.othersOn(roll).map((who) => ({ who, ms: this.isHeard(who) ? this.syncMsOf(who.name) : usualMs }))
    return leastOfMajority(roll, times) ?? Number.POSITIVE_INFINITY
  }

  private othersOn({ seats }: Roll): Identity[] {
    return seats.filter(({ name }) => name !== this.context.me.name)
  }

  private isHeard({ name, birth }: Identity): boolean {
    const latest = this.latestOf(name)
    return latest?.who.birth === birth && this.isRecent(latest)
  }

  private syncMsOf(name: Name): number {
    const { now, electionTime } = this.context
    const pace = this.paces.get(name)
    return pace === undefined || now - pace.at >= JUDGED_ELECTIONS * electionTime.usualMs ? 0 : pace.syncMs
  }

  /** The legislator with this very ledger has answered within an election time. */
  isPresent(who: Identity): boolean {
    const replica = this.replicas.get(who.name)
    return replica?.who.birth === who.birth && this.isRecent(replica)
  }

  /** @param passedTo this priest's own */
  readinessOf(who: Identity, passedTo: number): Readiness {
    const { me, rolls, lawUnavailableSince, diskFullSince } = this.context
    if (who.birth === me.birth) {
      const state = lawUnavailableSince !== null ? 'no law' : diskFullSince !== null ? 'disk full' : 'ready'
      return { state, lag: passedTo - rolls.lawAt, beat: Number.POSITIVE_INFINITY }
    }
    const replica = this.replicas.get(who.name)
    if (replica === undefined || !this.isPresent(who)) return { state: 'absent', lag: 0, beat: 0 }
    const { keepsUp, lawBehind, answers, hasRoom, heldTo, beat } = replica
    const isBehind = !keepsUp || lawBehind >= rolls.alpha
    const state = isBehind ? 'behind' : !answers ? 'no law' : !hasRoom ? 'disk full' : 'ready'
    return { state, lag: lawBehind + Math.max(0, passedTo - heldTo), beat }
  }

  /** A majority of the roll would hold this decree and all before it after a crash. @param own this priest's durableTo */
  isDurableAtMajority(number: number, roll: Roll, own: number): boolean {
    let set = own >= number ? roll.seatOf(this.context.me) : 0
    for (const { who, durableTo } of this.replicas.values()) if (durableTo >= number) set |= roll.seatOf(who)
    return roll.isMajority(set)
  }

  /** The seats of this priest, and of the others present for which the condition holds. */
  private presentSeats(roll: Roll, condition: (replica: Replica) => boolean): SeatSet {
    let set = roll.seatOf(this.context.me)
    for (const replica of this.replicas.values())
      if (this.isRecent(replica) && condition(replica)) set |= roll.seatOf(replica.who)
    return set
  }

  private isRecent({ wait }: Pick<Replica, 'wait'>): boolean {
    return this.context.now - wait.aliveAt < this.context.timing.electionMs
  }

  // Who lags.

  /**
   * A priest that holds all up to `heldTo` lacks fewer than alpha decrees, and not many bytes. Or it lacks no more than
   * passed within two beats, which may be more than alpha.
   */
  keepsUp(heldTo: number, passedTo: number): boolean {
    const { rolls, recentDecrees } = this.context
    return (passedTo - heldTo < rolls.alpha && heldTo >= recentDecrees.startAfter) || this.lagging.keepsUp(heldTo)
  }

  addLaggingLearner(name: Name): void {
    this.laggingLearners.set(name, this.context.now)
  }

  /** Those to whom new decrees are sent: all other legislators but those that lag. Learners ask for pages. */
  keepingUp(): Name[] {
    const { now, timing } = this.context
    const since = now - timing.electionMs / 2
    const lags = (name: Name) => this.lagging.has(name) || (this.laggingLearners.get(name) ?? since) > since
    return this.context.otherLegislators().filter((name) => !lags(name))
  }

  /**
   * Finds out before each beat who lags, and which of these are still needed for a majority.
   * @param upTo the "passed up to" of this beat
   */
  updateLagging(upTo: number): void {
    const { rolls, me, now, timing } = this.context
    const roll = rolls.current
    const behind: (LaggingReplica & { readonly seat: SeatSet })[] = []
    let set = roll.seatOf(me)
    for (const known of [this.stalls, this.paces])
      for (const name of known.keys()) if (!rolls.knows(name)) known.delete(name)
    for (const { who, at, heldTo, full } of this.replicas.values()) {
      if (!rolls.knows(who.name)) this.replicas.delete(who.name)
      if (who.birth === me.birth || !rolls.knows(who.name)) continue
      const seat = now - at < RECENT_ANSWER_BEATS * timing.beatMs ? roll.seatOf(who) : 0
      if (this.throttle.isCatchingUp(who.name) || this.lagging.isBehind(who.name, heldTo))
        behind.push({ name: who.name, heldTo, full, seat })
      else {
        this.throttle.onCaughtUp(who.name)
        set |= seat
      }
    }
    const notNeeded = new Set<Name>()
    const needed = behind
      .sort((a, b) => this.throttle.compare(a, b))
      .filter(({ name, seat }) => {
        if (seat === 0 || roll.isMajority(set)) notNeeded.add(name)
        else set |= seat
        return !notNeeded.has(name)
      })
    const isMajority = roll.isMajority(set)
    // If there is no majority for a moment, those that were needed stay needed.
    if (isMajority) this.throttle.setNeeded(needed, upTo)
    this.lagging.onBeat(upTo, isMajority ? notNeeded : NOBODY)
  }

  // Whose laws keep up.

  /**
   * The laws of a majority are near enough to this priest's. If this president died, a priest whose law is alpha
   * decrees behind could not succeed it, because it would not know the roll for the next number (section 3.3.6). A law
   * that was already far behind when a majority began to need it does not block petitions as long as it falls no
   * further behind. It does not count while there is a majority without it.
   */
  lawsKeepUp(roll: Roll): boolean {
    const { lawBehindMax } = this
    const keepUp = this.presentSeats(roll, ({ lawBehind, leastLawBacklog }) => {
      return lawBehind <= Math.max(lawBehindMax, leastLawBacklog)
    })
    const near = this.seatsWithNearLaw(roll)
    return roll.isMajority(roll.isMajority(near) ? keepUp & (near | this.seatsThatCouldSucceed(roll)) : keepUp)
  }

  /** Those whose laws are near enough at this moment, whatever their backlog was before. */
  private seatsThatCouldSucceed(roll: Roll): SeatSet {
    const { alpha } = this.context.rolls
    return this.presentSeats(roll, ({ lawBehind, lawBacklog }) => lawBehind <= this.lawBehindMax && lawBacklog < alpha)
  }

  /** Those whose laws have had a small backlog at some time since a majority has needed them. */
  private seatsWithNearLaw(roll: Roll): SeatSet {
    return this.presentSeats(roll, ({ leastLawBacklog }) => leastLawBacklog <= this.lawBehindMax)
  }

  /** The law of that priest is behind, and there is a majority of others whose laws have kept up. */
  private isLawNotNeeded(who: Identity, lawBehind: number, lawBacklog: number): boolean {
    const { current, alpha } = this.context.rolls
    const isBehind = lawBehind > this.lawBehindMax || lawBacklog >= alpha
    return isBehind && current.isMajority(this.seatsWithNearLaw(current) & ~current.seatOf(who))
  }

  private get lawBehindMax(): number {
    return this.context.rolls.alpha * LAW_BEHIND_MAX_PER_ALPHA
  }

  // Who could preside instead.

  /**
   * The successor: of the fit priests with a seat the one that holds most decrees, and of these the last by name. A
   * priest that is marked as a last resort comes after all others. Null when no priest is fit.
   */
  bestSuccessor(roll: Roll, fitness: Fitness): Name | null {
    return this.best(roll, fitness, (name) => !this.isLastResort(name)) ?? this.best(roll, fitness, () => true)
  }

  /** The best of these priests that is wholly fit, and not marked as a last resort. */
  unmarkedSuccessor(roll: Roll, isEligible: (name: Name) => boolean): Name | null {
    return this.best(roll, 'has room', (name) => !this.isLastResort(name) && isEligible(name))
  }

  /** The best of those that reach a majority without this priest. */
  reliever(roll: Roll): Name | null {
    return this.unmarkedSuccessor(roll, (name) => this.canRelieve(name))
  }

  private canRelieve(name: Name): boolean {
    return this.paces.get(name)?.canRelieve === true
  }

  private isLastResort(name: Name): boolean {
    return this.paces.get(name)?.isLastResort === true
  }

  private best(roll: Roll, fitness: Fitness, isEligible: (name: Name) => boolean): Name | null {
    let best: Replica | null = null
    for (const replica of this.replicas.values()) {
      const { who, heldTo } = replica
      if (who.birth === this.context.me.birth || !roll.has(who) || !this.isFit(replica, fitness)) continue
      if (!isEligible(who.name)) continue
      if (best === null || heldTo > best.heldTo || (heldTo === best.heldTo && who.name > best.who.name)) best = replica
    }
    return best?.who.name ?? null
  }

  /** A successor with which the others have a majority whose syncs take at most so long; else null. */
  successorWithin(roll: Roll, syncMs: number): Name | null {
    const isQuick = (name: Name) => this.syncMsOf(name) <= syncMs
    const quick = this.presentSeats(roll, ({ who, keepsUp }) => keepsUp && isQuick(who.name))
    if (!roll.isMajority(quick & ~roll.seatOf(this.context.me))) return null
    return this.unmarkedSuccessor(roll, (name) => isQuick(name) && this.canRelieve(name))
  }

  private isFit(replica: Replica, fitness: Fitness): boolean {
    const { answers, keepsUp, lawBehind, hasRoom } = replica
    if (!this.isRecent(replica)) return false
    if (fitness === 'present') return true
    return answers && keepsUp && lawBehind < this.context.rolls.alpha && (hasRoom || fitness === 'answers')
  }

  /**
   * A majority may have room for petitions on its disks. All that have not denied it count, whether they
   * are present or not.
   */
  majorityMayHaveDiskRoom(roll: Roll): boolean {
    const { me, diskFullSince } = this.context
    let set: SeatSet = 0
    for (const { name } of roll.seats) {
      const hasRoom = name === me.name ? diskFullSince === null : this.replicas.get(name)?.hasRoom
      if (hasRoom !== false) set |= roll.seatNamed(name)
    }
    return roll.isMajority(set)
  }
}

/** The least time within which a majority of the roll lies; null if these priests are no majority. */
function leastOfMajority(roll: Roll, times: { readonly who: Identity; readonly ms: number }[]): number | null {
  let set: SeatSet = 0
  for (const { who, ms } of times.sort((a, b) => a.ms - b.ms)) {
    set |= roll.seatOf(who)
    if (roll.isMajority(set)) return ms
  }
  return null
}

/**
 * Priests so far behind that new decrees would only delay the old ones that they lack. A president sends them no new
 * decrees until they have caught up by pages, unless it has no majority without them.
 */
class LaggingReplicas {
  private readonly context: LegislatorContext
  private names: ReadonlySet<Name> = new Set()
  /** The "passed up to" of the last beat, and of the one before. */
  private lastUpTo = 0
  private previousUpTo = 0

  constructor(context: LegislatorContext) {
    this.context = context
  }

  has(name: Name): boolean {
    return this.names.has(name)
  }

  /** The priest holds what the beat before the last one announced, so it is at most two beats behind. */
  keepsUp(heldTo: number): boolean {
    return heldTo >= this.previousUpTo
  }

  isBehind(name: Name, heldTo: number): boolean {
    const { rolls, bounds, recentDecrees } = this.context
    // A priest that lagged is sent new decrees again once it keeps up by pages.
    if (this.names.has(name)) return !this.keepsUp(heldTo)
    return heldTo < Math.max(recentDecrees.startAfter, this.lastUpTo - bounds.lagWindows * rolls.alpha)
  }

  /** A beat announces "passed up to `upTo`", and these priests lag from now on. */
  onBeat(upTo: number, names: ReadonlySet<Name>): void {
    this.names = names
    this.previousUpTo = this.lastUpTo
    this.lastUpTo = upTo
  }
}
