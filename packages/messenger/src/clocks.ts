import { type EventLoop, eventLoop } from './event-loop.js'
import { realTime, type Time } from './real-time.js'

/**
 * Time and timers. Everything that needs them is given a clock: the system's, a simulated one, or one that a test
 * moves by hand.
 */
export interface Clock {
  /** Monotonic milliseconds since some start, with fractions. */
  now(): number
  /**
   * Milliseconds of the time of day. They also run while the machine sleeps, which the monotonic clock of Linux does
   * not. A clock that does not have it never sleeps.
   */
  wallNow?(): number
  /**
   * Calls back once, not before `ms` have passed, and after everything that had arrived by then was delivered: a
   * program that was busy for longer than a timeout reads the answer before it judges that there is none. The returned
   * function cancels the timer.
   */
  after(ms: number, call: () => void): () => void
  /** @internal A simulated clock has none, since its time stands still while a program computes. */
  readonly eventLoop?: EventLoop | undefined
}

/** The longest delay that setTimeout takes. For a longer one it would fire at once. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1

/**
 * The system's monotonic clock. Its timers keep the process alive: while a citizen waits to dial again, nothing else
 * does, and the process must not end with a petition unanswered. So every timer has to be cancelled when its owner is
 * closed.
 */
export const systemClock: Clock = {
  now: () => realTime().performance.now(),
  wallNow: () => realTime().Date.now(),
  eventLoop,

  after(ms, call) {
    const time = realTime()
    const due = time.performance.now() + ms
    // Node warns of a negative delay, which is what remains of a deadline that has just passed.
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
 * To be called by a timer. Node's event loop fires all timers that are due, then reads what has arrived, then runs the
 * immediates. Browsers have no immediates; there a new timer comes after what is waiting already.
 */
function afterReading(time: Time, call: () => void): () => void {
  if (typeof time.setImmediate === 'function') {
    const immediate = time.setImmediate(call)
    return () => time.clearImmediate(immediate)
  }
  const timer = time.setTimeout(call, 0)
  return () => time.clearTimeout(timer)
}

/** To connect over TLS to a host name takes four turns of the event loop: lookup, TCP, TLS, and the answer to HTTP. */
const TURNS_MIN = 5

/**
 * Limits how long an exchange of several messages may take, such as a handshake. A program that works in long pieces
 * reads only between two of them, at most one message of the exchange each time. So the time is counted in
 * {@link TURNS_MIN} parts, and a part that took longer than it should, because the program was busy, counts as one.
 *
 * @returns cancels the limit
 */
export function limitExchange(clock: Clock, ms: number, late: () => void): () => void {
  let partsLeft = TURNS_MIN
  let cancel = () => {}
  function next(): void {
    if (partsLeft === 0) return late()
    partsLeft -= 1
    cancel = clock.after(ms / TURNS_MIN, next)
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

  /** @param fire gets the time that the timer was set to: everything that had arrived by then was delivered */
  constructor(clock: Clock, fire: (time: number) => void) {
    this.#clock = clock
    this.#fire = fire
  }

  /** Fires at `time` (ms of the clock) at the latest. After it has fired it has to be set again. */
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

  /**
   * Moves on by `ms` (≥ 0). Fires what falls due on the way, each timer at its own time, including those that are set
   * meanwhile.
   */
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
