/**
 * Asserts an invariant of the built-in law, also in production. All priests apply the same decrees, so a violation
 * stops them all. Assert only what no decree or snapshot of any release can violate, and only in constant time.
 * @param rule what must hold, as a sentence
 */
export function invariant(holds: boolean, rule: string): asserts holds {
  if (!holds) throw new Error(`this rule of the key-value law is broken: ${rule}`)
}
