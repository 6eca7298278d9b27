/**
 * A seeded random number generator (sfc32) that splits into named streams. Each stream's state is hashed from its path
 * of names, so using one more number in one stream does not affect any other.
 */
export class Chance {
  private readonly path: string
  private a: number
  private b: number
  private c: number
  private counter = 1

  constructor(path: string) {
    this.path = path
    const words = hashWords(path)
    this.a = words()
    this.b = words()
    this.c = words()
    for (let i = 0; i < 12; i++) this.word()
  }

  /** Returns an independent stream named `purpose`, without consuming numbers from this one. */
  split(purpose: string | number): Chance {
    return new Chance(`${this.path}/${purpose}`)
  }

  /** A number in [0, 1). */
  readonly next = (): number => this.word() / 2 ** 32

  /** A number in [low, high). */
  between(low: number, high: number): number {
    return low + this.next() * (high - low)
  }

  /** A number in [low, high) with every order of magnitude equally likely. `low` must be above 0. */
  logBetween(low: number, high: number): number {
    return low * portable((high / low) ** this.next())
  }

  /** An integer from low to high, both included. */
  integer(low: number, high: number): number {
    return low + Math.floor(this.next() * (high - low + 1))
  }

  /** True with this probability. */
  happens(probability: number): boolean {
    return this.next() < probability
  }

  /** @throws RangeError if the list is empty */
  pick<T>(from: readonly T[]): T {
    if (from.length === 0) throw new RangeError('cannot pick from an empty list')
    return from[Math.floor(this.next() * from.length)] as T
  }

  shuffled<T>(all: readonly T[]): T[] {
    const rest = [...all]
    return all.map(() => {
      const one = this.pick(rest)
      rest.splice(rest.indexOf(one), 1)
      return one
    })
  }

  /** The time until the next event of a Poisson process whose events are `meanMs` apart on average. */
  waitMs(meanMs: number): number {
    return portable(-Math.log(1 - this.next())) * meanMs
  }

  readonly hex = (bytes: number): string => {
    let digits = ''
    for (let i = 0; i < bytes; i++) digits += (this.word() >>> 24).toString(16).padStart(2, '0')
    return digits
  }

  private word(): number {
    const sum = (this.a + this.b + this.counter) | 0
    this.counter = (this.counter + 1) | 0
    this.a = this.b ^ (this.b >>> 9)
    this.b = (this.c + (this.c << 3)) | 0
    this.c = (((this.c << 21) | (this.c >>> 11)) + sum) | 0
    return sum >>> 0
  }
}

/** Rounds a power or logarithm to fewer bits, since Node versions differ in the last bit. */
export const portable = Math.fround

/** The xmur3 hash of a text, as a sequence of 32-bit words. */
function hashWords(text: string): () => number {
  let hash = 1779033703 ^ text.length
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 3432918353)
    hash = (hash << 13) | (hash >>> 19)
  }
  return () => {
    hash = Math.imul(hash ^ (hash >>> 16), 2246822507)
    hash = Math.imul(hash ^ (hash >>> 13), 3266489909)
    hash ^= hash >>> 16
    return hash
  }
}
