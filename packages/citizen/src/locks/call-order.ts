import type { Clock } from '@paxon/messenger'
import { endsCall, ParliamentError } from '@paxon/wire'

/** A call's position in a {@link CallOrder}. */
export interface CallTicket {
  /** Resolves when all earlier calls have finished. */
  readonly begun: Promise<void>
  /**
   * Marks the call as answered or failed, so that the next one can start. Safe to call twice, or before this call's
   * turn has come.
   */
  end(error?: unknown): void
}

interface Waiting {
  readonly deadlineAt: number
  readonly begin: () => void
  readonly fail: (error: ParliamentError) => void
}

/** Sends calls one at a time. Otherwise a retried call could pass after a later one. */
export class CallOrder {
  readonly #clock: Clock
  readonly #line = new Set<Waiting>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /**
   * Queues a call.
   * @param deadlineMs the call's deadline. It is checked only when the call in front fails for lack of an answer. If
   * the deadline has gone by then, this call fails without being sent.
   */
  enter(deadlineMs: number): CallTicket {
    const waiting = { deadlineAt: this.#clock.now() + deadlineMs, begin: () => {}, fail: (_: ParliamentError) => {} }
    const begun = new Promise<void>((begin, fail) => Object.assign(waiting, { begin, fail }))
    // `begun` may reject before the caller awaits it. Without this handler, that would be an unhandled rejection.
    begun.catch(() => {})
    this.#line.add(waiting)
    if (this.#line.size === 1) waiting.begin()
    return { begun, end: (error) => this.#end(waiting, error) }
  }

  #end(ended: Waiting, error: unknown): void {
    const wasFirst = this.#first === ended
    this.#line.delete(ended)
    if (!wasFirst) return
    if (error instanceof ParliamentError && !endsCall(error.code) && error.code !== 'ABORTED') this.#failOverdue(error)
    this.#first?.begin()
  }

  /**
   * Fails the queued calls that are past their deadline. Otherwise, during an outage, each call would wait for all
   * earlier calls to time out in turn.
   */
  #failOverdue(why: ParliamentError): void {
    const now = this.#clock.now()
    for (const waiting of this.#line) {
      if (waiting.deadlineAt > now) continue
      this.#line.delete(waiting)
      waiting.fail(notSentError(why))
    }
  }

  get #first(): Waiting | undefined {
    return this.#line.values().next().value
  }
}

const notSentError = (cause: ParliamentError): ParliamentError =>
  new ParliamentError(
    cause.outcome === 'none' ? cause.code : 'UNREACHABLE',
    `It was not sent, since an earlier request of this citizen got no answer: ${cause.message}`,
    'none',
    { cause },
  )
