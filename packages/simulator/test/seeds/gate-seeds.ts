/**
 * The seeds of the gate: some as `simulate` runs them, and some with `--programs`. These ranges have plans of all kinds.
 * If a change of the plans makes gate.test.ts miss something, choose other ranges or make the case more likely.
 */
export const WHOLE = { seed: 7_969, seeds: 60 } as const
export const PROGRAMS = { seed: 209, seeds: 32 } as const

export const seedsOf = ({ seed, seeds }: typeof WHOLE | typeof PROGRAMS): number[] =>
  Array.from({ length: seeds }, (_, i) => seed + i)
