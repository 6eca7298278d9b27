import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { NodeDisk } from '@paxon/ledger'
import { ManualClock } from '@paxon/messenger'
import { nameOf } from '@paxon/synod'
import { pino } from 'pino'
import { temporaryFolder } from '../../../../testing/folder.ts'
import { hasPriest, pidOfPriest } from '../../src/island/folders.ts'
import {
  PriestProcess,
  type PriestProcessOptions,
  RESTART_FIRST_MS,
  RESTART_MAX_MS,
  USAGE_EXITS_MAX,
} from '../../src/island/priest-process.ts'

const LIVES = 'setInterval(() => {}, 1000)'

/** Priest processes over a folder of their own, with a clock moved by hand. */
class Fixture {
  readonly clock = new ManualClock()
  readonly folder = temporaryFolder()
  readonly pids: (number | null)[] = []
  readonly exits: (number | null)[] = []
  isLocked = false
  lockedBy: number | null = null
  private readonly all: PriestProcess[] = []
  private waiting: () => void = () => {}

  process(script: string, options: Partial<PriestProcessOptions> = {}): PriestProcess {
    const made = new PriestProcess({
      name: nameOf('alpha'),
      folder: this.folder,
      command: () => ['-e', script],
      isLocked: () => this.isLocked,
      lockedBy: () => this.lockedBy,
      restarts: true,
      clock: this.clock,
      logger: pino({ level: 'silent' }),
      onPid: (pid) => {
        this.pids.push(pid)
        this.waiting()
      },
      onExit: (code) => this.exits.push(code),
      onStopped: () => {},
      ...options,
    })
    this.all.push(made)
    return made
  }

  /** Waits until the pid has changed so many times since the beginning. */
  async changes(count: number): Promise<void> {
    while (this.pids.length < count)
      await new Promise<void>((resolve) => {
        this.waiting = resolve
      })
    // So that everything else that follows from the end of a process has happened too.
    await new Promise((resolve) => setImmediate(resolve))
  }

  get pid(): number {
    const pid = this.pids.at(-1)
    if (typeof pid !== 'number') throw new Error('it does not run')
    return pid
  }

  clear(): void {
    for (const made of this.all) {
      made.stopRestarting()
      if (!made.isAdopted) made.signal('SIGKILL')
    }
    rmSync(this.folder, { recursive: true, force: true })
  }
}

let fixture: Fixture
beforeEach(() => {
  fixture = new Fixture()
})
afterEach(() => fixture.clear())

test('a priest runs in its own process group, logs to its own file, and gets no settings by environment variables', async () => {
  process.env.PARLIAMENT_ADVERTISE = 'ws://elsewhere:1'
  const script = `console.log(JSON.stringify({ advertise: process.env.PARLIAMENT_ADVERTISE ?? null })); ${LIVES}`
  writeFileSync(join(fixture.folder, 'log.jsonl'), 'before\n')
  fixture.process(script, { restarts: false }).start()
  // A signal to the group succeeds only if the group exists.
  expect(process.kill(-fixture.pid, 0)).toBe(true)
  process.env.PARLIAMENT_ADVERTISE = ''
  const ended = fixture.changes(2)
  const text = () => readFileSync(join(fixture.folder, 'log.jsonl'), 'utf8')
  while (!text().includes('advertise')) await new Promise((resolve) => setImmediate(resolve))
  process.kill(fixture.pid, 'SIGKILL')
  await ended
  expect(text()).toBe('before\n{"advertise":null}\n')
})

test('a priest is seen in its folder from its first moment to its last, and no earlier pid is taken for its own', async () => {
  const { folder } = fixture
  writeFileSync(join(folder, 'lock'), JSON.stringify({ pid: process.pid, host: hostname() }))
  fixture.process(LIVES, { restarts: false }).start()
  expect(hasPriest(new NodeDisk(), folder)).toBe(true)
  expect(readFileSync(join(folder, 'lock'), 'utf8')).toBe('')
  expect([pidOfPriest(folder, fixture.pid), pidOfPriest(folder, process.pid)]).toEqual([fixture.pid, null])
  process.kill(fixture.pid, 'SIGKILL')
  await fixture.changes(2)
  expect(hasPriest(new NodeDisk(), folder)).toBe(false)
})

test('a killed priest stays ended until it is brought back, and is then started again as before', async () => {
  const priest = fixture.process(LIVES)
  priest.start()
  priest.kill()
  await fixture.changes(2)
  fixture.clock.advance(RESTART_MAX_MS)
  expect(priest.isAlive).toBe(false)
  priest.bringBack()
  expect(priest.isAlive).toBe(true)
  process.kill(fixture.pid, 'SIGKILL')
  await fixture.changes(4)
  fixture.clock.advance(RESTART_MAX_MS)
  expect(priest.isAlive).toBe(true)
})

test('a frozen priest hears that it is to leave', async () => {
  const priest = fixture.process(`process.on('SIGTERM', () => process.exit(0)); console.log('ready'); ${LIVES}`)
  priest.start()
  const log = join(fixture.folder, 'log.jsonl')
  while (!readFileSync(log, 'utf8').includes('ready')) await new Promise((resolve) => setImmediate(resolve))
  priest.signal('SIGSTOP')
  priest.stopRestarting()
  priest.signal('SIGTERM')
  await fixture.changes(2)
  expect(fixture.exits).toEqual([0])
})

test('a dead priest is started again after pauses that grow, and after the first pause again once it ran for long', async () => {
  const priest = fixture.process(LIVES)
  priest.start()
  const die = async () => {
    const count = fixture.pids.length
    process.kill(fixture.pid, 'SIGKILL')
    await fixture.changes(count + 1)
    expect(fixture.pids.at(-1)).toBeNull()
  }
  for (const pauseMs of [100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000]) {
    await die()
    fixture.clock.advance(pauseMs - 1)
    expect(priest.isAlive).toBe(false)
    fixture.clock.advance(1)
    expect(priest.isAlive).toBe(true)
  }
  fixture.clock.advance(RESTART_MAX_MS)
  await die()
  fixture.clock.advance(RESTART_FIRST_MS)
  expect(priest.isAlive).toBe(true)
})

test.each([70, 74])(
  'a priest that ended with exit code %d is not started again: that could damage its ledger more',
  async (code) => {
    const priest = fixture.process(`process.exit(${code})`)
    priest.start()
    await fixture.changes(2)
    expect(fixture.exits).toEqual([code])
    expect(fixture.clock.pending).toBe(0)
    expect(priest.isAlive).toBe(false)
  },
)

test('a priest that ends with exit code 2 is started five times in a row, and no more', async () => {
  const priest = fixture.process('process.exit(2)')
  priest.start()
  for (let starts = 1; starts <= USAGE_EXITS_MAX; starts++) {
    await fixture.changes(2 * starts)
    expect(fixture.exits).toEqual(Array(starts).fill(2))
    expect(fixture.clock.pending).toBe(starts < USAGE_EXITS_MAX ? 1 : 0)
    fixture.clock.advance(RESTART_MAX_MS - 1)
  }
  expect(priest.isAlive).toBe(false)
  expect(fixture.exits).toHaveLength(5)
})

test('only starts that end with exit code 2 count for that, and not those that were killed before', async () => {
  let script = LIVES
  const priest = fixture.process(LIVES, { command: () => ['-e', script] })
  priest.start()
  for (let death = 1; death <= 7; death++) {
    process.kill(fixture.pid, 'SIGKILL')
    if (death === 7) script = 'process.exit(2)'
    await fixture.changes(2 * death)
    fixture.clock.advance(RESTART_MAX_MS)
  }
  for (let starts = 1; starts <= USAGE_EXITS_MAX; starts++) {
    await fixture.changes(14 + 2 * starts)
    expect(fixture.clock.pending).toBe(starts < USAGE_EXITS_MAX ? 1 : 0)
    fixture.clock.advance(RESTART_MAX_MS)
  }
  expect(fixture.exits).toEqual([...Array(7).fill(null), ...Array(5).fill(2)])
})

test('when its folder is gone, a priest is tried again after pauses that grow, until the folder is back', async () => {
  const errors: string[] = []
  const logger = pino({ level: 'error' }, { write: (line) => errors.push(line) })
  const folder = join(fixture.folder, 'alpha')
  const priest = fixture.process(LIVES, { folder, logger })
  priest.start()
  // A file in its place keeps the folder from being made again.
  rmSync(folder, { recursive: true })
  writeFileSync(folder, '')
  process.kill(fixture.pid, 'SIGKILL')
  await fixture.changes(2)
  fixture.clock.advance(60_000)
  expect(errors.length).toBeGreaterThan(60_000 / RESTART_MAX_MS)
  expect(errors.length).toBeLessThan(60_000 / RESTART_MAX_MS + 10)
  expect(priest.isAlive).toBe(false)
  rmSync(folder)
  fixture.clock.advance(RESTART_MAX_MS)
  expect(priest.isAlive).toBe(true)
})

test('a priest that left a STOPPED.json is not started again, whatever its exit code', async () => {
  writeFileSync(join(fixture.folder, 'STOPPED.json'), '{}')
  fixture.process('process.exit(1)').start()
  await fixture.changes(2)
  expect(fixture.clock.pending).toBe(0)
})

test('without restarts, or after stopRestarting(), a dead priest is not started again', async () => {
  fixture.process('process.exit(1)', { restarts: false }).start()
  await fixture.changes(2)
  expect(fixture.clock.pending).toBe(0)
  const other = fixture.process('process.exit(1)')
  other.start()
  await fixture.changes(4)
  expect(fixture.clock.pending).toBe(1)
  other.stopRestarting()
  expect(fixture.clock.pending).toBe(0)
})

describe('a priest whose lock is held', () => {
  test('is adopted instead of started; its pid is known when it connects', () => {
    fixture.isLocked = true
    const priest = fixture.process(LIVES)
    priest.start()
    expect(fixture.pids).toEqual([null])
    priest.connected(123)
    expect(fixture.pids).toEqual([null, 123])
    expect(fixture.clock.pending).toBe(0)
  })

  test('by a process that a person has just started is adopted when our own process ends because of the lock', async () => {
    for (const isConnected of [true, false]) {
      const before = fixture.pids.length
      const exits = fixture.exits.length
      const priest = fixture.process('setTimeout(() => process.exit(2), 50)')
      priest.start()
      fixture.isLocked = true
      if (isConnected) priest.connected(123)
      await fixture.changes(before + 3)
      expect(fixture.pids.slice(before + 1)).toEqual([null, isConnected ? 123 : null])
      expect(priest.isAdopted).toBe(true)
      expect(fixture.exits).toHaveLength(exits)
      // Only without a connection is the lock checked, by a timer.
      expect(fixture.clock.pending).toBe(isConnected ? 0 : 1)
      fixture.isLocked = false
      if (isConnected) priest.disconnected()
      fixture.clock.advance(100)
      expect(priest.isAlive).toBe(false)
      priest.stopRestarting()
    }
  })

  test('has died when its lock is free while it is not connected; then it is started', async () => {
    fixture.isLocked = true
    const priest = fixture.process(LIVES)
    priest.adopt(99)
    priest.connected(100)
    priest.disconnected()
    fixture.clock.advance(1_000)
    expect(priest.isAdopted).toBe(true)
    fixture.isLocked = false
    fixture.clock.advance(100)
    expect(priest.isAlive).toBe(false)
    fixture.clock.advance(RESTART_FIRST_MS)
    expect(priest.isAlive).toBe(true)
    expect(priest.isAdopted).toBe(false)
  })

  test('counts as ended when the lock cannot be read, as on a failed disk, and is started when it can be', () => {
    let isReadable = true
    const isLocked = () => {
      if (!isReadable) throw new Error('EROFS')
      return fixture.isLocked
    }
    fixture.isLocked = true
    const priest = fixture.process(LIVES, { isLocked })
    priest.start()
    priest.connected(123)
    isReadable = false
    priest.signal('SIGTERM')
    priest.disconnected()
    fixture.clock.advance(60_000)
    expect(priest.isAlive).toBe(false)
    isReadable = true
    fixture.isLocked = false
    fixture.clock.advance(RESTART_MAX_MS)
    expect(priest.isAlive).toBe(true)
  })

  test('is adopted and restarted again after a person has started it, though it had stopped for good', async () => {
    const priest = fixture.process('process.exit(70)')
    priest.start()
    await fixture.changes(2)
    // Another priest of this name, in another folder: our lock is free.
    priest.connected(122)
    expect(priest.isAdopted).toBe(false)
    fixture.isLocked = true
    priest.connected(123)
    expect(priest.isAdopted).toBe(true)
    expect(fixture.pids.slice(2)).toEqual([123])
    fixture.clock.advance(RESTART_MAX_MS)
    fixture.isLocked = false
    priest.disconnected()
    fixture.clock.advance(100)
    expect(priest.isAlive).toBe(false)
    fixture.clock.advance(RESTART_FIRST_MS)
    expect(priest.isAlive).toBe(true)
  })

  test('is adopted only once if it connects before start(), and not at all after stopRestarting()', () => {
    fixture.isLocked = true
    const priest = fixture.process(LIVES)
    priest.connected(123)
    priest.start(99)
    expect(fixture.pids).toEqual([123])
    const other = fixture.process(LIVES)
    other.stopRestarting()
    other.connected(124)
    expect(other.isAdopted).toBe(false)
  })

  test('gets signals by the pid in its lock, not by the one in island.json', async () => {
    const other = fixture.process(LIVES, { restarts: false })
    other.start()
    fixture.lockedBy = fixture.pid
    fixture.isLocked = true
    const priest = fixture.process(LIVES)
    priest.adopt(4_194_305)
    expect(priest.pid).toBe(fixture.lockedBy)
    const count = fixture.pids.length
    priest.signal('SIGKILL')
    await fixture.changes(count + 1)
    expect(other.isAlive).toBe(false)
  })

  test('gets no signal unless it holds its lock: the pid may belong to another process', async () => {
    const other = fixture.process(LIVES, { restarts: false })
    other.start()
    const stranger = fixture.pid
    fixture.isLocked = true
    const priest = fixture.process(LIVES)
    priest.adopt(stranger)
    fixture.isLocked = false
    const kill = jest.spyOn(process, 'kill')
    priest.signal('SIGKILL')
    // The lock is held, but not by this process as far as anybody can tell.
    fixture.isLocked = true
    priest.signal('SIGKILL')
    expect(kill).not.toHaveBeenCalled()
    kill.mockRestore()
    fixture.lockedBy = stranger
    const count = fixture.pids.length
    priest.signal('SIGKILL')
    await fixture.changes(count + 1)
    expect(other.isAlive).toBe(false)
  })
})

test('the end of a priest is logged with its signal, and as a warning unless it was meant to end', async () => {
  const lines: object[] = []
  const note = (line: string) => {
    const { event, level, signal, msg } = JSON.parse(line)
    if (event === 'priest ended') lines.push({ level, signal, msg })
  }
  const logger = pino({}, { write: note })
  const priest = fixture.process(LIVES, { logger, restarts: false })
  for (const isMeant of [false, true]) {
    const before = fixture.pids.length
    priest.start()
    if (isMeant) priest.stopRestarting()
    priest.signal('SIGKILL')
    await fixture.changes(before + 2)
  }
  expect(lines).toEqual([
    { level: 40, signal: 'SIGKILL', msg: 'ended by SIGKILL although nobody told it to' },
    { level: 30, signal: 'SIGKILL', msg: 'ended by SIGKILL' },
  ])
})
