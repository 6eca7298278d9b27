import type { Clock } from '@paxon/messenger'
import { Backlog } from './backlog.js'
import { Chain, type KeyState, type SentWrite } from './chains.js'

export type { KeyState }

/** Every so many turns the keys are read anew. The gap lets other citizens write during a long queue. */
const TURNS_PER_READ = 5

/** The place of a call in the queues of its keys. */
export interface Turn {
  /** Resolves when all before it have left, or when it has left itself. */
  readonly begun: Promise<unknown>
  hasBegun(): boolean
  /** Whether it should read its keys anew when it has begun. */
  readonly readsAnew: boolean
  /** Notes a committed state for the calls behind it. A key that it does not wait for is ignored. */
  saw(key: string, state: KeyState): void
  /** The latest state that a call in the queue of this key has seen. To begin with it saves a read. */
  latest(key: string): KeyState | undefined
  /** Lets the updates behind it build on this write, if its turn has begun. */
  beginChain(key: string, write: SentWrite): void
  /** Resolves with a place in a chain, or with null if its turn begins first. */
  follow(key: string): Promise<Following | null>
  /** It may be called at any time, and more than once. */
  leave(): void
}

/** The place of an update in a chain. */
export interface Following {
  readonly predecessor: SentWrite
  hasRoomFor(value: string): boolean
  /** Lets the next update follow. @param write null if this one writes nothing */
  handOn(write: SentWrite | null): void
}

interface Place {
  readonly queue: Queue
  readonly begun: Promise<void>
  readonly begin: () => void
  readsAnew: boolean
  /** Set while the call would join a chain. */
  join: ((following: Following) => void) | null
}

/** The calls that want one key. */
interface Queue {
  /** In the order of the calls. */
  readonly places: Set<Place>
  entered: number
  /** When the turn of the first place began. */
  begunAt: number
  latest?: KeyState
  /** The latest chain, until all its members have left. They are the first of `places`. */
  chain: Chain<Place> | null
}

/**
 * Lets a citizen's calls of `update`, `expire` and `atomically` take turns. Of those that begin with the same version
 * of a key only one can succeed, and each of the others would waste a decree.
 */
export class Turns {
  readonly backlog = new Backlog()
  /** By key, as long as a call wants it. */
  readonly #queues = new Map<string, Queue>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** A call enters all its queues at once, so the order is the same in each, and no two wait for each other. */
  enter(keys: readonly string[]): Turn {
    const places = new Map([...new Set(keys)].map((key, i) => [key, this.#placeFor(key, i === 0)]))
    const all = [...places.values()]
    return {
      begun: Promise.all(all.map(({ begun }) => begun)),
      hasBegun: () => all.every(isFirst),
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
        for (const [key, place] of places) this.#leave(key, place)
      },
    }
  }

  #placeFor(key: string, countsTurns: boolean): Place {
    const queue: Queue = this.#queues.get(key) ?? {
      places: new Set(),
      entered: 0,
      begunAt: this.#clock.now(),
      chain: null,
    }
    this.#queues.set(key, queue)
    let begin = () => {}
    const begun = new Promise<void>((resolve) => {
      begin = resolve
    })
    queue.entered += 1
    this.backlog.add(key)
    const place = { queue, begin, begun, readsAnew: countsTurns && queue.entered % TURNS_PER_READ === 0, join: null }
    if (queue.places.add(place).size === 1) begin()
    return place
  }

  #leave(key: string, place: Place): void {
    const { queue } = place
    if (isFirst(place)) {
      const now = this.#clock.now()
      this.backlog.noteTurn(key, now - queue.begunAt)
      queue.begunAt = now
    }
    if (!queue.places.delete(place)) return
    this.backlog.remove(key)
    place.begin()
    const next = firstOf(queue)
    if (next === undefined) return void this.#queues.delete(key)
    if (queue.chain?.has(next) === false) {
      next.readsAnew ||= queue.chain.hasFollowers
      queue.chain = null
    }
    queue.chain?.handOn(place, null)
    next.begin()
    extendChain(queue)
  }
}

/** Only the call right behind a chain may join it, so updates keep their order and none overtakes `atomically`. */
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

const firstOf = ({ places }: Queue): Place | undefined => places.values().next().value

const isFirst = (place: Place): boolean => firstOf(place.queue) === place
