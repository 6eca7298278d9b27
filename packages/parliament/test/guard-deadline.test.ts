import { deadlineOf } from '../src/running/deadline.ts'

// The times of `lock --ttl 10s`, whose command must be dead when the lease is 9.7 s old.
const atAge = (ageMs: number) => deadlineOf(ageMs, 1_500, 9_700 - ageMs)

test.each([0, 4_000, 7_999])('at an age of %i ms, SIGTERM is due at 8,950 ms, and SIGKILL is in time', (ageMs) => {
  expect(atAge(ageMs)).toEqual({ endAt: 8_950, killAt: 9_700 })
})
