import type { AccountRights } from '@paxon/law'
import type { Clock, HttpService, Network, ProvedSecret } from '@paxon/messenger'
import type { ParliamentError } from '@paxon/wire'
import type { ClientRecord } from './requests/client-record.js'
import type { Here } from './requests/in-process.js'

/**
 * Between a priest and its door for HTTP. The door is a client of the priest, so it lies in a package above this one,
 * and is given to a priest as the option `http`.
 */

/** What the door may ask of its priest. */
export interface HttpHost {
  readonly name: string
  readonly clock: Clock
  readonly endOfTurn: (call: () => void) => void
  /** The longest round trip to expect, ms. */
  readonly roundTripMs: number
  /** For how many connections of HTTP the process has descriptors. */
  readonly connectionsMax?: number
  /** Whether requests need a token. */
  readonly hasSecret: boolean
  /**
   * Whom a token belongs to now; null if it is not accepted.
   * @param token undefined for a request without one
   */
  bearerOf(token: string | undefined): Bearer | null
  /** Whether a token is of an accepted secret whose file was saved with other line ends. */
  hasOtherLineEnds?(token: string): boolean
  /**
   * Brings the accounts up to date, since a token may be that of a new one.
   * @param done gets whether a token that is still unknown is wrong
   */
  catchUp?(done: (isCaughtUp: boolean) => void): void
  /**
   * How a citizen with the rights of that entry reaches the priest.
   * @param version of the account of that name, whose rights it has instead. `ended` aborts with that version
   */
  hereAs(entry: string | null, version?: number): Here & { readonly ended?: AbortSignal }
  /** Puts a caller into the priest's list of clients, until its record is told that it has left. */
  recordOf(address: string, userAgent: string | undefined, entry: string | null, secret?: ProvedSecret): CallerRecord
  /**
   * How a citizen with all rights reaches the connected priests, if the history of this one lacks changes after that
   * decree. Null if it has them, or if nobody is connected.
   */
  peersFor(after: number): { readonly at: readonly string[]; readonly network: Network } | null
  /** The addresses that the priest advertises. */
  urls(): readonly string[]
  /** The last decree that its law has applied. */
  applied(): number
  /** Whether it hears a president, and its law may answer. */
  isInTouch(): boolean
  /** A request was refused for its token, its origin or its host. */
  onTurnedAway(remote: string, reason: string): void
  /** The door has refused a request by itself, for want of room. @param account whose limit is the cause */
  onRefused?(error: ParliamentError, account?: string): void
  /** A request has caused an exception, which is a bug. */
  onBroken(error: unknown): void
}

/** Where the requests of a caller are counted. */
export type CallerRecord = Pick<
  ClientRecord,
  'entry' | 'secret' | 'asked' | 'passed' | 'touched' | 'keepHead' | 'sent' | 'refused' | 'keeps' | 'watches' | 'leave'
>

/** Those who show the token of one secret. */
export interface Bearer {
  /** The entry of the rights or the account; null for all rights. */
  readonly entry: string | null
  readonly secret?: ProvedSecret
  /** Those of its account, as this priest's law has them at the time of the call. */
  limits?(): Pick<AccountRights, 'rate' | 'bandwidth'> | null
  /**
   * A connection rests on this token from now on.
   * @param end called when the secret is no longer accepted, or the prefixes of its entry change
   * @returns to be called when the connection has ended, or shows another token
   */
  hold(end: () => void): () => void
}

/** What a priest asks of its door. */
export interface HttpDoor extends HttpService {
  readonly counts: HttpCounts
  /** The priest is about to leave. Takes no more requests, and calls back soon, when the open ones are answered. */
  finish(done: () => void): void
  close(): void
}

export interface HttpCounts {
  readonly connections: number
  readonly streams: number
  /** By their status. */
  readonly answers: Readonly<Record<string, number>>
}
