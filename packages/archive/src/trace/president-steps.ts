import { type Ballot, ballotText, type Legislator, legislatorText, sameBallot } from '@paxon/synod'
import type { MessageLine, NumberedDecree } from '../messagebook/read-book.ts'
import { decreeFingerprint } from './fingerprints.ts'
import { isBelow } from './sent-messages.ts'

type LastVote = MessageLine & { readonly type: 'LastVote' }

/** The names that count towards a majority. */
type Roll = ReadonlySet<string>

/** A decree that the president has proposed in a BeginBallot. */
interface Begun {
  readonly decree: number
  readonly quorum: string
  readonly roll: Roll
  /** The members of `roll` that have voted for the decree. */
  readonly voters: Set<string>
}

/** How many proposals to remember. Anything older is no longer in flight, and is never resent. */
const KEPT = 16_384

/**
 * Checks what a president may send: steps 1, 3 and 5 of section 2.3 of the paper. The methods for sent messages return
 * the violation, or null.
 */
export class PresidentSteps {
  private lastBallot: Ballot | null
  private readonly givenUp = new Set<string>()
  private ballot: Ballot | null = null
  /** The LastVotes received for this ballot, by sender. */
  private pages = new Map<string, LastVote[]>()
  /** The most recent proposals of this ballot, by decree number. */
  private begun = new Map<number, Begun>()
  /**
   * Decrees that got a majority in one of this president's earlier ballots. The ledger marks decrees as passed in
   * order, so it may mark these only during a later ballot.
   */
  private readonly passedEarlier = new Map<number, { readonly ballot: Ballot; readonly decree: number }>()
  private begunTo = 0
  private sentPassedTo = 0
  /** The roll at this start and later ones, each with the first decree number that it votes on. */
  private readonly rolls: { readonly since: number; readonly roll: Roll }[] = []

  /** @param lastTried from the ledger at this start; a president never resumes an earlier ballot */
  constructor(lastTried: Ballot | null, roll: readonly Legislator[]) {
    this.lastBallot = lastTried
    this.rollChanged(0, roll)
  }

  rollChanged(since: number, roll: readonly Legislator[]): void {
    this.rolls.push({ since, roll: new Set(roll.map(({ name }) => name)) })
  }

  private rollOf(number: number): Roll {
    return this.rolls.findLast(({ since }) => since <= number)?.roll ?? new Set()
  }

  get last(): Ballot | null {
    return this.lastBallot
  }

  /** Checks a sent NextBallot (step 1). */
  nextBallot(me: Legislator, ballot: Ballot): string | null {
    if (ballot.by.name !== me.name) return `step 1: ${ballotText(ballot)} belongs to another priest`
    if (this.ballot !== null && sameBallot(this.ballot, ballot)) return null
    if (!isBelow(this.lastBallot, ballot)) return `step 1: it had tried ${ballotText(this.lastBallot)} before`
    this.lastBallot = ballot
    this.keepPassed()
    this.ballot = ballot
    this.pages = new Map()
    this.begun = new Map()
    this.begunTo = 0
    this.sentPassedTo = 0
    return null
  }

  private keepPassed(): void {
    const { ballot } = this
    if (ballot === null) return
    for (const [number, begun] of this.begun)
      if (hasMajority(begun)) this.passedEarlier.set(number, { ballot, decree: begun.decree })
  }

  failed(ballot: Ballot): void {
    this.givenUp.add(ballotText(ballot))
  }

  lastVote(line: LastVote): void {
    if (!this.isCurrent(line.ballot)) return
    this.pages.getOrInsert(line.from.name, []).push(line)
  }

  /** Checks a sent BeginBallot (step 3). */
  beginBallot(ballot: Ballot, quorum: readonly Legislator[], decrees: readonly NumberedDecree[]): string | null {
    const error = this.checkBallot(ballot)
    if (error !== null) return error
    const names = quorum.map(legislatorText).join(' ')
    for (const [number, content] of decrees) {
      const decree = decreeFingerprint(content)
      const before = this.begun.get(number)
      if (before !== undefined) {
        if (before.decree !== decree) return `B1: it had begun decree ${number} with another decree in this ballot`
        if (before.quorum !== names) return `step 3: it had begun decree ${number} on the LastVotes of ${before.quorum}`
        continue
      }
      if (number <= this.begunTo - KEPT) continue
      if (number <= this.sentPassedTo) return `step 5: it had sent that ${number} has passed before it began it`
      const wrongChoice = this.checkChoice(number, decree, quorum)
      if (wrongChoice !== null) return wrongChoice
      this.begun.set(number, { decree, quorum: names, roll: this.rollOf(number), voters: new Set() })
      this.begun.delete(number - KEPT)
      this.begunTo = Math.max(this.begunTo, number)
    }
    return null
  }

  /** Checks that a proposal is backed by a majority's LastVotes, and adopts the latest vote among them (B3). */
  private checkChoice(number: number, decree: number, quorum: readonly Legislator[]): string | null {
    const roll = this.rollOf(number)
    const names = new Set(quorum.map(({ name }) => name).filter((name) => roll.has(name)))
    if (2 * names.size <= roll.size) return `B2: ${names.size} of ${roll.size} are not a majority`
    let latest: { readonly ballot: Ballot; readonly decree: number; readonly by: string } | null = null
    for (const one of quorum) {
      const covering = (this.pages.get(one.name) ?? []).filter((page) => covers(page, number))
      if (covering.length === 0) return `step 3: it has no LastVote of ${legislatorText(one)} for decree ${number}`
      for (const { votes } of covering)
        for (const [voted, ballot, of] of votes)
          if (voted === number && isBelow(latest?.ballot ?? null, ballot))
            latest = { ballot, decree: decreeFingerprint(of), by: legislatorText(one) }
    }
    if (latest === null || latest.decree === decree) return null
    return `B3: ${latest.by} had voted in ${ballotText(latest.ballot)} for another decree as ${number}`
  }

  voted(from: string, ballot: Ballot, [first, last]: readonly [number, number]): void {
    if (!this.isCurrent(ballot)) return
    for (let number = first; number <= last; number++) {
      const begun = this.begun.get(number)
      if (begun?.roll.has(from) === true) begun.voters.add(from)
    }
  }

  /** Whether a majority has voted for this decree in this ballot. */
  hasPassed(ballot: Ballot, number: number, decree: number): boolean {
    const earlier = this.passedEarlier.get(number)
    if (earlier?.decree === decree && sameBallot(earlier.ballot, ballot)) return true
    const begun = this.isCurrent(ballot) ? this.begun.get(number) : undefined
    return begun !== undefined && begun.decree === decree && hasMajority(begun)
  }

  /**
   * Checks a sent Success (step 5).
   *
   * @param isKnown whether the priest already knows that a decree passed
   */
  success(ballot: Ballot, upTo: number, isKnown: (number: number, decree: number) => boolean): string | null {
    const error = this.checkBallot(ballot)
    if (error !== null) return error
    for (let number = this.sentPassedTo + 1; number <= upTo && this.begun.size > 0; number++) {
      const begun = this.begun.get(number)
      if (begun === undefined) continue
      if (!hasMajority(begun) && !isKnown(number, begun.decree))
        return `step 5: of ${begun.roll.size} only ${[...begun.voters].join(', ') || 'none'} had voted for decree ${number}`
    }
    if (upTo > this.sentPassedTo) this.sentPassedTo = upTo
    return null
  }

  private isCurrent(ballot: Ballot): boolean {
    return sameBallot(this.ballot, ballot)
  }

  private checkBallot(ballot: Ballot): string | null {
    if (!this.isCurrent(ballot)) return `its current ballot is ${ballotText(this.ballot)}`
    return this.givenUp.has(ballotText(ballot)) ? 'it had given up this ballot' : null
  }
}

const hasMajority = ({ roll, voters }: Begun): boolean => 2 * voters.size > roll.size

/** Reports whether this part of a LastVote covers `number`. */
const covers = ({ range: [from, to], passedTo }: LastVote, number: number): boolean =>
  from <= number && (to === null || number <= to) && number > passedTo
