import { LeaseRenewer } from '../../../citizen/src/locks/lease-renewer.ts'
import { Premise } from '../../../citizen/src/premises.ts'
import { LiveWatch } from '../../../citizen/src/watches/live-watch.ts'
import { Succession } from '../../../priest/src/data-folder/succession.ts'
import { Office } from '../../../synod/src/election/office.ts'
import { drawPlan, type Outcome, type Plan, simulate, simulateRestore } from '../../src/index.ts'
import { drawsRefound } from '../../src/runs/restore-run.ts'
import { small } from './first-failure.ts'

/** Several seeds may have to run until one shows the bug. */
jest.setTimeout(300_000)

afterEach(() => jest.restoreAllMocks())

/**
 * Runs seeds until one has a complaint that matches, and checks that this seed is clean without the bug. Any change of
 * the protocol gives other runs, so there are many more seeds than the bug needs.
 */
async function expectFound(why: RegExp, seeds: readonly number[], run: (seed: number) => Promise<Outcome>) {
  for (const seed of seeds) {
    if (!why.test((await run(seed)).why ?? '')) continue
    jest.restoreAllMocks()
    return expect((await run(seed)).why).toBeNull()
  }
  throw new Error(`none of ${seeds.length} seeds has found the bug`)
}

const seedsFrom = (first: number, count: number) => Array.from({ length: count }, (_, i) => first + i)

describe('the run with a restore finds', () => {
  const run = (seed: number) => simulateRestore({ seed })

  test('a lock that outlives its parliament', async () => {
    jest.spyOn(LeaseRenewer.prototype, 'parliamentReplaced').mockImplementation(() => {})
    await expectFound(/has outlived its parliament/, seedsFrom(9, 60), run)
  })

  test('priests that go on beside the parliament that has replaced theirs', async () => {
    jest.spyOn(Succession.prototype, 'rejected').mockImplementation(() => {})
    await expectFound(/still run beside its successor/, seedsFrom(1, 200).filter(drawsRefound), run)
  })

  test('atomically combining the reads of two parliaments', async () => {
    jest.spyOn(Premise.prototype, 'isVoid', 'get').mockImplementation(function (this: Premise) {
      return this.era?.isOver === true && this.errorWith('none').code !== 'WRONG_PARLIAMENT'
    })
    await expectFound(/never true together/, seedsFrom(9, 60), run)
  })
})

test('damage under a running president finds one that cannot read a decree and stays in office', async () => {
  jest.spyOn(Office.prototype, 'cannotSupply').mockImplementation(() => {})
  const changePlan = (plan: Plan): Plan => ({
    ...small(plan),
    // The bug shows only if the damaged priest is elected again.
    priests: plan.priests.map((priest, i) => ({ ...priest, lastResort: i > 0 })),
    leases: null,
    lawError: null,
    faults: { damage: 1_500 },
    damagesLive: true,
    faultsFrom: 'founding',
    faultMs: [1_000, 2_500],
    safetyMs: 3_000,
  })
  const seeds = seedsFrom(4, 200).filter((seed) => drawPlan(seed).priests.length === 3)
  await expectFound(/^no intact priest caught up/, seeds, (seed) => simulate({ seed, changePlan }))
})

test('a corrupted value finds a watch that is not corrected when it leaves a rebuilding priest', async () => {
  const { receive } = LiveWatch.prototype
  jest.spyOn(LiveWatch.prototype, 'receive').mockImplementation(function (this: LiveWatch<unknown>, news) {
    if (news.is !== 'wrong') receive.call(this, news)
  })
  const isFit = ({ leases, lawError }: Plan) =>
    leases !== null && lawError?.harms === 'a value and an answer' && (lawError.rebuildMs ?? 0) > 1_000
  const changePlan = (plan: Plan): Plan => ({
    ...small(plan),
    leases: plan.leases && { locks: 1, holders: plan.leases.holders.slice(0, 2) },
    writers: [],
    sharers: [],
    faults: {},
    safetyMs: 5_000,
  })
  const seeds = seedsFrom(1_059, 10_000).filter((seed) => isFit(drawPlan(seed)))
  await expectFound(/has noticed but not corrected/, seeds, (seed) => simulate({ seed, changePlan }))
})
