import { ManualClock, MemoryHub, MemoryNetwork } from '@paxon/messenger'
import { Citizen, type CitizenOptions } from '../../packages/citizen/src/index.ts'

/**
 * A network in memory, and a clock that moves from timer to timer. All that follows from one timer runs before the next
 * one.
 */
export class World extends ManualClock {
  readonly clock: ManualClock = this
  readonly hub: MemoryHub
  /** How long a frame of that many bytes takes one way. The messages of a handshake have no bytes. */
  delayMs: (from: string, to: string, bytes: number) => number
  readonly #dues = new Map<object, number>()
  #hosts = 0
  #sleptMs = 0

  constructor(delayMs = 0) {
    super()
    this.delayMs = () => delayMs
    this.hub = new MemoryHub({ later: (ms, call) => this.after(ms, call), delayMs: (...way) => this.delayMs(...way) })
  }

  wallNow(): number {
    return this.now() + this.#sleptMs
  }

  /** All machines sleep: timers and the monotonic clock stand still. */
  sleep(ms: number): void {
    this.#sleptMs += ms
  }

  override after(ms: number, call: () => void): () => void {
    const timer = {}
    this.#dues.set(timer, this.now() + Math.max(0, ms))
    const cancel = super.after(ms, () => {
      this.#dues.delete(timer)
      call()
    })
    return () => {
      this.#dues.delete(timer)
      cancel()
    }
  }

  /** @param host a new one unless given */
  network(host = `citizen-${++this.#hosts}`): MemoryNetwork {
    return new MemoryNetwork(this.hub, host)
  }

  /** A citizen on a host of its own. */
  citizen(options: CitizenOptions): Citizen {
    return new Citizen({ network: this.network(), clock: this, chance: () => 0, ...options })
  }

  /** Lets time go by until the promise settles. @throws when that takes over `limitMs`, or nothing happens any more */
  async until<T>(promise: Promise<T>, limitMs = 60_000): Promise<T> {
    let isSettled = false
    const settle = () => {
      isSettled = true
    }
    promise.then(settle, settle)
    const end = this.now() + limitMs
    for (;;) {
      await runAll()
      if (isSettled) return promise
      if (!this.#step(end)) throw new Error(`not settled by ${end} ms; it is ${this.now()} ms`)
    }
  }

  /** Makes as many reads as let a citizen move to the president, and gives it the time for that. */
  async keepBusy(citizen: Citizen): Promise<void> {
    await this.until(Promise.all(Array.from({ length: 16 }, () => citizen.get('a'))))
    await this.pass(100)
  }

  /** Lets `ms` go by. */
  async pass(ms: number): Promise<void> {
    const end = this.now() + ms
    do await runAll()
    while (this.#step(end))
    this.advance(end - this.now())
    await runAll()
  }

  /** Fires what is due next, unless that is after `end`. */
  #step(end: number): boolean {
    const next = Math.min(...this.#dues.values())
    if (next > end || this.#dues.size === 0) return false
    this.advance(next - this.now())
    return true
  }
}

/** Runs all microtasks, however long their chains are. */
const runAll = (): Promise<void> => new Promise((resolve) => setImmediate(resolve))

/** The stable parts of the error that a call rejects with. */
export async function failure(world: World, promise: Promise<unknown>): Promise<{ code: string; outcome: string }> {
  try {
    await world.until(promise)
  } catch (error) {
    if (error instanceof Error && 'code' in error && 'outcome' in error)
      return { code: String(error.code), outcome: String(error.outcome) }
    throw error
  }
  throw new Error('it was answered')
}
