import { once } from 'node:events'
import { ClientRequest } from 'node:http'
import { createConnection, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { connect, type TLSSocket } from 'node:tls'
import { REQUIRES_TLS } from '@paxon/wire'
import { Authority, DAY_MS } from '../../../../testing/messenger/authority.ts'
import { dial, inTime, openPort, type Port, reach } from '../../../../testing/messenger/port.ts'
import { RawClient, upgradeRequest } from '../../../../testing/messenger/raw-client.ts'
import {
  type Clock,
  ManualClock,
  type Network,
  systemClock,
  TlsNetwork,
  type TlsOptions,
  WebSocketNetwork,
} from '../../src/index.ts'
import { END_WARNING_MS, FAILURES_LOGGED_MAX, FAILURES_MS } from '../../src/tls/network.ts'
import { SPARE_SOCKETS } from '../../src/websocket/listen.ts'

const authority = new Authority()
const ca = authority.cert
const good = { ...authority.issue(), ca }
/** The beginning of a handshake that announces more than ever comes. */
const HALF_HELLO = Uint8Array.of(0x16, 3, 1, 2, 0, 1)

/** A network, and what it has logged. */
class Side extends TlsNetwork {
  readonly logged: Readonly<Record<string, unknown>>[]
  private readonly events: EventTarget

  constructor(tls?: TlsOptions, clock: Clock = systemClock, inner: Network = new WebSocketNetwork()) {
    const [logged, events] = [[] as Side['logged'], new EventTarget()]
    super(inner, tls, { clock, warn: (fields) => logged.push(fields) && events.dispatchEvent(new Event('logged')) })
    this.logged = logged
    this.events = events
  }

  async firstLogged(): Promise<unknown> {
    if (this.logged.length === 0) await inTime('a line of the log', once(this.events, 'logged'))
    return this.logged[0]
  }
}

/** A clock whose time of day begins so many days from now. */
function clockAt(days: number): ManualClock {
  const clock = new ManualClock()
  const begin = Date.now() + days * DAY_MS
  return Object.assign(clock, { wallNow: () => begin + clock.now() })
}

const ports: Port[] = []
afterEach(() => Promise.all(ports.splice(0).map((port) => port.close())))

async function open(network: Network) {
  const port = await openPort(network, ['peer'], { onGet: (path) => ({ status: 200, body: path }) })
  ports.push(port)
  const at = `127.0.0.1:${port.listener.port}`
  return { ...port, number: port.listener.port, ws: `ws://${at}`, wss: `wss://${at}`, http: `http://${at}` }
}

const failedWith = (cause: RegExp) => ({ kind: 'tls', message: expect.stringMatching(cause) })

describe('a port with a certificate', () => {
  test('refuses ws:// in one sentence, and both sides log that once', async () => {
    const [listener, dialler] = [new Side(good), new Side()]
    const { ws, accepted } = await open(listener)
    for (const _ of [1, 2]) expect(await dial(dialler, ws)).toEqual(failedWith(/wss:\/\//))
    expect(accepted.peer).toEqual([])
    expect(dialler.logged).toMatchObject([{ event: 'tls failed', url: ws }])
    expect(listener.logged).toMatchObject([{ event: 'tls failed', remote: expect.stringContaining('127.0.0.1') }])
  })

  test('answers only probes and metrics without TLS', async () => {
    const { http, number } = await open(new Side(good))
    const answerTo = async (path: string, method = 'GET') => (await fetch(http + path, { method })).text()
    for (const path of ['/live', '/ready', '/metrics']) expect(await answerTo(`${path}?a`)).toBe(path)
    for (const path of ['/', '/live.html', '/metrics/a']) expect(await answerTo(path)).toBe(`${REQUIRES_TLS}\n`)
    expect(await fetch(`${http}/live`, { method: 'HEAD' })).toMatchObject({ status: 200 })
    expect(await answerTo('/live', 'POST')).toBe(`${REQUIRES_TLS}\n`)
    expect(String(await new RawClient(number).send(upgradeRequest('/live')).untilEnd())).toContain(REQUIRES_TLS)
  })

  test('serves both kinds if plain connections are allowed, and then dials as it is told', async () => {
    const both = new Side({ ...good, allowPlain: true })
    const { ws, wss } = await open(both)
    for (const url of [ws, wss]) expect((await reach(both, url)).connection.remote).toBe(`${url}/peer`)
  })

  test('makes its owner dial with TLS, whatever it is told', async () => {
    const [plain, both] = [await open(new Side()), await open(new Side({ ...good, allowPlain: true }))]
    expect((await reach(new Side(good), both.ws)).connection.remote).toBe(`${both.wss}/peer`)
    expect(await dial(new Side(good), plain.ws)).toEqual({ ...failedWith(/no TLS/), tlsCause: 'plain port' })
    expect(plain.accepted.peer).toEqual([])
  })
})

test('handshakes that arrive together are spread over iterations of the event loop, and all succeed', async () => {
  const { number, http } = await open(new Side(good))
  const sockets = Array.from({ length: 40 }, () => createConnection(number, '127.0.0.1'))
  await Promise.all(sockets.map((socket) => once(socket, 'connect')))
  // The port accepts connections in their order, so it has all of them once it has answered.
  await fetch(`${http}/live`)
  let [inThisIteration, most] = [0, 0]
  const shake = async (socket: Socket) => {
    const secured = connect({ socket, ca, host: '127.0.0.1' })
    await once(secured, 'secureConnect')
    most = Math.max(most, ++inThisIteration)
    setImmediate(() => (inThisIteration = 0))
    secured.destroy()
  }
  await Promise.all(sockets.map(shake))
  expect(most).toBeLessThan(sockets.length / 2)
})

test('a dial gives its socket to the HTTP client only after the handshake', async () => {
  const { wss } = await open(new Side(good))
  const { onSocket } = ClientRequest.prototype
  const authorized: boolean[] = []
  const spy = jest.spyOn(ClientRequest.prototype, 'onSocket').mockImplementation(function (
    this: ClientRequest,
    socket,
  ) {
    authorized.push((socket as TLSSocket).authorized)
    onSocket.call(this, socket)
  })
  await reach(new Side({ ca }), wss).finally(() => spy.mockRestore())
  expect(authorized).toEqual([true])
})

describe('a dial says what is wrong with', () => {
  test.each<[string, () => Side, RegExp]>([
    ['an expired certificate', () => new Side(authority.issue({ from: -9, to: -1 }), clockAt(-5)), /expired/],
    ['one that is not valid yet', () => new Side(authority.issue({ from: 1 }), clockAt(5)), /not valid yet/],
    ['one for another name', () => new Side(authority.issue({ names: 'IP:10.0.0.1' })), /another name.*10\.0\.0\.1/],
    ['one of another authority', () => new Side(new Authority().issue()), /--tls-ca/],
    ['a port without TLS', () => new Side(), /no TLS/],
  ])('%s', async (_, listener, cause) => {
    const dialler = new Side({ ca })
    const { wss, accepted } = await open(listener())
    for (const _ of [1, 2]) expect(await dial(dialler, wss)).toMatchObject(failedWith(cause))
    expect(dialler.logged).toMatchObject([{ event: 'tls failed', url: wss, why: expect.stringMatching(cause) }])
    expect(accepted.peer).toEqual([])
  })
})

test('a dial fails as one of TLS for a reason of OpenSSL that Node has no code for', async () => {
  const limited = new Authority(authority, {
    extensions: 'basicConstraints=CA:TRUE\nnameConstraints=permitted;DNS:a.test',
  })
  const { cert, key } = limited.issue()
  const { wss } = await open(new Side({ cert: cert + limited.cert, key }))
  expect(await dial(new Side({ ca }), wss)).toEqual(failedWith(/subtree/))
})

test('a listener warns of a certificate that the authorities of Node do not accept', async () => {
  const listener = new Side(authority.issue())
  await open(listener)
  expect(await listener.firstLogged()).toEqual({
    event: 'certificate refused',
    why: expect.stringContaining('intermediate'),
  })
})

test('no option switches the check of certificates off', () => {
  const unchecked = { ca, rejectUnauthorized: false }
  expect(() => new Side(unchecked)).toThrow(expect.objectContaining({ code: 'BAD_REQUEST' }))
})

test('a listener logs why a handshake has failed, and nothing of a probe that only connects', async () => {
  const listener = new Side(good)
  const { number } = await open(listener)
  const probe = new RawClient(number)
  probe.socket.end()
  await probe.untilEnd()
  connect({ host: '127.0.0.1', port: number, ca, maxVersion: 'TLSv1.2', ciphers: 'AES128-SHA' }).on('error', () => {})
  expect(await listener.firstLogged()).toMatchObject({ event: 'tls failed', why: expect.stringMatching(/cipher/) })
})

test('a flood of failures does not fill the log, and one that lasts is logged again', () => {
  const clock = new ManualClock()
  const failing: Network = {
    listen() {},
    dial({ url }, done) {
      done(null, { kind: 'tls', message: url })
      return () => {}
    },
  }
  const side = new Side({}, clock, failing)
  for (let port = 1; port <= 2 * FAILURES_LOGGED_MAX; port++) void dial(side, `wss://a.test:${port}`)
  expect(side.logged).toHaveLength(FAILURES_LOGGED_MAX)
  clock.advance(FAILURES_MS)
  void dial(side, 'wss://a.test:1')
  expect(side.logged).toHaveLength(FAILURES_LOGGED_MAX + 1)
})

describe('certificates that are exchanged', () => {
  const next = new Authority()

  test('count for new connections, and open ones stay', async () => {
    const [listener, dialler] = [new Side(good), new Side({ ca })]
    const { wss, arrival } = await open(listener)
    const near = await reach(dialler, wss)
    listener.set({ ...next.issue(), ca: next.cert })
    expect(await dial(dialler, wss)).toEqual({ ...failedWith(/authority/), tlsCause: 'unknown authority' })
    dialler.set({ ca: next.cert })
    await reach(dialler, wss)
    near.send('still here')
    expect(await (await arrival('peer')).receives(1)).toEqual(['still here'])
  })

  test('change nothing if they cannot be used', async () => {
    const listener = new Side(good)
    const { wss } = await open(listener)
    const { cert, key } = authority.issue({ to: 200 })
    const { endsAt } = listener
    for (const half of [{ cert }, { key }, { ca: next.cert }]) expect(() => listener.set(half)).toThrow(/^tls\./)
    await reach(listener, wss)
    expect(listener.endsAt).toBe(endsAt)
    listener.set({ cert, key })
    expect(listener.endsAt).toBeGreaterThan(Number(endsAt))
  })

  test('cannot iteration TLS on, since the port would go on without it', () => {
    expect(() => new Side({ ca }).set(good)).toThrow(expect.objectContaining({ code: 'USAGE' }))
  })
})

test('a listener warns once a day from 14 days before the end of its certificate, until that is renewed', async () => {
  const clock = clockAt(0)
  const listener = new Side(good, clock)
  const { close } = await open(listener)
  expect(END_WARNING_MS).toBe(14 * DAY_MS)
  clock.advance(85.9 * DAY_MS)
  expect(listener.logged).toEqual([])
  clock.advance(1.5 * DAY_MS)
  const warning = { event: 'certificate ends', end: new Date(Number(listener.endsAt)).toISOString() }
  expect(listener.logged).toEqual([warning, warning])
  listener.set(authority.issue({ to: 200 }))
  clock.advance(20 * DAY_MS)
  await close()
  expect([listener.logged.length, clock.pending]).toEqual([2, 0])
})

describe('a client that never finishes', () => {
  test('is disconnected before its first byte, in its handshake, and in its request of either kind', async () => {
    const listener = new Side(
      { ...good, allowPlain: true },
      systemClock,
      new WebSocketNetwork({ requestTimeoutMs: 50 }),
    )
    const { number } = await open(listener)
    const half = upgradeRequest('/peer').slice(0, -2)
    const secured = connect({ host: '127.0.0.1', port: number, ca }).on('error', () => {})
    secured.resume().write(half)
    const ends = ['', HALF_HELLO, half].map((bytes) => new RawClient(number).send(bytes).untilEnd())
    await inTime('the end of a request over TLS', new Promise((resolve) => secured.on('close', resolve)))
    expect(await Promise.all(ends)).toHaveLength(3)
  })

  test.each(['with', 'after'])('is dropped at once and without a warning if it leaves %s its hello', async (when) => {
    const listener = new Side(good, systemClock, new WebSocketNetwork({ requestTimeoutMs: 3_600_000 }))
    const { number } = await open(listener)
    const hello = await new Promise<Buffer>((write) =>
      connect({ socket: new Duplex({ read() {}, write }), host: '127.0.0.1', ca }),
    )
    const client = new RawClient(number).send(hello)
    if (when === 'after') await inTime('the answer to the hello', once(client.socket, 'data'))
    client.socket.end()
    await client.untilEnd()
    // A later client refuses the certificate aloud, as curl does, with the fatal alert "unknown CA".
    const refusing = new RawClient(number).send(hello)
    await inTime('the answer to the hello', once(refusing.socket, 'data'))
    await refusing.send(Uint8Array.of(0x15, 3, 3, 0, 2, 2, 48)).untilEnd()
    expect(await listener.firstLogged()).toMatchObject({ why: expect.stringContaining('unknown ca') })
  })

  test('does not delay closing', async () => {
    const patient = new WebSocketNetwork({ requestTimeoutMs: 60_000 })
    const { number, wss, close } = await open(new Side(good, systemClock, patient))
    const clients = ['', HALF_HELLO].map((bytes) => new RawClient(number).send(bytes))
    await reach(new Side({ ca }), wss)
    await close()
    expect(await Promise.all(clients.map((client) => client.untilEnd()))).toHaveLength(2)
  })

  test('takes the place of no connection that is open or that comes, however many there are', async () => {
    const patient = new WebSocketNetwork({ requestTimeoutMs: 60_000 })
    const { number, wss, arrival } = await open(new Side(good, systemClock, patient))
    const near = await reach(new Side({ ca }), wss)
    const oldest = new RawClient(number).send(HALF_HELLO)
    for (let count = 0; count <= SPARE_SOCKETS; count++)
      await once(new RawClient(number).send(HALF_HELLO).socket, 'connect')
    await oldest.untilEnd()
    await reach(new Side({ ca }), wss)
    near.send('still here')
    expect(await (await arrival('peer')).receives(1)).toEqual(['still here'])
  }, 30_000)
})
