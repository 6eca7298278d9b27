import type { KeyChange } from '@paxon/law'
import { cursorOf, placeOf } from '@paxon/wire'
import { settleable } from '../signals.js'
import type { WatchEvent } from '../watches/watch-event.js'

/** A backlog reads no further while it has so many changes, or characters of their values. */
export const BACKLOG_CHANGES = 4_096
const BACKLOG_CHARS = 4 * 1024 * 1024

/**
 * How far a consumer is: behind a cursor, and so many changes into the next decree. With a count it is stored as
 * `CURSOR+COUNT`, which `watch` refuses, so that a program that knows only cursors repeats no change.
 */
export interface Progress {
  readonly cursor: string
  readonly count: number
}

export const textOfProgress = ({ cursor, count }: Progress): string => (count === 0 ? cursor : `${cursor}+${count}`)

export function progressIn(text: string): Progress | null {
  const [cursor = '', count = '0', more] = text.trim().split('+')
  return placeOf(cursor) !== null && /^\d+$/.test(count) && more === undefined ? { cursor, count: Number(count) } : null
}

export interface Batch {
  readonly changes: readonly KeyChange[]
  /** Where the consumer is after them. */
  readonly progress: Progress
  /** How many events they use up. */
  readonly events: number
}

type Size = { readonly changes: number; readonly puts: number }

export interface Room {
  /** The most in a batch of several decrees, or in a part of one. */
  readonly usual: Size
  /** A decree of up to this size is taken whole. */
  readonly whole: Size
}

/** Reads a watch ahead of its consumer, so that the changes which wait can be committed together. */
export class Backlog {
  readonly #events: WatchEvent[] = []
  /** How many changes of the first decree are handled. */
  #count: number
  readonly #size = { changes: 0, chars: 0 }
  #arrival = settleable()
  #room = settleable()
  #isOver = false
  readonly #watch: AsyncIterableIterator<WatchEvent, undefined>
  readonly #reading: Promise<void>

  constructor(watch: AsyncIterableIterator<WatchEvent, undefined>, count: number) {
    this.#watch = watch
    this.#count = count
    this.#reading = this.#read().finally(() => this.close())
    this.#reading.catch(() => {})
  }

  /** The first event that is not used up. @returns null when the watch has ended @throws what that has failed with */
  async first(): Promise<WatchEvent | null> {
    while (!this.#isOver) {
      if (this.#events[0] !== undefined) return this.#events[0]
      this.#arrival = settleable()
      await this.#arrival.promise
    }
    await this.#reading
    return null
  }

  /** The changes of as many whole decrees as have room together. @param first the first event */
  batch(first: WatchEvent & { readonly kind: 'change' }, room: Room): Batch {
    const changes = first.changes.slice(this.#count)
    const fitting = countThatFits(changes, room.usual)
    if (fitting < changes.length && (this.#count > 0 || countThatFits(changes, room.whole) < changes.length)) {
      const cursor = cursorOf(placeOf(first.cursor)?.parliament ?? null, first.decree - 1)
      return { changes: changes.slice(0, fitting), progress: { cursor, count: this.#count + fitting }, events: 0 }
    }
    let [{ cursor }, events, puts] = [first, 1, putsIn(changes)]
    for (let next = this.#events[1]; next !== undefined && next.kind !== 'state'; next = this.#events[++events]) {
      puts += putsIn(itemsOf(next))
      if (changes.length + itemsOf(next).length > room.usual.changes || puts > room.usual.puts) break
      changes.push(...itemsOf(next))
      cursor = next.cursor
    }
    return { changes, progress: { cursor, count: 0 }, events }
  }

  /** @param count how many changes of the decree after these events are handled; by default as many as before */
  drop(events: number, count = this.#count): void {
    for (const event of this.#events.splice(0, events)) this.#weigh(event, -1)
    this.#count = count
    if (!this.#isFull) this.#room.resolve()
  }

  close(): void {
    this.#isOver = true
    void this.#watch.return?.()
    this.#arrival.resolve()
    this.#room.resolve()
  }

  get #isFull(): boolean {
    return this.#size.changes >= BACKLOG_CHANGES || this.#size.chars >= BACKLOG_CHARS
  }

  async #read(): Promise<void> {
    for await (const event of this.#watch) {
      this.#events.push(event)
      this.#weigh(event, 1)
      this.#arrival.resolve()
      if (!this.#isFull || this.#isOver) continue
      this.#room = settleable()
      await this.#room.promise
    }
  }

  #weigh(event: WatchEvent, sign: 1 | -1): void {
    this.#size.changes += sign * Math.max(1, itemsOf(event).length)
    for (const { value } of itemsOf(event)) this.#size.chars += sign * (value?.length ?? 0)
  }
}

export const putsIn = (changes: readonly KeyChange[]): number =>
  changes.reduce((puts, { value }) => puts + Number(value !== null), 0)

function countThatFits(changes: readonly KeyChange[], size: Size): number {
  let puts = 0
  const beyond = changes.findIndex(({ value }, at) => at >= size.changes || (value !== null && ++puts > size.puts))
  return beyond < 0 ? changes.length : beyond
}

const itemsOf = (event: WatchEvent): readonly KeyChange[] =>
  event.kind === 'seen' ? [] : event.kind === 'state' ? event.entries : event.changes
