import type { Trace } from './trace.ts'

interface Action {
  readonly time: number
  /** Actions due at the same time run in the order in which they were scheduled. */
  readonly number: number
  /** Null after the action was cancelled. */
  call: (() => void) | null
}

/**
 * How many rounds of microtasks run after each scheduled action, so that promises settle before virtual time advances.
 * This exceeds the longest promise chain from a frame's arrival to a citizen's reaction. A longer chain would finish
 * later but reproducibly, since microtasks run in order.
 */
const MICROTASK_ROUNDS = 8

/** A run with more actions than this is in an endless loop. */
const ACTIONS_MAX = 20_000_000

/** Virtual time. Everything that happens in a run is an action in this priority queue. */
export class Scheduler {
  private readonly trace: Trace
  private readonly drain: (() => Promise<void>) | null
  private readonly heap: Action[] = []
  private time = 0
  private scheduled = 0
  private executed = 0
  private isStopped = false

  /**
   * @param drain awaited after each action, and resolves when no microtask is left. Without it, only a fixed number of
   * microtask rounds run.
   */
  constructor(trace: Trace, drain: (() => Promise<void>) | null = null) {
    this.trace = trace
    this.drain = drain
  }

  /** Virtual milliseconds since the start of the run. */
  get now(): number {
    return this.time
  }

  /** The number of actions that have run. */
  get actions(): number {
    return this.executed
  }

  /** Schedules an action. @returns a function that cancels it */
  after(ms: number, call: () => void): () => void {
    const action: Action = { time: this.time + Math.max(0, ms), number: this.scheduled, call }
    this.scheduled += 1
    this.push(action)
    return () => {
      action.call = null
    }
  }

  /** Ends the run: no further action is executed. */
  stop(): void {
    this.isStopped = true
  }

  /**
   * Runs actions until the condition holds. The condition is checked before each action.
   * @returns whether it became true within this many virtual milliseconds
   * @throws whatever an action throws
   */
  async runUntil(condition: () => boolean, withinMs: number): Promise<boolean> {
    const end = this.time + withinMs
    while (!condition()) {
      const next = this.heap[0]
      if (this.isStopped) return false
      if (next === undefined || next.time > end) {
        this.time = end
        return false
      }
      this.pop()
      if (next.call === null) continue
      this.time = next.time
      this.executed += 1
      if (this.executed > ACTIONS_MAX) throw new Error(`the run did not end within ${ACTIONS_MAX} actions`)
      this.trace.add(next.time)
      this.trace.add(next.number)
      next.call()
      if (this.drain !== null) await this.drain()
      else for (let iteration = 0; iteration < MICROTASK_ROUNDS; iteration++) await null
    }
    return true
  }

  private push(action: Action): void {
    const { heap } = this
    let at = heap.length
    while (at > 0) {
      const above = (at - 1) >> 1
      const parent = heap[above]
      if (parent === undefined || isBefore(parent, action)) break
      heap[at] = parent
      at = above
    }
    heap[at] = action
  }

  private pop(): void {
    const { heap } = this
    const last = heap.pop()
    if (last === undefined || heap.length === 0) return
    let at = 0
    for (;;) {
      const left = heap[2 * at + 1]
      if (left === undefined) break
      const right = heap[2 * at + 2]
      const isRight = right !== undefined && isBefore(right, left)
      const child = isRight ? right : left
      if (isBefore(last, child)) break
      heap[at] = child
      at = 2 * at + (isRight ? 2 : 1)
    }
    heap[at] = last
  }
}

const isBefore = (a: Action, b: Action): boolean => a.time < b.time || (a.time === b.time && a.number < b.number)

/**
 * Makes real time, real timers and unseeded randomness throw, because a run that uses them cannot be reproduced from
 * its seed.
 * @returns a function that restores them
 */
export function forbidRealTime(): () => void {
  const restorers = [
    replace(Math, 'random', forbidden('Math.random')),
    replace(performance, 'now', forbidden('performance.now')),
    replace(globalThis, 'Date', new Proxy(Date, { construct: newDate, apply: forbidden('Date'), get: dateGet })),
    ...(['setTimeout', 'setInterval', 'setImmediate'] as const).map((name) =>
      replace(globalThis, name, forbidden(name)),
    ),
  ]
  return () => {
    for (const restore of restorers) restore()
  }
}

const forbidden = (name: string) => (): never => {
  throw new Error(`${name} must not be used in a simulated run: its result does not depend on the seed`)
}

/** Allows `new Date(number)`, which does not read the clock. */
const newDate = (date: DateConstructor, given: unknown[]): Date =>
  given.length === 1 && typeof given[0] === 'number' ? new date(given[0]) : forbidden('Date')()

const dateGet = (date: DateConstructor, property: string | symbol): unknown =>
  property === 'now' ? forbidden('Date.now') : Reflect.get(date, property)

function replace(owner: object, name: string, value: unknown): () => void {
  const before = Object.getOwnPropertyDescriptor(owner, name)
  Object.defineProperty(owner, name, { value, configurable: true, writable: true })
  return () => {
    if (before === undefined) Reflect.deleteProperty(owner, name)
    else Object.defineProperty(owner, name, before)
  }
}
