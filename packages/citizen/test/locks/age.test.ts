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
