import type { LedgerRecord } from '@paxon/synod'
import { archivesIn, doubtedLedgersIn, type Ledger, openReading, readLedger } from '../../src/index.ts'
import {
  CUT_FORMAT,
  expectHeld,
  FOLDER,
  FOUNDING,
  Machine,
  PAGES,
  passedTo,
  promised,
  receiveAgreed,
  textOf,
  voted,
  writeAll,
} from '../kit.ts'

const PAGE_BYTES = 16 * 1024
/** The sector of a page that says that another page follows. */
const MARK = { from: 4_608, bytes: 512 }

const pagesOf = ({ disk }: Machine): string[] =>
  (disk.list(PAGES) ?? []).filter((name) => name.endsWith('.page')).map((name) => `${PAGES}/${name}`)

function loseNewest(machine: Machine, count = 1): void {
  for (const path of pagesOf(machine).slice(-count)) machine.disk.wipe(path)
}

/** Writes a decree that is too large for the current page. */
const rollOver = (machine: Machine, ledger: Ledger, number: number): void =>
  machine.write(ledger, voted(1, number, 'x'.repeat(80_000)), passedTo(number))

function founded(machine = new Machine(1, PAGE_BYTES)): { machine: Machine; ledger: Ledger } {
  const ledger = machine.open()
  machine.write(ledger, { type: 'Founded', founding: FOUNDING }, voted(1, 1, 'a'), passedTo(1))
  return { machine, ledger }
}

/** Makes the pages look as if a release before 0.14.0 had written them. */
function removeMarks(machine: Machine): void {
  for (const path of pagesOf(machine))
    for (const [at, byte] of machine.disk.read(path, MARK.from, MARK.bytes).entries())
      machine.disk.flip(path, MARK.from + at, byte)
}

/** Makes the next reads of the first page's mark fail, `count` times. */
function failMarkReads(machine: Machine, count: number): void {
  const read = machine.disk.read.bind(machine.disk)
  let left = count
  jest.spyOn(machine.disk, 'read').mockImplementation((path, at, length) => {
    if (path !== machine.page(1) || at !== MARK.from || left === 0) return read(path, at, length)
    left -= 1
    throw Object.assign(new Error('bad sector'), { code: 'EIO' })
  })
}

describe('a ledger that has lost its newest page is in doubt', () => {
  test('if that page began because the one before it was full', () => {
    const { machine, ledger } = founded()
    rollOver(machine, ledger, 2)
    machine.loseUnsynced()
    loseNewest(machine)
    const { opened } = machine.open()
    expect(opened).toMatchObject({ case: 'in doubt', findings: [expect.stringContaining('00000002.page')] })
    expect(opened.me.birth).not.toBe(ledger.opened.me.birth)
    // The lost page keeps its number, so that putting it back overwrites nothing.
    expect(pagesOf(machine)).toEqual([machine.page(3)])
  })

  test.each([0, 12, 173])('if a bit is also flipped at byte %i of the mark, which alone does no harm', (at) => {
    const { machine, ledger } = founded()
    machine.kill()
    machine.disk.flip(machine.page(1), MARK.from + at, 1)
    machine.write(machine.open(), promised(2))
    expect(readLedger(machine.disk, FOLDER)).toMatchObject({ doubt: null, me: { birth: ledger.opened.me.birth } })
    machine.loseUnsynced()
    machine.disk.flip(machine.page(1), MARK.from + at, 1)
    loseNewest(machine)
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test.each([1, 2])('if %i reads of the mark fail, although the whole page can be read afterwards', (count) => {
    const { machine, ledger } = founded()
    rollOver(machine, ledger, 2)
    machine.kill()
    loseNewest(machine)
    failMarkReads(machine, count)
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test('if a read of the mark failed at the start before, which alone does no harm', () => {
    const { machine } = founded()
    machine.kill()
    failMarkReads(machine, 1)
    expect(machine.open().opened.case).toBe('whole')
    machine.loseUnsynced()
    loseNewest(machine)
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test('if its priest is named like an archive', () => {
    const { machine, ledger } = founded()
    rollOver(machine, ledger, 2)
    machine.kill()
    loseNewest(machine)
    jest.spyOn(machine.disk, 'absolute').mockImplementation((path) => path.replace('alpha', 'before-1-a'))
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test('if that page began at a start', () => {
    const { machine } = founded()
    machine.kill()
    machine.write(machine.open(), promised(2))
    machine.loseUnsynced()
    loseNewest(machine)
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test.each([1, 2, 3])('if an earlier release wrote it, and %i pages are lost after one start', (count) => {
    const { machine, ledger } = founded()
    for (const number of [2, 3, 4]) rollOver(machine, ledger, number)
    machine.kill()
    removeMarks(machine)
    expect(machine.open().opened.case).toBe('whole')
    machine.loseUnsynced()
    loseNewest(machine, count)
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test('if a power cut brings back the page that a snapshot had replaced', () => {
    const { machine, ledger } = founded(Object.assign(new Machine(1, PAGE_BYTES), { format: CUT_FORMAT }))
    receiveAgreed(machine, ledger, 50)
    machine.kill()
    const before = pagesOf(machine)
    machine.write(machine.open(), promised(2))
    expect(pagesOf(machine)).toHaveLength(1)
    machine.loseUnsynced()
    loseNewest(machine)
    expect(pagesOf(machine)).toEqual(before)
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test('if its older pages are write-protected', () => {
    const { machine } = founded()
    machine.kill()
    jest.spyOn(machine.disk, 'reopen').mockImplementation(() => {
      throw Object.assign(new Error('permission denied'), { code: 'EACCES' })
    })
    expect(machine.readAll(machine.open())).toEqual(['a'])
    machine.loseUnsynced()
    loseNewest(machine)
    expect(machine.open().opened.case).toBe('in doubt')
  })

  test('for its readers too, which still get the decrees that are left', () => {
    const { machine, ledger } = founded()
    rollOver(machine, ledger, 2)
    machine.kill()
    loseNewest(machine)
    const readings = [readLedger(machine.disk, FOLDER), openReading(machine.disk, FOLDER)]
    for (const reading of readings) {
      expect(reading).toMatchObject({ doubt: expect.stringContaining('00000002.page'), findings: [reading?.doubt] })
      expect([...(reading?.decrees() ?? [])].map(({ decree }) => textOf(decree))).toEqual(['a'])
    }
    machine.open()
    const setAside = doubtedLedgersIn(machine.disk, FOLDER).map((place) => readLedger(machine.disk, place))
    expect(setAside.map((reading) => [...(reading?.decrees() ?? [])].length)).toEqual([1])
  })
})

describe('a start and two changes of the page, stopped at each step of the disk', () => {
  const SCRIPT: readonly (readonly LedgerRecord[])[] = [
    [promised(2)],
    [voted(2, 2, 'x'.repeat(9_000))],
    [voted(2, 3, 'y'.repeat(80_000)), passedTo(3)],
  ]
  const BEFORE: readonly LedgerRecord[] = [{ type: 'Founded', founding: FOUNDING }, voted(1, 1, 'a'), passedTo(1)]

  /** Calls `act` just before the disk's operation with this number. */
  function beforeStep({ disk }: Machine, step: number, act: () => void): void {
    let operations = 0
    Object.defineProperty(disk, 'operations', {
      get: () => operations,
      set: (count: number) => {
        operations = count
        if (count === step + 1) act()
      },
    })
  }

  const FAULTS: Record<string, (machine: Machine, step: number) => void> = {
    'the process stops': ({ disk }, step) => {
      disk.operationsLeft = step
    },
    'a sync fails': (machine, step) => beforeStep(machine, step, () => machine.disk.failNextSync()),
    // Even overwriting fails, as on a file system that copies on write.
    'the disk is full': (machine, step) =>
      beforeStep(machine, step, () => {
        machine.disk.capacityBytes = Number.NEGATIVE_INFINITY
      }),
  }
  const ENDS: Record<string, (machine: Machine) => void> = {
    'a kill': (machine) => machine.kill(),
    'a power cut': (machine) => machine.crash(),
    'the loss of all that is unsynced': (machine) => machine.loseUnsynced(),
  }
  const CASES = Object.entries(FAULTS).flatMap(([what, fault]) =>
    Object.entries(ENDS).map(([how, end]) => ({ what, how, fault, end })),
  )

  function* stoppedAtEachStep({ fault, end }: (typeof CASES)[number]) {
    for (let step = 0; ; step++) {
      const { machine } = founded(new Machine(step + 1, PAGE_BYTES))
      machine.kill()
      fault(machine, step)
      const result = machine.tryOpen()
      const written = result?.ok === true ? writeAll(machine, result.ledger, SCRIPT) : { given: [], synced: 0 }
      end(machine)
      machine.disk.capacityBytes = Number.POSITIVE_INFINITY
      yield { machine, written }
      if (written.synced === SCRIPT.flat().length) return expect(step).toBeGreaterThan(25)
    }
  }

  test.each(CASES)('$what, then $how: no false alarm, and the next start guards its page', (each) => {
    for (const { machine, written } of stoppedAtEachStep(each)) {
      expect(readLedger(machine.disk, FOLDER)?.doubt).toBeNull()
      const ledger = machine.open()
      expect(['whole', 'torn']).toContain(ledger.opened.case)
      expectHeld(machine, ledger, BEFORE, written)
      machine.write(ledger, promised(9))
      machine.loseUnsynced()
      expect(readLedger(machine.disk, FOLDER)?.doubt).toBeNull()
      loseNewest(machine)
      expect(machine.open().opened.case).toBe('in doubt')
    }
  })

  test.each(CASES)('$what, then $how: without its newest page, it is in doubt or has all that it reported', (each) => {
    for (const { machine, written } of stoppedAtEachStep(each)) {
      loseNewest(machine)
      const ledger = machine.open()
      if (ledger.opened.me.birth === FOUNDING.roll[0]?.birth) expectHeld(machine, ledger, BEFORE, written)
    }
  })
})

describe('no page counts as lost', () => {
  test.each([readLedger, openReading])('if the priest begins a page after each listing of a reader (%#)', (read) => {
    const { machine, ledger } = founded()
    const list = machine.disk.list.bind(machine.disk)
    let number = 1
    jest.spyOn(machine.disk, 'list').mockImplementation((folder) => {
      const names = list(folder)
      if (folder !== PAGES) return names
      number += 1
      rollOver(machine, ledger, number)
      return names
    })
    expect(read(machine.disk, FOLDER)).toMatchObject({ doubt: null, findings: [] })
    expect(number).toBeGreaterThan(1)
  })

  test('in an archive, whose next page is in the ledger', () => {
    const { machine, ledger } = founded(Object.assign(new Machine(), { format: CUT_FORMAT, keepsAll: true }))
    receiveAgreed(machine, ledger, 50)
    machine.kill()
    machine.open()
    const readings = archivesIn(machine.disk, FOLDER).map(({ folder }) => readLedger(machine.disk, folder))
    expect(readings).toMatchObject([{ doubt: null, findings: [] }])
  })

  test('if a power cut garbles the block that was being marked', () => {
    const { machine, ledger } = founded()
    rollOver(machine, ledger, 2)
    machine.kill()
    for (let at = 4_096; at < 8_192; at++) machine.disk.flip(machine.page(1), at, 0x5a)
    expect(machine.open()).toMatchObject({ opened: { case: 'whole' }, heldTo: 2 })
  })

  test('if the block to be marked is unreadable, and so cannot be written in part', () => {
    const { machine, ledger } = founded()
    rollOver(machine, ledger, 2)
    machine.kill()
    const read = machine.disk.read.bind(machine.disk)
    const fail = (): never => {
      throw Object.assign(new Error('bad sector'), { code: 'EIO' })
    }
    jest.spyOn(machine.disk, 'reopen').mockImplementation(fail)
    jest
      .spyOn(machine.disk, 'read')
      .mockImplementation((path, at, length) =>
        path === machine.page(1) && at < 8_192 && at + length > 4_096 ? fail() : read(path, at, length),
      )
    expect(machine.open()).toMatchObject({ opened: { case: 'whole' }, heldTo: 2 })
  })
})
