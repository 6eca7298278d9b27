import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Citizens look for a priest that can answer, with real priests in memory. */

test.each(['get', 'put'] as const)(
  'a citizen that is cut off from the president finds a priest that still hears it: %s',
  async (what) => {
    const names = ['alpha', 'beta', 'gamma']
    const island = await Island.founded(...names)
    const { president, follower } = island
    const deaf = names.map((name) => island.host(name)).find((host) => host !== president && host !== follower)
    const citizen = citizenOf(island, [follower.name, `${deaf?.name}`, president.name], { learn: true })
    for (const value of ['1', '2']) {
      await settled(island, citizen.put('x', value))
      await island.pass(1_000)
    }
    island.hub.cut(president.name, 'citizen')
    island.hub.cut(president.name, `${deaf?.name}`)
    island.hub.cut(`${deaf?.name}`, president.name)
    await island.pass(1_000)
    const began = island.clock.now()
    await settled<unknown>(island, what === 'get' ? citizen.get('x') : citizen.put('x', '3'))
    expect(island.clock.now() - began).toBeLessThan(5_000)
  },
)

test('after a rolling restart of three of five priests, with one down and one cut off, the three are asked at once', async () => {
  const names = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
  const island = await Island.founded(...names)
  const citizen = citizenOf(island, names)
  await settled(island, citizen.put('x', '1'))
  for (const name of ['alpha', 'beta', 'gamma']) {
    const host = island.host(name)
    host.kill()
    await settled(island, citizen.put('x', name))
    void host.start()
    await island.until(() => host.status.president !== null && host.status.lag === 0)
    await island.pass(1_000)
  }
  island.host('epsilon').kill()
  for (const name of names) {
    island.hub.cut(name, 'delta')
    island.hub.cut('delta', name)
  }
  await island.pass(3_000)
  const began = island.clock.now()
  await settled(island, citizen.put('x', '2'))
  expect(island.clock.now() - began).toBeLessThan(1_500)
})

test('a citizen at a follower finds its own write in a local read and in the status, and stays there', async () => {
  const island = await Island.founded('alpha', 'beta', 'gamma')
  const { name } = island.follower
  const citizen = citizenOf(island, [name, island.president.name], { spread: false, chance: () => 0.9 })
  const read = citizen.put('x', '1').then(() => Promise.all([citizen.get('x', { level: 'local' }), citizen.status()]))
  const [got, status] = await settled(island, read)
  expect([got.value, got.by, status.name, status.applied]).toEqual(['1', name, name, got.decree])
})
