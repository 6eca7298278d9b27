import { HttpIsland, head, refused } from '../../../testing/http/http-island.ts'

let island: HttpIsland
beforeAll(async () => {
  island = await HttpIsland.start()
})
afterAll(() => island.stop())

const ask = (method: string, key: string, headers: Record<string, string>, body = 'new') =>
  island.ask(`/v1/keys/${key}`, { method, headers, ...(method === 'PUT' ? { body } : {}) })
const statusesOf = (answers: readonly { status: number }[]) => answers.map(({ status }) => status).sort()

// V stands for the version of the key that exists.
test.each<[Record<string, string>, number, boolean, boolean]>([
  [{ 'if-match': '"V"' }, 200, true, false],
  [{ 'if-match': '"999999"' }, 412, false, false],
  [{ 'if-match': '"999999", "a,b", "V"' }, 200, true, false],
  [{ 'if-match': 'W/"V"' }, 412, false, false],
  [{ 'if-match': '"0V"' }, 412, false, false],
  [{ 'if-match': '*' }, 200, true, false],
  [{ 'if-match': '"V"', 'if-unmodified-since': 'Thu, 01 Jan 1970 00:00:00 GMT' }, 200, true, false],
  [{ 'if-none-match': '*' }, 304, false, true],
  [{ 'if-none-match': '"V"' }, 304, false, true],
  [{ 'if-none-match': '"999999", W/"V"' }, 304, false, true],
  [{ 'if-none-match': '"999999"' }, 200, true, true],
  [{ 'if-none-match': '"999999", "999998"' }, 200, true, true],
  [{ 'if-match': '*', 'if-none-match': '"V"' }, 304, false, false],
  [{ 'if-match': '*', 'if-none-match': '"999999"' }, 200, true, false],
])('%j: a read is %d; a write is done: %s, and if the key is missing: %s', async (given, read, ifThere, ifMissing) => {
  const citizen = island.citizen()
  for (const method of ['GET', 'PUT', 'DELETE']) {
    const { version } = await citizen.put('there', 'old')
    await citizen.delete('missing')
    const headers = JSON.parse(JSON.stringify(given).replaceAll('V', String(version)))
    const [there, missing] = [await ask(method, 'there', headers), await ask(method, 'missing', headers)]
    const now = [await citizen.get('there'), await citizen.get('missing')]
    const isRead = method === 'GET'
    const written = method === 'PUT' ? 'new' : null
    expect([method, there.status, missing.status, ...now.map(({ value }) => value)]).toEqual(
      isRead
        ? [method, read, 404, 'old', null]
        : [method, ifThere ? 200 : 412, ifMissing ? 200 : 412, ifThere ? written : 'old', ifMissing ? written : null],
    )
    expect([there, missing].map((answer) => answer.headers.get('etag'))).toEqual(
      now.map(({ version }) => version && `"${version}"`),
    )
  }
})

test('a write with a condition has the result and the options of one without', async () => {
  const { json } = await ask('PUT', 'brief?ttlMs=60000', { 'if-none-match': '*' })
  expect(json).toEqual({ decree: json.version, version: expect.any(Number) })
  expect(await island.citizen().get('brief')).toMatchObject({ version: json.version, ttlMs: expect.any(Number) })
  expect(await ask('DELETE', 'brief', { 'if-match': '"1"' })).toMatchObject(refused(412, 'REFUSED_BY_LAW'))
  const deleted = await ask('DELETE', 'brief', { 'if-match': '*' })
  expect(deleted.json).toEqual({ decree: expect.any(Number), deleted: true })
})

test('of writers that come together one wins, and all if any version will do', async () => {
  const race = (headers: Record<string, string>) =>
    Promise.all(Array.from({ length: 12 }, (_, n) => ask('PUT', 'race', headers, `${n}`)))
  const oneWins = [200, ...Array(11).fill(412)]
  expect(statusesOf(await race({ 'if-none-match': '*' }))).toEqual(oneWins)
  const etag = (await ask('GET', 'race', {})).headers.get('etag')
  expect(statusesOf(await race({ 'if-match': `"1", ${etag}` }))).toEqual(oneWins)
  expect(statusesOf(await race({ 'if-match': '*' }))).toEqual(Array(12).fill(200))
})

test.each<[string, string, string]>([
  ['PUT /v1/keys/k', 'if-match: 7', ''],
  ['PUT /v1/keys/k', 'if-none-match:', ''],
  ['PUT /v1/keys/k', 'if-none-match: "7", *', ''],
  ['PUT /v1/keys/k', 'content-range: bytes 0-0/9', ''],
  ['PUT /v1/keys/k', 'if-unmodified-since: Thu, 01 Jan 1970 00:00:00 GMT', ''],
  ['PUT /v1/keys/k', 'if-modified-since: Thu, 01 Jan 1970 00:00:00 GMT', ''],
  ['DELETE /v1/keys/k', 'if: (["7"])', ''],
  ['DELETE /v1/keys/k', 'range: bytes=0-0', ''],
  ['POST /v1/put', 'if-none-match: *', '{"key":"k","value":""}'],
  ['GET /v1/locks', 'if-match: "7"', ''],
  ['GET /v1/openapi.json', 'if-match: "7"', ''],
  ['PUT /v1/keys/k?ifVersion=7', 'accept: */*', ''],
  ['DELETE /v1/keys/k', 'accept: */*', '{"ifVersion":7}'],
  ['POST /v1/put', 'accept: */*', '{"key":"k","value":"","ifAbsent":true}'],
  ['POST /v1/transact', 'accept: */*', '{"if":[{"key":"k","is":"a"}],"\\u0069f":[],"then":[{"delete":"k"}]}'],
  ['POST /v1/transact', 'accept: */*', '{"if":[{"key":"k","is":"a","is":":"}],"then":[{"delete":"k"}]}'],
  ['DELETE /v1/keys/k?MANY&ifVersion=7', 'accept: */*', ''],
])('%s with %s %s is refused', async (line, header, body) => {
  const { version } = await island.call('put', { key: 'k', value: ':' })
  const request = head(line.replace('MANY', '&'.repeat(5_000)), header, `content-length: ${body.length}`)
  expect(await (await island.raw(request + body)).gets('\r\n\r\n')).toMatch(/^HTTP\/1.1 4(?:00|13)/)
  expect(await island.call('get', { key: 'k' })).toMatchObject({ version })
})
