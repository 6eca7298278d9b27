import assert from 'node:assert/strict'
import createClient from 'openapi-fetch'
import type { paths } from './paxon.js'

/** Makes each call through the types that were generated from the description, and prints the routes that it has used. */

const client = createClient<paths>({
  baseUrl: process.argv[2],
  headers: { authorization: `Bearer ${process.argv[3]}` },
})
client.use({ onRequest: ({ request, schemaPath }) => void console.log(request.method, schemaPath) })

async function done<T>(call: Promise<{ data?: T; error?: unknown }>): Promise<T> {
  const { data, error } = await call
  assert.ok(data !== undefined, JSON.stringify(error))
  return data
}

const params = { path: { key: 'a/b c?ü' } }
const asText = { bodySerializer: (body: string) => body, headers: { 'content-type': 'text/plain' } }
const { key } = params.path
await done(client.PUT('/v1/keys/{key}', { params: { ...params, query: { ttlMs: 600_000 } }, body: 'blue', ...asText }))
assert.equal(await done(client.GET('/v1/keys/{key}', { params, parseAs: 'text' })), 'blue')
const { value, version } = await done(client.POST('/v1/get', { body: { key, level: 'linearizable' } }))
assert.ok(value === 'blue' && version !== null)
assert.equal((await done(client.POST('/v1/cas', { body: { key, ifVersion: version, to: 'red' } }))).ok, true)
assert.equal((await done(client.DELETE('/v1/keys/{key}', { params }))).deleted, true)

const { lease } = await done(client.POST('/v1/lease', { body: { ttlMs: 600_000 } }))
const put = await done(client.POST('/v1/put', { body: { key: 'n', value: '1', lease } }))
assert.equal((await done(client.POST('/v1/increment', { body: { key: 'n', by: 2 } }))).value + 1, 4)
const transaction = { if: [{ key: 'n', is: '3' }], then: [{ increment: 'n' }, { get: 'n' }] }
assert.equal((await done(client.POST('/v1/transact', { body: transaction }))).results.length, 2)
assert.equal((await done(client.POST('/v1/list', { body: { prefix: 'n' } }))).entries[0]?.value, '4')
const query = { key: 'n', after: put.decree }
const stream = await done(client.GET('/v1/watch', { params: { query }, parseAs: 'stream' }))
for await (const part of stream ?? []) {
  assert.match(Buffer.from(part).toString(), /^\{"kind":/)
  break
}
assert.match(await done(client.GET('/v1/history', { params: { query: { key: 'n' } }, parseAs: 'text' })), /"key":"n"/)
assert.match(
  await done(client.GET('/v1/past', { params: { query: { key: 'n', before: 1 } }, parseAs: 'text' })),
  /"kind":"end"/,
)
assert.equal((await done(client.POST('/v1/delete', { body: { key: 'n' } }))).deleted, true)

const held = await done(client.POST('/v1/lock', { body: { name: 'l', mode: 'exclusive', ttlMs: 600_000 } }))
assert.equal((await client.POST('/v1/lock', { body: { name: 'l', waitMs: 0 } })).error?.error.code, 'LOCKED')
assert.equal((await done(client.POST('/v1/renew', { body: { lease: held.lease } }))).locks[0]?.token, held.token)
assert.equal((await done(client.POST('/v1/lockStatus', { body: { name: 'l' } }))).holders[0]?.lease, held.lease)
assert.equal(JSON.parse(await done(client.GET('/v1/locks', { parseAs: 'text' }))).name, 'l')
assert.equal((await done(client.POST('/v1/unlock', { body: { name: 'l', token: held.token } }))).freed, 1)
assert.equal((await done(client.GET('/v1/priests'))).priests.length, 1)
assert.equal((await done(client.POST('/v1/end', { body: { lease } }))).ended, true)
