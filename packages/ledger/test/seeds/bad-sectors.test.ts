import { holdsDecree } from '@paxon/synod'
import { chanceOf } from '../../../../testing/chance.ts'
import type { Ledger } from '../../src/index.ts'
import { ballot, Machine, PAGES, passedTo, promised, voted } from '../kit.ts'

/** A sector that the disk cannot read is EIO for whatever is read with it. */

/** Page 1 has four batches; all has been answered for. */
function written(): Machine {
  const machine = new Machine()
  const ledger = machine.open()
  machine.write(ledger, voted(1, 1, 'a'), passedTo(1))
  machine.write(ledger, voted(1, 2, 'b', 'c'.repeat(9_000)), passedTo(3))
  machine.write(ledger, promised(7))
  machine.kill()
  return machine
}

/** In the middle of decree 3, in pages that hold nothing else. */
const within3 = (machine: Machine): number => machine.placeOf(1, 'ccc') + 4_500

/** @returns how often page 1 was read */
function failReads({ disk, page }: Machine, isBad: (from: number, to: number, nth: number) => boolean): () => number {
  const read = disk.read.bind(disk)
  let reads = 0
  disk.read = (path, offset, length) => {
    if (path !== page(1)) return read(path, offset, length)
    reads += 1
    if (isBad(offset, offset + length, reads)) throw Object.assign(new Error('bad sector'), { code: 'EIO' })
    return read(path, offset, length)
  }
  return () => reads
}

const WHOLE = { nextBal: ballot(7), passedTo: 3, holes: [] }

test('where nothing was written yet it costs nothing', () => {
  const machine = written()
  const last = machine.bytes(1).length - 1
  failReads(machine, (from, to) => from <= last && last < to)
  expect(machine.open()).toMatchObject({ opened: { case: 'torn' }, durableState: WHOLE })
})

test('within a page that others follow it costs what lay there and is in no later checkpoint', () => {
  const machine = written()
  machine.open()
  machine.kill()
  const place = within3(machine)
  failReads(machine, (from, to) => from <= place && place < to)
  expect(machine.open()).toMatchObject({
    opened: { case: 'damaged, restated' },
    durableState: { nextBal: ballot(7), holes: [{ from: 2, to: 3 }] },
  })
})

test('in the header it costs the page', () => {
  const machine = written()
  machine.open()
  machine.kill()
  failReads(machine, (from) => from < 4_096)
  expect(machine.open()).toMatchObject({
    opened: { case: 'damaged, restated' },
    durableState: { holes: [{ from: 1, to: 3 }] },
  })
})

test.each([1, 2, 3])('a read that fails once, the %i., costs nothing', (failing) => {
  const machine = written()
  const reads = failReads(machine, (_from, _to, nth) => nth === failing)
  expect(machine.open()).toMatchObject({ opened: { case: 'whole' }, durableState: WHOLE })
  expect(reads()).toBeGreaterThan(failing)
})

test.each<[string, (machine: Machine) => Parameters<typeof failReads>[1]]>([
  ['its header, once that was read', () => (from, _to, nth) => from < 4_096 && nth > 2],
  [
    'a batch',
    (machine) => {
      const place = within3(machine)
      return (from, to) => from <= place && place < to
    },
  ],
])(
  'a page that is made anew, the one behind it being lost, loses nothing for good while the disk cannot read %s',
  (_, bad) => {
    const machine = written()
    for (const round of [8, 9]) {
      machine.write(machine.open(), promised(round))
      machine.kill()
    }
    machine.disk.flip(machine.page(2), 20, 4)
    const { read } = machine.disk
    failReads(machine, bad(machine))
    machine.open()
    machine.kill()
    machine.disk.read = read
    expect(machine.open().durableState).toMatchObject({ nextBal: ballot(9), passedTo: 3, holes: [] })
  },
)

/** Pages of several lives, of which one may be lost. */
function aged(seed: number, chance: () => number): Machine {
  const machine = new Machine(seed, 32 * 1024)
  let number = 0
  for (let lives = 2 + 3 * chance(); lives > 0; lives--) {
    const ledger = machine.open()
    for (let batches = 4 * chance(); batches > 0; batches--) {
      number += 1
      machine.write(ledger, promised(number), voted(number, number, 'x'.repeat(6_000 * chance())), passedTo(number - 1))
    }
    machine.kill()
  }
  if (chance() < 0.5) machine.disk.flip(machine.page(2), 20, 4)
  return machine
}

const heldIn = ({ durableState }: Ledger): number[] =>
  Array.from({ length: durableState.writtenTo }, (_, index) => index + 1).filter((number) =>
    holdsDecree(durableState, number),
  )

test('whatever the disk cannot read in one life, the next has it again', () => {
  let lacked = 0
  for (let seed = 1; seed <= 200; seed++) {
    const chance = chanceOf(seed)
    const machine = aged(seed, chance)
    const before = machine.open()
    const held = heldIn(before)
    machine.kill()
    if (before.opened.case === 'in doubt') continue
    const { disk } = machine
    const { read } = disk
    const pages = (disk.list(PAGES) ?? []).filter((name) => name.endsWith('.page'))
    const bad = `${PAGES}/${pages[Math.floor(chance() * Math.min(2, pages.length - 1))]}`
    const place = 12_288 + 12_288 * chance()
    disk.read = (path, offset, length) => {
      if (path === bad && offset <= place && place < offset + length)
        throw Object.assign(new Error('bad'), { code: 'EIO' })
      return read.call(disk, path, offset, length)
    }
    const during = machine.open()
    if (heldIn(during).length < held.length) lacked += 1
    machine.kill()
    disk.read = read
    const after = machine.open()
    expect({ seed, held: heldIn(after) }).toEqual({ seed, held })
    expect(after.durableState.nextBal).toEqual(before.durableState.nextBal)
  }
  expect(lacked).toBeGreaterThan(10)
})
