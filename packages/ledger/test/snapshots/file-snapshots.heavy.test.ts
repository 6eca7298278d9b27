import { dirname } from 'node:path'
import { temporaryFolder } from '../../../../testing/folder.ts'
import { type Ledger, NodeDisk } from '../../src/index.ts'
import { PIECE_BYTES } from '../../src/snapshots/snapshot-file.ts'
import { SyncPace } from '../../src/snapshots/sync-pace.ts'
import {
  digestOf,
  FOUNDING,
  finishSnapshot,
  lawAt,
  learnt,
  Machine,
  openOn,
  readDigest,
  receiveAgreed,
  SNAPSHOTS,
  saveAgreed,
} from '../kit.ts'

const founded = (machine: Machine) => {
  const ledger = machine.open()
  machine.write(ledger, { type: 'Founded', founding: FOUNDING })
  return ledger
}

const isFree = (machine: Machine): boolean =>
  machine.disk.list(SNAPSHOTS)?.every((name) => name.endsWith('.snapshot')) ?? true

test('a snapshot is read as it was written, before and after a crash', () => {
  const machine = new Machine()
  const ledger = founded(machine)
  const bytes = lawAt(7)
  const info = { number: 7, digest: digestOf(bytes), bytes: bytes.length }
  expect(finishSnapshot(machine, ledger.snapshots.write(7), bytes)).toEqual({ ...info, agreed: false })
  expect(readDigest(machine, ledger, 7)).toBe(digestOf(bytes))
  machine.crash()
  const again = machine.open()
  expect(again.snapshots.all).toEqual([{ ...info, agreed: false }])
  expect(again.opened.snapshot).toBeNull()
  again.snapshots.agree(7)
  machine.queue.run()
  machine.crash()
  const last = machine.open()
  expect(last.opened.snapshot).toEqual({ ...info, agreed: true })
  expect(readDigest(machine, last, 7)).toBe(digestOf(bytes))
})

test.each(['kill', 'crash'] as const)('a snapshot whose agreement cannot be synced is agreed after a %s', (end) => {
  const machine = new Machine()
  const ledger = founded(machine)
  finishSnapshot(machine, ledger.snapshots.write(7), lawAt(7))
  machine.disk.failNextSync()
  ledger.snapshots.agree(7)
  machine.queue.run()
  expect(ledger.snapshots.all).toMatchObject([{ number: 7, agreed: false }])
  expect(readDigest(machine, ledger, 7)).toBe(digestOf(lawAt(7)))
  machine[end]()
  const again = machine.open()
  expect(again.snapshots.all).toMatchObject([{ number: 7, agreed: false }])
  again.snapshots.agree(7)
  machine.queue.run()
  machine.crash()
  expect(machine.open().opened.snapshot).toMatchObject({ number: 7, agreed: true })
})

test('a snapshot can be read while a majority agrees on it', () => {
  const machine = new Machine()
  const ledger = founded(machine)
  finishSnapshot(machine, ledger.snapshots.write(7), lawAt(7))
  ledger.snapshots.agree(7)
  expect(readDigest(machine, ledger, 7)).toBe(digestOf(lawAt(7)))
  expect(ledger.snapshots.all).toMatchObject([{ number: 7, agreed: true }])
})

describe.each([
  ['a snapshot', (ledger: Ledger) => ledger.snapshots.write(1).write(lawAt(1), () => undefined)],
  [
    'a note',
    ({ notes }: Ledger) => {
      const stateAt = (number: number) => ({ number, digest: 'a'.repeat(32), decreesDigest: 'b'.repeat(32) })
      notes.goOnFrom(stateAt(0))
      notes.add(stateAt(1), lawAt(1), true)
    },
  ],
])('%s', (_, write) => {
  test.each([
    ['makes a missing folder of snapshots', SNAPSHOTS, true],
    ["does not make the priest's folder again once that has vanished", dirname(SNAPSHOTS), false],
  ])('%s', (_, gone, isMade) => {
    const machine = new Machine()
    const ledger = founded(machine)
    machine.disk.wipe(gone)
    write(ledger)
    machine.queue.run()
    expect(machine.disk.list(gone) !== null).toBe(isMade)
  })
})

test('an empty snapshot is one too', () => {
  const machine = new Machine()
  const ledger = founded(machine)
  expect(finishSnapshot(machine, ledger.snapshots.write(1), new Uint8Array(0))).toMatchObject({ bytes: 0 })
  expect(readDigest(machine, ledger, 1)).toBe(digestOf(new Uint8Array(0)))
})

test('the last two agreed snapshots are kept, and the last two that are not agreed', () => {
  const machine = new Machine()
  const ledger = founded(machine)
  const numbers = () => ledger.snapshots.all.map(({ number }) => number)
  for (const number of [1, 2, 3]) saveAgreed(machine, ledger, number)
  expect(numbers()).toEqual([2, 3])
  for (const number of [4, 5, 6]) finishSnapshot(machine, ledger.snapshots.write(number), lawAt(number))
  expect(numbers()).toEqual([2, 3, 5, 6])
  const release = ledger.snapshots.hold(2)
  ledger.snapshots.agree(6)
  machine.queue.run()
  expect(numbers()).toEqual([2, 3, 5, 6])
  release()
  machine.queue.run()
  expect(numbers()).toEqual([3, 5, 6])
  expect(machine.disk.list(SNAPSHOTS)).toEqual(['3.snapshot', '5.saved', '6.snapshot'])
})

test('a snapshot on which a majority has agreed is not replaced by another one of this priest', () => {
  const machine = new Machine()
  const ledger = founded(machine)
  saveAgreed(machine, ledger, 3)
  expect(finishSnapshot(machine, ledger.snapshots.write(3), lawAt(4))?.agreed).toBe(false)
  expect(readDigest(machine, ledger, 3)).toBe(digestOf(lawAt(3)))
  expect(isFree(machine)).toBe(true)
})

describe('a snapshot that is being received', () => {
  const bytes = lawAt(50, 1_500_000)
  const promised = { number: 50, digest: digestOf(bytes), bytes: bytes.length }

  /** Receives a part, and lets its process or the connection end. */
  function receivePart(machine: Machine, end: 'abandoned' | 'killed' | 'crashed') {
    const ledger = founded(machine)
    const writer = ledger.snapshots.receive(promised)
    writer.write(bytes.subarray(0, 1_200_000), () => undefined)
    machine.queue.run()
    if (end === 'abandoned') writer.abandon()
    else if (end === 'killed') machine.kill()
    else {
      // Its name is durable only by chance.
      machine.disk.settle()
      machine.crash()
    }
    return end === 'abandoned' ? ledger : machine.open()
  }

  test.each(['abandoned', 'killed', 'crashed'] as const)('goes on after it was %s', (end) => {
    const machine = new Machine()
    const ledger = receivePart(machine, end)
    const writer = ledger.snapshots.receive(promised)
    expect(writer.offset).toBeGreaterThan(500_000)
    expect(finishSnapshot(machine, writer, bytes)).toEqual({ ...promised, agreed: true })
    expect(readDigest(machine, ledger, 50)).toBe(digestOf(bytes))
  })

  test('begins anew for another digest, and the part is removed', () => {
    const machine = new Machine()
    const ledger = receivePart(machine, 'abandoned')
    expect(receiveAgreed(machine, ledger, 60)).toMatchObject({ number: 60, agreed: true })
    expect(ledger.snapshots.receive(promised).offset).toBe(0)
  })

  test('is removed once a later snapshot is there', () => {
    const machine = new Machine()
    const ledger = receivePart(machine, 'abandoned')
    saveAgreed(machine, ledger, 49)
    expect(machine.disk.list(SNAPSHOTS)).toHaveLength(2)
    saveAgreed(machine, ledger, 51)
    expect(machine.disk.list(SNAPSHOTS)).toEqual(['49.snapshot', '51.snapshot'])
  })

  test('is refused if it is not what was promised', () => {
    const machine = new Machine()
    const ledger = founded(machine)
    const other = new Uint8Array(bytes).fill(1, 700_000, 700_001)
    expect(finishSnapshot(machine, ledger.snapshots.receive(promised), other)).toBeNull()
    expect(finishSnapshot(machine, ledger.snapshots.receive(promised), bytes.subarray(1))).toBeNull()
    expect(machine.disk.list(SNAPSHOTS)).toEqual([])
  })
})

describe('an error of the disk costs only the snapshot', () => {
  test('a full disk, of which the ledger keeps the rest', () => {
    const machine = new Machine()
    const ledger = founded(machine)
    machine.disk.capacityBytes = machine.disk.usedBytes + 64 * 1024 * 1024 + 400_000
    expect(finishSnapshot(machine, ledger.snapshots.write(1), lawAt(1))).toBeNull()
    expect(machine.disk.list(SNAPSHOTS)).toEqual([])
    machine.write(ledger, learnt(1, 'a'))
    machine.disk.capacityBytes = Number.POSITIVE_INFINITY
    saveAgreed(machine, ledger, 1)
    expect(ledger.snapshots.all).toHaveLength(1)
  })

  test('a disk without room for a whole snapshot: nothing of it is received', () => {
    const machine = new Machine()
    const ledger = founded(machine)
    const bytes = lawAt(50, 1_500_000)
    const promised = { number: 50, digest: digestOf(bytes), bytes: bytes.length }
    machine.disk.capacityBytes = machine.disk.usedBytes + 64 * 1024 * 1024 + 1_400_000
    expect(() => ledger.snapshots.receive(promised)).toThrow('no more bytes')
    machine.disk.capacityBytes += 500_000
    expect(finishSnapshot(machine, ledger.snapshots.receive(promised), bytes)).toMatchObject({ agreed: true })
  })

  test.each(['written', 'received'] as const)('each sync of a snapshot that is %s', (how) => {
    let failed = 0
    for (let steps = 0; ; steps++) {
      const machine = new Machine()
      const ledger = founded(machine)
      const bytes = lawAt(1)
      const info = { number: 1, digest: digestOf(bytes), bytes: bytes.length }
      const writer = how === 'written' ? ledger.snapshots.write(1) : ledger.snapshots.receive(info)
      const finished = finishSnapshot(machine, writer, bytes, () => {
        for (let step = 0; step < steps; step++) machine.queue.runOne()
        machine.disk.failNextSync()
        machine.queue.run()
      })
      if (finished !== null) break
      failed += 1
      expect(ledger.snapshots.all).toEqual([])
      expect(machine.disk.list(SNAPSHOTS)).toEqual([])
      machine.write(ledger, learnt(1, 'a'))
    }
    expect(failed).toBeGreaterThan(4)
  })
})

test('nothing is written after the ledger was closed, and the next opening removes what was begun', () => {
  const machine = new Machine()
  const ledger = founded(machine)
  const writer = ledger.snapshots.write(1)
  let calls = 0
  writer.write(lawAt(1), () => {
    calls += 1
  })
  ledger.close(() => undefined)
  machine.queue.run()
  expect(calls).toBe(0)
  expect(machine.disk.openFiles).toBe(0)
  machine.open()
  expect(machine.disk.list(SNAPSHOTS)).toEqual([])
})

test('a snapshot is received in two lives on a disk of this machine, and the ledger goes on from it', async () => {
  const root = temporaryFolder()
  const open = async () => {
    const result = await openOn(new NodeDisk(), root)
    if (!result.ok) throw result.error
    return result.ledger
  }
  const bytes = lawAt(9, 700_000)
  const promised = { number: 9, digest: digestOf(bytes), bytes: bytes.length }
  for (const upTo of [600_000, bytes.length]) {
    const ledger = await open()
    const writer = ledger.snapshots.receive(promised)
    expect(writer.offset > 0).toBe(upTo === bytes.length)
    await new Promise((done) => writer.write(bytes.subarray(writer.offset, upTo), done))
    if (upTo === bytes.length)
      expect(await new Promise((done) => writer.finish(done))).toEqual({ ...promised, agreed: true })
    await new Promise<void>((done) => ledger.close(done))
  }
  const ledger = await open()
  expect(ledger).toMatchObject({ opened: { snapshot: promised }, keptFrom: 10, durableState: { passedTo: 9 } })
  await new Promise<void>((done) => ledger.close(done))
})

/** Does what is put off, and something else after this number of steps. */
const stepsAndThen = (machine: Machine, steps: number, act: () => void) => (): void => {
  for (let step = 0; step < steps; step++) machine.queue.runOne()
  act()
  machine.queue.run()
}

test('a snapshot that is given up at any moment is not there afterwards', () => {
  for (let steps = 0; steps < 60; steps++) {
    const machine = new Machine()
    const ledger = founded(machine)
    const writer = ledger.snapshots.write(1)
    let wasThere = false
    const give = stepsAndThen(machine, steps, () => {
      wasThere = ledger.snapshots.all.length > 0
      writer.abandon()
    })
    finishSnapshot(machine, writer, lawAt(1), give)
    expect([steps, ledger.snapshots.all.length, machine.disk.list(SNAPSHOTS)?.length ?? 0]).toEqual(
      wasThere ? [steps, 1, 1] : [steps, 0, 0],
    )
  }
})

test('a snapshot that is removed while a majority agrees on it is not there afterwards', () => {
  for (let steps = 0; steps < 6; steps++) {
    const machine = new Machine()
    const ledger = founded(machine)
    finishSnapshot(machine, ledger.snapshots.write(1), lawAt(1))
    ledger.snapshots.agree(1)
    stepsAndThen(machine, steps, () => ledger.snapshots.remove(1))()
    expect([steps, ledger.snapshots.all, machine.disk.list(SNAPSHOTS)]).toEqual([steps, [], []])
  }
})

describe('a snapshot of many frames', () => {
  const FRAMES = 12
  const BYTES = Uint8Array.from({ length: FRAMES * PIECE_BYTES }, (_, at) => at % 251)
  const INFO = { number: 7, digest: digestOf(BYTES), bytes: BYTES.length }

  /** Counts the syncs of the files that are made from now on. */
  function countSyncs({ disk }: Machine): { count: number } {
    const syncs = { count: 0 }
    const create = disk.create.bind(disk)
    disk.create = (path) => {
      const file = create(path)
      const sync: typeof file.sync = (done) => {
        syncs.count += 1
        file.sync(done)
      }
      return { ...file, sync }
    }
    return syncs
  }

  test('shares syncs among them, unless it is received', () => {
    const machine = new Machine()
    const { snapshots } = founded(machine)
    const syncs = countSyncs(machine)
    finishSnapshot(machine, snapshots.write(6), BYTES)
    // After 1, 3 and 7 frames, and at the end.
    expect(syncs.count).toBe(4)
    finishSnapshot(machine, snapshots.receive(INFO), BYTES)
    expect(syncs.count).toBe(4 + FRAMES + 1)
  })

  test.each([
    { fixedMs: 0, frameMs: 0.1, frames: 16 },
    { fixedMs: 2, frameMs: 1, frames: 5 },
    { fixedMs: 0, frameMs: 25, frames: 1 },
    { fixedMs: 20, frameMs: 0.1, frames: 1 },
  ])('has no more frames in a sync than the disk takes in a short time: %j', ({ fixedMs, frameMs, frames }) => {
    const pace = new SyncPace()
    const counts = Array.from({ length: 10 }, () => {
      let count = 1
      while (!pace.wrote()) count += 1
      pace.synced(fixedMs + count * frameMs)
      return count
    })
    expect([counts[0], Math.max(...counts)]).toEqual([1, frames])
  })

  test('is whole or gone after a loss of power at any step', () => {
    const found = new Set<string | null>()
    for (let operations = 1; !found.has(INFO.digest) || operations < 25; operations++) {
      const machine = new Machine(operations)
      const { snapshots } = founded(machine)
      machine.disk.operationsLeft = operations
      const saved = finishSnapshot(machine, snapshots.write(7), BYTES)
      machine.crash()
      const again = machine.open()
      const isThere = again.snapshots.all.length > 0
      if (saved !== null) expect(isThere).toBe(true)
      if (isThere) expect(readDigest(machine, again, 7)).toBe(INFO.digest)
      else expect(machine.disk.list(SNAPSHOTS) ?? []).toEqual([])
      found.add(isThere ? INFO.digest : null)
    }
    expect(found.size).toBe(2)
  })

  test('is read back, checked and lent through one buffer each', () => {
    const machine = new Machine()
    const ledger = founded(machine)
    const spies = [jest.spyOn(machine.disk, 'readLater'), jest.spyOn(machine.disk, 'read')]
    const buffersOf = (work: () => void) => {
      for (const spy of spies) spy.mockClear()
      work()
      const calls = spies.flatMap(({ mock }): unknown[][] => mock.calls)
      const ofFrames = calls.filter(([path, offset]) => `${path}`.startsWith(SNAPSHOTS) && offset !== 0)
      expect(ofFrames.length).toBeGreaterThanOrEqual(FRAMES)
      return new Set(ofFrames.map((call) => call.find(ArrayBuffer.isView) ?? {})).size
    }
    expect(buffersOf(() => finishSnapshot(machine, ledger.snapshots.write(7), BYTES))).toBe(1)
    ledger.snapshots.agree(7)
    // The next read begins while the last piece is still lent.
    expect(buffersOf(() => readDigest(machine, ledger, 7))).toBeLessThanOrEqual(2)
    machine.crash()
    expect(buffersOf(() => machine.open())).toBe(1)
  })

  test('keeps a piece that was read, and a lent one until its reader returns, whatever else is read', () => {
    const machine = new Machine()
    const { snapshots } = founded(machine)
    finishSnapshot(machine, snapshots.write(7), BYTES)
    const pieces: (Uint8Array | null)[] = []
    const offsets = Array.from({ length: FRAMES }, (_, frame) => frame * PIECE_BYTES)
    for (const [frame, offset] of offsets.entries())
      if (frame % 2 === 0) snapshots.read(7, offset, 100, (piece) => pieces.push(piece))
      else snapshots.lend(7, offset, 100, (piece) => pieces.push(piece && new Uint8Array(piece)))
    machine.queue.run()
    expect(pieces).toEqual(offsets.map((offset) => BYTES.slice(offset, offset + 100)))
  })
})
