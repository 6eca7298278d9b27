import { AuthenticatedNetwork, isLoopback, nodeMac, TlsNetwork } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import type { Environment } from './environment.ts'
import { advertised } from './listener.ts'
import type { Log } from './logging/log.ts'
import type { PriestOptions } from './priest-options.ts'

/** The network of the environment, with the priest's certificates. @throws ParliamentError if they cannot be used */
export function tlsNetworkOf({ network, clock }: Environment, options: PriestOptions, log: Log): TlsNetwork {
  // Skip invalid addresses here; `enter` reports them later.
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
    roundTripMs: options.roundTripMs,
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
      'the option secret, listen on 127.0.0.1, or say insecure: true if nobody else is in the network',
  )
}
