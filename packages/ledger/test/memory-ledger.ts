import {
  applyRecord,
  type Decree,
  type DurableState,
  emptyDurableState,
  forEachReplaced,
  heldToOf,
  type Identity,
  type LedgerRecord,
  partOf,
  type Run,
} from '@paxon/synod'
import { copyOfState } from '../src/file/checkpoint.js'
import { CutError, type Ledger, type Opened, type ReadError } from '../src/ledger.js'
import { MemorySnapshots } from './snapshots/memory-snapshots.js'

export interface MemoryLedgerOptions {
  readonly me: Identity
  /** Calls back, but not in the same turn. */
  readonly later: (call: () => void) => void
  readonly now: () => number
}

/** A ledger in memory, for tests that decide when each sync and each read ends: each is one call of `later`. */
export class MemoryLedger implements Ledger {
  readonly opened: Opened
  onSynced: Ledger['onSynced'] = () => undefined
  onFailed: Ledger['onFailed'] = () => undefined
  bytes = 0
  readonly freeBytes = Number.POSITIVE_INFINITY
  readonly snapshots: MemorySnapshots
  keptFrom = 1
  private readonly options: MemoryLedgerOptions
  private readonly state: DurableState = emptyDurableState()
  private readonly decrees = new Map<number, Decree>()
  private gathered: LedgerRecord[] = []
  private appended = 0
  /** The position of the last record that was not ignored. Once the ledger is being closed, records are ignored. */
  private acceptedTo = 0
  private batch = 0
  heldTo = 0
  private beganAt: number | null = null
  private isClosing = false
  private isAbandoned = false

  constructor(options: MemoryLedgerOptions) {
    this.options = options
    this.snapshots = new MemorySnapshots(options.later)
    this.opened = {
      case: 'new',
      findings: [],
      me: options.me,
      parliament: null,
      start: 1,
      batch: 0,
      format: 1,
      snapshot: null,
      lacksSnapshot: false,
    }
  }

  get durableState(): DurableState {
    return copyOfState(this.state)
  }

  get syncingSince(): number | null {
    return this.beganAt
  }

  raiseFormat(): void {}

  cut(before: number, historyBytes = 0): void {
    const keptFrom = Math.min(before, this.snapshots.firstNeeded, this.heldTo + 1)
    for (; this.keptFrom < keptFrom; this.keptFrom++) {
      const bytes = this.decrees.get(this.keptFrom)?.length ?? 0
      if (this.bytes - bytes < historyBytes) return
      this.bytes -= bytes
      this.decrees.delete(this.keptFrom)
    }
  }

  append(records: readonly LedgerRecord[]): number {
    this.appended += records.length
    if (!this.isClosing) {
      this.gathered.push(...records)
      this.acceptedTo = this.appended
    }
    return this.appended
  }

  flush(): void {
    if (this.beganAt !== null || this.gathered.length === 0) return
    this.beganAt = this.options.now()
    const records = this.gathered
    const position = this.acceptedTo
    this.gathered = []
    this.options.later(() => this.sync(records, position))
  }

  read(after: number, maxBytes: number, done: (run: Run, error: ReadError | null) => void): void {
    const decrees: Decree[] = []
    const error = after + 1 < this.keptFrom ? new CutError(after + 1, this.keptFrom) : null
    let size = 0
    for (let number = after + 1; number <= this.heldTo; number++) {
      const decree = this.decrees.get(number)
      if (decree === undefined || (decrees.length > 0 && size + decree.length > maxBytes)) break
      decrees.push(decree)
      size += decree.length
    }
    this.options.later(() => done({ from: after + 1, decrees }, error))
  }

  close(done: () => void): void {
    this.isClosing = true
    this.flush()
    this.options.later(() => (this.beganAt === null ? done() : this.close(done)))
  }

  abandon(): void {
    this.isClosing = true
    this.isAbandoned = true
    this.gathered = []
    this.beganAt = null
  }

  private sync(records: readonly LedgerRecord[], position: number): void {
    if (this.isAbandoned) return
    for (const record of records) this.apply(record)
    this.beganAt = null
    this.batch += 1
    this.heldTo = heldToOf(this.state)
    this.onSynced(position, this.batch, 0)
    this.flush()
  }

  private apply(record: LedgerRecord): void {
    if ('decrees' in record) {
      const ballot = record.type === 'Voted' ? record.ballot : null
      forEachReplaced(this.state, record, ballot, (replaces, first, last) => {
        if (!replaces) return
        for (const [index, decree] of partOf(record, first, last).decrees.entries()) {
          this.decrees.set(first + index, decree)
          this.bytes += decree.length
        }
      })
    }
    applyRecord(this.state, record)
  }
}
