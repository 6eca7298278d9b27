import { Pauses } from '../src/pauses.ts'

test.each([
  ['the process is stopped', 61_000, 61_000, true],
  ['the machine sleeps, which only the wall clock shows', 0, 61_000, true],
  ['the pause is short', 59_000, 59_000, false],
])('a priest knows whether it has just woken, even before its next tick: %s', (_, ms, wallMs, hasJustWoken) => {
  let [now, wall] = [0, 0]
  const pauses = new Pauses({ now: () => now, wallNow: () => wall })
  pauses.tick()
  now += ms
  wall += wallMs
  expect(pauses.hasJustWoken).toBe(hasJustWoken)
})
