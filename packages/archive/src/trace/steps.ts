import { type Ballot, ballotText, type Name, sameBallot } from '@paxon/synod'
import type { BookLine, EnteredLine, MessageLine, NumberedDecree } from '../messagebook/read-book.ts'
import { decreeFingerprint, type PassedTable } from './fingerprints.ts'
import { PresidentSteps } from './president-steps.ts'
import { GapFinder, isBelow } from './sent-messages.ts'

interface Vote {
  readonly ballot: Ballot
  /** The fingerprint of the decree. */
  readonly decree: number
}

/** A vote that a priest reported, although its messagebook shows no BeginBallot requesting it. */
export interface UnaskedVote {
  /** The LastVote that reports the vote. */
  readonly line: MessageLine
  readonly ballot: Ballot
  readonly number: number
}

/** How many passed decrees to remember. A president sends nothing about older ones. */
const HELD_KEPT = 16_384

/**
 * Replays one messagebook against the steps of section 2.3 of the paper. Each line must be a step that the protocol
 * allowed its author, given what it had received before and what its ledger held.
 */
export class PriestSteps {
  private readonly passed: PassedTable
  private readonly gaps = new GapFinder()
  /** Whether checking is suspended until the next start, because later steps may depend on an unreadable line. */
  private isUnknown = false
  private entered: EnteredLine | null = null
  private president = new PresidentSteps(null, [])
  /** The highest ballot that the priest has promised or voted in, according to its messages. */
  private promised: Ballot | null = null
  /** The priest's latest vote for each number that it has not marked as passed. */
  private votes = new Map<number, Vote>()
  private asked = new AskedDecrees()
  /** Fingerprints of the decrees that other priests reported as passed, by number. */
  private told = new Map<number, number>()
  /** Fingerprints of the latest decrees that the priest's ledger marks as passed, by number. */
  private held = new Map<number, number>()
  /** The highest commit index received in each ballot. */
  private passedUpTo = new Map<string, number>()
  /** All ballots that a NextBallot or a BeginBallot has named. */
  private known = new Set<string>()
  /** The ballots of the NextBallots received since the last start. */
  private nextBallots = new Set<string>()
  /** BeginBallot lines may be missing for ballots up to this one. */
  private gapTo: Ballot | null = null
  /**
   * The ballots of other priests that this priest had last promised whenever it started. It may have crashed during
   * these ballots, and lost log lines.
   */
  private promisedAtStart = new Set<string>()
  /**
   * Reported votes whose BeginBallot is not in this log, perhaps due to a crash. `replay` looks for it in the
   * president's log.
   */
  readonly unasked: UnaskedVote[] = []

  constructor(passed: PassedTable) {
    this.passed = passed
  }

  /** Checks the next line. Returns the violation, or null. */
  check(line: BookLine): string | null {
    const mayLackLines = this.gaps.isBefore(line)
    if (line.type === 'Entered') return this.enter(line, mayLackLines)
    if (mayLackLines) this.isUnknown = true
    if (this.isUnknown) return null
    if (this.entered === null) return 'the priest has not started'
    if (line.type !== 'Roll') return line.dir === 'received' ? this.receive(line) : this.send(line)
    this.president.rollChanged(line.since, line.roll)
    return null
  }

  /** Records an unreadable line. */
  skip(): void {
    this.gaps.skip()
  }

  private enter(line: EnteredLine, hasGap: boolean): string | null {
    const mayLackLines = hasGap || this.isUnknown
    if (this.isUnknown || (this.entered !== null && this.entered.birth !== line.birth)) this.forget()
    if (isBelow(line.nextBal, this.promised))
      return `its ledger went back: it had promised ${ballotText(this.promised)}`
    if (isBelow(line.lastTried, this.president.last))
      return `its ledger went back: it had tried ${ballotText(this.president.last)}`
    if (mayLackLines) this.gapTo = line.nextBal
    this.entered = line
    this.promised = line.nextBal
    if (line.nextBal !== null) {
      this.known.add(ballotText(line.nextBal))
      if (line.nextBal.by.name !== line.me.name) this.promisedAtStart.add(ballotText(line.nextBal))
    }
    this.nextBallots.clear()
    this.president = new PresidentSteps(line.lastTried, line.roll)
    return null
  }

  /** Resets all state, after the priest replaced its ledger or its steps since the last start became unknown. */
  private forget(): void {
    this.isUnknown = false
    this.entered = null
    this.president = new PresidentSteps(null, [])
    this.promised = null
    this.votes = new Map()
    this.asked = new AskedDecrees()
    this.told = new Map()
    this.held = new Map()
    this.passedUpTo = new Map()
    this.known = new Set()
    this.promisedAtStart = new Set()
  }

  private receive(line: MessageLine): null {
    switch (line.type) {
      case 'NextBallot':
        this.nextBallots.add(ballotText(line.ballot))
        this.known.add(ballotText(line.ballot))
        return null
      case 'BeginBallot':
        this.addAsked(line.ballot, line.decrees)
        return null
      case 'LastVote':
        this.president.lastVote(line)
        this.addTold(line.passed)
        return null
      case 'Voted':
        this.president.voted(line.from.name, line.ballot, line.numbers)
        return null
      case 'Success': {
        if (line.ballot === null) return null
        const ballot = ballotText(line.ballot)
        this.passedUpTo.set(ballot, Math.max(line.upTo, this.passedUpTo.get(ballot) ?? 0))
        return null
      }
      case 'Page':
        this.addTold(line.decrees)
        return null
      default:
        return null
    }
  }

  private addAsked(ballot: Ballot, decrees: readonly NumberedDecree[]): void {
    this.known.add(ballotText(ballot))
    for (const [number, decree] of decrees) this.asked.add(number, ballot, decreeFingerprint(decree))
  }

  private addTold(decrees: readonly NumberedDecree[]): void {
    for (const [number, decree] of decrees) this.told.set(number, decreeFingerprint(decree))
  }

  private send(line: MessageLine): string | null {
    const isToItself = line.from.name === line.to.name
    switch (line.type) {
      case 'NextBallot': {
        const error = this.president.nextBallot(line.me, line.ballot)
        if (error === null) this.receive(line)
        return error
      }
      case 'LastVote': {
        const error = this.lastVote(line)
        if (error === null && isToItself) this.president.lastVote(line)
        return error
      }
      case 'BeginBallot': {
        const error = this.president.beginBallot(line.ballot, line.quorum, line.decrees)
        if (error === null) this.addAsked(line.ballot, line.decrees)
        return error
      }
      case 'Voted': {
        const error = this.voted(line.ballot, line.numbers)
        if (error === null && isToItself) this.president.voted(line.from.name, line.ballot, line.numbers)
        return error
      }
      case 'Success':
        if (isToItself) return this.holdsAsPassed(line.me.name, line.ballot, line.decrees)
        if (line.ballot === null) return 'step 5: a Success is sent in a ballot'
        return this.president.success(line.ballot, line.upTo, (number, decree) => this.knows(number, decree))
      case 'Refused':
      case 'RefusedBeat':
        if (!isBelow(line.ballot, line.promised)) return 'step 2: what it refuses is not below what it has promised'
        return this.known.has(ballotText(line.promised))
          ? null
          : 'step 2: it never received the ballot that it says it promised'
      case 'Failed':
        if (line.ballot.by.name !== line.me.name) return "it cannot give up another priest's ballot"
        this.president.failed(line.ballot)
        return null
      default:
        return null
    }
  }

  /** Checks a sent LastVote (step 2). */
  private lastVote(line: MessageLine & { readonly type: 'LastVote' }): string | null {
    const { ballot, range, passedTo } = line
    if (!this.nextBallots.has(ballotText(ballot))) return 'step 2: nobody has asked for it'
    if (isBelow(ballot, this.promised)) return `step 2: it had promised ${ballotText(this.promised)}`
    this.promised = ballot
    const listed = new Map(line.votes.map(([number, of, decree]) => [number, { ballot: of, decree }]))
    for (const [number, vote] of listed) {
      if (!isBelow(vote.ballot, ballot)) return `step 2: its vote for ${number} is not of an earlier ballot`
      const asked = this.asked.of(number, vote.ballot)
      const isOld = !isBelow(this.gapTo, vote.ballot) || this.asked.hasForgotten(number)
      if (asked === null && !isOld) {
        if (!this.mayLackLine(vote.ballot))
          return `step 2: nobody had asked it to vote for ${number} in ${ballotText(vote.ballot)}`
        this.unasked.push({ line, number, ballot: vote.ballot })
      }
      if (asked !== null && asked !== decreeFingerprint(vote.decree))
        return `step 2: it had voted for another decree as ${number} in ${ballotText(vote.ballot)}`
    }
    const passed = new Set(line.passed.map(([number]) => number))
    for (const [number, vote] of this.votes) {
      const isInRange = range[0] <= number && (range[1] === null || number <= range[1]) && number > passedTo
      if (!isInRange || passed.has(number) || !isBelow(vote.ballot, ballot)) continue
      const told = listed.get(number)
      if (told === undefined) return `step 2: it hides its vote for ${number} in ${ballotText(vote.ballot)}`
      if (isBelow(told.ballot, vote.ballot))
        return `step 2: its latest vote for ${number} was in ${ballotText(vote.ballot)}`
    }
    return null
  }

  /** Checks a sent Voted (step 4). */
  private voted(ballot: Ballot, [from, to]: readonly [number, number]): string | null {
    if (isBelow(ballot, this.promised)) return `step 4: it had promised ${ballotText(this.promised)}`
    this.promised = ballot
    for (let number = from; number <= to; number++) {
      const decree = this.asked.of(number, ballot)
      if (decree !== null) this.votes.set(number, { ballot, decree })
      else if (!this.asked.hasForgotten(number))
        return `step 4: nobody had asked it to vote for ${number} in this ballot`
    }
    return null
  }

  /**
   * Checks decrees that the priest marks as passed (step 6).
   *
   * @param ballot the ballot in which the priest voted for them; null if it learnt them without voting
   */
  private holdsAsPassed(me: Name, ballot: Ballot | null, decrees: readonly NumberedDecree[]): string | null {
    for (const [number, content] of decrees) {
      const decree = decreeFingerprint(content)
      const before = this.passed.get(number)
      if (before === null) this.passed.set(number, decree, me)
      else if (before.decree !== decree) return `agreement: ${before.by} holds another decree as ${number}`
      const isOld = number <= (this.entered?.passedTo ?? 0)
      if (!isOld && !this.mayHold(number, decree, ballot))
        return `step 6: nothing had told it that ${number} has passed`
      this.votes.delete(number)
      this.told.delete(number)
      this.held.set(number, decree)
      this.held.delete(number - HELD_KEPT)
      this.asked.forgetBehind(number)
    }
    return null
  }

  private mayHold(number: number, decree: number, ballot: Ballot | null): boolean {
    // The priest was told that this decree passed, or has marked it as passed before. Marking it twice is allowed,
    // since a power failure can lose the first mark.
    if (this.knows(number, decree)) return true
    if (ballot === null) return false
    const asked = this.asked.of(number, ballot)
    if (asked !== null && asked !== decree) return false
    if (asked === null && isBelow(this.gapTo, ballot) && !this.mayLackLine(ballot)) return false
    return number <= (this.passedUpTo.get(ballotText(ballot)) ?? 0) || this.president.hasPassed(ballot, number, decree)
  }

  /**
   * Reports whether a received BeginBallot of `ballot` may be missing from the message log. The priest restarted during
   * that ballot, and may have been killed after voting but before logging the request.
   */
  private mayLackLine(ballot: Ballot): boolean {
    return this.promisedAtStart.has(ballotText(ballot))
  }

  private knows(number: number, decree: number): boolean {
    return this.told.get(number) === decree || this.held.get(number) === decree
  }
}

/** How far below the last passed decree a BeginBallot may still request votes. */
const ASKED_KEPT = 16_384

/** The decrees that BeginBallots, sent or received, have asked a priest to vote for. */
class AskedDecrees {
  private readonly byNumber = new Map<number, Vote[]>()
  private forgottenTo = 0

  add(number: number, ballot: Ballot, decree: number): void {
    const asked = this.byNumber.get(number)
    if (asked === undefined) this.byNumber.set(number, [{ ballot, decree }])
    else if (this.of(number, ballot) === null) asked.push({ ballot, decree })
  }

  /** Returns the fingerprint of the decree that `ballot` proposed for `number`, or null. */
  of(number: number, ballot: Ballot): number | null {
    return this.byNumber.get(number)?.find((asked) => sameBallot(asked.ballot, ballot))?.decree ?? null
  }

  hasForgotten(number: number): boolean {
    return number <= this.forgottenTo
  }

  /** @param held the last number marked as passed */
  forgetBehind(held: number): void {
    for (const to = held - ASKED_KEPT; this.forgottenTo < to; this.forgottenTo++)
      this.byNumber.delete(this.forgottenTo + 1)
  }
}
