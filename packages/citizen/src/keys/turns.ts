import type { Stored } from '../calls/law-calls.js'

/** What a key had as of a decree. */
export type KeyState = Stored & { readonly decree: number }

/** Every so many turns the keys are read anew. The gap lets other citizens write during a long queue. */
const TURNS_PER_READ = 5

/** The place of a call in the queues of its keys. */
export interface Turn {
  /** Resolves when all before it have left. */
  readonly begun: Promise<unknown>
  hasBegun(): boolean
  /** Whether it should read its keys anew when it has begun. */
  readonly readsAnew: boolean
  /** Notes a state for the calls behind it. A key that it does not wait for is ignored. */
  saw(key: string, state: KeyState): void
  /** The latest state that a call in the queue of this key has seen. To begin with it saves a read. */
  latest(key: string): KeyState | undefined
  /** It may be called at any time, and more than once. */
  leave(): void
}

/** The calls that want one key, in their order. */
interface Queue {
  /** For each one, the function that begins its turn. */
  readonly places: Set<() => void>
  entered: number
  latest?: KeyState
}

/**
 * Lets a citizen's calls of `update` and `atomically` take turns. Of those that begin with the same version of a key
 * only one can succeed, and each of the others would waste a decree.
 */
export class Turns {
  /** By key, as long as a call wants it. */
  readonly #queues = new Map<string, Queue>()

  /** A call enters all its queues at once, so the order is the same in each, and no two wait for each other. */
  enter(keys: readonly string[]): Turn {
    const places = new Map([...new Set(keys)].map((key) => [key, this.#placeFor(key)]))
    const all = [...places.values()]
    return {
      begun: Promise.all(all.map(({ begun }) => begun)),
      hasBegun: () => all.every(({ queue, begin }) => firstOf(queue) === begin),
      readsAnew: all.some(({ queue }, i) => i === 0 && queue.entered % TURNS_PER_READ === 0),
      saw: (key, state) => {
        const queue = places.get(key)?.queue
        if (queue !== undefined && state.decree > (queue.latest?.decree ?? -1)) queue.latest = { ...state }
      },
      latest: (key) => places.get(key)?.queue.latest,
      leave: () => {
        for (const [key, { queue, begin }] of places) {
          if (!queue.places.delete(begin)) continue
          if (queue.places.size === 0) this.#queues.delete(key)
          else firstOf(queue)?.()
        }
      },
    }
  }

  #placeFor(key: string) {
    const queue: Queue = this.#queues.get(key) ?? { places: new Set(), entered: 0 }
    this.#queues.set(key, queue)
    let begin = () => {}
    const begun = new Promise<void>((resolve) => {
      begin = resolve
    })
    queue.entered += 1
    if (queue.places.add(begin).size === 1) begin()
    return { queue, begin, begun }
  }
}

const firstOf = ({ places }: Queue): (() => void) | undefined => places.values().next().value
