import type { Clock } from '@paxon/messenger'
import { settleable, whenAborted } from '../signals.js'

/** What a caller of `runOnce` tells the others of its citizen when it leaves. */
export type Parting =
  /** Only the next one looks for the note. If all did, work that always throws would have a quadratic cost. */
  | 'still to do'
  /** All read the note. */
  | 'noted'
  /** Each goes on by itself. In turn, the last would fail only after the deadlines of all others. */
  | 'unreachable'

/** The place of a call of `runOnce` among those of its citizen with the same name. */
export interface OncePlace {
  /** Whether it is this call's turn to ask for the lock. */
  isDue(): boolean
  /** Resolves when there is a reason to read the note, after this time, or when the signal aborts. */
  wait(ms: number, signal: AbortSignal | undefined): Promise<void>
  /** Only the first call of it counts. */
  leave(parting: Parting): void
}

interface Queue {
  /** In the order of the calls. */
  readonly places: Set<OncePlace>
  /** Those that wait, with the functions that wake them. */
  readonly waiting: Map<OncePlace, () => void>
}

/** Lets one call for each name ask for the lock. Each of the others would need four decrees only to read the result. */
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
        const { promise, resolve } = settleable()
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
