import { type Introduction, type NamedAddress, Survey } from '../src/survey/survey.ts'

const priest = (name: string, named: readonly NamedAddress[], parliament = 'p'): Introduction => ({
  name,
  parliament,
  named,
})
const at = (name: string, url = `ws://${name}`, isConnected?: true): NamedAddress => ({
  name,
  url,
  ...(isConnected && { isConnected }),
})

async function surveyed(world: Record<string, Introduction>, given: string[], more = {}) {
  const asked: string[] = []
  const ask = async (url: string) => {
    asked.push(url)
    return world[url] ?? null
  }
  const survey = new Survey({ given, ask, introductionIn: (answer) => answer, ...more })
  await survey.ask(given, () => survey.addresses().all)
  return { survey, asked, addresses: survey.addresses() }
}

test('the address that a priest both names and answers at beats the load balancer where it was found', async () => {
  const alpha = priest('alpha', [at('alpha'), at('beta')])
  const { asked, addresses } = await surveyed({ 'ws://balancer': alpha, 'ws://alpha': alpha }, ['ws://balancer'])
  expect(asked).toEqual(['ws://balancer', 'ws://alpha', 'ws://beta'])
  expect(addresses.of('alpha')).toEqual(['ws://alpha', 'ws://balancer'])
  expect(new Set(addresses.ofMissing)).toEqual(new Set(['ws://beta']))
})

test('for a silent priest, an earlier address beats one from a connected peer, another priest and a file', async () => {
  const named = [at('beta', 'ws://named'), at('beta', 'ws://connected', true)]
  const more = {
    inFiles: [at('beta', 'ws://file'), at('gamma', 'ws://named')],
    usedBefore: [at('beta', 'ws://before')],
  }
  const { addresses } = await surveyed({ 'ws://alpha': priest('alpha', named) }, ['ws://alpha'], more)
  expect(addresses.of('beta')).toEqual(['ws://before', 'ws://connected', 'ws://named', 'ws://file'])
  expect(addresses.at('ws://named')).toMatchObject({ name: 'beta', parliament: 'p' })
})

test('an address that is named for several priests is the own address only of one that is connected there', async () => {
  const named = [at('beta', 'ws://both'), at('gamma', 'ws://both'), at('gamma', 'ws://both', true)]
  const { addresses } = await surveyed({ 'ws://alpha': priest('alpha', named) }, ['ws://alpha'])
  expect([addresses.of('beta'), addresses.ownOf('beta'), addresses.ownOf('gamma')]).toEqual([
    ['ws://both'],
    [],
    ['ws://both'],
  ])
})

test('a name in another parliament is another priest, and what such a priest says can be left out', async () => {
  const world = { 'ws://alpha': priest('alpha', [at('beta')]), 'ws://other': priest('beta', [at('gamma')], 'q') }
  const { survey, addresses } = await surveyed(world, ['ws://alpha', 'ws://other'])
  expect(addresses.ofMissing).toEqual(['ws://beta', 'ws://gamma'])
  expect(survey.addresses(({ parliament }) => parliament === 'p').all).toEqual(['ws://alpha', 'ws://beta'])
})

test('if the user has given only addresses with TLS, no other is asked without it', async () => {
  const { asked } = await surveyed({ 'wss://alpha': priest('alpha', [at('beta')]) }, ['wss://alpha'])
  expect(asked).toEqual(['wss://alpha', 'wss://beta'])
})
