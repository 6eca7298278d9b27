import type { Disk, SimulatedDisk } from '@paxon/ledger'
import { TIMING } from '@paxon/synod'
import { drawPlan, type Plan, simulate } from '../../src/index.js'

/** For a busy machine. */
jest.setTimeout(60_000)

const isFar = ({ links }: Plan): boolean => Object.keys(links.distanceMs).length > 0

test('priests that are far apart can answer within an election timeout even if one message is held up', () => {
  const far = Array.from({ length: 500 }, (_, seed) => drawPlan(seed)).filter(isFar)
  const longestMs = far.map(({ priests, links }) => {
    const [first = 0, second = 0] = priests.map(({ name }) => links.distanceMs[name] ?? 0).toSorted((a, b) => b - a)
    return 2 * (first + second + links.latencyMs + links.jitterMs) + links.spikeMs
  })
  expect(Math.max(...longestMs)).toBeLessThanOrEqual(TIMING.electionMs)
  expect(Math.max(...longestMs)).toBeGreaterThan(TIMING.electionMs / 2)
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
  const plans = Array.from({ length: 200 }, (_, seed) => drawPlan(seed))
  const seed = plans.findIndex(({ lastingFaults, rollChanges, patient }) => lastingFaults && !rollChanges && !patient)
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
