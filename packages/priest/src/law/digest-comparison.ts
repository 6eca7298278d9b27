import type { Birth, Brand, Seat } from '@paxon/synod'
import { BadFrame } from '@paxon/wire'
import { DIGESTS } from '../carrier.js'
import type { LawGuard } from './law-guard.js'
import { keepLatest, tally } from './tally.js'

/** 64 bits as 16 hex digits. */
export type DigestText = Brand<string, 'DigestText'>

/**
 * Where a priest stands after decree `number`: a digest of all decrees up to there, and one of the law's answers to
 * them.
 */
export interface Digest {
  readonly number: number
  readonly decrees: DigestText
  readonly answers: DigestText
}

/** How many a priest keeps of itself and of each peer, and sends at once. */
export const DIGESTS_MAX = 16

/** What the digests of a majority say about this priest's digest of the same number. */
export type Comparison =
  /** Nothing is wrong, or too few peers have sent theirs. */
  | { readonly kind: 'nothing' }
  /** A majority of the roll has passed other decrees. */
  | { readonly kind: 'other decrees' }
  /** A majority has passed the same decrees, and its laws gave other answers. */
  | { readonly kind: 'other answers'; readonly theirs: Digest }
  /** The decrees are the same, and the answers differ so much that no majority can agree on them any more. */
  | { readonly kind: 'no agreement' }

const NOTHING: Comparison = { kind: 'nothing' }

export interface DigestsOptions {
  readonly me: Birth
  /** The roll in force. Its members compare, even if the roll was another one at the number of the digest. */
  readonly roll: () => readonly Seat[]
  /** It is told what a majority shares with this priest, and no other answers count up to there. */
  readonly guard?: () => Pick<LawGuard, 'boundTo' | 'bind'> | null
}

/**
 * The digests of this priest and of its peers, compared wherever both have one of the same number. A difference stays
 * in all later digests, so the last few of each priest are enough.
 */
export class Digests {
  private readonly options: DigestsOptions
  private ownDigests: Digest[] = []
  /** Numbers at which the whole roll agrees with this priest. Nothing that arrives later changes that. */
  private readonly settled = new Set<number>()
  private readonly received = new Map<Birth, readonly Digest[]>()

  /** The last digest that a majority shares with this priest, and the last one to which a seat has other answers. */
  private sharedAt = 0
  private contestedAt = 0

  constructor(options: DigestsOptions) {
    this.options = options
  }

  /** This priest's own digests, in the order of their numbers. */
  get own(): readonly Digest[] {
    return this.ownDigests
  }

  /** The decree up to which a seat has given other answers, as long as no majority shares ours; otherwise 0. */
  get disputedAt(): number {
    return this.contestedAt > this.sharedAt ? this.contestedAt : 0
  }

  /** Adds a digest of this priest; its number is higher than those before. */
  record(digest: Digest): void {
    this.ownDigests.push(digest)
    if (this.ownDigests.length <= DIGESTS_MAX) return
    const oldest = this.ownDigests.shift()
    if (oldest !== undefined) this.settled.delete(oldest.number)
  }

  /** This priest's law is rebuilt, which makes its earlier digests void. */
  forgetOwn(): void {
    this.ownDigests = []
    this.settled.clear()
    this.sharedAt = this.contestedAt = 0
  }

  /** A peer sends all its digests at once; they replace those that it sent before. */
  receive(from: Birth, digests: readonly Digest[]): void {
    keepLatest(this.received, from, digests)
  }

  /** Compares with the majority. @returns the first number at which something is wrong; null when nothing is */
  compare(): { readonly number: number; readonly comparison: Comparison } | null {
    for (const own of this.ownDigests) {
      if (this.settled.has(own.number)) continue
      const comparison = this.compareAt(own)
      if (comparison.kind !== 'nothing') return { number: own.number, comparison }
    }
    return null
  }

  private compareAt(own: Digest): Comparison {
    const roll = this.options.roll()
    const contests = ({ birth }: Seat) => {
      const theirs = this.digestOf(birth, own)
      return theirs?.decrees === own.decrees && theirs.answers !== own.answers && !this.isOutvoted(birth)
    }
    if (roll.some(contests)) this.contestedAt = Math.max(this.contestedAt, own.number)
    const decrees = tally(roll, own.decrees, (birth) => this.digestOf(birth, own)?.decrees)
    if (decrees.kind !== 'agreed') return decrees.kind === 'differs' ? { kind: 'other decrees' } : NOTHING
    const answers = tally(roll, own.answers, (birth) => {
      const theirs = this.digestOf(birth, own)
      return theirs && (theirs.decrees === own.decrees ? theirs.answers : 'answers to other decrees')
    })
    if (answers.kind === 'agreed' && answers.isUnanimous) this.settled.add(own.number)
    const guard = this.options.guard?.()
    if (answers.kind === 'open' || (guard && own.number <= guard.boundTo)) return NOTHING
    if (answers.kind === 'no majority') return { kind: 'no agreement' }
    if (answers.kind === 'differs')
      return { kind: 'other answers', theirs: { ...own, answers: digestText(answers.theirs) } }
    this.sharedAt = Math.max(this.sharedAt, own.number)
    guard?.bind(own)
    return NOTHING
  }

  /** A law that is known to be wrong differs in each later digest too, which says nothing against ours. */
  private isOutvoted(birth: Birth): boolean {
    const differs = (own: Digest) => (this.digestOf(birth, own) ?? own).answers !== own.answers
    return this.ownDigests.some((own) => own.number <= this.sharedAt && differs(own))
  }

  private digestOf(birth: Birth, own: Digest): Digest | undefined {
    if (birth === this.options.me) return own
    return this.received.get(birth)?.find(({ number }) => number === own.number)
  }
}

const NUMBER_BYTES = 8
const TEXT_BYTES = 8
const DIGEST_BYTES = NUMBER_BYTES + 2 * TEXT_BYTES

/** @param hex 16 hex digits */
export const digestText = (hex: string): DigestText => hex as DigestText

/** All digests of this priest as bytes for its peers. */
export function encodeDigests(digests: readonly Digest[]): Uint8Array {
  const bytes = new Uint8Array(1 + digests.length * DIGEST_BYTES)
  const view = new DataView(bytes.buffer)
  bytes[0] = DIGESTS
  for (const [i, { number, decrees, answers }] of digests.entries()) {
    const at = 1 + i * DIGEST_BYTES
    view.setBigUint64(at, BigInt(number))
    view.setBigUint64(at + NUMBER_BYTES, BigInt(`0x${decrees}`))
    view.setBigUint64(at + NUMBER_BYTES + TEXT_BYTES, BigInt(`0x${answers}`))
  }
  return bytes
}

/** @throws BadFrame */
export function decodeDigests(bytes: Uint8Array): Digest[] {
  const count = (bytes.length - 1) / DIGEST_BYTES
  if (bytes[0] !== DIGESTS || !Number.isInteger(count) || count > DIGESTS_MAX)
    throw new BadFrame('a carried part is not a list of digests')
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const text = (at: number) => digestText(view.getBigUint64(at).toString(16).padStart(16, '0'))
  return Array.from({ length: count }, (_, i) => {
    const at = 1 + i * DIGEST_BYTES
    const number = Number(view.getBigUint64(at))
    if (!Number.isSafeInteger(number)) throw new BadFrame('a digest is of a number above 2^53 - 1')
    return { number, decrees: text(at + NUMBER_BYTES), answers: text(at + NUMBER_BYTES + TEXT_BYTES) }
  })
}
