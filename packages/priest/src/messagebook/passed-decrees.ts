import {
  type Ballot,
  type BeginBallot,
  type Decree,
  type DurableState,
  type LedgerRecord,
  type Name,
  type Run,
  sameBallot,
} from '@paxon/synod'
import { bytesOf } from '@paxon/wire'

/**
 * A commit notice ("passed up to n") carries only the number n, but its line in the message trace also lists the
 * decrees that it commits. This file finds those decrees: {@link DecreesBegun} for notices that a president sends,
 * {@link PendingVotes} for notices received and for commits in the priest's own ledger.
 */

/** Limits on the decrees that a president keeps until it has told every peer that they passed. */
const BEGUN_MAX = 4_096
const BEGUN_BYTES_MAX = 64 * 1024 * 1024

/** The decrees that this priest has proposed in its current ballot, and the commit index last sent to each peer. */
export class DecreesBegun {
  private ballot: Ballot | null = null
  /**
   * The proposed decrees, sorted by number. They may arrive out of order: a new president proposes old decrees again as
   * the peers report them.
   */
  private begun = new OrderedRuns<Run>()
  /** Decrees up to this number were dropped; a resent BeginBallot does not add them again. */
  private droppedTo = 0
  /** Number and total size of the decrees in `begun`. */
  private count = 0
  private bytes = 0
  private readonly toldTo = new Map<Name, number>()
  /** The last BeginBallot, so that one sent to several peers is added only once. */
  private lastMessage: BeginBallot | null = null
  /** Cached result of `between`, since several peers get the same commit index. */
  private lastPassed: { readonly above: number; readonly upTo: number; readonly runs: readonly Run[] } | null = null

  sentBeginBallot(to: Name, message: BeginBallot): void {
    this.switchTo(message.ballot)
    if (!this.toldTo.has(to)) this.toldTo.set(to, 0)
    if (message === this.lastMessage) return
    this.lastMessage = message
    this.lastPassed = null
    const from = Math.max(message.from, this.droppedTo + 1)
    if (from > endOf(message)) return
    const { decrees } = slice(message, from, endOf(message))
    for (const replaced of this.begun.put({ from, decrees })) this.uncount(replaced)
    this.count += decrees.length
    this.bytes += bytesOf(decrees)
    while (this.count > BEGUN_MAX || this.bytes > BEGUN_BYTES_MAX) this.makeRoom()
  }

  /**
   * Records that the commit index `upTo` was sent to a peer.
   * @returns the decrees between that peer's previous commit index and `upTo`, except any already dropped from memory;
   * null if `upTo` was sent before. Peers with the same previous index share the array.
   */
  sentPassedUpTo(to: Name, ballot: Ballot, upTo: number): readonly Run[] | null {
    this.switchTo(ballot)
    const before = this.toldTo.get(to) ?? 0
    if (upTo <= before) return null
    this.toldTo.set(to, upTo)
    const runs = this.between(before, upTo)
    this.drop(this.begun.removeTo(Math.min(...this.toldTo.values())))
    return runs
  }

  private between(above: number, upTo: number): readonly Run[] {
    const { lastPassed: last } = this
    if (last !== null && last.above === above && last.upTo === upTo) return last.runs
    const runs: Run[] = []
    const { list } = this.begun
    for (let i = indexAbove(list, above); i < list.length; i++) {
      const run = list[i]
      if (run === undefined || run.from > upTo) break
      runs.push(slice(run, Math.max(run.from, above + 1), Math.min(endOf(run), upTo)))
    }
    this.lastPassed = { above, upTo, runs }
    return runs
  }

  /**
   * Drops decrees from the front of the first run (range of decrees), until the limits are met or that run is empty.
   */
  private makeRoom(): void {
    const [first] = this.begun.list
    if (first === undefined) return
    let { count, bytes } = this
    let number = first.from - 1
    for (const { length } of first.decrees) {
      if (count <= BEGUN_MAX && bytes <= BEGUN_BYTES_MAX) break
      count -= 1
      bytes -= length
      number += 1
    }
    this.drop(this.begun.cutTo(number))
  }

  private drop(runs: readonly Run[]): void {
    for (const run of runs) {
      this.uncount(run)
      this.droppedTo = endOf(run)
    }
  }

  private uncount({ decrees }: Run): void {
    this.count -= decrees.length
    this.bytes -= bytesOf(decrees)
  }

  private switchTo(ballot: Ballot): void {
    if (sameBallot(this.ballot, ballot)) return
    this.ballot = ballot
    this.begun = new OrderedRuns()
    this.droppedTo = 0
    this.count = 0
    this.bytes = 0
    this.toldTo.clear()
    this.lastMessage = null
    this.lastPassed = null
  }
}

interface PendingRun extends Run {
  /** Null where the decrees were learnt without a vote. */
  readonly ballot: Ballot | null
  /** Highest decree number covered by a received commit notice. */
  passedTo: number
}

/** Decrees of one ballot, in order. */
export interface RunsOfBallot {
  readonly ballot: Ballot | null
  readonly runs: readonly Run[]
  /** The number of the last decree. */
  readonly upTo: number
}

interface NumberedDecree {
  readonly number: number
  readonly decree: Decree
}

/**
 * The decrees that this priest has voted for or learnt from a peer, until they have passed and are in its synced
 * ledger.
 */
export class PendingVotes {
  private readonly votes = new OrderedRuns<PendingRun>()
  private heldTo = 0
  private received: { readonly ballot: Ballot; readonly to: number } | null = null

  constructor({ entries, passedTo }: Pick<DurableState, 'entries' | 'passedTo'>) {
    for (const [number, { ballot, decree }] of entries)
      this.votes.put({ ballot, from: number, decrees: [decree], passedTo })
  }

  wrote(record: LedgerRecord): void {
    if (record.type !== 'Voted' && record.type !== 'Learnt') return
    const to = endOf(record)
    const from = Math.max(record.from, this.heldTo + 1)
    if (from > to) return
    const { decrees } = slice(record, from, to)
    this.votes.put(
      record.type === 'Voted'
        ? { ballot: record.ballot, from, decrees, passedTo: 0 }
        : { ballot: null, from, decrees, passedTo: Number.POSITIVE_INFINITY },
    )
  }

  /**
   * Records that the commit index `upTo` was received in `ballot`.
   * @returns the newly passed decrees that this priest voted for in `ballot`, in order; null if `upTo` was received
   * before
   */
  receivedPassedUpTo(ballot: Ballot, upTo: number): readonly Run[] | null {
    const { received } = this
    const isSame = received !== null && sameBallot(received.ballot, ballot)
    if (isSame && upTo <= received.to) return null
    const above = Math.max(this.heldTo, isSame ? received.to : 0)
    this.received = { ballot, to: upTo }
    const runs: Run[] = []
    const votes = this.votes.list
    for (let i = indexAbove(votes, above); i < votes.length; i++) {
      const vote = votes[i]
      if (vote === undefined || vote.from > upTo) break
      const from = Math.max(vote.from, above + 1, vote.passedTo + 1)
      const to = Math.min(endOf(vote), upTo)
      if (from > to || !sameBallot(vote.ballot, ballot)) continue
      vote.passedTo = to
      runs.push(slice(vote, from, to))
    }
    return runs
  }

  /**
   * Records that the synced ledger holds these decrees as passed.
   * @param passed in order
   * @returns the decrees, grouped by the ballot of this priest's vote
   */
  holdsAsPassed(passed: readonly NumberedDecree[]): readonly RunsOfBallot[] {
    const byBallot: { ballot: Ballot | null; runs: Run[]; upTo: number }[] = []
    const votes = this.votes.list
    for (let i = 0; i < passed.length;) {
      const number = passed[i]?.number ?? 0
      const vote = votes[indexAbove(votes, number - 1)]
      const isVote = vote !== undefined && vote.from <= number
      const run = isVote ? runOfVote(vote, passed, i) : { from: number, decrees: passed.slice(i, i + 1).map(decreeOf) }
      const ballot = isVote ? vote.ballot : null
      i += run.decrees.length
      this.heldTo = endOf(run)
      const last = byBallot.at(-1)
      if (last === undefined || !sameBallot(last.ballot, ballot))
        byBallot.push({ ballot, runs: [run], upTo: this.heldTo })
      else {
        last.runs.push(run)
        last.upTo = this.heldTo
      }
    }
    this.votes.removeTo(this.heldTo)
    return byBallot
  }
}

const decreeOf = ({ decree }: NumberedDecree): Decree => decree

/**
 * Returns the consecutive decrees from `passed[i]` on, up to the end of the range `vote`. Reuses `vote`'s own array
 * where possible, because the JSON text of decrees is cached per array.
 */
function runOfVote(vote: Run, passed: readonly NumberedDecree[], i: number): Run {
  const from = passed[i]?.number ?? 0
  const room = endOf(vote) - from + 1
  let isSame = true
  let count = 0
  for (; count < room; count++) {
    const next = passed[i + count]
    if (next === undefined || next.number !== from + count) break
    if (next.decree !== vote.decrees[from + count - vote.from]) isSame = false
  }
  return isSame ? slice(vote, from, from + count - 1) : { from, decrees: passed.slice(i, i + count).map(decreeOf) }
}

const endOf = ({ from, decrees }: Run): number => from + decrees.length - 1

/** Returns decrees `from` to `to` (inclusive) of a run that contains both, or the run itself if that is all of it. */
function slice<R extends Run>(run: R, from: number, to: number): R {
  if (from === run.from && to === endOf(run)) return run
  return { ...run, from, decrees: run.decrees.slice(from - run.from, to + 1 - run.from) }
}

/**
 * The index of the first run that ends above this number. A binary search: there are many runs while a peer is far
 * behind.
 */
function indexAbove(runs: readonly Run[], number: number): number {
  let [from, to] = [0, runs.length]
  while (from < to) {
    const middle = (from + to) >> 1
    const run = runs[middle]
    if (run !== undefined && endOf(run) > number) to = middle
    else from = middle + 1
  }
  return from
}

const NONE: readonly never[] = []

/** Runs of decrees in the order of their numbers. A number is in one run at most. */
class OrderedRuns<R extends Run> {
  private readonly runs: R[] = []

  get list(): readonly R[] {
    return this.runs
  }

  /** Inserts a run, replacing existing decrees with the same numbers. @returns the replaced runs */
  put(run: R): readonly R[] {
    if (run.decrees.length === 0) return NONE
    const to = endOf(run)
    const first = indexAbove(this.runs, run.from - 1)
    let next = first
    while (next < this.runs.length && (this.runs[next]?.from ?? 0) <= to) next += 1
    if (first === next) {
      if (first === this.runs.length) this.runs.push(run)
      else this.runs.splice(first, 0, run)
      return NONE
    }
    const there = this.runs.slice(first, next)
    const before = there.flatMap((old) => (old.from < run.from ? [slice(old, old.from, run.from - 1)] : []))
    const behind = there.flatMap((old) => (endOf(old) > to ? [slice(old, to + 1, endOf(old))] : []))
    this.runs.splice(first, next - first, ...before, run, ...behind)
    return there.map((old) => slice(old, Math.max(old.from, run.from), Math.min(endOf(old), to)))
  }

  /** Removes and returns the runs that end at or below `number`. */
  removeTo(number: number): readonly R[] {
    const count = indexAbove(this.runs, number)
    return count === 0 ? NONE : this.runs.splice(0, count)
  }

  /** Removes and returns all decrees up to `number`, splitting a run if necessary. */
  cutTo(number: number): readonly R[] {
    const removed = this.removeTo(number)
    const [first] = this.runs
    if (first === undefined || first.from > number) return removed
    this.runs[0] = slice(first, number + 1, endOf(first))
    return [...removed, slice(first, first.from, number)]
  }
}
