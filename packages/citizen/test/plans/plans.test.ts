import { TRANSACTION_SIZE_MAX } from '@paxon/law'
import { BODY_BYTES_MAX } from '../../src/defaults-and-limits.ts'
import { isInOneBurst, type PlannedChange, partsOf } from '../../src/index.ts'

const added = (key: string, after = ''): PlannedChange => ({ key, version: null, before: null, after })
const many = (count: number) => Array.from({ length: count }, (_, n) => added(`k${n}`))
const partsWith = (changes: readonly PlannedChange[], unchanged = 0) =>
  partsOf({ changes, unchanged: many(unchanged), leftOut: [] })
const sizes = (changes: readonly PlannedChange[], unchanged = 0) =>
  partsWith(changes, unchanged).map((part) => [part.changes.length, part.checks.length])

test('a plan is one decree while it fits, and checks the unchanged keys that fit beside it', () => {
  expect(sizes([], 5)).toEqual([])
  expect(sizes(many(2), 5)).toEqual([[2, 7]])
  expect(sizes(many(2), 5_000)).toEqual([[2, TRANSACTION_SIZE_MAX - 2]])
  expect(sizes(many(1_024), 5)).toEqual([[1_024, 1_024]])
  expect(sizes(many(1_025), 5)).toEqual([
    [1_024, 1_024],
    [1, 6],
  ])
})

test('one decree has room for 1,000 changes that take about 1 MiB', () => {
  const large = many(1_000).map(({ key }) => added(key, 'ж'.repeat(524)))
  expect(sizes(large, 5_000)).toEqual([[1_000, 1_048]])
})

test('large values divide a plan too, and deletions come last', () => {
  const large = '"'.repeat(2 ** 20)
  const parts = partsWith([{ key: 'old', version: 1, before: '', after: null }, added('a', large), added('b', large)])
  expect(parts.map(({ changes }) => changes.map(({ key }) => key))).toEqual([['a'], ['b', 'old']])
})

test('a value that fits into no transaction is refused before anything is written', () => {
  expect(() => partsWith([added('a'), added('b', '\ud800'.repeat(200_000))])).toThrow(/"b"/)
})

test('changes are in one burst if they are less than two seconds apart, also across the end of any month', () => {
  const undated = { decree: 1, time: null, who: null, operation: 'put', key: 'a', value: '' }
  const at = (ms: number) => ({ ...undated, time: new Date(ms).toISOString() })
  for (const year of [2000, 2027, 2028, 2100])
    for (let month = 1; month <= 12; month++) {
      const midnight = Date.UTC(year, month)
      const gaps = [200, 1_900, 2_100, 86_400_200]
      const verdicts = gaps.map((gap) => isInOneBurst(at(midnight + 100 - gap), at(midnight + 100)))
      expect([year, month, verdicts]).toEqual([year, month, [true, true, false, false]])
    }
  expect([isInOneBurst(undated, at(0)), isInOneBurst(at(0), undefined)]).toEqual([false, false])
})

test("a fenced plan keeps room for the lock's condition in the bytes of each decree", () => {
  const lock = { name: 'l'.repeat(1_000), token: 7 }
  const changes = ['a', 'b'].map((key) => added(key, 'v'.repeat(BODY_BYTES_MAX / 2 - 400)))
  const plan = { changes, unchanged: [], leftOut: [] }
  expect([partsOf(plan).length, partsOf(plan, lock).length]).toEqual([1, 2])
})
