import { MemoryNetwork } from '@paxon/messenger'
import { order } from '../../../../examples/inventory/order.js'
import { citizenOf, settled } from '../../../../testing/citizen/citizen.ts'
import { blockOf, run } from '../../../../testing/citizen/manual.ts'
import { Island } from '../../../../testing/priest/island.ts'

/** What the examples are made of, when something fails. The programs themselves run in checks/installed.test.ts. */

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

test('the recipe for a stock sells no more than there is, also if a product is on two lines', async () => {
  const { island, ada } = await setUp()
  const log = jest.fn()
  await settled(island, run(blockOf('TASKS', 'A quota or a stock'), { citizen: ada, console: { log } }))
  expect(log.mock.calls.flat()).toEqual([true, false, true])
  expect((await settled(island, ada.get('stock/olives'))).value).toBe('0')
})
