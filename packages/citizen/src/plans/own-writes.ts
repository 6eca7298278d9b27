import type { ParliamentError } from '@paxon/wire'
import { abortedError } from '../errors.js'
import type { Watched } from '../watches/watch.js'

/** The first and the last of some decrees. */
export interface Span {
  readonly from: number
  readonly to: number
}

/** The option under which `putAll` and `deletePrefix` take an {@link OwnWrites}. Only the command line gives it. */
export const OWN_WRITES = Symbol('own writes')

export interface NotingOptions {
  readonly [OWN_WRITES]?: OwnWrites | undefined
}

/** What an action on many keys has written, so that exactly this can be undone, also if it fails halfway. */
export class OwnWrites {
  /** Those that have changed a key, in any order. */
  readonly decrees: number[] = []
  /** What the writes whose outcome is unknown may have changed. */
  readonly unknown: Watched[] = []
  readonly #interrupt: AbortSignal | undefined

  /** @param interrupt lets no further write begin. Unlike the signal of a call, it leaves those that are under way. */
  constructor(interrupt?: AbortSignal) {
    this.#interrupt = interrupt
  }

  /** Why no further write may begin; null if one may. */
  get interruption(): ParliamentError | null {
    return this.#interrupt?.aborted ? abortedError(this.#interrupt, 'none') : null
  }

  get spans(): Span[] {
    return joined(this.decrees.map((decree) => ({ from: decree, to: decree })))
  }
}

/** The same decrees in their order, in as few spans as possible. */
export function joined(spans: readonly Span[]): Span[] {
  const all: { from: number; to: number }[] = []
  for (const { from, to } of spans.toSorted((a, b) => a.from - b.from)) {
    const last = all.at(-1)
    if (last !== undefined && from <= last.to + 1) last.to = Math.max(last.to, to)
    else all.push({ from, to })
  }
  return all
}
