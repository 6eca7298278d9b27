import { Callers } from '../src/callers.ts'
import { HTTP_LIMITS } from '../src/limits.ts'

const MIB = 1024 * 1024

test.each([
  [0, 32],
  [8, 40],
  [32, 48],
])('while limited writes hold %i MiB, all bodies may take %i MiB', (limited, all) => {
  const callers = new Callers(HTTP_LIMITS, { bytes: limited * MIB })
  expect([callers.takeRoom(all * MIB + 1), callers.takeRoom(all * MIB)]).toEqual([false, true])
})
