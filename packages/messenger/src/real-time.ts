type Name = 'setTimeout' | 'clearTimeout' | 'setImmediate' | 'clearImmediate' | 'queueMicrotask'
/**
 * The timer and clock globals. `Extract` omits `setImmediate` and `clearImmediate` under browser types, which lack
 * them.
 */
export type Time = Pick<typeof globalThis, Extract<keyof typeof globalThis, Name | 'Date'>> & {
  readonly performance: { now(): number }
}

/**
 * Vitest, Jest and Sinon put a `clock` on their fake `setTimeout`. It has `attachedInterval` if it advances by itself.
 */
const fakeClock = () => (setTimeout as { clock?: { attachedInterval?: unknown } }).clock

/** Binds a global function, since browsers reject any other `this`. Undefined for the immediates in browsers. */
const bound = <N extends Name>(name: N) => globalThis[name]?.bind(globalThis) as Time[N]

/** Detects the mock timers of `node:test`, which are bound methods of its class. */
const isMockedByNode = () => setTimeout.name === 'bound #createTimer'

/** The real timers and clocks; null if they were faked before this file was loaded. */
export const atLoad: Time | null =
  fakeClock() || isMockedByNode()
    ? null
    : {
        setTimeout: bound('setTimeout'),
        clearTimeout: bound('clearTimeout'),
        setImmediate: bound('setImmediate'),
        clearImmediate: bound('clearImmediate'),
        queueMicrotask: bound('queueMicrotask'),
        // Bind `now` here, since Sinon also replaces that method on the real `performance` object.
        performance: { now: performance.now.bind(performance) },
        Date,
      }

/** Whether the timers were faked before this file loaded, leaving no real ones, and do not advance by themselves. */
export const isTimeFrozen = (): boolean => atLoad === null && !fakeClock()?.attachedInterval

/**
 * Returns timers and clocks that keep running when a user's test has installed fake timers:
 *
 * - Frozen fakes would hang our calls, so the real timers saved at load are returned.
 * - Fakes that advance by themselves are returned, so that the test can skip ahead to a deadline.
 */
export const realTime = (): Time => (atLoad === null || fakeClock()?.attachedInterval ? globalThis : atLoad)
