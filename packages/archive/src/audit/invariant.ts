import { createHash } from 'node:crypto'
import { decreeJsonString, isBytesInBook } from '@paxon/law'
import type { HeldDecree } from '@paxon/ledger'
import {
  type BallotOnRecord,
  type BrokenInvariant,
  breachesOfI1,
  breachesOfI2,
  breachesOfI3,
  breachesOfI4,
  breachesOfI5,
  breachesOfI7,
  Chronicle,
  type Decree,
  legislatorText,
  type Message,
  type MessageOnRecord,
  type Name,
  type PriestOnRecord,
  type Run,
  type SynodOnRecord,
  sameBallot,
  sameDecree,
  type VoteRun,
} from '@paxon/synod'
import type { BookDecree, BookLine, MessageLine, NumberedDecree } from '../messagebook/read-book.js'
import { type NumberOnRecord, seatText, votersOf } from './conditions.js'
import { type AuditedPriest, hadSeat, tellsOf } from './ledgers.js'
import { type ContestedNumbers, decreeKey, isWholeKey, keyBytes, type VotedBallot } from './votes.js'

/**
 * The invariant is checked for this many numbers at most, which takes a fraction of the time that reading the ledgers
 * does.
 */
const CHECKED_MAX = 500

/**
 * The numbers that the invariant is checked for: all, where there are few. Otherwise those with more than one ballot,
 * up to half of the limit, and others at even distances.
 */
export function numbersToCheck(contested: ContestedNumbers, from = 1): ReadonlySet<number> {
  const { last } = contested
  const numbers = new Set<number>()
  for (let number = from; number <= last && numbers.size < CHECKED_MAX / 2; number++)
    if (contested.has(number)) numbers.add(number)
  const step = Math.max(1, Math.ceil((last - from + 1) / (CHECKED_MAX - numbers.size)))
  for (let number = from; number <= last; number += step) numbers.add(number)
  return numbers
}

/** A priest whose ledger can be believed: what it does not hold, it never held. */
export interface BelievedPriest {
  /** Its name on record. */
  readonly key: string
  readonly birth: string
}

export function believedPriests(priests: readonly AuditedPriest[]): Map<Name, BelievedPriest> {
  const believed = new Map<Name, BelievedPriest>()
  for (const priest of priests) {
    const { reading, birth, name, isWhole } = priest
    if (!isWhole || birth === null || reading.doubt !== null || reading.durableState.doubted !== null) continue
    believed.set(name, { key: keyOf(priest), birth })
  }
  return believed
}

/** What is known about one decree number, with the messagebooks. */
export interface InvariantOnRecord extends NumberOnRecord {
  /** What each ledger holds for the number, in the order of the priests. */
  readonly held: readonly (HeldDecree | null)[]
  readonly believed: ReadonlyMap<Name, BelievedPriest>
  /** Null without messagebooks: then no messages are known, and nothing that a priest held in memory alone. */
  readonly books: BookRecord | null
  readonly law: string
  /** The decree had passed before the first ledger was read, so that all votes for it are there. */
  readonly hadPassedBefore: boolean
}

/**
 * Checks the invariant of the paper's appendix for one number, I1 to I5 and I7, as far as ledgers and messagebooks
 * tell. I6 follows from B1 to B3, which checkBallots checks. Seats whose ledgers are not here, or cannot be believed,
 * may have voted; what these priests sent is not checked.
 */
export function checkInvariant(of: InvariantOnRecord): BrokenInvariant[] {
  const form = of.books?.form ?? null
  const books = form === null ? null : of.books
  const comparable = comparableDecrees(of, books === null ? null : form)
  if (comparable === null) return []
  const synod = synodOf(of, books?.asOf(of.number) ?? null, comparable)
  // If the missing ledgers alone are a majority, they may have passed anything.
  const i1 = of.hadPassedBefore && !synod.isMajority(new Set()) ? breachesOfI1(synod) : []
  // While priests are running, a ballot may be tried after its author's ledger was read. Ledgers that are read later
  // have votes in it.
  const late = of.ballots.filter(({ wasVotedBefore }) => !wasVotedBefore)
  const old = synod.ballots.filter(({ ballot }) => !late.some((one) => sameBallot(one.ballot, ballot)))
  const i2 = breachesOfI2({ ...synod, ballots: old })
  return [...i1, ...i2, ...[breachesOfI3, breachesOfI4, breachesOfI5, breachesOfI7].flatMap((one) => one(synod))]
}

/** Gives the bytes by which a decree is compared. @param key its decreeKey */
type Comparable = (key: string) => Decree

function synodOf(of: InvariantOnRecord, books: SynodOnRecord | null, comparable: Comparable): SynodOnRecord {
  const priests = of.priests.flatMap((priest, place) =>
    isBelieved(priest, of) ? priestOf(priest, place, of, books, comparable) : [],
  )
  return {
    ballots: ballotsOf(of, books, comparable),
    priests,
    earlier: books?.earlier ?? [],
    messages: messagesIn(books, of),
    owner: ({ by }) => legislatorText(by),
    isMajority: (voters) => {
      const { roll } = of
      const unknown = roll.filter((seat) => !of.priests.some((p) => p.birth === seat.birth && isBelieved(p, of)))
      const those = roll.filter((seat) => voters.has(seatText(seat)) || unknown.includes(seat))
      return 2 * those.length > roll.length
    },
  }
}

/**
 * Leaves out the messages of priests whose ledgers have lost something since they were first read, or were cut there:
 * they cannot be checked.
 */
function messagesIn(books: SynodOnRecord | null, of: InvariantOnRecord): readonly MessageOnRecord[] {
  const lost = of.priests.filter((priest) => of.believed.has(priest.name) && !tellsOf(priest, of.number)).map(keyOf)
  if (books === null || lost.length === 0) return books?.messages ?? []
  return books.messages.filter((message) => {
    // The sender of a Success is not on record.
    if (message.type === 'Success') return false
    return !lost.includes('by' in message ? message.by : legislatorText(message.ballot.by))
  })
}

/** The ledger could be believed when it was first read, nothing has been missing since, and it was not cut there. */
const isBelieved = (priest: AuditedPriest, { believed, number }: InvariantOnRecord): boolean =>
  believed.has(priest.name) && tellsOf(priest, number)

function priestOf(
  priest: AuditedPriest,
  place: number,
  of: InvariantOnRecord,
  books: SynodOnRecord | null,
  comparable: Comparable,
): PriestOnRecord {
  const { lastTried, nextBal } = priest.reading.durableState
  const name = keyOf(priest)
  const held = of.held[place] ?? null
  const decree = held === null ? null : comparable(decreeKey(held.decree))
  const hasPassed = held !== null && (held.passed || held.ballot === null)
  const inBook = books?.priests.find((one) => one.name === name)
  const isVote = held !== null && held.ballot !== null && decree !== null
  return {
    name,
    lastTried,
    nextBal,
    prevVote: isVote ? { ballot: held.ballot, decree } : null,
    outcome: (hasPassed ? decree : null) ?? inBook?.outcome ?? null,
    slip: { status: 'idle' },
  }
}

/** The ballots that ledgers have votes in, with those that only messagebooks tell of. */
function ballotsOf(of: InvariantOnRecord, books: SynodOnRecord | null, comparable: Comparable): BallotOnRecord[] {
  const inBooks = [...(books?.ballots ?? [])]
  const voted = of.ballots.map((one): BallotOnRecord => {
    const decree = comparable(one.decree)
    const noted = one.quorum && new Set(one.quorum.map(legislatorText))
    const at = inBooks.findIndex(
      (b) => sameBallot(b.ballot, one.ballot) && sameDecree(b.decree, decree) && mayBeSameQuorum(b.quorum, noted),
    )
    const [inBook] = at < 0 ? [] : inBooks.splice(at, 1)
    return { ballot: one.ballot, decree, quorum: noted ?? inBook?.quorum ?? null, voters: votersIn(one, of) }
  })
  return [...voted, ...inBooks]
}

const mayBeSameQuorum = (a: ReadonlySet<string> | null, b: ReadonlySet<string> | null): boolean =>
  a === null || b === null || (a.size === b.size && [...a].every((one) => b.has(one)))

/** The seats of the roll that voted, and other ledgers with a vote, which count for no majority. */
function votersIn({ voters }: VotedBallot, of: InvariantOnRecord): Set<string> {
  const others = of.priests.filter((_, place) => voters.includes(place)).map(keyOf)
  return new Set([...votersOf(voters, of).map(seatText), ...others])
}

/** A ledger that never had a seat has a key of its own: its incarnation may be that of another ledger. */
function keyOf(priest: AuditedPriest): string {
  const { name, birth, reading } = priest
  if (!hadSeat(priest)) return `${name} of birth ${birth}`
  const { durableState, me } = reading
  return legislatorText({ name, incarnation: durableState.incarnation ?? me?.incarnation ?? 1 })
}

/**
 * How the decrees of ledgers are compared with those of messagebooks.
 * @param form how the books have them; null without books
 * @returns null where a decree is known by its digest alone, and the books have it whole
 */
function comparableDecrees(of: InvariantOnRecord, form: 'whole' | 'digest' | null): Comparable | null {
  if (form === null) return keyBytes
  const known = new Map(of.held.flatMap((one) => (one === null ? [] : [[decreeKey(one.decree), one.decree] as const])))
  const bytesOf = (key: string): Decree | null => known.get(key) ?? (isWholeKey(key) ? keyBytes(key) : null)
  if (of.ballots.some(({ decree }) => bytesOf(decree) === null)) return null
  return (key) => {
    const bytes = bytesOf(key) ?? keyBytes(key)
    return bookBytes(form === 'digest' ? createHash('sha256').update(bytes).digest('hex') : wholeInBook(bytes, of.law))
  }
}

function wholeInBook(bytes: Decree, law: string): BookDecree {
  if (!isBytesInBook(bytes, law)) return JSON.parse(decreeJsonString(bytes, law))
  return { b64: Buffer.from(bytes).toString('base64') }
}

const UTF8 = new TextEncoder()

/** A decree as a messagebook has it, as bytes to compare. */
const bookBytes = (decree: BookDecree): Decree => UTF8.encode(JSON.stringify(decree))

/**
 * What messagebooks say about the checked numbers: the messages that were sent and received. A book may also have the
 * time of an earlier ledger of its priest. That is left out, since nobody can look up what the earlier ledger held.
 */
export class BookRecord {
  private readonly chronicle: Chronicle
  private readonly numbers: ReadonlySet<number>
  private readonly believed: ReadonlyMap<Name, BelievedPriest>
  /** The priests whose current lines are of the ledger that is here. */
  private readonly current = new Map<Name, BelievedPriest>()
  private readonly seen = { whole: false, digest: false }

  constructor(numbers: ReadonlySet<number>, believed: ReadonlyMap<Name, BelievedPriest>) {
    this.numbers = numbers
    this.believed = believed
    this.chronicle = new Chronicle({
      seatOf: (_, member) => legislatorText(member),
      isMajority: () => false,
      numbers,
    })
  }

  /** How the books have decrees; null where some have them whole and some as digests, which cannot be compared. */
  get form(): 'whole' | 'digest' | null {
    if (this.seen.whole && this.seen.digest) return null
    return this.seen.digest ? 'digest' : 'whole'
  }

  asOf(number: number): SynodOnRecord {
    return this.chronicle.asOf(number)
  }

  /** Takes the next line of a priest's book. */
  add(name: Name, line: BookLine): void {
    if (line.type === 'Entered') {
      const priest = this.believed.get(name)
      this.current.delete(name)
      if (priest === undefined || priest.birth !== line.birth) return
      this.current.set(name, priest)
      return this.chronicle.stopped(priest.key)
    }
    const priest = this.current.get(name)
    if (priest === undefined || line.type === 'Roll' || (line.type === 'Success' && line.dir === 'received')) return
    const isToItself = line.from.name === line.to.name
    if (line.type === 'Success' && isToItself) return this.addPassed(priest.key, line.decrees)
    for (const message of this.messagesOf(line)) {
      if (line.dir === 'sent') this.chronicle.sent(priest.key, message)
      if (line.dir === 'received') this.chronicle.received(priest.key, legislatorText(line.from), message)
      // A president has no BeginBallot to itself, and votes by those that it sends to others.
      else if (isToItself || message.type === 'BeginBallot') this.chronicle.received(priest.key, priest.key, message)
    }
  }

  /**
   * A line of the priest's book cannot be read. What it did from there to its next start may rest on that line, and is
   * left out.
   */
  skip(name: Name): void {
    const priest = this.current.get(name)
    this.current.delete(name)
    if (priest !== undefined) this.chronicle.stopped(priest.key)
  }

  private addPassed(key: string, numbered: readonly NumberedDecree[]): void {
    for (const { from, decrees } of this.runs(numbered))
      for (const decree of decrees) this.chronicle.passed(key, from, decree)
  }

  /** The messages of a line about the checked numbers, as the core has them. Each has one decree. */
  private messagesOf(line: MessageLine): Message[] {
    switch (line.type) {
      case 'NextBallot':
        return [{ type: line.type, ballot: line.ballot, after: line.after }]
      case 'LastVote': {
        const { type, ballot, after, passedTo } = line
        const votes: VoteRun[] = []
        for (const [number, of, decree] of line.votes)
          for (const run of this.runs([[number, decree]])) votes.push({ ...run, ballot: of })
        const [from, to] = line.range
        return [{ type, ballot, after, passedTo, from, to, votes, passed: this.runs(line.passed) }]
      }
      case 'BeginBallot': {
        const { type, ballot, quorum } = line
        return this.runs(line.decrees).map((run) => ({ type, ballot, quorum, upTo: 0, ...run }))
      }
      case 'Voted':
        return !this.isChecked(...line.numbers)
          ? []
          : [{ type: line.type, ballot: line.ballot, from: line.numbers[0], to: line.numbers[1] }]
      case 'Success':
        return line.ballot === null ? [] : [{ type: line.type, ballot: line.ballot, upTo: line.upTo }]
      case 'Failed':
        return [{ type: line.type, ballot: line.ballot }]
      case 'Page':
        return this.runs(line.decrees).map((run) => ({ type: 'Page', passedTo: 0, ...run }))
      default:
        return []
    }
  }

  private isChecked(from: number, to: number): boolean {
    for (let number = from; number <= to; number++) if (this.numbers.has(number)) return true
    return false
  }

  private runs(decrees: readonly NumberedDecree[]): readonly Run[] {
    const runs: Run[] = []
    // Most lines have no checked number.
    for (const [number, decree] of decrees) {
      if (!this.numbers.has(number)) continue
      this.seen[typeof decree === 'string' ? 'digest' : 'whole'] = true
      runs.push({ from: number, decrees: [bookBytes(decree)] })
    }
    return runs
  }
}
