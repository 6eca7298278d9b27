import {
  AuthenticatedNetwork,
  type Clock,
  type Connection,
  type Door,
  type Listener,
  type ListenOptions,
  type Network,
  nodeMac,
  type RejectedConnection,
  type Secret,
} from '@paxon/messenger'
import type { Name } from '@paxon/synod'
import { GOD_FRAME_BYTES_MAX, ParliamentError } from '@paxon/wire'
import { pause } from './wait.ts'

/** The limit on concurrent connections from priests and CLI commands. */
export const CONNECTIONS_MAX = 128

type LogLine = (fields: Readonly<Record<string, unknown>>, text: string) => void

/** Where god listens, and whom it lets in. */
export interface GodAddress {
  /** Default: `new WebSocketNetwork()`. */
  readonly network: Network
  /** The address to listen on; default 127.0.0.1. */
  readonly host: string
  /** The port to listen on; default 0, which stands for a free one. */
  readonly port: number
  /** The secret that priests and CLI commands must authenticate with. Default: none. */
  readonly secret?: Secret | undefined
  /** Further secrets to accept during a secret rotation. */
  readonly acceptSecrets?: readonly Secret[] | undefined
  /** The longest expected round trip to priests and CLI commands, in ms; default 300, at most 2,000. */
  readonly roundTripMs?: number | undefined
  /** Default: `systemClock`. */
  readonly clock: Clock
  /** Returns this many random bytes, as hex digits. Default: Node's `randomBytes`. */
  readonly randomHex: (bytes: number) => string
  /** A logger such as pino, which gets the events of docs/reference/LOGS.md. By default nothing is logged. */
  readonly logger: Readonly<Record<'info' | 'warn' | 'error', LogLine>>
  /** HTTP handlers for god's port besides `/live`. Default: none. */
  readonly pages?: Pages | undefined
}

/** Handlers for plain HTTP requests. */
export type Pages = Required<Pick<ListenOptions, 'onGet' | 'onPost'>>

/** The secrets that god accepts. */
export type GodSecrets = Pick<GodAddress, 'acceptSecrets'> & { readonly secret: Secret }

/**
 * Returns a network that requires one of god's secrets on each connection.
 *
 * @throws ParliamentError USAGE
 */
export function godNetwork(address: GodAddress): AuthenticatedNetwork {
  const { logger, secret = null, acceptSecrets, clock, randomHex, roundTripMs } = address
  const onRejected = (rejected: RejectedConnection) =>
    logger.warn(
      { event: 'turned away', ...rejected },
      `refused a connection from ${rejected.remote} to /god: ${rejected.reason}`,
    )
  const network = new AuthenticatedNetwork(address.network, {
    secret,
    clock,
    randomHex,
    roundTripMs,
    mac: nodeMac,
    onRejected,
  })
  if (acceptSecrets !== undefined) replaceSecrets(network, { secret: secret ?? '', acceptSecrets })
  return network
}

/** @throws ParliamentError USAGE, changing nothing */
export function replaceSecrets({ keyring }: AuthenticatedNetwork, { secret, acceptSecrets = [] }: GodSecrets): void {
  if (keyring === null)
    throw new ParliamentError(
      'USAGE',
      'god was made without a secret, so it accepts anybody: give it the option secret',
    )
  if (!Array.isArray(acceptSecrets)) throw new ParliamentError('USAGE', 'acceptSecrets must be a list of secrets')
  keyring.replace(
    secret,
    acceptSecrets.map((other) => ({ secret: other, name: null })),
  )
}

/**
 * Listens for priests and CLI commands.
 * @param address its `network` must come from {@link godNetwork}
 * @throws ParliamentError USAGE when the port is not available
 */
export async function listenAsGod(
  address: GodAddress,
  onConnection: (connection: Connection) => void,
): Promise<Listener> {
  const { network, host, port, pages } = address
  const god = godDoor(onConnection)
  /** For health checks: `GET /live` answers 200 while god runs. */
  const onGet = (path: string) => (path === '/live' ? { status: 200, body: 'god\n' } : (pages?.onGet(path) ?? null))
  return new Promise((resolve, reject) => {
    network.listen({ host, port, doors: { god }, ...pages, onGet }, (listener, error) => {
      if (listener !== null) resolve(listener)
      else reject(godPortError(host, port, error))
    })
  })
}

export const godDoor = (onConnection: Door['onConnection']): Door => ({
  maxFrameBytes: GOD_FRAME_BYTES_MAX,
  maxConnections: CONNECTIONS_MAX,
  onConnection,
})

function godPortError(host: string, port: number, error: NodeJS.ErrnoException | null): ParliamentError {
  const where = `god's port ${host}:${port}`
  return error?.code === 'EADDRINUSE'
    ? new ParliamentError(
        'USAGE',
        `${where} is taken by another program: free it, or give god another port (--port of "up", --listen of "god")`,
      )
    : new ParliamentError(
        'USAGE',
        `${where} cannot be listened on (${error?.message}): give an address of this machine`,
      )
}

type Endpoint = Pick<GodAddress, 'network' | 'host' | 'port'>

/** How long to retry a taken port, since a process that was just killed may not have released it yet. */
const PORT_MS = 300
const PORT_POLL_MS = 20

/**
 * Checks that a priest's port is available before starting it.
 *
 * @throws ParliamentError USAGE
 */
export async function requireFreePort(name: Name, place: Endpoint, clock: Clock): Promise<void> {
  const why = await portError(place, clock)
  if (why === null) return
  throw new ParliamentError(
    'USAGE',
    `${name} could not be started: its port ${place.host}:${place.port} ${why}: free it, or take free ports with --port 0`,
  )
}

/** Returns why a port cannot be listened on, or null if it can. */
export async function portError({ network, host, port }: Endpoint, clock: Clock): Promise<string | null> {
  let why = ''
  const isFree = async () => {
    const error = await tryPort({ network, host, port })
    why =
      error?.code === 'EADDRINUSE'
        ? 'is taken by another program, such as another parliament'
        : `cannot be listened on (${error?.message})`
    return error === null
  }
  const deadline = clock.now() + PORT_MS
  while (!(await isFree())) {
    if (clock.now() >= deadline) return why
    await pause(clock, PORT_POLL_MS)
  }
  return null
}

function tryPort({ network, host, port }: Endpoint): Promise<NodeJS.ErrnoException | null> {
  return new Promise((resolve) => {
    network.listen({ host, port, doors: {}, onGet: () => null }, (listener, error) => {
      if (listener === null) resolve(error ?? Object.assign(new Error('no reason was given'), { code: 'UNKNOWN' }))
      else listener.close(() => resolve(null))
    })
  })
}
