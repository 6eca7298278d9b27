import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Duplex } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import { soon } from '../../../../testing/eventually.js'
import { Authority } from '../../../../testing/messenger/authority.ts'
import { openPort, type Port, type PortOptions } from '../../../../testing/messenger/port.ts'
import { systemClock, TlsNetwork, WebSocketNetwork } from '../../src/index.ts'
import { SPARE_SOCKETS } from '../../src/websocket/listen.ts'

const [CROWD, NEIGHBOUR] = ['127.0.0.1', '127.0.0.2']

const authority = new Authority()
const identity = { ...authority.issue(), ca: authority.cert }
const sockets: Socket[] = []
let port: Port
let hello: Buffer

beforeAll(async () => {
  hello = await new Promise((write) => connectTls({ socket: new Duplex({ read() {}, write }), host: CROWD }))
})
afterEach(() => {
  for (const socket of sockets.splice(0)) socket.destroy()
  return port.close()
})

async function open(options: PortOptions = {}): Promise<void> {
  const patient = new WebSocketNetwork({ requestTimeoutMs: 60_000 })
  port = await openPort(new TlsNetwork(patient, identity, { clock: systemClock, warn() {} }), ['peer'], options)
}

function from(localAddress: string): Socket {
  const socket = connect({ host: '127.0.0.1', port: port.listener.port, localAddress }).on('error', () => {})
  sockets.push(socket)
  return socket
}

/** Begins a handshake, and leaves at the first answer. @returns whether there was one */
function isAnswered(socket: Socket, bytes = hello): Promise<boolean> {
  socket.write(bytes)
  return new Promise<boolean>((resolve) =>
    socket.once('data', () => resolve(true)).once('close', () => resolve(false)),
  ).finally(() => socket.destroy())
}

const crowdOf = (length: number) => Array.from({ length }, () => from(CROWD))

// Other systems have one address for loopback, and let few connections wait in the kernel.
if (process.platform === 'linux') {
  test('a handshake overtakes those of another host that the kernel has queued before it', async () => {
    await open()
    let answered = 0
    for (const socket of crowdOf(120)) void isAnswered(socket).then(() => answered++)
    expect(await isAnswered(from(NEIGHBOUR))).toBe(true)
    expect(answered).toBeLessThan(60)
  })

  test('few handshakes are spent on clients that have hung up while they waited', async () => {
    await open()
    let answered = 0
    // They close only their sending side, so that they can still count the answers.
    const gone = crowdOf(120).map((socket) => socket.once('data', () => answered++).end(hello))
    await soon('their ends', Promise.all(gone.map((socket) => new Promise((done) => socket.once('close', done)))))
    expect(answered).toBeLessThan(60)
    expect(await isAnswered(from(CROWD))).toBe(true)
  })

  test('a hello that arrives in pieces while it waits is answered', async () => {
    await open()
    const [crowd, last] = [crowdOf(120).map((socket) => isAnswered(socket)), from(CROWD).setNoDelay()]
    last.write(hello.subarray(0, 10))
    await Promise.all(crowd.slice(0, 30))
    expect(await isAnswered(last, hello.subarray(10))).toBe(true)
  })

  test('when sockets run out, the host that has most loses its oldest', async () => {
    await open({ socketsMax: 4 })
    const all = [from(NEIGHBOUR), ...crowdOf(4)]
    const closed = Promise.race(all.map((socket, at) => once(socket, 'close').then(() => at)))
    expect(await soon('a closed socket', closed)).toBe(1)
  })

  test.each([
    ['spare sockets', {}, 0.625 * SPARE_SOCKETS],
    ['descriptors', { socketsMax: 100 }, 100],
  ])('a burst of more connections than there are %s loses none', async (_, options, half) => {
    await open(options)
    const first = crowdOf(half).map((socket) => isAnswered(socket))
    // The second half comes once the kernel has room for it.
    await isAnswered(from(NEIGHBOUR))
    const second = crowdOf(half).map((socket) => isAnswered(socket))
    expect(await Promise.all([...first, ...second])).not.toContain(false)
  })
}

test('a client that sends more than a hello before its turn is disconnected', async () => {
  await open()
  expect(await isAnswered(from(CROWD), Buffer.concat([hello, Buffer.alloc(20_000)]))).toBe(false)
})
