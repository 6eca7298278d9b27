import type { Ballot } from '../ballot.ts'
import { type Decree, sameDecree } from '../decree.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import { BallotClock } from '../election/ballot-clock.ts'
import type { Tag } from '../events.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import { RollChanger } from '../membership/roll-change.ts'
import type { Roll, Rolls, SeatSet } from '../membership/rolls-in-force.ts'
import type { Birth, Legislator, Name } from '../names.ts'
import { LastVotes } from './b3-and-gaps.ts'
import { CongestionWindow } from './flow-control.ts'
import { ReplicaProgress } from './replica-progress.ts'

/**
 * The volatile state of the ballot that this priest is conducting (the paper's "slips of paper", section 2.2). It is
 * not in the ledger, and is lost when the priest stops or resigns.
 */
export interface BallotInHand {
  readonly ballot: Ballot
  /**
   * `trying`: phase 1, collecting LastVotes and re-proposing what lower ballots may have chosen. `presiding`: accepting
   * petitions. Votes are tracked per decree in `proposals.ts`.
   */
  status: 'trying' | 'presiding'
  readonly clock: BallotClock
  readonly lastVotes: LastVotes
  readonly progress: ReplicaProgress
  readonly window: CongestionWindow
  /** While presiding: the next number that has not been proposed. */
  nextNumber: number
  /**
   * While presiding: the number of the last decree that was taken over from lower ballots or raises the feature level.
   * Inquiries wait until the law has applied it. Petitions wait too, unless the feature level is already the highest
   * supported.
   */
  boundTo: number
  /** Whether a decree proposed in this ballot has passed. */
  hasPassedDecree: boolean
  /** The last decree passed in this ballot, and the voters that formed its majority. Used only for status reports. */
  lastPassed: { readonly number: number; readonly roll: Roll; readonly voters: SeatSet } | null
  /** When BeginBallot was last retransmitted to each priest. */
  readonly repeatedAt: Map<Name, number>
  /** The priests whose LastVotes the latest proposals are based on, as last recorded in the ledger (`Begun`). */
  quorum: readonly Legislator[]
  /** The highest commit index announced in this ballot. */
  announcedTo: number
  /** The sequence number of the last heartbeat sent. */
  lastBeat: number
  /**
   * The sequence numbers of recent heartbeats, for measuring a follower's delay. Excludes extra heartbeats that only
   * confirm reads.
   */
  readonly countedBeats: number[]
  readonly inheritedPetitions: InheritedPetitions
  /** The ledgers whose readmission this ballot has proposed, so that each is proposed only once. */
  readonly readmittedBirths: Set<Birth>
  readonly rollChanger: RollChanger
  /** The current roll. */
  roll: Roll
  /** The successor requested by a citizen for a leadership transfer, and the time of the request in monotonic ms. */
  askedSuccessor: { readonly name: Name; readonly at: number } | null
}

/** Creates the state for a new ballot. Heartbeat numbers continue from the previous ballot. */
export function newBallotInHand(
  context: LegislatorContext,
  log: DecreeLog,
  ballot: Ballot,
  before: { readonly lastBeat: number; readonly inheritedPetitions: InheritedPetitions },
): BallotInHand {
  const progress = new ReplicaProgress(context)
  return {
    ballot,
    status: 'trying',
    clock: new BallotClock(context, log),
    lastVotes: new LastVotes(),
    progress,
    window: new CongestionWindow(context),
    nextNumber: 0,
    boundTo: 0,
    hasPassedDecree: false,
    lastPassed: null,
    repeatedAt: new Map(),
    quorum: [],
    announcedTo: 0,
    lastBeat: before.lastBeat,
    countedBeats: [],
    inheritedPetitions: before.inheritedPetitions,
    readmittedBirths: new Set(),
    rollChanger: new RollChanger(context, progress),
    roll: context.rolls.current,
    askedSuccessor: null,
  }
}

/**
 * Returns the commit index to piggyback on an outgoing message, and records it as announced. It acts as the paper's
 * Success (step 5) for many decrees (section 3.1). Followers may take this ballot's proposals up to that index as
 * passed, because a president resigns on learning that a different decree won.
 */
export function announcePassedTo(inHand: BallotInHand, log: DecreeLog): number {
  inHand.announcedTo = log.passedTo
  return inHand.announcedTo
}

/**
 * Returns how many numbers, starting at `nextNumber`, this ballot may use for new decrees. Their roll must be known,
 * and a majority of it must have reported no votes from there on (section 3.1). So no higher number has passed in a
 * lower ballot, and a new decree comes after all that passed before (decree ordering, section 3.2.1).
 */
export function freeNumbers(inHand: BallotInHand, rolls: Rolls): number {
  const { nextNumber, lastVotes } = inHand
  if (nextNumber > rolls.knownTo || nextNumber <= lastVotes.highest || !isFreeFrom(inHand, rolls, nextNumber)) return 0
  return Math.min(rolls.knownTo, rolls.nextFrom(nextNumber) - 1) - nextNumber + 1
}

/**
 * Whether a majority's LastVotes report all their votes from `number` on.
 * @param number at most `rolls.knownTo`
 */
export function isFreeFrom({ lastVotes }: BallotInHand, rolls: Rolls, number: number): boolean {
  const roll = rolls.of(number)
  return roll.isMajority(lastVotes.coveringOnwards(number, roll))
}

/**
 * Whether this ballot still needs LastVotes from a majority of the newest roll before it can propose decrees for that
 * roll.
 */
export function lacksLastVotes(inHand: BallotInHand, rolls: Rolls): boolean {
  const number = Math.max(rolls.latest.from, inHand.nextNumber)
  return number <= rolls.knownTo && !isFreeFrom(inHand, rolls, number)
}

/**
 * Whether this priest's law has applied everything that can have passed in lower ballots. All decrees taken over from
 * them must be applied, and a majority of the next decree's roll must have reported no votes above `passedTo`.
 */
export function hasAllOfLowerBallots(inHand: BallotInHand, rolls: Rolls, passedTo: number): boolean {
  if (rolls.lawAt < inHand.boundTo || passedTo < inHand.lastVotes.highest) return false
  return passedTo < rolls.knownTo && isFreeFrom(inHand, rolls, passedTo + 1)
}

/**
 * Petitions that were in flight when this president replaced its own ballot with a higher one. If the new ballot
 * re-proposes the same decrees (rule B3), the citizens are answered as if nothing had happened.
 */
export class InheritedPetitions {
  private readonly context: LegislatorContext
  private readonly byNumber = new Map<number, { decree: Decree; tag: Tag }>()

  constructor(context: LegislatorContext) {
    this.context = context
  }

  get numbers(): Iterable<number> {
    return this.byNumber.keys()
  }

  add(number: number, decree: Decree, tag: Tag): void {
    this.byNumber.set(number, { decree, tag })
  }

  /**
   * Removes the petition that was proposed as `number`, once `decree` is chosen for that number. If `decree` is not the
   * petition's own, the petition fails as abandoned.
   * @returns the petition's tag; null if it failed or there is none
   */
  take(number: number, decree: Decree): Tag | null {
    const petition = this.byNumber.get(number)
    if (petition === undefined) return null
    this.byNumber.delete(number)
    if (sameDecree(petition.decree, decree)) return petition.tag
    this.abandon(petition.tag)
    return null
  }

  /** Calls `take` for each number from `from` to `to`. For more than one number, `decree` is an olive-day (no-op). */
  takeAll(decree: Decree, from: number, to: number): void {
    if (from === to) this.take(from, decree)
    else for (const number of [...this.byNumber.keys()]) if (number >= from && number <= to) this.take(number, decree)
  }

  abandonAll(): void {
    for (const { tag } of this.byNumber.values()) this.abandon(tag)
    this.byNumber.clear()
  }

  private abandon(tag: Tag): void {
    this.context.effects.failed.push({ tag, why: 'abandoned' })
  }
}
