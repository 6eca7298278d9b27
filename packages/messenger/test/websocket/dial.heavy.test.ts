import dns from 'node:dns'
import { once } from 'node:events'
import { createServer } from 'node:http'
import net, { type AddressInfo, createServer as createTcpServer, type Server as TcpServer } from 'node:net'
import { createServer as createTlsServer } from 'node:tls'
import WebSocket, { WebSocketServer } from 'ws'
import { eventually } from '../../../../testing/eventually.js'
import { Authority } from '../../../../testing/messenger/authority.ts'
import { dial, inTime, openPort, reach } from '../../../../testing/messenger/port.ts'
import { WebSocketNetwork } from '../../src/index.ts'
import { DIALS_AT_ONCE } from '../../src/websocket/dial-queue.ts'

const network = new WebSocketNetwork()

describe('a dial', () => {
  const servers: TcpServer[] = []
  afterEach(() => {
    jest.restoreAllMocks()
    for (const server of servers.splice(0)) server.close()
  })

  /** Lets a server listen that is not one of ours, and returns its address. */
  async function addressOf(server: TcpServer): Promise<string> {
    servers.push(server)
    await inTime('listening', new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve)))
    return `ws://127.0.0.1:${(server.address() as AddressInfo).port}`
  }

  test.each([
    [200, '200 OK'],
    [302, '302 Found'],
    [500, '500 Internal Server Error'],
  ])('answered by another HTTP server with %d is rejected, with the status in the message', async (status, text) => {
    const server = createServer((_request, response) => response.writeHead(status, { location: '/' }).end())
    expect(await dial(network, await addressOf(server))).toEqual({
      kind: 'rejected',
      message: expect.stringContaining(text),
      status,
    })
  })

  test('answered by something other than HTTP is rejected', async () => {
    const server = createTcpServer((socket) => socket.once('data', () => socket.end('+PONG\r\n')))
    expect(await dial(network, await addressOf(server))).toMatchObject({ kind: 'rejected' })
  })

  test('answered by a WebSocket server that does not know our subprotocol is rejected', async () => {
    const server = createServer()
    new WebSocketServer({ server, handleProtocols: () => false })
    expect(await dial(network, await addressOf(server))).toMatchObject({ kind: 'rejected' })
  })

  test('to a certificate whose authority is not known names the variable that makes it known', async () => {
    const url = await addressOf(createTlsServer(new Authority().issue()))
    expect(await dial(network, url.replace('ws:', 'wss:'))).toMatchObject({
      message: expect.stringMatching(/certificate.*NODE_EXTRA_CA_CERTS/),
    })
  })

  test('cut before it is answered is unreachable', async () => {
    const server = createTcpServer((socket) => socket.destroy())
    expect(await dial(network, await addressOf(server))).toMatchObject({ kind: 'unreachable' })
  })

  test('answered byte by byte still times out', async () => {
    const server = createTcpServer((socket) => {
      socket.write('HTTP/1.1 101 Switching Protocols\r\n')
      const dribble = setInterval(() => socket.write('X: y\r\n'), 10)
      socket.on('error', () => {}).on('close', () => clearInterval(dribble))
    })
    expect(await dial(network, await addressOf(server), { timeoutMs: 200 })).toMatchObject({ kind: 'unreachable' })
  })

  test('of a client begins when fewer than 32 others are under way, and a thousand at once get in', async () => {
    const port = await openPort(network, ['citizen'], { maxConnections: 1_000 })
    const url = `ws://127.0.0.1:${port.listener.port}`
    const dials = Array.from({ length: 1_000 }, () => reach(network, url, { door: 'citizen', timeoutMs: 400 }))
    for (const { connection } of await Promise.all(dials)) connection.terminate()
    await port.close()
  })

  test('of a client fails with the one before it where a host does not answer, without waiting as long again', async () => {
    const callers: (number | undefined)[] = []
    const server = createTcpServer((socket) => {
      callers.push(socket.remotePort)
      socket.on('error', () => {})
    })
    const url = await addressOf(server)
    const other = await openPort(network, ['citizen'])
    const dials = Array.from({ length: 100 }, () => dial(network, url, { door: 'citizen', timeoutMs: 100 }))
    const toAnother = reach(network, `ws://127.0.0.1:${other.listener.port}`, { door: 'citizen' })
    for (const outcome of await Promise.all(dials)) expect(outcome).toMatchObject({ kind: 'unreachable' })
    // A server accepts in order, so it has counted all dials once it has accepted a later connection.
    const last = net.connect(Number(new URL(url).port), '127.0.0.1')
    await once(last, 'connect')
    await eventually('the last connection', () => callers.at(-1) === last.localPort)
    last.destroy()
    expect(callers).toHaveLength(DIALS_AT_ONCE + 1)
    ;(await toAnother).connection.terminate()
    await other.close()
  })

  test('by a program that works in pieces longer than the timeout connects', async () => {
    const port = await openPort(network)
    const timeoutMs = 50
    let piece = setImmediate(function work() {
      const end = performance.now() + 2 * timeoutMs
      while (performance.now() < end);
      piece = setImmediate(work)
    })
    try {
      await reach(network, `ws://127.0.0.1:${port.listener.port}`, { timeoutMs })
    } finally {
      clearImmediate(piece)
      await port.close()
    }
  })

  /** No test asks a real name server: names below `localhost` are left to the system. */
  const mockLookup = (lookup: (name: string, options: unknown, done: (...answer: never[]) => void) => void) =>
    jest.spyOn(dns, 'lookup').mockImplementation(lookup as unknown as typeof dns.lookup)

  test('of an unknown name is unreachable', async () => {
    const error = Object.assign(new Error('getaddrinfo ENOTFOUND nobody.localhost'), { code: 'ENOTFOUND' })
    mockLookup((_name, _options, done) => process.nextTick(done, error))
    expect(await dial(network, 'ws://nobody.localhost:1')).toMatchObject({ kind: 'unreachable' })
  })

  test('of a name with several addresses is refused if one of them refuses and none accepts', async () => {
    const port = await openPort(network)
    await port.close()
    const addresses = [
      // No IPv4 address: the system refuses to connect to it, with another error than ECONNREFUSED.
      { address: '::1', family: 4 },
      { address: '127.0.0.1', family: 4 },
    ]
    const spy = mockLookup((_name, _options, done) => process.nextTick(done, null, addresses))
    expect(await dial(network, `ws://two.localhost:${port.listener.port}`)).toEqual({
      kind: 'refused',
      message: expect.stringContaining('127.0.0.1'),
    })
    await dial(network, `ws://two.localhost:${port.listener.port}`)
    // Each dial looks the name up again.
    expect(spy).toHaveBeenCalledTimes(2)
  })

  test('of a name reaches a host that is 300 ms away, although a later address of it never answers', async () => {
    const { listener, close } = await openPort(network)
    const addresses = [
      { address: '127.0.0.2', family: 4 },
      { address: '127.0.0.3', family: 4 },
    ]
    mockLookup((_name, _options, done) => process.nextTick(done, null, addresses))
    const tried: (string | undefined)[] = []
    jest.spyOn(net, 'connect').mockImplementation((to) => {
      const { host } = to as unknown as net.TcpNetConnectOpts
      tried.push(host)
      const socket = new net.Socket()
      if (host === '127.0.0.2') setTimeout(() => socket.connect(listener.port, '127.0.0.1'), 300)
      return socket
    })
    const near = await reach(network, `ws://far.localhost:${listener.port}`, { timeoutMs: 1_000 })
    expect(tried).toEqual(['127.0.0.2', '127.0.0.3'])
    near.connection.terminate()
    await close()
  })

  test('of a name begins with each record in turn, although the name server rotates them', async () => {
    const { listener, close } = await openPort(network)
    const addresses = ['127.0.0.2', '127.0.0.3'].map((address) => ({ address, family: 4 }))
    mockLookup((_name, _options, done) => process.nextTick(done, null, [...addresses.reverse()]))
    const spy = jest
      .spyOn(net, 'connect')
      .mockImplementation(() => new net.Socket().connect(listener.port, '127.0.0.1'))
    for (const record of [0, 1]) {
      spy.mockClear()
      const near = await reach(network, `ws://rotating.localhost:${listener.port}`, { record })
      near.connection.terminate()
      expect(spy.mock.calls[0]).toMatchObject([{ host: `127.0.0.${2 + record}` }])
    }
    await close()
  })

  test('with TLS may take twice as long, since it has twice as many round trips', async () => {
    const url = await addressOf(createTcpServer((socket) => socket.on('error', () => {})))
    expect(await dial(network, url.replace('ws:', 'wss:'), { timeoutMs: 20 })).toEqual({
      kind: 'unreachable',
      message: expect.stringContaining(' 40 ms'),
    })
  })

  test('of a name whose lookup is under way waits for that lookup, although the dial that began it has failed', async () => {
    const { listener, close } = await openPort(network)
    const answers: ((error: null, all: readonly { address: string; family: number }[]) => void)[] = []
    mockLookup((_name, _options, done) => answers.push(done as unknown as (typeof answers)[number]))
    const url = `ws://slow.localhost:${listener.port}`
    for (let dials = 0; dials < 2; dials++)
      expect(await dial(network, url, { timeoutMs: 20 })).toMatchObject({ kind: 'unreachable' })
    const last = reach(network, url)
    expect(answers).toHaveLength(1)
    answers[0]?.(null, [{ address: '127.0.0.1', family: 4 }])
    const near = await last
    near.connection.terminate()
    await close()
  })

  test('draws a mask for each frame on a plain connection beyond loopback', async () => {
    const { connect } = net
    jest
      .spyOn(net, 'connect')
      .mockImplementation((to) => Object.defineProperty(connect(to), 'remoteAddress', { value: '192.0.2.1' }))
    const server = createServer()
    const accepted = once(new WebSocketServer({ server }), 'connection')
    const near = await reach(network, await addressOf(server))
    const [webSocket, { socket }] = await accepted
    const masks = new Set([0])
    socket.on('data', (frame: Buffer) => masks.add(frame.readUInt32BE(2)))
    for (const text of ['one', 'two']) {
      near.send(text)
      expect(String((await once(webSocket, 'message'))[0])).toBe(text)
    }
    expect(masks.size).toBe(3)
    near.connection.terminate()
  })

  test('uses a mask of zeros on loopback, so that neither side spends time on masking', async () => {
    const server = createServer()
    const webSockets = new WebSocketServer({ server })
    const bytes = new Promise<Buffer>((resolve) => {
      webSockets.on('connection', (_webSocket, request) => request.socket.once('data', resolve))
    })
    const near = await reach(network, await addressOf(server))
    near.send('abc')
    expect([...(await inTime('a frame', bytes))]).toEqual([0x82, 0x83, 0, 0, 0, 0, 97, 98, 99])
    near.connection.terminate()
  })
})

test('a dial works where ws has no event `upgrade`, as under Bun 1.3', async () => {
  const port = await openPort(network)
  const { emit } = WebSocket.prototype
  const spy = jest.spyOn(WebSocket.prototype, 'emit').mockImplementation(function (this: WebSocket, event, ...values) {
    return event !== 'upgrade' && emit.call(this, event, ...values)
  })
  const near = await reach(network, `ws://127.0.0.1:${port.listener.port}`).finally(() => spy.mockRestore())
  const far = await port.arrival('peer')
  near.send('there')
  far.send('back')
  expect([await far.receives(1), await near.receives(1)]).toEqual([['there'], ['back']])
  await port.close()
})
