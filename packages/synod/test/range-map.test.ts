import { chanceOf } from '../../../testing/chance.ts'
import { RangeMap } from '../src/index.ts'

const TO_MAX = 120

test('a range map says the same as a map of single numbers, whatever is set, deleted and cut', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const chance = chanceOf(seed)
    const number = (from = 0) => from + Math.floor(chance() * (TO_MAX - from))
    const map = new RangeMap<{ text: number }>()
    const plain = new Map<number, number>()
    for (let step = 1; step <= 40; step++) {
      const from = number()
      const to = chance() < 0.4 ? from : number(from)
      const action = chance()
      if (action < 0.5) {
        map.set(from, { text: step }, to)
        for (let n = from; n <= to; n++) plain.set(n, step)
      } else if (action < 0.7) {
        map.delete(from, to)
        for (let n = from; n <= to; n++) plain.delete(n)
      } else {
        if (action < 0.85) for (const { value } of map.cut(from, to)) value.text = -step
        else
          map.forEachCut(from, to, (value) => {
            value.text = -step
          })
        for (let n = from; n <= to; n++) if (plain.has(n)) plain.set(n, -step)
      }
      const expected = [...plain].sort(([a], [b]) => a - b)
      expect([...map].map(([n, { text }]) => [n, text])).toEqual(expected)
      expect(map.size).toBe(plain.size)
      expect(map.within(from, to).reduce((sum, part) => sum + part.to - part.from + 1, 0)).toBe(
        expected.filter(([n]) => n >= from && n <= to).length,
      )
      const same = Math.min(map.sameTo(from), TO_MAX)
      const texts = new Set(Array.from({ length: same - from + 1 }, (_, i) => plain.get(from + i)))
      expect([...texts]).toEqual([plain.get(from)])
      expect(map.get(from)?.text).toBe(plain.get(from))
    }
  }
})

test('thousands of numbers with one value are one range', () => {
  const map = new RangeMap<{ passed: boolean }>()
  map.set(1, { passed: false })
  map.set(2, { passed: false }, 4_096)
  for (const { value } of map.cut(1, 2_000)) value.passed = true
  expect(map.within()).toEqual([
    { from: 1, to: 1, value: { passed: true } },
    { from: 2, to: 2_000, value: { passed: true } },
    { from: 2_001, to: 4_096, value: { passed: false } },
  ])
  expect([map.sameTo(1), map.sameTo(2), map.sameTo(4_096), map.sameTo(4_097)]).toEqual([
    1,
    2_000,
    4_096,
    Number.POSITIVE_INFINITY,
  ])
})

test('forEachCut calls for each single number between its bounds, which may be deleted meanwhile', () => {
  const map = new RangeMap<{ text: string }>([2, 3, 5, 6, 7].map((number) => [number, { text: `${number}` }]))
  const called: unknown[] = []
  map.forEachCut(3, 6, ({ text }, from, to) => {
    called.push([text, from, to])
    map.delete(from, to)
  })
  expect(called).toEqual([
    ['3', 3, 3],
    ['5', 5, 5],
    ['6', 6, 6],
  ])
  expect([...map].map(([number]) => number)).toEqual([2, 7])
  map.forEachCut(7, 9, (_, from) => called.push(from))
  expect(called.at(-1)).toBe(7)
})

test('a range without numbers is none', () => {
  const map = new RangeMap<object>()
  map.set(3, {}, 2)
  expect(map.within()).toEqual([])
})
