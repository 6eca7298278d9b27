import { type HeldDecree, readLedger, type SimulatedDisk, type WrittenRecord } from '@paxon/ledger'
import {
  type Ballot,
  type BallotOnRecord,
  type BeginBallot,
  type Birth,
  ballotText,
  brokenInvariants,
  Chronicle,
  compareBallots,
  type Decree,
  decreeText,
  type Founding,
  type Identity,
  type LedgerRecord,
  type Legislator,
  legislatorText,
  type Message,
  maxVote,
  type Name,
  sameDecree,
  sameLegislator,
  type Voted,
  type VoteRun,
} from '@paxon/synod'
import type { Verdict } from '../outcome.ts'
import { RollModel } from './roll-model.ts'

/**
 * Checks condition B1 (the paper, section 2.1) on all messages: each ballot belongs to one priest, and proposes one
 * decree per number. Also checks that nobody votes for a decree that was not proposed.
 */
export class B1Checker {
  private readonly verdict: Verdict
  /** The decrees that each ballot proposed. */
  private readonly proposed = new Map<string, Map<number, Decree>>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  messageSent(from: Legislator, message: Message): void {
    switch (message.type) {
      case 'NextBallot':
        return this.checkOwner(from, message.ballot)
      case 'BeginBallot': {
        this.checkOwner(from, message.ballot)
        for (const [index, decree] of message.decrees.entries())
          this.checkProposal(message.ballot, message.from + index, decree)
        return
      }
      case 'Voted':
        for (let number = message.from; number <= message.to; number++) this.checkVote(from, message.ballot, number)
        return
      default:
    }
  }

  /**
   * Checks that the sender owns the ballot, by name only. A priest that rejoins with a new ledger gets a higher
   * incarnation number, but its older connections still show the old one. `SeatChecker` checks incarnations.
   */
  private checkOwner(from: Legislator, ballot: Ballot): void {
    if (ballot.by.name !== from.name)
      this.verdict.wrong(`${from.name} began ballot ${ballotText(ballot)}, which belongs to ${ballot.by.name}`)
  }

  private checkProposal(ballot: Ballot, number: number, decree: Decree): void {
    const text = ballotText(ballot)
    const decrees = this.proposed.getOrInsertComputed(text, () => new Map<number, Decree>())
    const before = decrees.get(number)
    if (before === undefined) decrees.set(number, decree)
    else if (!sameDecree(before, decree))
      this.verdict.wrong(`ballot ${text} proposed two different decrees for number ${number}`)
  }

  private checkVote(from: Legislator, ballot: Ballot, number: number): void {
    const text = ballotText(ballot)
    if (this.proposed.get(text)?.has(number) === true) return
    this.verdict.wrong(
      `${legislatorText(from)} voted for decree ${number} in ballot ${text}, which proposed no decree ${number}`,
    )
  }
}

/** What the observed messages reveal about one ballot. */
interface KnownBallot {
  readonly ballot: Ballot
  readonly decrees: Map<number, Decree>
  /** The decree numbers for which a BeginBallot was sent. */
  readonly begun: Set<number>
  /** The ranges of decree numbers for which each priest reported a vote. */
  readonly votes: Map<Name, { readonly from: number; readonly to: number }[]>
}

/**
 * Checks condition B3 (the paper, section 2.1) on all messages: a ballot proposes the decree of the latest earlier vote
 * in its quorum.
 *
 * A vote is certain once its Voted was sent, because it was durable by then. But some votes have no Voted, and show
 * only in a later LastVote: a president's vote in its own ballot, and a vote whose president was gone (seed 5005695).
 * Such an unseen vote may be the latest. So a ballot may also propose the decree of any ballot later than the latest
 * certain vote.
 *
 * The votes of a priest whose ledger was replaced or rolled back are ignored, since it may have forgotten them.
 */
export class B3Checker {
  private readonly verdict: Verdict
  private readonly ballots = new Map<string, KnownBallot>()
  private readonly births = new Map<Name, Birth>()
  /** Priests that may have forgotten votes. */
  private readonly forgetful = new Set<Name>()

  constructor(verdict: Verdict) {
    this.verdict = verdict
  }

  messageSent(from: Identity, message: Message): void {
    const birth = this.births.getOrInsert(from.name, from.birth)
    if (birth !== from.birth) this.forgetful.add(from.name)
    if (message.type === 'BeginBallot') this.noteBeginBallot(message)
    if (message.type === 'Voted') this.noteVotes(from.name, message)
    if (message.type === 'LastVote') for (const run of message.votes) this.noteLastVotes(from.name, run)
  }

  ledgerRolledBack(birth: Birth): void {
    for (const [name, other] of this.births) if (other === birth) this.forgetful.add(name)
  }

  /**
   * Records the votes in a LastVote. Their ballot may be unknown so far, if its president voted and then reached nobody
   * else.
   */
  private noteLastVotes(by: Name, { ballot, from, decrees }: VoteRun): void {
    const known = this.knownBallot(ballot)
    for (const [index, decree] of decrees.entries())
      if (!known.decrees.has(from + index)) known.decrees.set(from + index, decree)
    this.noteVotes(by, { ballot, from, to: from + decrees.length - 1 })
  }

  private knownBallot(ballot: Ballot): KnownBallot {
    const text = ballotText(ballot)
    return this.ballots.getOrInsertComputed(text, () => ({
      ballot,
      decrees: new Map(),
      begun: new Set(),
      votes: new Map(),
    }))
  }

  private noteVotes(by: Name, { ballot, from, to }: Omit<Voted, 'type'>): void {
    const known = this.ballots.get(ballotText(ballot))
    if (known === undefined) return
    const ranges = known.votes.getOrInsert(by, [])
    const last = ranges[ranges.length - 1]
    if (last !== undefined && last.to === from - 1) ranges[ranges.length - 1] = { from: last.from, to }
    else if (last === undefined || last.from > from || last.to < to) ranges.push({ from, to })
  }

  private noteBeginBallot({ ballot, from, decrees, quorum }: BeginBallot): void {
    const known = this.knownBallot(ballot)
    const members = new Set(quorum.map(({ name }) => name))
    for (const [index, decree] of decrees.entries()) {
      if (known.begun.has(from + index)) continue
      known.begun.add(from + index)
      known.decrees.set(from + index, decree)
      const why = this.objection(ballot, from + index, decree, members)
      if (why !== null)
        this.verdict.wrong(
          `B3: ballot ${ballotText(ballot)} with quorum ${quorum.map(legislatorText).join(' ')} proposed ${why}`,
        )
    }
  }

  private objection(ballot: Ballot, number: number, decree: Decree, members: ReadonlySet<Name>): string | null {
    const earlier: BallotOnRecord[] = []
    for (const other of this.ballots.values()) {
      const theirs = other.decrees.get(number)
      if (theirs === undefined || compareBallots(other.ballot, ballot) >= 0) continue
      const voters = this.certainVoters(other, number)
      earlier.push({ ballot: other.ballot, decree: theirs, quorum: members, voters })
    }
    const latest = maxVote(ballot, members, earlier)
    if (latest === null || sameDecree(latest.decree, decree)) return null
    const isPossible = earlier.some(
      (other) => compareBallots(other.ballot, latest.ballot) > 0 && sameDecree(other.decree, decree),
    )
    if (isPossible) return null
    return `${decreeText(decree)} as decree ${number}, though a priest of that quorum had voted for ${decreeText(latest.decree)} in ${ballotText(latest.ballot)}`
  }

  private certainVoters({ votes }: KnownBallot, number: number): Set<Name> {
    const voters = new Set<Name>()
    for (const [name, ranges] of votes) {
      if (this.forgetful.has(name)) continue
      if (ranges.some(({ from, to }) => from <= number && number <= to)) voters.add(name)
    }
    return voters
  }
}

/** Invariants I1 to I7 are checked for one seed in four, since the check takes a sixth of a run's time. */
const INVARIANT_SHARE = 4

/**
 * Checks invariants I1 to I7 of the paper's appendix on all messages between priests and everything their ledgers ever
 * held. Each ledger is read before a fault harms it, and at the end. Priests are identified by birth (storage id).
 * Every sent message counts as received, since it may have been. A priest's messages to itself are not observed.
 */
export class InvariantChecker {
  private readonly verdict: Verdict
  private readonly chronicle: Chronicle
  /** The birth (storage id) of the ledger that began each legislator's ballots. */
  private readonly authors = new Map<string, Birth>()
  private readonly names = new Map<string, Name>()
  /** Ledgers that were rolled back. Their messages and records after the rollback are ignored. */
  private readonly rolledBack = new Set<Birth>()
  private rolls: RollModel | null = null
  /** The previous message, so that a broadcast is examined only once. */
  private last: Message | null = null
  /**
   * The number of the last write batch read from each ledger. Records up to that batch stay known even after the ledger
   * is truncated.
   */
  private readonly batches = new Map<Birth, number>()

  /**
   * Whether the invariants are checked for this seed. The seeds that record message traces (`Messagebooks`) are
   * different ones.
   */
  static readonly judges = (seed: number): boolean => seed % INVARIANT_SHARE === 1

  constructor(verdict: Verdict) {
    this.verdict = verdict
    this.chronicle = new Chronicle({
      seatOf: (number, member) => this.seatOf(number, member),
      isMajority: (number, births) => {
        const roll = this.rollOf(number)
        return 2 * roll.filter(({ birth }) => births.has(birth)).length > roll.length
      },
      isInOrder: true,
      mayBegin: (birth, { by }) => this.names.get(birth) === by.name,
      omitsOwnMessages: true,
    })
  }

  messageSent({ birth }: Identity, message: Message): void {
    if (message === this.last || this.rolledBack.has(birth)) return
    this.last = message
    switch (message.type) {
      case 'NextBallot': {
        const author = legislatorText(message.ballot.by)
        if (!this.authors.has(author)) this.authors.set(author, birth)
        return this.chronicle.sent(birth, message)
      }
      case 'LastVote':
      case 'Voted': {
        this.chronicle.sent(birth, message)
        const author = this.authors.get(legislatorText(message.ballot.by))
        if (author !== undefined) this.chronicle.received(author, birth, message)
        return
      }
      case 'BeginBallot':
      case 'Page':
        return this.chronicle.sent(birth, message)
      default:
    }
  }

  /**
   * Stops checking a ledger that was rolled back, or restored after a wipe. Its earlier content has been read already.
   */
  ledgerRolledBack(birth: Birth): void {
    this.rolledBack.add(birth)
  }

  /** Adds all records of a ledger to `chronicle`, the history on which the invariants are checked. */
  readLedger(disk: SimulatedDisk, folder: string): void {
    let written: (WrittenRecord | 'missing')[] = []
    const begin = () => {
      written = []
    }
    const missing = () => void written.push('missing')
    const reading = readLedger(disk, folder, { begin, missing, see: (one) => void written.push(one) })
    if (reading === null || reading.me === null) return
    const { birth } = reading.me
    const readTo = this.batches.get(birth) ?? 0
    this.batches.set(birth, reading.batch)
    const [gap, first] = written
    let known: LedgerRecord[] = []
    if (reading.keptFrom > 1 && gap === 'missing' && first !== undefined && first !== 'missing') {
      // The ledger's oldest files were deleted. If an earlier call read them, there is no real gap. Skip all records
      // that were read before: a president may record a new quorum within a ballot, so votes read again without their
      // deleted quorum record could be matched to the wrong quorum.
      if (first.batch <= readTo + 1) written.shift()
      const isKnown = (one: WrittenRecord | 'missing') => one !== 'missing' && one.batch <= readTo
      known = written.flatMap((one) => (one !== 'missing' && isKnown(one) ? [one.record] : []))
      written = written.filter((one) => !isKnown(one))
    }
    const records = written.map((one) => (one === 'missing' ? one : one.record))
    const { lastTried, nextBal, passedTo } = reading.durableState
    // Damage may have destroyed the LastTried and NextBal records. The checkpoint at the start of a later ledger file
    // still has their ballots, so recreate the records from those (seed 7100660).
    if (lastTried !== null) records.push({ type: 'LastTried', ballot: lastTried })
    if (nextBal !== null) records.push({ type: 'NextBal', ballot: nextBal })
    this.addLedger(reading.me, records, reading.decrees(), passedTo, known)
  }

  /**
   * Adds one ledger's history to what is checked.
   *
   * @param records the ledger's records, with `missing` where damage destroyed some (seed 9211653)
   * @param held the ledger's final content for each decree number
   * @param known earlier records, which were already added
   */
  addLedger(
    who: Identity,
    records: readonly (LedgerRecord | 'missing')[],
    held: Iterable<HeldDecree>,
    passedTo: number,
    known: readonly LedgerRecord[] = [],
  ): void {
    const { birth, name } = who
    if (this.rolledBack.has(birth)) return
    this.names.set(birth, name)
    const forgotten = new Set<number>()
    for (const record of known)
      if (record.type === 'Voted') for (const index of record.decrees.keys()) forgotten.add(record.from + index)
    for (const record of records) {
      if (record === 'missing') {
        this.chronicle.missing(birth)
        continue
      }
      this.chronicle.recordDurable(birth, record)
      if (record.type !== 'Voted') continue
      for (const index of record.decrees.keys()) forgotten.add(record.from + index)
    }
    for (const { number, ballot, decree, passed } of held) {
      forgotten.delete(number)
      if (passed) this.chronicle.passed(birth, number, decree)
      else if (ballot !== null) this.chronicle.setPrevVote(birth, number, { ballot, decree })
    }
    for (const number of forgotten) if (number > passedTo) this.chronicle.setPrevVote(birth, number, null)
  }

  /** @param decrees all passed decrees from number 1 on, which determine the rolls */
  check(founding: Founding, decrees: readonly Decree[]): void {
    this.rolls = new RollModel(founding, decrees)
    for (const number of this.chronicle.numbers) {
      if (number > decrees.length + founding.alpha) return
      const [broken] = brokenInvariants(this.chronicle.asOf(number))
      if (broken !== undefined) return this.verdict.wrong(`${broken.invariant} for decree ${number}: ${broken.text}`)
    }
  }

  private rollOf(number: number): readonly Identity[] {
    return this.rolls?.of(number) ?? []
  }

  private seatOf(number: number, member: Legislator): string {
    return this.rollOf(number).find((seat) => sameLegislator(seat, member))?.birth ?? legislatorText(member)
  }
}
