import type { Disk, SimulatedDisk } from '@paxon/ledger'
import { TIMING } from '@paxon/synod'
import { Readmission } from '../../../synod/src/membership/readmission.ts'
import { drawPlan, type Plan, simulate } from '../../src/index.ts'
import { small } from './first-failure.ts'

/** For a busy machine. */
jest.setTimeout(60_000)

afterEach(() => jest.restoreAllMocks())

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
  // Two of five priests are wiped at once, and stay down until the faults end. One of the other three laws goes wrong.
  const changePlan = (plan: Plan): Plan => ({
    ...small(plan),
    leases: null,
    writers: [],
    sharers: [],
    olderReleaseShare: 0,
    lawError: { priest: 'alpha', from: 10 },
    faults: { 'wipe of two': 20 },
    faultsFrom: 'founding',
    faultMs: [10_000, 10_000],
    safetyMs: 4_000,
    mayLoseMajority: false,
  })
  const plans = Array.from({ length: 200 }, (_, seed) => drawPlan(seed)).filter(({ priests }) => priests.length === 5)
  // A president usually readmits a priest before that priest can report the dispute, so it must wait here.
  const { nextLearner } = Readmission.prototype
  jest.spyOn(Readmission.prototype, 'nextLearner').mockImplementation(function (this: Readmission, inHand) {
    return Reflect.get(this, 'context').now < 7_000 ? null : nextLearner.call(this, inHand)
  })
  // The seeds that wipe alpha itself have no dispute.
  for (const { seed } of plans) {
    const lines: string[] = []
    expect(await simulate({ seed, changePlan, onLine: (line) => lines.push(line) })).toMatchObject({ seed, why: null })
    const [untilReadmission = ''] = lines.join('\n').split('its vote back')
    if (new Set(untilReadmission.match(/\w+ +holds its replies/g)).size === 5) return
  }
  throw new Error('no seed has a dispute among all five priests')
})

// Two of three priests whose laws differ rightly hold their replies, so no progress is due while the third is away.
test('a priest whose law goes wrong counts toward the minority that lasting faults may strike', async () => {
  const lines: string[] = []
  const outcome = await simulate({ seed: 135_181_194, onLine: (line) => lines.push(line) })
  expect(outcome).toMatchObject({ ending: 'clean', plan: { lawError: { priest: 'gamma' } } })
  expect(outcome.plan.lastingFaults?.faults[0]).toBe('isolated')
  expect(lines.filter((line) => /(alpha|beta) is .* until further notice/.test(line))).toEqual([])
})
