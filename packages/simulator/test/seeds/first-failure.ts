import { type Ending, type RunOptions, simulate } from '../../src/index.js'

/**
 * Runs seeds from 1 on until one is not clean, since a planted bug does not show in every seed.
 * @param passedOver an ending that the bug causes too, and that does not show the checker in question
 */
export async function firstFailure(
  options: Omit<RunOptions, 'seed'>,
  seeds = 12,
  passedOver: Ending = 'clean',
): Promise<{ ending: Ending; why: string }> {
  for (let seed = 1; seed <= seeds; seed++) {
    const { ending, why } = await simulate({ ...options, seed })
    if (ending !== 'clean' && ending !== passedOver) return { ending, why: why ?? '' }
  }
  return { ending: 'clean', why: '' }
}
