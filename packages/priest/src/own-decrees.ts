import { type BallotNumber, type DateNote, type Envelope, encodeDated } from '@paxon/law'
import { type Ballot, compareBallots, type LegislatorCore, type Tag } from '@paxon/synod'
import type { LawKeeper } from './law/law-keeper.js'
import type { PriestLoop } from './loop.js'

/** Who has asked for a decree of the president's own, and hears what the core does with it. */
export interface Proposer {
  proposed?(number: number): void
  failed?(): void
}

/** The decrees that a president proposes for no citizen. Their tags are negative, and those of requests positive. */
export class OwnDecrees {
  private readonly core: Pick<LegislatorCore, 'presides' | 'presidingBallot' | 'petitionRoom'>
  private readonly law: Pick<LawKeeper, 'namedBallot'>
  private readonly loop: Pick<PriestLoop, 'step'>
  private readonly dateNote: () => DateNote | null
  private readonly proposers: Proposer[] = []

  constructor(
    core: OwnDecrees['core'],
    law: OwnDecrees['law'],
    loop: OwnDecrees['loop'],
    dateNote: OwnDecrees['dateNote'] = () => null,
  ) {
    this.core = core
    this.law = law
    this.loop = loop
    this.dateNote = dateNote
  }

  /** The ballot with which this priest presides; null if it does not. */
  get ballot(): Ballot | null {
    return this.core.presides ? this.core.presidingBallot : null
  }

  /** Whether the core would take a decree now. */
  get hasRoom(): boolean {
    return this.core.petitionRoom > 0
  }

  /** If the core proposes the decree, the proposer hears its number before this returns. */
  propose(proposer: Proposer, envelope: Envelope): void {
    if (!this.proposers.includes(proposer)) this.proposers.push(proposer)
    const tag = -1 - this.proposers.indexOf(proposer)
    const petitions = encodeDated([envelope], this.dateNote()).map((decree) => ({ decree, tag }))
    this.loop.step({ type: 'Petition', petitions })
  }

  proposerOf(tag: Tag): Proposer | undefined {
    return this.proposers[-1 - tag]
  }

  /**
   * An earlier roll may have had a higher ballot than ours. If the law has named that one, it ignores decrees that name
   * ours, so the core tries a ballot above it. @returns whether that was needed
   */
  goAboveNamed(): boolean {
    const { namedBallot } = this.law
    if (namedBallot === null || compareBallots(namedBallot, this.ballot) <= 0) return false
    this.loop.step({ type: 'GoAbove', ballot: namedBallot })
    return true
  }
}

/** A ballot as a decree names it. */
export const numberOf = ({ round, by }: Ballot): BallotNumber => [round, by.name, by.incarnation]
