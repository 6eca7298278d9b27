import { EVENT_ROOM_BYTES } from '@paxon/wire'
import { WATCH_ROOM_BYTES, WATCH_ROOM_BYTES_MAX } from '../defaults-and-limits.js'

/**
 * What has arrived for a watch and waits for the program. The priest has credit for as many bytes as still fit, and
 * gets more as the program reads. So a slow reader costs a bounded amount of memory, and never stops the connection.
 */
export class Inbox<Item> {
  readonly #grant: ((bytes: number) => void) | null
  readonly #mayGrow: () => boolean
  /** A reader keeps up if it has needed more credit, and has read everything since. */
  #growsWhenEmpty = false
  #room = WATCH_ROOM_BYTES
  #slots: { readonly item: Item; readonly bytes: number }[] = []
  #bytes = 0
  /** How many more bytes the priest was allowed to send than have arrived. A large event can make it negative. */
  #credit = 0

  /** @param grant tells the priest of more credit; null for a watch that names none */
  constructor(grant: ((bytes: number) => void) | null, mayGrow = () => false) {
    this.#mayGrow = mayGrow
    this.#grant = grant
  }

  /** How many bytes of events wait. */
  get bytes(): number {
    return this.#bytes
  }

  get first(): Item | undefined {
    return this.#slots[0]?.item
  }

  has(isSought: (item: Item) => boolean): boolean {
    return this.#slots.some(({ item }) => isSought(item))
  }

  /** A new request takes the place of the last one, whose credit is void. @returns the credit that it names */
  renewCredit(): number {
    this.#credit = Math.max(0, this.#room - this.#bytes)
    return this.#credit
  }

  /** @param body of the event that it was made of, for which the priest has used credit */
  add(item: Item, body?: Uint8Array): void {
    const bytes = body === undefined ? 0 : EVENT_ROOM_BYTES + body.length
    this.#slots.push({ item, bytes })
    this.#bytes += bytes
    this.#credit -= bytes
  }

  /** Takes the place of the last item if that is outdated by this one. Neither has used credit. */
  addInstead(item: Item, isOutdated: (last: Item) => boolean): void {
    const last = this.#slots.at(-1)
    if (last !== undefined && isOutdated(last.item)) this.#slots.pop()
    this.add(item)
  }

  addFirst(item: Item): void {
    this.#slots.unshift({ item, bytes: 0 })
  }

  /** Gives the first item. Credit is granted once half of the room is free, so that it takes few messages. */
  take(): Item | undefined {
    const slot = this.#slots.shift()
    if (slot === undefined) return undefined
    this.#bytes -= slot.bytes
    if (this.#growsWhenEmpty && this.#bytes === 0) {
      if (this.#mayGrow()) this.#room = Math.min(2 * this.#room, WATCH_ROOM_BYTES_MAX)
      this.#growsWhenEmpty = false
    }
    if (this.#grant !== null && this.#bytes + this.#credit <= this.#room / 2) {
      this.#growsWhenEmpty = true
      const free = this.#room - this.#bytes - this.#credit
      this.#credit += free
      this.#grant(free)
    }
    return slot.item
  }

  clear(): void {
    this.#slots = []
    this.#bytes = 0
  }
}
