import { heldToOf } from '@paxon/synod'
import { archivesIn, type Ledger, openReading, parliamentIn, readLedger } from '../../src/index.ts'
import {
  ballot,
  CUT_FORMAT,
  digestOf,
  FOLDER,
  FOUNDING,
  lawAt,
  Machine,
  PAGES,
  passedTo,
  readDigest,
  receiveAgreed,
  SNAPSHOTS,
  saveAgreed,
  textOf,
  voted,
} from '../kit.ts'

const PAGE_BYTES = 32 * 1024
/** About nine of them fill a page. */
const decree = (number: number): string => `${number}:`.padEnd(1_500, '.')
const short = (text: string): string => text.slice(0, text.indexOf(':'))

function founded(machine: Machine, format = CUT_FORMAT): Ledger {
  const ledger = machine.open()
  machine.write(ledger, { type: 'Founded', founding: FOUNDING })
  ledger.raiseFormat(format)
  return ledger
}

function pass(machine: Machine, ledger: Ledger, from: number, to: number): void {
  for (let number = from; number <= to; number++)
    machine.write(ledger, voted(1, number, decree(number)), passedTo(number))
}

/** A ledger of 60 decrees with snapshots of the 20th and the 40th, that was cut as far as possible. */
function cutLedger(format = CUT_FORMAT): { machine: Machine; ledger: Ledger } {
  const machine = new Machine(1, PAGE_BYTES)
  const ledger = founded(machine, format)
  pass(machine, ledger, 1, 20)
  saveAgreed(machine, ledger, 20)
  pass(machine, ledger, 21, 40)
  saveAgreed(machine, ledger, 40)
  ledger.cut(41)
  pass(machine, ledger, 41, 60)
  return { machine, ledger }
}

/** The numbers of the decrees that are read after this one. */
function numbersAfter(machine: Machine, ledger: Ledger, after: number): number[] {
  const numbers: number[] = []
  for (;;) {
    const { decrees } = machine.read(ledger, after + numbers.length, 10_000)
    if (decrees.length === 0) return numbers
    numbers.push(...decrees.map((bytes) => Number(short(textOf(bytes)))))
  }
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from + 1 }, (_, index) => from + index)

function isCut(machine: Machine, ledger: Ledger, number: number): boolean {
  let found = false
  ledger.read(number - 1, 1, (_, error) => {
    found = error?.isCut === true
  })
  machine.queue.run()
  return found
}

describe('a ledger that was cut', () => {
  test('holds all decrees after the older of two snapshots, and says that the others were cut', () => {
    const { machine, ledger } = cutLedger()
    expect(ledger.keptFrom).toBeGreaterThan(10)
    expect(ledger.keptFrom).toBeLessThanOrEqual(21)
    const { keptFrom } = ledger
    for (const open of [() => ledger, () => machine.open()]) {
      const held = open()
      expect(held.keptFrom).toBe(keptFrom)
      expect(numbersAfter(machine, held, keptFrom - 1)).toEqual(range(keptFrom, 60))
      expect([keptFrom - 1, keptFrom].map((number) => isCut(machine, held, number))).toEqual([true, false])
      expect(held.bytes).toBeLessThanOrEqual(6 * PAGE_BYTES)
      machine.crash()
    }
  })

  test('is whole to whoever opens or reads it', () => {
    const { machine, ledger } = cutLedger()
    const { keptFrom } = ledger
    for (const reading of [readLedger(machine.disk, FOLDER), openReading(machine.disk, FOLDER)]) {
      expect(reading).toMatchObject({ doubt: null, findings: [], keptFrom, durableState: { holes: [], writtenTo: 60 } })
      expect([...(reading?.decrees() ?? [])].map(({ number }) => number)).toEqual(range(keptFrom, 60))
    }
    expect(parliamentIn(machine.disk, FOLDER)).toBe(FOUNDING.parliament)
    machine.kill()
    expect(machine.open().opened).toMatchObject({
      case: 'whole',
      findings: [],
      snapshot: { number: 40 },
      lacksSnapshot: false,
    })
  })

  test('may be cut while somebody reads it: what has gone is not called damaged, but what was removed otherwise is', () => {
    const { machine, ledger } = cutLedger()
    const readings = [readLedger(machine.disk, FOLDER), openReading(machine.disk, FOLDER)]
    const { keptFrom } = ledger
    saveAgreed(machine, ledger, 60)
    ledger.cut(61)
    pass(machine, ledger, 61, 80)
    expect(ledger.keptFrom).toBeGreaterThan(keptFrom + 9)
    for (const reading of readings) {
      const numbers = [...(reading?.decrees() ?? [])].map(({ number }) => number)
      expect(numbers).toEqual(expect.arrayContaining(range(51, 60)))
      expect(reading).toMatchObject({ findings: [], wasCutSince: true })
    }
    const reading = readLedger(machine.disk, FOLDER)
    const [first = ''] = machine.disk.list(PAGES) ?? []
    machine.disk.remove(`${PAGES}/${first}`)
    expect([...(reading?.decrees() ?? [])].length).toBeGreaterThan(0)
    expect(reading?.findings[0]).toMatch(/cannot be read/)
  })

  test('keeps the history that is asked for', () => {
    const { machine, ledger } = cutLedger()
    const { keptFrom } = ledger
    ledger.cut(41, 20 * PAGE_BYTES)
    saveAgreed(machine, ledger, 60)
    pass(machine, ledger, 61, 90)
    expect(ledger.keptFrom).toBe(keptFrom)
    ledger.cut(41, 4 * PAGE_BYTES)
    pass(machine, ledger, 91, 100)
    expect(ledger.keptFrom).toBeGreaterThan(30)
    expect(ledger.bytes).toBeGreaterThanOrEqual(4 * PAGE_BYTES)
  })

  test('is not cut below the feature level, or while another priest needs the decrees', () => {
    expect(cutLedger(2).ledger.keptFrom).toBe(1)
    const machine = new Machine(1, PAGE_BYTES)
    const ledger = founded(machine)
    pass(machine, ledger, 1, 40)
    for (const number of [10, 30, 40]) saveAgreed(machine, ledger, number)
    const release = ledger.snapshots.hold(30)
    saveAgreed(machine, ledger, 41)
    ledger.cut(41)
    pass(machine, ledger, 41, 60)
    expect(ledger.keptFrom).toBeLessThanOrEqual(31)
    release()
    pass(machine, ledger, 61, 80)
    expect(ledger.keptFrom).toBeGreaterThan(31)
  })

  test('gives up the decrees that another priest needs when room is short, but not the snapshot that it takes', () => {
    const machine = new Machine(1, PAGE_BYTES)
    const ledger = founded(machine)
    pass(machine, ledger, 1, 40)
    saveAgreed(machine, ledger, 10)
    ledger.snapshots.hold(10)
    for (const number of [30, 40]) saveAgreed(machine, ledger, number)
    ledger.cut(31)
    expect([ledger.snapshots.giveUpHeldDecrees(), ledger.snapshots.giveUpHeldDecrees()]).toEqual([true, false])
    ledger.cutNow(2 * PAGE_BYTES)
    pass(machine, ledger, 41, 41)
    expect(ledger.keptFrom).toBeGreaterThan(11)
    expect(ledger.snapshots.all.map(({ number }) => number)).toEqual([10, 30, 40])
  })

  test('is damaged if a page is missing that was not cut', () => {
    const { machine } = cutLedger()
    machine.kill()
    const [first = ''] = machine.disk.list(PAGES) ?? []
    machine.disk.wipe(`${PAGES}/${first}`)
    const { opened, durableState } = machine.open()
    expect(opened).toMatchObject({ case: 'damaged, restated', snapshot: { number: 40 }, lacksSnapshot: false })
    expect(opened.findings.join()).toContain('the pages before it are missing')
    expect(heldToOf(durableState)).toBe(60)
  })
})

test('damage to any page but the last takes no promise or vote, and no decree that the snapshot includes', () => {
  const { machine: whole, ledger } = cutLedger()
  whole.write(ledger, voted(9, 62, decree(62)))
  const copy = whole.disk.copyOf(FOLDER)
  const pages = [...copy.keys()].filter((name) => name.endsWith('.page')).slice(0, -1)
  expect(pages.length).toBeGreaterThan(3)
  for (const page of pages) {
    for (const at of [null, 100, 4_100, 8_200, 12_400, 14_000, 20_000]) {
      const machine = new Machine(1, PAGE_BYTES, 1)
      machine.disk.putBack(FOLDER, copy)
      if (at === null) machine.disk.wipe(`${FOLDER}/${page}`)
      else machine.disk.flip(`${FOLDER}/${page}`, at, 1)
      const damaged = machine.open()
      expect(damaged.opened).toMatchObject({ snapshot: { number: 40 }, lacksSnapshot: false })
      const { durableState } = damaged
      expect(durableState).toMatchObject({ passedTo: 60, writtenTo: 60, nextBal: ballot(9) })
      expect([...durableState.entries].map(([number]) => number)).toEqual([62])
      const heldTo = heldToOf(durableState)
      expect(heldTo).toBeGreaterThanOrEqual(40)
      expect(numbersAfter(machine, damaged, 40)).toEqual(range(41, heldTo))
      // The ledger is the same to the next opening.
      const { keptFrom } = damaged
      machine.crash()
      expect(machine.open()).toMatchObject({ keptFrom, durableState: { holes: durableState.holes } })
    }
  }
})

describe('an opening that finds a snapshot of more than the ledger holds', () => {
  test('goes on from it: decrees up to there count as passed, votes for them go, and the rest stays', () => {
    const machine = new Machine(1, PAGE_BYTES)
    const ledger = founded(machine)
    pass(machine, ledger, 1, 20)
    machine.write(ledger, voted(7, 22, decree(22), decree(23)), voted(7, 99, decree(99), decree(100), decree(101)))
    expect(receiveAgreed(machine, ledger, 99)).not.toBeNull()
    expect(ledger.durableState.passedTo).toBe(20)
    machine.crash()
    for (let start = 0; start < 2; start++) {
      const again = machine.open()
      expect(again.opened).toMatchObject({ case: 'whole', snapshot: { number: 99 }, lacksSnapshot: false })
      expect(again.keptFrom).toBe(100)
      const { passedTo: passed, writtenTo, holes, entries, nextBal } = again.durableState
      expect([passed, writtenTo, holes, nextBal]).toEqual([99, 99, [], ballot(7)])
      expect([...entries].map(([number]) => number)).toEqual([100, 101])
      machine.crash()
    }
    const last = machine.open()
    machine.write(last, passedTo(101))
    expect(numbersAfter(machine, last, 99)).toEqual([100, 101])
    expect(isCut(machine, last, 99)).toBe(true)
    expect(machine.disk.list(PAGES)).toHaveLength(2)
  })

  test('goes on from it after damage too, and keeps the decrees after the damage', () => {
    const machine = new Machine(1, PAGE_BYTES)
    const ledger = founded(machine)
    pass(machine, ledger, 1, 30)
    saveAgreed(machine, ledger, 30)
    pass(machine, ledger, 31, 60)
    machine.kill()
    machine.disk.wipe(machine.page(2))
    const again = machine.open()
    expect(again.opened).toMatchObject({ case: 'damaged, restated', snapshot: { number: 30 }, lacksSnapshot: false })
    expect(heldToOf(again.durableState)).toBe(60)
    expect(again.keptFrom).toBeGreaterThan(5)
    expect(numbersAfter(machine, again, again.keptFrom - 1)).toEqual(range(again.keptFrom, 60))
  })

  test('removes older ones, from which no law can start any more', () => {
    const { machine, ledger } = cutLedger()
    receiveAgreed(machine, ledger, 99)
    machine.kill()
    expect(machine.open().snapshots.all).toMatchObject([{ number: 99 }])
    expect(machine.disk.list(SNAPSHOTS)).toEqual(['99.snapshot'])
  })

  test.each([false, true])('keeps an archive if it keeps all, wherever a crash comes (later votes: %s)', (hasVotes) => {
    for (let steps = 0, isThrough = false; !isThrough; steps++) {
      const { machine, ledger } = cutLedger()
      const { keptFrom } = ledger
      ledger.keepHistory(Number.POSITIVE_INFINITY)
      if (hasVotes) machine.write(ledger, voted(1, 100, decree(100)))
      receiveAgreed(machine, ledger, 99)
      machine.kill()
      machine.keepsAll = true
      machine.disk.operationsLeft = steps
      isThrough = machine.tryOpen()?.ok === true
      machine.crash()
      expect(machine.open().keptFrom).toBe(100)
      const [archive] = archivesIn(machine.disk, FOLDER).map(({ folder }) => openReading(machine.disk, folder))
      expect(archive).toMatchObject({ doubt: null, snapshots: [{ number: 20 }, { number: 40 }] })
      const passed = [...(archive?.decrees() ?? [])].filter(({ passed }) => passed).map(({ number }) => number)
      expect(passed).toEqual(range(keptFrom, 60))
    }
  })

  test.each([0, 5])('leaves the archive of an earlier birth alone (decrees of the later one: %d)', (count) => {
    const { machine, ledger } = cutLedger()
    machine.keepsAll = true
    const goOn = (from: Ledger) => {
      receiveAgreed(machine, from, 99)
      machine.kill()
      const { archive } = machine.open().opened
      machine.kill()
      return archive
    }
    const pages = `${goOn(ledger)}/ledger`
    const archived = machine.disk.list(pages)
    expect(archived).not.toBeNull()
    for (const name of machine.disk.list(PAGES) ?? []) machine.disk.remove(`${PAGES}/${name}`)
    const later = founded(machine)
    pass(machine, later, 1, count)
    goOn(later)
    expect(machine.disk.list(pages)).toEqual(archived)
    expect(archivesIn(machine.disk, FOLDER)).toHaveLength(count === 0 ? 1 : 2)
  })

  test('removes the received part of a snapshot that is not needed any more', () => {
    const { machine, ledger } = cutLedger()
    const part = ledger.snapshots.receive({ number: 50, digest: digestOf(lawAt(50)), bytes: 300_000 })
    part.write(lawAt(50), () => part.abandon())
    machine.queue.run()
    machine.kill()
    expect(machine.open().snapshots.all).toHaveLength(2)
    expect(machine.disk.list(SNAPSHOTS)).toHaveLength(3)
    machine.kill()
    const again = machine.open()
    saveAgreed(machine, again, 60)
    machine.kill()
    machine.open()
    expect(machine.disk.list(SNAPSHOTS)).toEqual(['40.snapshot', '60.snapshot'])
  })

  test('does not go on from it if its name cannot be made durable', () => {
    const machine = new Machine(1, PAGE_BYTES)
    const ledger = founded(machine)
    pass(machine, ledger, 1, 3)
    receiveAgreed(machine, ledger, 99)
    machine.kill()
    machine.disk.failNextSync()
    expect(machine.tryOpen()).toMatchObject({ ok: false, error: { code: 'LEDGER_FAILED' } })
    expect(machine.open()).toMatchObject({ opened: { snapshot: null }, durableState: { writtenTo: 3 }, keptFrom: 1 })
  })

  test('does not use one on which no majority has agreed', () => {
    const machine = new Machine(1, PAGE_BYTES)
    const ledger = founded(machine)
    pass(machine, ledger, 1, 3)
    ledger.snapshots.write(9).finish(() => undefined)
    machine.queue.run()
    machine.crash()
    expect(machine.open()).toMatchObject({ opened: { snapshot: null }, durableState: { passedTo: 3 }, keptFrom: 1 })
  })
})

describe('a damaged snapshot', () => {
  const damage = (machine: Machine, number: number): void =>
    machine.disk.flip(`${SNAPSHOTS}/${number}.snapshot`, 200_000, 1)

  test('leaves the older one, and without that the ledger says that it lacks one', () => {
    const { machine } = cutLedger()
    machine.kill()
    damage(machine, 40)
    const { opened } = machine.open()
    expect(opened).toMatchObject({ case: 'whole', snapshot: { number: 20 }, lacksSnapshot: false })
    expect(opened.findings.join()).toContain('40.snapshot')
    machine.kill()
    damage(machine, 20)
    const without = machine.open()
    expect(without).toMatchObject({ opened: { snapshot: null, lacksSnapshot: true }, durableState: { passedTo: 60 } })
    receiveAgreed(machine, without, 50)
    machine.kill()
    const healed = machine.open()
    expect(healed.opened).toMatchObject({ snapshot: { number: 50 }, lacksSnapshot: false })
    expect(numbersAfter(machine, healed, 50)).toEqual(range(51, 60))
  })

  test('is found when it is read later', () => {
    const { machine, ledger } = cutLedger()
    expect(readDigest(machine, ledger, 40)).toBe(digestOf(lawAt(40)))
    damage(machine, 40)
    expect(readDigest(machine, ledger, 40)).toBeNull()
  })
})

test('a ledger in doubt puts its snapshots aside with its pages, also if a crash comes in between', () => {
  for (let steps = 0; ; steps++) {
    const machine = new Machine(steps, PAGE_BYTES)
    const ledger = founded(machine)
    pass(machine, ledger, 1, 2)
    for (const number of [1, 2]) saveAgreed(machine, ledger, number)
    machine.write(ledger, { type: 'Doubted', why: 'a peer remembers more' })
    machine.kill()
    machine.disk.operationsLeft = steps
    const isThrough = machine.tryOpen()?.ok === true
    machine.crash()
    const again = machine.open()
    expect(again).toMatchObject({
      opened: { snapshot: null, lacksSnapshot: false },
      keptFrom: 1,
      snapshots: { all: [] },
    })
    expect(again.durableState.passedTo).toBe(0)
    expect(machine.disk.list(SNAPSHOTS)).toEqual([])
    const aside = machine.disk.list(PAGES)?.find((name) => name.startsWith('doubted-'))
    expect(machine.disk.list(`${PAGES}/${aside}`)).toEqual(expect.arrayContaining(['1.snapshot', '2.snapshot']))
    // What another priest sends to the new birth counts again.
    if (!isThrough) continue
    receiveAgreed(machine, again, 70)
    machine.kill()
    expect(machine.open()).toMatchObject({ opened: { snapshot: { number: 70 } }, durableState: { writtenTo: 70 } })
    return
  }
})
