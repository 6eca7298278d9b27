import { ALL_WATCHES, type CitizenRequest, EVENT_ROOM_BYTES, WINDOW_BYTES } from '@paxon/wire'
import { WATCH_LAG_BYTES_MAX } from '../defaults-and-limits.ts'

/**
 * Flow control for all watches of one connection. It keeps about `aheadMs` worth of data in flight, since more would
 * delay the answers to lease renewals. The client measures the speed, because network buffers hide it from the priest.
 */
export class Window {
  readonly #aheadMs: number
  #size = WINDOW_BYTES
  #left = WINDOW_BYTES
  #since: number

  constructor(aheadMs: number, now: number) {
    this.#aheadMs = aheadMs
    this.#since = now
  }

  /** Accounts for a received event or state. @returns a request for more credit, once half of the window is used */
  took(body: Uint8Array, now: number): CitizenRequest | null {
    this.#left -= EVENT_ROOM_BYTES + body.length
    if (this.#left > this.#size / 2) return null
    const carried = Math.floor(((this.#size - this.#left) * this.#aheadMs) / (now - this.#since))
    this.#size = Math.max(WINDOW_BYTES, this.#left, Math.min(carried, 2 * this.#size, WATCH_LAG_BYTES_MAX))
    const room = this.#size - this.#left
    this.#left = this.#size
    this.#since = now
    return { type: 'more', id: ALL_WATCHES, room }
  }
}
