import { Citizen } from '@paxon/citizen'
import { httpToken } from '@paxon/messenger'
import { HttpIsland, head, ORIGIN, refused, SECRET } from '../../../testing/http/http-island.ts'
import { SPARE_SOCKETS } from '../../../testing/internals.ts'

const bearer = (token: string) => ({ headers: { authorization: `Bearer ${token}` } })

test('the token of a secret whose line ends have changed is refused with that cause', async () => {
  const island = await HttpIsland.start({ secret: `${SECRET}\ntwo` })
  const answer = await island.ask('/v1/keys/k', bearer(httpToken(`${SECRET}\r\ntwo\r\n`)))
  await island.stop()
  expect(answer).toMatchObject(refused(401, 'WRONG_SECRET', /CRLF/))
})

describe('with a secret', () => {
  let island: HttpIsland
  beforeAll(async () => {
    island = await HttpIsland.start({ secret: SECRET })
  })
  afterAll(() => island.stop())

  test('the token opens this door and no other, and the secret does not open this one', async () => {
    const token = httpToken(SECRET)
    expect(httpToken(Buffer.from(`\uFEFF${SECRET}\r\n`))).toBe(token)
    expect(await island.post('put', { key: 'k', value: '' })).toMatchObject({ status: 200 })
    for (const wrong of [SECRET, token.slice(1), `${token}0`, httpToken(`${SECRET}!`)])
      expect(await island.ask('/v1/keys/k', bearer(wrong))).toMatchObject(refused(401, 'WRONG_SECRET', /--charter/))
    const asSecret = Citizen.connect({ at: island.priest.address.citizens, secret: token })
    await expect(asSecret).rejects.toMatchObject({ code: 'WRONG_SECRET' })
  })

  test('the token is checked before the body is read, and with each request of a connection', async () => {
    const early = await island.raw(head('PUT /v1/keys/k', 'content-length: 100'))
    expect(await early.gets('WRONG_SECRET')).toMatch(/^HTTP\/1.1 401.*www-authenticate: Bearer/s)
    const kept = await island.raw(head('GET /v1/keys/none', `authorization: bearer ${island.token}`))
    await kept.gets('404')
    kept.socket.write(head('GET /v1/keys/none'))
    await kept.gets('401')
  })

  test('refusals are logged without the token, and only a few of many', async () => {
    const wrong = httpToken(`${SECRET}!`)
    for (let i = 0; i < 30; i++) expect((await island.ask('/v1/keys/k', bearer(wrong))).text).not.toContain(wrong)
    const lines = island.logged.filter(({ event, door }) => event === 'turned away' && door === 'http')
    expect(lines.length).toBeGreaterThan(0)
    expect(lines.length).toBeLessThan(20)
    expect(JSON.stringify(island.logged)).not.toContain(wrong)
  })

  test('any host name is answered, and the description needs no token', async () => {
    const named = await island.raw(head('GET /v1/openapi.json', 'host: paxon.example'))
    expect(await named.closed()).toMatch(/^HTTP\/1.1 200/)
  })

  test('a page of an allowed origin may send the token and read the answer', async () => {
    const preflight = await fetch(`${island.url}/v1/put`, { method: 'OPTIONS', headers: { origin: ORIGIN } })
    expect(preflight.status).toBe(200)
    expect(preflight.headers.get('access-control-allow-headers')).toContain('authorization')
    const { headers } = await island.ask('/v1/keys/k', { headers: { origin: ORIGIN } })
    expect(headers.get('access-control-allow-origin')).toBe(ORIGIN)
  })

  test('a connection that has shown the token outlasts a flood of those that have not', async () => {
    const request = head('GET /v1/keys/none', `authorization: Bearer ${island.token}`)
    const kept = await island.raw(request)
    await kept.gets('404')
    const spare = await island.raw()
    await Promise.all(Array.from({ length: SPARE_SOCKETS }, () => island.raw()))
    await spare.closed()
    kept.received = ''
    kept.socket.write(request)
    await kept.gets('404')
  })
})

describe('without a secret', () => {
  let island: HttpIsland
  beforeAll(async () => {
    island = await HttpIsland.start({ priest: { advertiseCitizens: 'ws://Alpha.example:4701' } })
  })
  afterAll(() => island.stop())

  test.each(['https://other.example', 'null', 'own'])('a page of the origin %s cannot write', async (given) => {
    const origin = given === 'own' ? island.url : given
    const answer = await island.post('put', { key: 'k', value: '' }, { headers: { origin } })
    expect(answer).toMatchObject(refused(403, 'FORBIDDEN'))
    expect(answer.headers.has('access-control-allow-origin')).toBe(false)
    expect(await island.ask('/v1/keys/k')).toMatchObject({ status: 404 })
  })

  test.each([
    ['localhost:4701', 404],
    ['LOCALHOST.', 404],
    ['192.0.2.7', 404],
    ['[::1]:4701', 404],
    ['alpha.example:80', 404],
    ['other.example:4701', 403],
    ['127.0.0.1.other.example', 403],
    ['localhost.other.example', 403],
  ])('the header Host: %s gets %d', async (host, status) => {
    const raw = await island.raw(head('GET /v1/keys/k', `host: ${host}`))
    expect(await raw.gets('\r\n\r\n')).toMatch(`HTTP/1.1 ${status}`)
  })

  test('a token is refused, since its sender believes that the parliament is protected', async () => {
    expect(await island.ask('/v1/keys/k', bearer('any'))).toMatchObject(refused(401, 'WRONG_SECRET'))
    expect(await island.ask('/v1/keys/k', { headers: { authorization: 'Basic YTpi' } })).toMatchObject({ status: 404 })
  })
})
