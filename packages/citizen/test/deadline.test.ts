import { FakeParliament, FakePriest } from '../../../testing/citizen/fake-priest.ts'
import { World } from '../../../testing/citizen/world.ts'
import type { Citizen } from '../src/index.ts'

const deadlineMs = 3_000

// The priest answers after 900 ms, and only the first step. The next one has the rest of the time.
test.each<[string, (citizen: Citizen) => Promise<unknown>]>([
  ['update', (citizen) => citizen.update('a', () => '1', { deadlineMs })],
  ['update with a lease', (citizen) => citizen.update('a', () => '1', { deadlineMs, lease: 1 })],
  ['lease', (citizen) => citizen.lease({ deadlineMs, ttlMs: 1_000 })],
  [
    'acquire that has waited for the lease of another',
    (citizen) => {
      citizen.acquire('first', { deadlineMs: 500 }).catch(() => {})
      return citizen.acquire('second', { deadlineMs })
    },
  ],
])('the error of %s names the deadline that the program gave', async (_name, call) => {
  const world = new World()
  const alpha = new FakePriest(world, 'alpha', new FakeParliament(), {
    script: (request, priest) => {
      if (request.type === 'hello' || request.type === 'session') return priest.answer(request)
      const reply = world.now() === 0 ? priest.answer(request) : null
      if (reply !== null) world.after(900, () => priest.say(reply))
      return null
    },
  })
  await expect(world.until(call(world.citizen({ at: alpha.url })))).rejects.toThrow(/^No answer in 3000 ms/)
})
