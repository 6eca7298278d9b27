import type { Ballot } from './ballot.ts'

/**
 * A log entry: opaque bytes that the president encodes once and every ledger stores unchanged. The empty decree is the
 * olive-day decree (section 3.1), a no-op that fills a gap.
 */
export type Decree = Uint8Array

export const OLIVE_DAY: Decree = new Uint8Array(0)

export const isOliveDay = (decree: Decree): boolean => decree.length === 0

export function sameDecree(a: Decree, b: Decree): boolean {
  if (a === b) return true
  if (a.length !== b.length) return false
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}

/** Decrees with consecutive numbers: `decrees[i]` has the number `from + i`. Numbers start from 1. */
export interface Run {
  readonly from: number
  readonly decrees: readonly Decree[]
}

/**
 * Calls `call` for each of these decrees in order, but only once for consecutive olive-days (no-ops). Thousands of
 * no-ops follow a roll change, and they should cost no more than one decree.
 */
export function forEachDecree({ from, decrees }: Run, call: (decree: Decree, from: number, to: number) => void): void {
  for (let i = 0; i < decrees.length;) {
    const decree = decrees[i] ?? OLIVE_DAY
    let end = i + 1
    if (decree.length === 0) while (end < decrees.length && decrees[end]?.length === 0) end += 1
    call(decree, from + i, from + end - 1)
    i = end
  }
}

/** Appends `count` copies of `decree` to `decrees`. */
export function addDecree(decrees: Decree[], decree: Decree, count = 1): void {
  if (count === 1) {
    decrees.push(decree)
    return
  }
  const end = decrees.length
  decrees.length += count
  decrees.fill(decree, end)
}

/** Returns the part of a run numbered `first` to `last`, inclusive. */
export function partOf({ from, decrees }: Run, first: number, last: number): Run {
  const isWhole = first === from && last === from + decrees.length - 1
  return { from: first, decrees: isWhole ? decrees : decrees.slice(first - from, last - from + 1) }
}

/** Returns the last number of a run, or `from - 1` if it is empty. */
export const lastOf = ({ from, decrees }: Run): number => from + decrees.length - 1

/** Votes in one ballot for consecutive numbers. */
export interface VoteRun extends Run {
  readonly ballot: Ballot
}

export interface Vote {
  readonly ballot: Ballot
  readonly decree: Decree
}
