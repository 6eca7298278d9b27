import { compareBallots } from '../ballot.js'
import { addDecree, type Decree, forEachDecree, lastOf, OLIVE_DAY, type Run, type Vote } from '../decree.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import type { Roll, Rolls, SeatSet } from '../membership/rolls-in-force.js'
import type { LastVote } from '../messages.js'
import type { Identity } from '../names.js'
import { RangeMap } from '../range-map.js'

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
   * The first number left without a decree, because LastVotes from a majority do not cover it or `bytesMax` was
   * reached. Null if there is none.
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
 * Chooses a decree for each number from `from` to `to` (section 3.1): that of the highest-ballot vote in a majority's
 * LastVotes (rule B3), or an olive-day (no-op) if they report no vote.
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
  /** Whether some decrees are still missing, because a majority's LastVotes do not cover them yet. */
  readonly areMore: boolean
}

/**
 * Recovers, from LastVotes, passed decrees that this ledger has lost to damage. Normal catch-up may not find them,
 * because the priests that voted for them may not know that they passed. This is safe because they passed before this
 * ballot began, so the highest-ballot vote in any majority (rule B3) is for the decree that passed. Numbers that no
 * majority covers yet are skipped.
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
 * The maximum number of LastVote pages kept per legislator. A page holds 256 KiB or one decree, so all the votes that a
 * legislator can buffer need fewer.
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
 * A legislator covers number n once it has sent a page whose range includes n and whose own `passedTo` is below n. Each
 * page is evaluated separately, because pages of two LastVotes from one priest may arrive interleaved, with different
 * values of `passedTo`.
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

  /** The seats of this roll whose LastVotes cover the number. */
  covering(number: number, roll: Roll): SeatSet {
    return this.seatsWith(roll, (page) => number > page.passedTo && isIn(number, page))
  }

  /** Returns the seats whose LastVotes cover `number` and all higher numbers. Only a LastVote's final page does so. */
  coveringOnwards(number: number, roll: Roll): SeatSet {
    return this.seatsWith(roll, (page) => number > page.passedTo && isIn(number, page) && page.to === null)
  }

  private seatsWith(roll: Roll, covers: (page: Span) => boolean): SeatSet {
    let set: SeatSet = 0
    for (const { who, pages } of this.answers.values()) if (pages.some(covers)) set |= roll.seatOf(who)
    return set
  }

  /**
   * Returns the end of the contiguous range above `after` that this legislator's pages cover, or `after` if they do not
   * cover the next number.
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
   * Frees the stored votes once this priest holds all those decrees as passed, since a ballot may last for months.
   * @param heldTo this priest's durable commit index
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
