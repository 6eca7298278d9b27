import { once } from 'node:events'
import { connect, Server } from 'node:net'
import { dial, openPort, type Port, type PortOptions, reach } from '../../../../testing/messenger/port.ts'
import { clientFrame, RawClient, upgradeRequest } from '../../../../testing/messenger/raw-client.ts'
import { type DoorName, POST_BYTES_MAX, WebSocketNetwork } from '../../src/index.ts'

const network = new WebSocketNetwork()
let port: Port

async function open(options?: PortOptions, host = network, doors: DoorName[] = ['peer', 'citizen']): Promise<void> {
  port = await openPort(host, doors, options)
}
afterEach(() => port.close())

/** The status line that a good request with some other headers is answered with. */
async function statusOf(path: string, headers: Record<string, string>): Promise<string | undefined> {
  const client = new RawClient(port.listener.port)
  const [status] = (await client.upgrade(path, headers)).split('\r\n')
  client.socket.destroy()
  return status
}

const SWITCHED = 'HTTP/1.1 101 Switching Protocols'

test('with few descriptors, a socket that has said nothing makes room for a peer', async () => {
  await open({ socketsMax: 2 })
  const url = `ws://127.0.0.1:${port.listener.port}`
  const citizen = await reach(network, url, { door: 'citizen' })
  const mute = new RawClient(port.listener.port)
  await once(mute.socket, 'connect')
  await reach(network, url)
  await mute.untilEnd()
  expect(await dial(network, url)).toMatchObject({ kind: 'unreachable' })
  expect(citizen.closes).toEqual([])
})

test('when the unfinished frames of all citizens take too much, the one that began first is disconnected', async () => {
  await open({}, new WebSocketNetwork({ arrivingBytesMax: 150 }))
  const frame = clientFrame(2, 'x'.repeat(100))
  const clients = [new RawClient(port.listener.port), new RawClient(port.listener.port)] as const
  for (const client of clients) {
    await client.upgrade('/citizen')
    client.send(frame.subarray(0, -1))
    // The port has read those bytes by the time that it answers a later request.
    await statusOf('/peer', {})
  }
  await clients[0].untilEnd()
  clients[1].send(Buffer.concat([frame.subarray(-1), frame, frame]))
  expect(await port.accepted.citizen[1]?.receives(3)).toHaveLength(3)
  clients[1].socket.destroy()
})

describe('a browser', () => {
  const HOME = { Origin: 'https://parliament.test' }

  const DOORS: DoorName[] = ['peer', 'citizen', 'god']

  test('is refused at every door, whatever its origin, even that of this port', async () => {
    await open({}, network, DOORS)
    const origins = ['https://evil.test', 'null', `http://127.0.0.1:${port.listener.port}`]
    for (const Origin of origins) {
      expect(await statusOf('/citizen', { Origin })).toBe('HTTP/1.1 403 Forbidden')
      expect(await statusOf('/peer', { Origin })).toBe('HTTP/1.1 403 Forbidden')
      expect(await statusOf('/god', { Origin })).toBe('HTTP/1.1 403 Forbidden')
    }
    for (const door of DOORS) expect(await statusOf(`/${door}`, {})).toBe(SWITCHED)
  })

  test("from an allowed origin is accepted at the citizens' door only", async () => {
    await open({}, new WebSocketNetwork({ allowOrigins: [HOME.Origin] }), DOORS)
    expect(await statusOf('/citizen', HOME)).toBe(SWITCHED)
    expect(await statusOf('/peer', HOME)).toBe('HTTP/1.1 403 Forbidden')
    expect(await statusOf('/god', HOME)).toBe('HTTP/1.1 403 Forbidden')
    expect(await statusOf('/citizen', { Origin: `${HOME.Origin}.evil.test` })).toBe('HTTP/1.1 403 Forbidden')
  })
})

describe('an upgrade', () => {
  test('must offer the subprotocol, and gets it in the answer', async () => {
    await open()
    const protocols = async (names: string) => statusOf('/peer', { 'Sec-WebSocket-Protocol': names })
    expect(await protocols('')).toBe('HTTP/1.1 400 Bad Request')
    expect(await protocols('chat')).toBe('HTTP/1.1 400 Bad Request')
    expect(await protocols('parliament.v1,,')).toBe('HTTP/1.1 400 Bad Request')
    const client = new RawClient(port.listener.port)
    const head = await client.upgrade('/peer', { 'Sec-WebSocket-Protocol': 'chat, parliament.v1' })
    client.socket.destroy()
    expect(head).toContain(SWITCHED)
    expect(head).toContain('Sec-WebSocket-Protocol: parliament.v1')
  })

  test('must ask for WebSocket', async () => {
    await open()
    expect(await statusOf('/peer', { Upgrade: 'h2c' })).toBe('HTTP/1.1 400 Bad Request')
    expect(await statusOf('/peer', { 'Sec-WebSocket-Key': 'short' })).toBe('HTTP/1.1 400 Bad Request')
    expect(await statusOf('/peer', { 'Sec-WebSocket-Version': '9' })).toBe('HTTP/1.1 400 Bad Request')
    expect(port.accepted.peer).toEqual([])
  })

  test('must have no body', async () => {
    await open()
    expect(await statusOf('/peer', { 'Content-Length': '1' })).toBe('HTTP/1.1 400 Bad Request')
    expect(await statusOf('/peer', { 'Transfer-Encoding': 'chunked' })).toBe('HTTP/1.1 400 Bad Request')
    const many = Object.fromEntries(Array.from({ length: 2_100 }, (_, i) => [`x${i}`, 'x']))
    expect(await statusOf('/peer', { ...many, 'Content-Length': '1' })).toMatch(/ 400 | 431 /)
    expect(await statusOf('/peer', { 'Content-Length': '0' })).toBe(SWITCHED)
  })

  test('can have a target in absolute form', async () => {
    await open()
    expect(await statusOf('http://localhost:1/peer', {})).toBe(SWITCHED)
  })

  test('to an unknown path is 404', async () => {
    await open()
    for (const path of ['/', '/god', '/peers', '/peer/', '//peer', '/constructor']) {
      expect(await statusOf(path, {})).toBe('HTTP/1.1 404 Not Found')
    }
    expect(await statusOf('/peer?as=alpha', {})).toBe(SWITCHED)
  })

  test('that is rejected has its connection ended', async () => {
    await open()
    const client = new RawClient(port.listener.port).send(upgradeRequest('/nowhere'))
    expect(String(await client.untilEnd())).toContain('404 Not Found')
  })

  test('that is rejected does not delay closing, although the client does not end its side', async () => {
    await open()
    const client = new RawClient(port.listener.port, { allowHalfOpen: true })
    await client.upgrade('/nowhere')
    await port.close()
    client.socket.destroy()
  })

  test('may have the cookies of many programs, and with more than 64 KiB of headers is refused', async () => {
    await open()
    expect(await statusOf('/citizen', { Cookie: 'c'.repeat(60_000) })).toBe(SWITCHED)
    const client = new RawClient(port.listener.port).send(upgradeRequest('/peer', { Cookie: 'c'.repeat(70_000) }))
    expect(String(await client.untilEnd())).toContain('431 Request Header Fields Too Large')
  })

  test('that is never finished is disconnected, and so is a client that sends nothing', async () => {
    await open({}, new WebSocketNetwork({ requestTimeoutMs: 50 }))
    const half = new RawClient(port.listener.port).send(upgradeRequest('/peer').slice(0, -2))
    const mute = new RawClient(port.listener.port)
    expect(String(await half.untilEnd())).toContain('408 Request Timeout')
    await mute.untilEnd()
    expect(port.accepted.peer).toEqual([])
  })

  test('that is half sent does not delay closing', async () => {
    await open()
    const half = new RawClient(port.listener.port).send(upgradeRequest('/peer').slice(0, -2))
    await statusOf('/peer', {})
    await port.close()
    await half.untilEnd()
  })

  test('of bytes that are not HTTP is refused, and others are accepted', async () => {
    await open()
    const client = new RawClient(port.listener.port).send('\x16\x03\x01 is not HTTP\r\n\r\n')
    expect(String(await client.untilEnd())).toContain('400 Bad Request')
    await reach(network, `ws://127.0.0.1:${port.listener.port}`)
  })
})

describe('a GET', () => {
  const get = async (path: string, init?: RequestInit) => fetch(`http://127.0.0.1:${port.listener.port}${path}`, init)

  test('is answered by its path alone, and the connection is not kept', async () => {
    const asked: string[] = []
    const onGet = (path: string) => {
      asked.push(path)
      return path === '/live' ? { status: 200, body: 'läuft\n' } : null
    }
    await open({ onGet })
    const answer = await get('/live?verbose')
    expect([answer.status, await answer.text()]).toEqual([200, 'läuft\n'])
    expect(answer.headers.get('connection')).toBe('close')
    expect((await get('/peer')).status).toBe(404)
    expect(asked).toEqual(['/live', '/peer'])
  })

  const send = async (text: string) => {
    const socket = connect(port.listener.port, '127.0.0.1').on('error', () => {})
    let received = ''
    socket.on('data', (part) => {
      received += part
    })
    socket.write(text)
    await new Promise((resolve) => socket.once('close', resolve))
    return received
  }

  test.each([
    ['HEAD', 'HEAD /live HTTP/1.1', false],
    ['an offer of HTTP/2', 'GET /live HTTP/1.1\r\nconnection: Upgrade\r\nupgrade: h2c', true],
    ['a target in absolute form', 'GET HTTP://localhost:1/live?x HTTP/1.1', true],
  ])('is answered also as %s', async (_, start, hasBody) => {
    await open({ onGet: (path) => (path === '/live' ? { status: 200, body: 'lives' } : null) })
    const answer = await send(`${start}\r\nhost: localhost\r\n\r\n`)
    expect([answer.split('\r', 1)[0], answer.includes('lives')]).toEqual(['HTTP/1.1 200 OK', hasBody])
  })

  test('is not answered a thousand times for one packet', async () => {
    const onGet = jest.fn(() => ({ status: 200, body: '' }))
    await open({ onGet })
    await send('GET /live HTTP/1.1\r\nhost: localhost\r\n\r\n'.repeat(1_000))
    expect(onGet).toHaveBeenCalledTimes(17)
  })

  test('is the only method beside HEAD', async () => {
    const onGet = jest.fn(() => ({ status: 200, body: '' }))
    await open({ onGet })
    for (const method of ['POST', 'PUT', 'DELETE']) expect((await get('/live', { method })).status).toBe(405)
    expect(onGet).not.toHaveBeenCalled()
  })
})

describe('a POST', () => {
  const post = async (body: string, headers = {}) =>
    fetch(`http://127.0.0.1:${port.listener.port}/act?x`, { method: 'POST', body, headers })

  test('is answered with what its path, its origin and its body ask for', async () => {
    await open({
      onPost: async (path, { origin, body }) => ({
        status: 201,
        body: `${path} ${origin} ${body}`,
        headers: { 'content-type': 'text/x-test' },
      }),
    })
    const answer = await post('grüße')
    expect([answer.status, await answer.text()]).toEqual([201, '/act null grüße'])
    expect(answer.headers.get('content-type')).toBe('text/x-test')
    expect(await (await post('', { origin: 'https://a.test' })).text()).toBe('/act https://a.test ')
  })

  test('with a long body is refused, and nobody reads it', async () => {
    const onPost = jest.fn(async () => ({ status: 200, body: '' }))
    await open({ onPost })
    expect((await post('x'.repeat(POST_BYTES_MAX))).status).toBe(200)
    expect((await post('x'.repeat(POST_BYTES_MAX + 1))).status).toBe(413)
    expect(onPost).toHaveBeenCalledTimes(1)
  })
})

test.each([true, false])('a listener on all addresses is reached by IPv4; the system has IPv6: %p', async (hasIpv6) => {
  const { listen } = Server.prototype
  const hosts: unknown[] = []
  const spy = jest.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server, ...given: unknown[]) {
    const [{ host }] = given as [{ host: string }]
    hosts.push(host)
    if (hasIpv6 || host !== '::') return Reflect.apply(listen, this, given)
    process.nextTick(() => this.emit('error', Object.assign(new Error('no IPv6'), { code: 'EAFNOSUPPORT' })))
    return this
  })
  await open({ host: '::' }).finally(() => spy.mockRestore())
  const near = await reach(network, `ws://127.0.0.1:${port.listener.port}`)
  near.connection.terminate()
  expect(hosts).toEqual(hasIpv6 ? ['::'] : ['::', '0.0.0.0'])
})
