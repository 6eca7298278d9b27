/** Something has happened that the protocol rules out. The priest must stop rather than answer wrongly. */
export class BrokenInvariantError extends Error {
  override readonly name = 'BrokenInvariantError'
}

/**
 * Checks a rule on which safety rests, also in production. The step of the core ends before its effects are taken, so
 * nothing that follows from the mistake is written or sent.
 * @param rule what must hold, as a sentence
 */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new BrokenInvariantError(`this rule of the protocol was about to be broken: ${rule}`)
}
