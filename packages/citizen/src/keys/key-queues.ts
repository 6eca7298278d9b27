import { drawable } from '@paxon/law'
import type { Era } from '../premises.ts'
import { Chain, type KeyState, type SentWrite } from './chains.ts'

/**
 * After this many calls, or after a chain, the next call in a queue reads its key instead of starting from the previous
 * call's result. The read leaves a short gap for writers that have no turn, such as a loop around `cas`.
 */
let CALLS_PER_READ = 5

/** An update's place in a chain, in which each update builds on the unanswered write of its predecessor. */
export interface Following {
  readonly predecessor: SentWrite
  hasRoomFor(value: string): boolean
  /** Lets the next update follow. @param write null if this one writes nothing */
  handOn(write: SentWrite | null): void
}

interface Place {
  readonly queue: Queue
  /** Resolves when the place is first in its queue, or has left it. */
  readonly front: { readonly promise: Promise<void>; resolve(): void }
  /** Set while the call waits to join a chain. Called when it is admitted. */
  join: ((following: Following) => void) | null
}

interface Queue {
  /** In the order of the calls. */
  readonly places: Set<Place>
  /** The newest committed state that any call in this queue has seen. */
  latest: KeyState | undefined
  /** How many more calls may start from `latest` before one must read. */
  unread: number
  /** The current chain, whose members are at the front of `places`. Null once they have all left. */
  chain: Chain<Place> | null
}

/**
 * Runs a citizen's `update`, `expire` and `atomically` calls one after another, with one FIFO queue per key. If they
 * ran concurrently, they would all read the same version. Only one could succeed, and each of the others would waste a
 * decree.
 */
export class KeyQueues {
  /** The non-empty queues, by key. Each parliament has its own, since a queue hands values on to its later calls. */
  readonly #queues = new WeakMap<Era, Map<string, Queue>>()

  /** Enters the queues of all `keys` in one step, so calls have the same order in each and cannot deadlock. */
  enter(keys: Iterable<string>, parliament: Era): Ticket {
    const queues = this.#queues.get(parliament) ?? new Map<string, Queue>()
    this.#queues.set(parliament, queues)
    return new Ticket(queues, keys)
  }
}

/** A call's places in the queues of its keys. The call may write when it is first in all of them. */
export class Ticket {
  readonly #queues: Map<string, Queue>
  readonly #places = new Map<string, Place>()
  /** Whether another call was ahead of this one when it entered. */
  readonly hasWaited: boolean

  constructor(queues: Map<string, Queue>, keys: Iterable<string>) {
    this.#queues = queues
    for (const key of new Set(keys)) {
      const queue: Queue = queues.get(key) ?? {
        places: new Set(),
        latest: undefined,
        unread: CALLS_PER_READ,
        chain: null,
      }
      const place = { queue, front: Promise.withResolvers<void>(), join: null }
      queues.set(key, queue)
      this.#places.set(key, place)
      if (queue.places.add(place).size === 1) place.front.resolve()
    }
    this.hasWaited = this.mustWait
  }

  has(key: string): boolean {
    return this.#places.has(key)
  }

  /** Whether another call is ahead of this one. */
  get mustWait(): boolean {
    return [...this.#places.values()].some(isBehind)
  }

  /** A key in whose queue another call is ahead of this one, or else its first key. */
  get awaitedKey(): string {
    const places = [...this.#places]
    return (places.find(([, place]) => isBehind(place)) ?? places[0])?.[0] ?? ''
  }

  /** Resolves when this call is first in all its queues, or has left them. */
  front(): Promise<unknown> {
    return Promise.all([...this.#places.values()].map(({ front }) => front.promise))
  }

  /** Whether it is this call's duty to read its keys again. */
  takeRead(): boolean {
    const isDue = this.#all.some(({ unread }) => unread <= 0)
    if (isDue) for (const queue of this.#all) queue.unread = CALLS_PER_READ
    return isDue
  }

  latest(key: string): KeyState | undefined {
    return this.#places.get(key)?.queue.latest
  }

  /** Hands a committed state on to the calls behind this one. Null makes the next call read the key. */
  saw(key: string, state: KeyState | null): void {
    const queue = this.#places.get(key)?.queue
    if (queue === undefined) return
    if (state === null) queue.unread = 0
    else if (state.decree >= (queue.latest?.decree ?? 0)) queue.latest = state
  }

  /** Lets the next updates start from the value of `write` before it is answered, if this call is first. */
  beginChain(key: string, write: SentWrite): void {
    const place = this.#places.get(key)
    if (place === undefined || firstOf(place.queue) !== place) return
    place.queue.chain = new Chain(place, write)
    extendChain(place.queue)
  }

  /** Resolves when this call may join a chain; with null if it reaches the front of the queue first. */
  follow(key: string): Promise<Following | null> {
    return new Promise((resolve) => {
      const place = this.#places.get(key)
      if (place === undefined) return resolve(null)
      void place.front.promise.then(() => resolve(null))
      place.join = resolve
      extendChain(place.queue)
    })
  }

  /** Leaves the queues. Safe to call at any time, and repeatedly. */
  leave(): void {
    for (const [key, place] of this.#places) {
      const { queue } = place
      if (!queue.places.delete(place)) continue
      place.front.resolve()
      queue.unread -= 1
      const next = firstOf(queue)
      if (next === undefined) this.#queues.delete(key)
      if (next === undefined || !queue.chain?.has(next)) queue.chain = null
      queue.chain?.handOn(place, null)
      next?.front.resolve()
      extendChain(queue)
    }
  }

  get #all(): Queue[] {
    return [...this.#places.values()].map(({ queue }) => queue)
  }
}

/**
 * Admits the next queued call to the key's chain, if that call has asked to join. It never skips a call, so an update
 * cannot overtake an earlier `atomically`, which does not join chains.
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
    queue.unread = 0
    return
  }
}

const firstOf = ({ places }: Queue): Place | undefined => places.values().next().value

const isBehind = (place: Place): boolean => place.queue.places.has(place) && firstOf(place.queue) !== place

drawable((draw) => {
  CALLS_PER_READ = draw('CALLS_PER_READ', CALLS_PER_READ)
})
