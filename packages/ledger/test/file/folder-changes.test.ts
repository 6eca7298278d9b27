import fs from 'node:fs'
import os from 'node:os'
import { eventually } from '../../../../testing/eventually.js'
import { type Ledger, NodeDisk, readLedger } from '../../src/index.ts'
import { digestOf, FOLDER, lawAt, Machine, openOn, PAGES, passedTo, promised, voted } from '../kit.ts'

/** Somebody else deletes, replaces or links the files of a ledger. */

/** Writes a promise. @returns 'synced', or the code of the failure */
const outcomeOf = (ledger: Ledger, round: number): Promise<string | undefined> =>
  new Promise((done) => {
    ledger.onSynced = () => done('synced')
    ledger.onFailed = ({ code }) => done(code)
    ledger.append([promised(round)])
    ledger.flush()
  })

describe('on a real disk', () => {
  const { statSync } = fs
  const PAGE = 'ledger/00000001.page'
  let root = ''
  beforeEach(() => {
    root = fs.mkdtempSync(`${os.tmpdir()}/paxon-folder-`)
  })
  afterEach(() => {
    jest.restoreAllMocks()
    fs.rmSync(root, { recursive: true })
  })

  async function opened(): Promise<Ledger> {
    const result = await openOn(new NodeDisk(), `${root}/alpha`)
    if (!result.ok) throw result.error
    expect(await outcomeOf(result.ledger, 1)).toBe('synced')
    return result.ledger
  }
  const closed = (ledger: Ledger) => new Promise<void>((done) => ledger.close(done))

  /** Writes once at each of these times, in ms from now. The clock then stands still. */
  async function writeAt(ledger: Ledger, ...times: number[]): Promise<void> {
    const start = performance.now()
    for (const ms of times) {
      jest.spyOn(performance, 'now').mockReturnValue(start + ms)
      expect(await outcomeOf(ledger, 2)).toBe('synced')
    }
  }

  /** Lets all folders report one `ctime`, whatever happens in them. */
  function freezeFolderTimes(ctimeMs: number): void {
    jest.spyOn(fs, 'statSync').mockImplementation((path, options) => {
      const stats = statSync(path, options)
      return stats?.isDirectory() ? Object.assign(stats, { ctimeMs }) : stats
    })
  }

  const CHANGES: [string, (folder: string) => void][] = [
    ['deleted', (folder) => fs.rmSync(folder, { recursive: true })],
    ['moved', (folder) => fs.renameSync(folder, `${folder}.old`)],
    [
      'replaced by its copy',
      (folder) => {
        fs.renameSync(folder, `${folder}.old`)
        fs.cpSync(`${folder}.old`, folder, { recursive: true })
      },
    ],
    ['emptied of its page', (folder) => fs.rmSync(`${folder}/${PAGE}`)],
    [
      'given a copy of its page',
      (folder) => {
        fs.copyFileSync(`${folder}/${PAGE}`, `${folder}/copy`)
        fs.renameSync(`${folder}/copy`, `${folder}/${PAGE}`)
      },
    ],
  ]

  test.each(CHANGES)('a ledger whose folder is %s reports no further sync', async (_, change) => {
    const ledger = await opened()
    change(`${root}/alpha`)
    expect(await outcomeOf(ledger, 2)).toBe('ENOENT')
    await closed(ledger)
  })

  test.each(CHANGES)(
    'so does one whose folder is %s after a quiet time, in which the page is not looked at',
    async (_, change) => {
      const ledger = await opened()
      const changedAt = () => fs.statSync(`${root}/alpha/ledger`).ctimeMs
      // The next page is prepared meanwhile, and the file system's clock must tick.
      await eventually('a quiet folder', () => Date.now() - changedAt() > 100 || null)
      await writeAt(ledger, 0, 60_000)
      const stat = jest.spyOn(fs, 'statSync')
      expect(await outcomeOf(ledger, 3)).toBe('synced')
      expect(stat.mock.calls.map(([path]) => path)).toEqual([`${root}/alpha/ledger`])
      change(`${root}/alpha`)
      expect(await outcomeOf(ledger, 4)).toBe('ENOENT')
      await closed(ledger)
    },
  )

  test.each([
    ['within one step of a coarse clock', 0, [0, 1_500], 0],
    ['just after the step of a coarse clock in which it happened', 0, [0, 1_500], 700],
    ['within one step of a clock that is behind', 3_600_000, [0, 1_500], 0],
    ['a second later, if folders keep their times for ever', 3_600_000, [0, 60_000], 1_000],
  ])('the deletion of a page is noticed %s', async (_, behindMs, times, laterMs) => {
    freezeFolderTimes(Date.now() - behindMs)
    const ledger = await opened()
    await writeAt(ledger, ...times)
    fs.rmSync(`${root}/alpha/${PAGE}`)
    jest.spyOn(performance, 'now').mockReturnValue(performance.now() + laterMs + 1)
    expect(await outcomeOf(ledger, 3)).toBe('ENOENT')
    await closed(ledger)
  })

  test('so is one just after another change, which has ended a quiet time', async () => {
    freezeFolderTimes(0)
    const ledger = await opened()
    await writeAt(ledger, 0, 60_000)
    freezeFolderTimes(60_000)
    await writeAt(ledger, 0)
    fs.rmSync(`${root}/alpha/${PAGE}`)
    expect(await outcomeOf(ledger, 3)).toBe('ENOENT')
    await closed(ledger)
  })

  test('so is another folder with the same time, in place of a parent', async () => {
    freezeFolderTimes(0)
    const ledger = await opened()
    await writeAt(ledger, 0, 60_000)
    fs.renameSync(`${root}/alpha`, `${root}/old`)
    fs.cpSync(`${root}/old`, `${root}/alpha`, { recursive: true })
    expect(await outcomeOf(ledger, 3)).toBe('ENOENT')
    await closed(ledger)
  })

  test('a batch that begins a page is not reported as synced if the prepared file was replaced', async () => {
    const ledger = await opened()
    fs.copyFileSync(`${root}/alpha/ledger/blank`, `${root}/copy`)
    fs.renameSync(`${root}/copy`, `${root}/alpha/ledger/blank`)
    ledger.append([voted(1, 1, 'x'.repeat(80_000))])
    expect(await outcomeOf(ledger, 2)).toBe('ENOENT')
    await closed(ledger)
    expect(readLedger(new NodeDisk(), `${root}/alpha`)).toMatchObject({ doubt: null })
  })

  test('a start leaves the bytes under a hard link as they are', async () => {
    await closed(await opened())
    const page = `${root}/alpha/${PAGE}`
    fs.linkSync(page, `${root}/link`)
    const before = fs.readFileSync(page)
    await closed(await opened())
    expect([fs.readFileSync(`${root}/link`).equals(before), fs.readFileSync(page).equals(before)]).toEqual([
      true,
      false,
    ])
  })
})

test('a ledger whose folder was replaced begins no page there, and deletes nothing', () => {
  const machine = new Machine()
  const ledger = machine.open()
  const copy = machine.disk.copyOf(FOLDER)
  machine.disk.putBack(FOLDER, copy)
  expect(() => machine.write(ledger, voted(1, 1, 'x'.repeat(40_000)))).toThrow('never synced')
  expect([...machine.disk.copyOf(FOLDER).keys()]).toEqual([...copy.keys()])
})

test.each<[string, (machine: Machine, ledger: Ledger) => void]>([
  [
    'a start',
    (machine) => {
      machine.kill()
      machine.open()
    },
  ],
  ['a new page', (machine, ledger) => machine.write(ledger, voted(1, 2, 'x'.repeat(40_000)))],
])('%s marks the page before it, but not in a copy with hard links', (_, goOn) => {
  const machine = new Machine()
  const ledger = machine.open()
  machine.write(ledger, voted(1, 1, 'a'), passedTo(1))
  machine.disk.link(FOLDER, 'copy')
  goOn(machine, ledger)
  machine.crash()
  expect(readLedger(machine.disk, 'copy')).toMatchObject({ doubt: null, durableState: { passedTo: 1 } })
  expect(readLedger(machine.disk, FOLDER)).toMatchObject({ findings: [] })
  machine.disk.wipe(`${PAGES}/00000002.page`)
  expect(readLedger(machine.disk, FOLDER)).toMatchObject({ endsEarly: true })
})

test('a transfer does not resume in a file that has hard links', () => {
  const machine = new Machine()
  const { snapshots } = machine.open()
  const bytes = lawAt(5, 900_000)
  const info = { number: 5, digest: digestOf(bytes), bytes: bytes.length }
  const writer = snapshots.receive(info)
  writer.write(bytes.subarray(0, 800_000), () => writer.abandon())
  machine.queue.run()
  expect(snapshots.receivedOf(info)).toBeGreaterThan(0)
  machine.disk.link(FOLDER, 'copy')
  expect([snapshots.receivedOf(info), snapshots.receive(info).offset]).toEqual([0, 0])
})
