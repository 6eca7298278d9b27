import type { Clock } from '@paxon/messenger'
import { whenAborted } from '../signals.ts'

/** The outcome that a finishing `runOnce` call reports to the calls queued behind it in this citizen. */
export type Parting =
  /** The work is not done, so only the next call wakes. Waking all n calls after each failure would cost n² reads. */
  | 'still to do'
  /** The work is recorded as done. All calls wake and read the record. */
  | 'noted'
  /**
   * The parliament is unreachable. All calls proceed at once, so that they time out together and not one after another.
   */
  | 'unreachable'

/** A `runOnce` call's position among this citizen's calls with the same name. */
export interface OncePlace {
  /** Whether it is this call's turn to ask for the lock. */
  isDue(): boolean
  /** Resolves when the call should check again whether the work is done, after `ms`, or when `signal` aborts. */
  wait(ms: number, signal: AbortSignal | undefined): Promise<void>
  /** Leaves the queue. Further calls have no effect. */
  leave(parting: Parting): void
}

interface Queue {
  /** In call order. */
  readonly places: Set<OncePlace>
  /** The waiting calls, each with the function that wakes it. */
  readonly waiting: Map<OncePlace, () => void>
}

/**
 * Queues a citizen's `runOnce` calls, so that only one per name requests the lock. Without the queue, each of the
 * others would spend four decrees on locking, only to find the work done.
 */
export class OnceQueues {
  readonly #queues = new Map<string, Queue>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  enter(name: string): OncePlace {
    const queue: Queue = this.#queues.get(name) ?? { places: new Set(), waiting: new Map() }
    this.#queues.set(name, queue)
    const { places, waiting } = queue
    const first = (): OncePlace | undefined => places.values().next().value
    const place: OncePlace = {
      isDue: () => !places.has(place) || first() === place,
      wait: async (ms, signal) => {
        const { promise, resolve } = Promise.withResolvers<void>()
        waiting.set(place, resolve)
        const endings = [
          ms < Number.POSITIVE_INFINITY ? this.#clock.after(ms, resolve) : undefined,
          signal && whenAborted(signal, resolve),
        ]
        await promise
        waiting.delete(place)
        for (const end of endings) end?.()
      },
      leave: (parting) => {
        const wasFirst = first() === place
        if (!places.delete(place)) return
        if (wasFirst && parting === 'unreachable') places.clear()
        const next = first()
        if (next === undefined) this.#queues.delete(name)
        if (next === undefined || parting === 'noted') {
          for (const wake of waiting.values()) wake()
          waiting.clear()
        } else if (wasFirst) waiting.get(next)?.()
      },
    }
    places.add(place)
    return place
  }
}
