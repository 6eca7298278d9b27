import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import type { Message, Name } from '@paxon/synod'
import { eventually } from '../../../../testing/eventually.js'
import { Authority } from '../../../../testing/messenger/authority.ts'
import { helloOf } from '../../../../testing/wire/builders.ts'
import { type Listener, ManualClock, Messenger, systemClock, TlsNetwork, WebSocketNetwork } from '../../src/index.ts'
import { MESSENGER_LIMITS } from '../../src/peers/limits.ts'
import { ALPHA, BETA, page } from './test-network.ts'

/** The sockets are real. The messengers' clock is moved by hand, so a busy machine does not look like a silent peer. */
const { silentMs } = MESSENGER_LIMITS
const authority = new Authority()
const tls = { ...authority.issue(), ca: authority.cert }
/** Enough for one whole TLS record. */
const STEP_BYTES = 17_000

const until = (what: string, condition: () => boolean) => eventually(what, async () => (condition() ? true : null))
const ends: (() => unknown)[] = []
afterEach(() => Promise.all(ends.splice(0).map((end) => end())))

function priest(me: Name, clock: ManualClock) {
  const network = new TlsNetwork(new WebSocketNetwork(), tls, { clock: systemClock, warn: () => {} })
  const received: Message[] = []
  const faults: string[] = []
  const messenger = new Messenger({
    network,
    clock,
    random: () => 0.5,
    me,
    hello: () => helloOf(me),
    refusalOf: () => null,
    onConnected: () => {},
    onLost: () => {},
    onFrame: (_, frame) => received.push(...frame.messages),
    onFault: ({ reason }) => faults.push(reason),
    limits: { dialMs: 20_000 },
  })
  ends.push(() => messenger.close())
  return { network, messenger, received, faults }
}

/**
 * Alpha is connected to beta through a proxy. That takes all bytes of this connection, and forwards them on request.
 */
async function throttled() {
  const clock = new ManualClock()
  const [alpha, beta] = [priest(ALPHA, clock), priest(BETA, clock)]
  const listener = await new Promise<Listener>((resolve, reject) => {
    const options = { host: '127.0.0.1', port: 0, doors: { peer: beta.messenger.door }, onGet: () => null }
    beta.network.listen(options, (opened, error) => (opened === null ? reject(error) : resolve(opened)))
  })
  const sockets: Socket[] = []
  const proxy = createServer((near) => {
    const far = connect(listener.port, '127.0.0.1')
    for (const socket of [near, far]) sockets.push(socket.setNoDelay().on('error', () => {}))
    near.pipe(far).pipe(near)
  })
  ends.push(() => {
    for (const socket of sockets) socket.destroy()
    proxy.close()
    return new Promise<void>((resolve) => listener.close(resolve))
  })
  await once(proxy.listen(0, '127.0.0.1'), 'listening')
  alpha.messenger.setAddresses(new Map([[BETA, `wss://127.0.0.1:${(proxy.address() as AddressInfo).port}`]]))
  await until('the connection', () => alpha.messenger.isConnected(BETA))

  const [near, far] = sockets as [Socket, Socket]
  let held = Buffer.alloc(0)
  near.unpipe().resume()
  near.on('data', (chunk: Buffer) => {
    held = Buffer.concat([held, chunk])
  })
  return {
    clock,
    alpha,
    beta,
    send(message: Message) {
      alpha.messenger.send(BETA, message)
      alpha.messenger.flush()
    },
    async forward(bytes: number) {
      await until('bytes at the proxy', () => held.length >= bytes)
      far.write(held.subarray(0, bytes))
      held = held.subarray(bytes)
    },
    release() {
      far.write(held)
      near.pipe(far)
    },
  }
}

test('a dead TLS connection is replaced in time, though writes go on and the kernel takes them all', async () => {
  const { clock, alpha, beta, send } = await throttled()
  for (let i = 1; i <= 10; i++) {
    expect(alpha.faults).toEqual([])
    send(page(i, 100))
    await until('an empty buffer', () => alpha.messenger.bufferedBytes(BETA) === 0)
    clock.advance(silentMs / 10)
  }
  expect(alpha.faults).toEqual([`no pong in ${silentMs} ms`])
  await until('a new connection', () => alpha.messenger.isConnected(BETA))
  expect(alpha.messenger.transitOf(BETA).oldestSentAt).toBeNull()
  send(page(11, 100))
  await until('the page', () => beta.received.length > 0)
  expect(beta.received).toEqual([page(11, 100)])
})

test('receipts keep a TLS connection alive while a long frame passes slowly, and both sides see it move', async () => {
  const { clock, alpha, beta, send, forward, release } = await throttled()
  const sentAt = clock.now()
  send(page(1, 10 * STEP_BYTES))
  while (clock.now() - sentAt < 3 * silentMs) {
    await forward(STEP_BYTES)
    await until('a receipt', () => alpha.messenger.transitOf(BETA).takenAt === clock.now())
    expect(alpha.messenger.transitOf(BETA).oldestSentAt).toBe(sentAt)
    expect(beta.messenger.transitOf(ALPHA)).toMatchObject({ frameBeganAt: sentAt, arrivedAt: clock.now() })
    clock.advance(silentMs / 3)
  }
  expect(beta.received).toEqual([])
  release()
  await until('the page', () => beta.received.length === 1)
  await until('the end of the frame', () => beta.messenger.transitOf(ALPHA).frameBeganAt === null)
  expect([...alpha.faults, ...beta.faults]).toEqual([])
})

test('a TLS connection that dies within a long frame is given up as soon as any other', async () => {
  const { clock, alpha, send, forward } = await throttled()
  send(page(1, 10 * STEP_BYTES))
  await forward(STEP_BYTES)
  await until('a receipt', () => alpha.messenger.transitOf(BETA).takenAt === clock.now())
  clock.advance(silentMs)
  expect(alpha.faults).toEqual([`no pong in ${silentMs} ms`])
})
