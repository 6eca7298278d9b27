import { createHash } from 'node:crypto'
import { crc32 } from 'node:zlib'
import { type Ballot, ballotText, type Decree, type Legislator } from '@paxon/synod'

/** A ballot for one decree number, put together from all ledgers that have votes in it. */
export interface VotedBallot {
  readonly ballot: Ballot
  /** The {@link decreeKey} of what was voted for. */
  readonly decree: string
  /** The priests whose LastVotes it rests on, as its author noted them; null where no ledger tells. */
  quorum: readonly Legislator[] | null
  /** The ledgers that hold a vote for it, by their place in the audit. With removed priests there may be any number. */
  readonly voters: number[]
  /** Its author had noted the quorum before the audit began, so that the promises it rests on were there to be read. */
  wasBegunBefore: boolean
  /**
   * A ledger had a vote in it before the audit began, so that its author's ledger, read later, has the ballot as tried.
   */
  wasVotedBefore: boolean
}

/** The votes in all ledgers for the numbers that are yet to be checked, and how many there were for those before. */
export class VoteTable {
  votes = 0
  ballots = 0
  private readonly byNumber = new Map<number, VotedBallot[]>()
  /** One object for each ballot, whatever the number of its decrees. */
  private readonly known = new Map<string, Ballot>()
  private unknownBefore = 0

  /** The number of ballots whose quorum no ledger tells. */
  get unknownQuorums(): number {
    let count = this.unknownBefore
    for (const ballots of this.byNumber.values()) for (const { quorum } of ballots) if (quorum === null) count += 1
    return count
  }

  /** To be called once a number has been checked. */
  forget(number: number): void {
    for (const { quorum } of this.ballotsFor(number)) if (quorum === null) this.unknownBefore += 1
    this.byNumber.delete(number)
  }

  ballotsFor(number: number): readonly VotedBallot[] {
    return this.byNumber.get(number) ?? []
  }

  /** Adds a vote of a ledger. Two decrees in one ballot, which break B1, have an entry each. @returns the entry */
  add(ledger: number, number: number, ballot: Ballot, decree: string): VotedBallot {
    this.votes += 1
    const ballots = this.byNumber.get(number) ?? []
    if (ballots.length === 0) this.byNumber.set(number, ballots)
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
    const known = this.known.get(text)
    if (known !== undefined) return known
    this.known.set(text, ballot)
    return ballot
  }
}

/** This many numbers share an array of marks. */
const CHUNK_NUMBERS = 65_536
const CONTESTED = 1

/**
 * The decree numbers with more than one ballot, over all ledgers at once. Takes four bytes a number, outside of the
 * heap. A ballot and its decree are known by 32 bits: two are taken for one in some thousand million cases.
 */
export class ContestedNumbers {
  /** The largest number that anybody has voted for. */
  last = 0
  /** 0: no vote; 1: several ballots; otherwise a mark of the only one. */
  private readonly chunks = new Map<number, Uint32Array>()

  /** Adds votes for consecutive numbers. The same votes may come again. */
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
    const chunk = this.chunks.get(place) ?? new Uint32Array(CHUNK_NUMBERS)
    this.chunks.set(place, chunk)
    const before = chunk[number % CHUNK_NUMBERS] ?? 0
    if (before !== mark) chunk[number % CHUNK_NUMBERS] = before === 0 ? mark : CONTESTED
  }
}

/** Longer decrees are compared by their SHA-256. */
const WHOLE_BYTES_MAX = 256

/**
 * A text that is equal for equal decrees only. It is short, since an audit keeps one for each decree that was voted on.
 */
export function decreeKey(decree: Decree): string {
  if (decree.length > WHOLE_BYTES_MAX) return `#${createHash('sha256').update(decree).digest('base64')}`
  return Buffer.from(decree.buffer, decree.byteOffset, decree.length).toString('latin1')
}

/** Whether a key has all bytes of its decree. A decree that looks like a digest is taken for one. */
export const isWholeKey = (key: string): boolean => !/^#[\w+/]{43}=$/.test(key)

/** Bytes that are equal where keys are. */
export const keyBytes = (key: string): Decree => Buffer.from(key, 'latin1')
