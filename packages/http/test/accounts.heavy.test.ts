import type { Citizen } from '@paxon/citizen'
import { httpToken } from '@paxon/messenger'
import type { HttpHost } from '@paxon/priest'
import { eventually } from '../../../testing/eventually.js'
import { HttpIsland, head, refused, SECRET } from '../../../testing/http/http-island.ts'
import { Watches } from '../../../testing/internals.ts'

let island: HttpIsland
let admin: Citizen
/** Lets the law of the priest with the door go on. */
let goOn = () => {}

beforeEach(async () => {
  island = await HttpIsland.start({ priests: 3, secret: SECRET })
  const [, president = island.priest] = island.priests
  admin = island.citizen(president, { at: president.address.citizens, secret: SECRET })
  await admin.preside(president.name)
  island.token = httpToken((await admin.accounts.add('billing', { write: ['billing/'] })).secret)
})
afterEach(async () => {
  goOn()
  jest.restoreAllMocks()
  await island.stop()
})

function stallLaw(): void {
  island.lagging = [island.priest]
  island.firstDiskGoesOn = new Promise((resolve) => {
    goOn = resolve
  })
}

const put = (value: string, deadlineMs = 10_000) => island.post('put', { key: 'billing/a', value, deadlineMs })

test('a change waits for a follower unless the test asks for its lag', async () => {
  stallLaw()
  island.lagging = []
  const change = admin.accounts.rotate('billing').then(({ decree }) => island.priest.status().applied - decree)
  await eventually('the rotation', async () => (await admin.accounts.list()).accounts[0]?.isRotating ?? false)
  goOn()
  expect(await change).toBeGreaterThanOrEqual(0)
})

test('a new token works at once, and is not called wrong by a priest that cannot catch up', async () => {
  island.lagging = [island.priest]
  island.token = httpToken((await admin.accounts.add('mail', { write: ['billing/'] })).secret)
  expect(await put('1')).toMatchObject({ status: 200 })
  stallLaw()
  island.token = httpToken((await admin.accounts.add('shop', { write: ['billing/'] })).secret)
  expect(await put('2')).toMatchObject(refused(503, 'BEHIND', /new account/))
  goOn()
  await eventually('the write', async () => (await put('3')).status === 200)
  island.token = httpToken('a secret of nobody at all')
  expect(await put('4')).toMatchObject(refused(401, 'WRONG_SECRET'))
})

test('the write of an old token is not repeated with the access of the new one', async () => {
  const [old, fresh] = [island.token, httpToken((await admin.accounts.rotate('billing')).secret)]
  island.token = fresh
  await put('new')
  stallLaw()
  await admin.accounts.finishRotation('billing', { force: true })
  const kept = put('kept')
  island.token = old
  const ended = put('old').catch(() => 'closed')
  const isRefused = async () => Number(await island.metric('paxon_refused_total{code="BEHIND"}')) > 0
  const isWritten = async () => (await admin.get('billing/a')).value === 'old'
  await eventually('the outcome of the old write', async () => (await isRefused()) || (await isWritten()))
  goOn()
  expect([await ended, (await kept).status]).toEqual(['closed', 200])
  const values = []
  for await (const { value } of admin.history({ key: 'billing/a' })) values.push(value)
  expect(values).toEqual(['new', 'kept'])
})

test('what other priests have beyond the removal is not relayed to a watch', async () => {
  // A periodic progress report would end the relay before the removal.
  jest.spyOn(Watches.prototype, 'tick').mockImplementation(() => {})
  await put('before')
  await island.citizen().get('billing/a', { atLeast: (await admin.get('billing/a')).decree })
  const priest = island.priest as unknown as Pick<HttpHost, 'peersFor'> & { parts: { ledger: { read: unknown } } }
  priest.parts.ledger.read = (_after: number, _bytes: number, done: (read: object, error: Error) => void) =>
    done({ decrees: [] }, new Error('unreadable', { cause: new Error('a wrong checksum') }))
  stallLaw()
  const watch = await island.raw(head('GET /v1/watch?key=billing/a&after=0', `authorization: Bearer ${island.token}`))
  await watch.gets('"before"')
  await admin.accounts.remove('billing')
  await admin.put('billing/a', 'later')
  // The relay has the change once the priests that it may be connected to have it.
  for (const other of island.priests.slice(1)) await island.citizen(other).get('billing/a', { level: 'decree' })
  await admin.put('billing/b', 'and a moment more')
  goOn()
  expect(await watch.closed()).not.toContain('later')
})

test('a limit is no load, and a change of it closes no connection', async () => {
  const watch = await island.raw(head('GET /v1/watch?key=billing/a', `authorization: Bearer ${island.token}`))
  await watch.gets('"state"')
  await admin.accounts.set('billing', { bandwidth: 100, read: ['cfg/'] })
  await put('x'.repeat(10_000))
  expect(await put('1', 300)).toMatchObject(refused(503, 'OVERLOADED', /limited to 100 bytes/))
  await watch.gets('xxx')
  expect(island.logged.filter(({ event }) => event === 'busiest clients')).toEqual([])
})

test('a caller that has used the older token and left is remembered', async () => {
  stallLaw()
  const { decree } = await admin.accounts.rotate('billing')
  // A priest watches the older secret only once its own law has the rotation, which may be after the answer.
  expect(island.priest.status().applied).toBeLessThan(decree)
  goOn()
  await eventually('the rotation', () => island.priest.status().applied >= decree)
  const headers = [`authorization: Bearer ${island.token}`, 'user-agent: cron.py', 'connection: close']
  await (await island.raw(head('GET /v1/keys/billing/a', ...headers))).gets('HTTP/1.1 404')
  await island.metricBecomes('paxon_http_connections', 0)
  const uses = [{ label: expect.stringMatching(/^cron\.py \(HTTP/), priests: [island.priest.name], isConnected: false }]
  expect((await admin.accounts.list()).accounts).toMatchObject([{ clients: [], olderSecretUses: uses }])
  await expect(admin.accounts.finishRotation('billing', { unusedForMs: 60_000 })).rejects.toThrow(/cron\.py/)
})

test.each([
  ['operate', 200],
  ['backup', 403],
])('the right %s reaches no key, and only that of an operator lists and frees a lock', async (right, status) => {
  const { version } = await admin.put('billing/a', '1')
  const { token } = await admin.acquire('billing/job')
  island.token = httpToken((await admin.accounts.add('ada', { [right]: true })).secret)
  const key = 'billing/a'
  for (const [call, given] of Object.entries({ put: { key, value: '2' }, get: { key }, lock: { name: 'billing/b' } }))
    expect({ call, ...(await island.post(call, given)) }).toMatchObject({ call, status: 403 })
  for (const path of [`history?key=${key}`, `watch?key=${key}`, `past?key=${key}&before=${version + 1}`])
    expect({ path, ...(await island.ask(`/v1/${path}`)) }).toMatchObject({ path, status: 403 })
  expect(await island.ask('/v1/locks')).toMatchObject({ status })
  const once = { headers: { 'idempotency-key': 'first' } }
  expect(await island.post('unlock', { name: 'billing/job', token }, once)).toMatchObject({ status })
  expect((await admin.lockStatus('billing/job')).holders).toHaveLength(status === 200 ? 0 : 1)
})
