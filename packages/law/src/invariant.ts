/**
 * Checks a rule of the built-in law, also in production. All priests carry out the same decrees, so a broken rule stops
 * them all. Check only what no decree and no snapshot of any release can cause, and only in constant time.
 * @param rule what must hold, as a sentence
 */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new Error(`this rule of the key-value law is broken: ${rule}`)
}
