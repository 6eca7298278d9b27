import { NumberMap } from './number-map.ts'

/** Consecutive numbers that map to the same value. */
export interface ValueRange<T> {
  readonly from: number
  readonly to: number
  readonly value: T
}

const NONE = -1

/**
 * A map from numbers to values that stores a long range with one value as cheaply as a single number. This matters
 * because a roll change is followed by thousands of olive-days (no-ops), which are voted for, passed and reported
 * together.
 *
 * No two ranges share a value object: splitting a range copies its value. So the values that {@link cut} returns may be
 * modified in place.
 */
export class RangeMap<T extends object> implements Iterable<[number, T]> {
  readonly #singles = new NumberMap<T>()
  /** An upper bound on the keys in `#singles`. */
  #highestSingle = NONE
  /** Sorted. The ranges overlap neither each other nor the keys in `#singles`. */
  #ranges: ValueRange<T>[] = []

  constructor(entries: Iterable<readonly [number, T]> = []) {
    for (const [number, value] of entries) this.set(number, value)
  }

  /** Returns a shallow copy. The two maps share value objects, so do not use {@link cut} on either afterwards. */
  copy(): RangeMap<T> {
    const copy = new RangeMap<T>()
    for (const { from, to, value } of this.within()) copy.set(from, value, to)
    return copy
  }

  /** How many numbers have a value. */
  get size(): number {
    let size = this.#singles.size
    for (const { from, to } of this.#ranges) size += to - from + 1
    return size
  }

  get(number: number): T | undefined {
    const single = this.#singles.get(number)
    return single !== undefined || this.#ranges.length === 0 ? single : this.#rangeAt(number)?.value
  }

  has(number: number): boolean {
    return this.get(number) !== undefined
  }

  /**
   * Returns the end of a range starting at `number` in which all numbers have the same value, or all have none. The
   * range may not be the longest possible.
   */
  sameTo(number: number): number {
    if (this.#ranges.length === 0) return number <= this.#highestSingle ? number : Number.POSITIVE_INFINITY
    const range = this.#ranges[this.#firstEndingAt(number)]
    if (range !== undefined && range.from <= number) return range.to
    if (number <= this.#highestSingle) return number
    return range === undefined ? Number.POSITIVE_INFINITY : range.from - 1
  }

  /** Maps all numbers from `number` to `to` to `value`. Does nothing if `to` is below `number`. */
  set(number: number, value: T, to = number): void {
    if (to < number) return
    if (this.#ranges.length > 0) this.#deleteFromRanges(number, to)
    if (number === to) {
      this.#singles.set(number, value)
      this.#highestSingle = Math.max(this.#highestSingle, number)
      return
    }
    this.#deleteSingles(number, to)
    this.#ranges.splice(this.#firstEndingAt(number), 0, { from: number, to, value })
  }

  delete(number: number, to = number): void {
    if (this.#ranges.length > 0) this.#deleteFromRanges(number, to)
    this.#deleteSingles(number, to)
  }

  clear(): void {
    if (this.#singles.size > 0) this.#singles.clear()
    if (this.#ranges.length > 0) this.#ranges = []
    this.#highestSingle = NONE
  }

  /**
   * Returns the entries between `from` and `to`, in order. Ranges that extend beyond those bounds are clipped in the
   * result.
   */
  within(from = 0, to = Number.POSITIVE_INFINITY): ValueRange<T>[] {
    if (from > to) return []
    const found = this.#singlesWithin(from, to)
    const singles = found.length
    for (let i = this.#firstEndingAt(from); i < this.#ranges.length; i++) {
      const range = this.#ranges[i]
      if (range === undefined || range.from > to) break
      const isWhole = range.from >= from && range.to <= to
      found.push(isWhole ? range : { ...range, from: Math.max(from, range.from), to: Math.min(to, range.to) })
    }
    return singles === 0 || singles === found.length ? found : found.sort((a, b) => a.from - b.from)
  }

  /** Like {@link within}, but first splits the stored ranges that extend beyond `from` or `to`. */
  cut(from: number, to: number): ValueRange<T>[] {
    if (this.#ranges.length > 0 && from <= to) {
      this.#cutBefore(from)
      this.#cutBefore(to + 1)
    }
    return this.within(from, to)
  }

  /**
   * Calls `call` for each entry that {@link cut} would return. Avoids allocating for single numbers, because this runs
   * for every vote and every passed decree.
   * @param call may modify the value and delete the numbers that it is given, but no others
   */
  forEachCut(from: number, to: number, call: (value: T, from: number, to: number) => void): void {
    if (this.#ranges.length > 0 || to - from > this.#singles.size) {
      for (const part of this.cut(from, to)) call(part.value, part.from, part.to)
      return
    }
    const last = Math.min(to, this.#highestSingle)
    for (let number = from; number <= last; number++) {
      const value = this.#singles.get(number)
      if (value !== undefined) call(value, number, number)
    }
  }

  /** Iterates over the individual numbers in order. Changes to the map do not affect an iteration in progress. */
  *[Symbol.iterator](): Iterator<[number, T]> {
    for (const { from, to, value } of this.within())
      for (let number = from; number <= to; number++) yield [number, value]
  }

  #cutBefore(number: number): void {
    const range = this.#rangeAt(number)
    if (range === undefined || range.from === number) return
    this.#ranges.splice(this.#ranges.indexOf(range), 1)
    this.set(range.from, range.value, number - 1)
    this.set(number, { ...range.value }, range.to)
  }

  #deleteFromRanges(from: number, to: number): void {
    const index = this.#firstEndingAt(from)
    let end = index
    while ((this.#ranges[end]?.from ?? Number.POSITIVE_INFINITY) <= to) end += 1
    if (end === index) return
    for (const range of this.#ranges.splice(index, end - index)) {
      if (range.from < from) this.set(range.from, range.value, from - 1)
      if (range.to > to) this.set(to + 1, { ...range.value }, range.to)
    }
  }

  #deleteSingles(from: number, to: number): void {
    if (from === to) this.#singles.delete(from)
    else for (const single of this.#singlesWithin(from, to)) this.#singles.delete(single.from)
    if (this.#singles.size === 0) this.#highestSingle = NONE
  }

  #singlesWithin(from: number, to: number): ValueRange<T>[] {
    const found: ValueRange<T>[] = []
    const add = (number: number, value: T | undefined) => {
      if (value !== undefined) found.push({ from: number, to: number, value })
    }
    const last = Math.min(to, this.#highestSingle)
    // The keys may be sparse, like the votes of a priest that is far behind. If so, scan the entries instead of the
    // range.
    if (last - from > this.#singles.size) {
      for (const [number, value] of this.#singles) if (number >= from && number <= last) add(number, value)
    } else for (let number = from; number <= last; number++) add(number, this.#singles.get(number))
    return found
  }

  #rangeAt(number: number): ValueRange<T> | undefined {
    const range = this.#ranges[this.#firstEndingAt(number)]
    return range !== undefined && range.from <= number ? range : undefined
  }

  /** Returns the index in `#ranges` of the first range that ends at or above `number`. */
  #firstEndingAt(number: number): number {
    let low = 0
    let high = this.#ranges.length
    while (low < high) {
      const middle = (low + high) >>> 1
      const range = this.#ranges[middle]
      if (range !== undefined && range.to < number) low = middle + 1
      else high = middle
    }
    return low
  }
}
