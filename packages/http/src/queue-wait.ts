import type { Clock } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'

/**
 * A waiting call is rejected once its remaining time drops to this many ms, or to half its time if that is less. An
 * attempt that began later could time out with an unknown outcome.
 */
const ATTEMPT_MS = 1_000

export interface Waiter {
  readonly signal: AbortSignal
  /** When the call's time began, if it has waited before. */
  readonly startedAt?: number
  readonly deadlineAt: number
  /** Called synchronously when the wait ends, so that the queue's owner can count it before it starts the next. */
  readonly begin: () => void
  readonly tooLate: () => ParliamentError
}

/**
 * Waits in a queue of the HTTP API, and returns the remaining deadline in ms.
 * @param waiting the queue, oldest first. Its owner ends a wait by calling an entry, which then removes itself.
 */
export function waitInQueue(clock: Clock, waiting: Set<() => void>, waiter: Waiter): Promise<number> {
  const { signal, startedAt = clock.now(), deadlineAt, begin, tooLate } = waiter
  signal.throwIfAborted()
  return new Promise((resolve, reject) => {
    const end = (error?: unknown) => {
      waiting.delete(next)
      cancelTimer()
      signal.removeEventListener('abort', aborted)
      if (error !== undefined) return reject(error)
      begin()
      resolve(Math.max(1, Math.ceil(deadlineAt - clock.now())))
    }
    const [next, aborted] = [() => end(), () => end(signal.reason)]
    const lateAt = deadlineAt - Math.min(ATTEMPT_MS, (deadlineAt - startedAt) / 2)
    const cancelTimer = clock.after(Math.max(0, lateAt - clock.now()), () => end(tooLate()))
    signal.addEventListener('abort', aborted)
    waiting.add(next)
  })
}

/** @param cause the rate limit's refusal that has delayed the writes ahead */
export function waitedTooLong(cause: ParliamentError): ParliamentError {
  const message = `This write has waited too long behind others, since ${cause.message}. Nothing was decreed.`
  return new ParliamentError('OVERLOADED', message, 'none', { cause })
}
