import {
  Chance,
  type DemoEvent,
  DemoParliament,
  type Letter,
  type StoryEvent,
  type StoryPriest,
} from '@paxon/simulator'
import { Chronicle, decreeText, ISLAND_NAMES, legislatorText, type Name } from '@paxon/synod'

export interface StageOptions {
  readonly priests: number
  /** The quorum size; null for a true majority. */
  readonly quorum: number | null
  readonly tell: (event: StoryEvent) => void
  readonly watch: (event: DemoEvent) => void
  readonly onCut: (side: readonly Name[]) => void
}

/** How long priests wait before recording in their ledgers that decrees have passed. */
const NOTED_MS = 75
/** The longest interval between a president's heartbeats. */
const BEAT_MS = 150

/**
 * A simulated parliament without randomness: the caller decides who stands for president, who leaves, and what is
 * proposed. The priests run the real protocol code.
 */
export class Stage {
  readonly chamber: DemoParliament
  readonly chronicle: Chronicle
  /** The priests that are partitioned from the others. */
  private side: readonly Name[] = []
  private readonly onCut: StageOptions['onCut']
  private readonly tell: (event: StoryEvent) => void

  constructor({ priests, quorum, tell, watch, onCut }: StageOptions) {
    this.onCut = onCut
    this.tell = tell
    this.chronicle = chronicleOf(priests)
    this.chamber = new DemoParliament({
      names: ISLAND_NAMES.slice(0, priests),
      chronicle: this.chronicle,
      tell,
      watch,
      unreliable: 0,
      chance: new Chance('stage'),
      quorum,
    })
  }

  open(): void {
    this.chamber.silently(() => {
      this.chamber.enterAll()
      this.chamber.loseAll()
    })
  }

  /** Delivers letters (messages) until none is in flight. */
  *deliver(): Generator<void> {
    this.loseCut()
    for (const _ of this.chamber.deliverAll()) {
      yield
      this.loseCut()
    }
  }

  /** Partitions the network between `side` and the other priests. */
  cut(side: readonly Name[]): void {
    this.side = side
    this.onCut(side)
  }

  private loseCut(): void {
    for (const { id, from, to } of this.chamber.onTheWay)
      if (this.side.includes(from) !== this.side.includes(to)) this.chamber.lose(id)
  }

  /** Delivers messages until `isSo` returns true. Yields after each delivery except the one that made it true. */
  *deliverUntil(isSo: () => boolean): Generator<void> {
    for (const _ of this.deliver()) {
      if (isSo()) return
      yield
    }
  }

  /** Delivers all letters, and lets presidents announce what has passed. */
  *deliverAll(): Generator<void> {
    yield* this.deliver()
    yield* this.announce()
  }

  /**
   * Makes presidents send Success (the commit notice), and followers record the passed decrees. The presidents' clocks
   * stay still, so that they send no heartbeats.
   */
  private *announce(): Generator<void> {
    const { chamber } = this
    for (const president of this.presidents) chamber.tick(president, 0)
    yield
    yield* this.deliver()
    for (const priest of chamber.priests.values()) {
      if (priest.core === null || priest.core.presides) continue
      priest.aheadMs += NOTED_MS
      chamber.tick(priest, 0)
    }
    yield
    yield* this.deliver()
  }

  knows(name: Name, decree: string): boolean {
    return this.chamber.priest(name).law.some((passed) => decreeText(passed) === decree)
  }

  /** Whether the priest has voted for `decree` without knowing yet whether it passed. */
  hasVotedFor(name: Name, decree: string): boolean {
    const { core } = this.chamber.priest(name)
    return core !== null && [...core.decreesAbove(core.passedTo)].some((one) => decreeText(one) === decree)
  }

  get presidents(): StoryPriest[] {
    return [...this.chamber.priests.values()].filter(({ core }) => core?.presides === true)
  }

  stand(name: Name): void {
    const { core } = this.chamber.priest(name)
    if (core !== null && !core.presides) this.chamber.stand(name, 'own')
  }

  /** Submits a client's write to a priest. Only a president can propose it. */
  ask(name: Name, text: string): void {
    const priest = this.chamber.priest(name)
    this.tell({ event: 'petition', priest: name, decree: text })
    if (priest.core === null || priest.core.petitionRoom === 0) return
    const decree = new TextEncoder().encode(text)
    this.chamber.step(priest, { type: 'Petition', petitions: [{ decree, tag: 1 }] })
  }

  enter(name: Name): void {
    if (this.chamber.priest(name).core !== null) return
    this.chamber.silently(() => this.chamber.enter(name))
    this.wait()
  }

  /** Advances time, so that presidents send heartbeats and resend unanswered messages. */
  wait(): void {
    this.chamber.now += BEAT_MS
    for (const president of this.presidents) this.chamber.beat(president)
  }

  /** Holds back the matching letters in flight, and returns their ids. */
  hold(which: (letter: Letter) => boolean): number[] {
    const ids = this.chamber.onTheWay.filter(which).map(({ id }) => id)
    for (const id of ids) this.chamber.hold(id)
    return ids
  }
}

/** Creates an invariant checker that requires true majorities, even if the priests use a smaller quorum. */
const chronicleOf = (priests: number): Chronicle =>
  new Chronicle({
    seatOf: (_, legislator) => legislatorText(legislator),
    isMajority: (_, those) => 2 * those.size > priests,
  })
