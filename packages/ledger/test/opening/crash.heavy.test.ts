import type { LedgerRecord } from '@paxon/synod'
import { ballot, expectHeld, FORMATS, FOUNDING, learnt, Machine, passedTo, promised, voted, writeAll } from '../kit.ts'

const SCRIPT: readonly (readonly LedgerRecord[])[] = [
  [{ type: 'Founded', founding: FOUNDING }, promised(1)],
  [voted(1, 1, 'a', 'b', 'x'.repeat(3_000))],
  [passedTo(2), voted(1, 4, 'd')],
  [promised(2), voted(2, 3, 'y'.repeat(9_000), 'D')],
  [passedTo(4), { type: 'LastTried', ballot: ballot(3) }],
  [learnt(5, 'e'.repeat(9_000), 'f'), passedTo(6)],
  [voted(3, 7, 'g'.repeat(9_000)), passedTo(7), voted(3, 8, 'h')],
]

/**
 * Runs the script, stops the process after so many steps of the disk, ends it one way or another, and opens again
 * twice.
 */
function crashAt(
  format: number,
  steps: number,
  seed: number,
  end: (machine: Machine) => void,
): 'ended before' | 'went through' {
  const machine = new Machine(seed, 16 * 1024)
  machine.write(machine.open(), { type: 'NextBal', ballot: ballot(1, 'before') })
  const before: LedgerRecord[] = [{ type: 'NextBal', ballot: ballot(1, 'before') }]
  machine.kill()
  machine.format = format
  machine.disk.operationsLeft = steps
  const result = machine.tryOpen()
  const written = result?.ok === true ? writeAll(machine, result.ledger, SCRIPT) : { given: [], synced: 0 }
  end(machine)
  const ledger = machine.open()
  expect(['whole', 'torn']).toContain(ledger.opened.case)
  const held = expectHeld(machine, ledger, before, written)
  // What was read back may be answered for now: it must outlast the machine, whatever was synced before.
  machine.crash()
  const again = machine.open()
  expect(['whole', 'torn']).toContain(again.opened.case)
  expectHeld(machine, again, held, { given: [], synced: 0 })
  return written.synced === SCRIPT.flat().length ? 'went through' : 'ended before'
}

/** More than any of these runs takes. */
const STEPS_MAX = 300

describe.each(FORMATS)('a crash at every step of the disk, in format %i', (format) => {
  const ends: Record<string, (machine: Machine) => void> = {
    'the machine goes down: all that was answered for is there': (machine) => machine.crash(),
    'the process dies, and the machine after the next start: what was read back is still there': (machine) =>
      machine.kill(),
  }
  test.each(Object.entries(ends))('%s', (_, end) => {
    for (const seed of [1, 2, 3]) {
      let steps = 0
      while (steps < STEPS_MAX && crashAt(format, steps, seed * 1_000 + steps, end) === 'ended before') steps += 1
      expect(steps).toBeGreaterThan(30)
      expect(steps).toBeLessThan(STEPS_MAX)
    }
  })
})

describe('a sync that failed saved nothing, even if a later one succeeds', () => {
  test('is reported once, nothing is written after it, and it is never tried again', () => {
    const machine = new Machine()
    const ledger = machine.open()
    machine.write(ledger, promised(1))
    const failures: unknown[] = []
    const synced: number[] = []
    ledger.onFailed = (error) => failures.push(error.code)
    ledger.onSynced = (position) => synced.push(position)
    machine.disk.failNextSync()
    ledger.append([promised(2)])
    ledger.flush()
    // Gathered while the sync is under way that will fail.
    ledger.append([promised(3)])
    machine.queue.run()
    const { operations } = machine.disk
    ledger.flush()
    ledger.append([promised(4)])
    ledger.flush()
    machine.queue.run()
    expect(failures).toEqual(['EIO'])
    expect(synced).toEqual([])
    expect(machine.disk.operations).toBe(operations)
    expect(ledger.syncingSince).toBeNull()
    ledger.close(() => failures.push('closed'))
    machine.queue.run()
    expect(failures).toEqual(['EIO', 'closed'])
  })

  test('then a start that repeats the batch, and damage to what it wrote: the batch is on the disk before anything rests on it (seed 10407363)', () => {
    // What a failed sync leaves on the disk is drawn.
    for (let seed = 1; seed <= 8; seed++) {
      const machine = new Machine(seed)
      const ledger = machine.open()
      machine.write(ledger, voted(1, 1, 'a'), passedTo(1))
      ledger.append([voted(1, 2, 'b'), passedTo(2)])
      machine.disk.failNextSync()
      ledger.flush()
      machine.queue.run()
      machine.kill()
      // Page 2 has it once more, and has it synced.
      machine.write(machine.open(), voted(1, 3, 'c'), passedTo(3))
      machine.kill()
      machine.open()
      machine.kill()
      machine.disk.flip(machine.page(2), 20, 4)
      expect(machine.open()).toMatchObject({ opened: { case: 'damaged, restated' }, durableState: { holes: [] } })
      machine.crash()
      expect(machine.readAll(machine.open())).toEqual(['a', 'b', 'c'])
    }
  })

  test('of the folder that names a page, then damage to the page that repeats it: the name is on the disk before anything rests on it', () => {
    for (let seed = 1; seed <= 8; seed++) {
      const machine = new Machine(seed, 32 * 1024)
      const ledger = machine.open()
      machine.write(ledger, promised(1))
      machine.write(ledger, voted(1, 1, 'a'))
      const large = 'b'.repeat(32 * 1024)
      const { syncFolder } = machine.disk
      machine.disk.syncFolder = (folder, done) => {
        machine.disk.failNextSync()
        syncFolder.call(machine.disk, folder, done)
      }
      // Page 1 has no room for it.
      ledger.append([voted(1, 2, large), passedTo(2)])
      ledger.flush()
      machine.queue.run()
      machine.disk.syncFolder = syncFolder
      machine.kill()
      // No page takes the place of a torn one: page 3 repeats what page 2 holds, whose name may be in memory only.
      machine.disk.flip(machine.page(2), machine.bytes(2).length - 1, 1)
      machine.write(machine.open(), voted(1, 3, 'c'), passedTo(3))
      machine.kill()
      machine.open()
      machine.kill()
      machine.disk.flip(machine.page(3), 20, 4)
      expect(machine.open()).toMatchObject({ opened: { case: 'damaged, restated' }, durableState: { holes: [] } })
      machine.crash()
      expect(machine.readAll(machine.open())).toEqual(['a', large, 'c'])
    }
  })

  test('at any sync, then a restart that answers on, then the unsynced dropped: nothing answered is missing', () => {
    for (let syncs = 0; syncs < STEPS_MAX; syncs++) {
      const machine = new Machine(syncs, 16 * 1024)
      const sync = { count: 0 }
      const ledger = machine.open()
      const create = machine.disk.create.bind(machine.disk)
      let isFailed = false
      ledger.onFailed = () => {
        isFailed = true
      }
      const failAfter = (): void => {
        if (sync.count++ === syncs) machine.disk.failNextSync()
      }
      const syncFolder = machine.disk.syncFolder.bind(machine.disk)
      machine.disk.syncFolder = (folder, done) => {
        failAfter()
        syncFolder(folder, done)
      }
      machine.disk.create = (path) => {
        const file = create(path)
        return {
          ...file,
          sync: (done) => {
            failAfter()
            file.sync(done)
          },
          fill: (from, to, done) => {
            failAfter()
            file.fill(from, to, done)
          },
        }
      }
      const written = writeAll(machine, ledger, SCRIPT)
      if (!isFailed) return expect(syncs).toBeGreaterThan(5)
      Object.assign(machine.disk, { create, syncFolder })
      machine.kill()
      const held = expectHeld(machine, machine.open(), [], written)
      machine.crash()
      const again = machine.open()
      expect(again.opened.case).toMatch(/^(whole|torn)$/)
      expectHeld(machine, again, held, { given: [], synced: 0 })
    }
    throw new Error('the script never went through')
  })
})

test('writes that take only some of the bytes lose none', () => {
  const machine = new Machine(7, 16 * 1024)
  machine.disk.shortWrites = true
  const written = writeAll(machine, machine.open(), SCRIPT)
  expect(written.synced).toBe(SCRIPT.flat().length)
  machine.crash()
  expectHeld(machine, machine.open(), [], written)
})

test('while the disk hangs nothing is reported as synced, and the ledger says since when', () => {
  const machine = new Machine()
  const ledger = machine.open()
  machine.disk.hang()
  const written = writeAll(machine, ledger, [[promised(1)], [promised(2)]])
  expect(written.synced).toBe(0)
  expect(ledger.syncingSince).toBe(0)
  machine.disk.release()
  machine.queue.run()
  expect(written.synced).toBe(2)
})

test('a full disk fails like a sync: nothing after the last synced batch is answered', () => {
  const machine = new Machine(1, 16 * 1024)
  const ledger = machine.open()
  machine.queue.run()
  machine.disk.capacityBytes = 16 * 1024 * 2
  let code: string | undefined
  ledger.onFailed = (error) => {
    code = error.code
  }
  const written = writeAll(machine, ledger, [[voted(1, 1, 'a')], [voted(1, 2, 'x'.repeat(40_000))], [voted(1, 3, 'c')]])
  expect(written.synced).toBe(1)
  expect(code).toBe('ENOSPC')
  machine.kill()
  machine.disk.capacityBytes = Number.POSITIVE_INFINITY
  expectHeld(machine, machine.open(), [], written)
})

test('if the batch that a start repeated is damaged, its decrees are not looked for there, but learnt anew', () => {
  const machine = new Machine()
  machine.write(machine.open(), voted(1, 1, 'first'), passedTo(1))
  machine.kill()
  // Page 2 repeats the first batch, and page 3 the third.
  const ledger = machine.open()
  machine.write(ledger, voted(1, 2, 'second'), passedTo(2))
  machine.write(ledger, voted(1, 3, 'third'), passedTo(3))
  machine.kill()
  machine.open()
  machine.kill()
  machine.disk.flip(machine.page(2), machine.placeOf(2, 'first'), 1)
  const damaged = machine.open()
  expect(damaged.opened.case).toBe('damaged, restated')
  expect(damaged.durableState.holes).toEqual([{ from: 1, to: 2 }])
  expect(machine.readAll(damaged)).toEqual([])
  machine.write(damaged, learnt(1, 'first', 'second'))
  machine.crash()
  expect(machine.readAll(machine.open())).toEqual(['first', 'second', 'third'])
})
