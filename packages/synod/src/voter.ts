import { type Ballot, compareBallots, sameBallot } from './ballot.js'
import { addDecree, type Decree, lastOf, partOf, type Run, type VoteRun } from './decree.js'
import type { DecreeLog } from './decrees/decree-log.js'
import type { LegislatorContext } from './legislator-context.js'
import type { BeginBallot, LastVote, NextBallot, Refused } from './messages.js'
import type { Identity, Name } from './names.js'
import { isOnItsWay } from './transit.js'

/**
 * How many requests of one author are answered within a beat. Its NextBallots count, and its BeginBallots above the
 * promise: each costs a write, or sends all votes again.
 */
const REQUESTS_PER_BEAT_MAX = 8

interface SentLastVote {
  readonly ballot: Ballot
  /** The last number that it speaks for. */
  readonly to: number
  /** It leaves once the ledger is durable up to here. */
  readonly position: number
  /** When it had left at the latest, monotonic ms; null until that is needed. */
  leftBy: number | null
}

/** The voter's half of a legislator: steps 2 and 4 (sections 2.3 and 3.1). */
export class Voter {
  /**
   * Called when this priest has promised a ballot or votes in it, so that it gives its author time to preside.
   * `proposes`: the author has got as far as to propose decrees.
   */
  onPromised: (ballot: Ballot, proposes: boolean) => void = () => {}
  /** Says whether the author of this ballot is heard to preside. Those whose ballots are refused are told. */
  hearsPresident: (ballot: Ballot) => boolean = () => false

  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  /** How many requests each author has made since `countedSince`, which is at most a beat ago. */
  private readonly requests = new Map<Name, number>()
  private countedSince = Number.NEGATIVE_INFINITY
  private lastSent: SentLastVote | null = null

  constructor(context: LegislatorContext, log: DecreeLog) {
    this.context = context
    this.log = log
  }

  // Step 2.

  /**
   * Answers a NextBallot. A ballot above nextBal is promised, the same one is answered again without a write, and a
   * lower one is refused. The promise is in the ledger before the LastVote is sent.
   */
  nextBallot(from: Identity, message: NextBallot): void {
    const order = compareBallots(message.ballot, this.context.nextBal)
    if (order < 0) return this.refuse(from, message.ballot, 'NextBallot')
    const sent = this.lastSent !== null && sameBallot(this.lastSent.ballot, message.ballot) ? this.lastSent : null
    // Over a slow network the author asks again long before the answer can have arrived. It would
    // get nothing but copies.
    if (sent !== null && message.after < sent.to && this.isUnderWay(sent, from.name)) return
    if (this.exceedsRequestRate(from.name)) return
    if (order > 0) this.writePromise(message.ballot)
    // An author that asks for the next pages makes progress with its ballot, so it is given more time.
    if (order > 0 || (sent !== null && message.after >= sent.to)) this.onPromised(message.ballot, false)
    for (const page of this.lastVote(message)) this.context.sendAfterSync(from.name, page)
  }

  /**
   * Writes the promise to vote in no lower ballot. What is sent with {@link LegislatorContext.sendAfterSync} from here
   * on waits until the promise is durable.
   */
  private writePromise(ballot: Ballot): void {
    this.context.write({ type: 'NextBal', ballot })
  }

  /**
   * Counts a request of this author. If there are too many, it gets no answer, and repeats a beat later what still
   * matters.
   */
  private exceedsRequestRate(author: Name): boolean {
    const { now, timing } = this.context
    if (now - this.countedSince >= timing.beatMs) {
      this.requests.clear()
      this.countedSince = now
    }
    const calls = (this.requests.get(author) ?? 0) + 1
    this.requests.set(author, calls)
    return calls > REQUESTS_PER_BEAT_MAX
  }

  /**
   * The LastVote for a NextBallot, in pages: this priest's votes in lower ballots, and what it holds as passed.
   * Each page names the range that it speaks for, since the next one may be made when passedTo has moved. Only
   * the first pages are sent at once, or a slow network would carry nothing else; the author asks for the others
   * when these have arrived.
   */
  private lastVote(message: NextBallot): LastVote[] {
    const { bounds } = this.context
    const { passedTo } = this.log
    const first = Math.max(message.after, passedTo)
    const pages: LastVote[] = []
    let page = new LastVotePage(message.after + 1)
    let bytes = 0
    for (const { from, to, value } of this.log.entriesWithin(first + 1)) {
      const { ballot, decree, passed } = value
      if (!passed && (ballot === null || compareBallots(ballot, message.ballot) >= 0)) continue
      for (let number = from; number <= to; ) {
        if (page.bytes > 0 && page.bytes + decree.length > bounds.pageBytes) {
          pages.push(page.close(message, passedTo, number - 1))
          bytes += page.bytes
          if (bytes >= bounds.lastVoteBytes) {
            this.noteSent(message.ballot, number - 1)
            return pages
          }
          page = new LastVotePage(number)
        }
        number += page.add(number, to, passed ? null : ballot, decree, bounds.pageBytes)
      }
    }
    pages.push(page.close(message, passedTo, null))
    this.noteSent(message.ballot, Number.POSITIVE_INFINITY)
    return pages
  }

  private noteSent(ballot: Ballot, to: number): void {
    this.lastSent = { ballot, to, position: this.context.position, leftBy: null }
  }

  private isUnderWay(sent: SentLastVote, author: Name): boolean {
    const { now, synced, transitOf } = this.context
    if (synced < sent.position) return true
    sent.leftBy ??= now
    return isOnItsWay(transitOf(author), sent.leftBy)
  }

  /** Tells the author of a ballot that this priest has promised a higher one. */
  refuse(from: Identity, ballot: Ballot, of: Refused['of']): void {
    const promised = this.context.nextBal
    if (promised === null) return
    this.context.send(from.name, { type: 'Refused', ballot, of, promised, hears: this.hearsPresident(promised) })
  }

  // Step 4.

  /**
   * Votes in a ballot that is not below nextBal. The record of a vote also raises nextBal. Otherwise this priest could
   * vote in a higher ballot and then promise or vote in one below it.
   */
  beginBallot(from: Identity, message: BeginBallot): void {
    const { ballot } = message
    const order = compareBallots(ballot, this.context.nextBal)
    if (order < 0) return this.refuse(from, ballot, 'BeginBallot')
    if (order > 0 && this.exceedsRequestRate(from.name)) return
    // The author has the LastVotes of a majority. It is given more time, since it may have to propose large decrees
    // first.
    this.onPromised(ballot, true)
    for (const run of this.vote(ballot, this.withinBuffer(message))) {
      this.context.sendAfterSync(from.name, { type: 'Voted', ballot, from: run.from, to: run.to })
    }
    // Where there was nothing to vote for, no vote has raised nextBal.
    if (order > 0 && compareBallots(ballot, this.context.nextBal) > 0) this.writePromise(ballot)
  }

  /**
   * The part of the run that this priest may vote for. With a full buffer above a gap it withholds votes, which the
   * president asks for again, until the gap is closed. It always votes for the next window: the decrees that it lacks
   * may be known only to their voters, and then they pass again only with its votes.
   */
  private withinBuffer(run: Run): Run {
    if (!this.log.isBufferFull) return run
    const count = this.log.heldTo + this.context.rolls.alpha - run.from + 1
    return { from: run.from, decrees: run.decrees.slice(0, Math.max(0, count)) }
  }

  /**
   * Writes votes for those numbers of the run that are not known to have passed.
   * @returns the numbers that this priest has voted for in this ballot, now or before, in unbroken runs
   */
  vote(ballot: Ballot, run: Run): { from: number; to: number }[] {
    const voted: { from: number; to: number }[] = []
    const end = lastOf(run)
    let next = Math.max(run.from, this.log.passedTo + 1)
    let unwritten = next
    const write = (to: number) => {
      if (to < unwritten) return
      const votes = partOf(run, unwritten, to)
      this.log.recordVotes(votes, ballot, this.context.write({ type: 'Voted', ballot, ...votes }))
    }
    const addVoted = (to: number) => {
      const last = voted[voted.length - 1]
      if (to < next) return
      if (last !== undefined && last.to === next - 1) last.to = to
      else voted.push({ from: next, to })
    }
    for (const { from, to, value } of this.log.entriesWithin(next, end)) {
      const isVotedFor = value.ballot !== null && sameBallot(value.ballot, ballot)
      if (!value.passed && !isVotedFor) continue
      write(from - 1)
      unwritten = to + 1
      addVoted(value.passed ? from - 1 : to)
      next = to + 1
    }
    write(end)
    addVoted(end)
    return voted
  }
}

/** What a number counts in a page beside its decree. It limits how many olive-days a page has. */
const NUMBER_BYTES = 8

/** A page of a LastVote while it is put together. */
class LastVotePage {
  bytes = 0
  private readonly from: number
  private readonly votes: (VoteRun & { decrees: Decree[] })[] = []
  private readonly passed: (Run & { decrees: Decree[] })[] = []

  constructor(from: number) {
    this.from = from
  }

  /**
   * Adds a decree as the numbers from `from` on: up to `to`, or fewer where these would fill the page.
   * @param ballot in which this priest voted for the decree; null for a decree that has passed
   * @returns how many numbers were added
   */
  add(from: number, to: number, ballot: Ballot | null, decree: Decree, pageBytes: number): number {
    const each = decree.length + NUMBER_BYTES
    const count = Math.min(to - from + 1, 1 + Math.max(0, Math.floor((pageBytes - this.bytes) / each)))
    this.bytes += count * each
    if (ballot === null) {
      const last = this.passed[this.passed.length - 1]
      if (last !== undefined && lastOf(last) === from - 1) addDecree(last.decrees, decree, count)
      else this.passed.push({ from, decrees: new Array<Decree>(count).fill(decree) })
      return count
    }
    const last = this.votes[this.votes.length - 1]
    if (last !== undefined && lastOf(last) === from - 1 && sameBallot(last.ballot, ballot)) {
      addDecree(last.decrees, decree, count)
    } else this.votes.push({ from, ballot, decrees: new Array<Decree>(count).fill(decree) })
    return count
  }

  /** @param to the last number that the page speaks for; null for all that follow */
  close(message: NextBallot, passedTo: number, to: number | null): LastVote {
    return {
      type: 'LastVote',
      ballot: message.ballot,
      after: message.after,
      passedTo,
      from: this.from,
      to,
      votes: this.votes,
      passed: this.passed,
    }
  }
}
