import { birthOf, type Entry, emptyDurableState, type LedgerRecord, nameOf, RangeMap } from '@paxon/synod'
import * as fc from 'fast-check'
import { readCheckpoint, writeCheckpoint } from '../../src/file/checkpoint.ts'
import { FrameBuffer, frameAt, MalformedError } from '../../src/file/checksummed-frame.ts'
import { readRecord, writeRecord } from '../../src/file/record.ts'
import { ALPHA, ballot, bytesOf, FOUNDING, plain } from '../kit.ts'

const founding = {
  ...FOUNDING,
  roll: [...FOUNDING.roll, { name: nameOf('beta'), incarnation: 3, birth: birthOf('ffffffffffffffff'), weight: 2 }],
}
const agreed = { digest: { number: 9, decrees: 'd', answers: 'a' }, boundary: { number: 7, snapshot: 's' } }
const empty = new Uint8Array(0)

const RECORDS: readonly LedgerRecord[] = [
  { type: 'LastTried', ballot: ballot(2, 'beta', 3) },
  { type: 'NextBal', ballot: ballot(2 ** 40) },
  { type: 'Voted', ballot: ballot(7), from: 12, decrees: [empty, empty, bytesOf('décret'), bytesOf('x'), empty] },
  { type: 'Voted', ballot: ballot(7), from: 1, decrees: [] },
  { type: 'Learnt', from: 3, decrees: [bytesOf('a')] },
  { type: 'PassedTo', number: 99 },
  {
    type: 'Begun',
    ballot: ballot(3),
    from: 4,
    quorum: [
      { name: ALPHA, incarnation: 1 },
      { name: nameOf('beta'), incarnation: 2 },
    ],
  },
  { type: 'FoundingPromised', ballot: { round: 1, god: 'ab12' } },
  { type: 'FoundingVoted', ballot: { round: 1, god: 'ab12' }, founding },
  { type: 'Founded', founding },
  { type: 'Addresses', addresses: new Map([[ALPHA, { peer: 'ws://höst:1', citizens: '' }]]) },
  { type: 'Agreed', agreed },
  { type: 'Seated', incarnation: 3 },
  { type: 'Doubted', why: 'beta remembers more — „batch 7“' },
]

function written(record: LedgerRecord): Buffer {
  const buffer = new FrameBuffer()
  writeRecord(buffer, record)
  return buffer.view()
}

const read = (bytes: Buffer): LedgerRecord | null => {
  const frame = frameAt(bytes, 0, bytes.length)
  return frame && readRecord(frame)
}

test.each(RECORDS.map((record) => [record.type, record] as const))('%s is read back as it was written', (_, record) => {
  expect(read(written(record))).toEqual(record)
})

test('what feature level 6 adds to records and checkpoints keeps its bytes', () => {
  const field = '"agreed":{"digest":{"number":9,"decrees":"d","answers":"a"},"boundary":{"number":7,"snapshot":"s"}}'
  expect(written({ type: 'Agreed', agreed }).toString()).toContain(`{"type":"Agreed",${field}}`)
  const checkpoint = writeCheckpoint({ ...emptyDurableState(), agreed })
  expect(checkpoint.toString()).toContain(field)
  expect(readCheckpoint(checkpoint).state.agreed).toEqual(agreed)
  expect(writeCheckpoint(emptyDurableState()).toString()).not.toContain('agreed')
})

test('a range of olive-days is one small record', () => {
  const decrees = Array.from({ length: 100_000 }, () => empty)
  const bytes = written({ type: 'Voted', ballot: ballot(1), from: 1, decrees })
  expect(bytes.length).toBeLessThan(100)
  expect(read(bytes)).toEqual({ type: 'Voted', ballot: ballot(1), from: 1, decrees })
})

test('any run of decrees is read back', async () => {
  const decrees = fc.array(fc.oneof(fc.constant(empty), fc.uint8Array({ maxLength: 50 })))
  await fc.assert(
    fc.property(decrees, fc.nat(), (run, from) => {
      const record: LedgerRecord = { type: 'Learnt', from: from + 1, decrees: run }
      expect(read(written(record))).toEqual(record)
    }),
  )
})

test.each(RECORDS.map((record) => [record.type, record] as const))(
  'a flip of any bit of a %s is noticed',
  (_, record) => {
    const bytes = written(record)
    for (let bit = 0; bit < bytes.length * 8; bit++) {
      bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7))
      expect(frameAt(bytes, 0, bytes.length)).toBeNull()
      bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) ^ (1 << (bit & 7))
    }
    for (let length = 0; length < bytes.length; length++) expect(frameAt(bytes, 0, length)).toBeNull()
  },
)

test('zeros are no frame', () => {
  expect(frameAt(Buffer.alloc(100), 0, 100)).toBeNull()
})

test.each([
  'nothing',
  '[]',
  '{"type":"Nothing"}',
  '{"type":"NextBal","ballot":[0,"alpha"]}',
  '{"type":"NextBal","ballot":[1,"Alpha"]}',
  '{"type":"PassedTo","number":1.5}',
  '{"type":"PassedTo","number":9007199254740993}',
  '{"type":"Learnt","from":0,"lengths":[]}',
  '{"type":"Learnt","from":1,"lengths":[3]}',
  '{"type":"Learnt","from":1,"lengths":[-99999999]}',
  '{"type":"Founded","founding":{"parliament":"x","roll":[{}],"alpha":1,"law":{"name":"x","version":1},"format":1}}',
  '{"type":"Seated","incarnation":0}',
  '{"type":"Doubted","why":7}',
])('what no ledger writes is refused: %s', (head) => {
  const buffer = new FrameBuffer()
  buffer.add(head)
  const frame = frameAt(buffer.view(), 0, buffer.length)
  expect(() => frame && readRecord(frame)).toThrow(MalformedError)
})

test('the whole state is read back from a checkpoint', () => {
  const state = {
    ...emptyDurableState(),
    lastTried: ballot(4),
    nextBal: ballot(5, 'beta', 2),
    passedTo: 30,
    writtenTo: 20,
    holes: [{ from: 3, to: 5 }],
    entries: new RangeMap<Entry>([
      [25, { ballot: ballot(3), decree: bytesOf('y') }],
      [22, { ballot: null, decree: bytesOf('x') }],
      [26, { ballot: ballot(3), decree: empty }],
      [27, { ballot: ballot(4), decree: bytesOf('z') }],
    ]),
    begun: { ballot: ballot(4), from: 9, quorum: ['alpha', 'beta.2'] },
    foundingPromise: { round: 2, god: 'cd' },
    foundingVote: { ballot: { round: 1, god: 'ab' }, founding },
    founding,
    addresses: new Map([[ALPHA, { peer: 'p', citizens: 'c' }]]),
    doubted: 'why',
  }
  const bytes = writeCheckpoint(state)
  expect(bytes.length % 512).toBe(0)
  const { state: again, runs } = readCheckpoint(bytes)
  expect(plain(again)).toEqual(plain(state))
  expect(runs.map(({ from, to }) => [from, to])).toEqual([
    [22, 22],
    [25, 26],
    [27, 27],
  ])
})

test('a buffer keeps more than a MiB only as long as its frames need much of it', () => {
  const buffer = new FrameBuffer()
  const memoryAfter = (bytes: number) => {
    buffer.add('{}', [new Uint8Array(bytes)])
    buffer.clear()
    return buffer.view().buffer.byteLength
  }
  expect(memoryAfter(2_000_000)).toBeGreaterThan(2_000_000)
  expect(memoryAfter(1_000_000)).toBeGreaterThan(2_000_000)
  expect(memoryAfter(100)).toBe(64 * 1024)
})
