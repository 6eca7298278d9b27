import { settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'

test('a lock ages while no decree passes, at every priest, and never faster than the clock', async () => {
  const island = await RightsIsland.with({})
  const citizens = [island.as('shared', island.president), island.as('shared', island.follower)]
  const begunAt = island.clock.now()
  await settled(island, citizens[0].acquire('l', { ttlMs: 60_000 }))
  for (const minutes of [1, 2]) {
    await island.pass(60_000)
    for (const citizen of citizens) {
      const [listed] = await settled(island, Array.fromAsync(citizen.listLocks({})))
      for (const { holders } of [listed, await settled(island, citizen.lockStatus('l'))]) {
        expect(holders[0].heldMs).toBeGreaterThan(minutes * 60_000 - 1_000)
        expect(holders[0].heldMs).toBeLessThanOrEqual(island.clock.now() - begunAt)
      }
    }
    await settled(island, citizens[0].put('k', 'v'))
  }
  island.closeCitizens()
})

test('a waiter that gets a lock when a lease expires does not inherit the age of the lock', async () => {
  const island = await RightsIsland.with({})
  const dying = island.follower
  const [first, second] = [island.as('shared', dying), island.as('shared', island.president)]
  await settled(island, first.acquire('l', { ttlMs: 5_000 }))
  const next = second.acquire('l', { ttlMs: 5_000 })
  await island.pass(60_000)
  dying.kill()
  const lostAt = island.clock.now()
  await settled(island, next)
  for (const value of ['before a write', 'after it']) {
    const { holders } = await settled(island, second.lockStatus('l'))
    expect(holders[0].heldMs).toBeLessThanOrEqual(island.clock.now() - lostAt)
    await settled(island, second.put('k', value))
  }
  island.closeCitizens()
})

test('a lock that is taken in the first moment of a new president does not count the quiet time before', async () => {
  const island = await RightsIsland.with({})
  const citizen = island.as('shared')
  await settled(island, citizen.acquire('old', { ttlMs: 60_000 }))
  await island.pass(60_000)
  island.president.kill()
  const begunAt = island.clock.now()
  await settled(island, citizen.acquire('new', { ttlMs: 60_000 }))
  const { holders } = await settled(island, citizen.lockStatus('new'))
  expect(holders[0].heldMs).toBeLessThanOrEqual(island.clock.now() - begunAt)
  island.closeCitizens()
})
