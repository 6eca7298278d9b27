/** The checks of an audit, as named in its report. */
export const CHECKS = [
  'founding',
  'ledger',
  'agreement',
  'no gaps',
  'B1',
  'B2',
  'B3',
  'never back',
  'held by a majority',
  'exactly once',
  'invariant',
  'trace',
] as const
export type Check = (typeof CHECKS)[number]

export interface Violation {
  readonly check: Check
  /** The decree number concerned, or null. */
  readonly decree: number | null
  /** A one-sentence description. */
  readonly text: string
  /** Sentences that say which priest holds what, and at which file position. */
  readonly evidence: readonly string[]
}

/** Evidence is gathered for only this many violations, since each rereads all ledgers. */
const WITH_EVIDENCE_MAX = 10
/** More violations are only counted, except for the first of each check. */
const LISTED_MAX = 100

/** Collects violations, up to a limit. */
export class Findings {
  readonly listed: Violation[] = []
  count = 0

  add(check: Check, decree: number | null, text: string, evidence: () => readonly string[] = () => []): void {
    this.count += 1
    if (this.listed.length >= LISTED_MAX && this.listed.some((one) => one.check === check)) return
    // Gather evidence only for a decree's first violation, since it would be the same for the others.
    const isNew = decree === null || !this.listed.some((one) => one.decree === decree)
    const isTold = isNew && this.listed.length < WITH_EVIDENCE_MAX
    this.listed.push({ check, decree, text, evidence: isTold ? evidence() : [] })
  }
}

/** A file or folder that could not be read. */
export interface UnreadFile {
  /** The path relative to the island's folder. */
  readonly file: string
  /** The error of the file system. */
  readonly why: string
}

/** The lines of a messagebook that are incomplete, or have fields that this version does not know. */
export interface UnreadLines {
  readonly file: string
  readonly count: number
  /** The first such line's number, counted from 1. */
  readonly first: number
}
