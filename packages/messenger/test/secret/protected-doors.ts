import { decodeProofMessage, encodeProofMessage, type ProofMessage, type ProofRole } from '@paxon/wire'
import {
  AuthenticatedNetwork,
  type CloseReason,
  type Connection,
  type DialFailure,
  type DoorName,
  type Mac,
  ManualClock,
  MemoryHub,
  MemoryNetwork,
  nodeMac,
  type RejectedConnection,
  SecretProofs,
} from '../../src/index.ts'

export const SECRET = 'open sesame, please'
const PORT = 4700
const CONNECTIONS_MAX = 3

/**
 * Doors that require a secret, in memory and with a clock moved by hand. Also makes diallers and listeners, honest or
 * not.
 */
export class ProtectedDoors {
  readonly clock = new ManualClock()
  /** How long a frame takes one way. */
  delayMs = 0
  readonly hub = new MemoryHub({ later: (ms, call) => this.clock.after(ms, call), delayMs: () => this.delayMs })
  /** The connections that got to a door, and every frame that did. */
  readonly accepted: { door: DoorName; connection: Connection }[] = []
  readonly frames: Uint8Array[] = []
  readonly rejected: RejectedConnection[] = []
  private drawn = 0
  private hosts = 0

  constructor(secret: string | null = SECRET) {
    const doorOf = (name: DoorName) => ({
      maxFrameBytes: 1_000_000,
      maxConnections: CONNECTIONS_MAX,
      onConnection: (connection: Connection) => {
        this.accepted.push({ door: name, connection })
        connection.onFrame = (frame) => this.frames.push(frame)
      },
    })
    const doors = { peer: doorOf('peer'), citizen: doorOf('citizen'), god: doorOf('god') }
    this.network('doors', secret).listen({ host: '', port: PORT, doors, onGet: () => null }, () => {})
    this.settle()
  }

  settle(): void {
    this.clock.advance(0)
  }

  network(host: string, secret: string | null, mac: Mac = nodeMac): AuthenticatedNetwork {
    const randomHex = (bytes: number) => (++this.drawn).toString(16).padStart(2 * bytes, '0')
    const onRejected = (who: RejectedConnection) => this.rejected.push(who)
    const inner = new MemoryNetwork(this.hub, host)
    return new AuthenticatedNetwork(inner, { secret, clock: this.clock, randomHex, mac, onRejected })
  }

  /** Dials as it should be done, with this secret. */
  dial(secret: string | null, door: DoorName = 'peer', host = `host${++this.hosts}`): Dialler {
    const dialler = new Dialler()
    this.network(host, secret).dial(dialOf('doors', door), dialler.done)
    this.settle()
    return dialler
  }

  /** Dials without the secret's protocol: a test sends what it likes. */
  dialRaw(nonce: string | undefined, door: DoorName = 'peer', host = `host${++this.hosts}`): RawDialler {
    const dialler = new RawDialler()
    const dial = nonce === undefined ? dialOf('doors', door) : { ...dialOf('doors', door), nonce }
    new MemoryNetwork(this.hub, host).dial(dial, dialler.done)
    this.settle()
    return dialler
  }

  /** Listens at another host. @param act called with each connection, and then with each message of the dialler */
  fakeListener(host: string, act: (connection: Connection, message: ProofMessage | null) => void): void {
    const onConnection = (connection: Connection) => {
      act(connection, null)
      connection.onFrame = (frame) => act(connection, decodeProofMessage(frame))
    }
    const peer = { maxFrameBytes: 1_000_000, maxConnections: 10, onConnection }
    const listen = { host: '', port: PORT, doors: { peer }, onGet: () => null }
    new MemoryNetwork(this.hub, host).listen(listen, () => {})
    this.settle()
  }

  /** Dials such another host. */
  dialHost(host: string, secret: string | null): Dialler {
    const dialler = new Dialler()
    this.network(`host${++this.hosts}`, secret).dial(dialOf(host, 'peer'), dialler.done)
    this.settle()
    return dialler
  }
}

const dialOf = (host: string, door: DoorName) => ({
  url: `ws://${host}:${PORT}`,
  door,
  timeoutMs: 1_000,
  maxFrameBytes: 1_000_000,
})

export class Dialler {
  connection: Connection | null = null
  failure: DialFailure | null = null
  closed: CloseReason | null = null
  readonly frames: Uint8Array[] = []

  readonly done = (connection: Connection | null, failure: DialFailure | null): void => {
    this.connection = connection
    this.failure = failure
    if (connection === null) return
    connection.onFrame = (frame) => this.frames.push(frame)
    connection.onClose = (reason) => {
      this.closed = reason
    }
  }

  send(frame: Uint8Array): void {
    this.connection?.send([frame])
  }
}

export class RawDialler extends Dialler {
  get received(): ProofMessage[] {
    return this.frames.map(decodeProofMessage)
  }

  /** The nonce of the listener's challenge. */
  get challenge(): string {
    const [first] = this.received
    if (first?.type !== 'challenge') throw new Error('no challenge came')
    return first.nonce
  }

  prove(mac: string): void {
    this.connection?.send(encodeProofMessage({ type: 'proof', mac }))
  }
}

export function proofOf(door: DoorName, role: ProofRole, diallerNonce: string, listenerNonce: string): string {
  let proof = ''
  new SecretProofs(SECRET, nodeMac).make({ door, role, diallerNonce, listenerNonce }, (made) => {
    proof = made
  })
  return proof
}
