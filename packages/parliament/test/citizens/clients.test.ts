import { askClients } from '@paxon/citizen'
import { RELEASE } from '@paxon/wire'
import { RightsIsland } from '../../../../testing/citizen/rights-island.js'

let island: RightsIsland

beforeEach(async () => {
  island = await RightsIsland.with({ billing: { write: ['billing/'] } })
})
afterEach(() => island.closeCitizens())

async function settled<T>(call: Promise<T>): Promise<T> {
  let isOver = false
  void call.finally(() => (isOver = true)).catch(() => {})
  await island.until(() => isOver, 30_000)
  return call
}

function ask(secret = 'shared', question = {}) {
  const priests = island.names.map((name) => [name, island.as(secret, island.host(name), { learn: false })] as const)
  return settled(askClients(new Map(priests), { ...question, deadlineMs: 1_000 }))
}

test('a client is listed with its entry, its counts, its watches and its locks, also without a majority', async () => {
  const { follower } = island
  const billing = island.as('billing', follower, { name: 'invoices', learn: false })
  await settled(billing.watch({ prefix: 'billing/' }).next())
  await settled(billing.acquire('billing/run', { ttlMs: 3_600_000 }))
  await settled(billing.put('billing/a', 'x'.repeat(500)))
  await expect(settled(billing.get('other'))).rejects.toMatchObject({ code: 'FORBIDDEN' })
  expect((await ask()).clients[0]).toMatchObject({ recent: { writes: 3, refusals: 1 } })
  const others = island.names.filter((name) => name !== follower.name)
  for (const name of others) island.host(name).priest.setPresent(false)
  const { clients, untold } = await ask()
  expect(untold).toMatchObject(others.map((priest) => ({ priest, why: 'no answer' })))
  expect(clients[0]).toMatchObject({
    name: 'invoices',
    release: RELEASE,
    pid: null,
    entry: 'billing',
    priests: [follower.name],
    lastKey: 'other',
    watches: 1,
    leaseCount: 1,
    locks: ['billing/run'],
  })
  expect(clients[0]?.total.writtenBytes).toBeGreaterThan(500)
})

test('an entry of the rights is told no clients', async () => {
  expect(await ask('billing')).toMatchObject({ clients: [], untold: island.names.map(() => ({ why: 'forbidden' })) })
})

test('a client names its leases to the next priest, hours before it renews them', async () => {
  const { follower } = island
  const holder = island.as('shared', follower, { name: 'holder', learn: true })
  const { id } = await settled(holder.lease({ ttlMs: 86_400_000 }))
  follower.priest.setPresent(false)
  await settled(holder.get('a'))
  expect((await ask('shared', { leases: [id] })).clients).toMatchObject([{ name: 'holder', leases: [id] }])
})

test('the names of clients are in no metric', async () => {
  await settled(island.as('shared', island.president, { name: 'invoices' }).put('a', 'b'))
  expect(await island.president.priest.metrics()).not.toContain('invoices')
})

test('a priest makes only so many lists, and when it refuses for load its log names the busiest on one line', async () => {
  const { president } = island
  await settled(island.as('shared', president, { name: 'flood\n\u001b[2J' }).put('a', 'x'.repeat(100_000)))
  const asker = island.rawAs('shared', president)
  asker.say(...Array.from({ length: 100 }, (_, i) => ({ type: 'status', id: i + 1, clients: {} }) as const))
  expect([await asker.reply(64), await asker.reply(65)]).toMatchObject([{ type: 'status' }, { code: 'OVERLOADED' }])
  expect(president.lines.filter(({ event }) => event === 'busiest clients')).toMatchObject([
    { how: 'refuses', clients: { 0: { writes: 1 } }, msg: expect.stringMatching(/^[ -~]*flood\\n\\u001b[ -~]*$/) },
  ])
})
