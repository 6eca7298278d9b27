import type { SnapshotInfo } from '@paxon/ledger'
import { birthOf, nameOf, type Seat } from '@paxon/synod'
import { BadFrame } from '@paxon/wire'
import * as fc from 'fast-check'
import type { Tally } from '../../src/law/tally.ts'
import { SnapshotAgreement } from '../../src/snapshots/agreement.ts'
import {
  decodeSnapshotPart,
  encodeSnapshotPart,
  HELD_MAX,
  type SnapshotPart,
} from '../../src/snapshots/snapshot-messages.ts'

const birth = (n: number) => birthOf(n.toString(16).padStart(16, '0'))
const rollOf = (size: number): Seat[] =>
  Array.from({ length: size }, (_, i) => ({ name: nameOf(`p${i}`), incarnation: 1, birth: birth(i), weight: 1 }))
const snapshot = (digest: string, number = 7): SnapshotInfo => ({ number, digest, bytes: 9, agreed: false })

/** What priest 0 finds, with the digest `a`, once the others have told theirs; null for one that has told nothing. */
function judged(...others: (string | null)[]): Tally['kind'] {
  const agreement = new SnapshotAgreement(birth(0))
  for (const [i, digest] of others.entries())
    if (digest !== null) agreement.receive(birth(i + 1), [snapshot('x', 3), snapshot(digest)])
  return agreement.judge(snapshot('a'), rollOf(others.length + 1))
}

test('a snapshot is agreed once a majority of the roll has the same, this priest included', () => {
  expect(judged(null, null)).toBe('open')
  expect(judged('a', null)).toBe('agreed')
  expect(judged('b', null)).toBe('open')
  expect(judged('b', 'b')).toBe('differs')
  expect(judged('b', 'c')).toBe('no majority')
  expect(judged('a', 'b', 'b', null)).toBe('open')
  expect(judged('a', 'b', 'b', 'c')).toBe('no majority')
  expect(judged()).toBe('agreed')
})

test('what a priest outside of the roll has does not count, nor what a peer had before', () => {
  const agreement = new SnapshotAgreement(birth(0))
  agreement.receive(birth(9), [snapshot('a')])
  agreement.receive(birth(1), [snapshot('a')])
  agreement.receive(birth(1), [snapshot('a', 8)])
  expect(agreement.judge(snapshot('a'), rollOf(3))).toBe('open')
  expect(agreement.judge(snapshot('a', 8), rollOf(3))).toBe('agreed')
})

test('a snapshot is listed by all only once every other seat has told of the same', () => {
  const agreement = new SnapshotAgreement(birth(0))
  const isListedWith = (seat: number, info: SnapshotInfo) => {
    agreement.receive(birth(seat), [info])
    return agreement.isListedByAll(snapshot('a'), rollOf(3))
  }
  expect(isListedWith(1, snapshot('a'))).toBe(false)
  expect(isListedWith(2, snapshot('a', 3))).toBe(false)
  expect(isListedWith(2, snapshot('b'))).toBe(false)
  expect(isListedWith(2, snapshot('a'))).toBe(true)
})

const digest = fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => Buffer.from(bytes).toString('hex'))
const number = fc.maxSafeNat()
const anyPart: fc.Arbitrary<SnapshotPart> = fc.oneof(
  fc.record({
    kind: fc.constant('held'),
    keptFrom: number,
    snapshots: fc.array(fc.record({ number, digest, bytes: number, agreed: fc.boolean() }), { maxLength: 5 }),
  }),
  fc.record({ kind: fc.constant('wanted'), number, digest, offset: number }),
  fc.record({ kind: fc.constant('piece'), number, digest, offset: number, bytes: fc.uint8Array() }),
)

test('what priests tell each other is read back, and nothing else is', async () => {
  await fc.assert(
    fc.property(anyPart, (part) => {
      const read = decodeSnapshotPart(encodeSnapshotPart(part))
      expect({ ...read, ...('bytes' in read ? { bytes: new Uint8Array(read.bytes) } : {}) }).toEqual(part)
    }),
  )
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 99 }), fc.nat(4), (bytes, kind) => {
      try {
        decodeSnapshotPart(Uint8Array.from([3, kind, ...bytes]))
      } catch (error) {
        expect(error).toBeInstanceOf(BadFrame)
      }
    }),
    { numRuns: 1_000 },
  )
  const long = {
    kind: 'held',
    keptFrom: 1,
    snapshots: new Array(HELD_MAX + 1).fill(snapshot('ab'.repeat(16))),
  } as const
  expect(decodeSnapshotPart(encodeSnapshotPart(long))).toMatchObject({ snapshots: { length: HELD_MAX } })
})
