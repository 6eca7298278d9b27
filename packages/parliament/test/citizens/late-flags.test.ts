import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { RightsIsland } from '../../../../testing/citizen/rights-island.ts'
import { Island } from '../../../../testing/priest/island.ts'
import { PaxonProvider } from '../../src/entries/openfeature.ts'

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

test('flags in JSON have types, a variant and their key, and the start is announced before it ends', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  await settled(island, citizen.json('flags/').putAll(Object.entries({ dark: true, name: 'true' })))
  const provider = new PaxonProvider(citizen, { json: true })
  const ready = jest.fn()
  provider.events.addHandler('PROVIDER_READY', ready)
  expect(
    await settled(
      island,
      provider.initialize().then(() => ready.mock.calls.length),
    ),
  ).toBe(1)
  expect(await provider.resolveStringEvaluation('name')).toEqual({
    value: 'true',
    reason: 'STATIC',
    variant: 'true',
    flagMetadata: { key: 'flags/name' },
  })
  await expect(provider.resolveStringEvaluation('dark')).rejects.toMatchObject({ code: 'TYPE_MISMATCH' })
  await expect(provider.resolveBooleanEvaluation('name')).rejects.toMatchObject({ code: 'TYPE_MISMATCH' })
})

test('a wrong secret is fatal', async () => {
  const island = await RightsIsland.with({ audit: { read: ['flags/'] } })
  const provider = new PaxonProvider(island.as('stranger'))
  const failed = jest.fn()
  provider.events.addHandler('PROVIDER_ERROR', failed)
  await expect(settled(island, provider.initialize())).rejects.toMatchObject({ code: 'PROVIDER_FATAL' })
  expect(failed.mock.calls).toMatchObject([[{ errorCode: 'PROVIDER_FATAL' }]])
  island.closeCitizens()
})
