import { MemoryNetwork } from '@paxon/messenger'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** Gamma is marked, and a frame between it and any other host takes 40 ms. */
async function withFarGamma() {
  const island = new Island('alpha', 'beta', 'gamma')
  island.god()
  for (const name of island.names) void island.host(name).start({ lastResort: name === 'gamma' })
  await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
  island.delayMs = (from, to) => (from !== to && [from, to].includes('gamma') ? 40 : 0)
  await island.pass(300)
  return island
}

test('its clients move to another priest, and do not return when they are calm', async () => {
  const island = await withFarGamma()
  expect(island.names.map((name) => island.host(name).status.lastResort)).toEqual([undefined, undefined, true])
  const dial = jest.spyOn(MemoryNetwork.prototype, 'dial')
  const citizen = citizenOf(island, ['gamma'], { learn: true })
  const readMs = async () => {
    const from = island.clock.now()
    await settled(island, citizen.get('a'))
    return island.clock.now() - from
  }
  const times = []
  for (const pauseMs of [1_000, 100, 61_000, 1_000, 0]) {
    times.push(await readMs())
    for (let ms = 0; ms < pauseMs; ms += 50) {
      island.clock.advance(49)
      await island.pass(1)
    }
  }
  expect(times.map((ms) => ms >= 160)).toEqual([true, true, false, false, false])
  expect(dial.mock.calls.filter(([{ url }]) => url === island.host('gamma').url)).toHaveLength(1)
  dial.mockRestore()
  citizen.close()
})

test('preside makes it the president, and it stays that', async () => {
  const island = await withFarGamma()
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.preside('gamma'))
  await island.pass(7_000)
  expect(island.president.name).toBe('gamma')
  citizen.close()
})
