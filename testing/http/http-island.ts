import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { Citizen, type CitizenOptions } from '@paxon/citizen'
import { God, ISLAND_NAMES } from '@paxon/god'
import { SimulatedDisk } from '@paxon/ledger'
import { httpToken, systemClock, WebSocketNetwork } from '@paxon/messenger'
import { MemoryNote, nodeEnvironment, Priest, type PriestOptions, silentLog } from '@paxon/priest'
import { Door } from '../../packages/http/src/door.ts'
import { HTTP_LIMITS, type HttpLimits } from '../../packages/http/src/limits.ts'
import { inStep, waitAfterChanges } from '../administration.js'
import { chanceOf } from '../chance.ts'
import { eventually, soon } from '../eventually.js'
import { samplesOf } from '../scrape.ts'

export const SECRET = 'a secret of the tests, long enough'
export const ORIGIN = 'https://app.example'

export interface Answer {
  readonly status: number
  readonly headers: Headers
  readonly text: string
  /** Null if the text is none. */
  readonly json: ReturnType<typeof JSON.parse>
}

interface TestIslandOptions {
  readonly priests?: number
  readonly secret?: string
  readonly limits?: Partial<HttpLimits>
  readonly priest?: Partial<PriestOptions>
}

/** Priests with doors for HTTP at free ports, in the process of the test and with their ledgers in memory. */
export class HttpIsland {
  readonly priests: Priest[] = []
  readonly logged: Record<string, unknown>[] = []
  /** What requests show unless they have an `authorization` of their own. */
  token: string | undefined
  /** Disks finish nothing before this. */
  disksGoOn = Promise.resolve()
  /** The same for the disk of the priest that requests go to. */
  firstDiskGoesOn = Promise.resolve()
  /** The priests that a test holds back, so that no change waits for them. */
  lagging: readonly Priest[] = []
  private readonly endings: (() => unknown)[] = []

  static async start({ priests = 1, secret, limits, priest: more }: TestIslandOptions = {}): Promise<HttpIsland> {
    const island = new HttpIsland()
    island.token = secret && httpToken(secret)
    const names = ISLAND_NAMES.slice(0, priests)
    const nothing = () => {}
    const god = new God({
      names,
      host: '127.0.0.1',
      port: 0,
      network: new WebSocketNetwork(),
      clock: systemClock,
      chance: chanceOf(1),
      randomHex: (bytes) => randomBytes(bytes).toString('hex'),
      logger: silentLog,
      listener: { onMet: nothing, onLost: nothing, onFounded: nothing, onStopped: nothing, onDown: async () => {} },
      ...(secret === undefined ? {} : { secret }),
    })
    await god.enter()
    const note = (fields: object, message?: string) => void island.logged.push({ ...fields, message })
    for (const name of names) {
      const disk = new SimulatedDisk({
        random: chanceOf(1),
        later: (call) =>
          void Promise.all([island.disksGoOn, name === names[0] && island.firstDiskGoesOn]).then(() =>
            setImmediate(call),
          ),
      })
      const priest = new Priest({
        name,
        dir: 'island',
        god: [`ws://127.0.0.1:${god.port}`],
        secret,
        log: { ...silentLog, warn: note, error: note },
        stoppedNote: new MemoryNote(),
        environment: { ...nodeEnvironment(new WebSocketNetwork({ allowOrigins: [ORIGIN] })), disk },
        http: (host) => new Door(host, { ...HTTP_LIMITS, ...limits }),
        ...more,
      })
      island.priests.push(priest)
      await priest.enter()
    }
    await Promise.all(island.priests.map((priest) => priest.ready({ deadlineMs: 20_000 })))
    await island.inStep()
    await god.close()
    return island
  }

  /** The priest that requests go to. */
  get priest(): Priest {
    return this.priests[0] as Priest
  }

  get url(): string {
    return `http://127.0.0.1:${this.priest.port}`
  }

  /** A client of the library, with all rights. Its administrative changes wait for `inStep`. */
  citizen(priest = this.priest, options: Partial<CitizenOptions> = {}): Citizen {
    const citizen = new Citizen({ at: priest, ...options })
    this.endings.push(() => citizen.close())
    return waitAfterChanges(citizen, () => this.inStep())
  }

  /** Waits until the priests have applied what one of them has. */
  inStep(): Promise<void> {
    return inStep(async () => this.priests.filter((each) => !this.lagging.includes(each)).map((each) => each.status()))
  }

  open(path: string, init: RequestInit = {}): Promise<Response> {
    const own = this.token === undefined ? {} : { authorization: `Bearer ${this.token}` }
    return fetch(`${this.url}${path}`, { ...init, headers: { ...own, ...init.headers } })
  }

  async ask(path: string, init: RequestInit = {}): Promise<Answer> {
    const response = await this.open(path, init)
    const text = Buffer.from(await response.arrayBuffer()).toString()
    const isJson = response.headers.get('content-type') === 'application/json'
    return { status: response.status, headers: response.headers, text, json: isJson ? JSON.parse(text) : null }
  }

  post(call: string, given: unknown, init: RequestInit = {}): Promise<Answer> {
    return this.ask(`/v1/${call}`, { method: 'POST', body: JSON.stringify(given), ...init })
  }

  /** The result of a call that must succeed. */
  async call(call: string, given: unknown): Promise<Answer['json']> {
    const { status, json } = await this.post(call, given)
    expect({ status, error: json.error }).toEqual({ status: 200 })
    return json
  }

  /** A connection for what `fetch` does not send. */
  async raw(text = ''): Promise<RawConnection> {
    const socket = connect(this.priest.port, '127.0.0.1')
    this.endings.push(() => socket.destroy())
    await once(socket, 'connect')
    socket.write(text)
    return new RawConnection(socket)
  }

  async metric(name: string): Promise<number | undefined> {
    return samplesOf(await this.priest.metrics())[name]
  }

  async metricBecomes(name: string, value: number): Promise<void> {
    await eventually(`${name} ${value}`, async () => ((await this.metric(name)) === value ? true : null))
  }

  async stop(): Promise<void> {
    for (const end of this.endings) end()
    await Promise.all(this.priests.map((priest) => priest.leave({ all: true })))
    expect(this.logged.filter(({ event }) => event === 'request failed')).toEqual([])
  }
}

export class RawConnection {
  readonly socket: Socket
  received = ''
  private readonly closing: Promise<unknown>

  constructor(socket: Socket) {
    this.socket = socket
    this.closing = new Promise((resolve) => socket.once('close', resolve))
    socket.on('error', () => {})
    socket.setEncoding('utf8').on('data', (text) => {
      this.received += text
    })
  }

  /** Waits until this has arrived. */
  async gets(text: string): Promise<string> {
    return await eventually(text, () => (this.received.includes(text) ? this.received : null))
  }

  /** @returns all that has arrived */
  async closed(): Promise<string> {
    await soon('the end of a connection', this.closing)
    return this.received
  }
}

/** The head of a request. */
export const head = (line: string, ...headers: string[]): string =>
  [
    `${line} HTTP/1.1`,
    ...(headers.some((each) => /^host:/.test(each)) ? [] : ['host: localhost']),
    ...headers,
    '',
    '',
  ].join('\r\n')

/** The lines of a stream. */
export async function* linesOf({ body }: Response): AsyncGenerator<Answer['json'], undefined> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const part of body ?? []) {
    const lines = decoder.decode(part, { stream: true }).split('\n')
    lines[0] = rest + lines[0]
    rest = lines.pop() ?? ''
    for (const line of lines) yield JSON.parse(line)
  }
}

/** What `toMatchObject` expects of an error. @param message names and numbers that it must contain */
export const refused = (status: number, code: string, message = /./, outcome = 'none') => ({
  status,
  json: { error: { code, outcome, message: expect.stringMatching(message) } },
})
