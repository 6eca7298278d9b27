import { warn } from '@paxon/messenger'
import { quoted } from '@paxon/wire'

interface Read {
  readonly key: string
  next: Read | null
}

let hasWarned = false

/**
 * The gets that a program makes through its citizen while functions of `atomically` run. A function that calls
 * `citizen.get` in place of `tx.get` may overwrite what others have written since. Whose get it was cannot be told
 * without `AsyncLocalStorage`, which would slow the whole program on Node 20. So this is a guess, and it only warns.
 */
export class PlainReads {
  #running = 0
  /** The end of a list, of which each function keeps only the part since it began. */
  #last: Read = { key: '', next: null }

  note<T>(key: string, got: T): T {
    if (this.#running === 0 || hasWarned) return got
    const read: Read = { key, next: null }
    this.#last.next = read
    this.#last = read
    return got
  }

  /** A function begins. @returns ends it, and warns if a key was read meanwhile that it writes without a condition */
  begin(): (isUnchecked: (key: string) => boolean) => void {
    const before = this.#last
    this.#running += 1
    return (isUnchecked) => {
      this.#running -= 1
      for (let read = before.next; read !== null && !hasWarned; read = read.next) {
        if (!isUnchecked(read.key)) continue
        hasWarned = true
        warn(
          'PAXON_UNCHECKED_READ',
          `atomically writes ${quoted(read.key)}, which was read with citizen.get while its function ran. If that function has read it, use tx.get, or it may overwrite the changes of others. If the get was elsewhere in your program, nothing is wrong.`,
        )
      }
    }
  }
}
