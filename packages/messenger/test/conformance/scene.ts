import { createServer, type Socket } from 'node:net'
import {
  dial,
  openPort,
  type Port,
  type PortOptions,
  type Recorder,
  reach,
} from '../../../../testing/messenger/port.ts'
import type { DialOptions, DoorName, Network } from '../../src/index.ts'

/** With more bytes buffered, send() must return false on every kind of network in these tests. */
export const HIGH_WATER_BYTES = 1024 * 1024

/** One kind of network, set up for one test. */
export interface Setting {
  /** The network that listens, at `url(port)`, and the one that dials. They may be the same. */
  readonly host: Network
  readonly dialler: Network
  url(port: number): string
  /** An address that accepts connections and never answers. */
  silentUrl(): Promise<string>
  /** Whether the dialler is a web page, which is not told why a dial failed, and may only send our own close codes. */
  readonly isPage?: boolean
  get(port: number, path: string): Promise<{ readonly status: number; readonly body: string } | null>
  tearDown(): Promise<void>
}

/** The networks of one test, and the ports that it has opened. */
export class Scene {
  private current: Setting | null = null
  private ports: Port[] = []

  async begin(setUp: () => Promise<Setting>): Promise<void> {
    this.current = await setUp()
  }

  async end(): Promise<void> {
    await Promise.all(this.ports.map((port) => port.close()))
    this.ports = []
    await this.setting.tearDown()
  }

  get setting(): Setting {
    if (this.current === null) throw new Error('no test has begun')
    return this.current
  }

  /** How a dial fails when the other side answers with this text, which a page does not get. */
  failure(kind: 'refused' | 'rejected' | 'full', part: string): object {
    if (this.setting.isPage) return { kind: 'unreachable', message: expect.stringContaining('--allow-origin') }
    return {
      kind,
      message: expect.stringContaining(part),
      status: kind === 'rejected' ? Number.parseInt(part, 10) : undefined,
    }
  }

  /** The code that the other side gets when the dialler ends a connection with this code of the network's own. */
  codeFrom(dialler: number): number {
    return this.setting.isPage ? 1005 : dialler
  }

  /** Opens a port until the end of the test. */
  async open(doors?: DoorName[], options?: PortOptions): Promise<Port> {
    const port = await openPort(this.setting.host, doors, options)
    this.ports.push(port)
    return port
  }

  urlOf(port: Port): string {
    return this.setting.url(port.listener.port)
  }

  dial(port: Port, options?: Partial<DialOptions>): ReturnType<typeof dial> {
    return dial(this.setting.dialler, this.urlOf(port), options)
  }

  reach(port: Port, options?: Partial<DialOptions>): Promise<Recorder> {
    return reach(this.setting.dialler, this.urlOf(port), options)
  }

  /** Both ends of a new connection at the peers' door. */
  async meet(options?: PortOptions): Promise<{ port: Port; near: Recorder; far: Recorder }> {
    const port = await this.open(['peer'], options)
    const near = await this.reach(port)
    return { port, near, far: await port.arrival('peer') }
  }
}

/** Real sockets on 127.0.0.1, and a server there that accepts connections and sends nothing. */
export async function loopbackSetting(who: Pick<Setting, 'host' | 'dialler' | 'isPage'>): Promise<Setting> {
  const sockets: Socket[] = []
  const silent = createServer((socket) => sockets.push(socket.on('error', () => {})))
  await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve))
  return {
    ...who,
    url: (port) => `ws://127.0.0.1:${port}`,
    async silentUrl() {
      const address = silent.address()
      if (typeof address !== 'object' || address === null) throw new Error('the silent server does not listen')
      return `ws://127.0.0.1:${address.port}`
    },
    async get(port, path) {
      const response = await fetch(`http://127.0.0.1:${port}${path}`)
      return { status: response.status, body: await response.text() }
    },
    async tearDown() {
      for (const socket of sockets) socket.destroy()
      await new Promise<void>((resolve) => silent.close(() => resolve()))
    },
  }
}
