import type { Birth, Brand, Seat } from '@paxon/synod'
import { BadFrame } from '@paxon/wire'
import { DIGESTS } from '../carrier.ts'
import type { LawGuard } from './law-guard.ts'
import { keepLatest, tally } from './tally.ts'

/** 64 bits as 16 hex digits. */
export type DigestText = Brand<string, 'DigestText'>

/**
 * A priest's running checksums after decree `number`: one of all decrees so far, and one of the law's answers to them.
 */
export interface Digest {
  readonly number: number
  readonly decrees: DigestText
  readonly answers: DigestText
}

/** How many digests a priest keeps, of its own and per peer, and sends in one message. */
export const DIGESTS_MAX = 16

/** The result of comparing this priest's digest with the peers' digests for the same decree. */
export type Comparison =
  /** Nothing is wrong, or too few peers have sent theirs. */
  | { readonly kind: 'nothing' }
  /** A majority of the roll has passed different decrees. */
  | { readonly kind: 'other decrees' }
  /** A majority has passed the same decrees, but its laws gave different answers. */
  | { readonly kind: 'other answers'; readonly theirs: Digest }
  /** The priests have the same decrees, but their answers are so divided that no answer can reach a majority. */
  | { readonly kind: 'no agreement' }

const NOTHING: Comparison = { kind: 'nothing' }

export interface DigestsOptions {
  readonly me: Birth
  /** Returns the current roll. Its members' digests count, even for decrees that passed under another roll. */
  readonly roll: () => readonly Seat[]
  /**
   * Returns the law's guard, which remembers the digests (checksums) that a majority has shared with this priest.
   * Differences up to the guard's `boundTo` decree are ignored, since those answers are already agreed.
   */
  readonly guard?: () => Pick<LawGuard, 'boundTo' | 'bind'> | null
}

/**
 * Compares this priest's digests (running checksums) with its peers' digests for the same decree. Only the last few of
 * each priest are kept: once two priests differ, all their later digests differ too.
 */
export class Digests {
  private readonly options: DigestsOptions
  private ownDigests: Digest[] = []
  /** Decree numbers at which the whole roll agrees with this priest, and which need no further comparison. */
  private readonly settled = new Set<number>()
  private readonly received = new Map<Birth, readonly Digest[]>()

  /**
   * `sharedAt` is the last decree at which a majority had the same checksums as we did. `contestedAt` is the last at
   * which some member's answers differed from ours.
   */
  private sharedAt = 0
  private contestedAt = 0

  constructor(options: DigestsOptions) {
    this.options = options
  }

  /** This priest's own digests, in the order of their numbers. */
  get own(): readonly Digest[] {
    return this.ownDigests
  }

  /**
   * The last decree at which a member's answers differed from ours; 0 if none, or once a majority has confirmed ours.
   */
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

  /** Discards this priest's digests, because its law is being rebuilt or cannot be trusted. */
  forgetOwn(): void {
    this.ownDigests = []
    this.settled.clear()
    this.sharedAt = this.contestedAt = 0
  }

  /** Replaces the digests of a peer, which sends all of them each time. */
  receive(from: Birth, digests: readonly Digest[]): void {
    keepLatest(this.received, from, digests)
  }

  /** The decree of a peer's latest digest; 0 if it has none, as while its law is halted. */
  reportedBy(peer: Birth): number {
    return this.received.get(peer)?.at(-1)?.number ?? 0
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

  /**
   * Whether this peer is already known to be wrong: at some decree its answers differed from ours, and a majority
   * agreed with us. Checksums are cumulative, so its later ones will differ too, and can be ignored.
   */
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

/** Encodes digests for sending to peers. */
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
