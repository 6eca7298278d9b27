import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Citizen, RELAYED } from '@paxon/citizen'
import { STEP_NAMES, STEPS, type StepName, type TransactOperation, VALUE_BYTES_MAX } from '@paxon/law'
import { eventually } from '../../../testing/eventually.js'
import { HttpIsland, head, refused } from '../../../testing/http/http-island.ts'
import { ERROR_STATUSES } from '../src/error-statuses.ts'
import { KEY_PATH } from '../src/route-builders.ts'
import { ROUTES } from '../src/routes.ts'
import { step, stepResult } from '../src/schemas.ts'

let island: HttpIsland
beforeAll(async () => {
  island = await HttpIsland.start()
})
afterAll(() => island.stop())

test('the value of a key is the body of PUT and GET, and a missing key is 404', async () => {
  const { json: put } = await island.ask('/v1/keys/colour', { method: 'PUT', body: 'blue' })
  expect(put).toEqual({ decree: put.version, version: expect.any(Number) })
  const got = await island.ask('/v1/keys/colour')
  expect(got).toMatchObject({ status: 200, text: 'blue' })
  expect(got.headers.get('paxon-version')).toBe(String(put.version))
  expect(await island.ask('/v1/keys/colour', { method: 'DELETE' })).toMatchObject({ json: { deleted: true } })
  const missing = await island.ask('/v1/keys/colour?level=local')
  expect(missing).toMatchObject({ status: 404, text: '' })
  expect(Number(missing.headers.get('paxon-decree'))).toBeGreaterThan(put.decree)
})

test.each([
  ['empty', ''],
  ['with a byte order mark and line ends', '\uFEFFa\r\nb\n'],
  ['an emoji and U+FFFD', '😀\uFFFD'],
  ['of the largest size', 'é'.repeat(VALUE_BYTES_MAX / 2)],
])('a value that is %s comes back as it was', async (_, body) => {
  expect(await island.ask('/v1/keys/exact', { method: 'PUT', body })).toMatchObject({ status: 200 })
  expect((await island.ask('/v1/keys/exact')).text === body).toBe(true)
})

test('a value with half of a character is refused as text, and comes back as JSON', async () => {
  const value = 'cut 😀'.slice(0, -1)
  const { version } = await island.call('put', { key: 'half', value })
  expect(await island.ask('/v1/keys/half')).toMatchObject(refused(406, 'BAD_REQUEST', /POST \/v1\/get/))
  expect(await island.call('get', { key: 'half' })).toMatchObject({ value })
  // These two answers have no body, so nothing in them is wrong.
  expect(await island.ask('/v1/keys/half', { method: 'HEAD' })).toMatchObject({ status: 200 })
  const headers = { 'if-none-match': `"${version}"` }
  expect(await island.ask('/v1/keys/half', { headers })).toMatchObject({ status: 304 })
})

test('the largest value fits into JSON that is all ASCII, as Python writes it', async () => {
  const body = `{"key":"exact","value":"${'\\u00e9'.repeat(VALUE_BYTES_MAX / 2)}"}`
  expect(await island.ask('/v1/put', { method: 'POST', body })).toMatchObject({ status: 200 })
})

test.each([
  ['a//b', 'a//b'],
  ['/a/../b/./', '/a/../b/./'],
  ['a%2Fb%252F+%3F', 'a/b%2F+?'],
  ['gr%C3%BCn', 'grün'],
  ['__proto__', '__proto__'],
])('the path %s is the key %s', async (path, key) => {
  const raw = await island.raw(`${head(`PUT /v1/keys/${path}`, 'content-length: 1')}1`)
  await raw.gets('"version"')
  expect(await island.citizen().get(key)).toMatchObject({ value: '1' })
})

test("an attempt whose body arrives after its repeat does not give up that one's place", async () => {
  const lock = { name: 'late', ttlMs: 30_000 }
  const held = await island.call('lock', lock)
  const body = (waitMs: number) => JSON.stringify({ ...lock, waitMs })
  const start = (waitMs: number, ...more: string[]) =>
    head('POST /v1/lock', 'idempotency-key: late', `content-length: ${body(waitMs).length}`, ...more)
  const first = await island.raw(start(0, 'expect: 100-continue'))
  await first.gets('100 Continue')
  const repeat = await island.raw(start(20_000) + body(20_000))
  await eventually('its place', async () => (await island.call('lockStatus', { name: 'late' })).waiting.length > 0)
  first.socket.write(body(0))
  await first.gets('HTTP/1.1 504')
  await island.call('end', { lease: held.lease })
  await repeat.gets('"token"')
})

describe('a client that offers HTTP/2, as that of Java does,', () => {
  const offer = ['connection: Upgrade, HTTP2-Settings', 'upgrade: h2c', 'http2-settings: AAMAAABk']

  test('is answered in HTTP/1.1', async () => {
    const raw = await island.raw(`${head('PUT /v1/keys/java', ...offer, 'content-length: 6')}coffee`)
    await raw.gets('"version"')
    await (await island.raw(head('GET /v1/keys/java', ...offer))).gets('coffee')
  })

  test.each(['accept: */*', 'expect: more'])(
    'cannot take a later answer for that of a request behind the offer, with %s',
    async (header) => {
      const { socket } = await island.raw(head('GET /v1/keys/java', ...offer, header) + head('GET /v1/keys/none'))
      let received = ''
      socket.on('data', (part) => {
        received += part
      })
      socket.once('data', () => socket.write(head('GET /v1/keys/java', 'connection: close')))
      await new Promise((closed) => socket.once('close', closed))
      expect(received.match(/HTTP\/1.1 \d+/g)).toHaveLength(1)
    },
  )
})

test('HEAD is answered like GET without the body, also for streams, and the connection goes on', async () => {
  const { version } = await island.call('put', { key: 'head', value: 'a body' })
  await island.call('lock', { name: 'a body' })
  const raw = await island.raw()
  for (const [path, header] of [
    ['/v1/keys/head', `content-length: 6\r\netag: "${version}"`],
    ['/v1/openapi.json', 'application/json'],
    ['/v1/locks', 'ndjson'],
    ['/v1/watch?key=head', 'ndjson'],
  ]) {
    raw.received = ''
    raw.socket.write(head(`HEAD ${path}`))
    expect(await raw.gets('\r\n\r\n')).toMatch(new RegExp(`^HTTP/1.1 200 .*${header}.*\r\n\r\n$`, 's'))
  }
  expect(await raw.closed()).not.toContain('a body')
  expect(await island.ask('/metrics', { method: 'HEAD' })).toMatchObject({ status: 200, text: '' })
})

test('the door marks its watches, so that their credit does not grow in the memory of the priest', async () => {
  const watch = jest.spyOn(Citizen.prototype, 'watch')
  await (await island.open('/v1/watch?key=marked')).body?.cancel()
  const marks = watch.mock.calls.map(([, options = {}]) => RELAYED in options)
  watch.mockRestore()
  expect(new Set(marks)).toEqual(new Set([true]))
})

test('a target in absolute form names the key and the host', async () => {
  await island.call('put', { key: 'a//whole', value: 'found' })
  await (await island.raw(head('GET http://localhost:1/v1/keys/a//whole', 'host: other.example'))).gets('found')
  await (await island.raw(head('GET http://other.example/v1/keys/a//whole'))).gets('FORBIDDEN')
})

test('each whole number in the OpenAPI description has 64 bits', async () => {
  const formats = new Set<unknown>()
  JSON.parse((await island.ask('/v1/openapi.json')).text, (_, part) => {
    if ([part?.type].flat().includes('integer')) formats.add(part.format)
    return part
  })
  expect([...formats]).toEqual(['int64'])
})

test('the OpenAPI description names each object, and marks the parameters that are required', async () => {
  const { json, text } = await island.ask('/v1/openapi.json')
  const { paths, components } = json
  expect(JSON.stringify([paths, components.responses])).not.toContain('"properties"')
  for (const [name, schema] of Object.entries<object>(components.schemas))
    expect([name, JSON.stringify(Object.values(schema))]).toEqual([name, expect.not.stringContaining('"properties"')])
  const used = [...text.matchAll(/"#\/components\/schemas\/(.*?)"/g)].map(([, name]) => name)
  expect(new Set(used)).toEqual(new Set(Object.keys(components.schemas)))
  const required = paths['/v1/past'].get.parameters.filter((each: { required?: true }) => each.required)
  expect(required).toMatchObject([{ name: 'before' }])
})

test('a loop over pages may begin with after: null', async () => {
  await island.call('put', { key: 'paged/a', value: '1' })
  expect(await island.call('list', { prefix: 'paged/', after: null })).toMatchObject({ entries: [{ key: 'paged/a' }] })
})

test('calls have the arguments and results of the library', async () => {
  const { version } = await island.call('put', { key: 'a', value: 'one' })
  expect(await island.call('get', { key: 'a', atLeast: version })).toEqual(await island.citizen().get('a'))
  expect(await island.call('cas', { key: 'a', if: 'no', to: 'two' })).toMatchObject({
    ok: false,
    value: 'one',
    version,
  })
  expect(await island.call('cas', { key: 'a', ifVersion: version, to: 'two' })).toMatchObject({ ok: true })
  expect(await island.call('cas', { key: 'a', ifAbsent: true, to: 'three' })).toMatchObject({ ok: false })
  expect(await island.call('cas', { key: 'a', ifVersion: null, to: 'three' })).toMatchObject({ ok: false })
  expect(await island.call('transact', { if: [{ key: 'b', version: null }], then: [] })).toMatchObject({ ok: true })
  const steps = [{ get: 'a' }, { put: 'b', value: '' }, { delete: 'a' }, { deletePrefix: 'none/' }]
  const { decree, ...done } = await island.call('transact', { if: [{ key: 'b', is: null }], then: steps })
  expect(done).toMatchObject({
    ok: true,
    results: [{ value: 'two' }, { version: decree }, { deleted: true }, { deleted: 0, more: false }],
  })
  expect(await island.call('delete', { key: 'a' })).toMatchObject({ deleted: false })
  expect(await island.call('get', { key: 'a' })).toMatchObject({ value: null, version: null })
})

/** Each step on a key that has the value 1, with its result. */
const EXAMPLES: { [Name in StepName]: [Extract<TransactOperation, Record<Name, string>>, object] } = {
  put: [{ put: 'step', value: '2' }, { version: expect.any(Number) }],
  increment: [
    { increment: 'step', by: 2 },
    { value: 3, version: expect.any(Number) },
  ],
  delete: [{ delete: 'step' }, { deleted: true }],
  deletePrefix: [{ deletePrefix: 'step' }, { deleted: 1, more: false }],
  get: [{ get: 'step' }, { value: '1', version: expect.any(Number) }],
}

test.each(STEP_NAMES)('the step %s has the same fields in the law, the library and HTTP', async (name) => {
  const fields = step.options.map(({ shape }) => Object.keys(shape))
  expect(fields).toContainEqual([name, ...Object.keys(STEPS[name].fields)])
  const [example, result] = EXAMPLES[name]
  const { results } = await island.call('transact', { then: [{ put: 'step', value: '1' }, example] })
  expect(results[1]).toEqual(result)
  expect(stepResult.options.map((schema) => schema.safeParse(results[1]).data)).toContainEqual(result)
})

test('keys get a time to live or a lease, and counters count', async () => {
  await island.ask('/v1/keys/brief?ttlMs=600000', { method: 'PUT', body: 'a' })
  expect(Number((await island.ask('/v1/keys/brief')).headers.get('paxon-ttl-ms'))).toBeGreaterThan(0)
  await island.call('cas', { key: 'once', ifAbsent: true, to: '', ttlMs: 600_000 })
  expect(await island.call('get', { key: 'once' })).toMatchObject({ ttlMs: expect.any(Number) })
  const { lease } = await island.call('lease', { ttlMs: 600_000 })
  await island.call('put', { key: 'leased', value: '', lease })
  expect((await island.ask('/v1/keys/leased')).headers.get('paxon-lease')).toBe(String(lease))
  expect(await island.call('increment', { key: 'count', by: -5, ttlMs: 600_000 })).toMatchObject({ value: -5 })
  expect(await island.call('transact', { then: [{ increment: 'count' }] })).toMatchObject({ results: [{ value: -4 }] })
  const noCounter = await island.post('increment', { key: 'brief' })
  expect(noCounter).toMatchObject(refused(422, 'REFUSED_BY_LAW'))
  expect(JSON.stringify(noCounter)).toContain('"reason":"not-a-counter"')
})

test('a transaction checks that a listed range is unchanged', async () => {
  const { version } = await island.call('put', { key: 'seats/1', value: 'ada' })
  const book = (put: string) =>
    island.call('transact', { ifRanges: [{ prefix: 'seats/', count: 1, newest: version }], then: [{ put, value: '' }] })
  expect([(await book('seats/2')).ok, (await book('seats/3')).ok]).toEqual([true, false])
  for (const range of [
    { prefx: 'a', count: 0, newest: 0 },
    { count: 10_001, newest: 1 },
  ])
    expect(await island.post('transact', { ifRanges: [range], then: [] })).toMatchObject(refused(400, 'BAD_REQUEST'))
})

test('a transaction compares counters, and may have 2,048 conditions and steps', async () => {
  const take = { if: [{ key: 'quota', below: 1, above: -1 }], then: [{ increment: 'quota' }] }
  expect([(await island.call('transact', take)).ok, (await island.call('transact', take)).ok]).toEqual([true, false])
  const then = Array.from({ length: 2_047 }, (_, i) => ({
    put: `long/${i}`,
    value: '',
    keepTtl: true,
    keepLease: true,
  }))
  const { results } = await island.call('transact', { if: [{ key: 'quota', above: 0 }], then })
  expect(results).toHaveLength(2_047)
})

test('list gives one page and its next, all as of one decree', async () => {
  for (const key of ['l/1', 'l/2', 'l/3']) await island.call('put', { key, value: 'old' })
  const first = await island.call('list', { prefix: 'l/', limit: 2, values: false })
  expect(first.entries).toEqual(['l/1', 'l/2'].map((key) => ({ key, version: expect.any(Number) })))
  await island.call('put', { key: 'l/3', value: 'new' })
  expect(await island.call('list', { prefix: 'l/', after: first.next })).toMatchObject({
    decree: first.decree,
    entries: [{ key: 'l/3', value: 'old' }],
    next: null,
  })
  expect(await island.post('list', { after: 'alpha/1/l/2' })).toMatchObject(refused(410, 'STATE_GONE'))
})

test('all requests share one citizen and one session', async () => {
  await island.call('put', { key: 'n', value: '' })
  const before = await island.metric('paxon_citizens')
  const sessions = await island.metric('paxon_requests_total{kind="session"}')
  const answers = Number(await island.metric('paxon_http_answers_total{status="200"}'))
  await Promise.all(Array.from({ length: 50 }, (_, i) => island.call('put', { key: 'n', value: String(i) })))
  expect(await island.metric('paxon_citizens')).toBe(before)
  expect(await island.metric('paxon_requests_total{kind="session"}')).toBe(sessions)
  expect(await island.metric('paxon_http_answers_total{status="200"}')).toBe(answers + 50)
})

test('a read of a decree that has not passed holds nobody else up', async () => {
  const stuck = island.post('get', { key: 'n', atLeast: 1_000_000, deadlineMs: 300 })
  await island.call('put', { key: 'n', value: 'on' })
  expect(await stuck).toMatchObject(refused(503, 'BEHIND'))
  expect(await island.call('get', { key: 'n' })).toMatchObject({ value: 'on' })
})

test('a read that waits for a decree gives its room back when its caller goes', async () => {
  // A short body always has room, so these are padded.
  const padded = (given: object) => JSON.stringify(given).padEnd(6_000)
  const body = padded({ key: 'n', atLeast: 1_000_000, deadlineMs: 3_600_000 })
  const own = await HttpIsland.start({ limits: { bodiesBytesMax: body.length } })
  try {
    const raw = await own.raw(head('POST /v1/get', `content-length: ${body.length}`) + body)
    await eventually('the read', async () => (await own.metric('paxon_requests_total{kind="inquiry"}')) || null)
    const get = () => own.ask('/v1/get', { method: 'POST', body: padded({ key: 'n' }) })
    expect(await get()).toMatchObject(refused(503, 'OVERLOADED'))
    raw.socket.destroy()
    await own.metricBecomes('paxon_http_connections', 0)
    await eventually('room', async () => (await get()).status === 200)
  } finally {
    await own.stop()
  }
})

test('a write that is proposed and not answered in time is 504', async () => {
  await island.call('put', { key: 'late', value: 'before' })
  let goOn = () => {}
  island.disksGoOn = new Promise((resolve) => {
    goOn = resolve
  })
  const answer = await island.post('put', { key: 'late', value: 'after', deadlineMs: 1_000 })
  goOn()
  expect(answer).toMatchObject(refused(504, 'OUTCOME_UNKNOWN', /./, 'unknown'))
})

test("a write does not wait for other callers' writes in order to fence one of unknown outcome", async () => {
  await island.call('put', { key: 'late', value: 'before' })
  let goOn = () => {}
  island.disksGoOn = new Promise((resolve) => {
    goOn = resolve
  })
  const older = island.post('put', { key: 'older', value: 'v' })
  const outcomes: unknown[] = []
  // By the second round, `older` has certainly arrived before an uncertain write.
  for (let round = 0; round < 3; round++)
    outcomes.push((await island.post('put', { key: 'late', value: 'after', deadlineMs: 200 })).json.error.outcome)
  goOn()
  await older
  expect(outcomes).toEqual(['unknown', 'unknown', 'unknown'])
})

test('the manual lists the routes, statuses and metrics of the door', async () => {
  const page = (name: string) => readFileSync(join(__dirname, '../../../docs', `${name}.md`), 'utf8')
  const routes = ROUTES.map(({ method, path }) => `${method} ${path === KEY_PATH ? '/v1/keys/KEY' : path}`)
  expect(page('reference/HTTP').match(/(?<=^\| `)[A-Z]+ \/[^`]+/gm)).toEqual(routes)
  expect(page('reference/ERRORS').match(/(?<=^\| )\d{3}(?= \|)/gm)).toEqual(Object.keys(ERROR_STATUSES))
  const metricsIn = (text: string) => new Set(text.match(/paxon_http_\w+/g))
  expect(metricsIn(page('reference/METRICS'))).toEqual(metricsIn(await island.priest.metrics()))
})

test('a priest without the option has no door', async () => {
  const plain = await HttpIsland.start({ priest: { http: undefined } })
  expect(await plain.ask('/v1/keys/a')).toMatchObject({ status: 404, text: 'not found\n' })
  expect(await plain.priest.metrics()).not.toContain('paxon_http')
  await plain.stop()
})
