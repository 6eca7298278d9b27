import { EMPTY_QUESTION } from '@paxon/law'
import type { Clock } from '@paxon/messenger'
import { DEADLINE_MS } from '../defaults-and-limits.js'
import type { CallOptions } from '../options.js'

/** The state from which a priest answers the later pages of a list. It is dropped a minute after the last question. */
export interface View {
  readonly clock: Clock
  readonly ask: (question: () => Uint8Array, limits: CallOptions) => Promise<unknown>
  /** Asks for the beginning of the list. A question about its end would tell the priest that the reader is done. */
  readonly beginning: () => Uint8Array
  readonly isFirstPage: boolean
  readonly everyMs: number
  /** Whether a timer refreshes it too. Only a reader that is sure to end its loop may ask for that. */
  readonly isHeld?: boolean | undefined
}

/** Gives the items of a page, and refreshes the view as they are taken. So an abandoned list costs nothing. */
export function* keepingView<Item>(items: readonly Item[], view: View): Generator<Item> {
  const { clock, ask, everyMs, isHeld } = view
  // A priest prefers the views of which it was asked for a later page. Many loops are left in their first page, and
  // with that preference their views would displace those of new lists.
  const question = view.isFirstPage ? () => EMPTY_QUESTION : view.beginning
  let dueAt = clock.now() + everyMs
  function refreshIfDue(): void {
    const now = clock.now()
    if (now < dueAt) return
    dueAt = Number.POSITIVE_INFINITY
    const ended = () => {
      dueAt = now + everyMs
    }
    // The reader need not wait. If the view is lost, the request for the next page says so.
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
