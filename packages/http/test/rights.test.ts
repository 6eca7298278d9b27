import { httpToken } from '@paxon/messenger'
import { rightsOf, SECRET, secretOf } from '../../../testing/citizen/rights-island.ts'
import { eventually } from '../../../testing/eventually.js'
import { HttpIsland, head, refused } from '../../../testing/http/http-island.ts'

/** What happens when secrets and rights change. Each route meets each kind of right in the table of the library. */

const PREFIXES = { ada: { write: ['a/'] }, bob: { write: ['a/'] } }
const LONG = 600_000

let island: HttpIsland
beforeAll(async () => {
  island = await HttpIsland.start({ secret: SECRET })
})
beforeEach(() =>
  island.priest.setSecrets({ secret: SECRET, acceptSecrets: [secretOf('old')], rights: rightsOf(PREFIXES) }),
)
afterAll(() => island.stop())

const authorization = (name: string) => `Bearer ${httpToken(secretOf(name))}`
const as = (name: string) => ({ headers: { authorization: authorization(name) } })
const send = (name: string, line: string, body = '') =>
  island.raw(head(line, `authorization: ${authorization(name)}`, `content-length: ${body.length}`) + body)

async function watchAs(name: string) {
  const raw = await send(name, 'GET /v1/watch?prefix=a/')
  await raw.gets('"state"')
  return raw
}

const waitersBecome = (count: number) =>
  eventually('the queue', async () => (await island.call('lockStatus', { name: 'a/l' })).waitingCount === count || null)

test('a token that is no longer accepted loses its connections, its streams and its waits for locks', async () => {
  const { lease } = await island.call('lock', { name: 'a/l', ttlMs: LONG })
  const idle = await send('old', 'GET /v1/keys/none')
  await idle.gets('404')
  const [stream, staying] = [await watchAs('old'), await watchAs('ada')]
  const waiter = await send('old', 'POST /v1/lock', JSON.stringify({ name: 'a/l', ttlMs: LONG }))
  await waitersBecome(1)
  expect(island.priest.status().onOtherSecrets).toBe(3)
  island.priest.setSecrets({ secret: SECRET, rights: rightsOf(PREFIXES) })
  await Promise.all([idle, stream, waiter].map((raw) => raw.closed()))
  await waitersBecome(0)
  expect(await island.ask('/v1/keys/none', as('old'))).toMatchObject(refused(401, 'WRONG_SECRET'))
  await island.call('put', { key: 'a/k', value: 'later' })
  await staying.gets('later')
  await island.call('end', { lease })
})

test('a connection rests on the token of its last request', async () => {
  const raw = await send('old', 'GET /v1/keys/none')
  await raw.gets('404')
  raw.socket.write(head('GET /v1/watch?key=a/moved', `authorization: ${authorization('shared')}`))
  await raw.gets('"state"')
  island.priest.setSecrets({ secret: SECRET })
  await island.call('put', { key: 'a/moved', value: 'still there' })
  await raw.gets('still there')
})

test('the streams of an entry end when it changes or goes, and it works again when it is back', async () => {
  const streams = [await watchAs('ada'), await watchAs('bob')]
  island.priest.setSecrets({ secret: SECRET, rights: rightsOf({ ada: { read: ['a/'] } }) })
  await Promise.all(streams.map((raw) => raw.closed()))
  // Not by `fetch`, which might send it over a connection that is just being closed.
  const put = async (name: string) => (await send(name, 'PUT /v1/keys/a/k')).gets('}')
  expect(await put('ada')).toMatch(/^HTTP\/1.1 403.*"FORBIDDEN".*ada.*a\/k/s)
  expect(await put('bob')).toMatch(/^HTTP\/1.1 401/)
  island.priest.setSecrets({ secret: SECRET, rights: rightsOf(PREFIXES) })
  for (const name of ['ada', 'bob']) expect(await put(name)).toMatch(/^HTTP\/1.1 200/)
  await watchAs('bob')
})

test('a lease has ended for the tokens of other entries', async () => {
  const { lease, token } = (await island.post('lock', { name: 'a/own', ttlMs: LONG }, as('ada'))).json
  expect(await island.post('renew', { lease }, as('bob'))).toMatchObject(refused(410, 'LEASE_ENDED'))
  await island.post('end', { lease }, as('bob'))
  expect(await island.post('renew', { lease, token }, as('ada'))).toMatchObject({ status: 200 })
})

test('the lease of a lock has ended for an entry from which its prefix was taken', async () => {
  const { lease } = (await island.post('lock', { name: 'a/taken', ttlMs: LONG }, as('ada'))).json
  island.priest.setSecrets({ secret: SECRET, rights: rightsOf({ ada: { write: ['b/'] } }) })
  // The change has closed the connections of this entry, so fetch must not use its old one.
  await (await send('ada', 'POST /v1/renew', JSON.stringify({ lease }))).gets('LEASE_ENDED')
})
