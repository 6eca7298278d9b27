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
import type { BookDecree, BookLine, MessageLine, NumberedDecree } from '../messagebook/read-book.ts'
import { type NumberOnRecord, seatText, votersOf } from './conditions.ts'
import { type AuditedPriest, hadSeat, tellsOf } from './ledgers.ts'
import { type ContestedNumbers, decreeKey, isWholeKey, keyBytes, type VotedBallot } from './votes.ts'

/** The invariant is checked for at most this many decree numbers, which costs a fraction of reading the ledgers. */
const CHECKED_MAX = 500

/**
 * Picks the decree numbers to check against the paper's invariant: all, if there are few. Otherwise it picks numbers
 * that had several ballots, up to half of `CHECKED_MAX`, and fills up with an evenly spaced sample.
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

/** A priest whose ledger is trustworthy: it has lost no records. */
export interface BelievedPriest {
  /** The priest's name in the invariant checks, from `keyOf`. */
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

/** What the ledgers and messagebooks record about one decree number. */
export interface InvariantOnRecord extends NumberOnRecord {
  /** What each ledger holds for the number, in the order of the priests. */
  readonly held: readonly (HeldDecree | null)[]
  readonly believed: ReadonlyMap<Name, BelievedPriest>
  /** Null without messagebooks, in which case messages and in-memory state are unknown. */
  readonly books: BookRecord | null
  readonly law: string
  /** Whether the decree passed before the first ledger was read, so that the ledgers contain its votes. */
  readonly hadPassedBefore: boolean
}

/**
 * Checks the invariants I1 to I5 and I7 of the paper's appendix for one decree number, as far as ledgers and message
 * logs allow. I6 follows from the conditions that `checkBallots` checks. A member whose ledger is missing or
 * untrustworthy is assumed to have voted, and its messages are not checked.
 */
export function checkInvariant(of: InvariantOnRecord): BrokenInvariant[] {
  const form = of.books?.form ?? null
  const books = form === null ? null : of.books
  const comparable = comparableDecrees(of, books === null ? null : form)
  if (comparable === null) return []
  const synod = synodOf(of, books?.asOf(of.number) ?? null, comparable)
  // I1 says that a decree held as passed had a majority's votes. Skip it if the missing ledgers alone form a majority,
  // which could have passed anything.
  const i1 = of.hadPassedBefore && !synod.isMajority(new Set()) ? breachesOfI1(synod) : []
  // I2 requires each ballot to be recorded as tried in its president's ledger. A running president may have begun a
  // ballot after its ledger was read, so exclude ballots without a vote from before the audit.
  const late = of.ballots.filter(({ wasVotedBefore }) => !wasVotedBefore)
  const old = synod.ballots.filter(({ ballot }) => !late.some((one) => sameBallot(one.ballot, ballot)))
  const i2 = breachesOfI2({ ...synod, ballots: old })
  return [...i1, ...i2, ...[breachesOfI3, breachesOfI4, breachesOfI5, breachesOfI7].flatMap((one) => one(synod))]
}

/** Maps a `decreeKey` to the bytes by which the decree is compared. */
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
 * Returns the logged messages that can be checked against their sender's ledger. Omits those of a priest whose ledger
 * lost records during the audit, or was truncated past this number.
 */
function messagesIn(books: SynodOnRecord | null, of: InvariantOnRecord): readonly MessageOnRecord[] {
  const lost = of.priests.filter((priest) => of.believed.has(priest.name) && !tellsOf(priest, of.number)).map(keyOf)
  if (books === null || lost.length === 0) return books?.messages ?? []
  return books.messages.filter((message) => {
    // A Success message does not name its sender, which might be one of the priests in `lost`.
    if (message.type === 'Success') return false
    return !lost.includes('by' in message ? message.by : legislatorText(message.ballot.by))
  })
}

/**
 * Reports whether the ledger was trustworthy when first read, has lost nothing since, and was not truncated past this
 * number.
 */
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

/** Merges the ballots that ledgers have votes in with those found only in messagebooks. */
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

/**
 * Returns the names of a ballot's voters. This includes voters that are not on the roll, although they do not count
 * towards a majority.
 */
function votersIn({ voters }: VotedBallot, of: InvariantOnRecord): Set<string> {
  const others = of.priests.filter((_, place) => voters.includes(place)).map(keyOf)
  return new Set([...votersOf(voters, of).map(seatText), ...others])
}

/**
 * Returns a unique name for a ledger, usually the priest's name and incarnation (ledger count). A ledger that was never
 * on the roll may share those with another, so it is named by its storage id (`birth`).
 */
function keyOf(priest: AuditedPriest): string {
  const { name, birth, reading } = priest
  if (!hadSeat(priest)) return `${name} of birth ${birth}`
  const { durableState, me } = reading
  return legislatorText({ name, incarnation: durableState.incarnation ?? me?.incarnation ?? 1 })
}

/**
 * Returns a function that converts ledger decrees to the form used in the messagebooks, for comparison.
 * @param form how the messagebooks record decrees; null without messagebooks
 * @returns null if there are messagebooks, and a decree that was voted for is known only by its hash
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

/** Serializes a messagebook's decree for comparison. */
const bookBytes = (decree: BookDecree): Decree => UTF8.encode(JSON.stringify(decree))

/**
 * Collects the messages about the checked decree numbers from the messagebooks (message logs). If a priest's ledger was
 * replaced, its lines from before that are skipped, since they cannot be checked without the old ledger.
 */
export class BookRecord {
  private readonly chronicle: Chronicle
  private readonly numbers: ReadonlySet<number>
  private readonly believed: ReadonlyMap<Name, BelievedPriest>
  /** The priests whose lines are being collected: those whose latest logged start was with the ledger under audit. */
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

  /** How the messagebooks record decrees. Null for a mix of whole decrees and digests, which cannot be compared. */
  get form(): 'whole' | 'digest' | null {
    if (this.seen.whole && this.seen.digest) return null
    return this.seen.digest ? 'digest' : 'whole'
  }

  asOf(number: number): SynodOnRecord {
    return this.chronicle.asOf(number)
  }

  /** Processes the next line of a priest's messagebook. */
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
      // A president sends no BeginBallot to itself, so treat those it sends to others as received too.
      else if (isToItself || message.type === 'BeginBallot') this.chronicle.received(priest.key, priest.key, message)
    }
  }

  /**
   * Handles an unreadable messagebook line. Ignores the priest until its next start, since its steps may depend on that
   * line.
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

  /** Converts a line to synod messages about the checked numbers, splitting decree lists into single decrees. */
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
    // Filter before serializing, since most lines contain no checked number.
    for (const [number, decree] of decrees) {
      if (!this.numbers.has(number)) continue
      this.seen[typeof decree === 'string' ? 'digest' : 'whole'] = true
      runs.push({ from: number, decrees: [bookBytes(decree)] })
    }
    return runs
  }
}
