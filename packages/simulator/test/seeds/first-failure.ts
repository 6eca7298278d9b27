import { type Ending, type Plan, type RunOptions, simulate } from '../../src/index.ts'

/** A plan without what makes a run dear: many clients, large values, thousands of olive-days and further phases. */
export const small = (plan: Plan): Plan => ({
  ...plan,
  alpha: Math.min(plan.alpha, 64),
  citizens: plan.citizens.slice(0, 2).map((citizen) => ({ ...citizen, inFlight: 1 })),
  largeValues: null,
  limiters: [],
  repeaters: [],
  rollChanges: null,
  lastingFaults: null,
  gray: null,
  patient: null,
  rival: null,
  godCalls: null,
})

/**
 * Runs seeds from 1 on until one is not clean, since a planted bug does not show in every seed. Each change of the
 * protocol makes other runs of all seeds, so there are many more than a bug needs.
 * @param passedOver an ending that the bug causes too, and that does not show the checker in question
 */
export async function firstFailure(
  options: Omit<RunOptions, 'seed'>,
  seeds = 60,
  passedOver: Ending = 'clean',
): Promise<{ ending: Ending; why: string }> {
  for (let seed = 1; seed <= seeds; seed++) {
    const { ending, why } = await simulate({ ...options, seed })
    if (ending !== 'clean' && ending !== passedOver) return { ending, why: why ?? '' }
  }
  return { ending: 'clean', why: '' }
}
