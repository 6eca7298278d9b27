import { createHash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { type Ballot, ballotText, type Decree, type Legislator } from '@paxon/synod'

/** A ballot for one decree number, put together from all ledgers that have votes in it. */
export interface VotedBallot {
  readonly ballot: Ballot
  /** The {@link decreeKey} of what was voted for. */
  readonly decree: string
  /** The priests whose LastVote replies the president used, as it recorded them; null if no ledger says. */
  quorum: readonly Legislator[] | null
  /** The indexes of the ledgers with a vote in this ballot. Removed priests count too, so there is no size limit. */
  readonly voters: number[]
  /**
   * Whether the president recorded the quorum before the audit began. If so, the quorum's promises must appear in the
   * ledgers as read.
   */
  wasBegunBefore: boolean
  /**
   * Whether a ledger had a vote in this ballot before the audit began, so that the president's ledger must record it as
   * tried.
   */
  wasVotedBefore: boolean
}

/** The votes from all ledgers for the decree numbers not checked yet, plus running totals. */
export class VoteTable {
  votes = 0
  ballots = 0
  private readonly byNumber = new Map<number, VotedBallot[]>()
  /** Interns ballots, so that all decrees of a ballot share one object. */
  private readonly known = new Map<string, Ballot>()
  private unknownBefore = 0

  /** The number of ballots whose quorum no ledger records. */
  get unknownQuorums(): number {
    let count = this.unknownBefore
    for (const ballots of this.byNumber.values()) for (const { quorum } of ballots) if (quorum === null) count += 1
    return count
  }

  /** Drops the votes for a number that has been checked. */
  forget(number: number): void {
    for (const { quorum } of this.ballotsFor(number)) if (quorum === null) this.unknownBefore += 1
    this.byNumber.delete(number)
  }

  ballotsFor(number: number): readonly VotedBallot[] {
    return this.byNumber.get(number) ?? []
  }

  /**
   * Adds a ledger's vote and returns its ballot's entry. Two decrees in one ballot, a breach of B1, get separate
   * entries.
   */
  add(ledger: number, number: number, ballot: Ballot, decree: string): VotedBallot {
    this.votes += 1
    const ballots = this.byNumber.getOrInsert(number, [])
    const shared = this.shared(ballot)
    let entry = ballots.find((one) => one.ballot === shared && one.decree === decree)
    if (entry === undefined) {
      entry = { ballot: shared, decree, quorum: null, voters: [], wasBegunBefore: false, wasVotedBefore: false }
      ballots.push(entry)
      this.ballots += 1
    }
    if (!entry.voters.includes(ledger)) entry.voters.push(ledger)
    return entry
  }

  private shared(ballot: Ballot): Ballot {
    const text = ballotText(ballot)
    return this.known.getOrInsert(text, ballot)
  }
}

/** Decree numbers per array in `ContestedNumbers`. */
const CHUNK_NUMBERS = 65_536
const CONTESTED = 1

/**
 * Finds the decree numbers that had more than one ballot, across all ledgers. To save memory, each number keeps only a
 * 32-bit hash of its ballot and decree, off the heap. Two hashes collide once in a few billion cases.
 */
export class ContestedNumbers {
  /** The largest number that anybody has voted for. */
  last = 0
  /** Per decree number: 0 for no vote, 1 for several ballots, otherwise the hash of the only ballot and its decree. */
  private readonly chunks = new Map<number, Uint32Array>()

  /** Adds votes for consecutive numbers. Duplicates are harmless. */
  add(ballot: Ballot, from: number, decrees: readonly Decree[]): void {
    const seed = crc32(ballotText(ballot))
    for (const [i, decree] of decrees.entries()) this.mark(from + i, Math.max(CONTESTED + 1, crc32(decree, seed)))
    this.last = Math.max(this.last, from + decrees.length - 1)
  }

  has(number: number): boolean {
    return this.chunks.get(Math.floor(number / CHUNK_NUMBERS))?.[number % CHUNK_NUMBERS] === CONTESTED
  }

  private mark(number: number, mark: number): void {
    const place = Math.floor(number / CHUNK_NUMBERS)
    const chunk = this.chunks.getOrInsertComputed(place, () => new Uint32Array(CHUNK_NUMBERS))
    const before = chunk[number % CHUNK_NUMBERS] ?? 0
    if (before !== mark) chunk[number % CHUNK_NUMBERS] = before === 0 ? mark : CONTESTED
  }
}

/** Longer decrees are compared by their SHA-256. */
const WHOLE_BYTES_MAX = 256

/** Returns a string that identifies a decree's contents. It is short, since an audit keeps one per decree voted on. */
export function decreeKey(decree: Decree): string {
  if (decree.length > WHOLE_BYTES_MAX) return `#${createHash('sha256').update(decree).digest('base64')}`
  return Buffer.from(decree.buffer, decree.byteOffset, decree.length).toString('latin1')
}

/**
 * Reports whether a `decreeKey` holds the decree's bytes rather than a hash. Also false for a short decree whose bytes
 * happen to look like a hash.
 */
export const isWholeKey = (key: string): boolean => !/^#[\w+/]{43}=$/.test(key)

/** Converts a `decreeKey` to bytes, preserving equality. */
export const keyBytes = (key: string): Decree => Buffer.from(key, 'latin1')
