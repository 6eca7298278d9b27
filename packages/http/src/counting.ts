import type { Bearer, HttpHost } from '@paxon/priest'
import type { Caller } from './callers.js'

// Tells the priest's list of clients what the callers of the door do.

/** Gives a caller its record. A proxy sends the requests of many programs over one connection, so that may change. */
export function identify(caller: Caller, agent: string | undefined, { entry, secret }: Bearer, host: HttpHost): void {
  const { record } = caller
  if (record !== null && caller.agent === agent && record.entry === entry && record.secret === secret) return
  caller.record?.leave()
  caller.agent = agent
  caller.record = host.recordOf(caller.connection.remote, agent, entry, secret)
}

/** @param bytes of its key and its body */
export function countRequest({ record }: Caller, writes: boolean, bytes: number, now: number): void {
  record?.asked(now, writes ? bytes : null)
}

/** Notes the key, prefix or lock among the arguments of a request. A transaction has its first one in the body. */
export function noteKey({ record }: Caller, given: Readonly<Record<string, unknown>>, body: Uint8Array): void {
  const key = given.key ?? given.prefix ?? given.name
  if (typeof key === 'string') record?.touched(key)
  else if ('then' in given) record?.keepHead(body)
}
