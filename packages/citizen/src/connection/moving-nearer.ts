import { BUSY_CALLS, CALM_MS } from '../defaults-and-limits.js'
import type { Times } from '../scaled-timeouts.js'
import type { PriestConnection } from './priest-connection.js'

/** How a client stands whose priest serves it well. */
export interface Position {
  /** `busy`: its calls are worth a handshake. `calm`: they have not been for a minute. */
  readonly load: 'busy' | 'was busy' | 'calm'
  readonly url: string
  /** Null if the president is not known, or has no address of its own. */
  readonly presidentUrl: string | null
  /** The address that the client has left for the president. */
  readonly homeUrl: string | null
  /** Where a move has failed lately. */
  readonly missedUrl: string | null
  readonly hasJustMoved: boolean
  /** It reads the pages of a state that its priest keeps. Any other would have to forward them. */
  readonly readsPages: boolean
  /** Its priest is marked as a last resort, and the client has been there for longer than a single command takes. */
  readonly isAtLastResort: boolean
}

/**
 * A busy client moves to the president, which saves each call a round trip. A calm one returns, or all clients would
 * end up there. Any client leaves a last resort that does not preside, since each call goes the long way twice.
 * @returns the address to dial; null to stay
 */
export function whereToMove(position: Position): string | null {
  const { load, url, presidentUrl, homeUrl, missedUrl, hasJustMoved, readsPages, isAtLastResort } = position
  if (hasJustMoved || readsPages) return null
  const usual = load === 'busy' ? presidentUrl : load === 'calm' ? homeUrl : null
  const to = usual ?? (isAtLastResort ? presidentUrl : null)
  return to === url || to === missedUrl ? null : to
}

/** Remembers what {@link whereToMove} needs to know of the past. Times are ms of the clock. */
export class Moves {
  homeUrl: string | null = null
  /** The last move that has failed, until the client gets to that address. */
  missed: { readonly url: string; readonly at: number } | null = null
  nextAt = Number.NEGATIVE_INFINITY
  readonly #times: Times
  #counted = { calls: 0, since: 0 }
  #busyAt = 0

  constructor(times: Times) {
    this.#times = times
  }

  isCalm(now: number): boolean {
    return now - this.#busyAt > CALM_MS
  }

  count(calls: number, now: number): Position['load'] {
    if (now - this.#counted.since > this.#times.presidentRetryMs) this.#counted = { calls: 0, since: now }
    this.#counted.calls += calls
    if (calls === 0 || this.#counted.calls < BUSY_CALLS) return this.isCalm(now) ? 'calm' : 'was busy'
    this.#busyAt = now
    return 'busy'
  }

  /** Notes a move, if one is due. @returns the address to dial for it */
  begin(from: PriestConnection, load: Position['load'], presidentUrl: string | null, now: number): string | null {
    const { homeUrl, missed } = this
    const missedUrl = missed !== null && now < missed.at + this.#times.presidentRetryMs ? missed.url : null
    const [hasJustMoved, readsPages] = [now < this.nextAt, now < from.pagesUntil]
    const { url, welcome } = from
    const isAtLastResort = welcome.lastResort === true && from.ageMs > this.#times.firstTimeoutMs
    const to = whereToMove({ load, url, presidentUrl, homeUrl, missedUrl, hasJustMoved, readsPages, isAtLastResort })
    if (to === null) return null
    this.homeUrl = load === 'calm' ? null : (homeUrl ?? (welcome.lastResort ? null : url))
    this.nextAt = now + this.#times.switchEveryMs
    return to
  }
}
