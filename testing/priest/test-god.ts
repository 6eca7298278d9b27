import { LATEST_LEVEL } from '@paxon/law'
import { AuthenticatedNetwork, type Connection, MemoryNetwork, nodeMac } from '@paxon/messenger'
import { type Address, Founder, type FounderMessage, type Name } from '@paxon/synod'
import { CLOSE, decodeGodMessage, encodeGodMessage, type GodHello, type GodMessage } from '@paxon/wire'
import type { Surroundings } from './surroundings.ts'

const BEAT_MS = 100
/** Two addresses of the same god. */
const PORTS = [4700, 4702]

/** A minimal god: it founds, tells addresses, and sends what a test wants it to. */
export class TestGod {
  readonly founder: Founder
  private readonly id: string
  readonly heard: { readonly from: Name; readonly message: GodMessage }[] = []
  readonly hellos = new Map<Name, GodHello>()
  /** Addresses of priests that are long gone, which it tells before the others, as gods of earlier releases do. */
  stale: [string, Address][] = []
  /** How many connections have said hello. */
  greeted = 0
  /** Which messages of the founding do not reach a priest. */
  withhold: (to: Name, message: FounderMessage['message']) => boolean = () => false
  private readonly network: MemoryNetwork
  private readonly links = new Map<Name, Connection>()
  private dead = false

  constructor(
    island: Surroundings,
    names: readonly Name[],
    secret: string | null = null,
    alpha = 64,
    host = 'god',
    latestLevel = LATEST_LEVEL,
  ) {
    this.id = Math.floor(island.chance() * 2 ** 32).toString(16)
    const parliament = this.id.padStart(32, '0')
    this.founder = new Founder({ names, god: this.id, parliament, alpha, latestLevel })
    this.network = new MemoryNetwork(island.hub, host)
    const god = {
      maxFrameBytes: 256 * 1024,
      maxConnections: 20,
      onConnection: (connection: Connection) => {
        connection.onFrame = (frame) => this.greet(connection, decodeGodMessage(frame))
      },
    }
    const randomHex = (bytes: number) =>
      Math.floor(island.chance() * 2 ** 32)
        .toString(16)
        .padStart(2 * bytes, '0')
    const guarded = new AuthenticatedNetwork(this.network, { secret, clock: island.clock, randomHex, mac: nodeMac })
    for (const port of PORTS) guarded.listen({ host, port, doors: { god }, onGet: () => null }, () => {})
    const beat = () => {
      if (this.dead) return
      this.say(this.founder.beat())
      island.clock.after(BEAT_MS, beat)
    }
    beat()
  }

  get isFounded(): boolean {
    return this.founder.status.state === 'founded'
  }

  tell(name: string, message: GodMessage): void {
    for (const [to, connection] of this.links) if (to === name) connection.send(encodeGodMessage(message))
  }

  kill(): void {
    this.dead = true
    this.network.kill()
  }

  private greet(connection: Connection, hello: GodMessage): void {
    if (hello.type !== 'hello') throw new Error(`${hello.type} is no hello`)
    this.hellos.set(hello.name, hello)
    this.links.get(hello.name)?.close(CLOSE.REPLACED, 'a newer connection took its place')
    this.links.set(hello.name, connection)
    this.greeted += 1
    connection.onFrame = (frame) => this.hear(hello.name, decodeGodMessage(frame))
    connection.onClose = () => {
      if (this.links.get(hello.name) !== connection) return
      this.links.delete(hello.name)
      this.founder.priestDisconnected(hello.name)
    }
    this.tell(hello.name, { type: 'god', id: this.id })
    const addresses = Object.fromEntries([
      ...this.stale,
      ...[...this.hellos.values()].map(({ name, address }) => [name, address]),
    ])
    for (const to of this.links.keys()) this.tell(to, { type: 'addresses', addresses })
    this.say(this.founder.priestConnected(hello))
  }

  private hear(from: Name, message: GodMessage): void {
    this.heard.push({ from, message })
    switch (message.type) {
      case 'LastFoundingVote':
      case 'FoundingVoted':
      case 'FoundingRefused':
      case 'FoundingSuccess':
        return this.say(this.founder.received(from, message))
      default:
    }
  }

  private say(words: readonly FounderMessage[]): void {
    for (const { to, message } of words) {
      if (!this.withhold(to, message)) this.links.get(to)?.send(encodeGodMessage(message))
    }
  }
}
