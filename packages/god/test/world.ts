import type { CloseReason, Connection, MemoryNetwork } from '@paxon/messenger'
import {
  type Address,
  birthOf,
  emptyDurableState,
  type Founding,
  FoundingPriest,
  type Identity,
  type Name,
  nameOf,
} from '@paxon/synod'
import { decodeGodMessage, encodeGodMessage, GOD_FRAME_BYTES_MAX, type GodHello, type GodMessage } from '@paxon/wire'
import { pino } from 'pino'
import { World as BareWorld } from '../../../testing/citizen/world.ts'
import { God, type GodOptions } from '../src/index.ts'

export const [ALPHA, BETA, GAMMA] = [nameOf('alpha'), nameOf('beta'), nameOf('gamma')]
export const GOD_URL = 'ws://god:4700'

/** A world with what god needs. */
export class World extends BareWorld {
  /** The calls of god's listener, in order. */
  readonly told: string[] = []
  /** What god's listener does for the command `down`. */
  down: () => Promise<void> = () => Promise.resolve()
  /** Counts up, so that it never gives the same twice. */
  readonly randomHex = (bytes: number): string => (++this.draws).toString(16).padStart(2 * bytes, '0')
  private draws = 0
  private starts = 0

  god(names: readonly Name[], network = this.network('god'), more: Partial<GodOptions> = {}): God {
    this.starts += 1
    const digit = String(this.starts)
    const options: GodOptions = {
      names,
      host: '0.0.0.0',
      port: 4700,
      network,
      clock: this.clock,
      chance: () => 0,
      randomHex: (bytes) => digit.repeat(bytes * 2),
      logger: pino({ level: 'silent' }),
      listener: {
        onMet: ({ name, pid }) => this.told.push(`met ${name} ${pid}`),
        onLost: (name) => this.told.push(`lost ${name}`),
        onFounded: ({ parliament, roll }) =>
          this.told.push(`founded ${parliament.slice(0, 2)} of ${roll.map((seat) => seat.name).join(' ')}`),
        onStopped: (why) => this.told.push(`stopped: ${why}`),
        onDown: () => this.down(),
      },
      ...more,
    }
    return new God(options)
  }

  async enter(god: God): Promise<void> {
    const entered = god.enter()
    await this.pass(0)
    await entered
  }
}

/** A priest as god sees it: its part in the founding, with a ledger that syncs at once. */
export class FakePriest {
  readonly me: Identity
  readonly durableState = emptyDurableState()
  /** God's messages, without those of the founding. */
  readonly heard: GodMessage[] = []
  closed: CloseReason | null = null
  /** Whether it confirms `absent` and `present`. */
  answersPresence = true
  /** Called after it has answered a message of the founding. */
  onFoundingMessage: (type: GodMessage['type']) => void = () => {}
  address: Address
  private readonly world: World
  private readonly network: MemoryNetwork
  private readonly half: FoundingPriest
  private connection: Connection | null = null

  constructor(world: World, name: Name, network = world.network(name)) {
    this.world = world
    this.network = network
    this.me = { name, incarnation: 1, birth: birthOf(Buffer.from(name.padEnd(8).slice(0, 8)).toString('hex')) }
    this.address = { peer: `ws://${name}:4701`, citizens: `ws://${name}:4701` }
    this.half = new FoundingPriest(this.me, this.durableState, true)
  }

  get founding(): Founding | null {
    return this.durableState.founding
  }

  /** The last address book that god sent. */
  get book(): ReadonlyMap<string, Address> {
    const books = this.heard.filter((message) => message.type === 'addresses')
    return new Map(Object.entries(books.at(-1)?.addresses ?? {}))
  }

  async dial(hello: Partial<GodHello> = {}): Promise<void> {
    this.closed = null
    const connection = await dialGod(this.world, this.network)
    this.connection = connection
    connection.onClose = (reason) => {
      this.closed = reason
    }
    connection.onFrame = (frame) => this.hear(connection, decodeGodMessage(frame))
    this.send({ ...this.hello(), ...hello })
    await this.world.pass(0)
  }

  async hangUp(): Promise<void> {
    this.connection?.close(1000, 'gone')
    await this.world.pass(0)
  }

  send(message: GodMessage): void {
    this.connection?.send(encodeGodMessage(message))
  }

  private hear(connection: Connection, message: GodMessage): void {
    switch (message.type) {
      case 'NextFounding':
      case 'BeginFounding':
      case 'FoundingSuccess': {
        const { afterSync, now } = this.half.received(message)
        for (const answer of [...afterSync, ...now]) connection.send(encodeGodMessage(answer))
        this.onFoundingMessage(message.type)
        return
      }
      case 'absent':
      case 'present':
        if (this.answersPresence) this.send({ type: 'presence', present: message.type === 'present' })
        break
    }
    this.heard.push(message)
  }

  hello(): GodHello {
    const { founding, foundingVote } = this.durableState
    return {
      ...this.me,
      type: 'hello',
      versions: [1, 1],
      empty: true,
      seated: founding?.roll.some((seat) => seat.birth === this.me.birth) === true,
      founding: founding === null ? null : { ...founding, roll: [...founding.roll] },
      voted: foundingVote === null ? null : { ...foundingVote.founding, roll: [...foundingVote.founding.roll] },
      law: { name: 'kv', version: 1 },
      address: this.address,
      pid: 1_000,
    }
  }
}

/** A connection to god; its handlers must be set at once. */
export async function dialGod(world: World, network: MemoryNetwork): Promise<Connection> {
  const options = { url: GOD_URL, door: 'god', timeoutMs: 1_000, maxFrameBytes: GOD_FRAME_BYTES_MAX } as const
  let outcome: Connection | string | null = null
  network.dial(options, (connection, failure) => {
    outcome = connection ?? failure?.message ?? 'failed'
  })
  while (outcome === null) world.clock.advance(1)
  if (typeof outcome === 'string') throw new Error(outcome)
  return outcome
}

/**
 * Lets time go by, 10 ms at a step, until the call is settled.
 * @returns after how long, and the error if it rejected
 */
export async function settled(world: World, call: Promise<unknown>): Promise<{ ms: number; error: unknown }> {
  let outcome: { error: unknown } | null = null
  const end = (error: unknown) => {
    outcome = { error }
  }
  call.then(() => end(null), end)
  for (let ms = 0; ms <= 10_000; ms += 10) {
    if (outcome !== null) return { ms, ...(outcome as { error: unknown }) }
    await world.pass(10)
  }
  throw new Error('not in 10 s')
}
