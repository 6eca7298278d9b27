import type { AccountRights } from '@paxon/law'
import type { Clock, HttpService, Network, ProvedSecret } from '@paxon/messenger'
import type { ParliamentError } from '@paxon/wire'
import type { ClientRecord } from './requests/client-record.ts'
import type { Here } from './requests/in-process.ts'

/**
 * The interfaces between a priest and its HTTP endpoint ("door"). The endpoint is a client of the priest, so it lives
 * in a higher package and is passed in as the option `http`.
 */

/** What a priest provides to its HTTP endpoint. */
export interface HttpHost {
  readonly name: string
  readonly clock: Clock
  readonly endOfTurn: (call: () => void) => void
  /** The longest round trip to expect, ms. */
  readonly roundTripMs: number
  /** The most HTTP connections that the process can hold. */
  readonly connectionsMax?: number
  /** Whether the law is the built-in store itself, and neither a subclass of it nor another law. */
  readonly hasBuiltInLaw?: boolean
  /** Whether requests need a token. */
  readonly hasSecret: boolean
  /**
   * Returns whom a token belongs to; null if it is not accepted.
   * @param token undefined for a request without one
   */
  bearerOf(token: string | undefined): Bearer | null
  /** Whether the token matches an accepted secret saved with other line endings (CRLF or LF). */
  hasOtherLineEnds?(token: string): boolean
  /**
   * Catches up on recent account changes, since an unknown token may belong to an account that was just created.
   * @param done called with true if the accounts are now current, so that an unknown token is really wrong
   */
  catchUp?(done: (isCaughtUp: boolean) => void): void
  /**
   * Returns in-process access to the priest, with the rights of `entry` (an account, or an entry in the rights file).
   * @param version for an account: the version of the caller's secret. The result's `ended` signal aborts when that
   * version is revoked
   */
  hereAs(entry: string | null, version?: number): Here & { readonly ended?: AbortSignal }
  /** Lists a caller among the priest's clients until `leave` is called on the returned record. */
  recordOf(address: string, userAgent: string | undefined, entry: string | null, secret?: ProvedSecret): CallerRecord
  /**
   * For a caller that wants the store's changes after decree `after`: returns the peers to fetch them from, and a
   * network that connects with all rights. Returns null if this priest has those changes itself, or no peer is
   * connected.
   */
  peersFor(after: number): { readonly at: readonly string[]; readonly network: Network } | null
  /** The addresses that the priest advertises. */
  urls(): readonly string[]
  /** The addresses at which clients reach the priests, by name. Priests that were removed are left out. */
  priests?(): ReadonlyMap<string, string>
  /** Whether the process has just stood still for over a minute, so that a request may have waited that long. */
  hasJustWoken?(): boolean
  /** The last decree that the priest's law has applied. */
  applied(): number
  /** The feature level of the priest's law. */
  level?(): number | undefined
  /** Whether the priest hears a president, and its law may be read. */
  isInTouch(): boolean
  /** Reports a request refused for its token, origin or host. */
  onTurnedAway(remote: string, reason: string): void
  /**
   * Reports a request that the endpoint refused for lack of capacity.
   * @param account the account whose limit was reached
   */
  onRefused?(error: ParliamentError, account?: string): void
  /** Reports an exception in a request, which is a bug. */
  onBroken(error: unknown): void
}

/** The request counters of one HTTP caller. */
export type CallerRecord = Pick<
  ClientRecord,
  'entry' | 'secret' | 'asked' | 'passed' | 'touched' | 'keepHead' | 'sent' | 'refused' | 'keeps' | 'watches' | 'leave'
>

/** The identity behind a token. */
export interface Bearer {
  /** The name of the rights entry or account; null for all rights. */
  readonly entry: string | null
  readonly secret?: ProvedSecret
  /** Returns the account's current limits, according to this priest's law. */
  limits?(): Pick<AccountRights, 'rate' | 'bandwidth'> | null
  /**
   * Registers a connection that was authenticated with this token.
   * @param end called when the secret is no longer accepted, or the prefixes of its entry change
   * @returns a function to call when the connection closes or presents another token
   */
  hold(end: () => void): () => void
}

/** The HTTP endpoint, as its priest uses it. */
export interface HttpDoor extends HttpService {
  readonly counts: HttpCounts
  /**
   * Stops accepting requests before the priest leaves. Calls `done` once the open ones are answered, or after a
   * timeout.
   */
  finish(done: () => void): void
  /** Reports that the priest's law has gone wrong, so its watch events after decree `rightTo` may have been wrong. */
  lawWentWrong?(rightTo: number): void
  close(): void
}

export interface HttpCounts {
  readonly connections: number
  readonly streams: number
  /** The number of responses, by HTTP status. */
  readonly answers: Readonly<Record<string, number>>
}
