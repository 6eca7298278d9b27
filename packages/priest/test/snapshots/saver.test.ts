import type { SnapshotInfo, SnapshotStore } from '@paxon/ledger'
import { ManualClock } from '@paxon/messenger'
import { silentLog } from '../../src/logging/log.ts'
import { SnapshotSaver } from '../../src/snapshots/saver.ts'

/** How long each piece is written, ms. */
const WRITE_MS = 12

/** A saver over a disk that takes its time, and what it has saved. */
function slowSaver(bytesAfter = (_: number) => 0, othersMayWait = () => true, writeMs = WRITE_MS) {
  const clock = new ManualClock()
  const info: SnapshotInfo = { number: 7, digest: '0'.repeat(32), bytes: 3, agreed: false }
  const writer = {
    offset: 0,
    write: (_: Uint8Array, done: (error: null) => void) => clock.after(writeMs, () => done(null)),
    finish: (done: (info: SnapshotInfo, error: null) => void) => clock.after(0, () => done(info, null)),
    abandon: () => {},
  }
  const store = { all: [], write: () => writer } as unknown as SnapshotStore
  const saved: SnapshotInfo[] = []
  const saver = new SnapshotSaver({
    store,
    clock,
    log: silentLog,
    bytesAfter,
    othersMayWait,
    onSaved: (one) => saved.push(one),
  })
  return { clock, info, saver, saved }
}

test('while the ledger is busy it rests after each piece, three times as long as the piece took', () => {
  const { clock, info, saver, saved } = slowSaver()
  const drawnAt: number[] = []
  saver.save(7, function* () {
    for (let piece = 0; piece < 3; piece++) {
      drawnAt.push(clock.now())
      yield new Uint8Array(1)
    }
  })
  clock.advance(1_000)
  expect(drawnAt).toEqual([0, 4 * WRITE_MS, 8 * WRITE_MS])
  expect(saved).toEqual([info])
})

/** When each of so many pieces is drawn, if others have work only during the first. */
function drawnAfterWork(count: number, writeMs: number): number[] {
  const { clock, saver } = slowSaver(undefined, () => false, writeMs)
  const drawnAt: number[] = []
  saver.save(7, function* () {
    while (drawnAt.push(clock.now() / writeMs) < count) yield new Uint8Array(1)
  })
  saver.othersWork()
  clock.advance(10_000)
  return drawnAt
}

test('it rests only while others have work', () => {
  const { clock, saver } = slowSaver(undefined, () => false, 5)
  const now = clock.now.bind(clock)
  const drawnAt: number[] = []
  // Each piece is drawn in 2 ms. The rest is for that, and not for the short wait for the disk.
  clock.now = () => now() + 2 * drawnAt.length
  saver.save(7, function* () {
    while (drawnAt.push(clock.now()) < 4) yield new Uint8Array(1)
  })
  saver.othersWork()
  clock.advance(1_000)
  expect(drawnAt).toEqual([0, 13, 20, 27])
})

test('on a slow disk it expects more work for a while', () => {
  expect(drawnAfterWork(8, 30)).toEqual([0, 4, 8, 12, 16, 20, 21, 22])
})

test.each([
  { ledgerMiB: 30, pieceMs: 4 * WRITE_MS },
  { ledgerMiB: 40, pieceMs: WRITE_MS },
])('it does not rest while the ledger outgrows it: %j', ({ ledgerMiB, pieceMs }) => {
  const { clock, saver } = slowSaver((number) => (number === 7 ? ledgerMiB * 2 ** 20 : 0))
  const drawnAt: number[] = []
  saver.save(7, function* () {
    while (drawnAt.push(clock.now()) < 3) yield new Uint8Array(1)
  })
  clock.advance(1_000)
  expect(drawnAt).toEqual([0, pieceMs, 2 * pieceMs])
})

test('a law that cannot give a later state does not end the snapshot that is being written', () => {
  const { clock, info, saver, saved } = slowSaver()
  saver.save(7, () => [new Uint8Array(1), new Uint8Array(2)])
  saver.save(8, () => {
    throw new Error('no state')
  })
  clock.advance(1_000)
  expect(saved).toEqual([info])
  expect(saver.failure).toMatchObject({ number: 8, isOfLaw: true })
})

test('where decrees replace the state faster than it is written, pieces are drawn ahead, and written without rest', () => {
  const { clock, info, saver, saved } = slowSaver()
  const store = { replacedBytes: 7, use: { keys: 1, usedBytes: 1_000, limitBytes: null, usedPercent: 0 } }
  let drawn = 0
  function* pieces() {
    while (drawn < 200) {
      drawn += 1
      yield new Uint8Array(10)
    }
  }
  saver.save(7, pieces, store)
  const drawnWhenLeft = (bytes: number) => {
    store.replacedBytes = 7 + bytes
    saver.keepWithin(400)
    return drawn
  }
  expect([200, 300, 399, 400].map(drawnWhenLeft)).toEqual([1, 50, 100, 200])
  clock.advance(210 * WRITE_MS)
  expect(saved).toEqual([info])
})

test('a snapshot is given up for a later one that has to be drawn ahead, so that only one waits in memory', () => {
  const { clock, saver, saved } = slowSaver()
  const store = { replacedBytes: 0, use: { keys: 1, usedBytes: 30, limitBytes: null, usedPercent: 0 } }
  for (const number of [7, 8]) saver.save(number, () => [1, 2, 3].map(() => new Uint8Array(10)), store)
  store.replacedBytes = 400
  saver.keepWithin(400)
  clock.advance(1_000)
  expect([saved.length, saver.isSaving]).toEqual([1, false])
})
