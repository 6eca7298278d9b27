import { CAPACITY_MIN } from './timeouts-and-limits.ts'

const CAPACITY_MAX = 65_536
/** The table grows only if more than `1 / FILLED_MIN` of its slots are in use. */
const FILLED_MIN = 8
const FREE = -1

/**
 * A map for integer keys that are added and removed roughly in order, such as those of in-flight decrees, votes and
 * requests. Under such churn a `Map` keeps allocating new tables. Once an old table reaches the heap's old generation,
 * it delays garbage collection of the next table and all its values. This map reuses one table.
 *
 * A key's slot is the key modulo the capacity, so nearby keys never collide. On a collision the table grows. If it is
 * at its maximum size or mostly empty, the new key goes into an overflow `Map` instead. Without that, just two keys
 * 4,096 apart would grow the table to 8,192 slots.
 */
export class NumberMap<T> implements Iterable<[number, T]> {
  #numbers: number[] = new Array<number>(CAPACITY_MIN).fill(FREE)
  #values: (T | undefined)[] = new Array<T | undefined>(CAPACITY_MIN).fill(undefined)
  #mask = CAPACITY_MIN - 1
  #size = 0
  readonly #collided = new Map<number, T>()

  constructor(entries: Iterable<readonly [number, T]> = []) {
    for (const [number, value] of entries) this.set(number, value)
  }

  get size(): number {
    return this.#size + this.#collided.size
  }

  get(number: number): T | undefined {
    const place = number & this.#mask
    if (this.#numbers[place] === number) return this.#values[place]
    return this.#collided.size === 0 ? undefined : this.#collided.get(number)
  }

  has(number: number): boolean {
    return this.#numbers[number & this.#mask] === number || (this.#collided.size > 0 && this.#collided.has(number))
  }

  /** @param number a non-negative integer */
  set(number: number, value: T): void {
    const place = number & this.#mask
    const there = this.#numbers[place]
    if (there === number) this.#values[place] = value
    else if (this.#collided.size > 0 && this.#collided.has(number)) this.#collided.set(number, value)
    else if (there === FREE) this.#put(place, number, value)
    else if (this.#mask + 1 < CAPACITY_MAX && FILLED_MIN * this.#size > this.#mask) {
      this.#grow()
      this.set(number, value)
    } else this.#collided.set(number, value)
  }

  delete(number: number): boolean {
    const place = number & this.#mask
    if (this.#numbers[place] !== number) return this.#collided.size > 0 && this.#collided.delete(number)
    this.#numbers[place] = FREE
    this.#values[place] = undefined
    this.#size -= 1
    return true
  }

  clear(): void {
    this.#numbers.fill(FREE)
    this.#values.fill(undefined)
    this.#size = 0
    this.#collided.clear()
  }

  /** Returns a sorted copy of the keys. */
  keys(): number[] {
    return [...this.#numbers.filter((number) => number !== FREE), ...this.#collided.keys()].sort((a, b) => a - b)
  }

  /** Returns the values in key order, as a new array. */
  values(): T[] {
    return this.keys().map((number) => this.get(number) as T)
  }

  /** Iterates in key order. Changes to the map do not affect an iteration in progress. */
  [Symbol.iterator](): Iterator<[number, T]> {
    return this.keys()
      .map((number): [number, T] => [number, this.get(number) as T])
      [Symbol.iterator]()
  }

  #put(place: number, number: number, value: T): void {
    this.#numbers[place] = number
    this.#values[place] = value
    this.#size += 1
  }

  #grow(): void {
    const [numbers, values] = [this.#numbers, this.#values]
    const capacity = 2 * numbers.length
    this.#numbers = new Array<number>(capacity).fill(FREE)
    this.#values = new Array<T | undefined>(capacity).fill(undefined)
    this.#mask = capacity - 1
    for (const [place, number] of numbers.entries()) {
      // Numbers that did not collide in the smaller table do not collide in the larger one.
      if (number !== FREE) {
        this.#numbers[number & this.#mask] = number
        this.#values[number & this.#mask] = values[place]
      }
    }
  }
}
