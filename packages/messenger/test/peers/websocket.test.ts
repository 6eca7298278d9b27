import { once } from 'node:events'
import { connect, createServer, type Socket } from 'node:net'
import type { Message, Name } from '@paxon/synod'
import { chanceOf } from '../../../../testing/chance.ts'
import { helloOf } from '../../../../testing/wire/builders.ts'
import { type Listener, Messenger, type MessengerLimits, systemClock, WebSocketNetwork } from '../../src/index.ts'
import { ALPHA, ask, BETA, page } from './test-network.ts'

const DEADLINE_MS = 4_000

/** A messenger over real sockets, on a free port of this machine. */
class Priest extends EventTarget {
  readonly messenger: Messenger
  readonly received: Message[] = []
  readonly news: string[] = []
  private readonly network = new WebSocketNetwork()
  private listener: Listener | null = null

  constructor(name: Name, limits: Partial<MessengerLimits>) {
    super()
    this.messenger = new Messenger({
      network: this.network,
      clock: systemClock,
      random: chanceOf(1),
      me: name,
      hello: () => helloOf(name),
      refusalOf: () => null,
      onConnected: (hello, direction) => this.tell(`met ${hello.name} ${direction}`),
      onLost: (lost, refused) => this.tell(`${refused ? 'refused' : 'lost'} ${lost}`),
      onFrame: (_, frame) => {
        this.received.push(...frame.messages)
        this.dispatchEvent(new Event('change'))
      },
      onFault: ({ reason }) => this.tell(`fault ${reason}`),
      limits,
    })
  }

  listen(port = 0): Promise<number> {
    return new Promise((resolve, reject) => {
      const doors = { peer: this.messenger.door }
      this.network.listen({ host: '127.0.0.1', port, doors, onGet: () => null }, (listener, error) => {
        this.listener = listener
        if (listener === null) reject(error)
        else resolve(listener.port)
      })
    })
  }

  send(to: Name, message: Message): void {
    this.messenger.send(to, message)
    this.messenger.flush()
  }

  /** @throws DOMException when the condition does not become true in time */
  async until(condition: () => boolean): Promise<void> {
    const signal = AbortSignal.timeout(DEADLINE_MS)
    while (!condition()) await once(this, 'change', { signal })
  }

  leave(): Promise<void> {
    this.messenger.close()
    return new Promise((resolve) => (this.listener === null ? resolve() : this.listener.close(resolve)))
  }

  private tell(news: string): void {
    this.news.push(news)
    this.dispatchEvent(new Event('change'))
  }
}

const priests: Priest[] = []

function priest(name: Name, limits: Partial<MessengerLimits> = {}): Priest {
  const made = new Priest(name, limits)
  priests.push(made)
  return made
}

/** Forwards everything between two priests, as a firewall does. */
class Firewall {
  private readonly sockets: Socket[] = []
  private readonly server = createServer((near) => this.pass(near))
  private portBehind = 0

  /** Resolves to a port that leads to the given one. */
  async listen(portBehind: number): Promise<number> {
    this.portBehind = portBehind
    await once(this.server.listen(0, '127.0.0.1'), 'listening')
    const address = this.server.address()
    if (typeof address !== 'object' || address === null) throw new Error('the firewall does not listen')
    return address.port
  }

  /** From now on it accepts what the open connections send, and forwards nothing of it. */
  forget(): void {
    for (const socket of this.sockets) socket.unpipe().resume()
  }

  close(): void {
    for (const socket of this.sockets) socket.destroy()
    this.server.close()
  }

  private pass(near: Socket): void {
    const far = connect(this.portBehind, '127.0.0.1')
    for (const socket of [near, far]) this.sockets.push(socket.on('error', () => {}))
    near.pipe(far).pipe(near)
  }
}

const firewall = new Firewall()

afterAll(() => firewall.close())
afterEach(() => Promise.all(priests.splice(0).map((one) => one.leave())))

test('over WebSocket, priests connect, exchange messages in order, and notice when one is gone and back', async () => {
  const alpha = priest(ALPHA)
  const beta = priest(BETA)
  const betaPort = await beta.listen()
  const addresses = new Map([
    [ALPHA, `ws://127.0.0.1:${await alpha.listen()}`],
    [BETA, `ws://127.0.0.1:${betaPort}`],
  ])
  for (const one of [alpha, beta]) one.messenger.setAddresses(addresses)
  await Promise.all([alpha.until(() => alpha.news.length === 2), beta.until(() => beta.news.length === 2)])
  expect(alpha.news.sort()).toEqual(['met beta in', 'met beta out'])

  for (let round = 1; round <= 100; round++) {
    alpha.messenger.send(BETA, ask(round))
    alpha.messenger.send(BETA, page(round, 10_000))
    alpha.messenger.flush()
  }
  await beta.until(() => beta.received.length === 200)
  expect(beta.received.filter((message) => message.type === 'Ask')).toEqual(
    Array.from({ length: 100 }, (_, i) => ask(i + 1)),
  )
  expect(alpha.messenger.dropped).toEqual({ unconnected: 0, overloaded: 0, tooLarge: 0 })

  await beta.leave()
  await alpha.until(() => alpha.news.includes('refused beta'))
  expect(alpha.news.slice(2)).toEqual(['lost beta', 'refused beta'])
  expect(alpha.messenger.isConnected(BETA)).toBe(false)

  const again = priest(BETA)
  await again.listen(betaPort)
  again.messenger.setAddresses(addresses)
  await alpha.until(() => alpha.messenger.isConnected(BETA))
  alpha.messenger.send(BETA, ask(101))
  alpha.messenger.flush()
  await again.until(() => again.received.length === 1)
})

test('over WebSocket, a connection that a firewall has forgotten is replaced, although the kernel accepts everything', async () => {
  const alpha = priest(ALPHA, { silentMs: 200 })
  const beta = priest(BETA)
  const port = await firewall.listen(await beta.listen())
  alpha.messenger.setAddresses(new Map([[BETA, `ws://127.0.0.1:${port}`]]))
  await alpha.until(() => alpha.messenger.isConnected(BETA))
  firewall.forget()
  alpha.send(BETA, ask(1))
  await alpha.until(() => alpha.news.length === 4)
  expect(alpha.news).toEqual(['met beta out', expect.stringMatching(/^fault .*200 ms/), 'lost beta', 'met beta out'])
  alpha.send(BETA, ask(2))
  await beta.until(() => beta.received.length > 0)
  expect(beta.received).toEqual([ask(2)])
})
