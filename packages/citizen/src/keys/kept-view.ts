import { EMPTY_QUESTION } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { DEADLINE_MS } from '../defaults-and-limits.ts'
import type { CallOptions } from '../options.ts'

/**
 * A snapshot that a priest keeps in order to serve a list's later pages. It expires a minute after the last request.
 */
export interface View {
  readonly clock: Clock
  readonly ask: (question: () => Uint8Array, limits: CallOptions) => Promise<unknown>
  /**
   * Builds a query that keeps the snapshot alive. It asks for the first key of the list, because the priest discards
   * the snapshot once a query reaches the last.
   */
  readonly beginning: () => Uint8Array
  readonly isFirstPage: boolean
  readonly everyMs: number
  /**
   * Whether a timer keeps the snapshot alive even while nothing is read. The reader must then end its loop, or the
   * timer runs forever.
   */
  readonly isHeld?: boolean | undefined
}

/**
 * Yields a page's items, and keeps the priest's snapshot alive while they are being read. If the reader abandons the
 * list, the refreshes stop and the snapshot expires.
 */
export function* keepingView<Item>(items: readonly Item[], view: View): Generator<Item> {
  const { clock, ask, everyMs, isHeld } = view
  // During the first page, refresh with an empty question, which the priest does not count as a page request. A priest
  // with too many snapshots first drops those that have served only one page, since such lists are often abandoned. A
  // real question would defeat that rule.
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
