import { FIRST_LEVEL } from '@paxon/law'
import type { ParliamentError } from '@paxon/wire'
import type { Eras } from '../premises.ts'

/**
 * A restored parliament numbers its decrees from the Unix time in seconds times 2²¹, which has been above this since
 * 1987. A founded one begins at 1, and never gets this far. Nothing tells which founding a backup stems from, so we
 * assume that a restored parliament continues the former one. The manual states that limit.
 */
export const RESTORED_FROM = 2 ** 50

/**
 * Tracks the parliament's id and the highest decree number in any answer, so that reads never go back in time (section
 * 3.3.4 of the paper).
 */
export class LastSeen {
  #parliament: string | null
  #decree = 0
  #storeLevel: number | null = null
  #eras: Eras = { parliament: { isOver: false }, lineage: { isOver: false } }
  /** Whether the citizen has switched parliaments, and no majority has answered since. */
  #isLineageUnknown = false
  readonly #listeners = new Set<(why: ParliamentError) => void>()

  /** @param parliament the id of the only parliament to accept; null to adopt the first one that answers */
  constructor(parliament: string | null) {
    this.#parliament = parliament
  }

  /** The parliament id that the user gave, or else that of the first answer; null until then. */
  get parliament(): string | null {
    return this.#parliament
  }

  /** The largest decree number in any answer; 0 before the first. */
  get decree(): number {
    return this.#decree
  }

  /** The highest feature level that a priest has reported for the store; null before the first report. */
  get storeLevel(): number | null {
    return this.#storeLevel
  }

  /** Records a priest's welcome. Any law but the built-in one, even a subclass of it, is at best a store of level 1. */
  welcomed({ attached, level }: { readonly attached?: true | undefined; readonly level?: number | undefined }): void {
    // A priest with an empty disk announces no level until it has met the others.
    const reported = attached ? level : FIRST_LEVEL
    if (reported !== undefined) this.#storeLevel = Math.max(this.#storeLevel ?? FIRST_LEVEL, reported)
  }

  get eras(): Eras {
    return this.#eras
  }

  /**
   * Whether a priest of `parliament` may be used. Until the citizen knows its parliament, every priest is accepted,
   * even one that reports no parliament (null).
   */
  admits(parliament: string | null): boolean {
    return this.#parliament === null || parliament === this.#parliament
  }

  /** Records an answer. @param parliament must satisfy `admits` */
  update(parliament: string, decree: number): void {
    this.#parliament ??= parliament
    if (decree > this.#decree) this.#decree = decree
  }

  /**
   * Records an answer from a majority. After a switch, its number tells a restored parliament from a founded one. No
   * petition is sent before then, since it needs the answer that opens its session.
   */
  confirmed(decree: number): void {
    if (!this.#isLineageUnknown) return
    this.#isLineageUnknown = false
    if (decree < RESTORED_FROM) this.#end('lineage')
  }

  #end(era: keyof Eras): void {
    this.#eras[era].isOver = true
    this.#eras = { ...this.#eras, [era]: { isOver: false } }
  }

  /** Resets after the parliament was replaced, so that the next one to answer is adopted. */
  forget(why: ParliamentError): void {
    this.#parliament = null
    this.#decree = 0
    this.#storeLevel = null
    this.#isLineageUnknown = true
    this.#end('parliament')
    for (const listener of this.#listeners) listener(why)
  }

  /**
   * Registers a listener for `forget`. A citizen may have several connections. When one finds a new parliament, the
   * calls and watches on all of them must discard their old state.
   */
  onForgotten(listener: (why: ParliamentError) => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }
}
