import type { Era } from '../premises.ts'
import { Chain, type KeyState, type SentWrite } from './chains.ts'

export type { KeyState }

/**
 * Every fifth queued update reads its key instead of reusing the previous update's result. The read leaves a short gap
 * in which other citizens can write the key.
 */
const TURNS_PER_READ = 5

/** A call's place in the queues of its keys. The call's turn begins when it is first in all of them. */
export interface QueueTicket {
  /** Resolves when this call is first in all its queues, or has left them. */
  readonly begun: Promise<unknown>
  hasBegun(): boolean
  /** Returns a key in whose queue another call is ahead of this one, or else its first key. */
  blockedAt(): string
  /** Whether the call should read its keys again when its turn begins. */
  readonly readsAnew: boolean
  /**
   * Records a committed value of `key`, for the calls behind this one. Ignores keys that this call has not queued for.
   */
  saw(key: string, state: KeyState): void
  /** Returns the latest state seen by any call in `key`'s queue. Starting from it saves a read. */
  latest(key: string): KeyState | undefined
  /**
   * Lets the next queued updates start from the value of `write` before it is answered (pipelining). Does nothing
   * unless this call is first in the queue.
   */
  beginChain(key: string, write: SentWrite): void
  /**
   * Resolves when this call may build on the unanswered write of the update ahead. Resolves with null if it reaches the
   * front of the queue first.
   */
  follow(key: string): Promise<Following | null>
  /** Leaves the queues. Safe to call at any time, and repeatedly. */
  leave(): void
}

/** An update's place in a pipeline, in which each update builds on the unanswered write of its predecessor. */
export interface Following {
  readonly predecessor: SentWrite
  hasRoomFor(value: string): boolean
  /** Lets the next update follow. @param write null if this one writes nothing */
  handOn(write: SentWrite | null): void
}

interface QueueEntry {
  readonly queue: Queue
  readonly begun: Promise<void>
  readonly begin: () => void
  readsAnew: boolean
  /** Set while the call waits to join a pipeline of updates. Called when it is admitted. */
  join: ((following: Following) => void) | null
}

interface Queue {
  /** In the order of the calls. */
  readonly places: Set<QueueEntry>
  entered: number
  latest?: KeyState
  /** The current pipeline of updates, whose members are at the front of `places`. Null once they have all left. */
  chain: Chain<QueueEntry> | null
}

/**
 * Makes a citizen's `update`, `expire` and `atomically` calls take turns, with one FIFO queue per key. If they ran
 * concurrently, they would all read the same version. Only one could succeed, and each of the others would waste a
 * decree.
 */
export class KeyQueues {
  /** The non-empty queues, by key. Each parliament has its own, since a queue hands values on to its later calls. */
  readonly #queues = new WeakMap<Era, Map<string, Queue>>()

  /** Enters the queues of all `keys` in one step, so calls have the same order in each and cannot deadlock. */
  enter(keys: readonly string[], parliament: Era): QueueTicket {
    const queues = this.#queues.get(parliament) ?? new Map<string, Queue>()
    this.#queues.set(parliament, queues)
    const places = new Map([...new Set(keys)].map((key, i) => [key, this.#placeFor(queues, key, i === 0)]))
    const all = [...places.values()]
    return {
      begun: Promise.all(all.map(({ begun }) => begun)),
      hasBegun: () => all.every(isFirst),
      blockedAt: () => [...places].find(([, place]) => !isFirst(place))?.[0] ?? keys[0] ?? '',
      get readsAnew() {
        return all.some(({ readsAnew }) => readsAnew)
      },
      saw: (key, state) => {
        const queue = places.get(key)?.queue
        if (queue !== undefined && state.decree > (queue.latest?.decree ?? -1)) queue.latest = { ...state }
      },
      latest: (key) => places.get(key)?.queue.latest,
      beginChain: (key, write) => {
        const place = places.get(key)
        if (place === undefined || !isFirst(place)) return
        place.queue.chain = new Chain(place, write)
        extendChain(place.queue)
      },
      follow: (key) =>
        new Promise((resolve) => {
          const place = places.get(key)
          if (place === undefined) return resolve(null)
          void place.begun.then(() => resolve(null))
          place.join = resolve
          extendChain(place.queue)
        }),
      leave: () => {
        for (const [key, place] of places) this.#leave(queues, key, place)
      },
    }
  }

  #placeFor(queues: Map<string, Queue>, key: string, countsTurns: boolean): QueueEntry {
    const queue: Queue = queues.get(key) ?? { places: new Set(), entered: 0, chain: null }
    queues.set(key, queue)
    const { promise: begun, resolve: begin } = Promise.withResolvers<void>()
    queue.entered += 1
    const place = { queue, begin, begun, readsAnew: countsTurns && queue.entered % TURNS_PER_READ === 0, join: null }
    if (queue.places.add(place).size === 1) begin()
    return place
  }

  #leave(queues: Map<string, Queue>, key: string, place: QueueEntry): void {
    const { queue } = place
    if (!queue.places.delete(place)) return
    place.begin()
    const next = firstOf(queue)
    if (next === undefined) return void queues.delete(key)
    if (queue.chain?.has(next) === false) {
      next.readsAnew ||= queue.chain.hasFollowers
      queue.chain = null
    }
    queue.chain?.handOn(place, null)
    next.begin()
    extendChain(queue)
  }
}

/**
 * Admits the next queued call to the key's pipeline of updates, if that call has asked to join. It never skips a call,
 * so an update cannot overtake an earlier `atomically`, which does not join pipelines.
 */
function extendChain(queue: Queue): void {
  const { chain, places } = queue
  if (!chain?.isOpen) return
  for (const place of places) {
    if (chain.has(place)) continue
    place.join?.({
      predecessor: chain.admit(place),
      hasRoomFor: (value) => chain.hasRoomFor(value),
      handOn: (write) => {
        chain.handOn(place, write)
        extendChain(queue)
      },
    })
    place.join = null
    return
  }
}

const firstOf = ({ places }: Queue): QueueEntry | undefined => places.values().next().value

const isFirst = (place: QueueEntry): boolean => firstOf(place.queue) === place
