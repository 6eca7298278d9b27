import { type Outcome, ParliamentError } from '@paxon/wire'

// With `followRestore`, a citizen can switch to another parliament. Decree numbers, versions, tokens and lease ids of
// the former one may mean something else there. So a request that rests on any of them carries a `Premise`, and is not
// sent once that is void. "A change of the parliament" in docs/internals/ARCHITECTURE.md lists who carries which.

/** A span of time in which certain numbers keep their meaning. Only `LastSeen` ends one. */
export interface Era {
  isOver: boolean
}

export interface Eras {
  /** Ends at each switch to another parliament. */
  readonly parliament: Era
  /**
   * Ends at a switch to a newly founded parliament, which gives out the same numbers again. It outlasts a restore,
   * after which a version or a lease id means the same as before, or nothing, unless the backup is from another
   * founding.
   */
  readonly lineage: Era
}

const WHY = {
  WRONG_PARLIAMENT: 'The parliament was replaced, as by a restore, after this call had read from it: repeat the call.',
  LEASE_ENDED: 'The lock or lease is lost, since the parliament that granted it was replaced.',
  STATE_GONE: 'The parliament was replaced, as by a restore, after the first page was read: begin the list again.',
} as const

/** States that a request rests on what the citizen has learnt in one era. */
export class Premise {
  /** If null, the first answer to a request with this premise sets it to the era of that answer's parliament. */
  era: Era | null
  readonly #code: keyof typeof WHY

  /** @param code the error of a request once this premise is void */
  constructor(code: keyof typeof WHY, era: Era | null = null) {
    this.#code = code
    this.era = era
  }

  get isVoid(): boolean {
    return this.era?.isOver === true
  }

  errorWith(outcome: Outcome): ParliamentError {
    return new ParliamentError(this.#code, WHY[this.#code], outcome)
  }
}

/**
 * The key under which options, locks and leases keep their premises. It is a symbol, so that programs cannot set it.
 */
export const PREMISES = Symbol('what the request rests on')

export type Premises = readonly Premise[] | undefined

type Resting = { readonly [PREMISES]?: Premises; readonly lock?: unknown; readonly lease?: unknown } | null | undefined

/** Returns the premises of some options or of a step, with those of their `lock` and `lease`. */
export function premisesOf(options: unknown): Premises {
  const given = options as Resting
  return joined(joined(given?.[PREMISES], (given?.lock as Resting)?.[PREMISES]), (given?.lease as Resting)?.[PREMISES])
}

export const joined = (some: Premises, more: Premises): Premises => (some && more ? [...some, ...more] : (some ?? more))

/** Copies options, and adds premises. */
export const restingOn = <Options extends object>(options: Options, premises: Premises): Options => ({
  ...options,
  [PREMISES]: joined((options as Resting)?.[PREMISES], premises),
})
