import { mayHeal, ParliamentError } from '@paxon/wire'

/**
 * How many attempts a single change gets if its handler times out. It gets several, since the cause may be an outage or
 * a frozen process, not the change.
 */
const LATE_ATTEMPTS = 3

/** A batch that was given to the handler but not committed. */
export interface FailedBatch {
  readonly error: unknown
  /** Whether the handler threw `error`. */
  readonly isThrown: boolean
  readonly changes: number
  /** The lock is lost, or the call is ending. */
  readonly isTermOver: boolean
  /** How often the same change has timed out, including this time. */
  readonly timesLate: number
  /** Whether this change may still be retried under the option `retryMs`. */
  readonly mayRetry: boolean
  /** Whether conflicts have persisted for a whole deadline. */
  readonly isContended: boolean
  readonly followsRestore: boolean
}

export interface Verdict {
  /** The cause reported to the program. */
  readonly why: 'late' | 'term over' | 'too large' | 'conflict' | 'error'
  /**
   * How to continue:
   * - `again`: immediately, keeping the lock
   * - `retry`: with this change alone, after a pause, keeping the lock
   * - `search`: in smaller batches, to find the bad change
   * - `later`: from the stored cursor, after a pause or after regaining the lock
   */
  readonly next: 'again' | 'retry' | 'search' | 'later' | 'give up'
  /** How to shrink later batches. `fewer decrees` keeps each decree whole; `fewer changes` may split one. */
  readonly size: 'same' | 'fewer decrees' | 'fewer changes'
}

/** Decides what to do about a failed batch. The first matching rule wins. */
export function verdictOn({ error, changes, ...facts }: FailedBatch): Verdict {
  const { code, reason } = error instanceof ParliamentError ? error : {}
  // Ignore the reason of an error that the handler threw. It describes a call that the handler made, not this batch.
  const own = facts.isThrown ? undefined : reason
  const isSingle = changes === 1
  // Test this before `isTermOver`, since a handler that times out also loses its lock.
  if (own === 'late-function')
    return {
      why: 'late',
      next: isSingle && facts.timesLate >= LATE_ATTEMPTS ? 'give up' : 'later',
      size: 'fewer changes',
    }
  // Shrink the batch: the handler may have blocked the event loop until the lease expired.
  if (facts.isTermOver) return { why: 'term over', next: 'later', size: 'fewer changes' }
  if (reason === 'too-many-steps' || code === 'TOO_LARGE')
    return { why: 'too large', next: isSingle ? 'give up' : 'again', size: 'fewer changes' }
  if (own === 'conflict')
    return { why: 'conflict', next: 'again', size: facts.isContended ? 'fewer changes' : 'fewer decrees' }
  if (error instanceof ParliamentError && mayHeal(error, facts.followsRestore))
    return { why: 'error', next: 'later', size: 'fewer changes' }
  if (!isSingle) return { why: 'error', next: 'search', size: 'same' }
  // Retry only if the handler threw. If it succeeded and only the commit failed, each retry would repeat its side
  // effects.
  return { why: 'error', next: facts.isThrown && facts.mayRetry ? 'retry' : 'give up', size: 'same' }
}
