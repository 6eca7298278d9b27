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

/** What is needed to connect to a running priest. */
export interface Access {
  readonly network: Network
  readonly clock: Clock
  readonly randomHex: (bytes: number) => string
  readonly secret?: Secret | undefined
}

/** @internal Sends a question to one priest, authenticating with the current secret. */
export function askPriest(url: string, access: Access & Asker, question: PriestQuestion): Promise<PriestAnswer> {
  const { clock, randomHex, secret = null, client } = access
  const network = new AuthenticatedNetwork(access.network, { secret, clock, randomHex, mac: nodeMac })
  return new Promise((resolve) => askOnePriest(url, { network, clock, client }, question, resolve))
}

/**
 * Requests a priest's status, for callers that must not mistake a slow priest for a missing one. Retries while the
 * priest is at its connection limit, aborts the handshake, or has not yet read its parliament id from its ledger.
 * @returns an answer with `isLate` if time ran out before the priest was identified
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
