import { learntAddress, type PriestAnswer } from '@paxon/messenger'

// Finds the priests of a parliament, starting from a few addresses, and decides which priest lives at which address.
// `status`, `health`, `charter`, `found` and the console differ only in what they ask, and in how far they go.

/** What a priest says of itself and the others. */
export interface Introduction {
  readonly name: string
  /** Null if it has not joined a parliament yet. */
  readonly parliament: string | null
  readonly named: readonly NamedAddress[]
}

export interface NamedAddress {
  readonly name: string
  readonly url: string
  /** For an address that priests dial: whether the one that names it is connected. Undefined for any other. */
  readonly isConnected?: boolean
}

/** Returns the addresses for clients that a priest has sent in its welcome. */
export const namedIn = (priests: Readonly<Record<string, string>>): NamedAddress[] =>
  Object.entries(priests).map(([name, url]) => ({ name, url }))

export const introductionIn = ({ welcome }: PriestAnswer): Introduction | null =>
  welcome && { name: welcome.name, parliament: welcome.parliament, named: namedIn(welcome.priests) }

/**
 * The reasons to expect a priest at an address, the weakest first. A file may be outdated. An address that a priest
 * names may be unreachable from here. One at which the priest has answered may be a load balancer's, unless it is also
 * named for that priest.
 */
const EVIDENCE = [
  'in a file',
  'named',
  'dialled by a peer',
  'reached by a peer',
  'used before',
  'answered',
  'answered and named',
] as const

interface Claim extends Omit<Introduction, 'named'> {
  readonly url: string
  readonly evidence: (typeof EVIDENCE)[number]
}

export interface SurveyOptions<Answer> {
  /** The addresses that the user has given. If all use TLS, so do those that priests name. */
  readonly given: readonly string[]
  /** The addresses in a charter or `island.json`. */
  readonly inFiles?: readonly NamedAddress[]
  /** The result of an earlier survey. */
  readonly usedBefore?: readonly NamedAddress[]
  readonly ask: (url: string) => Promise<Answer>
  /** Returns null if no priest has answered. */
  readonly introductionIn: (answer: Answer) => Introduction | null
}

/** Asks each address at most once, and keeps the answers. */
export class Survey<Answer> {
  private readonly options: SurveyOptions<Answer>
  /** In the order of asking. An entry is null until the answer is there. */
  private readonly asked = new Map<string, { readonly answer: Answer } | null>()

  constructor(options: SurveyOptions<Answer>) {
    this.options = options
  }

  /** The answers so far, by address. */
  get answers(): Map<string, Answer> {
    return new Map([...this.asked].flatMap(([url, got]) => (got === null ? [] : [[url, got.answer]])))
  }

  /** Asks these addresses at once. After each answer, it also asks those that `next` then returns. */
  async ask(urls: readonly string[], next: () => readonly string[] = () => []): Promise<void> {
    const visit = async (url: string) => {
      if (this.asked.has(url)) return
      this.asked.set(url, null)
      this.asked.set(url, { answer: await this.options.ask(url) })
      await this.ask(next(), next)
    }
    await Promise.all([...new Set(urls)].map(visit))
  }

  /** Judges the answers so far. @param counts whether to believe a priest */
  addresses(counts: (priest: Introduction) => boolean = () => true): Addresses {
    const { given, inFiles = [], usedBefore = [], introductionIn } = this.options
    const heard = [...this.answers].flatMap(([url, answer]) => {
      const priest = introductionIn(answer)
      return priest !== null && counts(priest) ? { ...priest, url } : []
    })
    const claimsOf = (all: readonly NamedAddress[], evidence: Claim['evidence']) =>
      all.map(({ name, url }): Claim => ({ name, url, parliament: null, evidence }))
    // Every priest names all others, so drop the repetitions before anything compares claims.
    const distinct = new Map<string, Claim>()
    for (const { named, parliament } of heard)
      for (const { name, url, isConnected } of named) {
        const evidence = isConnected === undefined ? 'named' : isConnected ? 'reached by a peer' : 'dialled by a peer'
        distinct.set(`${parliament} ${name} ${url} ${evidence}`, { name, parliament, url, evidence })
      }
    const named = [...distinct.values()].map((claim) => ({ ...claim, url: learntAddress(given, claim.url) }))
    const answered = heard.map(({ name, parliament, url }): Claim => {
      const isNamed = named.some((claim) => claim.name === name && claim.url === url)
      return { name, parliament, url, evidence: isNamed ? 'answered and named' : 'answered' }
    })
    return new Addresses([
      ...answered,
      ...claimsOf(usedBefore, 'used before'),
      ...named,
      ...claimsOf(inFiles, 'in a file'),
    ])
  }
}

const isAnswer = ({ evidence }: Claim): boolean => evidence.startsWith('answered')

/** Which priest lives at which address. A name may occur in several parliaments. */
export class Addresses {
  /** The best evidence comes first. */
  readonly claims: readonly Claim[]

  constructor(claims: readonly Claim[]) {
    this.claims = claims.toSorted((a, b) => EVIDENCE.indexOf(b.evidence) - EVIDENCE.indexOf(a.evidence))
  }

  /** Returns the possible addresses of a priest, the most likely first. */
  of(name: string): string[] {
    return [...new Set(this.claims.flatMap((claim) => (claim.name === name ? claim.url : [])))]
  }

  /** Like {@link of}, without an address for clients that is named for another priest too, as a load balancer's is. */
  ownOf(name: string): string[] {
    const named = this.claims.filter(({ evidence }) => evidence === 'named')
    const isShared = ({ url, evidence }: Claim) =>
      evidence === 'named' && named.some((other) => other.url === url && other.name !== name)
    return new Addresses(this.claims.filter((claim) => claim.name === name && !isShared(claim))).of(name)
  }

  /** Returns who is most likely at an address that has not answered. A priest that is missing comes first. */
  at(url: string): Claim | undefined {
    return [...this.missing, ...this.claims].find((claim) => claim.url === url)
  }

  /** The address at which priests most likely dial each peer, by name. */
  get dialled(): Map<string, string> {
    const claims = this.claims.filter(({ evidence }) => evidence.endsWith('by a peer'))
    return new Map(claims.toReversed().map(({ name, url }) => [name, url]))
  }

  /** Every address that anybody has named. */
  get all(): string[] {
    return this.claims.map(({ url }) => url)
  }

  /** The addresses of the priests that have not answered anywhere. */
  get ofMissing(): string[] {
    return this.missing.map(({ url }) => url)
  }

  private get missing(): Claim[] {
    const answered = this.claims.filter(isAnswer)
    // A file does not say of which parliament its priests are.
    const hasAnswered = ({ name, parliament, evidence }: Claim) =>
      answered.some((other) => other.name === name && (other.parliament === parliament || evidence === 'in a file'))
    return this.claims.filter((claim) => !hasAnswered(claim))
  }
}
