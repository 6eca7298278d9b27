import { type ByteReader, type ByteWriter, decodeUtf8, encodeUtf8 } from '../encoding.js'
import { Accounts } from './accounts.js'
import type { BallotNumber, EnrolEnvelope, SettleEnvelope, WantEnvelope } from './envelope.js'
import { NO_TERMS, termsFrom, termsJson } from './terms.js'

/** A seat on a roll: a name, its incarnation (from 1), the birth of its ledger, and a weight. */
export interface RollSeat {
  readonly name: string
  readonly incarnation: number
  readonly birth: string
  readonly weight: number
}

/** These seats decide on the decrees from number `from` on. */
export interface RollInForce {
  readonly from: number
  readonly seats: readonly RollSeat[]
}

/** The roll of the founding. */
export interface FirstRoll {
  readonly seats: readonly RollSeat[]
  /** A change by decree m is in force from decree m + alpha on. At least 1. */
  readonly alpha: number
}

/** Which names have seats, which are wanted, and how far a change has got. */
export interface Membership {
  /** The latest roll. `since`: the first decree on which the name decided, or will. */
  readonly seats: readonly { readonly name: string; readonly incarnation: number; readonly since: number }[]
  /** The names that shall have seats. While they are not those of `seats`, a change waits. */
  readonly wanted: readonly string[]
  /** The last decree that changed the wanted names or the names on the roll; 0 for none. */
  readonly changedAt: number
  /** False from a change of the names on the roll until the new roll needs the old one no more. */
  readonly isSettled: boolean
  /** The names that had a seat and have none, the last removed last. `until`: the last decree that was theirs. */
  readonly former: readonly { readonly name: string; readonly incarnation: number; readonly until: number }[]
}

/** Why a seat is not given to another ledger. */
export type ReadmissionRefusal = 'no such name' | 'that birth has had a seat'

/**
 * The roll that is in force, and later ones (the paper, section 3.3.6): a decree can change who votes on the decrees
 * from alpha numbers later on. {@link readmit} gives the seat of a name to another ledger. Names come and go in three
 * steps: {@link want}, {@link enrol} and {@link settle}. Each names the step before it, so a copy that only a dead
 * president had voted for, and that passes much later, has no effect.
 *
 * The law gives out the incarnations. If priests chose them, two ledgers that replace the same lost one could get the
 * same incarnation, and their votes would be counted as those of one legislator. A birth gets a seat only once.
 */
export class RollHistory {
  private readonly alpha: number
  private rolls: RollInForce[]
  /** All births that ever had a seat. */
  private births: Set<string>
  /** The highest ballot that a president has named; null before feature level 3. */
  private ballot: BallotNumber | null = null
  /** Whether a sweep of that ballot was carried out. */
  private hasSwept = false
  private members: Membership
  /** They are saved with the rolls, and like these they do not pass on to a restored parliament. */
  terms = NO_TERMS
  /** They are saved with the rolls too, since every law has them. */
  accounts = Accounts.NONE

  constructor({ seats, alpha }: FirstRoll) {
    this.alpha = alpha
    this.rolls = [{ from: 1, seats }]
    this.births = new Set(seats.map(({ birth }) => birth))
    this.members = unchanged(seats)
  }

  /** It is the same object until a decree changes it. */
  get membership(): Membership {
    return this.members
  }

  get namedBallot(): BallotNumber | null {
    return this.ballot
  }

  /** Whether the clock of the keys goes by the times of {@link namedBallot}. */
  get isSwept(): boolean {
    return this.hasSwept
  }

  private get latest(): readonly RollSeat[] {
    return this.rolls.at(-1)?.seats ?? []
  }

  /** The roll for the next decree, then the later ones. */
  get inForce(): readonly RollInForce[] {
    return this.rolls
  }

  hadSeat(birth: string): boolean {
    return this.births.has(birth)
  }

  /** Decree `number` gives the seat of `name` to the ledger with this birth. */
  readmit(number: number, name: string, birth: string): RollInForce | ReadmissionRefusal {
    const { latest } = this
    const before = latest.find((seat) => seat.name === name)
    if (before === undefined) return 'no such name'
    if (this.hadSeat(birth)) return 'that birth has had a seat'
    const incarnation = before.incarnation + 1
    const seats = latest.map((seat) => (seat === before ? { ...seat, incarnation, birth } : seat))
    return this.change(number, seats)
  }

  /**
   * Decree `number` says which names shall have seats. It counts as a change also if they were wanted already, so that
   * no earlier wish can pass after it.
   * @returns whether it has an effect
   */
  want(number: number, { after, names }: WantEnvelope): boolean {
    const { changedAt, isSettled } = this.members
    if (after !== changedAt || !isSettled) return false
    this.members = { ...this.members, wanted: [...new Set(names)], changedAt: number }
    return true
  }

  /** Decree `number` makes the roll equal to the wanted names. @returns null where it has no effect */
  enrol(number: number, { after, newcomers }: EnrolEnvelope): RollInForce | null {
    const { latest, members } = this
    const { wanted, former } = members
    const kept = latest.filter(({ name }) => wanted.includes(name))
    const added = newcomers.map(({ name, birth }) => {
      // With an incarnation that the name has had, two ballots could have one number.
      const incarnation = (former.find((one) => one.name === name)?.incarnation ?? 0) + 1
      return { name, incarnation, birth, weight: 1 }
    })
    const seats = [...kept, ...added]
    const areWanted = seats.length === wanted.length && wanted.every((name) => seats.some((seat) => seat.name === name))
    const areNew =
      new Set(added.map(({ birth }) => birth).filter((birth) => !this.hadSeat(birth))).size === added.length
    const isSame = added.length === 0 && kept.length === latest.length
    if (after !== members.changedAt || !areWanted || !areNew || isSame) return null
    const until = number + this.alpha - 1
    const removed = latest
      .filter((seat) => !kept.includes(seat))
      .map(({ name, incarnation }) => ({ name, incarnation, until }))
    const stillFormer = former.filter(({ name }) => !wanted.includes(name))
    this.members = { ...members, changedAt: number, isSettled: false, former: [...stillFormer, ...removed] }
    return this.change(number, seats)
  }

  /** The priests that the last change removed are not needed any more. @returns whether it has an effect */
  settle({ after }: SettleEnvelope): boolean {
    if (after !== this.members.changedAt || this.members.isSettled) return false
    this.members = { ...this.members, isSettled: true }
    return true
  }

  private change(number: number, seats: readonly RollSeat[]): RollInForce {
    const roll: RollInForce = { from: number + this.alpha, seats }
    this.rolls.push(roll)
    for (const { birth } of seats) this.births.add(birth)
    const sinceOf = (name: string) => this.members.seats.find((seat) => seat.name === name)?.since ?? roll.from
    this.members = {
      ...this.members,
      seats: seats.map(({ name, incarnation }) => ({ name, incarnation, since: sinceOf(name) })),
    }
    return roll
  }

  /** A president names its ballot. @returns false if a later one has been named: that president was deposed */
  preside(ballot: BallotNumber): boolean {
    if (this.ballot !== null && isBelow(ballot, this.ballot)) return false
    if (this.ballot === null || isBelow(this.ballot, ballot)) this.hasSwept = false
    this.ballot = ballot
    return true
  }

  /** A sweep names its ballot too. @returns which of that ballot it is */
  sweep(ballot: BallotNumber): 'first' | 'later' | 'deposed' {
    if (!this.preside(ballot)) return 'deposed'
    const which = this.hasSwept ? 'later' : 'first'
    this.hasSwept = true
    return which
  }

  /** All decrees up to this one are carried out: forgets rolls that decide on none of the later ones. */
  dropRollsUpTo(number: number): void {
    while ((this.rolls[1]?.from ?? Number.POSITIVE_INFINITY) <= number + 1) this.rolls.shift()
  }

  write(to: ByteWriter): void {
    const rolls = this.rolls.map(({ from, seats }) => [from, seats.map(seatJson)])
    // What a feature level does not have is left out, so that older programs save the same bytes.
    const later = [
      this.ballot,
      this.members.changedAt === 0 ? null : membershipJson(this.members),
      this.hasSwept,
      termsJson(this.terms),
      this.accounts.lastVersion === 0 ? null : this.accounts,
    ]
    while (later.length > 0 && !later.at(-1)) later.pop()
    const bytes = encodeUtf8(JSON.stringify([rolls, [...this.births], ...later]))
    to.integer(bytes.length)
    to.bytes(bytes)
  }

  /** Reads back what {@link write} wrote. @throws RangeError if the bytes are no rolls */
  static read(from: ByteReader, alpha: number): RollHistory {
    const history = new RollHistory({ seats: [], alpha })
    const [rolls, births, ballot = null, members = null, hasSwept, terms = null, accounts] = listOf(
      parse(decodeUtf8(from.bytes(from.integer()))),
    )
    history.rolls = listOf(rolls).map((roll) => {
      const [first, seats] = listOf(roll)
      return { from: wholeOf(first), seats: listOf(seats).map(seatOf) }
    })
    history.births = new Set(listOf(births).map(textOf))
    history.members = members === null ? unchanged(history.latest) : membershipOf(members)
    history.hasSwept = hasSwept === true
    if (terms !== null) history.terms = termsFrom(listOf(terms))
    if (accounts !== undefined) history.accounts = Accounts.fromJson(accounts)
    if (ballot !== null) {
      const [round, name, incarnation] = listOf(ballot)
      history.ballot = [wholeOf(round), textOf(name), wholeOf(incarnation)]
    }
    return history
  }
}

/** As the protocol orders ballots. */
const isBelow = ([round, name, incarnation]: BallotNumber, [r, n, i]: BallotNumber): boolean =>
  round !== r ? round < r : name !== n ? name < n : incarnation < i

const unchanged = (seats: readonly RollSeat[]): Membership => ({
  seats: seats.map(({ name, incarnation }) => ({ name, incarnation, since: 1 })),
  wanted: seats.map(({ name }) => name),
  changedAt: 0,
  isSettled: true,
  former: [],
})

const membershipJson = ({ seats, wanted, changedAt, isSettled, former }: Membership) => [
  seats.map(({ name, incarnation, since }) => [name, incarnation, since]),
  wanted,
  changedAt,
  isSettled,
  former.map(({ name, incarnation, until }) => [name, incarnation, until]),
]

function membershipOf(value: unknown): Membership {
  const [seats, wanted, changedAt, isSettled, former] = listOf(value)
  const rowsOf = (rows: unknown) =>
    listOf(rows)
      .map(listOf)
      .map(([name, incarnation, number]) => [textOf(name), wholeOf(incarnation), wholeOf(number)] as const)
  return {
    seats: rowsOf(seats).map(([name, incarnation, since]) => ({ name, incarnation, since })),
    wanted: listOf(wanted).map(textOf),
    changedAt: wholeOf(changedAt),
    isSettled: isSettled === true,
    former: rowsOf(former).map(([name, incarnation, until]) => ({ name, incarnation, until })),
  }
}

const seatJson = ({ name, incarnation, birth, weight }: RollSeat) => [name, incarnation, birth, weight]

function seatOf(value: unknown): RollSeat {
  const [name, incarnation, birth, weight] = listOf(value)
  return { name: textOf(name), incarnation: wholeOf(incarnation), birth: textOf(birth), weight: wholeOf(weight) }
}

function parse(text: string | null): unknown {
  try {
    return JSON.parse(text ?? '')
  } catch {
    throw new RangeError('the rolls in the snapshot are not JSON')
  }
}

function listOf(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new RangeError('the rolls in the snapshot are malformed: a list is missing')
  return value
}

function textOf(value: unknown): string {
  if (typeof value !== 'string') throw new RangeError('the rolls in the snapshot are malformed: a text is missing')
  return value
}

function wholeOf(value: unknown): number {
  if (typeof value !== 'number' || !Number.isSafeInteger(value) || value < 1)
    throw new RangeError('the rolls in the snapshot are malformed: a number is missing')
  return value
}
