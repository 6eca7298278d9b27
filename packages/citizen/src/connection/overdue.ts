/** What a client is waiting for on one connection. Times are clock readings in ms. */
export interface Waiting {
  /** The number of calls awaiting an answer. */
  callCount: number
  /** When the last frame arrived. Probe replies do not count: they only show that the process is running. */
  heardAt: number
  /** When the first request since the last received frame was sent; null if there is none. */
  sentAt: number | null
  /**
   * The time by which the priest must send something. It is the earliest due time of the calls sent since the last
   * frame arrived. Aborted and expired calls count too, since the priest still answers them.
   */
  replyDueAt: number
  /** Until this time a large frame may be in transit to the priest. */
  sendingUntil: number
  /** Until this time a large answer to a pending call may be arriving. */
  extendedByCallsUntil: number
  /** Until this time a large frame may be arriving, even if its call has settled. */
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
  /** When the priest's silence began, for deciding when to probe it; null if no reply is expected. */
  readonly silentSince: number | null
  /** No call is overdue before this time; minus infinity if no large answer is expected. */
  readonly timeoutsExtendedUntil: number
  /**
   * The connection is dropped unless a frame arrives by this time; infinity if no call was sent since the last frame.
   */
  readonly replyDueAt: number
}

/**
 * Computes when a priest counts as overdue. Large transfers postpone that:
 * - While a large answer is expected, all timeouts are postponed, since we may see nothing until it is complete.
 * - While a large request is being sent, only the status probe is postponed, since the probe would queue behind it.
 * @param isStalled whether a probe is unanswered or the socket's buffer is full. The priest must then show that it is
 * alive even without pending calls: while the buffer is full, no call is sent that could time out.
 */
export function whenOverdue(waiting: Readonly<Waiting>, isStalled: boolean): Overdue {
  const { callCount, heardAt, sentAt, replyDueAt, sendingUntil, extendedByCallsUntil, extendedUntil } = waiting
  const timeoutsExtendedUntil = Math.max(extendedByCallsUntil, extendedUntil)
  const owesAnswer = sentAt !== null || callCount > 0 || isStalled
  return {
    silentSince: owesAnswer ? Math.max(sentAt ?? heardAt, sendingUntil, timeoutsExtendedUntil) : null,
    timeoutsExtendedUntil,
    replyDueAt: Math.max(replyDueAt, timeoutsExtendedUntil),
  }
}
