import { compareBallots } from '../ballot.js'
import { addDecree, type Decree, forEachDecree, lastOf, OLIVE_DAY, type Run, type Vote } from '../decree.js'
import type { DecreeLog } from '../decrees/decree-log.js'
import type { Roll, Rolls, SeatSet } from '../membership/rolls-in-force.js'
import type { LastVote } from '../messages.js'
import type { Identity } from '../names.js'
import { RangeMap } from '../range-map.js'

/**
 * Step 3: which decrees a new ballot must propose. {@link LastVotes} collects what other priests have voted for, and
 * {@link chooseRuns} applies B3 to each number and fills the gaps.
 */

/** Decrees for consecutive numbers of one roll, chosen on the LastVotes of one quorum. */
interface ChosenRun extends Run {
  readonly quorum: SeatSet
}

interface Chosen {
  readonly runs: readonly ChosenRun[]
  /**
   * The first number left open: no majority's LastVotes cover it, or `bytesMax` was reached. Null when there is none.
   */
  readonly firstOpen: number | null
}

/** The numbers that need no decree: they have passed, or are under way. */
export interface Settled {
  readonly has: (number: number) => boolean
  /** To this number, at least, {@link has} says the same. */
  readonly sameTo: (number: number) => number
}

/** The decree for a number that the LastVotes leave free although later numbers are taken (section 3.1). */
const fillGap = (): Decree => OLIVE_DAY

/**
 * Chooses the decree for each of these numbers (section 3.1): the one that a majority's LastVotes bind the ballot to by
 * B3, or an olive-day where they leave the number free.
 * @param to at most `rolls.knownTo`
 * @param bytesMax once the chosen decrees have this many bytes, no further one is chosen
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
  /** Some are still lost, because no majority's LastVotes cover them yet. */
  readonly areMore: boolean
}

/**
 * Recovers decrees that this ledger knows to have passed but has lost to damage. The priests that voted for them may
 * not know that they passed, and then they are in no page that a peer could give. But they passed before this ballot
 * was tried, so B3 can only choose the decree that passed, or none while no majority covers the number.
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

/** Pages kept of one legislator. A page has 256 KiB or one decree, so what a legislator may vote for needs fewer. */
const PAGES_MAX = 4_096

/** The numbers that a page speaks for. */
type Span = Pick<LastVote, 'after' | 'from' | 'to' | 'passedTo'>

interface Answer {
  readonly who: Identity
  readonly pages: Span[]
  /** Its latest votes below the ballot. */
  readonly votes: RangeMap<Vote>
}

/**
 * The LastVotes collected for one ballot. They are kept per legislator, so repeated answers count once.
 *
 * A legislator covers number n once a page has arrived whose range has n and whose own passedTo is below n. Pages of
 * two LastVotes of the same priest may arrive mixed, made before and after its passedTo rose. So each page counts only
 * for what it says itself.
 */
export class LastVotes {
  /** The largest number that any page lists, or says has passed. */
  highest = 0
  private readonly answers = new Map<string, Answer>()

  /** @returns whether the page says anything that had not arrived yet */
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
      // A voter has one latest vote, so no other page should name a higher one. If one does, that one counts.
      const higher = answer.votes
        .within(run.from, lastOf(run))
        .filter(({ value }) => compareBallots(value.ballot, ballot) > 0)
      forEachDecree(run, (decree, first, last) => answer.votes.set(first, { ballot, decree }, last))
      for (const vote of higher) answer.votes.set(vote.from, vote.value, vote.to)
    }
    return true
  }

  /**
   * B3: the decree of the vote with the highest ballot among these seats. Null when none of them has voted for the
   * number, so that the choice is free.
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
   * For all numbers up to the result the pages say the same as for this one, so the same decree is chosen. There may be
   * more of them.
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

  /** The seats of this roll whose LastVotes cover the number and all that follow, which takes their last pages. */
  coveringOnwards(number: number, roll: Roll): SeatSet {
    return this.seatsWith(roll, (page) => number > page.passedTo && isIn(number, page) && page.to === null)
  }

  private seatsWith(roll: Roll, covers: (page: Span) => boolean): SeatSet {
    let set: SeatSet = 0
    for (const { who, pages } of this.answers.values()) if (pages.some(covers)) set |= roll.seatOf(who)
    return set
  }

  /**
   * The end of the unbroken range after `after` that this legislator's pages cover; `after` when they do not cover the
   * next number.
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

  /** The pages of this legislator cover every number that was asked for. */
  isWhole({ name, birth }: Identity): boolean {
    for (const { who, pages } of this.answers.values()) {
      if (who.name === name && who.birth === birth && isWhole(pages)) return true
    }
    return false
  }

  /**
   * Frees the votes once every number that they speak of is held as passed, since a ballot may last for months.
   * @param heldTo the last number that is held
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
