import { helperFlags, onSignals, REPEAT_MS, waitForSameSignal } from '../src/signals.js'

/** The start and end of each wait. Jest's fake timers do not replace `node:timers/promises`. */
const waits: string[] = []
jest.mock('node:timers/promises', () => {
  const { setImmediate: nextTurn } = jest.requireActual('node:timers/promises')
  const wait = async (what: number | 'turn') => {
    waits.push(`start ${what}`)
    await nextTurn()
    waits.push(`end ${what}`)
  }
  return { setTimeout: wait, setImmediate: () => wait('turn') }
})

const listeners = () => process.listenerCount('SIGINT') + process.listenerCount('SIGTERM')

test('who listens to signals no more still takes the echo of the last one, and then leaves them to others', () => {
  jest.useFakeTimers()
  try {
    const before = listeners()
    const counts: number[] = []
    const ignoreSignals = onSignals((count) => counts.push(count), ['SIGINT', 'SIGTERM'])
    process.emit('SIGINT')
    ignoreSignals()
    expect(listeners()).toBe(before + 1)
    jest.advanceTimersByTime(REPEAT_MS - 1)
    process.emit('SIGINT')
    expect(counts).toEqual([1])
    jest.advanceTimersByTime(1)
    expect(listeners()).toBe(before)
  } finally {
    jest.useRealTimers()
  }
})

test('the same order again is an echo for a moment, and then another one', () => {
  jest.useFakeTimers()
  const counts: number[] = []
  const ignoreSignals = onSignals((count) => counts.push(count), ['SIGINT', 'SIGTERM'])
  try {
    process.emit('SIGINT')
    jest.advanceTimersByTime(REPEAT_MS - 1)
    process.emit('SIGINT')
    expect(counts).toEqual([1])
    jest.advanceTimersByTime(1)
    process.emit('SIGINT')
    process.emit('SIGTERM')
    expect(counts).toEqual([1, 2, 3])
  } finally {
    ignoreSignals()
    jest.runAllTimers()
    jest.useRealTimers()
  }
})

// The final turn of the event loop handles a signal that came while the process was paused.
test.each([
  [0, 1],
  [1, 25],
  [137, 25],
  [129, 500],
  [130, 500],
  [143, 500],
])('after exit code %d, the same signal gets %d ms and then a turn of the event loop', async (exit, ms) => {
  waits.length = 0
  await waitForSameSignal(exit)
  expect(waits).toEqual([`start ${ms}`, `end ${ms}`, 'start turn', 'end turn'])
})

test('without nohup, a helper process ends with the terminal', () => {
  expect(helperFlags()).toEqual([])
})
