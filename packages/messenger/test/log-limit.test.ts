import { LogLimit } from '../src/log-limit.ts'

test('a key gets some lines at once, and then one in each pause, which counts the events since the last', () => {
  const limit = new LogLimit({ atOnce: 2, pauseMs: 10 })
  expect([0, 0, 0, 9, 10, 10].map((now) => limit.take(now))).toEqual([1, 1, 0, 0, 3, 0])
  expect(limit.take(10, 'another')).toBe(1)
})

test('without a pause a key gets one line, and gives its place to another key only after its time', () => {
  const limit = new LogLimit({ keysMax: 2, keyMs: 10 })
  const takeAt = (now: number, keys: string) => [...keys].map((key) => limit.take(now, key))
  expect(takeAt(0, 'abac')).toEqual([1, 1, 0, 0])
  expect(takeAt(9, 'c')).toEqual([0])
  expect(takeAt(1_000, 'abcde')).toEqual([0, 0, 1, 1, 0])
})
