import type { Disk, SimulatedDisk } from '@paxon/ledger'
import { TIMING } from '@paxon/synod'
import { drawPlan, failureText, type Outcome, type Plan, simulate } from '../../src/index.js'

/** For a busy machine. */
jest.setTimeout(60_000)

const isFar = ({ links }: Plan): boolean => Object.keys(links.distanceMs).length > 0

/** The first two seeds with such a plan. */
const seedsOf = (isWanted: (plan: Plan) => boolean): number[] =>
  Array.from({ length: 200 }, (_, seed) => seed)
    .filter((seed) => isWanted(drawPlan(seed)))
    .slice(0, 2)

/** A seed often has several of these conditions, and each of its runs is the same. */
const outcomes = new Map<number, Outcome>()

describe.each<[string, (plan: Plan) => boolean]>([
  ['large values', ({ largeValues }) => largeValues !== null],
  ['priests that are far apart', isFar],
  ['low limits, so that queues are often full', ({ limits }) => limits !== null],
  ['programs that hold locks under leases', ({ leases }) => leases !== null],
  ['programs that write keys that expire, and counters', ({ writers }) => writers.length > 0],
  ['programs that limit prefixes', ({ limiters }) => limiters.length > 0],
  ['programs that share, steal and free locks', ({ sharers }) => sharers.length > 0],
  ['lasting faults of a minority', ({ lastingFaults }) => lastingFaults !== null],
])('a parliament with %s', (_, isWanted) => {
  it.each(seedsOf(isWanted))('is clean with seed %i', async (seed) => {
    const outcome = outcomes.get(seed) ?? (await simulate({ seed }))
    outcomes.set(seed, outcome)
    if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
  })
})

test('priests that are far apart can answer within an election timeout even if one message is held up', () => {
  const far = Array.from({ length: 500 }, (_, seed) => drawPlan(seed)).filter(isFar)
  const longestMs = far.map(({ priests, links }) => {
    const [first = 0, second = 0] = priests.map(({ name }) => links.distanceMs[name] ?? 0).toSorted((a, b) => b - a)
    return 2 * (first + second + links.latencyMs + links.jitterMs) + links.spikeMs
  })
  expect(Math.max(...longestMs)).toBeLessThanOrEqual(TIMING.electionMs)
  expect(Math.max(...longestMs)).toBeGreaterThan(TIMING.electionMs / 2)
})

test('a law that gave a wrong answer is rebuilt', async () => {
  const lines: string[] = []
  const changePlan = (plan: Plan): Plan => ({
    ...plan,
    rollChanges: null,
    limiters: [],
    faults: {},
    lawError: { priest: 'beta', from: 5 },
  })
  const outcome = await simulate({ seed: 3, changePlan, onLine: (line) => lines.push(line) })
  expect(lines.join('\n')).toMatch(/the law of beta gives a wrong answer to decree \d+/)
  // The run is clean only if all laws have the same digest at the end, which that of beta can only get by a rebuild.
  expect(outcome).toMatchObject({ ending: 'clean', why: null })
})

test('a parliament that passes no decree during lasting faults is found: planted, disks that always seem full', async () => {
  const full = (disk: SimulatedDisk): Disk =>
    new Proxy<Disk>(disk, {
      get: (_, property) => {
        if (property === 'freeBytes') return () => 0
        const value: unknown = Reflect.get(disk, property)
        return typeof value === 'function' ? value.bind(disk) : value
      },
    })
  const [seed = 0] = seedsOf(({ lastingFaults, rollChanges }) => lastingFaults !== null && rollChanges === null)
  expect(await simulate({ seed, wrapDisk: full })).toMatchObject({
    ending: 'no progress',
    why: expect.stringMatching(/^no decree passed while \w+ is .* within 10000 ms/),
  })
})

test('the operator loses no priest for good that may be needed to outvote a wrong law', async () => {
  const plan = { lawError: expect.anything(), rollChanges: expect.anything() }
  expect(await simulate({ seed: 91_001_130 })).toMatchObject({ ending: 'clean', plan })
})

test('priests that have lost their ledgers are readmitted during a dispute that only they can end', async () => {
  const lines: string[] = []
  expect(await simulate({ seed: 92_000_189, onLine: (line) => lines.push(line) })).toMatchObject({ why: null })
  expect(lines).toContainEqual(expect.stringMatching(/beta +holds its replies/))
})

// Two of three priests whose laws differ rightly hold their replies, so no progress is due while the third is away.
test('a priest whose law goes wrong counts toward the minority that lasting faults may strike', async () => {
  const lines: string[] = []
  const outcome = await simulate({ seed: 135_181_194, onLine: (line) => lines.push(line) })
  expect(outcome).toMatchObject({ ending: 'clean', plan: { lawError: { priest: 'gamma' } } })
  expect(outcome.plan.lastingFaults?.faults[0]).toBe('isolated')
  expect(lines.filter((line) => /(alpha|beta) is .* until further notice/.test(line))).toEqual([])
})
