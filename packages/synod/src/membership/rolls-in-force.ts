import { type Identity, type Legislator, type Name, type Seat, sameLegislator } from '../names.js'

/** Votes are collected in bit sets of 32 bits. A parliament of a dozen priests is already slow. */
export const SEATS_MAX = 31

/** A set of seats of one roll, one bit a seat. Sets of different rolls must not be mixed. */
export type SeatSet = number

/**
 * Those who decide on a decree (section 3.3.6). A quorum is any set of seats with more than half of the weight, so any
 * two quorums have a seat in common (B2).
 */
export class Roll {
  readonly seats: readonly Seat[]
  private readonly byName: ReadonlyMap<Name, number>
  private readonly totalWeight: number

  /** @throws RangeError for no seat, more than {@link SEATS_MAX}, a name twice or a weight below 1. */
  constructor(seats: readonly Seat[]) {
    if (seats.length < 1 || seats.length > SEATS_MAX)
      throw new RangeError(`A roll must have 1 to ${SEATS_MAX} seats, and this one has ${seats.length}.`)
    this.seats = seats
    this.byName = new Map(seats.map((seat, index) => [seat.name, index]))
    if (this.byName.size !== seats.length)
      throw new RangeError(`Each name may have one seat, and the roll is ${seats.map(({ name }) => name).join(', ')}.`)
    const light = seats.find(({ weight }) => !Number.isInteger(weight) || weight < 1)
    if (light !== undefined)
      throw new RangeError(`The weight of a seat must be a whole number from 1, and ${light.name} has ${light.weight}.`)
    this.totalWeight = seats.reduce((sum, seat) => sum + seat.weight, 0)
  }

  /**
   * The set with just this legislator in it; empty unless its name and birth are those on the roll. The
   * incarnation is not compared: a birth has one seat at most, and a priest that has not heard of its seat yet
   * does not know its incarnation.
   */
  seatOf(who: Identity): SeatSet {
    const index = this.byName.get(who.name)
    const seat = index === undefined ? undefined : this.seats[index]
    return index === undefined || seat === undefined || seat.birth !== who.birth ? 0 : 1 << index
  }

  /** The set with just the seat of this name in it. */
  seatNamed(name: Name): SeatSet {
    const index = this.byName.get(name)
    return index === undefined ? 0 : 1 << index
  }

  has(who: Identity): boolean {
    return this.seatOf(who) !== 0
  }

  isMajority(set: SeatSet): boolean {
    return 2 * this.weightOf(set) > this.totalWeight
  }

  isAll(set: SeatSet): boolean {
    return this.weightOf(set) === this.totalWeight
  }

  named(name: Name): Seat | undefined {
    const index = this.byName.get(name)
    return index === undefined ? undefined : this.seats[index]
  }

  members(set: SeatSet): Seat[] {
    return this.seats.filter((_, index) => (set & (1 << index)) !== 0)
  }

  private weightOf(set: SeatSet): number {
    let weight = 0
    for (let index = 0; index < this.seats.length; index++) {
      if ((set & (1 << index)) !== 0) weight += this.seats[index]?.weight ?? 0
    }
    return weight
  }
}

/** A roll, and the first decree that it decides on. */
export interface RollChange {
  readonly from: number
  readonly seats: readonly Seat[]
}

interface RollFrom {
  readonly from: number
  readonly roll: Roll
}

export interface RollsOptions {
  readonly founding: readonly Seat[]
  readonly alpha: number
  /** The last decree that the law has carried out. */
  readonly lawAt: number
  /** The rolls that the law knows at that point: the one in force, and later ones. */
  readonly changes: readonly RollChange[]
}

/**
 * Which roll decides on which decree (section 3.3.6). A decree that changes the roll takes effect alpha decrees later.
 * So this priest knows the rolls up to alpha decrees after the last one that its law has carried out, and none beyond.
 */
export class Rolls {
  readonly alpha: number
  private law: number
  /** In the order of `from`; the first is in force for the decree after the law. */
  private list: RollFrom[]
  /** The seats of all rolls in the list. */
  private allSeats: readonly Seat[] = []

  constructor({ founding, alpha, lawAt, changes }: RollsOptions) {
    this.alpha = alpha
    this.law = lawAt
    this.list = [{ from: 1, roll: new Roll(founding) }]
    this.applied(lawAt, changes)
  }

  /** The last decree that this priest's law has carried out. */
  get lawAt(): number {
    return this.law
  }

  /**
   * The last number whose roll is known. A president proposes nothing above it: a change that it has not heard of yet
   * may have given those numbers to another roll.
   */
  get knownTo(): number {
    return this.law + this.alpha
  }

  /** The law has carried out the decrees up to this number, and says this of later rolls. */
  applied(upTo: number, changes: readonly RollChange[]): void {
    this.law = Math.max(this.law, upTo)
    for (const { from, seats } of changes) {
      if (from > this.latest.from) this.list.push({ from, roll: new Roll(seats) })
    }
    if (this.list.length === 1 && this.allSeats.length > 0) return
    while ((this.list[1]?.from ?? Number.POSITIVE_INFINITY) <= this.law + 1) this.list.shift()
    this.allSeats = this.list.flatMap(({ roll }) => roll.seats)
  }

  /**
   * The roll for a decree number.
   * @throws RangeError for a number above {@link knownTo}, or one so old that its roll has been dropped
   */
  of(number: number): Roll {
    if (number <= this.knownTo) {
      for (let i = this.list.length - 1; i >= 0; i--) {
        const entry = this.list[i]
        if (entry !== undefined && entry.from <= number) return entry.roll
      }
    }
    throw new RangeError(
      `The roll for decree ${number} is not known: the law is at ${this.law}, and rolls are known up to ${this.knownTo}.`,
    )
  }

  /** The roll for the decree after the law. */
  get current(): Roll {
    return this.of(this.law + 1)
  }

  /** The last roll that is known, which may come into force only later. */
  get latest(): RollFrom {
    const last = this.list[this.list.length - 1]
    if (last === undefined) throw new RangeError('The list of rolls is empty.')
    return last
  }

  /** The known rolls that come into force after this number. */
  after(number: number): RollChange[] {
    return this.list.filter(({ from }) => from > number).map(({ from, roll }) => ({ from, seats: roll.seats }))
  }

  /** The first number after this one that another roll decides on; infinity when none is known. */
  nextFrom(number: number): number {
    return this.list.find(({ from }) => from > number)?.from ?? Number.POSITIVE_INFINITY
  }

  /**
   * The seats of everyone who decides on a decree after the law. A seat that changes hands is there for both ledgers.
   */
  get seats(): readonly Seat[] {
    return this.allSeats
  }

  /** The names of these seats, each once. */
  names(): Name[] {
    return [...new Set(this.allSeats.map(({ name }) => name))]
  }

  /** The seat that a known roll gives this very ledger. */
  seatOf(who: Identity): Seat | undefined {
    return this.allSeats.find(({ name, birth }) => name === who.name && birth === who.birth)
  }

  /** The first number on which this very ledger decides, of those whose rolls are known; null when it has no seat. */
  seatedFrom(who: Identity): number | null {
    return this.list.find(({ roll }) => roll.has(who))?.from ?? null
  }

  /** The name is on a known roll. State is kept only for such names, so that strangers cannot fill the memory. */
  knows(name: Name): boolean {
    return this.allSeats.some((seat) => seat.name === name)
  }

  /**
   * Whether `from` may speak as this legislator, for example as the author of a ballot. A ledger that is on no known
   * roll is believed, unless the legislator is known to have another ledger.
   */
  speaksAs(from: Identity, legislator: Legislator): boolean {
    if (from.name !== legislator.name) return false
    const seat = this.seatOf(from)
    if (seat !== undefined) return seat.incarnation === legislator.incarnation
    return !this.allSeats.some((other) => sameLegislator(other, legislator))
  }
}

/** What the law says of changes of the roll, once the feature level allows them. */
export interface RollPlan {
  /** The names that shall have seats. */
  readonly wanted: readonly Name[]
  /** The last decree that changed them, or the names on the roll; 0 for none. */
  readonly changedAt: number
  /** False from a change of the roll until a decree has settled it. */
  readonly isSettled: boolean
}
