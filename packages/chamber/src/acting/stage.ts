import { Chamber, type ChamberEvent, Chance, type Letter, type StoryEvent, type StoryPriest } from '@paxon/simulator'
import { Chronicle, decreeText, ISLAND_NAMES, legislatorText, type Name } from '@paxon/synod'

export interface StageOptions {
  readonly priests: number
  /** How many priests each priest takes for a majority; null for what is one. */
  readonly quorum: number | null
  readonly tell: (event: StoryEvent) => void
  readonly watch: (event: ChamberEvent) => void
  readonly onCut: (side: readonly Name[]) => void
}

/** How long priests wait before they write in their ledgers that decrees have passed. */
const NOTED_MS = 75
/** After this time a president sends a heartbeat, however quiet it is. */
const BEAT_MS = 150

/**
 * A Chamber in which nothing happens by lot: somebody decides who stands for president, who leaves, and what is
 * proposed. Every answer to that is a step of the real legislator.
 */
export class Stage {
  readonly chamber: Chamber
  readonly chronicle: Chronicle
  /** A storm lies between these priests and the others. */
  private side: readonly Name[] = []
  private readonly onCut: StageOptions['onCut']
  private readonly tell: (event: StoryEvent) => void

  constructor({ priests, quorum, tell, watch, onCut }: StageOptions) {
    this.onCut = onCut
    this.tell = tell
    this.chronicle = chronicleOf(priests)
    this.chamber = new Chamber({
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

  /** Delivers letters until none is on its way. */
  *deliver(): Generator<void> {
    this.loseCut()
    for (const _ of this.chamber.deliverAll()) {
      yield
      this.loseCut()
    }
  }

  /** From now on all letters between these priests and the others are lost. */
  cut(side: readonly Name[]): void {
    this.side = side
    this.onCut(side)
  }

  private loseCut(): void {
    for (const { id, from, to } of this.chamber.onTheWay)
      if (this.side.includes(from) !== this.side.includes(to)) this.chamber.lose(id)
  }

  /** Delivers letters until something is so. The step in which it became so is not over yet. */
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
   * Presidents send Success, and the others note in their ledgers what has passed. The presidents' clocks stand still,
   * so no heartbeat is due.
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

  /** Whether this priest knows that a decree has passed. */
  knows(name: Name, decree: string): boolean {
    return this.chamber.priest(name).law.some((passed) => decreeText(passed) === decree)
  }

  /** Whether this priest has voted for a decree of which it does not know whether it has passed. */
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

  /** A citizen asks this priest for a decree. Only a president can propose it. */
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

  /** Time goes by: presidents send heartbeats, and send again what was not answered. */
  wait(): void {
    this.chamber.now += BEAT_MS
    for (const president of this.presidents) this.chamber.beat(president)
  }

  /** Holds all letters of this kind that are on their way. @returns their ids */
  hold(which: (letter: Letter) => boolean): number[] {
    const ids = this.chamber.onTheWay.filter(which).map(({ id }) => id)
    for (const id of ids) this.chamber.hold(id)
    return ids
  }
}

/** A chronicle that judges by what is a majority, whatever the priests take for one. */
const chronicleOf = (priests: number): Chronicle =>
  new Chronicle({
    seatOf: (_, legislator) => legislatorText(legislator),
    isMajority: (_, those) => 2 * those.size > priests,
  })
