import { RollLaw } from '../../../../testing/synod/roll-law.ts'
import {
  type Ballot,
  type BallotOnRecord,
  ballotText,
  brokenInvariants,
  Chronicle,
  compareBallots,
  type Decree,
  type DurableState,
  decreeText,
  higherBallot,
  type Identity,
  type LedgerRecord,
  type Legislator,
  legislatorText,
  type Message,
  type Seat,
  sameBallot,
  sameDecree,
  sameLegislator,
  type VoteRun,
} from '../../src/index.ts'

const key = (who: Identity): string => `${who.name}@${who.birth}`

/**
 * Checks everything that is sent, written and passed, and throws when sections 2 and 3 of the paper do not allow it. It
 * does not know how the core works.
 */
export class Watcher {
  /** The decree that passed as each number, by the first priest that took it as passed. */
  readonly passed = new Map<number, Decree>()
  private readonly founding: readonly Seat[]
  private readonly alpha: number
  private readonly law: RollLaw
  /** The ballots of each number, and what else the invariant needs. */
  private readonly chronicle: Chronicle
  /** The last quorum that the author's ledger notes for each ballot. */
  private readonly noted = new Map<string, readonly Legislator[]>()
  private readonly promises = new Map<string, Ballot>()
  private readonly tried = new Map<string, Ballot>()

  /** @param founding the roll until a decree changes it, which is in force alpha decrees later */
  constructor(founding: readonly Seat[], alpha: number) {
    this.founding = founding
    this.alpha = alpha
    this.law = new RollLaw(founding, alpha)
    this.chronicle = new Chronicle({
      seatOf: (number, member) => this.seatOf(number, member),
      isMajority: (number, keys) => this.isMajority(number, keys),
      isInOrder: true,
      mayBegin: (who, ballot) => who.startsWith(`${ballot.by.name}@`),
    })
  }

  /** A law that has applied the passed decrees up to the first gap. */
  get latestLaw(): RollLaw {
    const { law } = this
    for (;;) {
      const next = this.passed.get(law.decrees.length + 1)
      if (next === undefined) return law
      law.apply([next])
    }
  }

  /** The roll for this number. */
  rollOf(number: number): readonly Seat[] {
    const law = this.latestLaw
    if (law.decrees.length < number - this.alpha) fail(`nobody can know yet who decides on ${number}`)
    return law.rolls.findLast(({ from }) => from <= number)?.seats ?? this.founding
  }

  private isMajority(number: number, keys: ReadonlySet<string>): boolean {
    const roll = this.rollOf(number)
    return 2 * roll.filter((seat) => keys.has(key(seat))).length > roll.length
  }

  /** A priest has sent a message. */
  said(from: Identity, message: Message): void {
    if (message.type === 'BeginBallot') this.begun(message)
    this.chronicle.sent(key(from), message)
    if (message.type === 'NextBallot') this.raise(this.tried, from, message.ballot)
    if (message.type === 'LastVote' || message.type === 'Voted') this.raise(this.promises, from, message.ballot)
  }

  /** A priest has received a message. */
  heard(to: Identity, from: Identity, message: Message): void {
    this.chronicle.received(key(to), key(from), message)
  }

  /** The priest has stopped, and its slips are lost. */
  stopped(who: Identity): void {
    this.chronicle.stopped(key(who))
  }

  /** A record became durable. */
  durable(by: Identity, record: LedgerRecord): void {
    if (record.type === 'Begun') this.noted.set(ballotText(record.ballot), record.quorum)
    if (record.type !== 'Voted') return this.chronicle.recordDurable(key(by), record)
    if (sameLegislator(record.ballot.by, by)) {
      // The author sends the same quorum to others as its ledger notes.
      this.begun({ ...record, quorum: this.noted.get(ballotText(record.ballot)) ?? [] })
    }
    this.chronicle.recordDurable(key(by), record)
    for (const [i, decree] of record.decrees.entries()) {
      const number = record.from + i
      const ballot = this.begunAs(number, record.ballot)
      if (ballot === undefined) fail(`${by.name} voted for ${number} in ${ballotText(record.ballot)}, never begun`)
      if (!sameDecree(ballot.decree, decree)) fail(`${by.name} voted for another decree than was proposed as ${number}`)
    }
  }

  /** Step 5: a priest has counted votes, and concludes that its ballot has passed this number. */
  succeeded(by: Identity, number: number, ballot: Ballot | null): void {
    const voters = ballot === null ? undefined : this.begunAs(number, ballot)?.voters
    if (voters === undefined || !this.isMajority(number, voters))
      fail(`COUNT: ${by.name} passes ${number} in ${ballotText(ballot)}, in which no majority has voted for it`)
  }

  /** A priest takes the decree as passed, and its law carries it out. */
  tookAsPassed(by: Identity, number: number, decree: Decree): void {
    const before = this.passed.get(number)
    this.chronicle.passed(key(by), number, decree)
    if (before !== undefined) {
      if (sameDecree(before, decree)) return
      fail(`AGREEMENT: ${by.name} has ${decreeText(decree)} as ${number}, another has ${decreeText(before)}`)
    }
    const held = this.chronicle
      .ballotsOf(number)
      .some((ballot) => sameDecree(ballot.decree, decree) && this.isMajority(number, ballot.voters))
    if (!held)
      fail(`HELD: ${by.name} has ${decreeText(decree)} as ${number}, and no majority's ledgers hold a vote for it`)
    this.passed.set(number, decree)
  }

  /**
   * A priest has started again with this ledger, which must hold every promise and ballot that it has told others of.
   */
  cameBack(who: Identity, durableState: DurableState): void {
    if (compareBallots(this.promises.get(key(who)) ?? null, durableState.nextBal) > 0)
      fail(`${who.name} forgot a promise`)
    if (compareBallots(this.tried.get(key(who)) ?? null, durableState.lastTried) > 0)
      fail(`${who.name} forgot a ballot`)
  }

  /** Checks I1 to I7 for each number, and with I6 also B1, B2 and B3. */
  checkConditions(): void {
    for (const number of this.chronicle.numbers) {
      const [broken] = brokenInvariants(this.chronicle.asOf(number))
      if (broken !== undefined) fail(`${broken.invariant} for ${number}: ${broken.text}`)
    }
  }

  /** The ballots of this number, as `1:alpha x by alpha beta, voted: alpha`. */
  ballotsOf(number: number): string[] {
    const names = (set: ReadonlySet<string> | null) => [...(set ?? [])].map((who) => who.replace(/@.*/, '')).sort()
    return this.chronicle
      .ballotsOf(number)
      .map(
        ({ ballot, decree, quorum, voters }) =>
          `${ballotText(ballot)} ${decreeText(decree)} by ${names(quorum).join(' ')}, voted: ${names(voters).join(' ') || 'nobody'}`,
      )
  }

  private begun({ ballot, from, decrees, quorum }: VoteRun & { quorum: readonly Legislator[] }): void {
    for (const [i, decree] of decrees.entries()) {
      const members = new Set(quorum.map((member) => this.seatOf(from + i, member)))
      if (!this.isMajority(from + i, members)) fail(`${ballotText(ballot)} rests on no majority`)
      const before = this.begunAs(from + i, ballot)
      if (before === undefined) continue
      if (!sameDecree(before.decree, decree)) fail(`B1: two decrees as ${from + i} in ${ballotText(ballot)}`)
      const { quorum: those } = before
      const same = those?.size === members.size && [...members].every((member) => those.has(member))
      if (!same) fail(`${ballotText(ballot)} names two quorums for ${from + i}`)
    }
  }

  begunAs(number: number, ballot: Ballot): BallotOnRecord | undefined {
    return this.chronicle.ballotsOf(number).find((other) => sameBallot(other.ballot, ballot))
  }

  private seatOf(number: number, member: Legislator): string {
    const seat = this.rollOf(number).find((other) => sameLegislator(other, member))
    return seat === undefined ? fail(`${legislatorText(member)} does not decide on ${number}`) : key(seat)
  }

  private raise(map: Map<string, Ballot>, who: Identity, ballot: Ballot): void {
    map.set(key(who), higherBallot(map.get(key(who)) ?? null, ballot) ?? ballot)
  }
}

function fail(text: string): never {
  throw new Error(text)
}
