/**
 * The seeds of the gate: some as `simulate` runs them, some with `--programs`, and some drills. These ranges have
 * plans of all kinds. If a change of the plans makes gate.test.ts miss something, choose other ranges or make the case
 * more likely.
 */
export const WHOLE = { seed: 7_969, seeds: 60 } as const
export const PROGRAMS = { seed: 209, seeds: 32 } as const
export const DRILLS = { seed: 700_001, seeds: 20 } as const
/**
 * Few seeds show a client a corrupted value. These do, since a busy client stays at the priest whose law goes wrong.
 */
export const CORRUPTED = [14_652, 22_400] as const

export interface Seeds {
  readonly seed: number
  readonly seeds: number
}

export const seedsOf = ({ seed, seeds }: Seeds): number[] => Array.from({ length: seeds }, (_, i) => seed + i)
