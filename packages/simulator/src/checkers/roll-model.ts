import { decodeEnvelope, MEMBERSHIP_LEVEL } from '@paxon/law'
import { type Birth, birthOf, type Decree, type Founding, type Identity, nameOf } from '@paxon/synod'

/** The roll that votes on decrees from number `from` until the next roll begins. */
export interface RollFrom {
  readonly from: number
  readonly seats: readonly Identity[]
}

/** A decree that changed the names on the roll. */
export interface Enrolment extends RollFrom {
  readonly number: number
  /** The decree that completed the change; null until then. */
  settledAt: number | null
}

/** The smallest majority of a roll with this many seats. */
export const majorityOf = (seats: number): number => Math.floor(seats / 2) + 1

/**
 * Computes the rolls from a founding and its decrees, independently of the law, so that the two can be compared. The
 * rules:
 * - A ledger that joins the roll gets the next incarnation number of its priest's name.
 * - No ledger joins twice.
 * - A step of a roll change counts only if its `after` is the decree number of the previous step.
 */
export class RollModel {
  readonly rolls: RollFrom[]
  readonly enrolments: Enrolment[] = []
  /** The number of the last decree applied. */
  number = 0
  private readonly alpha: number
  private level: number
  /** Every ledger that was ever on the roll, by birth (storage id). */
  private readonly seated = new Map<string, Identity>()
  private readonly wantedAgain = new Set<Birth>()
  private wanted: readonly string[] = []
  private lastStep = 0

  /** @param decrees the decrees from number 1 on */
  constructor({ roll, alpha, format }: Founding, decrees: readonly Decree[] = []) {
    this.alpha = alpha
    this.level = format
    this.rolls = [{ from: 1, seats: roll }]
    for (const seat of roll) this.seated.set(seat.birth, seat)
    for (const decree of decrees) this.follow(decree)
  }

  /** The newest roll, even if it is not in effect yet. */
  get latest(): readonly Identity[] {
    return this.rolls.at(-1)?.seats ?? []
  }

  of(number: number): readonly Identity[] {
    return this.rolls.findLast(({ from }) => from <= number)?.seats ?? []
  }

  hadSeat(birth: Birth): boolean {
    return this.seated.has(birth)
  }

  /** Whether this ledger's priest was removed from the roll, and a later change asked to add its name again. */
  isWantedAgain(birth: Birth): boolean {
    return this.wantedAgain.has(birth)
  }

  /** Applies the next decree. */
  follow(decree: Decree): void {
    this.number += 1
    const envelope = decree.length === 0 ? null : decodeEnvelope(decree)
    if (envelope === null) return
    if (envelope.kind === 'raise') this.level = Math.max(this.level, envelope.level)
    if (envelope.kind === 'readmit') this.readmit(envelope)
    if (!('after' in envelope) || envelope.after !== this.lastStep || this.level < MEMBERSHIP_LEVEL) return
    const unsettled = this.enrolments.find(({ settledAt }) => settledAt === null)
    if (unsettled !== undefined) {
      if (envelope.kind === 'settle') unsettled.settledAt = this.number
    } else if (envelope.kind === 'want') this.want(envelope.names)
    else if (envelope.kind === 'enrol') this.enrol(envelope.newcomers)
  }

  private want(names: readonly string[]): void {
    this.wanted = names
    this.lastStep = this.number
    for (const { name, birth } of this.seated.values())
      if (names.includes(name) && !this.latest.some((seat) => seat.name === name)) this.wantedAgain.add(birth)
  }

  private readmit(ledger: Ledger): void {
    const others = this.latest.filter(({ name }) => name !== ledger.name)
    if (others.length < this.latest.length && !this.seated.has(ledger.birth)) this.change(others, [ledger])
  }

  private enrol(newcomers: readonly Ledger[]): void {
    const kept = this.latest.filter(({ name }) => this.wanted.includes(name))
    const names = namesText([...kept, ...newcomers].map(({ name }) => name))
    if (names !== namesText(this.wanted) || newcomers.some(({ birth }) => this.seated.has(birth))) return
    if (names === namesText(this.latest.map(({ name }) => name))) return
    this.lastStep = this.number
    this.enrolments.push({ ...this.change(kept, newcomers), number: this.number, settledAt: null })
  }

  private change(kept: readonly Identity[], added: readonly Ledger[]): RollFrom {
    const seats = [...kept]
    for (const { name, birth } of added) {
      const before = [...this.seated.values()].filter((seat) => seat.name === name)
      const incarnation = Math.max(0, ...before.map((seat) => seat.incarnation)) + 1
      const seat = { name: nameOf(name), incarnation, birth: birthOf(birth) }
      this.seated.set(birth, seat)
      seats.push(seat)
    }
    const roll = { from: this.number + this.alpha, seats }
    this.rolls.push(roll)
    return roll
  }
}

interface Ledger {
  readonly name: string
  readonly birth: string
}

/** Returns a string for comparing lists of names regardless of order. */
export const namesText = (names: readonly string[]): string => names.toSorted().join(', ')
