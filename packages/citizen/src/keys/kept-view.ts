import { EMPTY_QUESTION } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { DEADLINE_MS } from '../defaults-and-limits.js'
import type { CallOptions } from '../options.js'

/**
 * A priest's copy of the state, from which it serves a list's later pages. It expires a minute after the last request.
 */
export interface View {
  readonly clock: Clock
  readonly ask: (question: () => Uint8Array, limits: CallOptions) => Promise<unknown>
  /** Builds a query for the start of the list. Querying its end would tell the priest that the reader is done. */
  readonly beginning: () => Uint8Array
  readonly isFirstPage: boolean
  readonly everyMs: number
  /** Whether a timer also refreshes the view. Only for readers that are sure to end their loop. */
  readonly isHeld?: boolean | undefined
}

/** Yields a page's items, and keeps the view alive as they are consumed, so an abandoned list costs nothing. */
export function* keepingView<Item>(items: readonly Item[], view: View): Generator<Item> {
  const { clock, ask, everyMs, isHeld } = view
  // When a priest must evict views, it prefers to keep those that have served a later page. Many loops are abandoned in
  // their first page, and their views should not displace those of new lists. So the first page is refreshed with an
  // empty question, which does not count as a page request.
  const question = view.isFirstPage ? () => EMPTY_QUESTION : view.beginning
  let dueAt = clock.now() + everyMs
  function refreshIfDue(): void {
    const now = clock.now()
    if (now < dueAt) return
    dueAt = Number.POSITIVE_INFINITY
    const ended = () => {
      dueAt = now + everyMs
    }
    // Not awaited: if the view is lost, the request for the next page reports it.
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
