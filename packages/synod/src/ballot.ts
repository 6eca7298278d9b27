import { type Legislator, legislatorText, parseLegislator, sameLegislator } from './names.ts'

/**
 * A ballot number (section 2.3 of the paper). Ballots are ordered by round, then by the author's name, then by its
 * incarnation. They are unique (B1), since only the author may begin a ballot, and it never begins one twice.
 */
export interface Ballot {
  /** A whole number from 1. */
  readonly round: number
  readonly by: Legislator
}

/**
 * Negative when `a` is below `b`, 0 when they are the same, positive when `a` is above. Null, for no
 * ballot, is below all.
 */
export function compareBallots(a: Ballot | null, b: Ballot | null): number {
  if (a === b) return 0
  if (a === null) return -1
  if (b === null) return 1
  if (a.round !== b.round) return a.round - b.round
  if (a.by.name !== b.by.name) return a.by.name < b.by.name ? -1 : 1
  return a.by.incarnation - b.by.incarnation
}

export const sameBallot = (a: Ballot | null, b: Ballot | null): boolean =>
  a === b || (a !== null && b !== null && a.round === b.round && sameLegislator(a.by, b.by))

export const higherBallot = <A extends Ballot | null, B extends Ballot | null>(a: A, b: B): A | B =>
  compareBallots(a, b) >= 0 ? a : b

/** Formats a ballot for display: `3:alpha.2`, or `-` for no ballot. */
export const ballotText = (b: Ballot | null): string => (b === null ? '-' : `${b.round}:${legislatorText(b.by)}`)

/** A ballot as encoded in files and network frames: `[3,"alpha.2"]`. */
export type BallotJson = readonly [round: number, by: string]

export const ballotJson = (b: Ballot): BallotJson => [b.round, legislatorText(b.by)]

/**
 * {@link ballotJson} as JSON text, and `null` for no ballot. Names need no escaping: they are
 * letters, digits and dashes.
 */
export const ballotJsonText = (b: Ballot | null): string =>
  b === null ? 'null' : `[${b.round},"${legislatorText(b.by)}"]`

/** Parses the result of {@link ballotJson}; returns null if it is invalid. */
export function parseBallot(json: readonly [number, string]): Ballot | null {
  const by = parseLegislator(json[1])
  return by === null || !Number.isSafeInteger(json[0]) || json[0] < 1 ? null : { round: json[0], by }
}
