import { MemoryNetwork } from '@paxon/messenger'
import { register } from '../../../../examples/discovery/register.js'
import { order } from '../../../../examples/inventory/order.js'
import { stand } from '../../../../examples/leader/stand.js'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.js'
import { Island } from '../../../../testing/priest/island.js'

/** What the examples are made of, when something fails. The programs themselves run in checks/packed.test.ts. */

const NAMES = ['alpha', 'beta', 'gamma'] as const

async function setUp() {
  const island = await Island.founded(...NAMES)
  const citizen = (host: string) => citizenOf(island, NAMES, { network: new MemoryNetwork(island.hub, host) })
  return { island, ada: citizen('ada'), bob: citizen('bob') }
}

test('examples/inventory: two shops sell each piece once', async () => {
  const { island, ada, bob } = await setUp()
  await settled(island, ada.put('stock/lamp', '5'))
  const buyers = Array.from({ length: 8 }, (_, i) => order(i % 2 === 0 ? ada : bob, 'lamp', String(i)))
  const sold = await settled(island, Promise.all(buyers))
  expect(sold.filter((isSold) => isSold)).toHaveLength(5)
  expect(await settled(island, ada.get('stock/lamp'))).toMatchObject({ value: '0' })
  expect((await settled(island, ada.page({ prefix: 'orders/' }))).entries).toHaveLength(5)
})

test('examples/leader: a program that was cut off loses the lead, and stands again', async () => {
  const { island, ada, bob } = await setUp()
  const leaving = new AbortController()
  const led: string[] = []
  const standing = [ada, bob].map((citizen, i) => {
    const me = ['ada', 'bob'][i] ?? ''
    const lead = (signal: AbortSignal) =>
      new Promise<void>((resolve) => {
        led.push(me)
        signal.addEventListener('abort', () => resolve())
      })
    return stand(citizen, me, lead, leaving.signal)
  })
  await island.until(() => led.length === 1)
  const [first, second] = led[0] === 'ada' ? (['ada', 'bob'] as const) : (['bob', 'ada'] as const)
  const links = (host: string) => NAMES.flatMap((name) => [[host, name] as const, [name, host] as const])
  for (const [from, to] of links(first)) island.hub.cut(from, to)
  await island.until(() => led.length === 2, 30_000)
  for (const [from, to] of links(first)) island.hub.mend(from, to)
  for (const [from, to] of links(second)) island.hub.cut(from, to)
  await island.until(() => led.length === 3, 30_000)
  expect(led).toEqual([first, second, first])
  for (const [from, to] of links(second)) island.hub.mend(from, to)
  leaving.abort()
  await settled(island, Promise.all(standing))
})

test('examples/discovery: a service is on the list as long as it lives, and again after an interruption', async () => {
  const { island, ada, bob } = await setUp()
  const [leaving, end] = [new AbortController(), new AbortController()]
  const seen: string[] = []
  const nodes = bob.json('nodes/').mirror({ prefix: '' }, { signal: end.signal })
  nodes.onChange(() => seen.push([...nodes.values()].join()))
  await settled(island, nodes.ready)
  const registered = register(ada, 'a', 'here', leaving.signal)
  await island.until(() => seen.at(-1) === 'here')
  const links = NAMES.flatMap((name) => [
    ['ada', name],
    [name, 'ada'],
  ])
  for (const [from = '', to = ''] of links) island.hub.cut(from, to)
  await island.until(() => seen.at(-1) === '')
  for (const [from = '', to = ''] of links) island.hub.mend(from, to)
  await island.until(() => seen.at(-1) === 'here')
  leaving.abort()
  await settled(island, registered)
  await island.until(() => seen.at(-1) === '')
  end.abort()
  await settled(island, nodes.done)
  expect(seen).toEqual(['', 'here', '', 'here', ''])
})

test('examples/discovery: a service that leaves while it registers is gone', async () => {
  const { island, ada } = await setUp()
  const leaving = new AbortController()
  const registered = register(ada, 'a', 'here', leaving.signal)
  leaving.abort()
  await settled(island, registered)
  expect(await settled(island, ada.get('nodes/a'))).toMatchObject({ value: null })
})

test('examples/discovery: a service is registered again after an outage that outlasts the deadline of its calls', async () => {
  const { island, ada, bob } = await setUp()
  const leaving = new AbortController()
  const registered = register(ada, 'a', 'here', leaving.signal)
  const url = async () => (await settled(island, bob.json('nodes/').get('a'))).value
  await island.pass(100)
  const links = NAMES.flatMap((name) => [['ada', name] as const, [name, 'ada'] as const])
  for (const [from, to] of links) island.hub.cut(from, to)
  await island.pass(14_000)
  expect(await url()).toBeNull()
  for (const [from, to] of links) island.hub.mend(from, to)
  await island.pass(3_000)
  expect(await url()).toBe('here')
  leaving.abort()
  await settled(island, registered)
  expect(await url()).toBeNull()
})
