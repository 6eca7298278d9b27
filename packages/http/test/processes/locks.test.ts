import { eventually } from '../../../../testing/eventually.js'
import { HttpIsland, head, linesOf, refused } from '../../../../testing/http/http-island.ts'

let island: HttpIsland
beforeAll(async () => {
  island = await HttpIsland.start()
})
afterAll(() => island.stop())

const LONG = 600_000
const comesTo = (name: string, holders: number, waiting: number) =>
  eventually(`${holders} holders and ${waiting} waiting`, async () => {
    const status = await island.call('lockStatus', { name })
    return status.holders.length === holders && status.waiting.length === waiting ? status : null
  })

test('each lock has a lease of its own, and is given back by ending that lease', async () => {
  const one = await island.call('lock', { name: 'one', ttlMs: LONG, value: 'ada' })
  const two = await island.call('lock', { name: 'two', ttlMs: LONG })
  expect(two.lease).not.toBe(one.lease)
  expect(await island.post('lock', { name: 'one', waitMs: 0, ttlMs: LONG })).toMatchObject(refused(409, 'LOCKED'))
  expect(await island.post('lock', { name: 'one', waitMs: 20, ttlMs: LONG })).toMatchObject(refused(409, 'LOCKED'))
  await island.metricBecomes('paxon_leases', 2)
  expect(await island.call('renew', { lease: one.lease })).toMatchObject({ locks: [{ name: 'one', token: one.token }] })
  expect(await island.post('renew', { lease: one.lease, token: two.token })).toMatchObject(refused(410, 'LEASE_ENDED'))
  expect(await island.call('end', { lease: one.lease })).toMatchObject({ ended: true })
  expect(await island.post('renew', { lease: one.lease })).toMatchObject(refused(410, 'LEASE_ENDED'))
  // A late copy of the end frees nothing.
  const again = await island.call('lock', { name: 'one', ttlMs: LONG })
  expect(await island.call('end', { lease: one.lease })).toMatchObject({ ended: false })
  expect(await comesTo('one', 1, 0)).toMatchObject({ holders: [{ token: again.token }] })
  for (const { lease } of [again, two]) await island.call('end', { lease })
})

test('readers share a lock, are listed, and one that is freed learns it from its renewal', async () => {
  const reader = { name: 'read/a', mode: 'shared', ttlMs: LONG }
  const [one, two] = [await island.call('lock', reader), await island.call('lock', reader)]
  const listed = []
  for await (const line of linesOf(await island.open('/v1/locks?prefix=read/'))) listed.push(line)
  const holders = [one, two].map(({ token, lease }) => ({ token, lease, mode: 'shared' }))
  expect(listed).toMatchObject([{ name: 'read/a', holders, waiting: [] }])
  expect(await island.call('unlock', { name: 'read/a', token: one.token })).toMatchObject({ freed: 1 })
  expect(await island.post('renew', { lease: one.lease, token: one.token })).toMatchObject(refused(410, 'LEASE_ENDED'))
  await island.call('renew', { lease: two.lease, token: two.token })
  for (const { lease } of [one, two]) await island.call('end', { lease })
  expect(await island.ask('/v1/locks?prefix=read/')).toMatchObject({ status: 200, text: '' })
})

test('the door renews nothing that it has handed over, also while the connection stays', async () => {
  await island.call('lock', { name: 'dead', ttlMs: 1_000 })
  const { lease } = await island.call('lease', { ttlMs: 1_000 })
  await island.post('put', { key: 'alive', value: '', lease })
  await island.metricBecomes('paxon_leases', 0)
  await comesTo('dead', 0, 0)
  expect(await island.ask('/v1/keys/alive')).toMatchObject({ status: 404 })
  expect(await island.ask(`/v1/keys/alive?lease=${lease}`, { method: 'PUT' })).toMatchObject(
    refused(410, 'LEASE_ENDED'),
  )
})

test('a holder keeps its lock when its connection closes, and a waiter loses its place and its lease', async () => {
  const body = JSON.stringify({ name: 'kept', ttlMs: LONG })
  const request = head('POST /v1/lock', `content-length: ${body.length}`) + body
  const holder = await island.raw(request)
  const held = JSON.parse((await holder.gets('validMs')).split('\r\n\r\n')[1] ?? '')
  holder.socket.destroy()
  const waiter = await island.raw(request)
  await comesTo('kept', 1, 1)
  waiter.socket.destroy()
  await comesTo('kept', 1, 0)
  await island.metricBecomes('paxon_leases', 1)
  await island.call('renew', { lease: held.lease, token: held.token })
  await island.call('end', { lease: held.lease })
})

test('the door renews the lease of a request that waits, and validMs counts from the request', async () => {
  const ttlMs = 1_000
  const askedAt = performance.now()
  const first = await island.call('lock', { name: 'wait', ttlMs: LONG })
  expect(first.validMs).toBeGreaterThanOrEqual(0.8 * LONG)
  expect(first.validMs).toBeLessThanOrEqual(0.8 * LONG + 0.9 * (performance.now() - askedAt))
  const sentAt = performance.now()
  const waiting = island.call('lock', { name: 'wait', ttlMs })
  await comesTo('wait', 1, 1)
  // This lease begins later, so the waiter's would have ended before it without renewals.
  const { lease } = await island.call('lease', { ttlMs })
  await island.post('put', { key: 'hourglass', value: '', lease })
  await eventually('the end of a lease', async () => (await island.ask('/v1/keys/hourglass')).status === 404 || null)
  await island.call('end', { lease: first.lease })
  const { validMs, token } = await waiting
  expect(token).toBeGreaterThan(first.token)
  // The door has renewed it within the last four fifths of its TTL, and the request has waited for more than a TTL.
  expect(validMs).toBeGreaterThanOrEqual(0.8 * ttlMs + 0.9 * 0.2 * ttlMs - 1)
  expect(validMs).toBeLessThanOrEqual(0.8 * ttlMs + 0.9 * (performance.now() - sentAt))
})
