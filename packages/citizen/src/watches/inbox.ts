import { EVENT_ROOM_BYTES } from '@paxon/wire'
import { WATCH_ROOM_BYTES, WATCH_ROOM_BYTES_MAX } from '../defaults-and-limits.ts'

/**
 * Buffers a watch's events until the program reads them. The priest may send only as many bytes as still fit (its
 * credit), and gets more credit as the program reads. So a slow reader uses bounded memory, and never blocks the
 * connection.
 */
export class Inbox<Item> {
  readonly #grant: ((bytes: number) => void) | null
  readonly #mayGrow: () => boolean
  /**
   * Set when the priest is allowed to send more. If the program then empties the buffer, it is keeping up with the
   * priest, so the buffer may grow.
   */
  #growsWhenEmpty = false
  #room = WATCH_ROOM_BYTES
  #slots: { readonly item: Item; readonly bytes: number }[] = []
  #bytes = 0
  /** How many more bytes the priest may send. A large event can make this negative. */
  #credit = 0

  /** @param grant sends more credit to the priest; null for a watch without flow control */
  constructor(grant: ((bytes: number) => void) | null, mayGrow = () => false) {
    this.#mayGrow = mayGrow
    this.#grant = grant
  }

  /** The total size of the buffered events. */
  get bytes(): number {
    return this.#bytes
  }

  get first(): Item | undefined {
    return this.#slots[0]?.item
  }

  has(isSought: (item: Item) => boolean): boolean {
    return this.#slots.some(({ item }) => isSought(item))
  }

  /**
   * Resets the priest's flow control credit for a new watch request. Unused credit of the previous request lapses.
   * @returns the bytes to allow in the new request
   */
  renewCredit(): number {
    this.#credit = Math.max(0, this.#room - this.#bytes)
    return this.#credit
  }

  /** @param body the raw event behind `item`, whose size is charged against the credit */
  add(item: Item, body?: Uint8Array): void {
    const bytes = body === undefined ? 0 : EVENT_ROOM_BYTES + body.length
    this.#slots.push({ item, bytes })
    this.#bytes += bytes
    this.#credit -= bytes
  }

  /**
   * Adds an item that takes no buffer space, such as a progress event. It replaces the last item if `isOutdated` is
   * true of that one.
   */
  addInstead(item: Item, isOutdated: (last: Item) => boolean): void {
    const last = this.#slots.at(-1)
    if (last !== undefined && isOutdated(last.item)) this.#slots.pop()
    this.add(item)
  }

  addFirst(item: Item): void {
    this.#slots.unshift({ item, bytes: 0 })
  }

  /**
   * Removes and returns the first item. Once half of the buffer is free, it lets the priest send more. Waiting until
   * then saves messages.
   */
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
