import { citizenOf, settled } from '../../../../testing/citizen/citizen.js'
import { Island } from '../../../../testing/priest/island.js'
import { PaxonProvider } from '../../src/entries/openfeature.js'

const NAMES = ['alpha', 'beta', 'gamma'] as const

test('a provider of flags whose start has failed becomes ready when the parliament is back', async () => {
  const island = await Island.founded(...NAMES)
  await settled(island, citizenOf(island, NAMES).put('flags/dark', 'true'))
  for (const name of NAMES) island.host(name).kill()
  const provider = new PaxonProvider(citizenOf(island, NAMES))
  const start = provider.initialize().catch((error) => error)
  expect(await settled(island, start, 30_000)).toMatchObject({ code: 'UNREACHABLE' })
  for (const name of NAMES) void island.host(name).start()
  await island.pass(10_000)
  expect(await provider.resolveBooleanEvaluation('dark')).toMatchObject({ value: true })
})
