import { drawable, type KeyChange } from '@paxon/law'
import { cursorOf, placeOf } from '@paxon/wire'
import type { WatchEvent } from '../watches/watch-event.ts'

/** A backlog stops reading ahead at this many changes, or characters of values. */
export let BACKLOG_CHANGES = 4_096
let BACKLOG_CHARS = 4 * 1024 * 1024

/**
 * A consumer's position: it has handled everything up to `cursor`, and `count` changes of the next decree.
 *
 * With a nonzero count it is stored as `CURSOR+COUNT`. `watch` deliberately rejects that form. Otherwise a program
 * unaware of counts would handle those changes again.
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

/** Whether a consumer at `progress` has handled all changes up to `end`, or has left their parliament. */
export function isPast(progress: Progress, end: Progress): boolean {
  const [now, then] = [placeOf(progress.cursor), placeOf(end.cursor)]
  const ahead = (now?.decree ?? -1) - (then?.decree ?? -1)
  return now?.parliament !== then?.parliament || (ahead || progress.count - end.count) >= 0
}

export interface Batch {
  readonly changes: readonly KeyChange[]
  /** The consumer's position after this batch. */
  readonly progress: Progress
  /** How many watch events the batch consumes completely. */
  readonly events: number
}

type Size = { readonly changes: number; readonly puts: number }

export interface Room {
  /** The normal size limit of a batch, whether it combines several decrees or is part of one. */
  readonly usual: Size
  /** A single decree up to this size is handled whole, even if it exceeds `usual`. */
  readonly whole: Size
}

/** Buffers a watch's events ahead of its consumer, so that waiting changes can be committed together. */
export class Backlog {
  readonly #events: WatchEvent[] = []
  /** How many changes of the first buffered decree have already been handled. */
  #count: number
  readonly #size = { changes: 0, chars: 0 }
  #arrival = Promise.withResolvers<void>()
  #room = Promise.withResolvers<void>()
  #isOver = false
  readonly #watch: AsyncIterableIterator<WatchEvent, undefined>
  readonly #reading: Promise<void>

  constructor(watch: AsyncIterableIterator<WatchEvent, undefined>, count: number) {
    this.#watch = watch
    this.#count = count
    this.#reading = this.#read().finally(() => this.close())
    this.#reading.catch(() => {})
  }

  /** Waits for the first unconsumed event. @returns null once the watch has ended @throws the watch's error */
  async first(): Promise<WatchEvent | null> {
    while (!this.#isOver) {
      if (this.#events[0] !== undefined) return this.#events[0]
      this.#arrival = Promise.withResolvers<void>()
      await this.#arrival.promise
    }
    await this.#reading
    return null
  }

  /** Returns the next batch: as many whole decrees as fit in `room`, or part of an oversized one. */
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

  /**
   * Discards the first `events` events.
   * @param count how many changes of the next decree have already been handled
   */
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
      this.#room = Promise.withResolvers<void>()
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

drawable((draw) => {
  BACKLOG_CHANGES = draw('BACKLOG_CHANGES', BACKLOG_CHANGES)
  BACKLOG_CHARS = draw('BACKLOG_CHARS', BACKLOG_CHARS)
})
