import { CLOSE, checkOptionsOf, type OptionNames, stretch } from '@paxon/wire'
import type { Clock } from '../clocks.ts'
import { ConnectionRateLimit, hostOf } from '../connection-rate-limit.ts'
import { LogLimit } from '../log-limit.ts'
import type {
  CloseReason,
  Connection,
  DialFailure,
  DialOptions,
  Door,
  DoorName,
  ListenError,
  Listener,
  ListenOptions,
  Network,
} from '../network.ts'
import { Keyring } from './keyring.ts'
import type { Mac, Secret } from './proofs.ts'
import { UNPROVED_MS, VerifyingDoor } from './verify-incoming.ts'
import { dialVerified } from './verify-outgoing.ts'

/**
 * The maximum number of rejected connections reported per `REPORTING_MS`, so that a client with many addresses cannot
 * fill the log.
 */
export const REPORTED_MAX = 64
const REPORTING_MS = 60_000

/** A connection that was refused for its secret, for an invalid proof, or by the rate limit. */
export interface RejectedConnection extends CloseReason {
  readonly door: DoorName
  readonly remote: string
}

export interface AuthenticationOptions {
  /** The shared secret, of at least `SECRET_BYTES_MIN` bytes; null for no authentication. */
  readonly secret: Secret | null
  readonly clock: Clock
  /** Returns `bytes` random bytes in hex. */
  readonly randomHex: (bytes: number) => string
  readonly mac: Mac
  /** The longest expected round trip, in ms. The authentication timeout grows with it. */
  readonly roundTripMs?: number | undefined
  /**
   * Reports a rejected connection: once per host and reason, and at most {@link REPORTED_MAX} times a minute. The rate
   * limit has an allowance of its own, and is reported again each minute.
   */
  readonly onRejected?: (who: RejectedConnection) => void
}

const OPTIONS: OptionNames<AuthenticationOptions> = {
  secret: true,
  clock: true,
  randomHex: true,
  mac: true,
  roundTripMs: true,
  onRejected: true,
}

const ONLY_DIALLER_HAS_SECRET: CloseReason = {
  code: CLOSE.UNPROVED,
  reason: 'the listening side has no secret: pass the same --secret-file FILE to both sides, or to neither',
}

const OVER_RATE: CloseReason = {
  code: CLOSE.OVERLOADED,
  reason: 'too many new connections a second, from its host or from all; see docs/reference/LIMITS.md',
}

/**
 * A network on which both sides of each connection prove that they know the same secret, before either receives
 * application data (docs/operations/SECURITY.md). Without a secret it works like the network that it wraps, but refuses
 * a dialler that has one. Either way, it rate-limits new connections.
 */
export class AuthenticatedNetwork implements Network {
  /** The accepted secrets, which can be replaced at run time. Null if there is no secret. */
  readonly keyring: Keyring | null
  private readonly inner: Network
  private readonly options: AuthenticationOptions
  private readonly rejections = new LogLimit({ keysMax: REPORTED_MAX, keyMs: REPORTING_MS })
  private readonly overloads = new LogLimit({ keysMax: REPORTED_MAX, pauseMs: REPORTING_MS })

  /** @throws ParliamentError USAGE for a secret that is empty or too short */
  constructor(inner: Network, options: AuthenticationOptions) {
    checkOptionsOf('an AuthenticatedNetwork', options, OPTIONS)
    this.inner = inner
    this.options = options
    this.keyring = options.secret === null ? null : new Keyring(options.secret, options.mac)
  }

  dial(options: DialOptions, done: (connection: Connection | null, failure: DialFailure | null) => void): () => void {
    const { inner, keyring } = this
    if (keyring === null) return inner.dial(options, done)
    const { clock, randomHex } = this.options
    return dialVerified({ inner, clock, randomHex, secret: keyring.dialling }, options, done)
  }

  listen(options: ListenOptions, done: (listener: Listener | null, error: ListenError | null) => void): void {
    const doors: Partial<Record<DoorName, Door>> = {}
    for (const name of ['peer', 'citizen', 'god'] as const) {
      const door = options.doors[name]
      if (door !== undefined) doors[name] = this.protect(name, door)
    }
    this.inner.listen({ ...options, doors }, done)
  }

  private protect(name: DoorName, door: Door): Door {
    const { keyring } = this
    const rateLimit = new ConnectionRateLimit(this.options.clock, door.maxConnections)
    const admits = (remote: string) => {
      if (rateLimit.admit(remote)) return door.admits?.(remote) !== false
      if (this.overloads.take(this.options.clock.now(), `${name} ${hostOf(remote)}`) > 0)
        this.options.onRejected?.({ door: name, remote, ...OVER_RATE })
      return false
    }
    const onRejected = ({ remote }: Connection, reason: CloseReason) => this.report({ door: name, remote, ...reason })
    if (keyring !== null) {
      const { clock, randomHex, roundTripMs } = this.options
      const proofMs = stretch(UNPROVED_MS, roundTripMs)
      return new VerifyingDoor({ name, door, keyring, clock, randomHex, proofMs, admits, onRejected })
    }
    const onConnection = (connection: Connection) => {
      if (connection.nonce === null) return door.onConnection(connection)
      connection.close(ONLY_DIALLER_HAS_SECRET.code, ONLY_DIALLER_HAS_SECRET.reason)
      onRejected(connection, ONLY_DIALLER_HAS_SECRET)
    }
    const onEnded = (connection: Connection) => door.onEnded?.(connection)
    return { maxFrameBytes: door.maxFrameBytes, maxConnections: door.maxConnections, admits, onConnection, onEnded }
  }

  private report(who: RejectedConnection): void {
    const key = `${who.door} ${who.remote.replace(/:\d+$/, '')} ${who.code}`
    if (this.rejections.take(this.options.clock.now(), key) > 0) this.options.onRejected?.(who)
  }
}
