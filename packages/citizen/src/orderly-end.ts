import type { Clock } from '@paxon/messenger'
import type { PendingCalls } from './calls/sending-and-retries.js'
import { closedError } from './errors.js'
import type { LeaseRenewer } from './locks/lease-renewer.js'
import { atMost } from './signals.js'
import { yielding } from './yielding.js'

/** Calls that have begun get this part of the time. The rest is kept for ending the leases. */
const FOR_CALLS = 3 / 4
/** Batches of consumers get this part before that. Their functions may still make calls meanwhile. */
const FOR_BATCHES = 1 / 4

/** A call of `consume`. */
export interface Consumption {
  readonly isWorking: boolean
  /** Stops it once its batch has ended, and calls back then. */
  finish(done: () => void): void
}

/** The end of a citizen by `await using`. It knows the calls of several steps, between which nothing may be pending. */
export class OrderlyEnd {
  readonly consumers = new Set<Consumption>()
  readonly #begun = new Set<Promise<unknown>>()
  readonly #clock: Clock
  readonly #ending = new AbortController()
  /** Aborts when the citizen is closed, or its orderly end begins. */
  readonly signal: AbortSignal = this.#ending.signal
  #isEnding = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Makes a call of the program, unless the end has begun. The end then waits for all of its steps. */
  admit<T>(call: () => Promise<T>): Promise<T> {
    if (this.#isEnding) return yielding(this.#clock, Promise.reject(closedError('none')))
    const result = new Promise<T>((resolve) => resolve(call()))
    this.#begun.add(result)
    return result.finally(() => {
      this.#begun.delete(result)
      return this.#clock.eventLoop?.pause()
    })
  }

  /** Lets the batches of consumers commit, so that a deploy repeats nothing. Without one, `next` begins at once. */
  async afterBatches(deadlineMs: number, next: (leftMs: number) => Promise<void>): Promise<void> {
    const [clock, consumers] = [this.#clock, [...this.consumers]]
    if (!consumers.some(({ isWorking }) => isWorking)) return await next(deadlineMs)
    const deadlineAt = clock.now() + deadlineMs
    const ends = consumers.map((consumer) => new Promise<void>((resolve) => consumer.finish(resolve)))
    await atMost(clock, FOR_BATCHES * deadlineMs, Promise.all(ends))
    return await next(Math.max(1, deadlineAt - clock.now()))
  }

  /** Finishes the calls while the leases are still renewed, and then ends those. It never rejects. */
  async run(calls: PendingCalls, leases: LeaseRenewer, deadlineMs: number): Promise<void> {
    const clock = this.#clock
    this.#isEnding = true
    this.#ending.abort(closedError('none'))
    const deadlineAt = clock.now() + deadlineMs
    await new Promise<void>((resolve) => {
      const stopTimer = clock.after(FOR_CALLS * deadlineMs, resolve)
      this.#hurry = () => {
        stopTimer()
        resolve()
      }
      void Promise.allSettled(this.#begun).then(() => calls.whenSettled(this.#hurry))
    })
    // Writes keep their order, so one that is stuck would hold up the ends of the leases.
    calls.failAll()
    await leases.endAll(closedError('none'), Math.max(1, deadlineAt - clock.now()))
    await calls.giveUpAnswers(deadlineAt - clock.now())
  }

  close(): void {
    this.#ending.abort(closedError('none'))
    this.#hurry()
  }

  /** Waits no longer for the calls that have begun. */
  #hurry = (): void => {}
}
