import { EMPTY_QUESTION } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { DEADLINE_MS } from '../defaults-and-limits.js'
import type { CallOptions } from '../options.js'

/**
 * A snapshot that a priest keeps in order to serve a list's later pages. It expires a minute after the last request.
 */
export interface View {
  readonly clock: Clock
  readonly ask: (question: () => Uint8Array, limits: CallOptions) => Promise<unknown>
  /**
   * Builds the query that keeps the snapshot alive. It asks for the start of the list, since a query that reached the
   * end would let the priest discard the snapshot.
   */
  readonly beginning: () => Uint8Array
  readonly isFirstPage: boolean
  readonly everyMs: number
  /**
   * Whether a timer keeps the snapshot alive even while nothing is read. Only for readers that are sure to end their
   * loop, since only that stops the timer.
   */
  readonly isHeld?: boolean | undefined
}

/**
 * Yields a page's items, and keeps the priest's snapshot alive while they are being read. If the reader abandons the
 * list, the refreshes stop and the snapshot expires.
 */
export function* keepingView<Item>(items: readonly Item[], view: View): Generator<Item> {
  const { clock, ask, everyMs, isHeld } = view
  // When a priest has too many snapshots, it prefers to keep those that have served a second page. Many lists are
  // abandoned in their first page, and should not get that preference. So during the first page, refresh with an empty
  // question, which does not count as a page request.
  const question = view.isFirstPage ? () => EMPTY_QUESTION : view.beginning
  let dueAt = clock.now() + everyMs
  function refreshIfDue(): void {
    const now = clock.now()
    if (now < dueAt) return
    dueAt = Number.POSITIVE_INFINITY
    const ended = () => {
      dueAt = now + everyMs
    }
    // Not awaited: if the snapshot is gone, the request for the next page reports that.
    ask(question, { deadlineMs: DEADLINE_MS }).then(ended, ended)
  }
  let stopTimer = () => {}
  function hold(): void {
    refreshIfDue()
    stopTimer = clock.after(everyMs, hold)
  }
  if (isHeld) hold()
  try {
    for (const item of items) {
      refreshIfDue()
      yield item
    }
  } finally {
    stopTimer()
  }
}
