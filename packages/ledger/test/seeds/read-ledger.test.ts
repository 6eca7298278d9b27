import { type LedgerReading, openReading, readLedger, type WrittenRecord } from '../../src/index.ts'
import {
  ALPHA,
  ballot,
  FOLDER,
  FOUNDING,
  learnt,
  Machine,
  Model,
  PAGES,
  passedTo,
  plain,
  promised,
  textOf,
  voted,
} from '../kit.ts'

const decreesOf = (machine: Machine): unknown[] =>
  [...(readLedger(machine.disk, FOLDER)?.decrees() ?? [])].map(({ number, ballot: by, decree, passed }) => [
    number,
    by?.round ?? null,
    textOf(decree),
    passed,
  ])

/** Whatever is in a ledger, with its decrees read first, to compare two readings of it. */
function allOf(reading: LedgerReading): string {
  const decrees = [...reading.decrees()]
  const { me, parliament, start, durableState, doubt, batch, findings } = reading
  return JSON.stringify([decrees, me, parliament, start, plain(durableState), doubt, batch, findings])
}

test('there is no ledger where none was made', () => {
  expect(readLedger(new Machine().disk, FOLDER)).toBeNull()
  expect(openReading(new Machine().disk, FOLDER)).toBeNull()
})

/** A ledger of several pages and two starts. */
function longLedger(): Machine {
  const machine = new Machine()
  let ledger = machine.open()
  machine.write(ledger, { type: 'Founded', founding: FOUNDING }, promised(1))
  for (let number = 1; number <= 60; number++) {
    machine.write(ledger, voted(1, number, `${number} `.repeat(300), 'later'), passedTo(number - 1))
    if (number !== 20) continue
    machine.kill()
    ledger = machine.open()
  }
  return machine
}

test('an opened ledger reads its last page first, and the others as their decrees are taken', () => {
  const { disk } = longLedger()
  const pages = (disk.list(PAGES) ?? []).filter((name) => name.endsWith('.page'))
  const read = disk.read.bind(disk)
  const wholly = new Set<string>()
  disk.read = (path, offset, length) => {
    if (length === disk.size(path)) wholly.add(path.slice(PAGES.length + 1))
    return read(path, offset, length)
  }
  const reading = openReading(disk, FOLDER)
  expect(pages.length).toBeGreaterThan(3)
  expect(reading?.durableState).toMatchObject({ nextBal: ballot(1), passedTo: 59, writtenTo: 59 })
  expect([...wholly]).toEqual(pages.slice(-1))
  const decrees = reading?.decrees()
  expect(decrees?.next().value).toMatchObject({ number: 1, passed: true })
  expect([...wholly]).toEqual([pages.at(-1), pages[0]])
  expect([...(decrees ?? [])].map(({ number }) => number)).toEqual(Array.from({ length: 60 }, (_, i) => i + 2))
  expect(reading?.findings).toEqual([])
})

test('an opened ledger has the same decrees and findings as one that is read as a whole, wherever it is damaged', () => {
  const { disk } = longLedger()
  const both = () =>
    [openReading, readLedger].map((read) => {
      const reading = read(disk, FOLDER)
      const texts = [...(reading?.decrees() ?? [])].map((held) =>
        [held.number, held.passed, textOf(held.decree)].join(),
      )
      return { texts: texts.join('\n'), findings: reading?.findings }
    })
  let damaged = 0
  for (const name of (disk.list(PAGES) ?? []).filter((file) => file.endsWith('.page'))) {
    const path = `${PAGES}/${name}`
    for (let at = 20; at < disk.size(path); at += 1_500) {
      disk.flip(path, at, 1)
      const [opened, whole] = both()
      expect(opened).toEqual(whole)
      if (whole?.findings?.length !== 0) damaged += 1
      disk.flip(path, at, 1)
    }
    const bytes = disk.read(path, 0, disk.size(path))
    disk.remove(path)
    const [opened, whole] = both()
    expect(opened).toEqual(whole)
    disk.create(path).write(bytes, 0)
  }
  expect(damaged).toBeGreaterThan(20)
  expect(both()[0]?.findings).toEqual([])
})

test.each([
  ['a folder', 'EISDIR'],
  ['a broken link', 'ENOENT'],
  ['a file of somebody else', 'EACCES'],
])('%s with the name of a page is told like damage, and the other pages are read', (_, code) => {
  const { disk } = longLedger()
  const pages = (disk.list(PAGES) ?? []).filter((name) => name.endsWith('.page'))
  const whole = [...(readLedger(disk, FOLDER)?.decrees() ?? [])].length
  for (const refused of [pages[0], pages.at(-1)]) {
    const refusing = new Proxy(disk, {
      get: (_target, key) => {
        const value = Reflect.get(disk, key)
        if (typeof value !== 'function') return value
        return (path: string, ...others: unknown[]) => {
          if (path === `${PAGES}/${refused}`) throw Object.assign(new Error(`${code}: refused`), { code })
          return value.call(disk, path, ...others)
        }
      },
    })
    for (const read of [readLedger, openReading]) {
      const reading = read(refusing, FOLDER)
      const numbers = [...(reading?.decrees() ?? [])].map(({ number }) => number)
      expect(reading?.findings).toContainEqual(expect.stringMatching(`^${refused}: .*${code}`))
      expect(numbers.length).toBeGreaterThan(whole / 2)
      expect(numbers.length).toBeLessThan(whole)
    }
  }
})

test('a living ledger is read without its lock, and nothing is written', () => {
  const machine = new Machine()
  const ledger = machine.open()
  machine.write(ledger, { type: 'Founded', founding: FOUNDING }, promised(3))
  machine.write(ledger, voted(2, 1, 'a', 'old', 'c'), voted(3, 2, 'b'), learnt(3, 'C'), passedTo(3), voted(3, 5, 'e'))
  const { operations } = machine.disk
  const reading = readLedger(machine.disk, FOLDER)
  expect(reading).toMatchObject({
    me: { name: ALPHA, incarnation: 1, birth: '00000000000000b1' },
    parliament: FOUNDING.parliament,
    start: 1,
    durableState: { nextBal: ballot(3), passedTo: 3, writtenTo: 3 },
    findings: [],
  })
  expect(decreesOf(machine)).toEqual([
    [1, 2, 'a', true],
    [2, 3, 'b', true],
    [3, null, 'C', true],
    [5, 3, 'e', false],
  ])
  expect(machine.disk.operations).toBe(operations)
})

test('a ledger is read in the middle of any write, over pages and starts: always as of some batch, never as damaged', () => {
  const machine = new Machine(3, 16 * 1024)
  const model = new Model()
  const states = [JSON.stringify(plain(model.state))]
  const readings: unknown[] = []
  // Compared afterwards: what is thrown within a write would be taken for the disk's refusal.
  const look = (): void => {
    const reading = readLedger(machine.disk, FOLDER)
    if (reading === null) return
    const numbers = [...reading.decrees()].filter(({ passed }) => passed).map(({ number }) => number)
    const opened = openReading(machine.disk, FOLDER)
    readings.push({
      isSameWhenOpened: opened !== null && allOf(opened) === allOf(reading),
      findings: reading.findings,
      isKnown: states.includes(JSON.stringify(plain(reading.durableState))),
      isUnbroken:
        numbers.every((number, index) => number === index + 1) && numbers.length === reading.durableState.writtenTo,
    })
  }
  const create = machine.disk.create.bind(machine.disk)
  machine.disk.create = (path) => {
    const file = create(path)
    return {
      ...file,
      write: (bytes, offset) => {
        const written = file.write(bytes, offset)
        look()
        return written
      },
    }
  }
  machine.disk.shortWrites = true
  let ledger = machine.open()
  for (let number = 1; number <= 12; number++) {
    for (const records of [[voted(1, number, `${number}`.repeat(1_500))], [passedTo(number)]]) {
      for (const record of records) model.applyRecord(record)
      states.push(JSON.stringify(plain(model.state)))
      machine.write(ledger, ...records)
    }
    if (number % 5 === 0) {
      machine.kill()
      machine.disk.shortWrites = true
      ledger = machine.open()
    }
  }
  expect(readings.length).toBeGreaterThan(100)
  expect(new Set(readings.map((reading) => JSON.stringify(reading)))).toEqual(
    new Set([JSON.stringify({ isSameWhenOpened: true, findings: [], isKnown: true, isUnbroken: true })]),
  )
})

test('a seal that was met in the middle of being written is read again', () => {
  const machine = new Machine()
  machine.write(machine.open(), voted(1, 1, 'a'), passedTo(1))
  const read = machine.disk.read.bind(machine.disk)
  let torn = 1
  machine.disk.read = (path, offset, length) => {
    const bytes = read(path, offset, length)
    if (bytes.length > 20_000 && torn-- > 0) bytes.fill(0xee, 4_100, 4_200)
    return bytes
  }
  expect(readLedger(machine.disk, FOLDER)?.findings).toEqual([])
  expect(torn).toBeLessThan(1)
})

test('damage is told, not thrown, and what can be read is given', () => {
  const machine = new Machine()
  const ledger = machine.open()
  machine.write(ledger, voted(1, 1, 'a'), passedTo(1))
  machine.write(ledger, voted(1, 2, 'b'), passedTo(2))
  machine.kill()
  machine.disk.flip(machine.page(1), machine.placeOf(1, '"from":2'), 1)
  expect(readLedger(machine.disk, FOLDER)?.findings).toEqual([
    expect.stringContaining('batch 3, which is sealed, is damaged'),
  ])
  expect(decreesOf(machine)).toEqual([[1, 1, 'a', true]])
  machine.disk.flip(machine.page(1), 20, 1)
  expect(readLedger(machine.disk, FOLDER)).toMatchObject({ me: null, findings: [expect.stringContaining('header')] })
})

test('a range that is damaged after it was indexed is told when it is met', () => {
  const machine = new Machine()
  machine.write(machine.open(), voted(1, 1, 'a'), passedTo(1))
  const reading = readLedger(machine.disk, FOLDER)
  machine.disk.flip(machine.page(1), machine.placeOf(1, '"from":1,"lengths"'), 1)
  expect([...(reading?.decrees() ?? [])]).toEqual([])
  expect(reading?.findings).toEqual([expect.stringContaining('decrees 1 to 1 cannot be read')])
})

test('who reads a ledger is told where damage took records, and nowhere else', () => {
  const machine = new Machine()
  let ledger = machine.open()
  const parts = 9
  for (let number = 1; number <= parts; number++) {
    machine.write(ledger, voted(1, number, `${number}`.repeat(3_000)), passedTo(number))
    if (number === 3) {
      machine.kill()
      ledger = machine.open()
    }
  }
  const seen = () => {
    const told: string[] = []
    readLedger(machine.disk, FOLDER, {
      begin: () => {
        told.length = 0
      },
      missing: () => void told.push('missing'),
      see: ({ record }) => {
        if (record.type === 'Voted') told.push(`${record.from}`)
      },
    })
    return told
  }
  expect(seen()).toEqual(['1', '2', '3', '4', '5', '6', '7', '8', '9'])
  machine.disk.flip(machine.page(1), machine.placeOf(1, '"from":2,"lengths"'), 1)
  const left = seen()
  expect(left.slice(0, 2)).toEqual(['1', 'missing'])
  expect(left.filter((what) => what === 'missing')).toHaveLength(1)
  expect(left.at(-1)).toBe('9')
})

test('another disk with what is synced on this one: what was only written is not there', () => {
  const machine = new Machine()
  const ledger = machine.open()
  machine.write(ledger, voted(1, 1, 'a'))
  ledger.append([voted(1, 2, 'b')])
  ledger.flush()
  const numbersOn = (disk: Machine['disk']) =>
    [...(readLedger(disk, FOLDER)?.decrees() ?? [])].map(({ number }) => number)
  expect(numbersOn(machine.disk)).toEqual([1, 2])
  expect(numbersOn(machine.disk.asSynced())).toEqual([1])
  machine.queue.run()
  expect(numbersOn(machine.disk.asSynced())).toEqual([1, 2])
})

test('a batch that was cut is not seen, though the page that would say so is damaged (seed 10453253)', () => {
  const machine = new Machine()
  const ledger = machine.open()
  machine.write(ledger, voted(1, 1, 'a'), passedTo(1))
  // The process dies between the batch and its seal.
  machine.disk.operationsLeft = 1
  ledger.append([voted(1, 2, 'never said')])
  ledger.flush()
  machine.kill()
  const second = machine.open()
  machine.write(second, voted(2, 2, 'b'))
  machine.write(second, voted(2, 3, 'c'))
  machine.kill()
  // Repeats c.
  machine.open()
  machine.kill()
  machine.disk.flip(machine.page(2), 20, 4)
  const seen: string[] = []
  const see = ({ record }: WrittenRecord) => {
    if (record.type === 'Voted') seen.push(...record.decrees.map(textOf))
  }
  readLedger(machine.disk, FOLDER, { begin: () => {}, missing: () => {}, see })
  expect(seen).toEqual(['a', 'c'])
  expect(machine.readAll(machine.open())).toEqual(['a'])
})

describe('a reader doubts what the next start will doubt', () => {
  const doubtOf = (machine: Machine) => {
    const reading = readLedger(machine.disk, FOLDER)
    const { opened } = machine.open()
    expect(opened.case).toBe('in doubt')
    expect(reading?.findings).toContain(reading?.doubt)
    expect(opened.findings[0]).toContain(reading?.doubt)
    return reading?.doubt
  }

  test('old pages that were not put aside, when the page of the new birth is gone', () => {
    const machine = new Machine()
    for (const round of [5, 9]) {
      machine.write(machine.open(), promised(round))
      machine.kill()
    }
    machine.disk.flip(machine.page(2), 4_096 + 20, 1)
    expect(machine.open().opened.case).toBe('in doubt')
    machine.kill()
    // The machine went down between the two renames.
    machine.disk.rename(`${PAGES}/doubted-3/00000001.page`, machine.page(1))
    machine.disk.remove(machine.page(3))
    expect(doubtOf(machine)).toContain('those that took their place are gone')
  })

  test('a page of another birth among them', () => {
    const [machine, stranger] = [new Machine(), new Machine(1, 32 * 1024, 7)]
    for (const each of [machine, stranger])
      for (const round of [1, 2, 3]) {
        each.write(each.open(), promised(round))
        each.kill()
      }
    machine.replace(2, stranger.bytes(2))
    expect(doubtOf(machine)).toBe('00000002.page is of another birth')
  })
})
