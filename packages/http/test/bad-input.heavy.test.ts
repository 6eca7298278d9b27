import { gzipSync } from 'node:zlib'
import { VALUE_BYTES_MAX } from '@paxon/law'
import { eventually } from '../../../testing/eventually.js'
import { HttpIsland, head, refused } from '../../../testing/http/http-island.ts'
import { JSON_BYTES_MAX } from '../src/limits.ts'

describe('bad input', () => {
  let island: HttpIsland
  beforeAll(async () => {
    island = await HttpIsland.start()
    await island.call('put', { key: 'k', value: '<script>alert(1)</script>' })
  })
  // Count petitions and not decrees, because a stall of this process causes an election, which passes a decree too.
  afterAll(async () => {
    const petitions = await island.metric('paxon_requests_total{kind="petition"}')
    await island.stop()
    expect(petitions).toBe(1)
  })

  test.each<[string, unknown, RegExp]>([
    ['put', { key: 'k', valeu: '1' }, /"valeu"/],
    ['put', { key: 'k' }, /^value is missing/],
    ['put', { key: 'k', value: 1 }, /^value is 1/],
    ['put', { key: '', value: '' }, /key/],
    ['put', { key: '\uD800', value: '' }, /key/],
    ['put', { key: 'k', value: '', lease: '7' }, /^lease is the text/],
    ['put', { key: 'k', value: '', deadlineMs: 1e9 }, /^deadlineMs/],
    ['put', { key: 'k', value: '', ttlMs: 0 }, /^ttlMs is 0/],
    ['put', { key: 'k', value: '', ttlMs: '1m' }, /^ttlMs is the text/],
    ['put', { key: 'k', value: '', ttlMs: 1, lease: 1 }, /a lease and ttlMs: give one/],
    ['cas', { key: 'k', to: '', if: '', ttlMs: 1, lease: 1 }, /a lease and ttlMs: give one/],
    ['transact', { then: [{ put: 'k', value: '', ttlMs: 1, lease: 1 }] }, /lease/],
    ['increment', { key: 'k', by: 0.5 }, /^by is 0.5/],
    ['lock', { name: 'l', mode: 'read' }, /^mode.*shared/],
    ['put', [], /a list/],
    ['put', null, /null/],
    ['get', { key: 'k', level: 'fresh' }, /^level.*linearizable/],
    ['cas', { key: 'k', to: '' }, /ifVersion/],
    ['cas', { key: 'k', to: '', if: '', ifAbsent: true }, /ifVersion/],
    ['transact', { then: [{ put: 'k', value: '', leas: 1 }] }, /^then\[0\].*"leas"/],
    ['transact', { then: [{ get: 'k' }, { put: 'k', value: 7 }] }, /^then\[1\]\.value is 7/],
    ['transact', { then: [{ put: 'k' }] }, /^then\[0\]\.value is missing/],
    ['transact', { if: [{ key: 'k', version: '1' }], then: [] }, /^if\[0\]\.version/],
    ['transact', { then: Array(2_049).fill({ get: 'k' }) }, /2048/],
    ['list', { prefx: 'k' }, /"prefx"/],
    ['lock', { name: 'l', ttlMs: 999 }, /^ttlMs is 999.*1000/],
    ['lock', { name: 'l', ttlMs: '30000' }, /^ttlMs is the text/],
    ['lock', { name: 'l', lease: 7 }, /"lease"/],
    ['lock', { name: '' }, /name/],
    ['renew', { lease: 1.5 }, /^lease/],
  ])('%s with %j is 400', async (call, given, message) => {
    expect(await island.post(call, given)).toMatchObject(refused(400, 'BAD_REQUEST', message))
  })

  test.each<[string, string | Buffer, RegExp]>([
    ['no JSON', 'key=k', /JSON/],
    ['cut off', '{"key":"k', /JSON/],
    ['too deep', '['.repeat(1_000_000), /8 deep/],
    ['of too many values', `[${'0,'.repeat(1_000_000)}0]`, /16384 values/],
    ['Latin-1', Buffer.from('{"key":"é"}', 'latin1'), /UTF-8/],
    ['UTF-16', Buffer.from('\uFEFF{"key":"k"}', 'utf16le'), /UTF-16/],
    ['with a prototype', '{"key":"k","__proto__":{"level":"local"}}', /__proto__/],
  ])('a body that is %s is 400', async (_, body, message) => {
    expect(await island.ask('/v1/get', { method: 'POST', body })).toMatchObject(refused(400, 'BAD_REQUEST', message))
  })

  test('JSON as Windows saves it is read, and brackets within texts do not count', async () => {
    const body = `\uFEFF{\r\n"key": "\\"${'[,'.repeat(100)}"\r\n}\r\n`
    expect(await island.ask('/v1/get', { method: 'POST', body })).toMatchObject({ status: 200 })
  })

  test.each<[string, string, ReturnType<typeof refused>]>([
    ['GET', '/v1/nothing', refused(404, 'BAD_REQUEST', /nothing/)],
    ['GET', '/v1/put', refused(405, 'BAD_REQUEST', /POST/)],
    ['POST', '/v1/keys/k', refused(405, 'BAD_REQUEST', /GET, PUT, DELETE/)],
    ['PUT', '/v1/openapi.json', refused(405, 'BAD_REQUEST', /GET/)],
    ['POST', '/v1/list?prefix=k', refused(400, 'BAD_REQUEST', /query/)],
    ['DELETE', '/v1/keys/', refused(400, 'BAD_REQUEST', /key/)],
    ['DELETE', '/v1/keys/k?recurse', refused(400, 'BAD_REQUEST', /"recurse"/)],
    ['PUT', '/v1/keys/100%', refused(400, 'BAD_REQUEST', /%25/)],
    ['PUT', '/v1/keys/%E9', refused(400, 'BAD_REQUEST', /UTF-8/)],
    ['PUT', '/v1/keys/k?lease=1&lease=2', refused(400, 'BAD_REQUEST', /"lease" twice/)],
    ['PUT', '/v1/keys/k?lease=', refused(400, 'BAD_REQUEST', /^lease/)],
    ['PUT', `/v1/keys/${'k'.repeat(1_025)}`, refused(413, 'TOO_LARGE')],
    ['GET', '/v1/watch', refused(400, 'BAD_REQUEST', /prefix/)],
    ['GET', '/v1/watch?key=k&after=999999', refused(400, 'BAD_REQUEST', /999999/)],
  ])('%s %s is refused', async (method, path, expected) => {
    expect(await island.ask(path, { method })).toMatchObject(expected)
  })

  test('a value that is no UTF-8 or compressed is refused', async () => {
    const put = (body: Buffer, headers = {}) => island.ask('/v1/keys/k', { method: 'PUT', body, headers })
    expect(await put(Buffer.from([0xe9]))).toMatchObject(refused(400, 'BAD_REQUEST', /UTF-8/))
    expect(await put(gzipSync('a'), { 'content-encoding': 'gzip' })).toMatchObject(refused(415, 'BAD_REQUEST'))
  })

  test('a body that is too large is refused by its announced length, or when it has grown so', async () => {
    const announced = await island.raw(head('POST /v1/put', `content-length: ${JSON_BYTES_MAX + 1}`))
    expect(await announced.gets('TOO_LARGE')).toMatch(/^HTTP\/1.1 413/)
    const endless = await island.raw(head('PUT /v1/keys/k', 'transfer-encoding: chunked'))
    endless.socket.write(`100001\r\n${'a'.repeat(VALUE_BYTES_MAX + 1)}\r\n`)
    expect(await endless.gets('TOO_LARGE')).toMatch(/^HTTP\/1.1 413/)
  })

  test('a client that reads only after it has sent all hears why it was refused', async () => {
    const bytes = 8 * VALUE_BYTES_MAX
    const raw = await island.raw(head('PUT /v1/keys/k', `content-length: ${bytes}`))
    expect(await new Promise((resolve) => raw.socket.write(Buffer.alloc(bytes), resolve))).toBeFalsy()
    expect(await raw.closed()).toContain('TOO_LARGE')
  })

  test('a request behind one that has no answer yet is not carried out', async () => {
    const raw = await island.raw(head('GET /v1/keys/k') + head('DELETE /v1/keys/k'))
    expect((await raw.closed()).match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 503'])
  })

  test.each(['/v1/keys/k', '/v1/<script>', '/v1/openapi.json', '/v1/watch?key=k'])(
    'no browser takes the answer to %s for a page',
    async (path) => {
      const { headers, body } = await island.open(path, { headers: { accept: 'text/html' } })
      await body?.cancel()
      expect(Object.fromEntries(headers)).toMatchObject({
        'content-type': expect.stringMatching(/^(?:text\/plain;|application\/(?:x-nd)?json$)/),
        'x-content-type-options': 'nosniff',
        'content-security-policy': expect.stringContaining('sandbox'),
        'cache-control': 'no-store',
      })
    },
  )
})

describe('limits', () => {
  let island: HttpIsland
  afterEach(() => island.stop())

  test('a body that is too slow is 408', async () => {
    island = await HttpIsland.start({ limits: { bodyMs: 50 } })
    const raw = await island.raw(`${head('PUT /v1/keys/k', 'content-length: 2')}a`)
    expect(await raw.gets('BAD_REQUEST')).toMatch(/^HTTP\/1.1 408/)
    raw.socket.write('b')
    await raw.closed()
    expect(await island.ask('/v1/keys/k')).toMatchObject({ status: 404 })
  })

  test('bodies have only so much room together, and give it back when they break off', async () => {
    island = await HttpIsland.start({ limits: { bodiesBytesMax: 10_000, bodyMs: 60_000 } })
    const isAnswered = (status: number) => async () =>
      (await island.ask('/v1/keys/k', { method: 'PUT', body: 'a'.repeat(6_000) })).status === status || null
    const raw = await island.raw(head('PUT /v1/keys/other', 'content-length: 9000') + 'a'.repeat(6_000))
    await island.metricBecomes('paxon_http_connections', 1)
    await eventually('no room', isAnswered(503))
    raw.socket.destroy()
    await eventually('room', isAnswered(200))
    expect(await island.ask('/v1/keys/other')).toMatchObject({ status: 404 })
  })

  test('an idle connection makes room for a new one, and one with an open request does not', async () => {
    island = await HttpIsland.start({ limits: { connectionsMax: 2 } })
    const watch = async () => (await island.raw(head('GET /v1/watch?key=k'))).gets('\r\n\r\n')
    expect(await watch()).toMatch(/^HTTP\/1.1 200/)
    const idle = await island.raw(head('GET /v1/keys/k'))
    await idle.gets('404')
    expect(await watch()).toMatch(/^HTTP\/1.1 200/)
    await idle.closed()
    expect(await island.ask('/v1/keys/k')).toMatchObject(refused(503, 'OVERLOADED'))
    expect(await island.metric('paxon_http_streams')).toBe(2)
  })

  test('watches leave room for locks, and both for writes and renewals', async () => {
    island = await HttpIsland.start({ limits: { connectionsMax: 8 } })
    const post = (path: string, body: object) =>
      island.ask(path, { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) })
    const watch = async () => (await island.raw(head('GET /v1/watch?key=k'))).gets('\r\n\r\n')
    for (let i = 0; i < 6; i++) expect(await watch()).toMatch(/^HTTP\/1.1 200/)
    expect(await watch()).toMatch(/^HTTP\/1.1 503/)
    const held = await island.citizen().acquire('job')
    const waits = [post('/v1/lock', { name: 'job' }), post('/v1/lock', { name: 'job' })]
    expect(await Promise.race(waits)).toMatchObject(refused(503, 'OVERLOADED'))
    expect(await (await island.raw(head('DELETE /v1/keys/k'))).gets('\r\n\r\n')).toMatch(/^HTTP\/1.1 200/)
    await held.release()
    expect((await Promise.all(waits)).map(({ status }) => status).sort()).toEqual([200, 503])
  })

  test('a program that takes all places for watches leaves a reserve to others', async () => {
    island = await HttpIsland.start({ limits: { connectionsMax: 32 } })
    const watch = async (agent: string) =>
      (await (await island.raw(head('GET /v1/watch?key=k', `user-agent: ${agent}`))).gets('\r\n\r\n')).split(' ')[1]
    for (let i = 0; i < 24; i++) expect(await watch('greedy')).toBe('200')
    const statuses = []
    for (const agent of ['greedy', 'quiet', 'quiet', 'third']) statuses.push(await watch(agent))
    expect(statuses).toEqual(['503', '200', '200', '503'])
  })

  test('a caller that leaves too much unread is disconnected', async () => {
    island = await HttpIsland.start({ limits: { unreadBytesMax: 1_000 } })
    const citizen = island.citizen()
    const raw = await island.raw(head('GET /v1/watch?key=k'))
    await raw.gets('state')
    raw.socket.pause()
    await eventually('the end of the stream', async () => {
      await citizen.put('k', 'a'.repeat(500_000))
      return (await island.metric('paxon_http_streams')) === 0 || null
    })
  })
})
