import type { ParliamentError } from '@paxon/wire'

/**
 * Remembers the parliament and the newest decree of all answers, so that the citizen never shows an earlier state than
 * before (section 3.3.4 of the paper).
 */
export class LastSeen {
  #parliament: string | null
  #decree = 0
  readonly #listeners = new Set<(why: ParliamentError) => void>()

  /** @param parliament the only one whose priests may be asked; null: that of the priest that answers first */
  constructor(parliament: string | null) {
    this.#parliament = parliament
  }

  /** The one that the user named, else that of the first answer; null before. */
  get parliament(): string | null {
    return this.#parliament
  }

  /** The largest decree number in any answer; 0 before the first. */
  get decree(): number {
    return this.#decree
  }

  /** Before the first answer every priest may be asked, even one that names no parliament (null). */
  admits(parliament: string | null): boolean {
    return this.#parliament === null || parliament === this.#parliament
  }

  /** @param parliament one that `admits` accepts */
  update(parliament: string, decree: number): void {
    this.#parliament ??= parliament
    if (decree > this.#decree) this.#decree = decree
  }

  /** Another parliament has taken the place of this one: goes on with the one that answers first. */
  forget(why: ParliamentError): void {
    this.#parliament = null
    this.#decree = 0
    for (const listener of this.#listeners) listener(why)
  }

  /** Calls and watches both have to give up what they know of the old parliament, whichever has found the new one. */
  onForgotten(listener: (why: ParliamentError) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }
}
