import type { Clock } from '@paxon/messenger'
import { Backlog } from './backlog.js'
import { Chain, type KeyState, type SentWrite } from './chains.js'

export type { KeyState }

/** The keys are read again once per this many turns. That pause lets other citizens write during a long queue. */
const TURNS_PER_READ = 5

/** A call's place in the queues of its keys. The call's turn begins when it is first in all of them. */
export interface Turn {
  /** Resolves when all earlier calls, or this call itself, have left the queues. */
  readonly begun: Promise<unknown>
  hasBegun(): boolean
  /** Whether the call should read its keys again when its turn begins. */
  readonly readsAnew: boolean
  /** Records a committed state for later calls in the queue. Ignores keys outside this turn. */
  saw(key: string, state: KeyState): void
  /** Returns the latest state seen by any call in `key`'s queue. Starting from it saves a read. */
  latest(key: string): KeyState | undefined
  /** Lets later updates build on `write`, if this turn has begun. */
  beginChain(key: string, write: SentWrite): void
  /** Resolves when the call joins a chain, or with null if its own turn begins first. */
  follow(key: string): Promise<Following | null>
  /** Leaves the queues. Safe to call at any time, and repeatedly. */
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
  /** Set while the call is waiting to join a chain. */
  join: ((following: Following) => void) | null
}

interface Queue {
  /** In the order of the calls. */
  readonly places: Set<Place>
  entered: number
  /** When the current turn began. */
  begunAt: number
  latest?: KeyState
  /** The latest chain, until all its members have left. They are at the front of `places`. */
  chain: Chain<Place> | null
}

/**
 * Serializes a citizen's `update`, `expire` and `atomically` calls with one FIFO queue per key. Of calls that start
 * from the same version only one can succeed, and each of the others would waste a decree.
 */
export class Turns {
  readonly backlog = new Backlog()
  /** The non-empty queues, by key. */
  readonly #queues = new Map<string, Queue>()
  readonly #clock: Clock

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Enters the queues of all `keys` in one step, so calls have the same order in each and cannot deadlock. */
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

/**
 * Lets the call directly behind a chain join it. No other may, so updates keep their order and none overtakes
 * `atomically`.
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

const firstOf = ({ places }: Queue): Place | undefined => places.values().next().value

const isFirst = (place: Place): boolean => firstOf(place.queue) === place
