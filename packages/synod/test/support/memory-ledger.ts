import {
  applyRecord,
  type Birth,
  birthOf,
  type Decree,
  type DurableState,
  emptyDurableState,
  heldToOf,
  holdsDecree,
  type LedgerRecord,
  replacesEntry,
} from '../../src/index.ts'

/** What an opened ledger holds. */
export interface Opened {
  readonly birth: Birth
  readonly durableState: DurableState
  /** The decrees that it holds as passed, from 1. */
  readonly held: readonly Decree[]
}

/** The result of reading the first `records` durable records. */
interface Contents {
  readonly state: DurableState
  /** The latest decree that was written for each number, whether it has passed or not. */
  readonly decrees: Map<number, Decree>
  /** The decrees up to here are only in the snapshot. */
  cutTo: number
  records: number
  changes: number
}

/** Damage or a snapshot, which came when `at` records were durable. */
interface Change {
  readonly at: number
  readonly apply: (contents: Contents) => void
}

/**
 * A ledger in memory. It forgets what was not synced, can be damaged, cut at a snapshot or replaced by an older copy,
 * and gets a new birth when it is in doubt.
 */
export class MemoryLedger {
  birth: Birth
  durable: LedgerRecord[] = []
  unsynced: LedgerRecord[] = []
  /** How many records were written since the start, and how many of them are durable. */
  position = 0
  synced = 0
  /**
   * The last batch of this birth that peers have heard of, and the last one that they had heard of when it was opened.
   */
  remembered = 0
  private rememberedBefore = 0
  /** How many records were durable after each batch. */
  private batches: number[] = []
  private changes: Change[] = []
  private contents = emptyContents()
  /** Its pages cannot be read. */
  isUnreadable = false

  constructor(birth: Birth) {
    this.birth = birth
  }

  /** The last synced batch. */
  get batch(): number {
    return this.batches.length
  }

  get rememberedAs(): { remembers: number; remembersBefore: number; remembersLater: boolean } {
    return { remembers: this.remembered, remembersBefore: this.rememberedBefore, remembersLater: false }
  }

  /** Peers have heard of a later batch than it holds. */
  get isBehind(): boolean {
    return this.batch < this.remembered
  }

  write(records: readonly LedgerRecord[]): void {
    this.unsynced.push(...records)
    this.position += records.length
  }

  /** Makes the oldest `count` unsynced records durable, as one batch, and returns them. */
  sync(count = this.unsynced.length): LedgerRecord[] {
    const synced = this.unsynced.splice(0, count)
    this.durable.push(...synced)
    this.synced += synced.length
    this.batches.push(this.durable.length)
    this.remembered = Math.max(this.remembered, this.batch)
    return synced
  }

  /** Replaces it by a copy from when it had so many batches. */
  putBack(batch: number): void {
    this.batches = this.batches.slice(0, batch)
    this.durable = this.durable.slice(0, this.batches[batch - 1] ?? 0)
    this.changes = this.changes.filter(({ at }) => at <= this.durable.length)
    this.contents = emptyContents()
  }

  /** Loses these passed decrees to damage. Everything else that it held is restated in a page header. */
  lose(...holes: DurableState['holes']): void {
    this.change(({ state }) => {
      state.holes = [...holes]
    })
  }

  /**
   * Stores a snapshot after these decrees, and drops them from the pages. If the ledger lacks some of them, it skips
   * ahead and drops its votes for those numbers too, as `goOnFrom` in the package `ledger` does.
   */
  takeSnapshot(passed: readonly Decree[]): void {
    const snapshot = [...passed]
    const number = snapshot.length
    this.change((contents) => {
      const { state, decrees } = contents
      for (const [i, decree] of snapshot.entries()) decrees.set(i + 1, decree)
      contents.cutTo = Math.max(contents.cutTo, number)
      state.holes = state.holes.flatMap(({ from, to }) => (to > number ? { from: Math.max(from, number + 1), to } : []))
      state.writtenTo = Math.max(state.writtenTo, number)
      state.entries.delete(1, number)
      applyRecord(state, { type: 'PassedTo', number })
    })
  }

  private change(apply: Change['apply']): void {
    this.changes.push({ at: this.durable.length, apply })
  }

  /** What a restart would find. */
  get state(): Readonly<DurableState> {
    return this.read().state
  }

  /** The decrees that its snapshot replaces, from 1. */
  get snapshot(): readonly Decree[] {
    return this.decreesUpTo(this.read().cutTo)
  }

  /** The passed decrees that its pages hold in a row after this number, and at most so many. */
  page(after: number, atMost: number): Decree[] {
    const { state, cutTo } = this.read()
    const page: Decree[] = []
    if (after < cutTo) return page
    for (let number = after + 1; page.length < atMost && holdsDecree(state, number); number++)
      page.push(this.decree(number))
    return page
  }

  /** The passed decrees that it can give to its own priest, from 1. */
  get held(): readonly Decree[] {
    return this.isUnreadable ? [] : this.decreesUpTo(heldToOf(this.state))
  }

  /** Everything is lost, and a new ledger takes its place. */
  wipe(): void {
    this.renew()
    this.unsynced = []
  }

  private renew(): void {
    this.birth = birthOf((BigInt(`0x${this.birth}`) + 0x100n).toString(16).padStart(16, '0'))
    this.durable = []
    this.batches = []
    this.changes = []
    this.contents = emptyContents()
    this.remembered = 0
  }

  /** Opens it. If it has noted that it is in doubt, a new ledger takes its place, which knows only the reason. */
  open(): Opened {
    this.unsynced = []
    this.position = 0
    this.synced = 0
    const doubt = this.durable.find((record) => record.type === 'Doubted')
    if (doubt !== undefined) this.renew()
    this.rememberedBefore = this.remembered
    const { state } = this
    const durableState = { ...state, holes: [...state.holes], doubted: doubt?.why ?? null }
    return { birth: this.birth, durableState, held: this.decreesUpTo(heldToOf(state)) }
  }

  private decreesUpTo(last: number): Decree[] {
    return Array.from({ length: last }, (_, i) => this.decree(i + 1))
  }

  private decree(number: number): Decree {
    const decree = this.contents.decrees.get(number)
    if (decree === undefined) throw new Error(`the ledger says that it holds ${number}, and does not`)
    return decree
  }

  /** Reads the records and changes that have come since the last call, in their order. */
  private read(): Contents {
    const { contents } = this
    for (;;) {
      const change = this.changes[contents.changes]
      const record = this.durable[contents.records]
      if (change?.at === contents.records) {
        change.apply(contents)
        contents.changes += 1
      } else if (record !== undefined) {
        readRecord(contents, record)
        contents.records += 1
      } else return contents
    }
  }
}

function emptyContents(): Contents {
  return { state: emptyDurableState(), decrees: new Map(), cutTo: 0, records: 0, changes: 0 }
}

function readRecord({ state, decrees }: Contents, record: LedgerRecord): void {
  if (record.type === 'Voted' || record.type === 'Learnt') {
    const ballot = record.type === 'Voted' ? record.ballot : null
    for (const [i, decree] of record.decrees.entries())
      if (replacesEntry(state, record.from + i, ballot)) decrees.set(record.from + i, decree)
  }
  applyRecord(state, record)
}
