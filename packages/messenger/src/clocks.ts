import { type EventLoop, eventLoop } from './event-loop.ts'
import { realTime, type Time } from './real-time.ts'

/**
 * Time and timers. Everything that needs them is given a clock: the system's, a simulated one, or one that a test
 * moves by hand.
 */
export interface Clock {
  /** Monotonic milliseconds since some start, with fractions. */
  now(): number
  /**
   * Wall-clock time in ms. Unlike Linux's monotonic clock, it advances while the machine sleeps. A clock without this
   * method is assumed never to sleep.
   */
  wallNow?(): number
  /**
   * Calls back once, after at least `ms`, and after all I/O that had arrived by then was delivered. A process that was
   * busy for longer than a timeout thus reads a waiting answer before it times out. The returned function cancels the
   * timer.
   */
  after(ms: number, call: () => void): () => void
  /** @internal Absent in a simulated clock, whose time does not advance while the program computes. */
  readonly eventLoop?: EventLoop | undefined
}

/** The longest delay that `setTimeout` accepts. With a longer one it fires immediately. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

/**
 * The system's monotonic clock. Its timers keep the process alive: otherwise the process could exit while a citizen
 * waits to reconnect and resend a write. So whoever sets a timer must cancel it on closing.
 */
export const systemClock: Clock = {
  now: () => realTime().performance.now(),
  wallNow: () => realTime().Date.now(),
  eventLoop,

  after(ms, call) {
    const time = realTime()
    const due = time.performance.now() + ms
    // Clamp the delay: it is negative for a deadline that has just passed, and Node would print a warning.
    let timer = time.setTimeout(fire, Math.min(Math.max(0, ms), TIMEOUT_MS_MAX))
    let cancelCall = () => {}
    // Node counts whole milliseconds and may fire up to one too early, which `after` does not allow.
    function fire(): void {
      const left = due - time.performance.now()
      if (left > 0) timer = time.setTimeout(fire, Math.min(left, TIMEOUT_MS_MAX))
      else cancelCall = afterReading(time, call)
    }
    return () => {
      time.clearTimeout(timer)
      cancelCall()
    }
  },
}

/**
 * From a timer callback, defers `call` until pending I/O has been read. Node's event loop runs due timers, then I/O,
 * then immediates. Browsers have no immediates, but there a new timer runs after the events already queued.
 */
function afterReading(time: Time, call: () => void): () => void {
  if (typeof time.setImmediate === 'function') {
    const immediate = time.setImmediate(call)
    return () => time.clearImmediate(immediate)
  }
  const timer = time.setTimeout(call, 0)
  return () => time.clearTimeout(timer)
}

/**
 * How many timers `limitExchange` splits a timeout into. Each spans at least one event loop iteration, and a TLS dial
 * needs four: DNS lookup, TCP, TLS and the HTTP response.
 */
const TIMER_PARTS = 5

/**
 * Sets a timeout for a multi-step exchange, such as a handshake. If this process is busy with long synchronous tasks,
 * the exchange advances only one step between two tasks, and a single timer would expire through no fault of the other
 * side. The timeout is therefore split into {@link TIMER_PARTS} consecutive timers. A task, however long, uses up only
 * one of them.
 *
 * @returns a function that cancels the timeout
 */
export function limitExchange(clock: Clock, ms: number, late: () => void): () => void {
  let partsLeft = TIMER_PARTS
  let cancel = () => {}
  function next(): void {
    if (partsLeft === 0) return late()
    partsLeft -= 1
    cancel = clock.after(ms / TIMER_PARTS, next)
  }
  next()
  return () => cancel()
}

/** One timer for many deadlines: it fires at the earliest time that it was set to. */
export class SharedTimer {
  readonly #clock: Clock
  readonly #fire: (time: number) => void
  #at = Number.POSITIVE_INFINITY
  #cancel: () => void = () => {}

  /** @param fire receives the time for which the timer was set; all I/O that arrived by then has been delivered */
  constructor(clock: Clock, fire: (time: number) => void) {
    this.#clock = clock
    this.#fire = fire
  }

  /** Makes the timer fire no later than `time` (clock ms). After firing, the timer must be set again. */
  setBy(time: number): void {
    if (time >= this.#at) return
    this.#cancel()
    this.#at = time
    this.#cancel = this.#clock.after(Math.max(0, time - this.#clock.now()), () => {
      this.#at = Number.POSITIVE_INFINITY
      this.#fire(time)
    })
  }

  stop(): void {
    this.#cancel()
    this.#at = Number.POSITIVE_INFINITY
  }
}

interface ManualTimer {
  readonly due: number
  readonly call: () => void
}

/**
 * A clock for tests, moved by hand. Timers fire in the order of their times, and those of one time in the order they
 * were set.
 */
export class ManualClock implements Clock {
  private time = 0
  /** In the order in which they fire. */
  private readonly timers: ManualTimer[] = []

  /** How many timers have not fired yet. */
  get pending(): number {
    return this.timers.length
  }

  now(): number {
    return this.time
  }

  after(ms: number, call: () => void): () => void {
    const timer: ManualTimer = { due: this.time + Math.max(0, ms), call }
    const before = this.timers.findLastIndex((other) => other.due <= timer.due)
    this.timers.splice(before + 1, 0, timer)
    return () => {
      const at = this.timers.indexOf(timer)
      if (at !== -1) this.timers.splice(at, 1)
    }
  }

  /** Advances the clock by `ms` (≥ 0), firing each due timer at its own time, including timers set meanwhile. */
  advance(ms: number): void {
    const end = this.time + ms
    for (let next = this.timers[0]; next !== undefined && next.due <= end; next = this.timers[0]) {
      this.timers.shift()
      this.time = next.due
      next.call()
    }
    this.time = end
  }
}
