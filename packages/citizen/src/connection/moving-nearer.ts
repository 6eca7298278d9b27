import { BUSY_CALLS, CALM_MS } from '../defaults-and-limits.ts'
import type { Times } from '../scaled-timeouts.ts'
import type { PriestConnection } from './priest-connection.ts'

/** The inputs of {@link whereToMove}, for a client whose current priest works. */
export interface Position {
  /** `busy`: the client makes enough calls to justify a new handshake. `calm`: it has not been busy for a minute. */
  readonly load: 'busy' | 'was busy' | 'calm'
  readonly url: string
  /** Null if the president is not known, or has no address of its own. */
  readonly presidentUrl: string | null
  /** The address that the client used before it moved to the president. */
  readonly homeUrl: string | null
  /** The target of a recently failed move. */
  readonly missedUrl: string | null
  readonly hasJustMoved: boolean
  /**
   * Whether the client is paging through a snapshot held by its priest. Any other priest would have to forward those
   * reads.
   */
  readonly readsPages: boolean
  /**
   * Whether the current priest is marked `lastResort` (distant or weak). It stays false just after connecting, so that
   * a short-lived client does not bother to move.
   */
  readonly isAtLastResort: boolean
}

/**
 * Chooses a better priest for a client whose current one works:
 * - A busy client moves to the president, which saves each call a round trip.
 * - A client that is no longer busy moves back, or all clients would end up at the president.
 * - Any client leaves a distant (`lastResort`) priest that does not preside, since each call would travel there and
 *   back to the president.
 *
 * @returns the address to dial; null to stay
 */
export function whereToMove(position: Position): string | null {
  const { load, url, presidentUrl, homeUrl, missedUrl, hasJustMoved, readsPages, isAtLastResort } = position
  if (hasJustMoved || readsPages) return null
  const usual = load === 'busy' ? presidentUrl : load === 'calm' ? homeUrl : null
  const to = usual ?? (isAtLastResort ? presidentUrl : null)
  return to === url || to === missedUrl ? null : to
}

/** Keeps the history that {@link whereToMove} needs. Times are clock readings in ms. */
export class Moves {
  homeUrl: string | null = null
  /** The last failed move; cleared once the client connects to that address. */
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

  /** Records a move, if one is due. @returns the address to dial, or null */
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
