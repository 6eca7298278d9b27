import type { Clock } from './clocks.js'
import type { Connection, DialFailure, DialOptions, Network } from './network.js'

export interface RedialerOptions {
  readonly network: Network
  readonly clock: Clock
  /** A random number in [0, 1). It varies the pauses, so that priests do not all dial at the same moments. */
  readonly chance: () => number
  readonly dial: Omit<DialOptions, 'url'>
  readonly pauseFirstMs: number
  readonly pauseMaxMs: number
  /** Tried in turn, one for each attempt. Without any, nothing is ever dialled. */
  readonly urls: readonly string[]
  readonly onConnection: (connection: Connection, url: string) => void
  /** The next attempt follows without being asked for, unless the redialer is stopped. */
  readonly onFailure: (failure: DialFailure) => void
}

/**
 * Dials until it gets a connection, and again when its owner has lost that one. There is one attempt at a time, and
 * no last one.
 */
export class Redialer {
  private readonly options: RedialerOptions
  /** Attempts since the last connection that lasted. The pauses grow with them. */
  private attempts = 0
  private nextUrl = 0
  private cancelPause: (() => void) | null = null
  private giveUp: (() => void) | null = null

  constructor(options: RedialerOptions) {
    this.options = options
  }

  /**
   * Dials after a pause. There is none at first, nor when the connection that ended had lasted. After a short
   * connection there is one: otherwise two processes with one name that replace each other, or a peer that accepts
   * the hello and then closes, would cause a busy loop.
   *
   * @param lastedMs how long the connection that ended was usable
   * @param waitedMs how long the last attempt has waited in vain, which counts as a pause
   */
  redial(lastedMs = 0, waitedMs = 0): void {
    const { clock, pauseMaxMs } = this.options
    if (lastedMs >= pauseMaxMs) this.attempts = 0
    if (this.attempts === 0) this.dial()
    else this.cancelPause = clock.after(Math.max(0, this.pauseMs() - waitedMs), () => this.dial())
  }

  /**
   * To be called when the next attempt is likely to succeed. It ends the pause, or prevents one after the current
   * attempt.
   */
  hurry(): void {
    this.attempts = 0
    if (this.cancelPause === null) return
    this.cancelPause()
    this.dial()
  }

  /** Stops for good, and cancels the current attempt. */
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
