import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

test('an update gets its turn at a key that a service increments between its locks', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const [service, billing] = ['service', 'billing'].map((host) =>
    citizenOf(island, [island.president.name], { network: new MemoryNetwork(island.hub, host) }),
  )
  const sleep = (ms: number) => new Promise((resolve) => island.clock.after(ms, resolve))
  const requests = Array.from({ length: 50 }, async (_, id) => {
    await sleep(20 * id)
    await service.lock(`order/${id}`, () => sleep(5))
    await service.increment('requests')
  })
  await island.pass(200)
  const change = jest.fn((old) => sleep(50).then(() => `${Number(old) + 1_000}`))
  await settled(island, Promise.all([billing.update('requests', change), ...requests]))
  expect(change.mock.calls.length).toBeLessThanOrEqual(3)
  expect(await settled(island, billing.get('requests'))).toMatchObject({ value: '1050' })
})
