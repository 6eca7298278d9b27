import type { Clock } from './clocks.ts'
import type { Connection, DialFailure, DialOptions, Network } from './network.ts'

export interface RedialerOptions {
  readonly network: Network
  readonly clock: Clock
  /** Returns a random number in [0, 1) for jitter, so that priests do not all dial at the same moments. */
  readonly chance: () => number
  readonly dial: Omit<DialOptions, 'url'>
  readonly pauseFirstMs: number
  readonly pauseMaxMs: number
  /** Tried in turn, one for each attempt. Without any, nothing is ever dialled. */
  readonly urls: readonly string[]
  readonly onConnection: (connection: Connection, url: string) => void
  /** Called for each failed dial. The next attempt follows automatically, unless the redialer is stopped. */
  readonly onFailure: (failure: DialFailure) => void
}

/**
 * Dials with exponential backoff until it connects, and again on `redial`. It makes one attempt at a time, and never
 * gives up.
 */
export class Redialer {
  private readonly options: RedialerOptions
  /** Attempts since the last long-lived connection. The backoff grows with this count. */
  private attempts = 0
  private nextUrl = 0
  private cancelPause: (() => void) | null = null
  private giveUp: (() => void) | null = null

  constructor(options: RedialerOptions) {
    this.options = options
  }

  /**
   * Dials after a backoff, which is skipped the first time and after a long-lived connection. A short-lived connection
   * counts as a failure. Otherwise redialling would spin if the peer closes after each handshake, or if two processes
   * with one name keep displacing each other.
   *
   * @param lastedMs how long the previous connection was usable
   * @param waitedMs how long the failed attempt took, which is deducted from the backoff
   */
  redial(lastedMs = 0, waitedMs = 0): void {
    const { clock, pauseMaxMs } = this.options
    if (lastedMs >= pauseMaxMs) this.attempts = 0
    if (this.attempts === 0) this.dial()
    else this.cancelPause = clock.after(Math.max(0, this.pauseMs() - waitedMs), () => this.dial())
  }

  /**
   * Resets the backoff, and dials immediately if it was waiting to redial. Call it when the next attempt is likely to
   * succeed.
   */
  hurry(): void {
    this.attempts = 0
    if (this.cancelPause === null) return
    this.cancelPause()
    this.dial()
  }

  /** Stops redialling, and cancels the current attempt. */
  stop(): void {
    this.cancelPause?.()
    this.giveUp?.()
  }

  private pauseMs(): number {
    const { chance, pauseFirstMs, pauseMaxMs } = this.options
    return Math.min(pauseMaxMs, pauseFirstMs * 2 ** (this.attempts - 1)) * (0.5 + chance())
  }

  private dial(): void {
    const { network, clock, dial, urls, onConnection, onFailure } = this.options
    this.cancelPause = null
    this.attempts++
    const url = urls[this.nextUrl++ % urls.length]
    if (url === undefined) return
    const began = clock.now()
    this.giveUp = network.dial({ ...dial, url }, (connection, failure) => {
      this.giveUp = null
      if (connection !== null) return onConnection(connection, url)
      this.redial(0, clock.now() - began)
      if (failure !== null) onFailure(failure)
    })
  }
}
