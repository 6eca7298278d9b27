import { httpToken } from '@paxon/messenger'
import { eventually } from '../../../testing/eventually.js'
import { HttpIsland, refused, SECRET } from '../../../testing/http/http-island.ts'

let island: HttpIsland
afterEach(() => island.stop())

test('the history has a line for each change, and a last one with its reach', async () => {
  island = await HttpIsland.start({ limits: { historiesMax: 1 } })
  const citizen = island.citizen()
  const [put, deleted] = [await citizen.put('a/k', '1'), await citizen.delete('a/k')]
  const lines = async (query: string) =>
    (await island.ask(`/v1/history?${query}`)).text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
  const change = { kind: 'change', time: expect.stringMatching(/Z$/), who: null, key: 'a/k' }
  const all = [
    { ...change, decree: put.decree, operation: 'put', value: '1' },
    { ...change, decree: deleted.decree, operation: 'delete', value: null },
    { kind: 'end', from: 1, to: deleted.decree, since: change.time },
  ]
  expect(await lines('prefix=a/')).toEqual(all)
  expect(await lines(`key=a/k&after=${put.decree}`)).toEqual(all.slice(1))
  const cursor = `p${(await citizen.status()).parliament}.${put.decree - 1}`
  expect(await lines(`key=a/k&after=${cursor}`)).toEqual(all)
  for (const plus of ['%2B', '+']) expect(await lines(`key=a/k&after=${cursor}${plus}1`)).toEqual(all.slice(1))
  expect(await lines('key=other')).toEqual(all.slice(2))
  for (const query of ['', 'key=a&after=99'])
    expect(await island.ask(`/v1/history?${query}`)).toMatchObject(refused(400, 'BAD_REQUEST'))
})

test('a reader that stalls keeps its place among the few that are served, until it leaves', async () => {
  island = await HttpIsland.start({ limits: { historiesMax: 1 } })
  const citizen = island.citizen()
  for (let i = 0; i < 20; i++) await citizen.put('k', 'x'.repeat(1_000_000))
  const stalled = await island.open('/v1/history?key=k')
  expect(await island.ask('/v1/history?key=other')).toMatchObject(refused(503, 'OVERLOADED'))
  await stalled.body?.cancel()
  await island.metricBecomes('paxon_watches', 0)
  // The reading may end an iteration of the event loop after its watch.
  await eventually('a free place', async () => (await island.ask('/v1/history?key=other')).status === 200)
})

test('no line of JSON has a character at which some readers split it', async () => {
  island = await HttpIsland.start()
  const [citizen, text] = [island.citizen(), 'a\u0085\u2028\u2029']
  await citizen.put(text, text)
  await citizen.acquire(text, { value: text })
  for (const route of ['history', 'locks'])
    expect((await island.ask(`/v1/${route}?prefix=a`)).text.match(/"a\\u0085\\u2028\\u2029"/g)).toHaveLength(2)
})

test('the past has a line for each key, and a last one that says that the state is whole', async () => {
  island = await HttpIsland.start()
  const citizen = island.citizen()
  const [kept, expiring] = [await citizen.put('a/k', '1'), await citizen.put('a/t', '2', { ttlMs: 60_000 })]
  const { decree } = await citizen.deletePrefix('a/')
  const { text } = await island.ask(`/v1/past?prefix=a/&before=${decree}`)
  expect(
    text
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toEqual([
    { kind: 'entry', key: 'a/k', value: '1', version: kept.decree, lifetime: 'permanent' },
    { kind: 'entry', key: 'a/t', value: '2', version: expiring.decree, lifetime: 'ttl' },
    { kind: 'end', decree: decree - 1 },
  ])
  for (const query of ['key=a', 'before=1', 'key=a&before=0', 'key=a&before=99'])
    expect(await island.ask(`/v1/past?${query}`)).toMatchObject(refused(400, 'BAD_REQUEST'))
})

test('a history is not asked of other priests before the rights of the caller are checked', async () => {
  island = await HttpIsland.start({ priests: 3, secret: SECRET })
  const { secret } = await island
    .citizen(island.priest, { at: `ws://127.0.0.1:${island.priest.port}`, secret: SECRET })
    .accounts.add('page', { read: ['cfg/'] })
  island.token = httpToken(secret)
  const { history } = (island.priest as unknown as { member: { store: { history: object } } }).member.store
  Object.defineProperty(history, 'from', { value: 100 })
  // The door's own client rejects a cursor of another parliament before it shows the key to the priest.
  const ask = (key: string) => island.ask(`/v1/history?key=${key}&after=p${'0'.repeat(32)}.1`)
  expect(await ask('payroll/a')).toMatchObject(refused(403, 'FORBIDDEN'))
  expect(await ask('cfg/a')).toMatchObject(refused(410, 'STATE_GONE'))
})
