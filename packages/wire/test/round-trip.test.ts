import { roundTripFrom, stretch, stretched } from '../src/index.ts'

test('times grow in proportion to the round trip, and only those that are named', () => {
  expect(stretched({ beatMs: 50, electionMs: 600 }, 800, ['electionMs'])).toEqual({ beatMs: 50, electionMs: 1_600 })
  expect(stretched({ dialMs: 1_000, electionMs: 600 }, 2_000)).toEqual({ dialMs: 6_667, electionMs: 4_000 })
})

test('a time has room for the round trips that it needs', () => {
  expect([stretch(300, 800, 6), stretch(3_000, 800, 6)]).toEqual([4_800, 8_000])
})

test.each([undefined, 300, 1])('a round trip of %p gives the usual times', (given) => {
  expect([roundTripFrom(given), stretch(600, given), stretch(300, given, 6)]).toEqual([300, 600, 300])
})
