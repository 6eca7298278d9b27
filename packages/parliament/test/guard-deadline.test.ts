import { deadlineOf } from '../src/running/deadline.js'

// The times of `lock --ttl 10s`, whose command must be dead when the lease is 9.7 s old.
const OPTIONS = { graceMs: 1_500, stallMs: 5_200 }
const atAge = (ageMs: number) => deadlineOf(ageMs, OPTIONS, 9_700 - ageMs)

test('with a fresh lease, the command gets SIGTERM after a stall, and its whole grace period', () => {
  expect(atAge(2_500)).toEqual({ endAt: 7_700, killAt: 9_200 })
})

test.each([4_000, 7_999])('at an age of %i ms, a renewal has until 8,950 ms, and SIGKILL is still in time', (ageMs) => {
  expect(atAge(ageMs)).toEqual({ endAt: 8_950, killAt: 9_700 })
})

test('a command without a lock has a deadline only for a stall, if at all', () => {
  expect(deadlineOf(0, OPTIONS)).toEqual({ endAt: 5_200, killAt: 6_700 })
  expect(deadlineOf(0, { graceMs: 5_000 })).toBeNull()
})
