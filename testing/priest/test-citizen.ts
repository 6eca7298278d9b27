import { type CloseReason, type Connection, MemoryNetwork, type Network } from '@paxon/messenger'
import { type CitizenReply, type CitizenRequest, decodeReplies, encodeRequests } from '@paxon/wire'
import { PORT } from './host.ts'
import type { Surroundings } from './surroundings.ts'

/** A citizen connected to one priest, which sends requests and records the replies. */
export class TestCitizen {
  readonly replies: CitizenReply[] = []
  closed: CloseReason | null = null
  connection: Connection | null = null
  private readonly island: Surroundings
  private nextId = 1

  constructor(
    island: Surroundings,
    name: string,
    port = PORT,
    network: Network = new MemoryNetwork(island.hub, 'citizen'),
  ) {
    this.island = island
    network.dial(
      { url: `ws://${name}:${port}`, door: 'citizen', timeoutMs: 1_000, maxFrameBytes: 16 * 1024 * 1024 },
      (connection) => {
        this.connection = connection
        if (connection === null) return
        connection.onFrame = (frame) => this.replies.push(...decodeReplies(frame))
        connection.onClose = (reason) => {
          this.closed = reason
        }
      },
    )
    island.clock.advance(0)
  }

  say(...requests: CitizenRequest[]): void {
    this.connection?.send(encodeRequests(requests))
  }

  hello(parliament: string | null = null): void {
    this.say({ type: 'hello', versions: [5, 5], parliament, seen: 0 })
  }

  /** Asks, and returns the id. */
  ask(asked: TestRequester): number {
    const id = this.nextId
    this.nextId += 1
    this.say({ ...asked, id })
    return id
  }

  repliesTo(id: number): CitizenReply[] {
    return this.replies.filter((reply) => 'id' in reply && reply.id === id)
  }

  /** Waits for the one reply. */
  async reply(id: number, ms = 10_000): Promise<CitizenReply> {
    await this.island.until(() => this.repliesTo(id).length > 0, ms)
    const [reply] = this.repliesTo(id)
    if (reply === undefined) throw new Error('unreachable')
    return reply
  }

  /** The number of a new session. */
  async session(): Promise<number> {
    const reply = await this.reply(this.ask({ type: 'session', left: 5_000 }))
    if (reply.type !== 'answer') throw new Error(JSON.stringify(reply))
    return reply.decree
  }
}

type WithoutId<T> = T extends { id: number } ? Omit<T, 'id'> : never
type TestRequester = WithoutId<CitizenRequest>
