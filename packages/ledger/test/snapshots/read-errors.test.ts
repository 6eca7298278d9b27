import type { Ledger } from '../../src/index.ts'
import { bytesOf, CUT_FORMAT, Machine, passedTo, readDigest, SNAPSHOTS, saveAgreed, textOf, voted } from '../kit.ts'

/** A read can fail although every byte is intact, as on a network volume. That must delete nothing. */

const stateAt = (number: number) => ({ number, digest: 'a'.repeat(32), decreesDigest: 'b'.repeat(32) })

/** A ledger with one decree, its note and a snapshot. */
function written(): { machine: Machine; ledger: Ledger } {
  const machine = new Machine()
  machine.format = CUT_FORMAT
  const ledger = machine.open()
  machine.write(ledger, voted(1, 1, 'a'), passedTo(1))
  ledger.notes.goOnFrom(stateAt(0))
  ledger.notes.add(stateAt(1), bytesOf('note'), true)
  saveAgreed(machine, ledger, 1)
  return { machine, ledger }
}

/** Fails `count` reads in the folder of snapshots, of those that begin at `from` or later. */
function failReads({ disk, queue }: Machine, count: number, from = 0): void {
  const error = Object.assign(new Error('i/o error'), { code: 'EIO' })
  const [read, readLater] = [disk.read.bind(disk), disk.readLater.bind(disk)]
  let left = count
  const fails = (path: string, offset: number) => path.startsWith(SNAPSHOTS) && offset >= from && left-- > 0
  disk.read = (path, offset, ...rest) => {
    if (fails(path, offset)) throw error
    return read(path, offset, ...rest)
  }
  disk.readLater = (path, offset, length, done, into) =>
    fails(path, offset)
      ? queue.later(() => done(error, new Uint8Array(0)))
      : readLater(path, offset, length, done, into)
}

function notesOf(machine: Machine, ledger: Ledger): string[] {
  const found: string[] = []
  ledger.notes.read(0, 1, (notes, error) => found.push(...(error ? [error.message] : notes.map(textOf))))
  machine.queue.run()
  return found
}

test('one failed read of notes or of a snapshot is not noticed', () => {
  const { machine, ledger } = written()
  failReads(machine, 1)
  expect(notesOf(machine, ledger)).toEqual(['note'])
  failReads(machine, 1)
  expect(readDigest(machine, ledger, 1)).not.toBeNull()
  machine.kill()
  failReads(machine, 1)
  expect(machine.open().opened.snapshot).toMatchObject({ number: 1 })
})

test('notes can be read again once the disk works again', () => {
  const { machine, ledger } = written()
  failReads(machine, 4)
  expect([1, 2, 3].flatMap(() => notesOf(machine, ledger))).toEqual(['i/o error', 'i/o error', 'note'])
})

test('damaged notes are dropped', () => {
  const { machine, ledger } = written()
  machine.disk.flip(`${SNAPSHOTS}/${machine.disk.list(SNAPSHOTS)?.at(-1)}`, 20, 1)
  expect([notesOf(machine, ledger), ledger.notes.from, machine.disk.list(SNAPSHOTS)]).toEqual([[], 2, ['1.snapshot']])
})

test.each([0, 4_096])('a snapshot that one start cannot read at %i is there for the next', (offset) => {
  const { machine } = written()
  machine.kill()
  failReads(machine, 2, offset)
  expect(machine.open().opened.snapshot).toBeNull()
  machine.kill()
  expect(machine.open().opened.snapshot).toMatchObject({ number: 1 })
})

test('a snapshot that a running priest gives up as unreadable is there for the next start', () => {
  const { machine, ledger } = written()
  failReads(machine, 2)
  ledger.snapshots.read(1, 0, 1, (_, error) => ledger.snapshots.remove(1, error))
  machine.queue.run()
  expect(ledger.snapshots.all).toEqual([])
  machine.kill()
  expect(machine.open().opened.snapshot).toMatchObject({ number: 1 })
})
