/** What a client waits for on one connection. Times are ms of the clock. */
export interface Waiting {
  /** Calls that wait for an answer. */
  callCount: number
  /** When the last frame arrived. The answers to a probe do not count: they only show that the process runs. */
  heardAt: number
  /** When the first frame was sent that nothing has arrived after; null for none. */
  sentAt: number | null
  /** The earliest due time of the calls since `heardAt`, also of ended ones, since the priest answers those as well. */
  replyDueAt: number
  /** Until then a large frame may be on its way to the priest. */
  sendingUntil: number
  /** Until then a large answer to one of the waiting calls may be arriving. */
  extendedByCallsUntil: number
  /** Until then a large frame may be arriving, even if no call waits for it any more. */
  extendedUntil: number
}

export const NOTHING_ASKED: Readonly<Waiting> = {
  callCount: 0,
  heardAt: Number.NEGATIVE_INFINITY,
  sentAt: null,
  replyDueAt: Number.POSITIVE_INFINITY,
  sendingUntil: Number.NEGATIVE_INFINITY,
  extendedByCallsUntil: Number.NEGATIVE_INFINITY,
  extendedUntil: Number.NEGATIVE_INFINITY,
}

export interface Overdue {
  /** From then on its silence counts towards a probe; null while it owes nothing. */
  readonly silentSince: number | null
  /** Until then no call is overdue; minus infinity if no large answer is expected. */
  readonly timeoutsExtendedUntil: number
  /** The connection is dropped unless a frame arrives by then; infinity if no call was sent since the last one. */
  readonly replyDueAt: number
}

/**
 * When is a priest overdue? Nothing is heard of a large answer before it is complete, so that postpones everything. A
 * large request postpones only the probe, which would wait behind it.
 * @param isSilent it has not answered a probe, and so owes an answer even if all calls have left
 */
export function whenOverdue(waiting: Readonly<Waiting>, isSilent: boolean): Overdue {
  const { callCount, heardAt, sentAt, replyDueAt, sendingUntil, extendedByCallsUntil, extendedUntil } = waiting
  const timeoutsExtendedUntil = Math.max(extendedByCallsUntil, extendedUntil)
  const owesAnswer = sentAt !== null || callCount > 0 || isSilent
  return {
    silentSince: owesAnswer ? Math.max(sentAt ?? heardAt, sendingUntil, timeoutsExtendedUntil) : null,
    timeoutsExtendedUntil,
    replyDueAt: Math.max(replyDueAt, timeoutsExtendedUntil),
  }
}
