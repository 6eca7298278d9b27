import {
  encodeEnvelope,
  firstStateOf,
  isRenewal,
  isVoiding,
  KeyValueLaw,
  LawExecutor,
  LIVE_LEVEL,
  readQuestion,
} from '@paxon/law'
import { type Connection, type Listener, MemoryNetwork, WebSocketNetwork } from '@paxon/messenger'
import {
  CITIZEN_VERSIONS,
  type CitizenReply,
  type CitizenRequest,
  decodeFrame,
  decodeRequests,
  ERROR_CODES,
  type ErrorCode,
  encodeReplies,
  nameSchema,
  type Outcome,
} from '@paxon/wire'
import type { z } from 'zod'
import { legislator } from '../wire/status.ts'
import { World } from './world.ts'

type Name = z.infer<typeof nameSchema>

/** The built-in law itself, since one that extends it has no leases. @param executed gets the body of each decree */
function recordingLaw(executed: string[]): KeyValueLaw {
  const law = new KeyValueLaw()
  const apply = law.apply.bind(law)
  law.apply = (decree, ...rest) => {
    executed.push(Buffer.from(decree).toString())
    return apply(decree, ...rest)
  }
  return law
}

/** What a parliament has passed, shared by its fake priests. Sessions and the law are the real ones. */
export class FakeParliament {
  readonly id: string
  /** Bodies in the order in which the law carried them out. */
  readonly executed: string[] = []
  readonly #book: LawExecutor
  /** When each lease was renewed last, for {@link endLeases}. */
  readonly #renewedAt = new Map<number, { readonly at: number; readonly ttl: number }>()

  constructor(id = 'a'.repeat(32), level = LIVE_LEVEL) {
    this.#book = new LawExecutor(recordingLaw(this.executed), { seats: [], alpha: 1, level })
    this.id = id
  }

  /**
   * Takes the present state of `old`, as a restore from a backup does: without sessions, and with far higher numbers.
   */
  restore(old: FakeParliament): void {
    this.#book.restore(firstStateOf(old.#book.snapshot(), { number: 1.8e9 * 2 ** 21, seats: [] }).snapshot)
  }

  get level(): number {
    return this.#book.level
  }

  /** Ends leases. */
  expire(...leases: readonly number[]): void {
    this.#book.apply(this.number + 1, encodeEnvelope({ kind: 'expire', ballot: [1, 'alpha', 1], leases }))
  }

  /** From now on a lease ends when it was not renewed for its time, as a president lets it. */
  endLeases(world: World): void {
    for (const [lease, { at, ttl }] of this.#renewedAt)
      if (world.now() - at >= ttl && this.#renewedAt.delete(lease)) this.expire(lease)
    world.after(10, () => this.endLeases(world))
  }

  /** Notes when leases begin and are renewed. */
  noteLeases(body: Uint8Array, number: number, now: number): void {
    if (isRenewal(body)) {
      const question = readQuestion(body)
      if (typeof question === 'string' || !('renew' in question)) return
      for (const lease of question.renew) {
        const before = this.#renewedAt.get(lease)
        if (before !== undefined) this.#renewedAt.set(lease, { ...before, at: now })
      }
      return
    }
    const [, ttl] = /^{"op":"lease","ttl":(\d+)}$/.exec(Buffer.from(body).toString()) ?? []
    if (ttl !== undefined) this.#renewedAt.set(number, { at: now, ttl: Number(ttl) })
  }

  get number(): number {
    return this.#book.number
  }

  /** Passes a decree that changes nothing, an olive-day. */
  pass(): void {
    this.#book.apply(this.number + 1, new Uint8Array(0))
  }

  inquire(question: Uint8Array): Uint8Array {
    const answer = this.#book.inquire(question)
    if (answer.kind === 'unanswered') throw answer.why
    return answer.bytes
  }

  /** Passes the decree that a request asks for at once. @returns the priest's answer; null for none */
  decree(request: Petition | Opening, by: Name): CitizenReply | null {
    const envelope =
      request.type === 'session'
        ? encodeEnvelope({ kind: 'session', time: 0, uniqueId: 0 })
        : encodeEnvelope({
            kind: 'decree',
            session: request.session,
            seq: request.seq,
            acked: request.acked,
            time: 0,
            body: request.body,
          })
    const ruling = this.#book.apply(this.number + 1, envelope)
    const { id } = request
    switch (ruling.kind) {
      case 'session':
        return { type: 'answer', id, parliament: this.id, decree: ruling.number, by, body: new Uint8Array(0) }
      case 'answered':
        return { type: 'answer', id, parliament: this.id, decree: ruling.number, by, body: ruling.bytes }
      case 'ended':
        return errorReply(id, 'SESSION_ENDED')
      case 'acknowledged':
        return request.type === 'petition' && isVoiding(request)
          ? { type: 'answer', id, parliament: this.id, decree: this.number, by, body: new Uint8Array(0) }
          : errorReply(id, 'OUTCOME_UNKNOWN')
      case 'full':
        return errorReply(id, 'SESSION_FULL')
      default:
        return null
    }
  }
}

type Of<T extends CitizenRequest['type']> = Extract<CitizenRequest, { type: T }>
export type Petition = Of<'petition'>
type Opening = Of<'session'>

/** Like `script`, and says that it has the built-in store. Only then does a client use the newer operations. */
export const withStore =
  (script: Script): Script =>
  (...args) => {
    const reply = script(...args)
    return reply?.type === 'welcome' ? { ...reply, attached: true } : reply
  }

export const errorReply = (id: number, code: ErrorCode, outcome: Outcome = ERROR_CODES[code]): CitizenReply => ({
  type: 'error',
  id,
  code,
  message: `scripted: ${code}`,
  outcome,
})

/** What a priest answers to a request; null for nothing. */
export type Script = (request: CitizenRequest, priest: FakePriest, connection: Connection) => CitizenReply | null

/** A priest that hears no president: it keeps each call until its timeout, and then refuses it. */
export const withoutPresident =
  (world: World): Script =>
  (request, priest) => {
    if (!('left' in request)) return priest.answer(request)
    world.after(request.left, () => priest.say(errorReply(request.id, 'NO_PRESIDENT')))
    return null
  }

/** Makes a priest forward its calls to the president: answers come from that one's law. */
export function forwardsTo(priest: FakePriest, president: FakePriest): void {
  priest.president = president.name
  priest.script = (request, ...rest) => {
    const reply = serving(request, ...rest)
    return reply?.type === 'answer' ? { ...reply, by: president.name } : reply
  }
}

/** Serves watches as a priest does that keeps no changes: with the state. */
export const serving: Script = (request, priest) => {
  if (request.type !== 'watch') return priest.answer(request)
  const lock = Buffer.from('{"time":0,"permits":null,"holders":[],"waiting":[]}')
  const body = 'lock' in request.topic ? lock : Buffer.from('{"value":null,"version":null}')
  // It stays behind for a mirror. A watch would ask again until its state is recent.
  return { type: 'state', id: request.id, decree: request.room ? Math.max(1, request.seen) : 1, body }
}

export interface FakePriestOptions {
  readonly president?: string
  readonly priests?: Readonly<Record<string, string>>
  readonly script?: Script
  /** How many citizens it lets in. */
  readonly places?: number
}

/** A priest at `ws://NAME:4701`, as a citizen sees it. */
export class FakePriest {
  readonly name: Name
  readonly url: string
  readonly parliament: FakeParliament
  /** All requests that arrived, hellos too. */
  readonly requests: CitizenRequest[] = []
  /** How many requests each frame had. */
  readonly frames: number[] = []
  /** The head of the last frame, as it was sent. */
  lastHead: unknown = null
  readonly connections = new Set<Connection>()
  /** How many connections were ever made. */
  met = 0
  script: Script
  president: Name | null
  priests: Readonly<Record<string, string>>
  readonly #places: number
  readonly #world: World
  #network: MemoryNetwork

  constructor(world: World, name: string, parliament: FakeParliament, options: FakePriestOptions = {}) {
    this.name = nameSchema.parse(name)
    this.url = `ws://${name}:4701`
    this.parliament = parliament
    this.president = nameSchema.parse(options.president ?? name)
    this.priests = options.priests ?? {}
    this.script = options.script ?? ((request) => this.answer(request))
    this.#places = options.places ?? 100
    this.#world = world
    this.#network = this.#enter()
  }

  /** The requests of one type that arrived. */
  asked<T extends CitizenRequest['type']>(type: T): Of<T>[] {
    return this.requests.filter((request): request is Of<T> => request.type === type)
  }

  /** What an honest priest answers. */
  answer(request: CitizenRequest): CitizenReply | null {
    const { id: parliament, number: decree } = this.parliament
    switch (request.type) {
      case 'hello':
        return {
          type: 'welcome',
          version: CITIZEN_VERSIONS[1],
          parliament,
          name: this.name,
          president: this.president,
          priests: { ...this.priests },
          // A lower level stands for a subclass of the store, whose priest announces that of its parliament.
          level: Math.max(LIVE_LEVEL, this.parliament.level),
        }
      case 'session':
        return this.parliament.decree(request, this.name)
      case 'petition': {
        const answer = this.parliament.decree(request, this.name)
        if (answer?.type === 'answer') this.parliament.noteLeases(request.body, answer.decree, this.#world.now())
        return answer
      }
      case 'inquiry': {
        this.parliament.noteLeases(request.body, decree, this.#world.now())
        const body = this.parliament.inquire(request.body)
        return { type: 'answer', id: request.id, parliament, decree, by: this.name, body }
      }
      case 'status':
        return { type: 'status', id: request.id, status: statusOf(this) }
      case 'roll':
      case 'accounts':
      case 'want':
        return errorReply(request.id, 'BAD_REQUEST')
      case 'save':
      case 'saved':
        throw new Error('this priest makes no backups, unless its script does')
      // A watch is served by scripts, since its replies come later.
      case 'watch':
      case 'more':
      case 'unwatch':
        return null
    }
  }

  /** Sends replies on all connections, besides those of the script. */
  say(...replies: readonly CitizenReply[]): void {
    for (const connection of this.connections) connection.send(encodeReplies(replies))
  }

  /** Tells its citizens that these are the priests now. */
  welcomeAgain(priests: Readonly<Record<string, string>>): void {
    this.priests = priests
    const { name, president, parliament } = this
    this.say({ type: 'welcome', version: CITIZEN_VERSIONS[1], parliament: parliament.id, name, president, priests })
  }

  /** Breaks its connections, and accepts new ones. */
  cut(): void {
    for (const connection of this.connections) connection.terminate()
  }

  /** Breaks its connections, and refuses new ones, like a killed process. */
  kill(): void {
    this.#network.kill()
    this.connections.clear()
  }

  restart(): void {
    this.#network = this.#enter()
  }

  #enter(): MemoryNetwork {
    const network = new MemoryNetwork(this.#world.hub, this.name)
    const onConnection = (connection: Connection) => this.meet(connection)
    network.listen(
      {
        host: this.name,
        port: 4701,
        doors: { citizen: { maxFrameBytes: 2 * 1024 * 1024, maxConnections: this.#places, onConnection } },
        onGet: () => null,
      },
      () => {},
    )
    return network
  }

  meet(connection: Connection): void {
    this.connections.add(connection)
    this.met += 1
    connection.onClose = () => this.connections.delete(connection)
    connection.onFrame = (frame) => {
      const requests = decodeRequests(frame)
      this.frames.push(requests.length)
      this.lastHead = decodeFrame(frame).head
      this.requests.push(...requests)
      const replies = requests.flatMap((request) => this.script(request, this, connection) ?? [])
      if (replies.length > 0) connection.send(encodeReplies(replies))
    }
  }
}

/** Lets a priest answer on a real socket too. @param allowOrigins web pages that may connect */
export function openPort(priest: FakePriest, allowOrigins: readonly string[] = []): Promise<Listener> {
  const onConnection = (connection: Connection) => priest.meet(connection)
  const citizen = { maxFrameBytes: 2 * 1024 * 1024, maxConnections: 10, onConnection }
  return new Promise((resolve, reject) => {
    new WebSocketNetwork({ allowOrigins }).listen(
      { host: '127.0.0.1', port: 0, doors: { citizen }, onGet: () => null },
      (listener, error) => (listener === null ? reject(error) : resolve(listener)),
    )
  })
}

const statusOf = ({ name, url, parliament, president }: FakePriest) =>
  legislator(name, { url, president, passed: parliament.number, applied: parliament.number })

/** A new world with the priest alpha, and a citizen at it. */
export function onePriest(options: FakePriestOptions = {}, delayMs = 0) {
  const world = new World(delayMs)
  const parliament = new FakeParliament()
  const alpha = new FakePriest(world, 'alpha', parliament, options)
  return { world, parliament, alpha, citizen: world.citizen({ at: alpha.url }) }
}
