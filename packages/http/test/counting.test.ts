import { askClients } from '@paxon/citizen'
import { eventually } from '../../../testing/eventually.js'
import { HttpIsland, SECRET } from '../../../testing/http/http-island.ts'

let island: HttpIsland

beforeAll(async () => {
  island = await HttpIsland.start({ secret: SECRET })
})
afterAll(() => island.stop())

const as = (agent: string, init: RequestInit = {}) => ({ ...init, headers: { 'user-agent': agent } })
const listed = async (leases?: number[]) =>
  (await askClients(new Map([['alpha', island.citizen()]]), { leases })).clients

test('each program that calls over HTTP is one client, and the door itself is none', async () => {
  const put = (n: number) =>
    island.ask(`/v1/keys/cache%2F${n}`, as('filler/1', { method: 'PUT', body: 'x'.repeat(999) }))
  await Promise.all([1, 2, 3].map(put))
  await island.post('transact', { then: [{ put: 'cache/4', value: '' }] }, as('filler/1'))
  await island.post('get', { nonsense: 1 }, as('reader/1'))
  const watching = new AbortController()
  await island.open('/v1/watch?prefix=settings/', as('reader/1', { signal: watching.signal }))
  const [filler, reader, ...others] = await listed()
  const address = expect.stringMatching(/^127\.0\.0\.1:\d+$/)
  expect(filler).toMatchObject({
    via: 'http',
    name: 'filler/1',
    address,
    recent: { writes: 4, passed: 4 },
    lastKey: 'cache/4',
  })
  expect(filler?.total.writtenBytes).toBeGreaterThan(3_000)
  expect(reader).toMatchObject({
    name: 'reader/1',
    recent: { reads: 2, refusals: 1 },
    watches: 1,
    lastKey: 'settings/',
  })
  expect(reader?.total.sentBytes).toBeGreaterThan(0)
  expect(others).toMatchObject([{ via: 'socket', pid: process.pid }])
  watching.abort()
  await eventually('the end of the watch', async () => (await listed()).every(({ watches }) => watches === 0) || null)
})

test('a lock names the caller that holds it, the one that waits, and whoever renews it later', async () => {
  const { lease } = (await island.post('lock', { name: 'job', ttlMs: 60_000 }, as('holder'))).json
  expect(await listed([lease])).toMatchObject([{ name: 'holder', locks: ['job'] }])
  const waiting = island.post('lock', { name: 'job' }, as('waiter'))
  const locks = () => island.citizen().listLocks().next()
  const waiter = await eventually('it waits', async () => (await locks()).value?.waiting[0] ?? null)
  expect(await listed([waiter.lease])).toMatchObject([{ name: 'waiter', locks: [] }])
  await island.post('renew', { lease }, as('renewer'))
  expect(await listed([lease])).toMatchObject([{ name: 'renewer' }])
  await island.post('end', { lease })
  await waiting
})

test('each route that passes a decree counts as a write of its caller', async () => {
  const post = async (route: string, body: object) => {
    const { json } = await island.post(route, body, as('writer'))
    expect(json.error).toBeUndefined()
    return json
  }
  await post('put', { key: 'a', value: '1' })
  await post('cas', { key: 'a', if: '1', to: '2' })
  await post('increment', { key: 'a' })
  await post('delete', { key: 'a' })
  const { lease } = await post('lease', {})
  const { token } = await post('lock', { name: 'counted' })
  await post('unlock', { name: 'counted', token })
  await post('end', { lease })
  const writer = (await listed()).find(({ name }) => name === 'writer')
  expect(writer?.recent).toMatchObject({ writes: 8, passed: 8, reads: 0 })
})

test.each(['', 'x'])('a long key that begins with "%s" is cut between characters', async (start) => {
  await island.post('get', { key: start + '😀'.repeat(100) }, as(`emoji/${start}`))
  expect((await listed()).find(({ name }) => name === `emoji/${start}`)?.lastKey).toMatch(/😀…$/u)
})
