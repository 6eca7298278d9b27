import { Chance } from '../src/world/chance.ts'
import { DiskLatency } from '../src/world/disks.ts'
import { LargeValues, tokenOfValue, valueOfToken } from '../src/world/law.ts'
import { Links } from '../src/world/link-delays.ts'
import { SimulatedProcess } from '../src/world/process.ts'
import { forbidRealTime, Scheduler } from '../src/world/scheduler.ts'
import { Trace } from '../src/world/trace.ts'

const MIB = 1024 * 1024

const world = () => {
  const scheduler = new Scheduler(new Trace(null))
  const log: string[] = []
  const note = (what: string) => () => log.push(`${scheduler.now} ${what}`)
  const run = (ms: number) => scheduler.runUntil(() => false, ms)
  return { scheduler, log, note, run }
}

describe('the scheduler', () => {
  it('runs actions by time, and those due at the same time in the order in which they were scheduled', async () => {
    const { scheduler, log, note, run } = world()
    const chance = new Chance('order')
    const times = Array.from({ length: 200 }, () => chance.integer(0, 20))
    for (const [index, time] of times.entries()) scheduler.after(time, note(String(index)))
    await run(100)
    const expected = times.map((time, index) => ({ time, index })).sort((a, b) => a.time - b.time || a.index - b.index)
    expect(log).toEqual(expected.map(({ time, index }) => `${time} ${index}`))
    expect(scheduler.now).toBe(100)
  })

  it('does not run a cancelled action', async () => {
    const { scheduler, log, note, run } = world()
    const cancel = scheduler.after(5, note('never'))
    scheduler.after(1, cancel)
    await run(10)
    expect(log).toEqual([])
  })

  it('lets promises settle before the next action', async () => {
    const { scheduler, log, note, run } = world()
    scheduler.after(1, () => {
      void Promise.resolve()
        .then(() => {})
        .then(() => {})
        .then(note('promised'))
    })
    scheduler.after(1, note('next'))
    await run(10)
    expect(log).toEqual(['1 promised', '1 next'])
  })
})

describe('a simulated process', () => {
  it('has a clock that runs at its own rate', async () => {
    const { scheduler, log, note, run } = world()
    const process = new SimulatedProcess(scheduler, 1.1, 0)
    process.clock.after(11, note('timer'))
    await run(20)
    expect(log).toEqual(['10 timer'])
    expect(process.clock.now()).toBeCloseTo(22)
  })

  it('has timers that follow a change of its pace', async () => {
    const { scheduler, run } = world()
    const process = new SimulatedProcess(scheduler, 1, 0)
    const fired: number[] = []
    for (const ms of [11, 20]) process.clock.after(ms, () => fired.push(Math.round(scheduler.now)))
    scheduler.after(10, () => process.scaleClock(0.1))
    scheduler.after(30, () => process.scaleClock(1))
    await run(100)
    expect(fired).toEqual([20, 38])
  })

  it('catches up after a pause, in the order in which things arrived', async () => {
    const { scheduler, log, note, run } = world()
    const process = new SimulatedProcess(scheduler, 1, 0)
    process.pause()
    process.clock.after(2, note('timer'))
    scheduler.after(1, () => process.run(note('frame')))
    scheduler.after(7, () => process.resume())
    await run(20)
    expect(log).toEqual(['7 frame', '7 timer'])
  })

  it('does nothing once it is killed, not even what waited during a pause', async () => {
    const { scheduler, log, note, run } = world()
    const process = new SimulatedProcess(scheduler, 1, 0)
    process.clock.after(2, note('timer'))
    process.endOfTurn(note('iteration'))
    process.pause()
    process.run(note('frame'))
    process.kill()
    process.resume()
    await run(20)
    expect(log).toEqual([])
  })
})

describe('random numbers', () => {
  it('depend on the seed and the purpose, and not on draws for other purposes', () => {
    const first = new Chance('7')
    const before = first.split('disk').next()
    first.next()
    expect(first.split('disk').next()).toBe(before)
    expect(first.split('wires').next()).not.toBe(before)
    expect(new Chance('8').split('disk').next()).not.toBe(before)
  })

  it('are spread evenly', () => {
    const chance = new Chance('even')
    const drawn = Array.from({ length: 10_000 }, () => chance.next())
    expect(drawn.reduce((sum, draw) => sum + draw) / drawn.length).toBeCloseTo(0.5, 1)
    expect(Math.min(...drawn)).toBeLessThan(0.01)
    expect(Math.max(...drawn)).toBeGreaterThan(0.99)
  })
})

describe('during a run', () => {
  it.each<[string, () => unknown]>([
    ['Math.random', () => Math.random()],
    ['Date.now', () => Date.now()],
    ['new Date', () => new Date()],
    ['performance.now', () => performance.now()],
    ['setTimeout', () => setTimeout(() => {}, 0)],
    ['setImmediate', () => setImmediate(() => {})],
  ])('%s throws', (name, use) => {
    const allow = forbidRealTime()
    try {
      expect(use).toThrow(name.replace('new ', ''))
    } finally {
      allow()
    }
    expect(use).not.toThrow()
  })
})

test('large values have short tokens, and become small again once a run has had enough of them', () => {
  const values = new LargeValues({ share: 1, bytes: [MIB, MIB], bytesInAll: MIB + 1 }, new Chance('7'))
  const tokens = ['c1-1', 'c1-2', 'c1-3'].map((token) => values.maybeEnlarge(token))
  expect(tokens.map((token) => valueOfToken(token).length)).toEqual([MIB, MIB, 4])
  expect(tokens.map((token) => tokenOfValue(valueOfToken(token)))).toEqual(tokens)
  const cut = valueOfToken(tokens[0] ?? '').slice(1)
  expect(tokenOfValue(cut)).toBe(cut)
})

test('a disk with a limited throughput writes one large value after another', () => {
  const disk = { syncMs: 2, slowProbability: 0, slowMs: 0, bytesPerMs: 100_000, shortWrites: false }
  const latency = new DiskLatency({ now: 0 }, disk, new Chance('7'))
  const [first = 0, second = 0] = [latency.operationMs(MIB), latency.operationMs(MIB)]
  expect(first).toBeGreaterThan(MIB / disk.bytesPerMs)
  expect(second).toBeGreaterThan((2 * MIB) / disk.bytesPerMs)
})

test('a frame between two distant hosts takes the latency of the link and the distances of both', async () => {
  const links = { latencyMs: 1, jitterMs: 0, spikeMs: 0, spikeProbability: 0, bytesPerMs: 10_000 }
  const scheduler = new Scheduler(new Trace(null))
  const { hub } = new Links(scheduler, { ...links, distanceMs: { beta: 40, gamma: 30 } }, new Chance('7'))
  let hasArrived = false
  hub.carry('beta', 'gamma', () => {
    hasArrived = true
  })
  await scheduler.runUntil(() => hasArrived, 1_000)
  expect(scheduler.now).toBe(71)
})
