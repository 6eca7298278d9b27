import { mayHeal, ParliamentError } from '@paxon/wire'

/** One change may take too long so many times, since an outage or a frozen process may have been the cause. */
const LATE_ATTEMPTS = 3

/** A batch that the handler has got, and that was not committed. */
export interface FailedBatch {
  readonly error: unknown
  /** The handler has thrown it. */
  readonly isThrown: boolean
  readonly changes: number
  /** The lock is lost, or the call is ending. */
  readonly isTermOver: boolean
  /** How often the same change has taken too long, with this time. */
  readonly timesLate: number
  /** `retryMs` is not over yet for this change. */
  readonly mayRetry: boolean
  /** Conflicts have followed each other for a whole deadline. */
  readonly isContended: boolean
  readonly followsRestore: boolean
}

export interface Verdict {
  /** What the program is told. */
  readonly why: 'late' | 'term over' | 'too large' | 'conflict' | 'error'
  /**
   * - `again`: at once, in this term
   * - `retry`: this change alone, after a pause, in this term
   * - `search`: in pieces, to find the change that is the cause
   * - `later`: from the stored cursor, after a pause or in another term
   */
  readonly next: 'again' | 'retry' | 'search' | 'later' | 'give up'
  /** `fewer decrees` leaves each decree whole. */
  readonly size: 'same' | 'fewer decrees' | 'fewer changes'
}

/** The one decision about a failed batch. The first rule that fits counts. */
export function verdictOn({ error, changes, ...facts }: FailedBatch): Verdict {
  const { code, reason } = error instanceof ParliamentError ? error : {}
  // A call within the handler can be late or meet a conflict too, which says nothing of this batch.
  const own = facts.isThrown ? undefined : reason
  const isSingle = changes === 1
  // A handler that is late has lost its lock for that, so this comes before the end of the term.
  if (own === 'late-function')
    return {
      why: 'late',
      next: isSingle && facts.timesLate >= LATE_ATTEMPTS ? 'give up' : 'later',
      size: 'fewer changes',
    }
  // The handler may have blocked the event loop for longer than the lease lasts.
  if (facts.isTermOver) return { why: 'term over', next: 'later', size: 'fewer changes' }
  if (reason === 'too-many-steps' || code === 'TOO_LARGE')
    return { why: 'too large', next: isSingle ? 'give up' : 'again', size: 'fewer changes' }
  if (own === 'conflict')
    return { why: 'conflict', next: 'again', size: facts.isContended ? 'fewer changes' : 'fewer decrees' }
  if (error instanceof ParliamentError && mayHeal(error, facts.followsRestore))
    return { why: 'error', next: 'later', size: 'fewer changes' }
  if (!isSingle) return { why: 'error', next: 'search', size: 'same' }
  // A handler that has returned has had its effects, which each further try would have again.
  return { why: 'error', next: facts.isThrown && facts.mayRetry ? 'retry' : 'give up', size: 'same' }
}
