import type { HeldDecree } from '@paxon/ledger'
import { compareBallots, type Decree } from '@paxon/synod'

/** The decree that the merged ledgers have for one number. */
export interface FoundDecree {
  readonly number: number
  readonly decree: Decree
  /** Whether the decree is known to have passed. If not, it is the vote with the highest ballot. */
  readonly hasPassed: boolean
  /** Whether a later ledger holds another decree as passed. That can happen after an old copy of a ledger has voted. */
  readonly isDisputed: boolean
}

/**
 * Merges the decrees of several ledgers in number order, skipping numbers that no ledger holds.
 *
 * Of two conflicting votes, the one with the higher ballot wins. The other cannot have passed: the later president
 * first queried a majority, and would have proposed that same decree (the paper's condition B3).
 *
 * @param ledgers each sorted by number
 * @param after only higher numbers are yielded
 */
export function* mergedDecrees(
  ledgers: readonly Iterable<HeldDecree>[],
  after: number,
): Generator<FoundDecree, undefined> {
  const readers = ledgers.map((ledger) => new Reader(ledger, after))
  for (;;) {
    const number = Math.min(...readers.map((reader) => reader.next?.number ?? Number.POSITIVE_INFINITY))
    if (number === Number.POSITIVE_INFINITY) return
    const held = readers.flatMap((reader) => (reader.next?.number === number ? reader.take() : []))
    const best = held.reduce((one, other) => (isSurer(other, one) ? other : one))
    const isDisputed = held.some((one) => hasPassed(one) && Buffer.compare(one.decree, best.decree) !== 0)
    yield { number, decree: best.decree, hasPassed: hasPassed(best), isDisputed }
  }
}

/** A decree without a ballot was learnt, not voted for, which happens only after it passed. */
const hasPassed = ({ passed, ballot }: HeldDecree): boolean => passed || ballot === null

const isSurer = (one: HeldDecree, other: HeldDecree): boolean =>
  !hasPassed(other) && (hasPassed(one) || compareBallots(one.ballot, other.ballot) > 0)

class Reader {
  next: HeldDecree | null = null
  private readonly decrees: Iterator<HeldDecree>

  constructor(ledger: Iterable<HeldDecree>, after: number) {
    this.decrees = ledger[Symbol.iterator]()
    do this.take()
    while (this.next !== null && this.next.number <= after)
  }

  /** Returns the next decree, if any, and advances. */
  take(): HeldDecree[] {
    const taken = this.next
    const { done, value } = this.decrees.next()
    this.next = done === true ? null : value
    return taken === null ? [] : [taken]
  }
}
