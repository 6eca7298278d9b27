import { helperFlags, onSignals, REPEAT_MS } from '../src/signals.ts'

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

test('without nohup, a helper process ends with the terminal', () => {
  expect(helperFlags()).toEqual([])
})
