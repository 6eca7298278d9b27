import type { Ledger } from '../../src/index.ts'
import { Machine, PAGES, passedTo, promised, voted } from '../kit.ts'

/**
 * After a sync that failed the system may let go of what the disk did not take, and no boot lies between
 * (docs/internals/LEDGER.md).
 */

const NOTE = `${PAGES}/unsynced`

const UNSYNCED = voted(1, 2, 'x'.repeat(3_000))

/** A ledger that has answered for a promise and a vote; the sync of the next batch failed, and its process is dead. */
function failed(seed: number): Machine {
  const machine = new Machine(seed)
  const ledger = machine.open()
  machine.write(ledger, promised(1), voted(1, 1, 'a'), passedTo(1))
  failSync(machine, ledger)
  machine.kill()
  return machine
}

function failSync(machine: Machine, ledger: Ledger): void {
  const synced: number[] = []
  ledger.onSynced = (position) => synced.push(position)
  machine.disk.failNextSync()
  ledger.append([UNSYNCED])
  ledger.flush()
  machine.queue.run()
  expect(synced).toEqual([])
}

const SEEDS = Array.from({ length: 60 }, (_, index) => index + 1)

test('what is left of the batch is cut, since nobody was told of it, and the ledger is not in doubt', () => {
  const cases = new Set<string>()
  for (const seed of SEEDS) {
    const machine = failed(seed)
    machine.disk.dropClean()
    const ledger = machine.open()
    cases.add(ledger.opened.case)
    expect(ledger.durableState).toMatchObject({ nextBal: { round: 1 }, passedTo: 1 })
    expect(machine.readAll(ledger)).toEqual(['a'])
  }
  expect(cases).toEqual(new Set(['whole', 'torn']))
})

/** What the next openings find, once the system has let go of what the disk did not take. */
const casesAfter = (fail: (machine: Machine) => void): Set<string> =>
  new Set(
    SEEDS.map((seed) => {
      const machine = new Machine(seed, 1024 * 1024)
      fail(machine)
      machine.kill()
      machine.disk.dropClean()
      machine.disk.capacityBytes = Number.POSITIVE_INFINITY
      return machine.open().opened.case
    }),
  )

describe('the ledger is not in doubt either', () => {
  test('where the disk is full: the note gets the room of the preallocated file', () => {
    const cases = casesAfter((machine) => {
      const ledger = machine.open()
      machine.write(ledger, promised(1), voted(1, 1, 'a'), passedTo(1))
      machine.disk.capacityBytes = machine.disk.usedBytes
      failSync(machine, ledger)
    })
    expect(cases).toEqual(new Set(['whole', 'torn']))
  })

  test('where the next page could not be prepared either, and the priest was stopped for that', () => {
    const cases = casesAfter((machine) => {
      const failStep = holdPreallocation(machine)
      const ledger = machine.open()
      for (let round = 1; failStep() === null; round++)
        machine.write(ledger, promised(round), voted(round, 1, 'y'.repeat(4_000)))
      ledger.onFailed = () => ledger.abandon()
      machine.disk.failNextSync()
      ledger.append([voted(900, 2, 'x'.repeat(3_000))])
      ledger.flush()
      const putBack = machine.queue.setAside()
      failStep()?.()
      machine.queue.run()
      putBack()
      machine.queue.run()
    })
    expect(cases).toEqual(new Set(['whole', 'torn']))
  })
})

test('a batch that was reported as synced is never noted as unsynced, whatever fails after it', () => {
  const machine = new Machine(1, 1024 * 1024)
  const failStep = holdPreallocation(machine)
  const ledger = machine.open()
  for (let round = 1; failStep() === null; round++)
    machine.write(ledger, promised(round), voted(round, 1, 'y'.repeat(4_000)))
  const failures: string[] = []
  ledger.onFailed = ({ message }) => failures.push(message)
  failStep()?.()
  machine.queue.run()
  expect(failures).toEqual(['refused'])
  expect(machine.disk.list(PAGES)).not.toContain('unsynced')
})

/**
 * The second step of preallocation ends when it is told to, with an error. @returns that order; null before the step
 * has begun
 */
function holdPreallocation({ disk }: Machine): () => (() => void) | null {
  let fail: (() => void) | null = null
  const create = disk.create.bind(disk)
  disk.create = (path) => {
    const file = create(path)
    const fill = file.fill.bind(file)
    file.fill = (from, to, done) => {
      if (from === 0) return fill(from, to, done)
      fail = () => done(Object.assign(new Error('refused'), { code: 'EIO' }))
    }
    return file
  }
  return () => fail
}

/** Those in which the note alone saves the ledger. */
function* needed(): Generator<Machine> {
  for (const seed of SEEDS) {
    const without = failed(seed)
    without.disk.dropClean()
    without.disk.remove(NOTE)
    if (without.open().opened.case !== 'in doubt') continue
    const machine = failed(seed)
    machine.disk.dropClean()
    yield machine
  }
}

describe('the note never lets damage pass for a torn write', () => {
  test.each<[string, (machine: Machine) => void]>([
    ['a batch before it', (machine) => machine.disk.flip(machine.page(1), machine.placeOf(1, '"NextBal"'), 1)],
    ['the seal before it', (machine) => machine.disk.flip(machine.page(1), 4_096 + 30, 1)],
    ['the note itself', (machine) => machine.disk.flip(NOTE, 30, 1)],
    [
      'what it names is of another boot, and none can be read now',
      (machine) => Object.assign(machine.disk, { bootId: null }),
    ],
  ])('%s: in doubt', (_, harm) => {
    let count = 0
    for (const machine of needed()) {
      harm(machine)
      expect(machine.open().opened.case).toBe('in doubt')
      count += 1
    }
    expect(count).toBeGreaterThan(10)
  })

  test('it is gone before the next opening answers anything, and stays where that fails', () => {
    for (const machine of needed()) {
      const { remove } = machine.disk
      machine.disk.remove = (path) => {
        if (path === NOTE) throw Object.assign(new Error('refused'), { code: 'EIO' })
        remove.call(machine.disk, path)
      }
      expect(machine.tryOpen()).toMatchObject({ ok: false, error: { code: 'LEDGER_FAILED' } })
      Object.assign(machine.disk, { remove })
      expect(machine.disk.list(PAGES)).toContain('unsynced')
      machine.open()
      expect(machine.disk.list(PAGES)).not.toContain('unsynced')
    }
  })

  test('a note that is there again names no batch of the page that has the same number since', () => {
    let count = 0
    for (const seed of SEEDS) {
      const machine = new Machine(seed)
      failSync(machine, machine.open())
      const note = machine.disk.read(NOTE, 0, 512)
      machine.kill()
      machine.disk.dropClean()
      const again = machine.open()
      // Nothing of the batch was left, so page 1 was made anew. The same records make the same batch, and now it is
      // answered for.
      if (again.opened.case !== 'whole' || machine.disk.list(PAGES)?.includes('00000002.page')) continue
      machine.write(again, UNSYNCED)
      machine.kill()
      const from = 512 * Math.ceil(machine.placeOf(1, 'xxx') / 512)
      for (const [place, byte] of machine.disk.read(machine.page(1), from, 512).entries())
        machine.disk.flip(machine.page(1), from + place, byte)
      machine.disk.create(NOTE).write(note, 0)
      expect(machine.open().opened.case).toBe('in doubt')
      count += 1
    }
    expect(count).toBeGreaterThan(0)
  })
})
