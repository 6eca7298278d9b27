import { askClients } from '@paxon/citizen'
import { RELEASE } from '@paxon/wire'
import { RightsIsland, SECRET, secretOf } from '../../../testing/citizen/rights-island.ts'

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
  expect((await ask()).clients[0]).toMatchObject({ recent: { writes: 2, refusals: 1 } })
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

test.each(['entry', 'account'])('an %s is told its own clients and rights, and nothing of others', async (kind) => {
  const { follower } = island
  const admin = island.as('shared', follower, { name: 'admin' })
  const [team, limits] = kind === 'entry' ? ['billing', { rate: null }] : ['shop', { rate: 50 }]
  const secret =
    kind === 'entry'
      ? secretOf(team)
      : (await settled(admin.accounts.add(team, { write: ['shop/'], ...limits }))).secret
  await settled(island.as(team, follower, { secret, name: 'worker' }).acquire(`${team}/a`))
  await settled(admin.acquire(`${team}/b`))
  const asker = new Map([[follower.name, island.as(team, follower, { secret, name: 'asker', learn: false })]])
  const { clients, leftOut, untold } = await settled(askClients(asker, {}))
  expect([clients.map(({ name, locks }) => [name, ...locks]), leftOut, untold]).toEqual([
    [['worker', `${team}/a`], ['asker']],
    0,
    [],
  ])
  const leases = (await ask()).clients.flatMap((client) => client.leases)
  expect(leases).toHaveLength(2)
  expect((await settled(askClients(asker, { leases }))).clients).toMatchObject([{ name: 'worker' }])

  const raw = island.rawWith(secret, follower)
  raw.say({ type: 'status', id: 1, clients: {} }, { type: 'status', id: 2, rights: true })
  const [list, status] = [await raw.reply(1), await raw.reply(2)]
  const rights = { isAccount: kind === 'account', read: [`${team}/`], write: [`${team}/`], ...limits }
  expect([list, status]).toMatchObject([{ status: { law: null } }, { status: { law: null, rights } }])
  expect(JSON.stringify([list, status])).not.toContain('rightsDigest')
  expect(list.type === 'status' && 'body' in list && Buffer.from(list.body).toString()).not.toMatch(/entries|admin/)
})

test('a team that asks for lists without end leaves room for others', async () => {
  const asker = island.rawAs('billing')
  asker.say(...Array.from({ length: 100 }, (_, i) => ({ type: 'status', id: i + 1, clients: {} }) as const))
  expect([await asker.reply(8), await asker.reply(9)]).toMatchObject([{ type: 'status' }, { code: 'OVERLOADED' }])
})

test('the digest of the rights changes with prefixes and secrets, and not with their order or the main secrets', () => {
  const { priest } = island.follower
  const [one, two] = [secretOf('one'), secretOf('two')]
  const digestWith = (secrets: string[], write: string[], acceptSecrets: string[] = []) => {
    priest.setSecrets({ secret: SECRET, acceptSecrets, rights: { billing: { secrets, write } } })
    return priest.status().rightsDigest
  }
  const digest = digestWith([one, two], ['a/', 'b/'])
  expect(digestWith([two, one], ['b/', 'a/'], [secretOf('next')])).toBe(digest)
  expect(new Set([digest, digestWith([one], ['a/', 'b/']), digestWith([one, two], ['a/'])]).size).toBe(3)
})

test('metrics show the fullest prefix, and what the store refuses', async () => {
  const admin = island.as('shared', island.president)
  const metrics = () => island.president.priest.metrics()
  expect(await metrics()).not.toMatch(/^paxon_prefix_used_ratio/m)
  for (const [prefix, bytes] of Object.entries({ a: 1_000_000, b: 100_000 }))
    await settled(admin.limitPrefix(prefix, bytes))
  await settled(admin.put('b', 'v'.repeat(90_000)))
  await expect(settled(admin.put('b2', 'v'.repeat(90_000)))).rejects.toMatchObject({ code: 'REFUSED_BY_LAW' })
  await island.pass(200)
  expect(await metrics()).toMatch(/^paxon_store_refused_total 1$.*^paxon_prefix_used_ratio 0.9$/ms)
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
