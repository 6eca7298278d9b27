import { RecentChanges } from '../../src/store/recent-changes.js'

const put = (number: number, value = 'v') => ({ number, changes: [{ key: 'k', value, version: number }] })
const numbers = (recent: RecentChanges, after: number) =>
  recent.hasAllAfter(after) ? recent.after(after).map(({ number }) => number) : null

test('gives all changes after a decree, also where decrees between them have changed nothing', () => {
  const recent = new RecentChanges()
  recent.startAt(3)
  for (const number of [5, 6, 9]) recent.add(put(number))
  expect(numbers(recent, 3)).toEqual([5, 6, 9])
  expect(numbers(recent, 5)).toEqual([6, 9])
  expect(numbers(recent, 7)).toEqual([9])
  expect(numbers(recent, 9)).toEqual([])
  expect(numbers(recent, 12)).toEqual([])
  expect(numbers(recent, 2)).toBeNull()
})

test('what is not kept any more is not taken for nothing', () => {
  const recent = new RecentChanges(100_000)
  recent.startAt(0)
  for (let number = 1; number <= 5_000; number++) recent.add(put(number, 'x'.repeat(number % 100)))
  const kept = Array.from({ length: 5_000 }, (_, after) => numbers(recent, after)?.length ?? null)
  const first = kept.findIndex((count) => count !== null)
  expect(first).toBeGreaterThan(4_000)
  expect(kept.slice(first)).toEqual(Array.from({ length: 5_000 - first }, (_, i) => 5_000 - first - i))
})

test('changes of a lock count with all of its holders', () => {
  const recent = new RecentChanges(1_000_000)
  const holders = Array.from({ length: 1_000 }, (_, i) => ({ token: i + 1, value: 'v', lease: i + 1 }))
  for (let number = 1; number <= 1_000; number++) recent.add({ number, changes: [{ lock: 'l', holders }] })
  expect(numbers(recent, 999)).toEqual([1_000])
  expect(numbers(recent, 980)).toBeNull()
})

test('after the law got another state nothing is known from before its next change', () => {
  const recent = new RecentChanges()
  recent.startAt(0)
  recent.add(put(4))
  recent.clear()
  expect(numbers(recent, 4)).toBeNull()
  recent.add(put(3))
  recent.startAt(7)
  expect(numbers(recent, 1)).toBeNull()
  expect(numbers(recent, 2)).toEqual([3])
})

test('the last changes stay however large they are, and count with two bytes for wide characters', () => {
  const recent = new RecentChanges(1_000)
  for (const number of [1, 2]) recent.add(put(number, 'ж'.repeat(10_000)))
  expect([recent.last?.number, numbers(recent, 0), Math.round(recent.bytes / 1_000)]).toEqual([2, null, 20])
})
