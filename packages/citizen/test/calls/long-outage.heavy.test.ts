import { NumberMap } from '@paxon/synod'
import { errorReply, onePriest } from '../../../../testing/citizen/fake-priest.ts'
import type { Citizen } from '../../src/index.ts'

const [CALLS, DEADLINE_MS] = [1_500, 1_000]

afterEach(() => jest.restoreAllMocks())

test.each<[string, (citizen: Citizen, key: string) => Promise<unknown>]>([
  ['put', (citizen, key) => citizen.put(key, '', { deadlineMs: DEADLINE_MS })],
  ['get', (citizen, key) => citizen.get(key, { deadlineMs: DEADLINE_MS })],
  ['atomically', (citizen, key) => citizen.atomically((tx) => tx.get(key), { deadlineMs: DEADLINE_MS })],
])('in an outage each %s fails at its deadline, without a scan of the others', async (_, call) => {
  const { world, alpha, citizen } = onePriest()
  await world.until(citizen.put('first', ''))
  alpha.script = (request) => ('id' in request ? errorReply(request.id, 'NO_PRESIDENT') : alpha.answer(request))
  const { keys } = NumberMap.prototype
  let scanned = 0
  jest.spyOn(NumberMap.prototype, 'keys').mockImplementation(function (this: NumberMap<unknown>) {
    scanned += this.size
    return keys.call(this)
  })
  const tookMs: number[] = []
  for (let n = 0; n < CALLS; n++) {
    const begunAt = world.now()
    call(citizen, `k${n}`).catch(() => tookMs.push(world.now() - begunAt))
    await world.pass(1)
  }
  await world.pass(DEADLINE_MS)
  expect([tookMs.length, Math.max(...tookMs)]).toEqual([CALLS, DEADLINE_MS])
  // A scan for each failure would visit over 500 calls for each.
  expect(scanned / CALLS).toBeLessThan(40)
})
