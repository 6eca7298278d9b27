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
