import { createHash } from 'node:crypto'
import { FIRST_LEVEL, SHORT_CHAIN_LEVEL, WHOLE_BLOCKS_LEVEL } from '@paxon/law'
import {
  applyRecord,
  type Ballot,
  birthOf,
  type DurableState,
  emptyDurableState,
  type Founding,
  type LedgerRecord,
  nameOf,
  type Run,
  replacesEntry,
} from '@paxon/synod'
import { chanceOf } from '../../../testing/chance.ts'
import {
  type BlockFate,
  type Ledger,
  type NodeDisk,
  type OpenResult,
  openLedger,
  SimulatedDisk,
  type SnapshotInfo,
  type SnapshotWriter,
} from '../src/index.ts'

/** What the tests of this package share. */

/** Calls that were put off, done when the test says so. */
export class Queue {
  private calls: (() => void)[] = []

  readonly later = (call: () => void): void => {
    this.calls.push(call)
  }

  /** Does all that is put off, and what that puts off. */
  run(): void {
    for (let call = this.calls.shift(); call !== undefined; call = this.calls.shift()) call()
  }

  /** Does the first that is put off. */
  runOne(): void {
    this.calls.shift()?.()
  }

  /** Takes out all that is put off, until the returned function puts it behind what was put off since. */
  setAside(): () => void {
    const aside = this.calls
    this.calls = []
    return () => this.calls.push(...aside)
  }

  drop(): void {
    this.calls = []
  }
}

export const ALPHA = nameOf('alpha')
export const FOLDER = 'island/alpha'
export const PAGES = `${FOLDER}/ledger`
export const SNAPSHOTS = `${FOLDER}/snapshots`
export const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)
export const ballot = (round: number, name = 'alpha', incarnation = 1): Ballot => ({
  round,
  by: { name: nameOf(name), incarnation },
})

export const FOUNDING: Founding = {
  parliament: '00112233445566778899aabbccddeeff',
  roll: [{ name: ALPHA, incarnation: 1, birth: birthOf('00000000000000b1'), weight: 1 }],
  alpha: 4096,
  law: { name: 'key-value', version: 1 },
  format: 1,
}

export const voted = (round: number, from: number, ...decrees: string[]): LedgerRecord => ({
  type: 'Voted',
  ballot: ballot(round),
  from,
  decrees: decrees.map(bytesOf),
})
export const learnt = (from: number, ...decrees: string[]): LedgerRecord => ({
  type: 'Learnt',
  from,
  decrees: decrees.map(bytesOf),
})
export const passedTo = (number: number): LedgerRecord => ({ type: 'PassedTo', number })
export const promised = (round: number): LedgerRecord => ({ type: 'NextBal', ballot: ballot(round) })

/** Opens alpha's ledger on a disk of this machine. */
export const openOn = (disk: NodeDisk, folder: string): Promise<OpenResult> =>
  new Promise((done) => {
    openLedger(
      {
        disk,
        folder,
        name: ALPHA,
        drawBirth: () => birthOf('00000000000000b1'),
        now: () => performance.now(),
        later: (call) => setImmediate(call),
        pageBytes: 64 * 1024,
      },
      done,
    )
  })

/** One format for each kind of chain and layout. */
export const FORMATS = [FIRST_LEVEL, SHORT_CHAIN_LEVEL, WHOLE_BLOCKS_LEVEL]

/** A simulated machine with one priest's ledger. */
export class Machine {
  readonly queue = new Queue()
  disk: SimulatedDisk
  readonly pageBytes: number
  keepsAll = false
  /** Each ledger that is opened is raised to it. */
  format = FIRST_LEVEL
  private births: number

  /** @param births how many births were drawn before: those of two machines can be made to differ */
  constructor(seed = 1, pageBytes = 32 * 1024, births = 0) {
    this.births = births
    this.disk = new SimulatedDisk({ random: chanceOf(seed), later: this.queue.later })
    this.pageBytes = pageBytes
  }

  tryOpen(name = ALPHA, isWanted = () => true): OpenResult | null {
    let found: OpenResult | null = null
    openLedger(
      {
        disk: this.disk,
        folder: FOLDER,
        name,
        drawBirth: () => {
          this.births += 1
          return birthOf(`00000000000000b${this.births}`)
        },
        now: () => 0,
        later: this.queue.later,
        pageBytes: this.pageBytes,
        isWanted,
        keepsAll: this.keepsAll,
      },
      (result) => {
        found = result
        if (result.ok) result.ledger.raiseFormat(this.format)
      },
    )
    this.queue.run()
    return found
  }

  open(): Ledger {
    const result = this.tryOpen()
    if (result === null) throw new Error('the opening never ended')
    if (!result.ok) throw result.error
    return result.ledger
  }

  /** Writes records and waits until they are synced. */
  write(ledger: Ledger, ...records: LedgerRecord[]): void {
    let isSynced = false
    const position = ledger.append(records)
    ledger.onSynced = (upTo) => {
      isSynced ||= upTo >= position
    }
    ledger.flush()
    this.queue.run()
    if (!isSynced) throw new Error('the records were never synced')
  }

  read(ledger: Ledger, after: number, maxBytes = 1_000): Run {
    let found: Run | null = null
    ledger.read(after, maxBytes, (run) => {
      found = run
    })
    this.queue.run()
    if (found === null) throw new Error('the read never ended')
    return found
  }

  /** All decrees from 1 on, as texts. */
  readAll(ledger: Ledger, maxBytes = 1_000): string[] {
    const decrees: string[] = []
    for (;;) {
      const run = this.read(ledger, decrees.length, maxBytes)
      if (run.decrees.length === 0) return decrees
      decrees.push(...run.decrees.map(textOf))
    }
  }

  kill(): void {
    this.disk.kill()
    this.queue.drop()
  }

  crash(fateOf?: BlockFate): void {
    this.disk.crash(fateOf)
    this.queue.drop()
  }

  /** The machine goes down, and all that was not synced is lost. */
  loseUnsynced(): void {
    this.disk = this.disk.asSynced()
    this.crash()
  }

  bytes(page: number): Buffer {
    return Buffer.from(this.disk.read(this.page(page), 0, this.disk.size(this.page(page))))
  }

  /** The place of a text in a page. */
  placeOf(page: number, text: string): number {
    const place = this.bytes(page).indexOf(text)
    if (place < 0) throw new Error(`no "${text}" in page ${page}`)
    return place
  }

  /** Puts another page where this one is. */
  replace(page: number, bytes: Uint8Array): void {
    this.disk.create(this.page(page)).write(bytes, 0)
  }

  page(number: number): string {
    return `${PAGES}/${String(number).padStart(8, '0')}.page`
  }
}

export const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)

/** The format from which on a ledger can be cut. */
export const CUT_FORMAT = 3

/** A state of a law: other bytes for each number, which take several pieces of a file. */
export const lawAt = (number: number, bytes = 300_000): Uint8Array =>
  new Uint8Array(bytes).fill(number).fill(0, 300_000, 301_000)

export const digestOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex').slice(0, 32)

/** Gives a snapshot to a writer in a few pieces. Null where it could not be finished. */
export function finishSnapshot(
  machine: Machine,
  writer: SnapshotWriter,
  bytes: Uint8Array,
  run = () => machine.queue.run(),
): SnapshotInfo | null {
  let finished: SnapshotInfo | null = null
  const writeFrom = (offset: number): void => {
    if (offset >= bytes.length) return writer.finish((info) => (finished = info))
    const piece = bytes.subarray(offset, offset + 250_000)
    writer.write(piece, (error) => error === null && writeFrom(offset + piece.length))
  }
  writeFrom(writer.offset)
  run()
  return finished
}

/** Writes a snapshot of the law at this number, on which a majority agrees. */
export function saveAgreed(machine: Machine, ledger: Ledger, number: number): void {
  finishSnapshot(machine, ledger.snapshots.write(number), lawAt(number))
  ledger.snapshots.agree(number)
  machine.queue.run()
}

/** Receives the snapshot of this number from another priest. */
export function receiveAgreed(machine: Machine, ledger: Ledger, number: number): SnapshotInfo | null {
  const bytes = lawAt(number)
  const writer = ledger.snapshots.receive({ number, digest: digestOf(bytes), bytes: bytes.length })
  return finishSnapshot(machine, writer, bytes)
}

/** The digest of all that can be read of a snapshot; null where some of it cannot be read. */
export function readDigest(machine: Machine, ledger: Ledger, number: number): string | null {
  const hash = createHash('sha256')
  let isWhole = false
  const readFrom = (offset: number): void =>
    ledger.snapshots.read(number, offset, 100_000, (piece) => {
      isWhole = piece?.length === 0
      if (piece === null || piece.length === 0) return
      hash.update(piece)
      readFrom(offset + piece.length)
    })
  readFrom(0)
  machine.queue.run()
  return isWhole ? hash.digest('hex').slice(0, 32) : null
}

/** What a ledger must hold, kept the simple way: a second implementation of the state and the index. */
export class Model {
  readonly state: DurableState = emptyDurableState()
  readonly passed = new Map<number, string>()

  constructor(records: readonly LedgerRecord[] = []) {
    for (const record of records) this.applyRecord(record)
  }

  applyRecord(record: LedgerRecord): void {
    const texts = new Map([...this.state.entries].map(([number, entry]) => [number, textOf(entry.decree)]))
    if ('decrees' in record) {
      const by = record.type === 'Voted' ? record.ballot : null
      for (const [index, decree] of record.decrees.entries())
        if (replacesEntry(this.state, record.from + index, by)) texts.set(record.from + index, textOf(decree))
    }
    applyRecord(this.state, record)
    for (const [number, text] of texts) if (number <= this.state.writtenTo) this.passed.set(number, text)
  }

  decrees(): string[] {
    return Array.from({ length: this.state.writtenTo }, (_, index) => this.passed.get(index + 1) ?? 'nothing')
  }
}

/** The state in a form that can be compared and printed. */
export const plain = (state: DurableState): unknown => ({
  ...state,
  entries: [...state.entries]
    .sort(([a], [b]) => a - b)
    .map(([number, entry]) => [number, entry.ballot, textOf(entry.decree)]),
  addresses: [...state.addresses],
})

/** What a ledger must hold after its process or its machine has ended: shared by the tests of that. */

/** Records given to a ledger in batches, and what it said of them. */
export interface Written {
  readonly given: LedgerRecord[]
  /** The largest position that was reported synced. */
  synced: number
}

/** Gives the batches one after the other, each flushed when the one before is synced, until the disk stops. */
export function writeAll(machine: Machine, ledger: Ledger, batches: readonly (readonly LedgerRecord[])[]): Written {
  const written: Written = { given: [], synced: 0 }
  ledger.onSynced = (position) => {
    written.synced = position
  }
  for (const records of batches) {
    written.given.push(...records)
    ledger.append(records)
    ledger.flush()
    machine.queue.run()
  }
  return written
}

/**
 * The ledger must hold all that was reported synced, and besides it nothing but whole batches that were given after.
 */
export function expectHeld(
  machine: Machine,
  ledger: Ledger,
  before: readonly LedgerRecord[],
  written: Written,
): LedgerRecord[] {
  const found = JSON.stringify(plain(ledger.durableState))
  for (let count = written.synced; count <= written.given.length; count++) {
    const records = [...before, ...written.given.slice(0, count)]
    const model = new Model(records)
    if (JSON.stringify(plain(model.state)) !== found) continue
    expect(machine.readAll(ledger)).toEqual(model.decrees())
    return records
  }
  throw new Error(`synced up to ${written.synced} of ${written.given.length}, but found ${found}`)
}
