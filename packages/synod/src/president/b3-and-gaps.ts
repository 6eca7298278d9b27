import { compareBallots } from '../ballot.ts'
import { addDecree, type Decree, forEachDecree, lastOf, OLIVE_DAY, type Run, type Vote } from '../decree.ts'
import type { DecreeLog } from '../decrees/decree-log.ts'
import type { Roll, Rolls, SeatSet } from '../membership/rolls-in-force.ts'
import type { LastVote } from '../messages.ts'
import type { Identity } from '../names.ts'
import { RangeMap } from '../range-map.ts'

/**
 * Determines which decrees a new ballot must propose (the paper's step 3). {@link LastVotes} collects the priests'
 * earlier votes. {@link chooseRuns} applies the value selection rule B3 to each number and fills gaps with no-ops.
 */

/** Consecutive decrees that have the same roll and were chosen from the LastVotes of the same quorum. */
interface ChosenRun extends Run {
  readonly quorum: SeatSet
}

interface Chosen {
  readonly runs: readonly ChosenRun[]
  /**
   * The first number left without a decree, or null if there is none. Either no majority has reported its votes for
   * that number yet, or `bytesMax` was reached.
   */
  readonly firstOpen: number | null
}

/** The decree numbers that need no proposal, because they have passed or are in flight. */
export interface Settled {
  readonly has: (number: number) => boolean
  /** Returns a number up to which {@link has} gives the same result as for `number`. */
  readonly sameTo: (number: number) => number
}

/** Returns the no-op that fills a gap: a number with no reported vote, below numbers that are in use (section 3.1). */
const fillGap = (): Decree => OLIVE_DAY

/**
 * Chooses a decree for each number from `from` to `to` (section 3.1). Takes the decree of the highest-ballot vote that
 * a majority's LastVotes report (rule B3), or an olive-day (no-op) if they report none.
 * @param to at most `rolls.knownTo`
 * @param bytesMax stop once the chosen decrees total this many bytes
 */
export function chooseRuns(
  lastVotes: LastVotes,
  rolls: Rolls,
  from: number,
  to: number,
  settled: Settled,
  bytesMax: number,
): Chosen {
  const runs: (ChosenRun & { readonly roll: Roll; readonly decrees: Decree[] })[] = []
  let firstOpen: number | null = null
  let bytes = 0
  for (let number = from, end = from; number <= to; number = end + 1) {
    end = Math.min(to, settled.sameTo(number))
    if (settled.has(number)) continue
    if (bytes >= bytesMax) return { runs, firstOpen: firstOpen ?? number }
    const roll = rolls.of(number)
    end = Math.min(end, rolls.nextFrom(number) - 1, lastVotes.sameTo(number))
    const quorum = lastVotes.covering(number, roll)
    if (!roll.isMajority(quorum)) {
      firstOpen ??= number
      continue
    }
    const decree = lastVotes.chooseByB3(number, roll, quorum) ?? fillGap()
    bytes += decree.length
    const last = runs[runs.length - 1]
    const isNext = last !== undefined && lastOf(last) === number - 1
    const count = end - number + 1
    if (isNext && last.roll === roll && last.quorum === quorum) addDecree(last.decrees, decree, count)
    else runs.push({ from: number, decrees: new Array<Decree>(count).fill(decree), quorum, roll })
  }
  return { runs, firstOpen }
}

interface LostDecrees {
  readonly found: readonly Run[]
  /** Whether some decrees are still missing, because no majority has reported its votes for them yet. */
  readonly areMore: boolean
}

/**
 * Recovers passed decrees that this ledger has lost to damage, from the votes in LastVotes. Normal catch-up may not
 * find them, because their voters may not know that they passed.
 *
 * These decrees passed before this ballot began. So in any majority, the highest-ballot vote is for the decree that
 * passed (rule B3). Numbers on which no majority has reported yet are skipped.
 */
export function lostDecrees(lastVotes: LastVotes, log: DecreeLog, rolls: Rolls): LostDecrees {
  const found: (Run & { readonly decrees: Decree[] })[] = []
  let areMore = false
  for (let number = log.missingAfter + 1; number <= Math.min(log.lostTo, rolls.knownTo); number++) {
    if (!log.isLost(number)) continue
    const roll = rolls.of(number)
    const quorum = lastVotes.covering(number, roll)
    const decree = roll.isMajority(quorum) ? lastVotes.chooseByB3(number, roll, quorum) : null
    const last = found[found.length - 1]
    if (decree === null) areMore = true
    else if (last !== undefined && last.from + last.decrees.length === number) last.decrees.push(decree)
    else found.push({ from: number, decrees: [decree] })
  }
  return { found, areMore }
}

/**
 * The maximum number of LastVote pages (parts) kept per legislator. A page holds 256 KiB or one decree, so even a full
 * buffer of votes stays below this limit.
 */
const PAGES_MAX = 4_096

/** The range of decree numbers that a LastVote page covers. */
type Span = Pick<LastVote, 'after' | 'from' | 'to' | 'passedTo'>

interface Answer {
  readonly who: Identity
  readonly pages: Span[]
  /** The legislator's latest vote for each number, from ballots below this one. */
  readonly votes: RangeMap<Vote>
}

/**
 * The LastVotes (promises) collected for one ballot. They are stored per legislator, so duplicates count once.
 *
 * A LastVote arrives in pages, each reporting the votes for a range of decree numbers. A page "covers" the numbers in
 * its range that are above its `passedTo` (commit index). Each page is judged by its own `passedTo`, because pages of
 * two replies from one priest may arrive interleaved.
 */
export class LastVotes {
  /** The highest decree number that any page reports as voted for or passed. */
  highest = 0
  private readonly answers = new Map<string, Answer>()

  /** Records a page of a LastVote. @returns false if it was ignored as a duplicate or as exceeding `PAGES_MAX` */
  add(who: Identity, page: LastVote): boolean {
    const key = `${who.name}@${who.birth}`
    const answer = this.answers.get(key) ?? { who, pages: [], votes: new RangeMap() }
    this.answers.set(key, answer)
    if (answer.pages.length >= PAGES_MAX) return false
    if (answer.pages.some((p) => p.from === page.from && p.to === page.to && p.passedTo === page.passedTo)) return false
    const { after, from, to, passedTo } = page
    answer.pages.push({ after, from, to, passedTo })
    this.highest = Math.max(this.highest, page.passedTo)
    for (const run of [...page.passed, ...page.votes]) this.highest = Math.max(this.highest, lastOf(run))
    for (const run of page.votes) {
      const { ballot } = run
      // No other page should report a higher-ballot vote for these numbers. If one did, keep the higher vote.
      const higher = answer.votes
        .within(run.from, lastOf(run))
        .filter(({ value }) => compareBallots(value.ballot, ballot) > 0)
      forEachDecree(run, (decree, first, last) => answer.votes.set(first, { ballot, decree }, last))
      for (const vote of higher) answer.votes.set(vote.from, vote.value, vote.to)
    }
    return true
  }

  /**
   * The paper's rule B3: returns the decree of the highest-ballot vote that `quorum` reports for `number`. Returns null
   * if there is no such vote, in which case any decree may be proposed.
   */
  chooseByB3(number: number, roll: Roll, quorum: SeatSet): Decree | null {
    let latest: Vote | null = null
    for (const { who, votes } of this.answers.values()) {
      const vote = votes.get(number)
      if (vote === undefined || (roll.seatOf(who) & quorum) === 0) continue
      if (latest === null || compareBallots(vote.ballot, latest.ballot) > 0) latest = vote
    }
    return latest === null ? null : latest.decree
  }

  /**
   * Returns a number up to which the pages report the same as for `number`, so that one choice holds for the whole
   * range. The range may not be the longest possible.
   */
  sameTo(number: number): number {
    let same = Number.POSITIVE_INFINITY
    for (const { pages, votes } of this.answers.values()) {
      same = Math.min(same, votes.sameTo(number))
      for (const { from, to, passedTo } of pages) {
        if (number < from) same = Math.min(same, from - 1)
        else if (to !== null && number <= to) same = Math.min(same, to)
        if (number <= passedTo) same = Math.min(same, passedTo)
      }
    }
    return same
  }

  /** Returns the members of this roll whose LastVotes say how they voted, if at all, for `number`. */
  covering(number: number, roll: Roll): SeatSet {
    return this.seatsWith(roll, (page) => number > page.passedTo && isIn(number, page))
  }

  /**
   * Returns the members whose LastVotes report all their votes from `number` on. Only a LastVote's final page (part)
   * does so.
   */
  coveringOnwards(number: number, roll: Roll): SeatSet {
    return this.seatsWith(roll, (page) => number > page.passedTo && isIn(number, page) && page.to === null)
  }

  private seatsWith(roll: Roll, covers: (page: Span) => boolean): SeatSet {
    let set: SeatSet = 0
    for (const { who, pages } of this.answers.values()) if (pages.some(covers)) set |= roll.seatOf(who)
    return set
  }

  /**
   * Returns the number up to which this legislator's LastVote has arrived without gaps, starting above `after`. Returns
   * `after` if the next part is missing.
   */
  toldTo({ name, birth }: Identity, after: number): number {
    const pages = [...this.answers.values()].filter(({ who }) => who.name === name && who.birth === birth)
    let told = after
    for (;;) {
      const next = pages.flatMap((answer) => answer.pages).find(({ from, to }) => from <= told + 1 && (to ?? 0) > told)
      if (next?.to == null) return told
      told = next.to
    }
  }

  /** Whether this legislator's LastVote is complete: its pages cover every requested number. */
  isWhole({ name, birth }: Identity): boolean {
    for (const { who, pages } of this.answers.values()) {
      if (who.name === name && who.birth === birth && isWhole(pages)) return true
    }
    return false
  }

  /**
   * Frees the reported votes once all their numbers have passed and are in this priest's ledger. Otherwise they would
   * stay for the whole ballot, possibly months.
   * @param heldTo all decrees up to here have passed and are in this priest's synced ledger
   */
  freeVotes(heldTo: number): void {
    if (heldTo < this.highest) return
    for (const { votes } of this.answers.values()) votes.clear()
  }
}

const isIn = (number: number, page: Span): boolean => page.from <= number && (page.to === null || number <= page.to)

function isWhole(pages: readonly Span[]): boolean {
  let next = Math.min(...pages.map((page) => page.after)) + 1
  for (;;) {
    const page = pages.find((p) => isIn(next, p))
    if (page === undefined) return false
    if (page.to === null) return true
    next = page.to + 1
  }
}
