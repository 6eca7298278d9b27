import { randomBytes } from 'node:crypto'
import { type Disk, NodeDisk } from '@paxon/ledger'
import {
  AuthenticatedNetwork,
  type Clock,
  isLoopback,
  type Network,
  nodeMac,
  systemClock,
  TlsNetwork,
  WebSocketNetwork,
} from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { advertised } from './listener.js'
import type { Log } from './logging/log.js'
import type { PriestOptions } from './priest-options.js'

/** Everything outside of a priest that it uses. The simulator provides its own. */
export interface Environment {
  readonly clock: Clock
  readonly network: Network
  readonly disk: Disk
  /** A random number in [0, 1). */
  readonly chance: () => number
  /** This many random bytes, as hex digits. */
  readonly randomHex: (bytes: number) => string
  /** Calls back after everything that has already arrived in this turn of the event loop was handed over. */
  readonly endOfTurn: (call: () => void) => void
  /**
   * Calls back after the present call (of a connection, the disk or a timer), before anything else that has arrived.
   */
  readonly endOfCall: (call: () => void) => void
  /** Bytes of memory that the process holds; never throws. */
  readonly residentBytes: () => number
  readonly pid: number
}

/**
 * Node reads this number from a file. If no file descriptor is left, the last known one is returned, which is 0 at
 * first.
 */
function residentBytesReader(): () => number {
  let last = 0
  return () => {
    try {
      last = process.memoryUsage.rss()
    } catch {
      // A status with an old number is better than none.
    }
    return last
  }
}

export const nodeEnvironment = (network: Network = new WebSocketNetwork()): Environment => ({
  clock: systemClock,
  network,
  disk: new NodeDisk(),
  chance: Math.random,
  randomHex: (bytes) => randomBytes(bytes).toString('hex'),
  endOfTurn: (call) => setImmediate(call),
  endOfCall: (call) => queueMicrotask(call),
  residentBytes: residentBytesReader(),
  pid: process.pid,
})

/** The network of the environment, with the priest's certificates. @throws ParliamentError if they cannot be used */
export function tlsNetworkOf({ network, clock }: Environment, options: PriestOptions, log: Log): TlsNetwork {
  // An address that cannot be read is refused when the priest enters.
  const urls = Object.values(advertised(options, 1)).filter((url) => URL.canParse(url))
  return new TlsNetwork(network, options.tls, { clock, urls, warn: (fields, text) => log.warn(fields, text) })
}

/**
 * The same environment with a network whose connections prove the parliament's secret first.
 * @throws ParliamentError USAGE: the secret is weak, or there is none although other machines can connect
 */
export function withSecret(
  environment: Environment,
  options: PriestOptions,
  log: Log,
): Environment & { network: AuthenticatedNetwork } {
  refuseExposure(options)
  const { clock, randomHex } = environment
  const network = new AuthenticatedNetwork(environment.network, {
    secret: options.secret ?? null,
    clock,
    randomHex,
    mac: nodeMac,
    onRejected: (who) => {
      const text = `refused a connection from ${who.remote} to /${who.door}: ${who.reason}`
      log.warn({ event: 'turned away', ...who }, text)
    },
  })
  return { ...environment, network }
}

function refuseExposure({ listen, secret, insecure }: PriestOptions): void {
  if ((secret ?? null) !== null || insecure === true || listen === undefined || isLoopback(listen.host)) return
  throw new ParliamentError(
    'USAGE',
    `${listen.host ?? '0.0.0.0'}:${listen.port} can be reached from other machines and no secret is asked for: give one with ` +
      'the option secret, listen on 127.0.0.1, or say insecure: true in a network where nobody else is',
  )
}
