import { WHOLE_BLOCKS_LEVEL } from '@paxon/law'
import type { LedgerRecord } from '@paxon/synod'
import { chanceOf } from '../../../../testing/chance.ts'
import { sealOffset } from '../../src/file/page.ts'
import { BLOCK_BYTES, type BlockFate, type Ledger, openReading, readHeader, readLedger } from '../../src/index.ts'
import { expectHeld, FOLDER, Machine, passedTo, textOf, voted, writeAll } from '../kit.ts'

/** A power loss leaves zeros or noise in whole blocks that were being written. */

type Fate = ReturnType<BlockFate>
const ZEROS = Uint8Array.of(0)
const NOISE = Uint8Array.of(0x9d, 0x31, 0xe7, 0x08, 0x5c)
const FATES = new Map<string, Fate>([
  ['old', 'old'],
  ['new', 'new'],
  ['zeros', ZEROS],
  ['noise', NOISE],
])

const batchOf = (number: number, bytes = 10): LedgerRecord[] => [
  voted(1, number, `decree ${number}`.padEnd(bytes, '.')),
  passedTo(number),
]

/** A ledger whose page 2 has so many synced batches of one sector, after an empty one. */
function written(count: number, format = WHOLE_BLOCKS_LEVEL) {
  const machine = new Machine(1, 64 * 1024)
  machine.format = format
  const ledger = machine.open()
  ledger.flush()
  machine.queue.run()
  const records = Array.from({ length: count }, (_, index) => batchOf(index + 1))
  for (const batch of records) machine.write(ledger, ...batch)
  return { machine, ledger, before: records.flat() }
}

function beginWrite(ledger: Ledger, records: LedgerRecord[]): void {
  ledger.append(records)
  ledger.flush()
}

function zero(machine: Machine, from: number, length: number): void {
  for (const [at, byte] of machine
    .bytes(2)
    .subarray(from, from + length)
    .entries())
    machine.disk.flip(machine.page(2), from + at, byte)
}

/** Lets each read of page 2 fail that includes one of these offsets, until the returned function is called. */
function failReads({ disk }: Machine, ...offsets: number[]): () => void {
  const read = disk.read.bind(disk)
  disk.read = (path, from, length, into) => {
    if (path.endsWith('2.page') && offsets.some((at) => at >= from && at < from + length))
      throw Object.assign(new Error('EIO'), { code: 'EIO' })
    return read(path, from, length, into)
  }
  return () => {
    disk.read = read
  }
}

const cases = [...FATES.keys()].flatMap((seal) => [...FATES.keys()].map((data) => [seal, data]))

test.each(cases)(
  'the seal is %s and the batch is %s, at each place in a block: nothing synced is lost',
  (seal, data) => {
    for (let count = 1; count <= 9; count++) {
      for (const bytes of [10, 5_000]) {
        const { machine, ledger, before } = written(count)
        const given = batchOf(count + 1, bytes)
        beginWrite(ledger, given)
        machine.crash((_, offset) => FATES.get(offset <= sealOffset(1) ? seal : data) ?? 'sectors')
        const readers = [readLedger, openReading].map((read) => [...(read(machine.disk, FOLDER)?.decrees() ?? [])])
        const again = machine.open()
        // Such a batch may have been synced, and damaged later.
        if (seal === 'new' && data === 'noise' && again.opened.case === 'in doubt') continue
        expectHeld(machine, again, before, { given, synced: 0 })
        const decrees = machine.readAll(again)
        for (const read of readers) expect(read.map(({ decree }) => textOf(decree))).toEqual(decrees)
        machine.loseUnsynced()
        expect(machine.readAll(machine.open())).toEqual(decrees)
      }
    }
  },
)

test.each([
  ['noise', NOISE],
  ['zeros', ZEROS],
])('the seal is spoilt, and just one block of a long batch is %s: the batch is dropped', (_, fate) => {
  for (const block of [5, 6, 7]) {
    const { machine, ledger } = written(3)
    beginWrite(ledger, batchOf(4, 9_000))
    machine.crash((_, offset) => (offset <= sealOffset(1) || offset === block * BLOCK_BYTES ? fate : 'new'))
    const again = machine.open()
    expect([again.opened.case, machine.readAll(again).length]).toEqual(['torn', 3])
  }
})

test('a last batch that is noise behind an intact seal stays in doubt', () => {
  const { machine, ledger } = written(3)
  beginWrite(ledger, batchOf(4, 9_000))
  machine.crash((_, offset) => (offset <= sealOffset(1) ? 'new' : NOISE))
  expect(machine.open().opened.case).toBe('in doubt')
})

test('a synced batch counts although its seal is lost', () => {
  const { machine, ledger } = written(3)
  zero(machine, sealOffset(ledger.opened.batch + 4), BLOCK_BYTES)
  machine.crash()
  expect(machine.readAll(machine.open())).toHaveLength(3)
})

describe('the last seal and its synced batch are both damaged: the ledger is in doubt', () => {
  function damaged(format?: number) {
    const { machine, ledger } = written(3, format)
    machine.disk.flip(machine.page(2), machine.bytes(2).lastIndexOf('decree 3'), 1)
    return { machine, seal: sealOffset(ledger.opened.batch + 4) }
  }

  test('without a reboot', () => {
    const { machine, seal } = damaged()
    zero(machine, seal, BLOCK_BYTES)
    machine.kill()
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test('if the seal has only a flipped bit', () => {
    const { machine, seal } = damaged()
    machine.disk.flip(machine.page(2), seal + 15, 1)
    machine.crash()
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test.each([
    ['a record', 10, 'decree 4'],
    ['its head', 10, '"bytes"'],
    ['its second block', 3_000, '..'],
  ])('if the batch has only a flipped bit, in %s', (_, bytes, text) => {
    const { machine, ledger } = written(3)
    machine.write(ledger, ...batchOf(4, bytes))
    machine.disk.flip(machine.page(2), machine.bytes(2).lastIndexOf(text), 1)
    zero(machine, sealOffset(ledger.opened.batch + 5), BLOCK_BYTES)
    machine.crash()
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test('if the disk cannot read them', () => {
    const { machine, ledger } = written(3)
    machine.crash()
    failReads(machine, sealOffset(ledger.opened.batch + 4), machine.bytes(2).lastIndexOf('decree 3'))
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test('in the format before', () => {
    const { machine, seal } = damaged(WHOLE_BLOCKS_LEVEL - 1)
    zero(machine, seal, BLOCK_BYTES)
    machine.crash()
    expect(machine.open().opened.case).toBe('in doubt')
  })
})

test('a spoilt seal excuses no damage to the batch that the other seal names', () => {
  const { machine, ledger } = written(3)
  machine.write(ledger, ...batchOf(4, 9_000))
  beginWrite(ledger, batchOf(5))
  machine.crash(() => ZEROS)
  zero(machine, machine.placeOf(2, 'decree 4'), 1_024)
  expect(machine.open().opened.case).toBe('in doubt')
})

test('a block that cannot be read during one start is not overwritten with a part of it', () => {
  const { machine, ledger } = written(3)
  machine.write(ledger, ...batchOf(4, 9_000))
  machine.write(ledger, ...batchOf(5, 40_000))
  machine.kill()
  const heal = failReads(machine, machine.bytes(2).lastIndexOf('decree 4'))
  expect(machine.open().opened.case).toBe('damaged, restated')
  machine.kill()
  heal()
  expect(machine.bytes(2).includes('decree 4'.padEnd(9_000, '.'))).toBe(true)
})

test('an unreadable block is mended if its copy makes the page whole', () => {
  const { machine, ledger } = written(3)
  machine.write(ledger, ...batchOf(4, 50_000))
  machine.kill()
  const heal = failReads(machine, machine.bytes(2).lastIndexOf('decree 3'))
  const again = machine.open()
  heal()
  expect([again.opened.case, machine.readAll(again, 100_000).length]).toEqual(['torn', 4])
})

test('a damaged copy does not replace an intact block', () => {
  const { machine } = written(3)
  machine.disk.flip(machine.page(2), machine.placeOf(2, 'decree 3'), 1)
  expect(machine.placeOf(2, 'eecree 3')).toBeLessThan(3 * BLOCK_BYTES)
  machine.crash()
  expect(machine.open()).toMatchObject({ opened: { case: 'whole' }, durableState: { passedTo: 3 } })
})

/** Noise comes only with blocks that are not written, so that no seal is intact in front of it. */
function drawnFates(seed: number): BlockFate {
  const chance = chanceOf(seed)
  const fates: Fate[] = seed % 2 === 0 ? [ZEROS, 'old', 'new', 'sectors'] : [ZEROS, NOISE, 'old']
  return () => fates[Math.floor(chance() * fates.length)] ?? 'sectors'
}

const SEEDS = [1, 2, 3, 4, 5, 6]

test('a loss at every step of a change of format, and of the writes and pages after it', () => {
  const batches = [10, 700, 5_000, 10, 30_000, 10, 30_000, 10].map((bytes, index) => batchOf(4 + index, bytes))
  for (let steps = 0, isOver = false; !isOver; steps++) {
    for (const seed of SEEDS) {
      const { machine, ledger, before } = written(3, WHOLE_BLOCKS_LEVEL - 1)
      machine.disk.operationsLeft = steps
      ledger.raiseFormat(WHOLE_BLOCKS_LEVEL)
      const { given, synced } = writeAll(machine, ledger, batches)
      isOver = machine.disk.operationsLeft > 0
      machine.crash(drawnFates(100 * steps + seed))
      expectHeld(machine, machine.open(), before, { given, synced: Math.max(0, synced - before.length) })
      if (!isOver) continue
      expect([1, 2, 3].map((page) => readHeader(machine.bytes(page))?.format)).toEqual([1, 9, 10])
      expect(readLedger(machine.disk, FOLDER)?.findings).toEqual([])
    }
  }
})

test.each(['killed', 'without power'])('a loss at every step of a start, after a priest was %s in a write', (how) => {
  for (let steps = 0, isOver = false; !isOver; steps++) {
    for (const seed of SEEDS) {
      const { machine, ledger, before } = written(4)
      const given = batchOf(5, seed * 700)
      beginWrite(ledger, given)
      if (how === 'killed') machine.kill()
      else machine.crash(() => NOISE)
      machine.disk.operationsLeft = steps
      machine.tryOpen()
      isOver = machine.disk.operationsLeft > 0
      machine.crash(drawnFates(100 * steps + seed))
      expectHeld(machine, machine.open(), before, { given, synced: 0 })
    }
  }
})

test('the loss of the newest page is noticed', () => {
  const { machine } = written(3)
  machine.kill()
  machine.open()
  machine.crash()
  machine.disk.wipe(machine.page(3))
  expect(machine.open().opened.case).toBe('in doubt')
})

test('a flipped bit anywhere in the last page, after a reboot, costs no decree unless the ledger is in doubt', () => {
  const { machine } = written(10)
  machine.crash()
  const end = machine.bytes(2).findLastIndex((byte) => byte !== 0)
  const outcomes = new Set<number | string>()
  for (let offset = 0; offset <= end; offset += 29) {
    machine.disk.flip(machine.page(2), offset, 1 << (offset % 8))
    const reading = readLedger(machine.disk, FOLDER)
    outcomes.add(reading?.doubt === null ? [...reading.decrees()].length : 'in doubt')
    machine.disk.flip(machine.page(2), offset, 1 << (offset % 8))
  }
  expect(outcomes).toEqual(new Set([10, 'in doubt']))
})
