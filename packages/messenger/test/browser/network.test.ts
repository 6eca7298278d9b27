import { randomBytes } from 'node:crypto'
import WebSocket from 'ws'
import { dial, openPort, Recorder } from '../../../../testing/messenger/port.ts'
import {
  BrowserConnection,
  BrowserNetwork,
  type BrowserSocket,
  type BrowserSocketClass,
} from '../../src/browser/network.ts'
import * as forBrowsers from '../../src/browser.ts'
import * as forNode from '../../src/index.ts'

const pageSockets = WebSocket as unknown as BrowserSocketClass

const withSecret = (inner: forNode.Network, secret: string, mac: forNode.Mac): forNode.Network =>
  new forNode.AuthenticatedNetwork(inner, {
    secret,
    clock: forNode.systemClock,
    randomHex: (bytes) => randomBytes(bytes).toString('hex'),
    mac,
  })

test('both entries export the same names, except for what only listeners and commands need', () => {
  const onlyInNode = ['nodeMac', 'TlsNetwork', 'HTTP_DOOR', 'httpToken']
  onlyInNode.push('KeyMismatchError', 'tryCertificates', 'slowLookupText', 'cleanCertificates', 'cleanPrivateKey')
  const names = (all: object) => Object.keys(all).sort()
  expect(names(forBrowsers)).toEqual(names(forNode).filter((name) => !onlyInNode.includes(name)))
})

test('a page can prove the secret, and one with another secret is refused', async () => {
  const port = await openPort(
    withSecret(new forNode.WebSocketNetwork(), 'open sesame, open sesame', forNode.platformMac),
  )
  const url = `ws://127.0.0.1:${port.listener.port}`
  const page = (secret: string) => withSecret(new BrowserNetwork({}, pageSockets), secret, forBrowsers.platformMac)
  try {
    const near = await dial(page('open sesame, open sesame'), url)
    if (!(near instanceof Recorder)) throw new Error(near.message)
    near.send('open')
    const far = await port.arrival('peer')
    expect(await far.receives(1)).toEqual(['open'])
    expect(await dial(page('open poppy, open poppy'), url)).toMatchObject({ kind: 'unproved' })
  } finally {
    await port.close()
  }
})

const INSECURE = 'an insecure connection may not be made from a page loaded over HTTPS'
class ThrowingSocket {
  constructor() {
    throw new Error(INSECURE)
  }
}

test("if the platform's WebSocket throws, the dial fails with its text", async () => {
  const network = new BrowserNetwork({}, ThrowingSocket as unknown as BrowserSocketClass)
  expect(await dial(network, 'ws://127.0.0.1:4701')).toEqual({
    kind: 'unreachable',
    message: `ws://127.0.0.1:4701/peer: ${INSECURE}`,
  })
})

test('a browser cannot listen', async () => {
  const doors = {}
  const options = { host: '127.0.0.1', port: 0, doors, onGet: () => null }
  const error = await new Promise((resolve) => new BrowserNetwork().listen(options, (_none, why) => resolve(why)))
  expect(error).toBeInstanceOf(Error)
})

describe('a connection of a browser', () => {
  /** A page's socket that does nothing by itself. */
  class FakeSocket implements BrowserSocket {
    binaryType = ''
    readyState = 1
    bufferedAmount = 0
    onopen: BrowserSocket['onopen'] = null
    onclose: BrowserSocket['onclose'] = null
    onmessage: BrowserSocket['onmessage'] = null
    onerror: BrowserSocket['onerror'] = null
    readonly closes: unknown[][] = []

    send(data: Uint8Array): void {
      this.bufferedAmount += data.length
    }

    close(...said: unknown[]): void {
      this.readyState = 2
      this.closes.push(said)
    }

    receive(data: unknown): void {
      this.onmessage?.({ data })
    }
  }

  const HIGH_WATER_BYTES = 1_000

  beforeEach(() => jest.useFakeTimers())
  afterEach(() => jest.useRealTimers())

  function connect(): { socket: FakeSocket; near: Recorder } {
    const socket = new FakeSocket()
    return { socket, near: new Recorder(new BrowserConnection(socket, 'ws://alpha:4701', 100, HIGH_WATER_BYTES)) }
  }

  test('onDrain is called when no more than half of the high-water mark is buffered, and not before', () => {
    const { socket, near } = connect()
    expect(near.connection.send([new Uint8Array(HIGH_WATER_BYTES)])).toBe(true)
    expect(near.connection.send([new Uint8Array(1)])).toBe(false)
    socket.bufferedAmount = HIGH_WATER_BYTES / 2 + 1
    jest.advanceTimersByTime(1_000)
    expect(near.drains).toBe(0)
    expect(near.connection.send([])).toBe(false)
    socket.bufferedAmount = HIGH_WATER_BYTES / 2
    jest.advanceTimersByTime(1_000)
    expect(near.drains).toBe(1)
    expect(near.connection.send([])).toBe(true)
  })

  test('a close frame that is not answered ends the connection after a time, once and with the reason given', () => {
    const { socket, near } = connect()
    near.connection.close(4001, 'because')
    jest.advanceTimersByTime(forNode.CLOSE_TIMEOUT_MS - 1)
    expect(near.closes).toEqual([])
    jest.advanceTimersByTime(1)
    expect(near.closes).toEqual([{ code: 4001, reason: 'because' }])
    socket.onclose?.({ code: 1006, reason: '' })
    expect(near.closes.length).toBe(1)
    expect(socket.closes).toEqual([[4001, 'because']])
  })

  test('a close code that a page may not send is not sent, but given to onClose', () => {
    const { socket, near } = connect()
    near.connection.close(1001, 'the page is left')
    socket.onclose?.({ code: 1005, reason: '' })
    expect(socket.closes).toEqual([[]])
    expect(near.closes).toEqual([{ code: 1001, reason: 'the page is left' }])
  })

  test('a text frame ends the connection with 1003, and frames behind it are ignored', () => {
    const { socket, near } = connect()
    socket.receive('text')
    socket.receive(new ArrayBuffer(1))
    jest.runAllTimers()
    expect([near.frames, near.closes]).toEqual([[], [{ code: 1003, reason: expect.any(String) }]])
  })

  test('more bytes than allowed end the connection with 1009, and without that limit all are received', () => {
    const { socket, near } = connect()
    near.connection.limitIncoming(10)
    socket.receive(new ArrayBuffer(10))
    near.connection.limitIncoming(null)
    socket.receive(new ArrayBuffer(100))
    expect(near.closes).toEqual([])
    near.connection.limitIncoming(10)
    socket.receive(new ArrayBuffer(11))
    jest.runAllTimers()
    expect(near.frames.map(({ length }) => length)).toEqual([10, 100])
    expect(near.closes.map(({ code }) => code)).toEqual([1009])
  })
})
