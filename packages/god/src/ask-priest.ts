import {
  type Asker,
  AuthenticatedNetwork,
  askOnePriest,
  type Clock,
  isShutOut,
  type Network,
  nodeMac,
  type PriestAnswer,
  type PriestQuestion,
  type Secret,
} from '@paxon/messenger'

/** What is needed to ask a running priest. */
export interface Access {
  readonly network: Network
  readonly clock: Clock
  readonly randomHex: (bytes: number) => string
  readonly secret?: Secret | undefined
}

/** @internal Asks one priest with the secret of this moment. */
export function askPriest(url: string, access: Access & Asker, question: PriestQuestion): Promise<PriestAnswer> {
  const { clock, randomHex, secret = null, client } = access
  const network = new AuthenticatedNetwork(access.network, { secret, clock, randomHex, mac: nodeMac })
  return new Promise((resolve) => askOnePriest(url, { network, clock, client }, question, resolve))
}

/**
 * Asks for a priest's status, for a caller that must not take a slow priest for none. It asks again while the priest
 * has no room for a connection, gives up a handshake, or has not read from its ledger which parliament it belongs to.
 * @returns `isLate` if time ran out before it was clear who is there
 * @internal
 */
export function askPatiently(url: string, access: Access, ms: number): Promise<PriestAnswer> {
  const end = access.clock.now() + ms
  const leftMs = () => Math.max(1, Math.ceil(end - access.clock.now()))
  return askPriest(url, access, { leftMs, request: () => ({ type: 'status', id: 1 }), isFinal: isClear })
}

function isClear(answer: PriestAnswer, isAtOnce: boolean): boolean {
  const { welcome, reply, isAbsent, failure } = answer
  if (isAbsent || isShutOut(answer) || failure?.kind === 'refused') return true
  if (welcome !== null)
    return welcome.parliament !== null || (reply?.type === 'status' && reply.status.state !== 'catching up')
  return isAtOnce && failure != null && failure.kind !== 'full' && failure.status !== 503
}
