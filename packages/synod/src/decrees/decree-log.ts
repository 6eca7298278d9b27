import { type Ballot, compareBallots, sameBallot } from '../ballot.ts'
import { type Decree, forEachDecree, lastOf, partOf, type Run, sameDecree, type Vote } from '../decree.ts'
import { invariant } from '../invariant.ts'
import type { LegislatorContext } from '../legislator-context.ts'
import { RangeMap, type ValueRange } from '../range-map.ts'
import { type DurableState, type Entry, heldToOf, holdsDecree } from './durable-state.ts'

/** A full buffer, in per mille. */
const FULL = 1_000

/**
 * A buffered entry above `heldTo`: this priest's latest vote, or a passed decree learnt from a peer.
 */
export type LogEntry = Entry & {
  /** Write position of the entry's ledger record; durable once `context.synced` reaches it. */
  readonly position: number
  passed: boolean
}

/**
 * Tracks which decrees have passed, and which of them are in this priest's ledger (step 6 of the protocol). Positions
 * are inclusive decree numbers:
 *
 *     1 ....... durableTo ..... heldTo ..... missingAfter ..... passedTo ..... knownTo
 *     |-------------|  known as passed even after a crash
 *     |---------------------------|  synced without gaps; the law may apply these
 *     |-------------------------------------------|  present, in the ledger or in memory
 *     |-------------------------------------------------------------|  passed (commit index)
 *                                                 |---------- to be fetched ------|
 *
 * Between steps, these always hold (see `checkInvariants`):
 *
 *     durableTo <= heldTo <= missingAfter <= passedTo <= knownTo
 *     durableTo <= passedToSynced <= passedToWritten <= passedTo <= highestPassed
 *     lostTo <= passedTo
 *
 * `missingAfter` equals `passedTo` unless damage has destroyed decrees, which affects only numbers up to `lostTo`.
 *
 * `writtenTo` belongs to the on-disk {@link DurableState}, where `heldToOf(state) <= writtenTo <= state.passedTo`. The
 * live `heldTo` can be below it (damage) or above it (PassedTo records are written lazily).
 *
 * `Rolls.knownTo` is unrelated: it is the last number whose roll is known.
 */
export class DecreeLog {
  passedTo: number
  heldTo: number
  /**
   * The highest `passedTo` or `heldTo` known of any priest, including this one. Missing decrees up to here must be
   * fetched.
   */
  knownTo: number
  /**
   * Called on learning that `decree` has passed in another's ballot for the numbers `from` to `to`, before they count
   * as passed here. Every path except {@link pass} calls it, so that this priest's own ballot knows which numbers it
   * has lost.
   */
  onLearnt: (decree: Decree, from: number, to: number) => void = () => {}

  private readonly context: LegislatorContext
  /** Votes and learnt decrees above heldTo. */
  private readonly entries = new RangeMap<LogEntry>()
  /** Total size of the decrees in `entries`. */
  private entryBytes = 0
  /** The largest number that was learnt from another priest. */
  private learntTo = 0
  /** The highest ballot that has announced a commit index, and that index. */
  private announced: { ballot: Ballot; to: number } | null = null
  /** The number in the last PassedTo record. */
  private passedToWritten: number
  /** PassedTo records awaiting fsync. `passedToSynced` is the number in the last synced one. */
  private readonly passedToUnsynced: { readonly number: number; readonly position: number }[] = []
  private passedToSynced: number
  /** Since when `passedToWritten` has lagged behind `passedTo`, monotonic ms; null if they are equal. */
  private unwrittenSince: number | null = null
  /** `passedTo` when the ledger was opened. Decrees up to here may have been lost to damage. */
  private readonly openedPassedTo: number
  /** Which decrees the ledger's files held when it was opened. */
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

  checkInvariants(): void {
    const { heldTo, missingAfter, passedTo, entries } = this
    invariant(
      heldTo <= missingAfter && missingAfter <= passedTo && passedTo <= this.knownTo,
      'heldTo <= missingAfter <= passedTo <= knownTo',
    )
    invariant(
      this.passedToSynced <= this.passedToWritten && this.passedToWritten <= passedTo,
      'the commit index is known, then written, then synced',
    )
    invariant(!entries.has(heldTo), 'a decree leaves the buffer when it is handed to the law')
    invariant(
      passedTo <= Math.max(heldTo, this.lostTo) || entries.get(passedTo)?.passed === true,
      'the commit index covers only decrees that are present and have passed',
    )
    invariant(entries.size > 0 || this.entryBytes === 0, 'an empty buffer has no bytes')
  }

  // Lookups.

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

  /**
   * Returns the end of a range, starting at `number`, over which {@link hasPassed} is constant. The range need not be
   * maximal.
   */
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

  /**
   * The durable commit index: the `heldTo` that a restart would recover. It can be lower than `heldTo`, because the
   * commit index is written to the ledger lazily.
   */
  get durableTo(): number {
    return Math.min(this.heldTo, this.passedToSynced)
  }

  /** How full the buffer of entries above heldTo is, per mille. */
  get bufferFill(): number {
    return Math.min(FULL, Math.floor(FULL * this.context.shareOfBuffer(this.entries.size, this.entryBytes)))
  }

  /**
   * Whether the buffer is full. Until it drains, this priest votes only for the α (pipeline depth) decrees after
   * `heldTo`.
   */
  get isBufferFull(): boolean {
    return this.bufferFill === FULL
  }

  // Gaps, and decrees lost to damage.

  /** This priest has every decree up to this number; fetching starts after it. */
  get missingAfter(): number {
    for (let number = this.heldTo + 1; number <= this.lostTo; number++) {
      if (!this.entries.has(number)) return number - 1
    }
    return this.passedTo
  }

  /** Decrees up to this number had passed before the ledger was opened, so only they can have been lost to damage. */
  get lostTo(): number {
    return Math.min(this.openedPassedTo, this.passedTo)
  }

  /**
   * Whether a passed decree is unavailable because of ledger damage. Either it was destroyed, or it follows a destroyed
   * decree and has not been read from disk yet.
   * @param number at most {@link lostTo}
   */
  isLost(number: number): boolean {
    return number > this.heldTo && !this.entries.has(number)
  }

  /** Whether the ledger's files held this passed decree when they were opened, so it need not be written again. */
  isInPages(number: number): boolean {
    return holdsDecree(this.pages, number)
  }

  // Votes, and what is known to have passed.

  /** Step 4: records this priest's votes, written at ledger `position`. The run must start above `passedTo`. */
  recordVotes(run: Run, ballot: Ballot, position: number): void {
    invariant(run.from > this.passedTo, 'nobody votes for a number that has passed')
    forEachDecree(run, (decree, from, to) => this.setEntry(from, { ballot, decree, position, passed: false }, to))
    // The announcement that these decrees passed may have overtaken their BeginBallot. If so, mark them now.
    if (this.announced !== null && run.from <= this.announced.to && sameBallot(this.announced.ballot, ballot))
      this.passVotesIn(ballot, run.from, Math.min(lastOf(run), this.announced.to))
  }

  /** Marks the entries numbered `from` to `to` as passed, once this priest's own ballot has counted their majority. */
  pass(from: number, to: number): void {
    this.entries.forEachCut(from, to, (value) => {
      value.passed = true
    })
  }

  /**
   * Step 6: handles the commit index `to` announced in `ballot`. Marks as passed only entries that this priest voted
   * for in that same ballot, since a vote in another ballot may be for a different decree.
   */
  success(ballot: Ballot, to: number): void {
    if (to > this.knownTo) this.knownTo = to
    const before = this.announced
    const order = compareBallots(ballot, before?.ballot ?? null)
    const heardTo = before !== null && order === 0 ? before.to : 0
    if (to <= heardTo) return
    if (order >= 0) this.announced = { ballot, to }
    this.passVotesIn(ballot, Math.max(this.passedTo, heardTo) + 1, to)
    this.advance()
  }

  /** Marks this priest's votes in `ballot` as passed, because that ballot's commit index covers them. */
  private passVotesIn(ballot: Ballot, from: number, to: number): void {
    this.entries.forEachCut(from, to, (value, first, last) => {
      if (value.passed || !sameBallot(value.ballot, ballot)) return
      this.onLearnt(value.decree, first, last)
      value.passed = true
    })
  }

  /** Stores decrees that a peer reports as passed, skipping the write for those already in the ledger. */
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

  /**
   * Returns whether the ledger already has `decree` for these numbers, and if so marks them as passed. The range must
   * end within `sameToWhenLearning(from)`.
   */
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

  /** Returns the end of a range, starting at `number`, that `isWrittenBefore` can treat as one unit. */
  private sameToWhenLearning(number: number): number {
    if (number <= this.heldTo) return this.heldTo
    return number <= this.pages.writtenTo ? number : this.entries.sameTo(number)
  }

  /** Called after an fsync has advanced `context.synced`. */
  synced(): void {
    const unsynced = this.passedToUnsynced
    while (unsynced[0] !== undefined && unsynced[0].position <= this.context.synced) {
      this.passedToSynced = unsynced[0].number
      unsynced.shift()
    }
    this.advance()
  }

  /**
   * Advances `passedTo` (the commit index) over passed entries, and `heldTo` over those that are also synced. Hands the
   * latter to the law to apply.
   */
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
    // Catch-up may deliver decrees faster than the law applies them. Count them as apply lag until the law next reports
    // its real lag.
    if (this.learntTo > heldBefore) this.context.lawBehind += this.heldTo - heldBefore
  }

  /** Deadline for writing the PassedTo record on its own, monotonic ms. */
  get writeDueAt(): number {
    return (this.unwrittenSince ?? Number.POSITIVE_INFINITY) + this.context.timing.passedToMs
  }

  /**
   * Writes the commit index (`passedTo`) to the ledger if it has changed. If no other record is being written, waits up
   * to `passedToMs` for one to share the fsync.
   * @param atOnce write without waiting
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
