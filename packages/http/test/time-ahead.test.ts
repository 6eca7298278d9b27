import { startAt } from '../src/time-ahead.ts'

const writes = (length: number, deadlineAt: number, chargedBytes = 100) =>
  Array.from({ length }, () => ({ deadlineAt, chargedBytes }))

test.each([
  ['a rate', writes(100, 10_000), 50, null, 2_000],
  ['the narrower of two limits', writes(100, 10_000), 50, 2_000, 5_000],
  ['no limit', writes(100, 10_000), null, null, 0],
  ['writes of which most expire', writes(4_000, 10_000), 50, null, 11_020],
  ['hasty writes behind patient ones', [...writes(200, 10_000), ...writes(900, 1_000)], 50, null, 4_000],
  ['a write that leaves a debt', writes(1, 2_000_000, 1_000_000), null, 1_000, 1_000_000],
  ['large writes that may expire', writes(2, 10_000, 1_000_000), null, 1_000, 11_100],
])('the start behind a queue with %s', (_, ahead, rate, bandwidth, ms) => {
  expect(startAt(ahead, { rate, bandwidth }, 0)).toBe(ms)
})
