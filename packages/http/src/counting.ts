import type { Bearer, HttpHost } from '@paxon/priest'
import type { Caller } from './callers.ts'

// Feeds HTTP activity into the priest's per-client statistics.

/**
 * Assigns `caller` the statistics record for its user agent and token. These can change, since a proxy multiplexes
 * programs.
 */
export function identify(caller: Caller, agent: string | undefined, { entry, secret }: Bearer, host: HttpHost): void {
  const { record } = caller
  if (record !== null && caller.agent === agent && record.entry === entry && record.secret === secret) return
  caller.record?.leave()
  caller.agent = agent
  caller.record = host.recordOf(caller.connection.remote, agent, entry, secret)
}

/** @param bytes the size of the request's key and body */
export function countRequest({ record }: Caller, writes: boolean, bytes: number, now: number): void {
  record?.asked(now, writes ? bytes : null)
}

/**
 * Records the key, prefix or lock name that a request uses. For a transaction, keeps the start of the body, which has
 * its first key.
 */
export function noteKey({ record }: Caller, given: Readonly<Record<string, unknown>>, body: Uint8Array): void {
  const key = given.key ?? given.prefix ?? given.name
  if (typeof key === 'string') record?.touched(key)
  else if ('then' in given) record?.keepHead(body)
}
