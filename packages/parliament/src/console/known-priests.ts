import type { PriestAnswer } from '@paxon/god'
import { ParliamentError } from '@paxon/wire'
import { noPriestFound, type PriestAddresses } from '../settings/priests.ts'
import { introductionIn, Survey } from '../survey/survey.ts'

/** The minimum pause between two searches for priests, since each search costs every priest a handshake. */
const SEARCH_PAUSE_MS = 5_000

/** The priests to which a console relays: those that the user has named, and those that verified priests name. */
export class KnownPriests {
  /**
   * The parliament's id. It changes only if none of its priests answers while those of another do, as after a restore.
   */
  parliament: string | null
  /** Addresses by name. Until a priest has answered, its host and port stand for its name. */
  urls: ReadonlyMap<string, string>
  private readonly given: PriestAddresses
  private readonly ask: (url: string) => Promise<PriestAnswer>
  private searchAt = 0

  constructor(given: PriestAddresses, ask: (url: string) => Promise<PriestAnswer>) {
    this.given = given
    this.ask = ask
    this.parliament = given.parliament
    this.urls = new Map(given.urls.map((url) => [given.names.get(url) ?? new URL(url).host, url]))
  }

  /**
   * Runs the first search. It is not an error if no priest answers, since the console must work during outages.
   * @throws ParliamentError if none answers and the secret or TLS failed, or the addresses were only guessed
   */
  async find(): Promise<void> {
    const answers = await this.search()
    if (answers.some(({ welcome }) => welcome !== null)) return
    for (const { secretError, isUnsure, handshakeError } of answers) {
      if (secretError !== null && !isUnsure) throw new ParliamentError('WRONG_SECRET', secretError)
      if (handshakeError !== undefined) throw new ParliamentError('UNREACHABLE', `cannot connect to ${handshakeError}`)
    }
    if (this.given.guessed) throw noPriestFound()
  }

  refresh(): void {
    if (performance.now() >= this.searchAt) void this.search()
  }

  private async search(): Promise<PriestAnswer[]> {
    this.searchAt = Number.POSITIVE_INFINITY
    const usedBefore = [...this.urls].map(([name, url]) => ({ name, url }))
    const survey = new Survey({ given: this.given.urls, usedBefore, ask: this.ask, introductionIn })
    // Also ask at the other addresses of a priest that has answered, since the first may be a load balancer's.
    await survey.ask([...this.given.urls, ...this.urls.values()].sort(), () => survey.addresses().all)
    const answers = [...survey.answers.values()]
    this.learn(survey, answers)
    this.searchAt = performance.now() + SEARCH_PAUSE_MS
    return answers
  }

  private learn(survey: Survey<PriestAnswer>, answers: readonly PriestAnswer[]): void {
    const ids = answers.flatMap(({ welcome }) => welcome?.parliament ?? [])
    const count = (id: string | null) => ids.filter((other) => other === id).length
    if (count(this.parliament) === 0)
      this.parliament = ids.toSorted((a, b) => count(b) - count(a))[0] ?? this.parliament
    const own = answers.filter(({ welcome }) => welcome !== null && this.admits(welcome.parliament))
    if (own.length === 0) return
    const addresses = survey.addresses(({ parliament }) => this.admits(parliament))
    const seats = own.flatMap(({ reply }) => (reply?.type === 'status' ? (reply.status.seats ?? []) : []))
    const names = [...addresses.claims.filter(({ evidence }) => evidence !== 'used before'), ...seats].map(
      ({ name }) => name,
    )
    this.urls = new Map(
      names.sort().flatMap((name) =>
        addresses
          .of(name)
          .slice(0, 1)
          .map((url) => [name, url]),
      ),
    )
  }

  /**
   * Whether a priest of that parliament is accepted. Null is, since a priest with an empty disk has no parliament yet.
   */
  admits(parliament: string | null): boolean {
    return parliament === null || this.parliament === null || parliament === this.parliament
  }
}
