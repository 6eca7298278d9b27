import type { Got } from './results.js'

interface Read {
  readonly key: string
  /** Undefined until it is answered. */
  version: number | null | undefined
  next: Read | null
}

/**
 * The gets that a program makes through its citizen while functions of `atomically` run. A function that calls
 * `citizen.get` in place of `tx.get` would otherwise overwrite what others have written since. Whose get it was cannot
 * be told without `AsyncLocalStorage`, which would slow the whole program on Node 20, so each one counts for all.
 */
export class PlainReads {
  #running = 0
  /** The end of a list, of which each function keeps only the part since it began. */
  #last: Read = { key: '', version: undefined, next: null }

  note(key: string, got: Promise<Got>): Promise<Got> {
    if (this.#running === 0) return got
    const read: Read = { key, version: undefined, next: null }
    this.#last.next = read
    this.#last = read
    return got.then((answer) => {
      read.version = answer.version
      return answer
    })
  }

  /** A function begins. @returns ends it, and gives the first version that was read meanwhile of each of these keys */
  begin(): (keys: readonly string[]) => Map<string, number | null> {
    const before = this.#last
    this.#running += 1
    return (keys) => {
      this.#running -= 1
      const [left, versions] = [new Set(keys), new Map<string, number | null>()]
      for (let read = before.next; read !== null && left.size > 0; read = read.next)
        if (read.version !== undefined && left.delete(read.key)) versions.set(read.key, read.version)
      return versions
    }
  }
}
