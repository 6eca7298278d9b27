import { type Identity, type Message, type Name, nameOf } from '@paxon/synod'
import { decodeHello, decodePeerFrame, encodeHello, type PeerFrame, type PeerHello } from '@paxon/wire'
import { helloOf, messageOf } from '../../../../testing/wire/builders.ts'
import {
  type CloseReason,
  type Connection,
  type Dropped,
  type Fault,
  type FrameParts,
  ManualClock,
  MemoryHub,
  MemoryNetwork,
  Messenger,
  type MessengerOptions,
  type Network,
} from '../../src/index.ts'

export const ALPHA = nameOf('alpha')
export const BETA = nameOf('beta')
export const GAMMA = nameOf('gamma')

const PORT = 4700
export const urlOf = (host: string): string => `ws://${host}:${PORT}`

/** A small message. Its round tells it from others. */
export const ask = (round: number): Message => messageOf('Ask', { round })

/** A message with one decree of so many bytes. */
export const page = (from: number, bytes: number): Message =>
  messageOf('Page', { from, decrees: [new Uint8Array(bytes).fill(from)] })

/** Priests in one process, with a clock moved by hand. Nothing happens but in `settle` and `advance`. */
export class TestNetwork {
  readonly clock = new ManualClock()
  readonly hub = new MemoryHub({ later: (ms, call) => this.clock.after(ms, call) })

  /** Lets everything happen that takes no time. */
  settle(): void {
    this.clock.advance(0)
  }

  advance(ms: number): void {
    this.clock.advance(ms)
  }

  /** A priest that listens, at the host of its own name unless another is given. */
  priest(name: Name, options: Partial<MessengerOptions> & { host?: string } = {}): TestPriest {
    return new TestPriest(this, name, options)
  }

  /** Priests that are all connected to one another. */
  connected(...names: Name[]): TestPriest[] {
    const priests = names.map((name) => this.priest(name))
    for (const priest of priests) priest.setAddresses(...names)
    this.settle()
    for (const priest of priests) priest.forget()
    return priests
  }

  /** A connection to the peers' door of a host, over which a test sends what it likes. */
  rawPeer(host: string, remote = 'stranger'): RawPeer {
    if (!this.hub.hasHost(remote)) new MemoryNetwork(this.hub, remote)
    return new RawPeer(this, remote, host)
  }
}

/** A messenger, with a record of all that its priest is told. */
export class TestPriest {
  readonly name: Name
  readonly network: Network & { kill(): void }
  readonly messenger: Messenger
  hello: PeerHello
  refusal: CloseReason | null = null
  /** `met beta out`, `lost beta`, `refused beta`. */
  news: string[] = []
  judged: { hello: PeerHello; heard: Identity | null }[] = []
  frames: { from: Identity; frame: PeerFrame }[] = []
  faults: Fault[] = []
  /** The times of its dials. */
  dials: number[] = []
  /** The frames that it sent, hellos included. */
  sent: { url: string; parts: FrameParts }[] = []

  constructor(
    { hub, clock }: TestNetwork,
    name: Name,
    { host = name, ...options }: Partial<MessengerOptions> & { host?: string },
  ) {
    this.name = name
    this.hello = helloOf(name)
    const network = new MemoryNetwork(hub, host)
    this.network = {
      dial: (dial, done) => {
        this.dials.push(clock.now())
        return network.dial(dial, (connection, failure) => {
          if (connection !== null) this.record(dial.url, connection)
          done(connection, failure)
        })
      },
      listen: (listen, done) => network.listen(listen, done),
      kill: () => network.kill(),
    }
    this.messenger = new Messenger({
      network: this.network,
      clock,
      random: () => 0.5,
      me: name,
      hello: () => this.hello,
      refusalOf: (hello, heard) => {
        this.judged.push({ hello, heard })
        return this.refusal
      },
      onConnected: (hello, direction) => this.news.push(`met ${hello.name} ${direction}`),
      onLost: (lost, refused) => this.news.push(`${refused ? 'refused' : 'lost'} ${lost}`),
      onFrame: (from, frame) => this.frames.push({ from, frame }),
      onFault: (fault) => this.faults.push(fault),
      ...options,
    })
    this.listen()
  }

  listen(): void {
    const { door } = this.messenger
    this.network.listen({ host: '', port: PORT, doors: { peer: door }, onGet: () => null }, (_, error) => {
      if (error !== null) throw error
    })
  }

  /** Sets the addresses: each name at the host of its name. */
  setAddresses(...names: Name[]): void {
    this.messenger.setAddresses(new Map(names.map((name) => [name, urlOf(name)])))
  }

  send(to: Name, ...messages: Message[]): void {
    for (const message of messages) this.messenger.send(to, message)
    this.messenger.flush()
  }

  /** All messages received, in order. */
  get received(): Message[] {
    return this.frames.flatMap(({ frame }) => frame.messages)
  }

  get dropped(): Dropped {
    return this.messenger.dropped
  }

  forget(): void {
    this.news = []
    this.judged = []
    this.frames = []
    this.faults = []
    this.dials = []
    this.sent = []
  }

  private record(url: string, connection: Connection): void {
    const send = connection.send.bind(connection)
    connection.send = (parts) => {
      this.sent.push({ url, parts })
      return send(parts)
    }
  }
}

/** A connection dialled by a test, which sends and reads frames itself. */
export class RawPeer {
  readonly connection: Connection
  readonly received: Uint8Array[] = []
  closed: CloseReason | null = null

  constructor(network: TestNetwork, remote: string, host: string) {
    let made: Connection | null = null
    const dialler = new MemoryNetwork(network.hub, remote)
    dialler.dial({ url: urlOf(host), door: 'peer', timeoutMs: 1_000, maxFrameBytes: 1_000_000 }, (connection) => {
      made = connection
      if (connection === null) return
      connection.onFrame = (frame) => this.received.push(frame)
      connection.onClose = (reason) => {
        this.closed = reason
      }
    })
    network.settle()
    if (made === null) throw new Error(`${host} rejects the connection`)
    this.connection = made
  }

  sendHello(hello: PeerHello): void {
    this.connection.send(encodeHello(hello))
  }
}

/** Listens at the peers' door of a host, answers with a given hello or with none, and records frames. */
export class RawServer {
  readonly frames: PeerFrame[] = []
  readonly hellos: PeerHello[] = []
  readonly connections: Connection[] = []
  readonly closed: CloseReason[] = []
  readonly network: MemoryNetwork

  constructor(network: TestNetwork, host: string, hello: PeerHello | null, maxConnections = 10) {
    this.network = new MemoryNetwork(network.hub, host)
    const onConnection = (connection: Connection) => {
      this.connections.push(connection)
      connection.onClose = (reason) => this.closed.push(reason)
      connection.onFrame = (first) => {
        this.hellos.push(decodeHello(first))
        if (hello !== null) connection.send(encodeHello(hello))
        connection.onFrame = (frame) => this.frames.push(decodePeerFrame(frame))
      }
    }
    const door = { maxFrameBytes: 1_000_000_000, maxConnections, onConnection }
    this.network.listen({ host: '', port: PORT, doors: { peer: door }, onGet: () => null }, () => {})
    network.settle()
  }

  get newest(): Connection {
    const connection = this.connections.at(-1)
    if (connection === undefined) throw new Error('nobody has dialled')
    return connection
  }
}
