/** The legend's terms and the conditions, in the order in which the guided tours introduce them. */
export const IDEAS = [
  ...(['Agreement', 'priest', 'ledger', 'decree', 'president', 'letter', 'ballot'] as const),
  ...(['B1', 'B2', 'B3', 'invariants'] as const),
]

export type Idea = (typeof IDEAS)[number]

export const ideasUpTo = (last: Idea): readonly Idea[] => IDEAS.slice(0, IDEAS.indexOf(last) + 1)
