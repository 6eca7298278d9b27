import { type BallotNumber, type DateNote, type Envelope, encodeDated } from '@paxon/law'
import { type Ballot, compareBallots, type LegislatorCore, type Tag } from '@paxon/synod'
import type { LawKeeper } from './law/law-keeper.ts'
import type { PriestLoop } from './loop.ts'

/** The component that requested an internal decree. Its callbacks report what the core did with the decree. */
export interface Proposer {
  proposed?(number: number): void
  failed?(): void
}

/**
 * Proposes a president's internal decrees, which no citizen requested. Each proposal has a tag, an id by which the
 * protocol core reports its fate. These tags are negative, to tell them from those of citizens' requests.
 */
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

  /** Whether the core would accept another proposal. */
  get hasRoom(): boolean {
    return this.core.petitionRoom > 0
  }

  /** Proposes a decree. If the core accepts it, `proposer.proposed` is called before this returns. */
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
   * Starts a higher ballot if the law has recorded a president's ballot above ours, which can happen after a roll
   * change. Otherwise the law would ignore the decrees that carry our ballot.
   * @returns whether a higher ballot was needed
   */
  goAboveNamed(): boolean {
    const { namedBallot } = this.law
    if (namedBallot === null || compareBallots(namedBallot, this.ballot) <= 0) return false
    this.loop.step({ type: 'GoAbove', ballot: namedBallot })
    return true
  }
}

/** Converts a ballot to its form inside a decree. */
export const numberOf = ({ round, by }: Ballot): BallotNumber => [round, by.name, by.incarnation]
