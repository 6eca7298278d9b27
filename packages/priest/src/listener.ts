import { type Door, type HttpAnswer, type HttpService, type Listener, type Network, withTls } from '@paxon/messenger'
import type { Address, Name } from '@paxon/synod'
import { CLOSE, HELLO_BYTES_MAX, hideCredentials, isAddress, ParliamentError } from '@paxon/wire'
import type { PriestOptions } from './priest-options.ts'
import { answerHealth, type Health } from './status-and-ready.ts'

export interface PriestListenerOptions {
  readonly me: Name
  readonly network: Network
  readonly options: PriestOptions
  readonly requiresTls: boolean
  readonly citizen: Door
  readonly socketsMax: number
  /** Returns the endpoint for peers; null while none may connect. */
  readonly peer: () => Pick<Door, 'onConnection'> | null
  readonly health: () => Health
  readonly metrics: () => Promise<HttpAnswer>
  readonly http: HttpService | undefined
}

const LOOPBACK = '127.0.0.1'
const PEER_DOOR = { maxFrameBytes: 16 * 1024 * 1024, maxConnections: 128 }

/** The one port of a priest, for peers, citizens, HTTP, and GET requests about its health and metrics. */
export class PriestListener {
  private readonly options: PriestListenerOptions
  private listener: Listener | null = null

  constructor(options: PriestListenerOptions) {
    this.options = options
  }

  /** The port that it listens on; 0 before {@link open}. */
  get port(): number {
    return this.listener?.port ?? 0
  }

  /** The host and port of its socket. */
  get boundTo(): string {
    return hostAndPort(this.options.options.listen, this.port)
  }

  /** Where peers and citizens find this priest. */
  get address(): Address {
    const { peer, citizens } = advertised(this.options.options, this.port)
    // If TLS is required, advertise wss://. Otherwise a caller that does not itself insist on TLS would dial plain
    // ws://.
    return this.options.requiresTls ? { peer: withTls(peer), citizens: withTls(citizens) } : { peer, citizens }
  }

  /**
   * @throws ParliamentError USAGE: the port is not available, or the address to advertise is invalid, so peers would
   * discard it
   */
  async open(): Promise<void> {
    const { me, network, options, citizen, http, socketsMax } = this.options
    const { address } = this
    for (const url of [address.peer, address.citizens])
      if (!isAddress({ peer: url, citizens: url }))
        throw new ParliamentError(
          'USAGE',
          `"${hideCredentials(url)}" is not an address to advertise: write it as ws://host:port`,
        )
    const [withoutQuery] = /^[^?]+/.exec(address.citizens) ?? []
    if (withoutQuery !== address.citizens)
      throw new ParliamentError(
        'USAGE',
        `citizens cannot use "${hideCredentials(address.citizens)}", because of the question mark: write it as ${withoutQuery}`,
      )
    const { host, port } = options.listen ?? { host: LOOPBACK, port: 0 }
    const peer: Door = {
      ...PEER_DOOR,
      onConnection: (connection) => {
        const door = this.options.peer()
        if (door !== null) return door.onConnection(connection)
        connection.limitIncoming(HELLO_BYTES_MAX)
        connection.close(CLOSE.GOING, `${me} is not open`)
      },
    }
    const onGet = (path: string) => answerHealth(path, this.options.health()) ?? options.ownGod?.onGet(path) ?? null
    const onGetLater = (path: string) => (path === '/metrics' ? this.options.metrics() : null)
    const doors = { peer, citizen, ...(options.ownGod && { god: options.ownGod.door }) }
    this.listener = await new Promise((resolve, reject) => {
      network.listen({ host, port, doors, onGet, onGetLater, http, socketsMax }, (listener, error) => {
        if (listener !== null) resolve(listener)
        else reject(portError(host, port, error))
      })
    })
  }

  close(done: () => void): void {
    if (this.listener === null) done()
    else this.listener.close(done)
  }
}

/** Returns the addresses that a priest listening on `port` advertises to peers and citizens. */
export function advertised({ listen, advertise, advertiseCitizens }: PriestOptions, port: number): Address {
  const url = `ws://${hostAndPort(listen, port)}`
  return { peer: normalized(advertise ?? url), citizens: normalized(advertiseCitizens ?? url) }
}

function hostAndPort(listen: PriestOptions['listen'], port: number): string {
  const host = listen?.host ?? LOOPBACK
  return `${host.includes(':') ? `[${host}]` : host}:${port}`
}

/** Converts an address to the only form that citizens accept: lower-case host, explicit port, no trailing slash. */
function normalized(address: string): string {
  if (!isAddress({ peer: address, citizens: address }) || !URL.canParse(address)) return address
  const { protocol, hostname, port, pathname, search } = new URL(address)
  // URL leaves the default port of the scheme out.
  const explicitPort = port === '' ? (protocol === 'wss:' ? 443 : 80) : port
  return `${protocol}//${hostname}:${explicitPort}${pathname.replace(/(?<!\/)\/+$/, '')}${search}`
}

function portError(host: string, port: number, error: NodeJS.ErrnoException | null): ParliamentError {
  const where = `${host}:${port}`
  if (error?.code === 'EADDRINUSE') {
    return new ParliamentError(
      'USAGE',
      `${where} is taken by another process: stop that one, or give another port with the option \`listen\``,
    )
  }
  return new ParliamentError(
    'USAGE',
    `${where} cannot be listened on (${error?.message}): give an address of this machine with the option \`listen\``,
    'none',
    { cause: error },
  )
}
