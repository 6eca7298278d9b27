import {
  brokenInvariants,
  Chronicle,
  decreeText,
  figureOf,
  ISLAND_NAMES,
  legislatorText,
  type Name,
  type SynodOnRecord,
} from '@paxon/synod'
import { Chance } from '../world/chance.ts'
import { type DemoEvent, DemoParliament, ELECTION_MS, type StoryPriest } from './demo-parliament.ts'
import type { LedgerLine, StoryEvent } from './events.ts'

export interface StoryOptions {
  /** The number of priests, from 1 to the length of `ISLAND_NAMES`. */
  readonly priests: number
  readonly ballots: number
  /** How likely a priest votes in a ballot, 0 to 1. The priest that conducts it always does. */
  readonly voteYes: number
  /** How likely a priest is present at a ballot, 0 to 1. The priest that conducts it always is. */
  readonly present: number
  /** The probability, 0 to 1, that a message is lost, and likewise that it is duplicated or delayed. */
  readonly unreliable: number
  readonly seed: number
  /** Called with each event of the story. */
  readonly tell: (event: StoryEvent) => void
  /** Called with every event in the {@link DemoParliament}, for visualizations. */
  readonly watch?: (event: DemoEvent) => void
}

const PETITIONS = [
  'the olive tax is 3 drachmas a ton',
  'the harbour closes at dusk',
  'no goats in the temple',
  'painting on walls is forbidden',
  'Wednesday is market day',
  'the new aqueduct is to be built',
  'wine is sold by the jar',
  'the fishing fleet sails at dawn',
]
/**
 * How long a president waits for another message to carry its Success (commit notice), before it sends Success alone.
 */
const SUCCESS_MS = 25
/** How long priests wait before they record in their ledgers that decrees have passed. */
const NOTED_MS = 75
/** After this time without an answer, a priest requests missing decrees from another peer. */
const PAGE_MS = 200
const BEAT_MS = 50

/**
 * Demonstrates the paper's Synod protocol with the real `LegislatorCore`. For each ballot it chooses at random who
 * conducts it, who is absent and who does not vote. The same options always produce the same events.
 *
 * @returns whether invariants I1 to I7 of the paper's appendix held
 */
export function tellStory(options: StoryOptions): boolean {
  const steps = new Story(options).steps()
  for (;;) {
    const { done, value } = steps.next()
    if (done === true) return value
  }
}

/** {@link tellStory} in single steps, so that the caller can interfere through `chamber` between them. */
export class Story {
  private readonly options: StoryOptions
  private readonly names: readonly Name[]
  private readonly chance: Chance
  readonly chamber: DemoParliament
  readonly chronicle: Chronicle

  constructor(options: StoryOptions) {
    this.options = options
    this.names = ISLAND_NAMES.slice(0, options.priests)
    const chance = new Chance(`${options.seed}`)
    this.chance = chance.split('synod')
    this.chronicle = new Chronicle({
      seatOf: (_, legislator) => legislatorText(legislator),
      isMajority: (_, priests) => 2 * priests.size > this.names.length,
    })
    this.chamber = new DemoParliament({
      names: this.names,
      chronicle: this.chronicle,
      tell: options.tell,
      unreliable: options.unreliable,
      chance: chance.split('messengers'),
      ...(options.watch === undefined ? {} : { watch: options.watch }),
    })
  }

  /** Runs the story, yielding after each step. @returns whether invariants I1 to I7 held */
  *steps(): Generator<void, boolean> {
    const { tell, priests: _, watch: __, ...settings } = this.options
    tell({ event: 'opens', ...settings, priests: this.names })
    let succeeded = 0
    for (let number = 1; number <= this.options.ballots; number++) if (yield* this.ballot(number)) succeeded += 1
    const synods = this.chronicle.numbers.map((number) => ({ number, synod: this.chronicle.asOf(number) }))
    const broken = synods.flatMap(({ number, synod }) =>
      brokenInvariants(synod).map(({ invariant, text }) => `${invariant} for decree ${number}: ${text}`),
    )
    const figures = synods.map(({ number, synod }) => ({ decree: number, lines: figureLines(synod) }))
    const longest = [...this.chamber.priests.values()].sort((a, b) => b.law.length - a.law.length)[0]
    tell({ event: 'closes', succeeded, decrees: ledgerLines(longest), figures, broken })
    return broken.length === 0
  }

  /** @returns whether the decree that a citizen asked for passed */
  private *ballot(number: number): Generator<void, boolean> {
    const { chamber, chance } = this
    const { tell, voteYes, present } = this.options
    const president = chance.pick(this.names)
    const others = this.names.filter((name) => name !== president)
    const isPresent = new Set(others.filter(() => chance.happens(present)))
    const no = new Set(others.filter(() => !chance.happens(voteYes)).filter((name) => isPresent.has(name)))
    const absent = others.filter((name) => !isPresent.has(name))
    chamber.noVoters = no
    chamber.petition = { decree: new TextEncoder().encode(chance.pick(PETITIONS)), number: null }
    tell({ event: 'ballot', number, president, present: [president, ...isPresent], absent, no: [...no] })
    yield

    this.elect(president, absent)
    const leader = chamber.priest(president)
    yield
    yield* chamber.deliverAll()
    yield* this.catchUp(leader)
    yield* this.petition(leader)
    yield* this.finish(leader)
    const succeeded = this.hasPassed(leader)
    const ledgers = Object.fromEntries(
      [...chamber.priests.values()].map((priest) => [priest.seat.name, ledgerLines(priest)]),
    )
    tell({ event: 'ended', number, succeeded, why: succeeded ? null : this.failureReason(leader), ledgers })
    yield
    for (const name of this.names) chamber.leave(name)
    return succeeded
  }

  /** Starts all priests, makes `president` begin a ballot, and then stops the absent ones. */
  private elect(president: Name, absent: readonly Name[]): void {
    const { chamber } = this
    chamber.silently(() => {
      chamber.now += 2 * ELECTION_MS
      chamber.enterAll()
      chamber.loseAll()
    })
    chamber.stand(president, 'all')
    for (const name of absent) chamber.leave(name)
  }

  /** Lets a president that is behind notice who is absent, and fetch its missing decrees from the others. */
  private *catchUp(leader: StoryPriest): Generator<void> {
    const { chamber } = this
    const passedTo = ({ core }: StoryPriest) => core?.passedTo ?? 0
    const isBehind = () => [...chamber.priests.values()].some((other) => passedTo(other) > passedTo(leader))
    for (let waited = 0; waited < ELECTION_MS && leader.core?.petitionRoom === 0 && isBehind(); waited += PAGE_MS) {
      chamber.now += PAGE_MS
      for (const { core, seat } of chamber.priests.values())
        if (core === null) chamber.step(leader, { type: 'PeerLost', name: seat.name, refused: false })
      chamber.tick(leader, 0)
      yield* chamber.deliverAll()
    }
  }

  /** Submits the citizen's decree, if the president is ready to propose. */
  private *petition(leader: StoryPriest): Generator<void> {
    const { chamber } = this
    const { petition } = chamber
    if (petition === null || leader.core === null || leader.core.petitionRoom === 0) return
    this.options.tell({ event: 'petition', priest: leader.seat.name, decree: decreeText(petition.decree) })
    chamber.step(leader, { type: 'Petition', petitions: [{ decree: petition.decree, tag: 1 }] })
    yield
    yield* chamber.deliverAll()
  }

  private hasPassed(leader: StoryPriest): boolean {
    const number = this.chamber.petition?.number ?? null
    return number !== null && (leader.core?.passedTo ?? 0) >= number
  }

  /** Advances time until all priests learn that the decree has passed, or the president gives up. */
  private *finish(leader: StoryPriest): Generator<void> {
    const { chamber } = this
    if (!this.hasPassed(leader)) {
      for (let waited = BEAT_MS; waited < ELECTION_MS; waited += BEAT_MS) {
        chamber.now += BEAT_MS
        chamber.exchangeBeats(leader)
      }
      chamber.now += BEAT_MS
      chamber.tick(leader, 0)
      yield* chamber.deliverAll()
    }
    chamber.now += SUCCESS_MS
    chamber.tick(leader, 0)
    yield* chamber.deliverAll()
    chamber.now += NOTED_MS
    for (const priest of chamber.priests.values()) chamber.tick(priest, 0)
    yield* chamber.deliverAll()
  }

  private failureReason({ core }: StoryPriest): string {
    const number = this.chamber.petition?.number ?? null
    if (number === null) return 'its president never became ready to propose a new decree'
    const first = (core?.passedTo ?? 0) + 1
    return first === number
      ? `decree ${number} did not get enough votes`
      : `decree ${first} did not get enough votes, and decree ${number} has to wait for it`
  }
}

const ledgerLines = (priest: StoryPriest | undefined): LedgerLine[] =>
  (priest?.law ?? []).map((decree, index) => [index + 1, decreeText(decree)])

const figureLines = ({ ballots, isMajority }: SynodOnRecord): string[] =>
  figureOf(ballots, { hasSucceeded: ({ voters }) => isMajority(voters) })
