import {
  addDecree,
  ballotJson,
  type DurableState,
  type Entry,
  emptyDurableState,
  forEachDecree,
  type LedgerRecord,
  sameBallot,
} from '@paxon/synod'
import { PADDING, SECTOR_BYTES } from './batch.ts'
import {
  asArray,
  asInteger,
  asObject,
  asString,
  FrameBuffer,
  frameAt,
  MalformedError,
  orNull,
  parseJson,
} from './checksummed-frame.ts'
import { RANGE_BYTES_MAX } from './decree-index.ts'
import {
  addressesJson,
  peerLedgersJson,
  readAddresses,
  readAgreed,
  readBallot,
  readBallotOrNull,
  readFounding,
  readFoundingBallot,
  readPeerLedgers,
  readRecord,
  writeRecord,
} from './record.ts'

/**
 * Encodes the checkpoint that begins each page (log segment file): the ledger's state before the page's first batch of
 * records. It makes the page usable even if earlier pages are damaged. The page header and docs/internals/LEDGER.md
 * call it the `restatement`.
 *
 * The first frame holds everything but the votes. Those follow as ordinary `Voted` and `Learnt` records, so that they
 * are read back like any other. Padding fills it up to a multiple of `unit` bytes.
 */
export function writeCheckpoint(state: DurableState, unit = SECTOR_BYTES): Buffer {
  const buffer = new FrameBuffer()
  buffer.add(
    JSON.stringify({
      lastTried: state.lastTried && ballotJson(state.lastTried),
      nextBal: state.nextBal && ballotJson(state.nextBal),
      passedTo: state.passedTo,
      writtenTo: state.writtenTo,
      holes: state.holes,
      begun: state.begun && { ...state.begun, ballot: ballotJson(state.begun.ballot) },
      foundingPromise: state.foundingPromise,
      foundingVote: state.foundingVote,
      founding: state.founding,
      addresses: addressesJson(state.addresses),
      incarnation: state.incarnation,
      doubted: state.doubted,
      // Omit `peerLedgers` if empty: pages of feature level 1 do not have this field.
      ...(state.peerLedgers.length > 0 ? { peerLedgers: peerLedgersJson(state.peerLedgers) } : {}),
      ...(state.agreed.digest || state.agreed.boundary ? { agreed: state.agreed } : {}),
    }),
  )
  for (const record of entryRecords(state)) writeRecord(buffer, record)
  buffer.fillTo(Math.ceil(buffer.length / unit) * unit, PADDING)
  return buffer.view()
}

type RunRecord = Extract<LedgerRecord, { type: 'Voted' | 'Learnt' }>

interface EntryRun {
  readonly from: number
  readonly ballot: Entry['ballot']
  readonly decrees: Uint8Array[]
  bytes: number
}

/** Yields the state's entries as records, merging consecutive entries of the same ballot up to `RANGE_BYTES_MAX`. */
function* entryRecords(state: DurableState): Generator<RunRecord> {
  let run: EntryRun | null = null
  for (const { from, to, value } of state.entries.within()) {
    if (run === null || !belongsTo(run, from, value)) {
      if (run !== null) yield recordOfRun(run)
      run = { from, ballot: value.ballot, decrees: [], bytes: 0 }
    }
    const count = to - from + 1
    addDecree(run.decrees, value.decree, count)
    run.bytes += count * value.decree.length
  }
  if (run !== null) yield recordOfRun(run)
}

const belongsTo = (run: EntryRun, number: number, { ballot, decree }: Entry): boolean =>
  number === run.from + run.decrees.length &&
  sameBallot(run.ballot, ballot) &&
  run.bytes + decree.length <= RANGE_BYTES_MAX

const recordOfRun = (run: EntryRun): RunRecord =>
  run.ballot === null
    ? { type: 'Learnt', from: run.from, decrees: run.decrees }
    : { type: 'Voted', ballot: run.ballot, from: run.from, decrees: run.decrees }

/**
 * The location of decrees `from` to `to` in a checkpoint. Offsets are relative to the bytes given to
 * {@link readCheckpoint}.
 */
export interface CheckpointRun {
  readonly from: number
  readonly to: number
  readonly offset: number
  readonly end: number
}

/** Reads back what {@link writeCheckpoint} wrote. The decrees are views of `bytes`. @throws MalformedError */
export function readCheckpoint(bytes: Buffer): { state: DurableState; runs: CheckpointRun[] } {
  const first = frameAt(bytes, 0, bytes.length)
  if (first === null) throw new MalformedError('no checkpoint')
  const state = readState(first.head)
  const runs: CheckpointRun[] = []
  for (let offset = first.end; offset < bytes.length && bytes[offset] !== PADDING;) {
    const frame = frameAt(bytes, offset, bytes.length)
    const record = frame && readRecord(frame)
    if (frame === null || record === null || !('decrees' in record))
      throw new MalformedError('no decrees where a checkpoint has them')
    const ballot = record.type === 'Voted' ? record.ballot : null
    forEachDecree(record, (decree, from, to) => state.entries.set(from, { ballot, decree }, to))
    runs.push({ from: record.from, to: record.from + record.decrees.length - 1, offset, end: frame.end })
    offset = frame.end
  }
  return { state, runs }
}

function readState(head: string): DurableState {
  const json = asObject(parseJson(head))
  return {
    ...emptyDurableState(),
    lastTried: readBallotOrNull(json.lastTried),
    nextBal: readBallotOrNull(json.nextBal),
    passedTo: asInteger(json.passedTo, 0),
    writtenTo: asInteger(json.writtenTo, 0),
    holes: asArray(json.holes).map((hole) => ({
      from: asInteger(asObject(hole).from, 1),
      to: asInteger(asObject(hole).to, 1),
    })),
    begun: orNull(json.begun, begunOf),
    foundingPromise: orNull(json.foundingPromise, readFoundingBallot),
    foundingVote: orNull(json.foundingVote, (vote) => ({
      ballot: readFoundingBallot(asObject(vote).ballot),
      founding: readFounding(asObject(vote).founding),
    })),
    founding: orNull(json.founding, readFounding),
    addresses: readAddresses(json.addresses),
    incarnation: orNull(json.incarnation, (value) => asInteger(value, 1)),
    doubted: orNull(json.doubted, asString),
    peerLedgers: json.peerLedgers === undefined ? [] : readPeerLedgers(json.peerLedgers),
    ...(json.agreed === undefined ? {} : { agreed: readAgreed(json.agreed) }),
  }
}

function begunOf(value: unknown): NonNullable<DurableState['begun']> {
  const { ballot, from, quorum } = asObject(value)
  return { ballot: readBallot(ballot), from: asInteger(from, 1), quorum: asArray(quorum).map(asString) }
}

/** Returns a mutable copy of `state`. The decrees' bytes are shared, since they are never modified. */
export const copyOfState = (state: DurableState): DurableState => ({
  ...state,
  holes: state.holes.map((hole) => ({ ...hole })),
  entries: state.entries.copy(),
})
