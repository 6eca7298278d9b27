import type { PriestAnswer } from '@paxon/god'
import { askEachPriest, learntAddress } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { noPriestFound, type PriestAddresses } from '../settings/priests.js'

/** The minimum pause between two searches for priests, since each search costs every priest a handshake. */
const SEARCH_PAUSE_MS = 5_000

type Answers = ReadonlyMap<string, PriestAnswer>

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
    const answers = [...(await this.search()).values()]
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

  private async search(): Promise<Answers> {
    this.searchAt = Number.POSITIVE_INFINITY
    const leadsTo = (answer: PriestAnswer) => this.namedIn(answer).map(([, url]) => url)
    const answers = await askEachPriest([...this.given.urls, ...this.urls.values()], this.ask, leadsTo)
    this.learn(new Map([...answers].sort(([a], [b]) => a.localeCompare(b))))
    this.searchAt = performance.now() + SEARCH_PAUSE_MS
    return answers
  }

  private namedIn({ welcome }: PriestAnswer): (readonly [name: string, url: string])[] {
    return Object.entries(welcome?.priests ?? {}).map(([name, url]) => [name, learntAddress(this.given.urls, url)])
  }

  private learn(answers: Answers): void {
    const ids = [...answers.values()].flatMap(({ welcome }) => welcome?.parliament ?? [])
    const count = (id: string | null) => ids.filter((other) => other === id).length
    if (count(this.parliament) === 0)
      this.parliament = ids.toSorted((a, b) => count(b) - count(a))[0] ?? this.parliament
    const own = [...answers].filter(([, { welcome }]) => welcome !== null && this.admits(welcome.parliament))
    if (own.length === 0) return
    const named = own.flatMap(([, answer]) => this.namedIn(answer))
    const reached = own.flatMap(([url, { welcome }]) => (welcome === null ? [] : [[welcome.name, url] as const]))
    const seats = own.flatMap(([, { reply }]) => (reply?.type === 'status' ? (reply.status.seats ?? []) : []))
    const needed = new Set([...named.map(([name]) => name), ...seats.map(({ name }) => name)])
    const kept = [...this.urls].filter(([name]) => needed.has(name))
    const confirmed = named.filter(([name, url]) => answers.get(url)?.welcome?.name === name)
    // Choose each priest's address; later entries win. The address that a priest advertises (`named`) may be
    // unreachable from here. One at which it answered (`reached`) may be a load balancer. So the best is an advertised
    // address at which that priest answered (`confirmed`).
    const best = new Map([...named, ...kept, ...reached, ...confirmed])
    this.urls = new Map([...best].sort(([a], [b]) => a.localeCompare(b)))
  }

  /**
   * Whether a priest of that parliament is accepted. Null is, since a priest with an empty disk has no parliament yet.
   */
  admits(parliament: string | null): boolean {
    return parliament === null || this.parliament === null || parliament === this.parliament
  }
}
