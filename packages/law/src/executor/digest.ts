/** Cached because it is called for each word, and reading a global is slow in some contexts, such as a test's. */
const imul = Math.imul

const WORD_BYTES = 4
const PAIR_BYTES = 8

/** Input is copied into `block` to be read as words, which is faster than creating a DataView for each input. */
const BLOCK_BYTES = 16 * 1024
const block = new Uint8Array(BLOCK_BYTES + PAIR_BYTES)
const blockWords = new DataView(block.buffer)

/**
 * A running 64-bit hash of everything added so far. It detects that two priests have diverged; it does not protect
 * against forgery.
 *
 * The state is two 32-bit words, mixed as in MurmurHash3, and each step consumes two words of input. For a given input,
 * a step is a bijection of the state. So a difference persists as long as all later inputs are equal, and two inputs
 * that differ in one word never give the same state.
 */
export class Digest {
  private a = 0
  private b = 0

  /** @param value an integer from 0 to 2^53 - 1 */
  addNumber(value: number): void {
    this.a = mixA(this.a, value | 0)
    this.b = mixB(this.b, (value / 0x1_0000_0000) ^ this.a)
  }

  addBytes(bytes: Uint8Array): void {
    this.addNumber(bytes.length)
    if (bytes.length <= BLOCK_BYTES) this.addBlock(bytes)
    else for (let at = 0; at < bytes.length; at += BLOCK_BYTES) this.addBlock(bytes.subarray(at, at + BLOCK_BYTES))
  }

  /** Hashes up to `BLOCK_BYTES`, padding the last pair of words with zeros. */
  private addBlock(bytes: Uint8Array): void {
    const { length } = bytes
    block.set(bytes)
    blockWords.setFloat64(length, 0)
    // Local variables, since writing the fields for each word is slower.
    let { a, b } = this
    for (let at = 0; at < length; at += PAIR_BYTES) {
      a = mixA(a, blockWords.getInt32(at, true))
      b = mixB(b, blockWords.getInt32(at + WORD_BYTES, true) ^ a)
    }
    this.a = a
    this.b = b
  }

  /** The hash as 16 hex digits. */
  get text(): string {
    return hex(this.a) + hex(this.b)
  }

  copyTo(words: Uint32Array, at: number): void {
    words[at] = this.a
    words[at + 1] = this.b
  }

  /** The state as two numbers from 0 to 2^32 - 1. */
  get words(): readonly [number, number] {
    return [this.a >>> 0, this.b >>> 0]
  }

  set words([a, b]: readonly [number, number]) {
    this.a = a | 0
    this.b = b | 0
  }
}

function mixA(a: number, word: number): number {
  const x = a ^ imul(word, 0xcc9e2d51)
  return (imul((x << 13) | (x >>> 19), 5) + 0xe6546b64) | 0
}

function mixB(b: number, word: number): number {
  const x = b ^ imul(word, 0x1b873593)
  return (imul((x << 15) | (x >>> 17), 5) + 0x561ccd1b) | 0
}

/** A lookup table, since every `defineLaw` command formats a digest and `toString(16)` is slow for large numbers. */
const HEX = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

const hex = (word: number): string =>
  `${HEX[word >>> 24]}${HEX[(word >>> 16) & 255]}${HEX[(word >>> 8) & 255]}${HEX[word & 255]}`
