import { type ByteReader, type ByteWriter, decodeUtf8, encodeUtf8 } from '../encoding.ts'
import { Accounts } from './accounts.ts'
import type { BallotNumber, EnrolEnvelope, SettleEnvelope, WantEnvelope } from './envelope.ts'
import { NO_TERMS, termsFrom, termsJson } from './terms.ts'

/**
 * A member of the roll: a priest's name, its incarnation (from 1), its ledger's birth (storage id), and its voting
 * weight.
 */
export interface RollSeat {
  readonly name: string
  readonly incarnation: number
  readonly birth: string
  readonly weight: number
}

/** A roll, and the number of the first decree on which its members vote. */
export interface RollInForce {
  readonly from: number
  readonly seats: readonly RollSeat[]
}

/** The roll with which the parliament was founded. */
export interface FirstRoll {
  readonly seats: readonly RollSeat[]
  /** A change of the roll by decree m takes effect at decree m + alpha. At least 1. */
  readonly alpha: number
}

/** The current, wanted and former members of the roll, and the progress of a membership change. */
export interface Membership {
  /** The latest roll. `since` is the first decree on which the priest voted or will vote. */
  readonly seats: readonly { readonly name: string; readonly incarnation: number; readonly since: number }[]
  /** The names that the roll should have. A change is pending while they differ from those in `seats`. */
  readonly wanted: readonly string[]
  /** The last decree that changed the wanted names or the names on the roll; 0 for none. */
  readonly changedAt: number
  /** False from a change of the roll's names until the removed priests are not needed any more. */
  readonly isSettled: boolean
  /** The removed priests, in order of removal. `until` is the last decree for which each was on the roll. */
  readonly former: readonly { readonly name: string; readonly incarnation: number; readonly until: number }[]
}

/** Why a readmission (putting a priest's new ledger on the roll in place of its lost one) was refused. */
export type ReadmissionRefusal = 'no such name' | 'that birth has had a seat'

/**
 * Tracks the current roll and those that take effect later (the paper, section 3.3.6): a decree can change who votes,
 * starting alpha decrees later. {@link readmit} replaces a priest's lost ledger with its new one.
 *
 * Priests are added and removed in three steps: {@link want}, {@link enrol} and {@link settle}. Each step cites the
 * previous one's decree number. So a dead president's proposal has no effect if it passes much later.
 *
 * Each ledger joins the roll only once, and gets its incarnation number here, in the replicated state. If priests chose
 * it, two replacements for one lost ledger could pick the same number, and their votes would count as one legislator's.
 */
export class RollHistory {
  private readonly alpha: number
  private rolls: RollInForce[]
  /** The births (storage ids) of all ledgers that were ever on the roll. */
  private births: Set<string>
  /** The highest ballot that a president has announced in a decree; null before feature level 3. */
  private ballot: BallotNumber | null = null
  /** Whether a sweep (the decree that deletes expired keys) from `ballot` has been applied. */
  private hasSwept = false
  private members: Membership
  /**
   * A custom law's replicated settings (terms.ts), saved with the rolls. A parliament restored from a backup keeps only
   * their revision.
   */
  terms = NO_TERMS
  /** The accounts are saved with the rolls too, since they exist whichever law the parliament runs. */
  accounts = Accounts.NONE
  /** The date of the last `backup` decree, or 0. A restored parliament has not been backed up yet. */
  backedUpAt = 0

  constructor({ seats, alpha }: FirstRoll) {
    this.alpha = alpha
    this.rolls = [{ from: 1, seats }]
    this.births = new Set(seats.map(({ birth }) => birth))
    this.members = unchanged(seats)
  }

  /** Returns the same object until a decree changes the membership. */
  get membership(): Membership {
    return this.members
  }

  get namedBallot(): BallotNumber | null {
    return this.ballot
  }

  /**
   * Whether a sweep (the decree that deletes expired keys) from {@link namedBallot} has been applied. From then on the
   * TTL clock follows that president's time.
   */
  get isSwept(): boolean {
    return this.hasSwept
  }

  private get latest(): readonly RollSeat[] {
    return this.rolls.at(-1)?.seats ?? []
  }

  /** The roll for the next decree, followed by those that take effect later. */
  get inForce(): readonly RollInForce[] {
    return this.rolls
  }

  hadSeat(birth: string): boolean {
    return this.births.has(birth)
  }

  /**
   * Applies a `readmit` decree: replaces priest `name`'s ledger on the roll with the one whose id is `birth`, under the
   * next incarnation number.
   */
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
   * Applies a `want` decree, which sets the desired names of the roll. It advances `changedAt` even if the names are
   * unchanged, so that an older `want` that passes later has no effect.
   * @returns whether the decree took effect
   */
  want(number: number, { after, names }: WantEnvelope): boolean {
    const { changedAt, isSettled } = this.members
    if (after !== changedAt || !isSettled) return false
    this.members = { ...this.members, wanted: [...new Set(names)], changedAt: number }
    return true
  }

  /** Applies an `enrol` decree, which makes the roll match the wanted names. Returns null if it has no effect. */
  enrol(number: number, { after, newcomers }: EnrolEnvelope): RollInForce | null {
    const { latest, members } = this
    const { wanted, former } = members
    const kept = latest.filter(({ name }) => wanted.includes(name))
    const added = newcomers.map(({ name, birth }) => {
      // A priest that was removed earlier gets the next incarnation number. Ballots include that number, so reusing it
      // could make two ballots identical.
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

  /** Applies a `settle` decree, which completes a membership change. Returns whether it took effect. */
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

  /**
   * Records a president's ballot. Returns false if a higher one is on record, which means that the president was
   * deposed.
   */
  preside(ballot: BallotNumber): boolean {
    if (this.ballot !== null && isBelow(ballot, this.ballot)) return false
    if (this.ballot === null || isBelow(this.ballot, ballot)) this.hasSwept = false
    this.ballot = ballot
    return true
  }

  /**
   * Records the ballot of a sweep (the decree that deletes expired keys). Returns whether this is that ballot's first
   * sweep, a later one, or a deposed president's.
   */
  sweep(ballot: BallotNumber): 'first' | 'later' | 'deposed' {
    if (!this.preside(ballot)) return 'deposed'
    const which = this.hasSwept ? 'later' : 'first'
    this.hasSwept = true
    return which
  }

  /**
   * Records that a write with a TTL, proposed in `ballot`, is applied. If another ballot's sweeps drive the TTL clock,
   * more of them may follow that were proposed before the write was even sent, and they would expire its key early. So
   * that ballot is deposed, by recording the next higher one. If its president is still in office, it begins a new
   * ballot, whose first sweep adds no time.
   */
  writeWithTtl(ballot: BallotNumber): void {
    if (this.ballot === null || !this.hasSwept || !isBelow(ballot, this.ballot)) return
    const [round, name, incarnation] = this.ballot
    this.preside([round, name, incarnation + 1])
  }

  /** Drops the rolls that govern no decree after `number`, the last one applied. */
  dropRollsUpTo(number: number): void {
    while ((this.rolls[1]?.from ?? Number.POSITIVE_INFINITY) <= number + 1) this.rolls.shift()
  }

  write(to: ByteWriter): void {
    const rolls = this.rolls.map(({ from, seats }) => [from, seats.map(seatJson)])
    // Trailing unused fields are omitted, so that at a lower feature level the bytes match those of older releases.
    const later = [
      this.ballot,
      this.members.changedAt === 0 ? null : membershipJson(this.members),
      this.hasSwept,
      termsJson(this.terms),
      this.accounts.lastVersion === 0 ? null : this.accounts,
      this.backedUpAt,
    ]
    while (later.length > 0 && !later.at(-1)) later.pop()
    const bytes = encodeUtf8(JSON.stringify([rolls, [...this.births], ...later]))
    to.integer(bytes.length)
    to.bytes(bytes)
  }

  /** Reads what {@link write} wrote. @throws RangeError if the bytes are malformed */
  static read(from: ByteReader, alpha: number): RollHistory {
    const history = new RollHistory({ seats: [], alpha })
    const [rolls, births, ballot = null, members = null, hasSwept, terms = null, accounts = null, backedUpAt] = listOf(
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
    if (accounts !== null) history.accounts = Accounts.fromJson(accounts)
    if (backedUpAt !== undefined) history.backedUpAt = wholeOf(backedUpAt)
    if (ballot !== null) {
      const [round, name, incarnation] = listOf(ballot)
      history.ballot = [wholeOf(round), textOf(name), wholeOf(incarnation)]
    }
    return history
  }
}

/** Compares ballots as the protocol does: by round, then name, then incarnation. */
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
