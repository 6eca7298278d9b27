import { type Ballot, compareBallots, sameBallot } from '../ballot.js'
import { type Decree, forEachDecree, lastOf, partOf, type Run, sameDecree, type Vote } from '../decree.js'
import { invariant } from '../invariant.js'
import type { LegislatorContext } from '../legislator-context.js'
import { RangeMap, type ValueRange } from '../range-map.js'
import { type DurableState, type Entry, heldToOf, holdsDecree } from './durable-state.js'

/** Per mille. */
const FULL = 1_000

/** What this priest has for a number above heldTo: its latest vote, or a decree that it learnt without one. */
export type LogEntry = Entry & {
  /** The position of the record that holds it. */
  readonly position: number
  passed: boolean
}

/**
 * Which decrees have passed, and which of them this priest's ledger holds (step 6). These are two numbers: all decrees
 * up to `passedTo` are known to have passed, and all up to `heldTo` are in the synced ledger without a gap. The law
 * carries out decrees up to `heldTo`.
 */
export class DecreeLog {
  passedTo: number
  heldTo: number
  /**
   * The largest number that any priest is known to have as passed. What this priest lacks up to there
   * has to be fetched.
   */
  knownTo: number
  /** Called when another priest says that these numbers passed as this decree, before it is written. */
  onLearnt: (decree: Decree, from: number, to: number) => void = () => {}

  private readonly context: LegislatorContext
  /** Votes and learnt decrees above heldTo. */
  private readonly entries = new RangeMap<LogEntry>()
  /** The bytes of the decrees in `entries`. */
  private entryBytes = 0
  /** The largest number that was learnt from another priest. */
  private learntTo = 0
  /** The highest ballot of which a "passed up to" was heard, and the number that it said. */
  private announced: { ballot: Ballot; to: number } | null = null
  /** The number in the last PassedTo record. */
  private passedToWritten: number
  /** The same for the records that are not synced yet, with their positions, and for the last one that is. */
  private readonly passedToUnsynced: { readonly number: number; readonly position: number }[] = []
  private passedToSynced: number
  /** Since when the last record has lagged behind `passedTo`, monotonic ms; null while it does not. */
  private unwrittenSince: number | null = null
  /** The `passedTo` of the ledger when it was opened. Up to there damage may have taken decrees away. */
  private readonly openedPassedTo: number
  /** What the pages of the ledger held when it was opened. */
  private readonly pages: Pick<DurableState, 'writtenTo' | 'holes'>

  constructor(context: LegislatorContext, durableState: DurableState) {
    this.context = context
    this.passedTo = durableState.passedTo
    this.passedToWritten = durableState.passedTo
    this.passedToSynced = durableState.passedTo
    this.openedPassedTo = durableState.passedTo
    this.pages = { writtenTo: durableState.writtenTo, holes: durableState.holes }
    this.heldTo = heldToOf(durableState)
    this.knownTo = durableState.passedTo
    for (const { from, to, value } of durableState.entries.within()) {
      const passedTo = value.ballot === null ? to : Math.min(to, durableState.passedTo)
      if (from <= passedTo) this.setEntry(from, { ...value, position: 0, passed: true }, passedTo)
      if (passedTo < to) this.setEntry(Math.max(from, passedTo + 1), { ...value, position: 0, passed: false }, to)
    }
  }

  private setEntry(from: number, entry: LogEntry, to: number): void {
    this.entryBytes += (to - from + 1) * entry.decree.length - this.bytesOf(from, to)
    this.entries.set(from, entry, to)
  }

  private bytesOf(from: number, to: number): number {
    if (from === to) return this.entries.get(from)?.decree.length ?? 0
    let bytes = 0
    for (const range of this.entries.within(from, to)) bytes += (range.to - range.from + 1) * range.value.decree.length
    return bytes
  }

  // Looking things up.

  entry(number: number): LogEntry | undefined {
    return this.entries.get(number)
  }

  /** The latest vote of this priest for the number (section 2.3); null when it has none. */
  prevVote(number: number): Vote | null {
    const entry = this.entries.get(number)
    return entry === undefined || entry.ballot === null ? null : entry
  }

  /** The votes and decrees for these numbers, in order. */
  entriesWithin(from: number, to = Number.POSITIVE_INFINITY): ValueRange<LogEntry>[] {
    return this.entries.within(from, to)
  }

  /** What {@link hasPassed} says of this number holds for all up to the result. There may be more of them. */
  sameTo(number: number): number {
    return number <= this.passedTo ? this.passedTo : this.entries.sameTo(number)
  }

  hasPassed(number: number): boolean {
    return number <= this.passedTo || this.entries.get(number)?.passed === true
  }

  /** The largest number that is known to have passed; there may be gaps below it. */
  get highestPassed(): number {
    let highest = this.passedTo
    for (const { to, value } of this.entries.within(highest + 1)) if (value.passed) highest = to
    return highest
  }

  /** What `heldTo` would be after a crash at this moment. The record of what has passed is written a little late. */
  get durableTo(): number {
    return Math.min(this.heldTo, this.passedToSynced)
  }

  /** How full the buffer of entries above heldTo is, per mille. */
  get bufferFill(): number {
    return Math.min(FULL, Math.floor(FULL * this.context.shareOfBuffer(this.entries.size, this.entryBytes)))
  }

  /** The buffer is full: until the gap below it is closed, this priest votes for nothing above the next window. */
  get isBufferFull(): boolean {
    return this.bufferFill === FULL
  }

  // Gaps, and decrees lost to damage.

  /** This priest has every passed decree up to here. What has to be fetched comes after it. */
  get missingAfter(): number {
    for (let number = this.heldTo + 1; number <= this.lostTo; number++) {
      if (!this.entries.has(number)) return number - 1
    }
    return this.passedTo
  }

  /** Up to here decrees may have been lost to damage. */
  get lostTo(): number {
    return Math.min(this.openedPassedTo, this.passedTo)
  }

  /**
   * The decree has passed, and this priest does not have it in memory: it was lost to damage, or it follows a lost one
   * in the ledger and has not been read yet.
   * @param number at most {@link lostTo}
   */
  isLost(number: number): boolean {
    return number > this.heldTo && !this.entries.has(number)
  }

  /**
   * The ledger already held the passed decree when it was opened, so it need not be written again. One behind a lost
   * decree is read from the pages once the lost one has been learnt.
   */
  isInPages(number: number): boolean {
    return holdsDecree(this.pages, number)
  }

  // Votes, and what is known to have passed.

  /** Step 4: this priest's votes, written at `position`. It never votes for a number that is known to have passed. */
  recordVotes(run: Run, ballot: Ballot, position: number): void {
    invariant(run.from > this.passedTo, 'nobody votes for a number that has passed')
    forEachDecree(run, (decree, from, to) => this.setEntry(from, { ballot, decree, position, passed: false }, to))
    // The "passed up to" of this ballot may have overtaken its BeginBallot.
    if (this.announced !== null && run.from <= this.announced.to && sameBallot(this.announced.ballot, ballot))
      this.pass(run.from, Math.min(lastOf(run), this.announced.to))
  }

  /** The decrees that this priest has voted for as these numbers have passed. */
  pass(from: number, to: number): void {
    this.entries.forEachCut(from, to, (value) => {
      value.passed = true
    })
  }

  /**
   * Step 6: "passed up to `to`", said in this ballot. It speaks only of numbers for which this priest's latest vote is
   * of the same ballot. Its vote of another ballot may be for another decree.
   */
  success(ballot: Ballot, to: number): void {
    if (to > this.knownTo) this.knownTo = to
    const before = this.announced
    const order = compareBallots(ballot, before?.ballot ?? null)
    const heardTo = before !== null && order === 0 ? before.to : 0
    if (to <= heardTo) return
    if (order >= 0) this.announced = { ballot, to }
    this.entries.forEachCut(Math.max(this.passedTo, heardTo) + 1, to, (value) => {
      if (value.ballot !== null && sameBallot(value.ballot, ballot)) value.passed = true
    })
    this.advance()
  }

  /** Another priest holds these decrees as passed. They are written unless this ledger has them already. */
  learn(run: Run): void {
    let unwritten = run.from
    const write = (to: number) => {
      if (to < unwritten) return
      const part = partOf(run, unwritten, to)
      const position = this.context.write({ type: 'Learnt', ...part })
      forEachDecree(part, (decree, first, last) =>
        this.setEntry(first, { ballot: null, decree, position, passed: true }, last),
      )
    }
    forEachDecree(run, (decree, first, last) => {
      for (let from = first, to = from; from <= last; from = to + 1) {
        to = Math.min(last, this.sameToWhenLearning(from))
        if (this.isWrittenBefore(decree, from, to)) {
          write(from - 1)
          unwritten = to + 1
        }
      }
    })
    write(lastOf(run))
    this.learntTo = Math.max(this.learntTo, lastOf(run))
    this.advance()
  }

  /** This ledger has the decree for these numbers already, which are the same to it. */
  private isWrittenBefore(decree: Decree, from: number, to: number): boolean {
    const [range] = this.entries.cut(from, to)
    if (from <= this.heldTo) return true
    if (range?.value.passed === true) {
      invariant(sameDecree(range.value.decree, decree), 'a number that has passed never gets another decree')
      return true
    }
    this.onLearnt(decree, from, to)
    if (range !== undefined && sameDecree(range.value.decree, decree)) range.value.passed = true
    else if (this.isInPages(from)) this.setEntry(from, { ballot: null, decree, position: 0, passed: true }, to)
    else return false
    return true
  }

  /** For all numbers up to here the ledger has the same, or nothing. */
  private sameToWhenLearning(number: number): number {
    if (number <= this.heldTo) return this.heldTo
    return number <= this.pages.writtenTo ? number : this.entries.sameTo(number)
  }

  /** More records are durable. */
  synced(): void {
    const unsynced = this.passedToUnsynced
    while (unsynced[0] !== undefined && unsynced[0].position <= this.context.synced) {
      this.passedToSynced = unsynced[0].number
      unsynced.shift()
    }
    this.advance()
  }

  /** Moves `passedTo` over what has passed and `heldTo` over what is synced too, and gives the law what is now held. */
  advance(): void {
    while (this.entries.get(this.passedTo + 1)?.passed === true) this.passedTo = this.entries.sameTo(this.passedTo + 1)
    if (this.passedTo > this.knownTo) this.knownTo = this.passedTo
    const heldBefore = this.heldTo
    while (this.heldTo < this.passedTo) {
      const from = this.heldTo + 1
      const entry = this.entries.get(from)
      if (entry === undefined || entry.position > this.context.synced) break
      const { decree } = entry
      this.heldTo = Math.min(this.entries.sameTo(from), this.passedTo)
      this.entries.delete(from, this.heldTo)
      for (let number = from; number <= this.heldTo; number++) {
        this.entryBytes -= decree.length
        this.context.recentDecrees.onPassed(number, decree.length)
        this.context.effects.passed.push({ number, decree })
      }
    }
    // A page may bring more than the law can keep up with. This counts them until the law itself says how
    // far behind it is.
    if (this.learntTo > heldBefore) this.context.lawBehind += this.heldTo - heldBefore
  }

  /** When `passedTo` is to be written alone. */
  get writeDueAt(): number {
    return (this.unwrittenSince ?? Number.POSITIVE_INFINITY) + this.context.timing.passedToMs
  }

  /**
   * Writes `passedTo` if it has changed: together with other records where there are some, and
   * alone only after `passedToMs`.
   * @param atOnce writes it alone without waiting
   */
  writePassedTo(atOnce: boolean): void {
    if (this.passedTo === this.passedToWritten) return
    invariant(this.passedTo > this.passedToWritten, 'what has passed stays passed')
    const { now, effects } = this.context
    this.unwrittenSince ??= now
    if (!atOnce && effects.writes.length === 0 && now < this.writeDueAt) return
    const position = this.context.write({ type: 'PassedTo', number: this.passedTo })
    this.passedToUnsynced.push({ number: this.passedTo, position })
    this.passedToWritten = this.passedTo
    this.unwrittenSince = null
  }
}
