type Name = 'setTimeout' | 'clearTimeout' | 'setImmediate' | 'clearImmediate' | 'queueMicrotask'
/** The types of browsers have no immediates. */
export type Time = Pick<typeof globalThis, Extract<keyof typeof globalThis, Name | 'Date'>> & {
  readonly performance: { now(): number }
}

/** The fake timers of Vitest, Jest and Sinon have a `clock`, which has an interval if it advances by itself. */
const fakeClock = () => (setTimeout as { clock?: { attachedInterval?: unknown } }).clock

/** Browsers refuse another `this`, and have no immediates. */
const bound = <N extends Name>(name: N) => globalThis[name]?.bind(globalThis) as Time[N]

/** Those of `node:test` are bound methods of its class. */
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
        // Sinon also replaces the method of the real object.
        performance: { now: performance.now.bind(performance) },
        Date,
      }

/** Whether the timers were faked so early that there are no real ones to fall back on, and stand still. */
export const isTimeFrozen = (): boolean => atLoad === null && !fakeClock()?.attachedInterval

/**
 * Timers and clocks that go on by themselves. Fake timers that stand still in a user's test would hang a call, so these
 * are the ones from before the faking. Fake timers that advance are followed, so that a test can skip to a deadline.
 */
export const realTime = (): Time => (atLoad === null || fakeClock()?.attachedInterval ? globalThis : atLoad)
