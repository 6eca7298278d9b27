import type { Ballot } from '../ballot.js'
import { type Decree, sameDecree } from '../decree.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import { BallotClock } from '../election/ballot-clock.js'
import type { Tag } from '../events.js'
import type { LegislatorContext } from '../legislator-context.js'
import { RollChanger } from '../membership/roll-change.js'
import type { Roll, Rolls, SeatSet } from '../membership/rolls-in-force.js'
import type { Birth, Legislator, Name } from '../names.js'
import { LastVotes } from './b3-and-gaps.js'
import { CongestionWindow } from './flow-control.js'
import { ReplicaProgress } from './replica-progress.js'

/**
 * The ballot that this priest conducts. These are the paper's slips of paper (section 2.2): they are in no ledger, and
 * are lost when the priest stops or its president resigns.
 */
export interface BallotInHand {
  readonly ballot: Ballot
  /**
   * `trying`: it collects LastVotes and finishes what may have been chosen in lower ballots. `presiding`: it takes
   * petitions. Each decree under way is polled for by itself (`proposals.ts`).
   */
  status: 'trying' | 'presiding'
  readonly clock: BallotClock
  readonly lastVotes: LastVotes
  readonly progress: ReplicaProgress
  readonly window: CongestionWindow
  /** While presiding: the next number that has not been proposed. */
  nextNumber: number
  /**
   * While presiding: the last number whose decree this ballot was not free to choose, or that raises the feature level.
   * Inquiries wait until the law has carried it out. Petitions do so too while the level may rise.
   */
  boundTo: number
  /** A decree of this very ballot has passed. */
  hasPassedDecree: boolean
  /** The latest such decree, with the votes that made its majority. Only the status reads it. */
  lastPassed: { readonly number: number; readonly roll: Roll; readonly voters: SeatSet } | null
  /** When decrees were last repeated to each priest. */
  readonly repeatedAt: Map<Name, number>
  /** The quorum that the last Begun record names. */
  quorum: readonly Legislator[]
  /** The highest "passed up to" announced in this ballot. */
  announcedTo: number
  /** The number of the last beat sent. */
  lastBeat: number
  /** The numbers of the latest beats, without the extra ones that overlapping rounds of inquiries have sent. */
  readonly countedBeats: number[]
  readonly inheritedPetitions: InheritedPetitions
  /** Births that this ballot has proposed to give a seat. Each is proposed once. */
  readonly readmittedBirths: Set<Birth>
  readonly rollChanger: RollChanger
  /** The roll in force. */
  roll: Roll
  /** The priest to which a citizen has asked this president to hand over, and when, monotonic ms. */
  askedSuccessor: { readonly name: Name; readonly at: number } | null
}

/** New slips for a ballot that is to be tried. Beat numbers go on rising from those of the ballot before. */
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
 * Step 5's Success for many decrees at once: "passed up to n", which is sent with the next message (section 3.1). It is
 * true of every number up to n that this ballot proposed: had one passed with another decree, its president would have
 * resigned.
 */
export function announcePassedTo(inHand: BallotInHand, log: DecreeLog): number {
  inHand.announcedTo = log.passedTo
  return inHand.announcedTo
}

/**
 * How many numbers from the next one on this ballot may give to decrees of its own choice. The roll for them must be
 * known, and a majority of that roll must have said in LastVotes that it voted for none of them (section 3.1). So a
 * decree that is proposed after another one has passed gets a higher number (the ordering of decrees, section 3.2.1).
 */
export function freeNumbers(inHand: BallotInHand, rolls: Rolls): number {
  const { nextNumber, lastVotes } = inHand
  if (nextNumber > rolls.knownTo || nextNumber <= lastVotes.highest || !isFreeFrom(inHand, rolls, nextNumber)) return 0
  return Math.min(rolls.knownTo, rolls.nextFrom(nextNumber) - 1) - nextNumber + 1
}

/** A majority's LastVotes cover this number and all that follow. @param number at most `rolls.knownTo` */
export function isFreeFrom({ lastVotes }: BallotInHand, rolls: Rolls, number: number): boolean {
  const roll = rolls.of(number)
  return roll.isMajority(lastVotes.coveringOnwards(number, roll))
}

/** For the numbers that the latest known roll decides on, no majority of that roll has sent its LastVotes yet. */
export function lacksLastVotes(inHand: BallotInHand, rolls: Rolls): boolean {
  const number = Math.max(rolls.latest.from, inHand.nextNumber)
  return number <= rolls.knownTo && !isFreeFrom(inHand, rolls, number)
}

/**
 * Nothing above `passedTo` can have passed in a lower ballot, and this priest's law lacks nothing that has:
 * everything that the ballot was bound to has passed, and a majority of the roll for the next number has voted for
 * nothing from there on.
 */
export function hasAllOfLowerBallots(inHand: BallotInHand, rolls: Rolls, passedTo: number): boolean {
  if (rolls.lawAt < inHand.boundTo || passedTo < inHand.lastVotes.highest) return false
  return passedTo < rolls.knownTo && isFreeFrom(inHand, rolls, passedTo + 1)
}

/**
 * Citizens' petitions that were under way in this president's previous ballot, which it gave up for a higher one. The
 * new ballot may be bound by B3 to the same decrees; the citizens are then answered as if nothing had happened.
 */
export class InheritedPetitions {
  private readonly context: LegislatorContext
  private readonly byNumber = new Map<number, { decree: Decree; tag: Tag }>()

  constructor(context: LegislatorContext) {
    this.context = context
  }

  add(number: number, decree: Decree, tag: Tag): void {
    this.byNumber.set(number, { decree, tag })
  }

  /**
   * This number is now known to become this decree.
   * @returns the tag of the petition that was proposed as it; null where there is none, or where another decree won, so
   * that the petition is abandoned
   */
  take(number: number, decree: Decree): Tag | null {
    const petition = this.byNumber.get(number)
    if (petition === undefined) return null
    this.byNumber.delete(number)
    if (sameDecree(petition.decree, decree)) return petition.tag
    this.abandon(petition.tag)
    return null
  }

  /** These numbers are known to become this decree, which is an olive-day where there are several. */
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
