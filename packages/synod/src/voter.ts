import { type Ballot, compareBallots, sameBallot } from './ballot.ts'
import { addDecree, type Decree, lastOf, partOf, type Run, type VoteRun } from './decree.ts'
import type { DecreeLog } from './decrees/decree-log.ts'
import type { LegislatorContext } from './legislator-context.ts'
import type { BeginBallot, LastVote, NextBallot, Refused } from './messages.ts'
import type { Identity, Name } from './names.ts'
import { REQUESTS_PER_BEAT_MAX } from './timeouts-and-limits.ts'
import { isOnItsWay } from './transit.ts'

interface SentLastVote {
  readonly ballot: Ballot
  /** The last decree number that the sent pages cover. */
  readonly to: number
  /** The ledger position that must be durable before the LastVote is sent. */
  readonly position: number
  /** A time by which the LastVote had been sent, monotonic ms; null until first needed. */
  leftBy: number | null
}

/** The acceptor of Paxos: steps 2 and 4 of the paper (sections 2.3 and 3.1). */
export class Voter {
  /**
   * Called when this priest promises or votes in a ballot, so that it gives the ballot's author time to become
   * president. `proposes` is true if the author is already proposing decrees.
   */
  onPromised: (ballot: Ballot, proposes: boolean) => void = () => {}
  /**
   * Reports whether this priest sees the author of `ballot` acting as president, or as a live candidate. The result is
   * included in Refused messages.
   */
  hearsPresident: (ballot: Ballot) => boolean = () => false

  private readonly context: LegislatorContext
  private readonly log: DecreeLog
  /** The number of requests from each priest since `countedSince`, which is reset every heartbeat interval. */
  private readonly requests = new Map<Name, number>()
  private countedSince = Number.NEGATIVE_INFINITY
  private lastSent: SentLastVote | null = null

  constructor(context: LegislatorContext, log: DecreeLog) {
    this.context = context
    this.log = log
  }

  // Phase 1b, promise (step 2).

  /**
   * Answers a NextBallot. Promises a ballot above `nextBal` (the highest promised so far), answers an equal one again
   * without a write, and refuses a lower one. The promise is synced to the ledger before the LastVote is sent.
   */
  nextBallot(from: Identity, message: NextBallot): void {
    const order = compareBallots(message.ballot, this.context.nextBal)
    if (order < 0) return this.refuse(from, message.ballot, 'NextBallot')
    const sent = this.lastSent !== null && sameBallot(this.lastSent.ballot, message.ballot) ? this.lastSent : null
    // On a slow network the candidate retries long before our answer can arrive. Ignore such retries, or it would
    // receive nothing but duplicates.
    if (sent !== null && message.after < sent.to && this.isUnderWay(sent, from.name)) return
    if (this.exceedsRequestRate(from.name)) return
    if (order > 0) this.writePromise(message.ballot)
    // A candidate that requests further pages is making progress, so give it more time too.
    if (order > 0 || (sent !== null && message.after >= sent.to)) this.onPromised(message.ballot, false)
    for (const page of this.lastVote(message)) this.context.sendAfterSync(from.name, page)
  }

  /**
   * Writes the promise not to vote in any lower ballot. Messages sent later with
   * {@link LegislatorContext.sendAfterSync} wait until the promise is durable.
   */
  private writePromise(ballot: Ballot): void {
    this.context.write({ type: 'NextBal', ballot })
  }

  /**
   * Counts a request and reports whether `author` is over the rate limit. Excess requests are dropped; the author
   * retries a heartbeat interval later if it still needs an answer.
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
   * Builds the LastVote that answers `message`: this priest's votes in lower ballots, and the decrees that it holds as
   * passed. It is split into pages. Only the first few are returned, so as not to saturate a slow network; the
   * candidate requests the rest. The commit index may advance between requests, so each page states its own range.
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
      for (let number = from; number <= to;) {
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

  // Phase 2b, accepted (step 4).

  /**
   * Votes in the ballot unless it is below `nextBal`, the highest one promised. The vote's record also raises
   * `nextBal`; otherwise this priest could vote in a higher ballot and later promise or vote in a lower one.
   */
  beginBallot(from: Identity, message: BeginBallot): void {
    const { ballot } = message
    const order = compareBallots(ballot, this.context.nextBal)
    if (order < 0) return this.refuse(from, ballot, 'BeginBallot')
    if (order > 0 && this.exceedsRequestRate(from.name)) return
    // The ballot's author is proposing, so it has won a majority of promises. Restart our election timer, since it may
    // have to re-propose large decrees before it sends heartbeats.
    this.onPromised(ballot, true)
    for (const run of this.vote(ballot, this.withinBuffer(message))) {
      this.context.sendAfterSync(from.name, { type: 'Voted', ballot, from: run.from, to: run.to })
    }
    // If there was nothing to vote for, no vote has raised `nextBal`, so write the promise explicitly.
    if (order > 0 && compareBallots(ballot, this.context.nextBal) > 0) this.writePromise(ballot)
  }

  /**
   * Returns the part of `run` that this priest may vote for. Decrees after a gap in its ledger are buffered. While that
   * buffer is full it withholds votes, and the president retransmits later.
   *
   * It always votes for the alpha (pipeline depth) decrees after `heldTo`. If nobody knows that those passed, a new
   * ballot must pass them again, and may need this priest's votes.
   */
  private withinBuffer(run: Run): Run {
    if (!this.log.isBufferFull) return run
    const count = this.log.heldTo + this.context.rolls.alpha - run.from + 1
    return { from: run.from, decrees: run.decrees.slice(0, Math.max(0, count)) }
  }

  /**
   * Writes votes for the decrees of `run` that are not known to have passed.
   * @returns the contiguous ranges that this priest has voted for in this ballot, including earlier votes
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

/**
 * The overhead counted for each decree in a LastVote page. It limits how many olive-days (empty decrees) fit in a page.
 */
const NUMBER_BYTES = 8

/** Builds one page of a LastVote. */
class LastVotePage {
  bytes = 0
  private readonly from: number
  private readonly votes: (VoteRun & { decrees: Decree[] })[] = []
  private readonly passed: (Run & { decrees: Decree[] })[] = []

  constructor(from: number) {
    this.from = from
  }

  /**
   * Adds `decree` for the numbers `from` to `to`, stopping early if the page fills up.
   * @param ballot the ballot in which this priest voted for the decree; null if the decree has passed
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

  /** @param to the last decree number that the page covers; null if it covers all higher numbers */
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
