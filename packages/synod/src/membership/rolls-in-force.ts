import { type Identity, type Legislator, type Name, type Seat, sameLegislator } from '../names.ts'

/**
 * The maximum size of a roll, since votes are collected in 32-bit sets. A parliament of a dozen priests is already
 * slow.
 */
export const SEATS_MAX = 31

/** A bit set of the seats of one roll, one bit per seat. Sets from different rolls must not be mixed. */
export type SeatSet = number

/**
 * The priests that vote on a decree (section 3.3.6). A quorum is any set of seats with more than half of the total
 * weight, so any two quorums intersect (the paper's condition B2).
 */
export class Roll {
  readonly seats: readonly Seat[]
  private readonly byName: ReadonlyMap<Name, number>
  private readonly totalWeight: number

  /**
   * @throws RangeError if there are no seats or more than {@link SEATS_MAX}, a name is repeated, or a weight is not a
   * positive integer.
   */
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
   * Returns the bit for `who` on this roll, or 0 unless both its name and its birth (storage id) match. The incarnation
   * number is not compared: the birth already determines it, and a newly added priest may not know its own yet.
   */
  seatOf(who: Identity): SeatSet {
    const index = this.byName.get(who.name)
    const seat = index === undefined ? undefined : this.seats[index]
    return index === undefined || seat === undefined || seat.birth !== who.birth ? 0 : 1 << index
  }

  /** Returns the set containing only the seat of `name`; empty if there is none. */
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

/** A roll, and the number of the first decree that it votes on. */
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
  /** The last decree that the law has applied. */
  readonly lawAt: number
  /** The current roll and any pending ones, as of `lawAt`. */
  readonly changes: readonly RollChange[]
}

/**
 * Maps decree numbers to the rolls that vote on them (section 3.3.6). A roll change in decree n takes effect at n +
 * alpha (the pipeline depth). So the roll is known for up to alpha decrees past the last one applied, and no further.
 */
export class Rolls {
  readonly alpha: number
  private law: number
  /** Sorted by `from`. The first entry is the roll for the next decree to be applied. */
  private list: RollFrom[]
  /** The seats of all rolls in `list`. */
  private allSeats: readonly Seat[] = []

  constructor({ founding, alpha, lawAt, changes }: RollsOptions) {
    this.alpha = alpha
    this.law = lawAt
    this.list = [{ from: 1, roll: new Roll(founding) }]
    this.applied(lawAt, changes)
  }

  /** The last decree that this priest's law has applied. */
  get lawAt(): number {
    return this.law
  }

  /**
   * The highest decree number whose roll is known. A president proposes nothing above it, because a change that it has
   * not applied yet may assign those numbers to another roll.
   */
  get knownTo(): number {
    return this.law + this.alpha
  }

  /** Records that the law has applied all decrees up to `upTo`, along with the roll changes that it reported. */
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
   * Returns the roll for a decree number.
   * @throws RangeError if the number is above {@link knownTo}, or so old that its roll has been dropped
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

  /** The roll for the next decree to be applied. */
  get current(): Roll {
    return this.of(this.law + 1)
  }

  /** The newest known roll, which may not be in effect yet. */
  get latest(): RollFrom {
    const last = this.list[this.list.length - 1]
    if (last === undefined) throw new RangeError('The list of rolls is empty.')
    return last
  }

  /** Returns the known rolls that take effect after decree `number`. */
  after(number: number): RollChange[] {
    return this.list.filter(({ from }) => from > number).map(({ from, roll }) => ({ from, seats: roll.seats }))
  }

  /** Returns the first decree number after `number` at which a new roll takes effect, or Infinity if none is known. */
  nextFrom(number: number): number {
    return this.list.find(({ from }) => from > number)?.from ?? Number.POSITIVE_INFINITY
  }

  /**
   * The seats of the current roll and all pending ones. While a priest's ledger is being replaced, both the old and the
   * new ledger are listed.
   */
  get seats(): readonly Seat[] {
    return this.allSeats
  }

  /** Returns the distinct names on the current and pending rolls. */
  names(): Name[] {
    return [...new Set(this.allSeats.map(({ name }) => name))]
  }

  /** Returns the seat on any known roll that matches both the name and the birth (storage id) of `who`. */
  seatOf(who: Identity): Seat | undefined {
    return this.allSeats.find(({ name, birth }) => name === who.name && birth === who.birth)
  }

  /** Returns the first decree number of the earliest known roll that includes `who`, or null if none does. */
  seatedFrom(who: Identity): number | null {
    return this.list.find(({ roll }) => roll.has(who))?.from ?? null
  }

  /**
   * Whether `name` is on a known roll. Per-peer state is kept only for such names, so that unknown peers cannot exhaust
   * memory.
   */
  knows(name: Name): boolean {
    return this.allSeats.some((seat) => seat.name === name)
  }

  /**
   * Whether the sender `from` may act as `legislator`, for example as a ballot's author. The names must match. If a
   * known roll lists the sender's ledger, so must the incarnations. Otherwise the sender is accepted, unless a roll
   * lists `legislator` with another ledger.
   */
  speaksAs(from: Identity, legislator: Legislator): boolean {
    if (from.name !== legislator.name) return false
    const seat = this.seatOf(from)
    if (seat !== undefined) return seat.incarnation === legislator.incarnation
    return !this.allSeats.some((other) => sameLegislator(other, legislator))
  }
}

/** The law's state for roll changes, available once the feature level allows them. */
export interface RollPlan {
  /** The names requested for the roll. */
  readonly wanted: readonly Name[]
  /** The last decree that changed `wanted` or the names on the roll; 0 for none. */
  readonly changedAt: number
  /** False from a roll change until the `settle` decree declares that the old roll's priests are no longer needed. */
  readonly isSettled: boolean
}

/** How far a priest has got with reading its state back from its disk, before it is left with the only seat. */
export type ReadBack = 'reading' | 'damaged' | 'intact'
