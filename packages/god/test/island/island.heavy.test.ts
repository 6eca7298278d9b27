import { existsSync, mkdirSync, readFileSync, rmdirSync, symlinkSync, watch, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:net'
import { join } from 'node:path'
import { NodeDisk } from '@paxon/ledger'
import { type Connection, ManualClock, type Network, systemClock, WebSocketNetwork } from '@paxon/messenger'
import { encodeGodMessage, GOD_FRAME_BYTES_MAX } from '@paxon/wire'
import { pino } from 'pino'
import { chanceOf } from '../../../../testing/chance.ts'
import { temporaryFolder } from '../../../../testing/folder.ts'
import { Island, type IslandOptions } from '../../src/island/island.ts'
import { readIsland } from '../../src/island/island-file.ts'
import { isProcessRunning } from '../../src/island/priest-process.ts'
import { ALPHA, FakePriest, GAMMA, World } from '../world.ts'

const disk = new NodeDisk()
const network = new WebSocketNetwork()
let dir: string
/** Called at the next line of the island's log: something has changed. */
const waiting: (() => void)[] = []
const logger = pino({}, { write: () => waiting.splice(0).forEach((call) => void setImmediate(call)) })
let island: Island
beforeEach(() => {
  dir = temporaryFolder()
  writeFileSync(join(dir, 'idle.cjs'), 'setInterval(() => {}, 1000)')
})
afterEach(async () => {
  await island.leave().catch(() => {})
  await island.done
})

/** An island whose priests are processes that do nothing. */
const islandOf = (options: Partial<IslandOptions> = {}): Island =>
  new Island({
    dir,
    size: 2,
    port: 0,
    restarts: true,
    launch: { program: join(dir, 'idle.cjs'), flags: [] },
    disk,
    network,
    clock: systemClock,
    chance: chanceOf(1),
    randomHex: (bytes) => '0'.repeat(2 * bytes),
    logger,
    ...options,
  })

const pids = (): number[] => island.record.priests.flatMap(({ pid }) => pid ?? [])

async function until(isSo: () => boolean): Promise<void> {
  while (!isSo()) await new Promise<void>((resolve) => waiting.push(resolve))
}

test('when island.json cannot be written god still restarts a dead priest, and the next change writes all', async () => {
  island = islandOf()
  void island.raise()
  await until(() => pids().length === 2)
  const [first = 0, second = 0] = pids()
  // As on a full disk.
  mkdirSync(join(dir, 'island.json.new'))
  process.kill(first, 'SIGKILL')
  await until(() => pids().length === 2 && !pids().includes(first))
  const again = pids()
  rmdirSync(join(dir, 'island.json.new'))
  process.kill(second, 'SIGKILL')
  await until(() => pids().length === 2 && !pids().includes(second))
  expect(JSON.parse(readFileSync(join(dir, 'island.json'), 'utf8'))).toEqual(island.record)
  expect(pids()).toContain(again.find((pid) => pid !== second))
})

test.each(['http://nowhere', 'ws://127.0.0.1:99999'])(
  'a priest that gives the invalid address %s does not damage island.json',
  async (citizens) => {
    island = islandOf()
    void island.raise()
    await until(() => pids().length === 2)
    const pid = 999_999_999
    const address = { peer: 'ws://127.0.0.1:4701', citizens }
    const hello = encodeGodMessage({ ...new FakePriest(new World(), ALPHA).hello(), address, pid })
    const dial = { url: island.record.god, door: 'god', timeoutMs: 5_000, maxFrameBytes: GOD_FRAME_BYTES_MAX } as const
    const connection = await new Promise<Connection | null>((resolve) => void network.dial(dial, resolve))
    connection?.send(hello)
    await until(() => pids().includes(pid))
    expect(readIsland(dir)).toEqual(island.record)
    connection?.close(1000, 'done')
    await new Promise<void>((resolve) => waiting.push(resolve))
  },
)

test('an island that is given up keeps its island.json if a parliament was founded', async () => {
  island = islandOf({ size: 1 })
  const raised = island.raise()
  await until(() => pids().length === 1)
  const priest = new FakePriest(new World(), ALPHA)
  const parliament = 'a'.repeat(32)
  const roll = [{ ...priest.me, weight: 1 }]
  const founding = { parliament, roll, alpha: 8, law: { name: 'kv', version: 1 }, format: 1 }
  const address = { peer: 'ws://127.0.0.1:4701', citizens: 'ws://127.0.0.1:4701' }
  const [pid = 0] = pids()
  const hello = encodeGodMessage({ ...priest.hello(), address, founding, seated: true, pid })
  const dial = { url: island.record.god, door: 'god', timeoutMs: 5_000, maxFrameBytes: GOD_FRAME_BYTES_MAX } as const
  const connection = await new Promise<Connection | null>((resolve) => void network.dial(dial, resolve))
  connection?.send(hello)
  expect(await raised).toMatchObject({ parliament })
  const started = pids()
  await island.giveUp()
  expect(started.filter(isProcessRunning)).toEqual([])
  expect(readIsland(dir)).toMatchObject({ parliament, pid: null })
})

test('an island logs whom it ends for a change of the roll, and what it cannot do', async () => {
  const lines: Record<string, unknown>[] = []
  const write = (line: string) => {
    lines.push(JSON.parse(line))
    for (const call of waiting.splice(0)) setImmediate(call)
  }
  const own = new WebSocketNetwork()
  island = islandOf({ logger: pino({}, { write }), network: own })
  void island.raise()
  await until(() => pids().length === 2)
  const priest = new FakePriest(new World(), ALPHA)
  const founding = {
    parliament: 'a'.repeat(32),
    roll: [{ ...priest.me, weight: 1 }],
    alpha: 8,
    law: { name: 'kv', version: 1 },
    format: 4,
  }
  const address = { peer: 'ws://127.0.0.1:4701', citizens: 'ws://127.0.0.1:4701' }
  const hello = { ...priest.hello(), address, founding, seated: true, pid: pids()[0] ?? 0 }
  const roll = {
    seats: [{ name: ALPHA, incarnation: 1, since: 1 }],
    wanted: [ALPHA],
    changedAt: 5,
    isSettled: true,
    former: [],
  }
  const dial = { url: island.record.god, door: 'god', timeoutMs: 5_000, maxFrameBytes: GOD_FRAME_BYTES_MAX } as const
  const connection = await new Promise<Connection | null>((resolve) => void network.dial(dial, resolve))
  const logged = (event: string) => lines.filter((line) => line.event === event)
  connection?.send(encodeGodMessage({ ...hello, roll }))
  await until(() => logged('priest removed').length > 0)
  expect(logged('priest removed')).toMatchObject([{ priest: 'beta' }])
  own.listen = () => {
    throw new Error('no descriptor is left')
  }
  connection?.send(encodeGodMessage({ ...hello, roll: { ...roll, wanted: [ALPHA, GAMMA], changedAt: 20 } }))
  await until(() => logged('roll not followed').length > 0)
  expect(island.record.priests).toMatchObject([{ name: ALPHA }])
})

describe('an island that was there before', () => {
  let others: Server
  let taken: number
  beforeEach(async () => {
    others = createServer()
    await new Promise<void>((resolve) => others.listen(0, '127.0.0.1', resolve))
    taken = portOf(others)
  })
  afterEach(() => others.close())

  const portOf = (server: Server): number => (server.address() as { port: number }).port
  const url = (port: number) => `ws://127.0.0.1:${port}`

  /** Five free ports from here on; others where this test runs twice at once. */
  const FREE = 20_000 + 5 * (process.pid % 2_000)

  const lay = (god: number, alpha: number, beta: number) => {
    const priests = Object.entries({ alpha, beta }).map(([name, port]) => ({ name, url: url(port), pid: null }))
    writeFileSync(join(dir, 'island.json'), JSON.stringify({ parliament: null, god: url(god), pid: null, priests }))
  }

  test.each(['god', 'alpha'])('draws a new port with --port 0 where another program has that of %s', async (whose) => {
    const [god, alpha] = whose === 'god' ? [taken, FREE] : [FREE, taken]
    lay(god, alpha, FREE + 1)
    await expect(islandOf({ size: null, port: null }).raise()).rejects.toMatchObject({ message: /is taken/ })
    island = islandOf({ size: null })
    void island.raise()
    await until(() => pids().length === 2)
    const { god: now, priests } = island.record
    expect(now === url(god)).toBe(whose !== 'god')
    expect(now).not.toBe(url(0))
    expect(priests.map((priest) => priest.url)).toEqual([whose === 'god' ? url(alpha) : null, url(FREE + 1)])
  })

  test('moves to the ports of --port, and keeps the old ones if those are taken', async () => {
    lay(taken, FREE, FREE + 1)
    const before = readFileSync(join(dir, 'island.json'), 'utf8')
    await expect(islandOf({ size: null, port: taken - 1 }).raise()).rejects.toMatchObject({
      message: /alpha.*is taken/,
    })
    expect(readFileSync(join(dir, 'island.json'), 'utf8')).toBe(before)
    island = islandOf({ size: null, port: FREE + 2 })
    void island.raise()
    await until(() => pids().length === 2)
    expect(island.record).toMatchObject({
      god: url(FREE + 2),
      priests: [{ url: url(FREE + 3) }, { url: url(FREE + 4) }],
    })
  })

  test('keeps its ports while one of its priests runs, which looks for god there', async () => {
    lay(taken, FREE, FREE + 1)
    mkdirSync(join(dir, 'beta'))
    const unlock = disk.lock(join(dir, 'beta', 'lock'))
    island = islandOf({ size: null, port: FREE + 2 })
    await expect(island.raise()).rejects.toMatchObject({
      code: 'USAGE',
      message: expect.stringMatching(/\(beta\).*--port.*parliament down/),
    })
    unlock?.()
  })
})

test('a full disk is named as the reason why island.json cannot be written', async () => {
  symlinkSync('/dev/full', join(dir, 'island.json.new'))
  island = islandOf()
  await expect(island.raise()).rejects.toMatchObject({
    code: 'USAGE',
    message: expect.stringMatching(/island\.json .*ENOSPC.*make room/),
  })
})

describe('a priest that stops for good', () => {
  beforeEach(() => {
    writeFileSync(join(dir, 'stops.cjs'), `console.log('{"msg":"it stopped before"}'); process.exitCode = 74`)
  })
  const launch = () => ({ program: join(dir, 'stops.cjs'), flags: [] })

  test('ends an island that has no parliament yet, since a founding needs every priest', async () => {
    island = islandOf({ launch: launch() })
    await expect(island.raise()).rejects.toMatchObject({
      code: 'USAGE',
      message: expect.stringMatching(/^(alpha|beta) .*it stopped before$/),
    })
  })

  /**
   * Raises an island of three priests that has a parliament, and of which these stop. `outcome` gets the result of
   * `raise`.
   */
  async function raiseWithout(stopping: readonly string[], outcome: (outcome: unknown) => void): Promise<void> {
    const script = `const name = process.argv[4]
      setInterval(() => {}, 1000)
      if (/${stopping.join('|')}/.test(name)) {
        require('node:fs').writeFileSync(__dirname + '/was ' + name, '')
        process.exit(74)
      }`
    writeFileSync(join(dir, 'stops.cjs'), script)
    const priests = ['alpha', 'beta', 'gamma'].map((name) => ({ name, url: null, pid: null }))
    const record = { parliament: '0'.repeat(32), god: 'ws://127.0.0.1:0', pid: null, priests }
    writeFileSync(join(dir, 'island.json'), JSON.stringify(record))
    island = islandOf({ size: null, launch: launch() })
    island.raise().then(outcome, outcome)
    // Not by waiting for three pids first: on a busy machine one priest has ended before the last is started.
    const were = () => stopping.every((name) => existsSync(join(dir, `was ${name}`)))
    await until(() => were() && pids().length <= 3 - stopping.length)
  }

  test('does not end an island that has a parliament', async () => {
    const outcome = jest.fn()
    await raiseWithout(['beta'], outcome)
    // What follows from the end of a process is decided in the same iteration of the event loop.
    await new Promise((resolve) => setImmediate(resolve))
    expect(outcome).not.toHaveBeenCalled()
    expect(pids().filter(isProcessRunning)).toHaveLength(2)
  })

  test('ends that too when it is the second of three: no majority is left', async () => {
    const outcome = await new Promise((resolve) => void raiseWithout(['alpha', 'gamma'], resolve))
    expect(outcome).toMatchObject({
      code: 'USAGE',
      message: expect.stringMatching(/no majority .*alpha, gamma.*priest --name (alpha|gamma) .* --resume/),
    })
  })
})

test('an island that is told to leave while it starts does not start any more priests', async () => {
  const leaving: Network = {
    dial: (options, done) => network.dial(options, done),
    listen: (options, done) =>
      network.listen(options, (listening, error) => {
        done(listening, error)
        queueMicrotask(() => void island.leave())
      }),
  }
  island = islandOf({ network: leaving })
  void island.raise()
  await island.done
  expect(pids().filter(isProcessRunning)).toEqual([])
})

describe('a priest that does not leave', () => {
  const PATIENCE_MS = 2_500
  let clock: ManualClock
  let isOver: boolean
  beforeEach(async () => {
    isOver = false
    const stays = "process.on('SIGTERM', () => {}); require('node:fs').writeFileSync(__dirname + '/stays', '')"
    writeFileSync(join(dir, 'stays.cjs'), `setInterval(() => {}, 1000); ${stays}`)
    clock = new ManualClock()
    island = islandOf({ size: 1, clock, launch: { program: join(dir, 'stays.cjs'), flags: [] } })
    const ignoresSignals = new Promise<void>((resolve) => {
      const watcher = watch(dir, (_, name) => {
        if (name !== 'stays') return
        watcher.close()
        resolve()
      })
    })
    void island.raise()
    await ignoresSignals
  })
  // Also after a failed test: nothing else moves the clock, or ends a process that ignores SIGTERM.
  afterEach(async () => {
    isOver = true
    for (const pid of pids()) process.kill(pid, 'SIGKILL')
    const ticking = setInterval(() => clock.advance(10), 1)
    void island.leave()
    await island.done
    clearInterval(ticking)
  })

  /**
   * Moves the clock until the island has ended, but not while a killed process still takes real time to end.
   * @returns how much time went by
   */
  async function msToEnd(isKilled: () => boolean): Promise<number> {
    const from = clock.now()
    let hasEnded = false
    void island.done.then(() => {
      hasEnded = true
    })
    while (!hasEnded && !isOver) {
      if (!isKilled() || pids().length === 0) clock.advance(10)
      await new Promise((resolve) => setImmediate(resolve))
    }
    return clock.now() - from
  }

  test('is killed after 2.5 s, and all has ended within 3 s', async () => {
    const from = clock.now()
    void island.leave()
    const ms = await msToEnd(() => clock.now() - from >= PATIENCE_MS)
    expect(ms).toBeGreaterThanOrEqual(PATIENCE_MS)
    expect(ms).toBeLessThan(3_000)
  })

  test('is killed at once by kill()', async () => {
    void island.leave()
    island.kill()
    expect(await msToEnd(() => true)).toBeLessThan(100)
  })
})

test('an island can leave though the folder of a dead priest cannot be read', async () => {
  const lock = disk.lock.bind(disk)
  const broken = Object.assign(Object.create(disk) as NodeDisk, {
    lock: (path: string) => {
      if (isBroken && path.includes('alpha')) throw Object.assign(new Error('EROFS'), { code: 'EROFS' })
      return lock(path)
    },
  })
  let isBroken = false
  island = islandOf({ disk: broken, restarts: false })
  void island.raise()
  await until(() => pids().length === 2)
  const [alpha = 0] = pids()
  writeFileSync(join(dir, 'alpha', 'lock'), '')
  process.kill(alpha, 'SIGKILL')
  await until(() => pids().length === 1)
  isBroken = true
  await island.leave()
  await island.done
  expect(pids()).toEqual([])
})

describe('an island that is told to leave before it has adopted a running priest', () => {
  let silent: Server
  afterEach(() => silent.close())

  test('reports that this priest has not left', async () => {
    silent = createServer(() => {})
    await new Promise<void>((resolve) => silent.listen(0, '127.0.0.1', resolve))
    const address = silent.address()
    const port = typeof address === 'object' && address !== null ? address.port : 0
    mkdirSync(join(dir, 'alpha'))
    const unlock = disk.lock(join(dir, 'alpha', 'lock'))
    const priests = [{ name: 'alpha', url: `ws://127.0.0.1:${port}`, pid: null }]
    writeFileSync(
      join(dir, 'island.json'),
      JSON.stringify({ parliament: null, god: 'ws://127.0.0.1:0', pid: null, priests }),
    )
    const SPEED = 20
    const clock = {
      now: () => SPEED * systemClock.now(),
      after: (ms: number, call: () => void) => systemClock.after(ms / SPEED, call),
    }
    island = islandOf({ size: null, port: null, clock })
    void island.raise().catch(() => {})
    await until(() => island.record.pid !== null)
    await expect(island.leave()).rejects.toMatchObject({ code: 'UNREACHABLE', message: /alpha/ })
    unlock?.()
  })
})

test('an island stops its priests at the end of its `await using` block', async () => {
  island = islandOf()
  void island.raise()
  await until(() => pids().length === 2)
  const started = pids()
  {
    await using _ = island
  }
  expect(started.filter((pid) => isProcessRunning(pid))).toEqual([])
})
