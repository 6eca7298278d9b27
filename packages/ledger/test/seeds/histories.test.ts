import type { LedgerRecord } from '@paxon/synod'
import * as fc from 'fast-check'
import {
  ballot,
  bytesOf,
  expectHeld,
  FORMATS,
  Machine,
  PAGES,
  passedTo,
  promised,
  voted,
  type Written,
  writeAll,
} from '../kit.ts'

/** Many lives of one ledger, one after the other. All is drawn, from one seed. */

const SEED = 1990

const record: fc.Arbitrary<LedgerRecord> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc
      .tuple(
        fc.integer({ min: 1, max: 5 }),
        fc.integer({ min: 1, max: 12 }),
        fc.array(fc.string({ maxLength: 3 }), { minLength: 1, maxLength: 5 }),
      )
      .map(
        ([round, from, decrees]): LedgerRecord => ({
          type: 'Voted',
          ballot: ballot(round),
          from,
          decrees: decrees.map(bytesOf),
        }),
      ),
  },
  {
    weight: 2,
    arbitrary: fc
      .tuple(fc.integer({ min: 1, max: 12 }), fc.array(fc.string({ maxLength: 3 }), { minLength: 1, maxLength: 3 }))
      .map(([from, decrees]): LedgerRecord => ({ type: 'Learnt', from, decrees: decrees.map(bytesOf) })),
  },
  { weight: 2, arbitrary: fc.integer({ min: 0, max: 12 }).map(passedTo) },
  { weight: 1, arbitrary: fc.integer({ min: 1, max: 9 }).map(promised) },
  {
    weight: 1,
    arbitrary: fc
      .integer({ min: 1, max: 9 })
      .map((round): LedgerRecord => ({ type: 'LastTried', ballot: ballot(round) })),
  },
  {
    weight: 1,
    arbitrary: fc.constant<LedgerRecord>({ type: 'Learnt', from: 13, decrees: [bytesOf('z'.repeat(20_000))] }),
  },
)

const batches = fc.oneof(
  { weight: 1, arbitrary: fc.constant([]) },
  { weight: 2, arbitrary: fc.array(fc.array(record, { minLength: 1, maxLength: 6 }), { maxLength: 8 }) },
)

/** After how many something comes; most often never. */
const after = (max: number) =>
  fc.oneof(
    { weight: 2, arbitrary: fc.constant(Number.POSITIVE_INFINITY) },
    { weight: 1, arbitrary: fc.integer({ min: 1, max }) },
  )

interface Faults {
  /** After so many operations one is refused, with this code. */
  readonly refusedAfter: number
  readonly code: string
  /** After so many syncs one fails. */
  readonly syncFailsAfter: number
}

const NO_FAULTS: Faults = { refusedAfter: Infinity, code: 'EIO', syncFailsAfter: Infinity }

/** Makes a disk fail, from its opening on. @returns what begins a life with other faults */
function failing({ disk }: Machine): (faults: Faults) => void {
  let { refusedAfter, code, syncFailsAfter } = NO_FAULTS
  const operation = (): void => {
    if (--refusedAfter === 0) throw Object.assign(new Error('refused'), { code })
  }
  const sync = (): void => {
    if (--syncFailsAfter === 0) disk.failNextSync()
  }
  for (const name of ['list', 'read', 'makeFolder', 'rename', 'remove', 'lock'] as const) {
    const act: (...args: never[]) => unknown = disk[name].bind(disk)
    const refusing = (...args: never[]): unknown => {
      // A sector that cannot be read is damage.
      if (name !== 'read' || code !== 'EIO') operation()
      return act(...args)
    }
    Object.assign(disk, { [name]: refusing })
  }
  const create = disk.create.bind(disk)
  disk.create = (path) => {
    operation()
    const file = create(path)
    return {
      ...file,
      write: (bytes, offset) => {
        if (code !== 'EMFILE') operation()
        return file.write(bytes, offset)
      },
      sync: (done) => {
        sync()
        file.sync(done)
      },
    }
  }
  const syncFolder = disk.syncFolder.bind(disk)
  disk.syncFolder = (folder, done) => {
    sync()
    syncFolder(folder, done)
  }
  return (faults) => {
    ;({ refusedAfter, code, syncFailsAfter } = faults)
  }
}

const end = fc.constantFrom('crash', 'kill', 'close')

test.each(FORMATS)(
  'format %i, ended anywhere, also while it is opened, on a disk that refuses and fails: what was synced is there, promises and votes never fall',
  async (format) => {
    const lives = fc.array(
      fc.record({
        faults: fc.record({
          refusedAfter: after(60),
          code: fc.constantFrom('EIO', 'ENOSPC', 'EMFILE'),
          syncFailsAfter: after(15),
        }),
        steps: after(120),
        batches,
        end,
        isCacheDropped: fc.boolean(),
      }),
      { minLength: 1, maxLength: 10 },
    )
    await fc.assert(
      fc.property(fc.integer(), fc.boolean(), lives, (seed, shortWrites, all) => {
        const machine = new Machine(seed, 16 * 1024)
        machine.format = format
        machine.disk.shortWrites = shortWrites
        const fail = failing(machine)
        let held: LedgerRecord[] = []
        let written: Written = { given: [], synced: 0 }
        /**
         * Else the disk refused the note of a sync that failed, or its process died first: the ledger may be in doubt.
         */
        let isNoted = true
        for (const life of [
          ...all,
          { faults: NO_FAULTS, steps: Infinity, batches: [], end: 'kill', isCacheDropped: false },
        ]) {
          fail(life.faults)
          machine.disk.operationsLeft = life.steps
          const result = machine.tryOpen()
          const left = machine.disk.operationsLeft
          // At 0 it died as soon as it was opened.
          if (result?.ok === true && left > 0) {
            const { ledger } = result
            expect(held.length + written.synced === 0 ? ['new', 'whole', 'torn'] : ['whole', 'torn']).toContain(
              ledger.opened.case,
            )
            machine.disk.operationsLeft = Infinity
            held = expectHeld(machine, ledger, held, written)
            machine.disk.operationsLeft = left
            written = writeAll(machine, ledger, life.batches)
            if (life.end === 'close') ledger.close(() => undefined)
            machine.queue.run()
            isNoted =
              life.faults.syncFailsAfter === Infinity || machine.disk.copyOf(PAGES).get('unsynced')?.length === 512
          } else expect(life.faults === NO_FAULTS).toBe(false)
          if (life.end === 'crash') machine.crash()
          else machine.kill()
          if (life.isCacheDropped && isNoted) machine.disk.dropClean()
        }
      }),
      { seed: SEED, numRuns: 250 },
    )
  },
)

test.each(FORMATS)(
  'format %i, damage between two lives: no promise of a birth falls, and no earlier birth comes back',
  async (format) => {
    const lives = fc.array(
      fc.record({
        steps: after(45),
        votes: fc.array(fc.integer({ min: 0, max: 5_000 }), { maxLength: 5 }),
        end,
        /** Bits turned over in a page, counted from the last: in its header, a seal, or what follows them. */
        flip: fc.option(
          fc.record({
            page: fc.oneof(fc.constant(0), fc.nat(5)),
            at: fc.oneof(
              fc.nat(300),
              ...[4_096, 8_192].map((seal) => fc.integer({ min: seal, max: seal + 180 })),
              fc.integer({ min: 12_288, max: 15_000 }),
            ),
            bit: fc.nat(7),
          }),
        ),
      }),
      { minLength: 2, maxLength: 12 },
    )
    await fc.assert(
      fc.property(fc.integer(), lives, (seed, all) => {
        const machine = new Machine(seed, 16 * 1024)
        machine.format = format
        const births: string[] = []
        /** The last promise of the last birth that was answered for. */
        let promise = 0
        let round = 0
        for (const { steps, votes, end, flip } of [...all, { steps: Infinity, votes: [], end: 'kill', flip: null }]) {
          machine.disk.operationsLeft = steps
          const result = machine.tryOpen()
          if (result?.ok === true) {
            const { ledger } = result
            const { birth } = ledger.opened.me
            if (births.at(-1) !== birth) {
              expect(births).not.toContain(birth)
              births.push(birth)
              promise = 0
            }
            const found = ledger.durableState.nextBal?.round ?? 0
            expect(found).toBeGreaterThanOrEqual(promise)
            promise = found
            const batches = votes.map((bytes) => {
              round += 1
              return [promised(round), voted(round, round, 'x'.repeat(bytes)), passedTo(Math.max(0, round - 2))]
            })
            const { given, synced } = writeAll(machine, ledger, batches)
            const last = given.slice(0, synced).findLast((record) => record.type === 'NextBal')
            promise = last?.ballot.round ?? promise
            if (end === 'close') ledger.close(() => undefined)
            machine.queue.run()
          }
          if (end === 'crash') machine.crash()
          else machine.kill()
          const pages = (machine.disk.list(PAGES) ?? []).filter((name) => name.endsWith('.page'))
          const page = flip === null ? undefined : pages.at(-1 - flip.page)
          if (flip !== null && page !== undefined) machine.disk.flip(`${PAGES}/${page}`, flip.at, 1 << flip.bit)
        }
      }),
      { seed: SEED, numRuns: 250 },
    )
  },
)
