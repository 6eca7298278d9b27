import { crc32 } from 'node:zlib'
import type { Name } from '@paxon/synod'
import type { BookDecree, MessageLine } from '../messagebook/read-book.ts'

/**
 * Returns a 52-bit hash of `text`. Messagebooks are larger than memory and must be compared with each other, so only
 * hashes of decrees and messages are kept. Two different strings collide in 1 of 2^52 cases.
 */
const fingerprint = (text: string): number => crc32(text) * HIGH_BITS + (crc32(text, SECOND_SEED) >>> 12)

const SECOND_SEED = 0x5bd1_e995
const HIGH_BITS = 2 ** 20

/** @param decree whole, or as a digest */
export const decreeFingerprint = (decree: BookDecree): number => fingerprint(JSON.stringify(decree))

/** Hashes a message so that the sender's and the receiver's lines give the same result. */
export function messageFingerprint(line: MessageLine): number {
  const { seq: _seq, at: _at, me: _me, dir: _dir, from, to, ...message } = line
  // Ignore the decrees of a Success: sender and receiver may list different ones as newly passed.
  const compared = message.type === 'Success' ? { ...message, decrees: [] } : message
  return fingerprint(`${from.name}>${to.name}${JSON.stringify(compared)}`)
}

/** A set that takes eight off-heap bytes per fingerprint. Add all before the first lookup, which sorts them. */
export class FingerprintSet {
  private all = new Float64Array(1_024)
  private size = 0
  private isSorted = true

  add(print: number): void {
    if (this.size === this.all.length) {
      const larger = new Float64Array(2 * this.size)
      larger.set(this.all)
      this.all = larger
    }
    this.all[this.size] = print
    this.size += 1
    this.isSorted = false
  }

  has(print: number): boolean {
    if (!this.isSorted) this.all.subarray(0, this.size).sort()
    this.isSorted = true
    let [low, high] = [0, this.size]
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.all[middle] ?? 0) < print) low = middle + 1
      else high = middle
    }
    return low < this.size && this.all[low] === print
  }
}

/** Decree numbers per `Chunk`. */
const CHUNK_NUMBERS = 65_536

interface Chunk {
  readonly decrees: Float64Array
  /** One-based indexes into `names`; 0 for no entry. */
  readonly by: Uint8Array
}

/**
 * Maps each decree number to the fingerprint of its passed decree, and the first priest whose messagebook had it. Takes
 * nine off-heap bytes per number.
 */
export class PassedTable {
  private readonly chunks = new Map<number, Chunk>()
  private readonly names: Name[] = []

  get(number: number): { readonly decree: number; readonly by: Name } | null {
    const chunk = this.chunks.get(Math.floor(number / CHUNK_NUMBERS))
    const at = number % CHUNK_NUMBERS
    const by = this.names[(chunk?.by[at] ?? 0) - 1]
    return chunk === undefined || by === undefined ? null : { decree: chunk.decrees[at] ?? 0, by }
  }

  set(number: number, decree: number, by: Name): void {
    const place = Math.floor(number / CHUNK_NUMBERS)
    const chunk = this.chunks.getOrInsertComputed(place, () => ({
      decrees: new Float64Array(CHUNK_NUMBERS),
      by: new Uint8Array(CHUNK_NUMBERS),
    }))
    if (!this.names.includes(by)) this.names.push(by)
    chunk.decrees[number % CHUNK_NUMBERS] = decree
    chunk.by[number % CHUNK_NUMBERS] = this.names.indexOf(by) + 1
  }
}
