import { type CloseReason, type Connection, MemoryNetwork } from '@paxon/messenger'
import { type Address, birthOf, type Name, nameOf } from '@paxon/synod'
import { decodeHello, encodeHello, encodePeerFrame, HELLO_BYTES_MAX, PEER_VERSIONS, type PeerHello } from '@paxon/wire'
import { PORT } from './host.ts'
import type { Island } from './island.ts'

const HEX = 'f'.repeat(16)

/** Somebody who connects to alpha, or another priest, as a peer without a parliament. */
export class TestPeer {
  closed: CloseReason | null = null
  private readonly frames: Uint8Array[] = []
  private readonly island: Island
  private connection: Connection | null = null

  constructor(island: Island, at = 'alpha', name = 'omega', addresses: ReadonlyMap<string, Address> = new Map()) {
    this.island = island
    const dial = { url: `ws://${at}:${PORT}`, door: 'peer', timeoutMs: 1_000, maxFrameBytes: HELLO_BYTES_MAX } as const
    new MemoryNetwork(island.hub, 'omega').dial(dial, (connection) => {
      if (connection === null) throw new Error(`${at} cannot be reached`)
      this.connection = connection
      connection.onFrame = (frame) => this.frames.push(frame)
      connection.onClose = (reason) => {
        this.closed = reason
      }
      connection.send(encodeHello(helloFrom(nameOf(name), addresses)))
    })
  }

  /** The hello of the priest. */
  async hello(): Promise<PeerHello> {
    await this.island.until(() => this.frames.length > 0, 1_000)
    return decodeHello(this.frames[0] ?? new Uint8Array(0))
  }

  /** Sends a part as priests carry them for each other: forwarded requests, replies, or digests. */
  carry(part: Uint8Array): void {
    this.connection?.send(encodePeerFrame({ messages: [], forwarded: [part] }))
  }
}

const helloFrom = (name: Name, addresses: ReadonlyMap<string, Address>): PeerHello => ({
  type: 'hello',
  versions: [...PEER_VERSIONS],
  name,
  incarnation: 1,
  birth: birthOf(HEX),
  founding: null,
  law: { name: 'key-value', version: 1 },
  alpha: null,
  start: 1,
  life: HEX,
  batch: 0,
  remembers: [],
  addresses: Object.fromEntries(addresses),
})
