import { constants } from 'node:os'
import { birthOf } from '@paxon/synod'
import { openLedger } from '../../src/index.ts'
import { ALPHA, FOLDER, Machine, PAGES, voted } from '../kit.ts'

const PREALLOCATED = `${PAGES}/blank`
const hasPreallocated = (machine: Machine): boolean => machine.disk.list(PAGES)?.includes('blank') === true

/** Writes votes above a gap, which each checkpoint repeats, until the ledger fails. @returns how many were synced */
function fill(machine: Machine): number {
  const ledger = machine.open()
  let failure: string | undefined
  ledger.onFailed = ({ code }) => {
    failure = code
  }
  let synced = 0
  ledger.onSynced = (position) => {
    synced = position
  }
  for (let number = 2; failure === undefined && number < 1_000; number++) {
    ledger.append([voted(1, number, 'x'.repeat(64 * 1024))])
    ledger.flush()
    machine.queue.run()
  }
  expect(failure).toBe('ENOSPC')
  return synced
}

test('a disk that is full right after the opening fails the ledger: whoever opened it hears of it', async () => {
  const machine = new Machine()
  // Room for the page with which the opening ends, and none for the next file.
  machine.disk.capacityBytes = machine.pageBytes
  const heard: (string | undefined)[] = []
  const opened = new Promise<void>((resolve, reject) => {
    openLedger(
      {
        disk: machine.disk,
        folder: FOLDER,
        name: ALPHA,
        drawBirth: () => birthOf('00000000000000b1'),
        now: () => 0,
        later: machine.queue.later,
        pageBytes: machine.pageBytes,
      },
      (result) => {
        if (!result.ok) return reject(result.error)
        // As a priest does: in an iteration of its own, after a promise.
        void Promise.resolve(result.ledger).then((ledger) => {
          ledger.onFailed = ({ code }) => heard.push(code)
          resolve()
        })
      },
    )
    // One call an iteration, with the promises between.
    machine.queue.runOne()
  })
  for (let iteration = 0; iteration < 20; iteration++) {
    await null
    machine.queue.runOne()
  }
  await opened
  expect(heard).toEqual(['ENOSPC'])
})

describe('a preallocated file that becomes no page is removed, for others on that disk', () => {
  test('a page that finds no room', () => {
    const machine = new Machine()
    machine.disk.capacityBytes = 8 * 1024 * 1024
    fill(machine)
    expect(hasPreallocated(machine)).toBe(false)
    expect(machine.disk.freeBytes()).toBeGreaterThan(64 * 1024)
  })

  test('a page that finds no room for a ledger that was abandoned meanwhile: before the lock is let go', () => {
    const machine = new Machine()
    const ledger = machine.open()
    ledger.append([voted(1, 2, 'x'.repeat(64 * 1024))])
    ledger.flush()
    machine.disk.failNextSync()
    ledger.abandon()
    expect(hasPreallocated(machine)).toBe(true)
    machine.queue.run()
    expect(hasPreallocated(machine)).toBe(false)
    expect(machine.open().opened.case).toBe('whole')
  })

  test.each(['fails', 'is closed'])('a step of preallocation, while the ledger %s', (how) => {
    const machine = new Machine(1, 1024 * 1024)
    const ledger = machine.open()
    const failures: unknown[] = []
    ledger.onFailed = ({ code }) => failures.push(code)
    machine.disk.capacityBytes = machine.disk.usedBytes + 1024
    ledger.append([voted(1, 1, 'x'.repeat(100 * 1024))])
    ledger.flush()
    let isClosed = false
    // With its last batch, while the step is still under way.
    if (how === 'is closed') ledger.onSynced = () => ledger.close(() => (isClosed = true))
    machine.queue.run()
    expect(hasPreallocated(machine)).toBe(false)
    expect([isClosed, failures]).toEqual(how === 'is closed' ? [true, []] : [false, ['ENOSPC']])
  })

  test.each(['write', 'sync'])('the next page, where the %s of a batch fails', (what) => {
    const machine = new Machine()
    const ledger = machine.open()
    machine.write(ledger, voted(1, 1, 'one'))
    expect(hasPreallocated(machine)).toBe(true)
    if (what === 'sync') machine.disk.failNextSync()
    else machine.disk.capacityBytes = 0
    ledger.append([voted(1, 2, 'two')])
    ledger.flush()
    machine.queue.run()
    ledger.abandon()
    expect(hasPreallocated(machine)).toBe(false)
  })

  test('an opening; but not one that finds the ledger open elsewhere', () => {
    const machine = new Machine()
    machine.disk.capacityBytes = machine.pageBytes + 1024
    machine.disk.makeFolder(PAGES)
    const other = machine.disk.create(`${FOLDER}/other`)
    other.write(new Uint8Array(2048), 0)
    expect(machine.tryOpen()?.ok).toBe(false)
    expect(hasPreallocated(machine)).toBe(false)
    machine.disk.capacityBytes = Number.POSITIVE_INFINITY
    machine.open()
    expect(machine.tryOpen()?.ok).toBe(false)
    expect(hasPreallocated(machine)).toBe(true)
  })

  test('a step that fails for an abandoned ledger leaves the file of the next opening alone', () => {
    const machine = new Machine(1, 1024 * 1024)
    const first = machine.open()
    machine.disk.hang()
    first.append([voted(1, 1, 'x'.repeat(100 * 1024))])
    first.flush()
    machine.queue.run()
    first.abandon()
    const next = machine.disk.create(PREALLOCATED)
    next.write(new Uint8Array(1), 0)
    machine.disk.capacityBytes = machine.disk.usedBytes
    machine.disk.release()
    machine.queue.run()
    expect(machine.disk.openFiles).toBe(1)
    expect(hasPreallocated(machine)).toBe(true)
  })
})

/** What is full from now on is not the disk but its user's quota there. */
function giveQuota({ disk }: Machine): void {
  const { create } = disk
  disk.create = (path) => {
    const file = create.call(disk, path)
    const { write } = file
    file.write = (bytes, offset) => {
      try {
        return write(bytes, offset)
      } catch {
        throw overQuota()
      }
    }
    return file
  }
}

/** As Node has it. */
const overQuota = () =>
  Object.assign(new Error('UNKNOWN: unknown error, write'), { code: 'UNKNOWN', errno: -constants.errno.EDQUOT })

test.each(['disk', 'quota'])(
  'a page makes do without the room after a large checkpoint, so that more votes find room on a %s that is nearly full',
  (what) => {
    const machine = new Machine()
    if (what === 'quota') giveQuota(machine)
    const ledger = machine.open()
    const failures: unknown[] = []
    ledger.onFailed = ({ code }) => failures.push(code)
    const vote = 'x'.repeat(1024 * 1024)
    machine.write(ledger, voted(1, 2, vote, vote, vote, vote))
    // Room for these four, one more, and what every page has behind them; not for half of them again.
    machine.disk.capacityBytes = machine.disk.usedBytes + 6 * vote.length
    machine.write(ledger, voted(1, 6, vote))
    expect(failures).toEqual([])
    expect(machine.disk.freeBytes()).toBeGreaterThan(vote.length / 2)
    machine.kill()
    // Nor does a start need more.
    machine.disk.capacityBytes = machine.disk.usedBytes + 6 * vote.length
    expect(machine.open().opened).toMatchObject({ case: 'whole', findings: [] })
  },
)

test('a quota that is used up is no fault of the folder', () => {
  const machine = new Machine()
  machine.disk.makeFolder = () => {
    throw overQuota()
  }
  expect(machine.tryOpen()).toMatchObject({ ok: false, error: { code: 'LEDGER_FAILED' } })
})
