import fs from 'node:fs'
import os from 'node:os'
import { BrokenInvariantError } from '@paxon/synod'
import type { Disk, DiskFile } from '../../src/disk/disk.ts'
import { FileOperationQueue, PagePreallocator, type PreallocatedFile } from '../../src/file/next-page.ts'
import { type Ledger, NodeDisk } from '../../src/index.ts'
import { Machine, passedTo, textOf, voted } from '../kit.ts'

const STEP = 256 * 1024

/** A disk that only makes the preallocated file. Syncs end when the test says so. */
function setUp(sizeMax: number) {
  const syncs: ((error: NodeJS.ErrnoException | null) => void)[] = []
  const failures: string[] = []
  let written = 0
  let closed = 0
  const file: DiskFile = {
    write: () => {
      throw new Error('a write that the loop waits for')
    },
    sync: (done) => syncs.push(done),
    fill(from, to, done) {
      expect(from).toBe(written)
      written = to
      syncs.push(done)
    },
    cut: () => {
      throw new Error('a preallocated file is never cut')
    },
    close: () => {
      closed += 1
    },
  }
  const disk: Pick<Disk, 'create'> = { create: () => file }
  const supply = new PagePreallocator(disk as Disk, 'x', sizeMax, new FileOperationQueue(), (error) =>
    failures.push(error.message),
  )
  const endSync = (error: NodeJS.ErrnoException | null = null) => syncs.shift()?.(error)
  return { supply, syncs, endSync, failures, written: () => written, closed: () => closed }
}

test('the next file is filled in few steps, and is ready before the page is full', () => {
  const { supply, syncs, endSync, written } = setUp(8 * STEP)
  const page = 4 * STEP
  supply.prepare(page, 0)
  expect(written()).toBe(0)
  let steps = 0
  let used = 0
  for (; used < page; used += 1024) {
    supply.written(1024)
    steps += syncs.length
    endSync()
  }
  expect(steps).toBe(8)
  expect(written()).toBe(8 * STEP)
  const taken: PreallocatedFile[] = []
  supply.take((file) => taken.push(file))
  expect(taken.map(({ size }) => size)).toEqual([8 * STEP])
})

test('a second file, or a second batch that waits for the file, breaks an invariant', () => {
  const { supply } = setUp(STEP)
  supply.prepare(STEP, 0)
  expect(() => supply.prepare(STEP, 0)).toThrow(BrokenInvariantError)
  supply.take(() => {})
  expect(() => supply.take(() => {})).toThrow(/one batch at a time/)
})

test('steps that are all due share a sync, but no more than eight', () => {
  const { supply, endSync, written } = setUp(32 * STEP)
  supply.prepare(32 * STEP, 0)
  supply.written(2 * STEP)
  expect(written()).toBe(3 * STEP)
  supply.written(20 * STEP)
  endSync()
  expect(written()).toBe(11 * STEP)
})

test('a file is at most twice as large as the page before it', () => {
  const { supply, endSync, written } = setUp(8 * STEP)
  supply.prepare(STEP, 0)
  supply.written(STEP)
  for (let i = 0; i < 10; i++) endSync()
  expect(written()).toBe(2 * STEP)
})

test('a file that is needed early is filled at once, step by step, and handed over only when it is synced', () => {
  const { supply, syncs, endSync, written } = setUp(2 * STEP)
  const taken: PreallocatedFile[] = []
  supply.prepare(2 * STEP, 0)
  supply.take((file) => taken.push(file))
  expect(written()).toBe(STEP)
  endSync()
  expect(written()).toBe(2 * STEP)
  expect(taken).toEqual([])
  endSync()
  expect(taken).toHaveLength(1)
  expect(syncs).toEqual([])
})

test('a step that fails is reported once, and no other follows', () => {
  const { supply, syncs, endSync, failures, closed } = setUp(4 * STEP)
  supply.prepare(4 * STEP, 0)
  supply.written(1024)
  endSync(Object.assign(new Error('full'), { code: 'ENOSPC' }))
  supply.written(4 * STEP)
  expect(failures).toEqual(['full'])
  expect(syncs).toEqual([])
  expect(closed()).toBe(1)
})

test('closed half way, it closes its file once', () => {
  const between = setUp(4 * STEP)
  between.supply.prepare(4 * STEP, 0)
  between.supply.close()
  between.supply.close()
  between.supply.written(4 * STEP)
  expect([between.written(), between.closed()]).toEqual([0, 1])
  const within = setUp(4 * STEP)
  within.supply.prepare(4 * STEP, 0)
  within.supply.written(1024)
  within.supply.close()
  within.supply.close()
  expect(within.closed()).toBe(0)
  within.endSync()
  within.supply.close()
  expect([within.written(), within.closed()]).toEqual([STEP, 1])
})

/**
 * For a while the process or its machine has no file descriptor left. That is no fault of the disk, so the ledger must
 * not fail.
 */

const noDescriptor = () => Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' })

/** A ledger whose disk refuses to make a file so many times, and the failures that it reports. */
function without(times: number) {
  const machine = new Machine(1, 16 * 1024)
  const ledger = machine.open()
  const failures: unknown[] = []
  ledger.onFailed = ({ code }) => failures.push(code)
  const { create } = machine.disk
  let refused = 0
  machine.disk.create = (path) => {
    if (refused === times) return create.call(machine.disk, path)
    refused += 1
    throw noDescriptor()
  }
  return { machine, ledger, failures, refused: () => refused }
}

function fill(machine: Machine, ledger: Ledger): void {
  for (let number = 1; number <= 40; number++) {
    ledger.append([voted(1, number, 'x'.repeat(3_000)), passedTo(number)])
    ledger.flush()
    machine.queue.run()
  }
}

// 100 times: a page is full long before, and the batch behind it waits.
test.each([1, 100])('the next page is made as soon as there is a file descriptor: refused %i times', (times) => {
  const { machine, ledger, failures, refused } = without(times)
  fill(machine, ledger)
  expect([failures, refused()]).toEqual([[], times])
  expect(machine.readAll(ledger)).toHaveLength(40)
})

describe('a batch that waits for a file descriptor', () => {
  function waiting() {
    const found = without(Number.POSITIVE_INFINITY)
    const { machine, ledger } = found
    // The first batch gets the file that was begun with the opening.
    machine.write(ledger, voted(1, 1, 'x'.repeat(20_000)))
    ledger.append([voted(1, 2, 'x'.repeat(200_000))])
    ledger.flush()
    return found
  }

  test('fails if a sync fails meanwhile', () => {
    const { machine, failures } = waiting()
    machine.disk.failNextSync()
    machine.queue.run()
    expect(failures).toEqual(['EIO'])
  })

  test('keeps no ledger from being abandoned', () => {
    const { machine, ledger, failures } = waiting()
    ledger.abandon()
    machine.queue.run()
    Reflect.deleteProperty(machine.disk, 'create')
    expect(machine.open().opened.case).toBe('whole')
    expect(failures).toEqual([])
  })
})

test("Node's disk opens a file or folder later, when there is a file descriptor", async () => {
  const root = fs.mkdtempSync(`${os.tmpdir()}/ledger-`)
  const refuseOnce = () =>
    jest
      .spyOn(fs, 'open')
      .mockImplementationOnce(((_path: string, _flags: string, done: (error: Error) => void) =>
        done(noDescriptor())) as typeof fs.open)
  try {
    fs.writeFileSync(`${root}/one`, 'hello')
    const disk = new NodeDisk()
    refuseOnce()
    expect(await new Promise((done) => disk.syncFolder(root, done))).toBeNull()
    refuseOnce()
    const read = new Promise((done) => disk.readLater(`${root}/one`, 0, 5, (_, bytes) => done(textOf(bytes))))
    expect(await read).toBe('hello')
  } finally {
    jest.restoreAllMocks()
    fs.rmSync(root, { recursive: true })
  }
})

test('a batch that begins a page reports as many syncs as it has waited for', () => {
  const machine = new Machine(1, 16 * 1024)
  const ledger = machine.open()
  const reported: number[] = []
  let waited = 0
  ledger.onSynced = (_position, _batch, _tookMs, syncs) => reported.push(syncs, waited)
  ledger.append([voted(1, 1, 'x'.repeat(9_000))])
  ledger.flush()
  while (reported.length === 0 && waited++ < 10) machine.queue.runOne()
  expect(reported).toEqual([3, 3])
})
