import type { Clock } from '@paxon/messenger'
import type { PendingCalls } from './calls/sending-and-retries.js'
import { closedError } from './errors.js'
import type { LeaseRenewer } from './locks/lease-renewer.js'
import { yielding } from './yielding.js'

/** Calls that have begun get this part of the time. The rest is kept for ending the leases. */
const FOR_CALLS = 3 / 4

/** The end of a citizen by `await using`. It knows the calls of several steps, between which nothing may be pending. */
export class OrderlyEnd {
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
