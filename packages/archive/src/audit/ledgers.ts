import {
  type Disk,
  isFileError,
  type LedgerReading,
  type RecordReader,
  readLedger,
  readRecords,
  type WrittenRecord,
} from '@paxon/ledger'
import {
  type Ballot,
  type Birth,
  ballotText,
  compareBallots,
  type Legislator,
  type Name,
  sameBallot,
} from '@paxon/synod'
import type { Findings } from './findings.ts'
import { ContestedNumbers, decreeKey, VoteTable } from './votes.ts'

/** A priest whose ledger is under audit. */
export interface AuditedPriest {
  readonly name: Name
  readonly birth: Birth | null
  readonly reading: LedgerReading
  /** Every ballot that the ledger has promised, as `ballotText`. A later promise does not excuse a missing one. */
  readonly promised: ReadonlySet<string>
  /** Promises below this ballot may have been truncated. Null if none was. */
  readonly promisedFrom: Ballot | null
  /**
   * Whether the ledger is undamaged and has lost nothing since it was first read. If so, a record that is missing was
   * either never written, or removed by normal truncation.
   */
  readonly isWhole: boolean
}

/** Reports whether the ledger still has every vote that its priest cast for `number`. */
export const tellsOf = ({ isWhole, reading }: AuditedPriest, number: number): boolean =>
  isWhole && number >= reading.votesFrom

/** Whether this ledger was ever on the roll, from the founding or through a later decree. */
export const hadSeat = ({ birth, reading: { durableState } }: AuditedPriest): boolean =>
  durableState.incarnation !== null || durableState.founding?.roll.some((seat) => seat.birth === birth) === true

/** What a ledger held when the audit began. While priests are running, other ledgers may be read much later. */
export interface LedgerExtent {
  readonly batch: number
  readonly passedTo: number
}

interface ReadPriest extends AuditedPriest {
  /** Whether records may have disappeared since the first pass. */
  isLost: boolean
  /** The second pass over the ledger, which collects its votes. */
  readonly again: LedgerScan
  /** The first and the last batch that had records when the ledger was first read. */
  readonly firstBatch: number
  readonly lastBatch: number
  /** Each step reads one segment file; null once all have been read. */
  pages: Iterator<void> | null
}

/**
 * All ledgers of a parliament, each read twice. The first pass checks a ledger by itself. The second reads all ledgers
 * in lockstep, one segment file at a time, because the votes of a long history do not fit in memory.
 *
 * The second pass reads a ledger until it marks the current decree number as passed. No vote for that number should
 * follow the mark. Any that does was already collected in the first pass.
 */
export class AuditedLedgers {
  readonly votes = new VoteTable()
  readonly contested = new ContestedNumbers()
  promises = 0
  private readonly read: ReadPriest[] = []
  private readonly disk: Disk
  private readonly dir: string
  private readonly findings: Findings

  /** @param extents how far each ledger reached when the audit began, by priest name */
  constructor(disk: Disk, dir: string, extents: ReadonlyMap<Name, LedgerExtent>, findings: Findings) {
    this.disk = disk
    this.dir = dir
    this.findings = findings
    for (const [name, extent] of extents) this.readFirst(name, extent)
  }

  /** The priests whose ledgers still existed when they were read. */
  get priests(): readonly AuditedPriest[] {
    return this.read
  }

  /** Loads the votes for `number` into `votes`, and drops earlier ones. Call it with ascending numbers. */
  advanceTo(number: number): void {
    this.votes.forget(number - 1)
    for (const [place, priest] of this.read.entries())
      while (priest.pages !== null && priest.again.settledTo < number) this.readPage(priest, priest.pages, place)
  }

  private readFirst(name: Name, extent: LedgerExtent): void {
    const { findings, read, disk } = this
    const folder = `${this.dir}/${name}`
    const scan = new LedgerScan(name, extent, { votes: 'late', contested: this.contested })
    const reading = readLedger(disk, folder, scan)
    if (reading === null) return
    scan.reportTo(findings)
    scan.addVotesTo(this.votes, read.length)
    this.promises += scan.promises
    const { durableState, findings: damage, me } = reading
    if (reading.doubt !== null && !reading.endsEarly)
      findings.add('ledger', null, `the ledger of ${name} cannot be believed: ${reading.doubt}`)
    // If the end of a ledger is damaged, its last batch is unknown.
    const lastBatch = reading.batch === 0 ? Number.POSITIVE_INFINITY : reading.batch
    const again = new LedgerScan(name, extent, { votes: 'timely', lastBatch })
    const birth = me?.birth ?? null
    const priest: ReadPriest = {
      name,
      birth,
      reading,
      promised: scan.promised,
      promisedFrom: reading.keptFrom === 1 ? null : (scan.firstPromise ?? durableState.nextBal),
      isLost: false,
      again,
      firstBatch: scan.firstBatch,
      lastBatch: scan.batch,
      pages: readRecords(disk, folder, birth, again),
      // A getter, since damage or a loss may be found later, while the decrees are read.
      get isWhole() {
        return damage.length === 0 && durableState.holes.length === 0 && !this.isLost && !reading.wasCutSince
      },
    }
    read.push(priest)
    if (priest.isWhole && durableState.nextBal !== null && !hadSeat(priest))
      findings.add('never back', null, `the ledger of ${name} promises or votes, though it never had a seat`)
  }

  private readPage(priest: ReadPriest, pages: Iterator<void>, place: number): void {
    const { again, firstBatch, lastBatch, reading } = priest
    try {
      if (pages.next().done === true) priest.pages = null
    } catch (error) {
      if (!isFileError(error)) throw error
      priest.pages = null
    }
    again.addVotesTo(this.votes, place)
    // Detect a truncation during the audit: the ledger now starts later than it did in the first pass.
    const isCutAgain = again.startsLate && (reading.keptFrom === 1 || again.firstBatch !== firstBatch)
    if (isCutAgain || again.hasGap || (priest.pages === null && again.batch < lastBatch)) priest.isLost = true
  }
}

interface ScanOptions {
  /**
   * Which votes to keep: `late` ones, for numbers that the ledger had already marked as passed; `timely` ones, the
   * rest; or `all`.
   */
  readonly votes?: 'late' | 'timely' | 'all'
  /** Receives every vote, whatever `votes` says. */
  readonly contested?: ContestedNumbers | null
  /** Later batches are skipped. */
  readonly lastBatch?: number
}

interface Vote {
  readonly number: number
  readonly ballot: Ballot
  readonly decree: string
  readonly quorum: readonly Legislator[] | null
  readonly wasBegunBefore: boolean
  readonly wasVotedBefore: boolean
}

/** A ledger record that contradicts an earlier one. */
interface Regression {
  readonly text: string
  readonly place: string
}

/**
 * Scans one ledger, collects its votes, and checks that the paper's durable variables (lastTried, nextBal and prevVote,
 * section 2.3) never decrease.
 */
export class LedgerScan implements RecordReader {
  readonly name: string
  promises = 0
  /** The promised ballots, as `ballotText`, including those promised implicitly by a vote. */
  promised = new Set<string>()
  /** The highest commit index read so far. */
  settledTo = 0
  /** The first and the last batch with records that were read; 0 where there was none. */
  firstBatch = 0
  batch = 0
  /** The first promise that was read. */
  firstPromise: Ballot | null = null
  /** Whether records are missing before the first one read. */
  startsLate = false
  /** Whether records are missing after the first one read. */
  hasGap = false
  private lastTried: Ballot | null = null
  /** Whether missing records may have raised `lastTried`. */
  private mayHaveTried = false
  private nextBal: Ballot | null = null
  private passedTo = 0
  private begun: { readonly ballot: Ballot; readonly quorum: readonly Legislator[]; readonly batch: number } | null =
    null
  private votes: Vote[] = []
  private regressions: Regression[] = []
  private readonly extent: LedgerExtent
  private readonly options: Required<ScanOptions>

  constructor(name: string, extent: LedgerExtent, options: ScanOptions = {}) {
    this.name = name
    this.extent = extent
    this.options = { votes: 'all', contested: null, lastBatch: Number.POSITIVE_INFINITY, ...options }
  }

  begin(): void {
    this.promises = 0
    this.promised = new Set()
    this.settledTo = 0
    this.firstBatch = 0
    this.batch = 0
    this.firstPromise = null
    this.startsLate = false
    this.hasGap = false
    this.lastTried = null
    this.mayHaveTried = false
    this.nextBal = null
    this.passedTo = 0
    this.begun = null
    this.votes = []
    this.regressions = []
  }

  missing(): void {
    if (this.batch === 0) this.startsLate = true
    else this.hasGap = true
    this.mayHaveTried = true
    this.begun = null
  }

  see({ record, batch, page, offset }: WrittenRecord): void {
    const { votes, contested, lastBatch } = this.options
    if (batch > lastBatch) return
    if (this.firstBatch === 0) this.firstBatch = batch
    this.batch = batch
    const regress = (text: string) => this.regressions.push({ text, place: `${page} at ${offset}` })
    switch (record.type) {
      case 'LastTried': {
        const { ballot } = record
        if (ballot.by.name !== this.name) regress(`begins ${ballotText(ballot)}, which is not its own`)
        if (compareBallots(ballot, this.lastTried) <= 0)
          regress(`begins ${ballotText(ballot)} after it had begun ${ballotText(this.lastTried)}`)
        this.lastTried = ballot
        this.mayHaveTried = false
        return
      }
      case 'NextBal':
        this.promises += 1
        if (compareBallots(record.ballot, this.nextBal) <= 0)
          regress(`promises ${ballotText(record.ballot)} after it had promised ${ballotText(this.nextBal)}`)
        this.promise(record.ballot)
        return
      case 'Begun': {
        const { ballot, quorum } = record
        if (!this.mayHaveTried && !sameBallot(ballot, this.lastTried))
          regress(`notes a quorum of ${ballotText(ballot)} while its last ballot is ${ballotText(this.lastTried)}`)
        this.begun = { ballot, quorum, batch }
        return
      }
      case 'Voted': {
        const { ballot, from, decrees } = record
        if (compareBallots(ballot, this.nextBal) < 0)
          regress(`votes in ${ballotText(ballot)} after it had promised ${ballotText(this.nextBal)}`)
        else if (!sameBallot(ballot, this.nextBal)) this.promise(ballot)
        const begun = this.begun !== null && sameBallot(this.begun.ballot, ballot) ? this.begun : null
        const wasVotedBefore = batch <= this.extent.batch
        const wasBegunBefore = begun !== null && begun.batch <= this.extent.batch && wasVotedBefore
        const quorum = begun?.quorum ?? null
        contested?.add(ballot, from, decrees)
        for (const [i, decree] of decrees.entries()) {
          const number = from + i
          const kind = number <= this.settledTo ? 'late' : 'timely'
          if (votes !== 'all' && votes !== kind) continue
          this.votes.push({ number, ballot, decree: decreeKey(decree), quorum, wasBegunBefore, wasVotedBefore })
        }
        return
      }
      case 'PassedTo':
        if (record.number < this.passedTo)
          regress(`knows ${record.number} as passed after it had known ${this.passedTo}`)
        this.passedTo = record.number
        this.settledTo = Math.max(this.settledTo, record.number)
        return
      default:
        return
    }
  }

  private promise(ballot: Ballot): void {
    this.nextBal = ballot
    this.firstPromise ??= ballot
    this.promised.add(ballotText(ballot))
  }

  reportTo(findings: Findings): void {
    for (const { text, place } of this.regressions)
      findings.add('never back', null, `the ledger of ${this.name} ${text}`, () => [`${this.name}: ${place}`])
  }

  /** @param place this ledger's index among the audited priests */
  addVotesTo(table: VoteTable, place: number): void {
    for (const { number, ballot, decree, quorum, wasBegunBefore, wasVotedBefore } of this.votes) {
      const entry = table.add(place, number, ballot, decree)
      if (wasVotedBefore) entry.wasVotedBefore = true
      if (quorum === null) continue
      entry.quorum = quorum
      entry.wasBegunBefore = wasBegunBefore
    }
    this.votes = []
  }
}
