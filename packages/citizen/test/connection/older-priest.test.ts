import { FakeParliament, FakePriest, servingAsVersion2 } from '../../../../testing/citizen/fake-priest.js'
import { failure, World } from '../../../../testing/citizen/world.js'
import type { Citizen } from '../../src/index.js'

// A priest of version 2 would close the connection at a request that it does not know, with all other calls on it.
test.each<[string, (citizen: Citizen) => Promise<unknown>]>([
  ['roll', (citizen) => citizen.roll()],
  ['changeRoll', (citizen) => citizen.changeRoll({ add: ['beta'] })],
  ['cancelRollChange', (citizen) => citizen.cancelRollChange()],
  ['preside', (citizen) => citizen.preside('alpha')],
])('%s is not sent to a priest of version 2, and other calls go on', async (_name, call) => {
  const world = new World()
  const priest = new FakePriest(world, 'alpha', new FakeParliament(), { script: servingAsVersion2 })
  const citizen = world.citizen({ at: priest.url })
  for (const value of ['before it is connected', 'while it is connected']) {
    const [refused, put] = [call(citizen), citizen.put('asked', value)]
    expect(await failure(world, refused)).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
    await world.until(put)
  }
  expect(priest.requests.map(({ type }) => type)).toEqual(['hello', 'session', 'petition', 'petition'])
})

test.each([
  [2, [{ type: 'inquiry' }, { type: 'inquiry' }]],
  [3, [{ type: 'inquiries' }]],
])('reads share a head only if the priest knows that: version %i', async (version, head) => {
  const world = new World()
  const script: typeof servingAsVersion2 = (request, priest) => {
    const reply = priest.answer(request)
    return reply?.type === 'welcome' ? { ...reply, version } : reply
  }
  const priest = new FakePriest(world, 'alpha', new FakeParliament(), { script })
  const citizen = world.citizen({ at: priest.url })
  await world.until(Promise.all([citizen.get('a'), citizen.get('b')]))
  expect(priest.lastHead).toMatchObject(head)
})

test('its changes have a connection of their own while something is watched', async () => {
  const world = new World()
  const priest = new FakePriest(world, 'alpha', new FakeParliament(), { script: servingAsVersion2 })
  const citizen = world.citizen({ at: priest.url })
  await world.until(citizen.put('a', '1'))
  const mirror = citizen.mirror({ key: 'a' })
  await world.pass(20_000)
  expect([mirror.inTouch, priest.met, priest.connections.size]).toEqual([true, 2, 2])
  mirror.close()
  await world.pass(11_000)
  expect([priest.connections.size, world.pending]).toEqual([1, 0])
})
