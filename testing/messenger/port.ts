import type {
  CloseReason,
  Connection,
  DialFailure,
  DialOptions,
  Door,
  DoorName,
  Listener,
  ListenOptions,
  Network,
} from '../../packages/messenger/src/index.ts'

export const LIMIT_BYTES = 4 * 1024 * 1024

/** A listener, with a record of each connection that it has accepted, by door. */
export interface Port {
  readonly listener: Listener
  readonly accepted: Record<DoorName, Recorder[]>
  /** Waits for the first, or the `count`th, connection at a door. */
  arrival(door: DoorName, count?: number): Promise<Recorder>
  close(): Promise<void>
}

export type PortOptions = Partial<ListenOptions & Pick<Door, 'maxFrameBytes' | 'maxConnections' | 'admits'>>

/** Listens at a port with these doors, which all have the same limits. Rejects with the error of listen. */
export async function openPort(
  network: Network,
  doors: DoorName[] = ['peer'],
  options: PortOptions = {},
): Promise<Port> {
  const {
    host = '127.0.0.1',
    port = 0,
    onGet = () => null,
    onPost,
    maxFrameBytes = LIMIT_BYTES,
    maxConnections = 100,
    admits = () => true,
  } = options
  const accepted: Record<DoorName, Recorder[]> = { peer: [], citizen: [], god: [] }
  let arrived: () => void = () => {}
  const opened = (name: DoorName): [DoorName, Door] => [
    name,
    {
      maxFrameBytes,
      maxConnections,
      admits,
      onConnection(connection) {
        accepted[name].push(new Recorder(connection))
        arrived()
      },
    },
  ]
  const listener = await new Promise<Listener>((resolve, reject) => {
    const posts = onPost === undefined ? {} : { onPost }
    const { socketsMax = Number.POSITIVE_INFINITY } = options
    const listen = { socketsMax, host, port, doors: Object.fromEntries(doors.map(opened)), onGet, ...posts }
    network.listen(listen, (listener, error) => {
      if (listener === null) reject(error)
      else resolve(listener)
    })
  })
  return {
    listener,
    accepted,
    async arrival(name, count = 1) {
      for (;;) {
        const recorder = accepted[name][count - 1]
        if (recorder !== undefined) return recorder
        await inTime(
          `arrival ${count} by ${name}`,
          new Promise<void>((resolve) => {
            arrived = resolve
          }),
        )
      }
    },
    close: () => inTime('the listener to close', new Promise<void>((resolve) => listener.close(resolve))),
  }
}

/** Resolves to the recorder of the connection, or to the reason why there is none. */
export function dial(
  network: Network,
  url: string,
  options: Partial<DialOptions> = {},
): Promise<Recorder | DialFailure> {
  const outcome = new Promise<Recorder | DialFailure>((resolve) => {
    network.dial(
      { url, door: 'peer', timeoutMs: 5_000, maxFrameBytes: LIMIT_BYTES, ...options },
      (connection, failure) => {
        if (connection !== null) resolve(new Recorder(connection))
        if (failure !== null) resolve(failure)
      },
    )
  })
  return inTime(`an outcome of dialling ${url}`, outcome)
}

/** Dials, and rejects if there is no connection. */
export async function reach(network: Network, url: string, options: Partial<DialOptions> = {}): Promise<Recorder> {
  const outcome = await dial(network, url, options)
  if (outcome instanceof Recorder) return outcome
  throw new Error(`${outcome.kind}: ${outcome.message}`)
}

/** Rejects when a promise is not settled in time, and names what was waited for. */
export async function inTime<T>(what: string, promise: Promise<T>, ms = 8_000): Promise<T> {
  let timer: NodeJS.Timeout | undefined
  const late = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error(`not in ${ms} ms: ${what}`)), ms)
  })
  try {
    return await Promise.race([promise, late])
  } finally {
    clearTimeout(timer)
  }
}

/** Records everything that happens to a connection, and lets a test wait for it. */
export class Recorder {
  readonly connection: Connection
  readonly frames: Uint8Array[] = []
  readonly closes: CloseReason[] = []
  drains = 0
  pongs = 0
  private wake: () => void = () => {}

  constructor(connection: Connection) {
    this.connection = connection
    connection.onFrame = (frame) => {
      this.frames.push(frame)
      this.wake()
    }
    connection.onClose = (reason) => {
      this.closes.push(reason)
      this.wake()
    }
    connection.onDrain = () => {
      this.drains++
      this.wake()
    }
    connection.onPong = () => {
      this.pongs++
      this.wake()
    }
  }

  /** The received frames as text. */
  get texts(): string[] {
    return this.frames.map(textOf)
  }

  /** Sends one frame. */
  send(...parts: string[]): boolean {
    return this.connection.send(parts.map((part) => Buffer.from(part)))
  }

  async until(what: string, holds: () => boolean): Promise<void> {
    while (!holds()) {
      await inTime(what, new Promise<void>((resolve) => this.wakeBy(resolve)))
    }
  }

  /** Waits for `count` frames, and resolves to their texts. */
  async receives(count: number): Promise<string[]> {
    await this.until(`${count} frames`, () => this.frames.length >= count)
    return this.texts
  }

  async ends(): Promise<CloseReason | undefined> {
    await this.until('the end', () => this.closes.length > 0)
    return this.closes[0]
  }

  private wakeBy(resolve: () => void): void {
    this.wake = resolve
  }
}

export function textOf(frame: Uint8Array): string {
  return Buffer.from(frame).toString()
}
