/** Something has happened that the protocol rules out. The priest must stop rather than answer wrongly. */
export class BrokenInvariantError extends Error {
  override readonly name = 'BrokenInvariantError'
}

/**
 * Asserts a safety rule, also in production. Throwing aborts the core's step before it returns its effects, so nothing
 * that follows from the mistake is written or sent.
 * @param rule what must hold, as a sentence
 */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new BrokenInvariantError(`this rule of the protocol was about to be broken: ${rule}`)
}

/**
 * Whether each core checks its whole state after every step. Tests, the simulator and the search turn that on. A priest
 * in production does not, because a broken invariant stops it, and these checks also find states that harm no client.
 */
export const stepChecks = { areOn: false }
