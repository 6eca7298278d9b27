import type { ParliamentError } from '@paxon/wire'
import { abortedError } from '../errors.ts'
import type { Watched } from '../options.ts'

/** An inclusive range of decree numbers. */
export interface Span {
  readonly from: number
  readonly to: number
}

/** The option key by which `putAll` and `deletePrefix` accept an {@link OwnWrites}. Only the CLI sets it. */
export const OWN_WRITES = Symbol('own writes')

export interface NotingOptions {
  readonly [OWN_WRITES]?: OwnWrites | undefined
}

/** Records the writes of a bulk operation, so that exactly those can be undone, even if it fails halfway. */
export class OwnWrites {
  /** The decrees that changed a key, in any order. */
  readonly decrees: number[] = []
  /** The keys and prefixes affected by writes whose outcome is unknown. */
  readonly unknown: Watched[] = []
  readonly #interrupt: AbortSignal | undefined

  /** @param interrupt prevents further writes. Unlike a call's `signal`, it lets writes in flight finish. */
  constructor(interrupt?: AbortSignal) {
    this.#interrupt = interrupt
  }

  /** The error to fail further writes with, or null if not interrupted. */
  get interruption(): ParliamentError | null {
    return this.#interrupt?.aborted ? abortedError(this.#interrupt, 'none') : null
  }

  get spans(): Span[] {
    return joined(this.decrees.map((decree) => ({ from: decree, to: decree })))
  }
}

/** Sorts spans, and merges those that overlap or touch. */
export function joined(spans: readonly Span[]): Span[] {
  const all: { from: number; to: number }[] = []
  for (const { from, to } of spans.toSorted((a, b) => a.from - b.from)) {
    const last = all.at(-1)
    if (last !== undefined && from <= last.to + 1) last.to = Math.max(last.to, to)
    else all.push({ from, to })
  }
  return all
}
