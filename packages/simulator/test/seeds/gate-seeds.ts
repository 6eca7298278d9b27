/**
 * The seeds of the gate: some as `simulate` runs them, some with `--programs`, and some drills. These ranges have
 * plans of all kinds. If a change of the plans makes gate.test.ts miss something, choose other ranges or make the case
 * more likely.
 */
export const WHOLE = { seed: 7_969, seeds: 60 } as const
export const PROGRAMS = { seed: 209, seeds: 32 } as const
export const DRILLS = { seed: 2_019, seeds: 15 } as const
/** In the first of these a client reads a corrupted value, which few seeds reach. */
export const CORRUPTED = { seed: 5_497, seeds: 2 } as const

export interface Seeds {
  readonly seed: number
  readonly seeds: number
}

export const seedsOf = ({ seed, seeds }: Seeds): number[] => Array.from({ length: seeds }, (_, i) => seed + i)
