import { type Ballot, ballotText, compareBallots, sameBallot } from '../ballot.ts'
import { type Decree, type Run, sameDecree, type Vote } from '../decree.ts'
import type { BeginBallot, LastVote, Message, NextBallot } from '../messages.ts'
import { type Legislator, sameLegislator } from '../names.ts'
import type { LedgerRecord } from '../records.ts'
import {
  type BallotOnRecord,
  type LastVoteOnRecord,
  type MessageOnRecord,
  maxVote,
  type PriestOnRecord,
  type SlipOnRecord,
  type SynodOnRecord,
} from './conditions.ts'

export interface ChronicleOptions {
  /** Returns the chronicle's name for a legislator on the roll of decree `number`. */
  readonly seatOf: (number: number, legislator: Legislator) => string
  /** Whether these priests are a majority of the roll for this number. */
  readonly isMajority: (number: number, priests: ReadonlySet<string>) => boolean
  /** Whether this priest may begin the ballot (B1). By default a ballot belongs to the first priest that tries it. */
  readonly mayBegin?: (priest: string, ballot: Ballot) => boolean
  /** The decree numbers to keep records of; all by default. */
  readonly numbers?: ReadonlySet<number>
  /**
   * Whether the events of all priests are reported in the order in which they happened, not priest by priest. Default
   * false.
   */
  readonly isInOrder?: boolean
  /**
   * Whether messages that priests send to themselves go unreported. The promise that a candidate gives itself then
   * cannot be checked, and is assumed correct. Default false.
   */
  readonly omitsOwnMessages?: boolean
}

/**
 * Records what priests send, receive and write, and presents it per decree number in the terms of the paper's appendix
 * ({@link asOf}), for the predicates of `conditions.ts` to check. Priest names are arbitrary strings. A priest that has
 * lost its ledger counts as another priest.
 */
export class Chronicle {
  private readonly options: ChronicleOptions
  private readonly priests = new Map<string, PriestRecord>()
  private readonly byNumber = new Map<number, NumberRecord>()
  private readonly owners = new Map<string, string>()
  private readonly nextBallots = new Map<string, NextBallot>()
  /** LastVote pages by sender and ballot. A repeated NextBallot produces further pages. */
  private readonly lastVotes = new Map<string, SentPage[]>()
  /** Logical clock: the number of messages sent and received so far. */
  private count = 0

  constructor(options: ChronicleOptions) {
    this.options = options
  }

  /** The decree numbers for which a ballot was begun. */
  get numbers(): number[] {
    return [...this.byNumber.keys()].filter((number) => this.hasBegun(number)).sort((a, b) => a - b)
  }

  /** Returns the ballots begun for this decree number, lowest first. */
  ballotsOf(number: number): BallotOnRecord[] {
    const record = this.byNumber.get(number)
    if (record === undefined) return []
    return record.begun
      .map((begun) => this.onRecord(number, record, begun))
      .sort((a, b) => compareBallots(a.ballot, b.ballot))
  }

  /** Records that priest `by` sent a message, possibly to itself. */
  sent(by: string, message: Message): void {
    const p = this.priest(by)
    this.count += 1
    switch (message.type) {
      case 'NextBallot': {
        // A NextBallot that waited for an fsync may be sent after its ballot was abandoned. That must not make the
        // ballot active again.
        if (compareBallots(message.ballot, p.takenUp) > 0) this.takesUp(p, message.ballot)
        const text = ballotText(message.ballot)
        const before = this.nextBallots.get(text)
        if (before === undefined || before.after > message.after) this.nextBallots.set(text, message)
        return
      }
      case 'BeginBallot':
        this.begun(message.ballot, message, message.quorum)
        return passedUpTo(p, message.ballot, message.upTo)
      case 'Success':
      case 'Beat':
        return passedUpTo(p, message.ballot, message.upTo)
      case 'Failed':
        if (sameBallot(p.inHand?.ballot ?? null, message.ballot)) this.stopped(by)
        return
      case 'LastVote': {
        const key = `${by} ${ballotText(message.ballot)}`
        const pages = this.lastVotes.get(key) ?? []
        this.lastVotes.set(key, pages)
        if (!pages.some(({ page }) => page === message)) pages.push({ by, page: message, at: this.count })
        for (const run of message.passed) this.toldAsPassed(p, run)
        return
      }
      case 'Voted':
        return this.eachOf(message.from, message.to, (record) => addTo(record.told, ballotText(message.ballot), by))
      case 'Page':
        return this.toldAsPassed(p, message)
      default:
    }
  }

  /** Records that priest `to` received a message. */
  received(to: string, from: string, message: Message): void {
    const { inHand } = this.priest(to)
    this.count += 1
    if (message.type === 'BeginBallot') return this.asked(to, message)
    if (inHand === null || (message.type !== 'LastVote' && message.type !== 'Voted')) return
    if (!sameBallot(message.ballot, inHand.ballot)) return
    if (message.type === 'Voted') {
      this.eachOf(message.from, message.to, (record) => addTo(record.heard, inHand.text, from))
    } else if (!inHand.lastVotes.some(({ page }) => page === message)) {
      inHand.lastVotes.push({ by: from, page: message })
    }
  }

  /** Records that a ledger record of priest `by` is durable. */
  recordDurable(by: string, record: LedgerRecord): void {
    const p = this.priest(by)
    switch (record.type) {
      case 'LastTried':
        return this.tried(p, record.ballot)
      case 'NextBal':
        p.nextBal = record.ballot
        return
      case 'Begun':
        p.noted = record
        return
      case 'Voted': {
        p.nextBal = record.ballot
        // A president's Begun record, followed by its own vote, shows that it began the ballot. If its BeginBallot
        // reached nobody, this is the only evidence.
        if (p.noted !== null && sameBallot(p.noted.ballot, record.ballot))
          this.begun(record.ballot, record, p.noted.quorum)
        const text = ballotText(record.ballot)
        for (const [place, decree] of record.decrees.entries()) {
          const ofNumber = this.recordOf(record.from + place)
          if (ofNumber === null) continue
          addTo(ofNumber.voters, text, by)
          p.prevVotes.set(record.from + place, { ballot: record.ballot, decree })
        }
        return
      }
      case 'Learnt':
        for (const [place, decree] of record.decrees.entries()) this.passed(by, record.from + place, decree)
        return
      default:
    }
  }

  /**
   * Reports that records are missing from the priest's ledger. One may be a Begun record with a newer quorum, so the
   * last known quorum is forgotten.
   */
  missing(by: string): void {
    this.priest(by).noted = null
  }

  /** Records that the priest applied the decree, or stored it as passed. */
  passed(by: string, number: number, decree: Decree): void {
    if (this.options.numbers?.has(number) !== false) this.priest(by).outcomes.set(number, decree)
  }

  /** Sets the priest's latest vote for `number`, as read from its ledger; null for none. */
  setPrevVote(by: string, number: number, vote: Vote | null): void {
    const { prevVotes } = this.priest(by)
    if (vote === null) prevVotes.delete(number)
    else prevVotes.set(number, vote)
  }

  /** Records that the priest stopped or abandoned its ballot, losing that ballot's in-memory state. */
  stopped(by: string): void {
    const p = this.priest(by)
    if (p.inHand !== null) p.earlier.push(p.inHand)
    p.inHand = null
  }

  /** Everything that is recorded for one decree number. */
  asOf(number: number): SynodOnRecord {
    const record = this.byNumber.get(number)
    const priests = [...this.priests.values()]
    return {
      ballots: this.ballotsOf(number),
      priests: priests.map((p) => this.priestAsOf(p, number, record)),
      earlier: priests.flatMap((p) => this.earlierOf(p, number, record)),
      messages: this.messagesOf(number, record),
      owner: (ballot) => this.owners.get(ballotText(ballot)) ?? null,
      isMajority: (those) => this.options.isMajority(number, those),
    }
  }

  private priestAsOf(p: PriestRecord, number: number, record: NumberRecord | undefined): PriestOnRecord {
    const isCurrent = p.inHand !== null && sameBallot(p.inHand.ballot, p.lastTried)
    return {
      name: p.name,
      lastTried: p.lastTried,
      nextBal: p.nextBal,
      prevVote: p.prevVotes.get(number) ?? null,
      outcome: p.outcomes.get(number) ?? this.saidToHavePassed(p, number, record),
      slip: isCurrent && p.inHand !== null ? this.slipOf(p.name, p.inHand, number, record) : { status: 'idle' },
    }
  }

  private earlierOf(p: PriestRecord, number: number, record: NumberRecord | undefined): PriestOnRecord[] {
    const isCurrent = p.inHand === null || sameBallot(p.inHand.ballot, p.lastTried)
    const ballots = isCurrent || p.inHand === null ? p.earlier : [...p.earlier, p.inHand]
    const rest = { name: p.name, nextBal: null, prevVote: null, outcome: null }
    return ballots.map((slips) => ({
      ...rest,
      lastTried: slips.ballot,
      slip: this.slipOf(p.name, slips, number, record),
    }))
  }

  private slipOf(by: string, slips: BallotSlips, number: number, record: NumberRecord | undefined): SlipOnRecord {
    const { ballot, text, lastVotes } = slips
    const prevVotes = lastVotes.flatMap((heard) => lastVoteFor(number, heard.by, heard.page))
    const begun = record?.begun.find((one) => one.text === text)
    if (record === undefined || begun === undefined) return { status: 'trying', prevVotes }
    const quorum = this.membersOf(number, begun)
    if (this.options.omitsOwnMessages === true && quorum.has(by))
      prevVotes.push({ by, vote: maxVote(ballot, new Set([by]), this.ballotsOf(number)) })
    return { status: 'polling', prevVotes, quorum, voters: record.heard.get(text) ?? new Set(), decree: begun.decree }
  }

  /**
   * Infers the outcome from the priest's announcements. If it announced a commit index ≥ `number` in a ballot, returns
   * that ballot's decree for `number`; otherwise null.
   */
  private saidToHavePassed(p: PriestRecord, number: number, record: NumberRecord | undefined): Decree | null {
    return record?.begun.find(({ text }) => (p.passedIn.get(text) ?? 0) >= number)?.decree ?? null
  }

  private messagesOf(number: number, record: NumberRecord | undefined): MessageOnRecord[] {
    const messages: MessageOnRecord[] = []
    for (const { ballot, after } of this.nextBallots.values())
      if (after < number) messages.push({ type: 'NextBallot', ballot })
    for (const pages of this.lastVotes.values()) messages.push(...this.lastVotesIn(number, pages, record))
    for (const { ballot, decree, text } of record?.begun ?? []) {
      messages.push({ type: 'BeginBallot', ballot, decree })
      for (const by of record?.told.get(text) ?? []) messages.push({ type: 'Voted', ballot, by })
    }
    for (const decree of record?.passed ?? []) messages.push({ type: 'Success', decree })
    return messages
  }

  /**
   * Returns the LastVotes for `number`. `mayHaveVoted` is false only if the sender is known to have answered before it
   * received that ballot's BeginBallot.
   */
  private lastVotesIn(number: number, pages: readonly SentPage[], record: NumberRecord | undefined): MessageOnRecord[] {
    return pages.flatMap(({ by, page, at }) =>
      lastVoteFor(number, by, page).map((lastVote) => {
        const text = ballotText(page.ballot)
        const begunAt = this.options.isInOrder === true ? record?.begun.find((one) => one.text === text)?.at : undefined
        const askedAt = record?.asked.get(text)?.get(by) ?? begunAt ?? 0
        return { type: 'LastVote', ballot: page.ballot, ...lastVote, mayHaveVoted: askedAt < at }
      }),
    )
  }

  private tried(p: PriestRecord, ballot: Ballot): void {
    p.lastTried = ballot
    const text = ballotText(ballot)
    if (!this.owners.has(text) && this.options.mayBegin?.(p.name, ballot) !== false) this.owners.set(text, p.name)
  }

  private takesUp(p: PriestRecord, ballot: Ballot): void {
    this.stopped(p.name)
    p.takenUp = ballot
    p.inHand = { ballot, text: ballotText(ballot), lastVotes: [] }
  }

  /**
   * Records that a ballot proposed these decrees. If it already has another decree or quorum for a number, both are
   * kept, so that the uniqueness check (B1) fails.
   */
  private begun(ballot: Ballot, run: Run, quorum: readonly Legislator[]): void {
    const text = ballotText(ballot)
    for (const [place, decree] of run.decrees.entries()) {
      const record = this.recordOf(run.from + place)
      if (record === null) continue
      const isKnown = record.begun.some(
        (b) => b.text === text && sameDecree(b.decree, decree) && sameQuorum(b.quorum, quorum),
      )
      if (!isKnown) record.begun.push({ ballot, text, decree, quorum, at: this.count, members: null })
    }
  }

  private asked(who: string, { ballot, from, decrees }: BeginBallot): void {
    const text = ballotText(ballot)
    this.eachOf(from, from + decrees.length - 1, ({ asked }) => {
      const those = asked.get(text) ?? new Map<string, number>()
      asked.set(text, those)
      if (!those.has(who)) those.set(who, this.count)
    })
  }

  /**
   * Records decrees that a priest reported as passed. The report also shows that the priest itself knows them as
   * passed.
   */
  private toldAsPassed(p: PriestRecord, { from, decrees }: Run): void {
    for (const [place, decree] of decrees.entries()) {
      const record = this.recordOf(from + place)
      if (record === null) continue
      if (!p.outcomes.has(from + place)) p.outcomes.set(from + place, decree)
      if (!record.passed.some((one) => sameDecree(one, decree))) record.passed.push(decree)
    }
  }

  private onRecord(number: number, record: NumberRecord, begun: BegunBallot): BallotOnRecord {
    const { ballot, decree, text } = begun
    return { ballot, decree, quorum: this.membersOf(number, begun), voters: record.voters.get(text) ?? new Set() }
  }

  private membersOf(number: number, begun: BegunBallot): ReadonlySet<string> {
    begun.members ??= new Set(begun.quorum.map((member) => this.options.seatOf(number, member)))
    return begun.members
  }

  private hasBegun(number: number): boolean {
    return (this.byNumber.get(number)?.begun.length ?? 0) > 0
  }

  private eachOf(from: number, to: number, note: (record: NumberRecord) => void): void {
    for (let number = from; number <= to; number++) {
      const record = this.recordOf(number)
      if (record !== null) note(record)
    }
  }

  /** Returns or creates the record for `number`; null if `options.numbers` excludes it. */
  private recordOf(number: number): NumberRecord | null {
    const known = this.byNumber.get(number)
    if (known !== undefined) return known
    if (this.options.numbers?.has(number) === false) return null
    const fresh = newNumberRecord()
    this.byNumber.set(number, fresh)
    return fresh
  }

  private priest(name: string): PriestRecord {
    const known = this.priests.get(name)
    if (known !== undefined) return known
    const fresh = newPriestRecord(name)
    this.priests.set(name, fresh)
    return fresh
  }
}

/**
 * Extracts the vote for one decree number from one page (part) of a LastVote.
 * @returns an empty list if the page does not cover the number, or reports it as passed
 */
function lastVoteFor(number: number, by: string, page: LastVote): LastVoteOnRecord[] {
  if (number < page.from || (page.to !== null && number > page.to) || number <= page.passedTo) return []
  if (page.passed.some((run) => run.decrees[number - run.from] !== undefined)) return []
  for (const { ballot, from, decrees } of page.votes) {
    const decree = decrees[number - from]
    if (decree !== undefined) return [{ by, vote: { ballot, decree } }]
  }
  return [{ by, vote: null }]
}

/** A ballot that was begun for one decree number. */
interface BegunBallot {
  readonly ballot: Ballot
  /** The ballot as text, which serves as a key. */
  readonly text: string
  readonly decree: Decree
  readonly quorum: readonly Legislator[]
  /** Logical time (`count`) at which it was first recorded. */
  readonly at: number
  /** The quorum under the names that the chronicle uses; null until it is needed. */
  members: ReadonlySet<string> | null
}

/** What is recorded of one decree number. The keys of the maps are ballots as text. */
interface NumberRecord {
  readonly begun: BegunBallot[]
  readonly voters: Map<string, Set<string>>
  /** The priests that received the BeginBallot, with the logical time of first receipt. */
  readonly asked: Map<string, Map<string, number>>
  /** The priests that sent Voted. */
  readonly told: Map<string, Set<string>>
  /** The priests whose Voted reached the author while the ballot was active. */
  readonly heard: Map<string, Set<string>>
  /** Decrees that some priest reported as passed. */
  readonly passed: Decree[]
}

/** A page of a LastVote, and when it was sent. */
interface SentPage {
  readonly by: string
  readonly page: LastVote
  readonly at: number
}

/** In-memory state of a ballot that a priest conducts: the LastVotes received. */
interface BallotSlips {
  readonly ballot: Ballot
  readonly text: string
  readonly lastVotes: { readonly by: string; readonly page: LastVote }[]
}

interface PriestRecord {
  readonly name: string
  lastTried: Ballot | null
  nextBal: Ballot | null
  readonly prevVotes: Map<number, Vote>
  readonly outcomes: Map<number, Decree>
  /** The highest commit index that the priest announced in each ballot. */
  readonly passedIn: Map<string, number>
  /** The latest Begun record in the priest's ledger. */
  noted: { readonly ballot: Ballot; readonly quorum: readonly Legislator[] } | null
  /** The highest ballot for which the priest sent NextBallot. */
  takenUp: Ballot | null
  inHand: BallotSlips | null
  /** Ballots that the priest abandoned, or lost when it stopped. */
  readonly earlier: BallotSlips[]
}

const newNumberRecord = (): NumberRecord => ({
  begun: [],
  voters: new Map(),
  asked: new Map(),
  told: new Map(),
  heard: new Map(),
  passed: [],
})

const newPriestRecord = (name: string): PriestRecord => ({
  name,
  lastTried: null,
  nextBal: null,
  prevVotes: new Map(),
  outcomes: new Map(),
  passedIn: new Map(),
  noted: null,
  takenUp: null,
  inHand: null,
  earlier: [],
})

function passedUpTo({ passedIn }: PriestRecord, ballot: Ballot, upTo: number): void {
  const text = ballotText(ballot)
  if (upTo > (passedIn.get(text) ?? 0)) passedIn.set(text, upTo)
}

function addTo(map: Map<string, Set<string>>, ballot: string, priest: string): void {
  const those = map.get(ballot)
  if (those === undefined) map.set(ballot, new Set([priest]))
  else those.add(priest)
}

/** Whether two quorums have the same members, in any order. */
const sameQuorum = (a: readonly Legislator[], b: readonly Legislator[]): boolean =>
  a === b || (a.length === b.length && a.every((one) => b.some((other) => sameLegislator(one, other))))
