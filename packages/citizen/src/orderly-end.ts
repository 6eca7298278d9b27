import type { Clock } from '@paxon/messenger'
import type { PendingCalls } from './calls/sending-and-retries.ts'
import { closedError } from './errors.ts'
import type { LeaseRenewer } from './locks/lease-renewer.ts'
import { atMost } from './signals.ts'
import { yielding } from './yielding.ts'

/** The fraction of the shutdown time for calls in flight and work under locks. The rest is for ending the leases. */
const FOR_CALLS = 3 / 4
/**
 * The fraction of the shutdown time for `consume` calls to finish their current batches. This phase comes first, while
 * the citizen still accepts calls from their handlers.
 */
const FOR_BATCHES = 1 / 4

/** A call of `consume`. */
export interface Consumption {
  readonly isWorking: boolean
  /** Stops the consumer after its current batch, and then calls `done`. */
  finish(done: () => void): void
}

/**
 * Shuts a citizen down gracefully, for `await using`. It tracks whole calls, not just pending requests. A call such as
 * `update` has no request pending between its read and its write, but is not finished.
 */
export class OrderlyEnd {
  readonly consumers = new Set<Consumption>()
  readonly #begun = new Set<Promise<unknown>>()
  readonly #clock: Clock
  readonly #ending = new AbortController()
  /** Aborts when the citizen is closed, or its graceful shutdown begins to refuse calls. */
  readonly signal: AbortSignal = this.#ending.signal
  /** Whether the graceful shutdown has begun, even if consumers are still finishing their batches. */
  hasBegun = false
  #isEnding = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Runs a program's call, or rejects it if shutdown has begun. Shutdown waits for all steps of an admitted call. */
  admit<T>(call: () => Promise<T>): Promise<T> {
    if (this.#isEnding) return yielding(this.#clock, Promise.reject(closedError('none')))
    const result = new Promise<T>((resolve) => resolve(call()))
    this.#begun.add(result)
    return result.finally(() => {
      this.#begun.delete(result)
      return this.#clock.eventLoop?.pause()
    })
  }

  /**
   * Lets consumers commit their current batches, so that a deploy repeats no work, and then calls `next`. If none is
   * working, calls `next` immediately.
   */
  async afterBatches(deadlineMs: number, next: (leftMs: number) => Promise<void>): Promise<void> {
    this.hasBegun = true
    const [clock, consumers] = [this.#clock, [...this.consumers]]
    if (!consumers.some(({ isWorking }) => isWorking)) return await next(deadlineMs)
    const deadlineAt = clock.now() + deadlineMs
    const ends = consumers.map((consumer) => new Promise<void>((resolve) => consumer.finish(resolve)))
    await atMost(clock, FOR_BATCHES * deadlineMs, Promise.all(ends))
    return await next(Math.max(1, deadlineAt - clock.now()))
  }

  /**
   * Waits for the calls in flight and the work under locks while the leases are still renewed, and then ends the leases.
   * Never rejects.
   */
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
      void Promise.allSettled([...this.#begun, leases.whenUnused()]).then(() => calls.whenSettled(this.#hurry))
    })
    // Fail the remaining calls first. Writes pass in order, so a stuck one would block the requests that end the
    // leases.
    calls.failAll()
    await leases.endAll(closedError('none'), Math.max(1, deadlineAt - clock.now()))
    await calls.giveUpAnswers(deadlineAt - clock.now())
  }

  close(): void {
    this.#ending.abort(closedError('none'))
    this.#hurry()
  }

  /** Makes `run` stop waiting for the calls in flight. */
  #hurry = (): void => {}
}
