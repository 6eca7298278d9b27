import { OwnSeat } from '@paxon/synod'
import { RollHistory } from '../../../law/src/executor/roll-history.ts'
import { ReplicaProgress } from '../../../synod/src/president/replica-progress.ts'
import { drawPlan, failureText, type Plan, simulate } from '../../src/index.ts'
import { SimulatedOperator } from '../../src/world/operator.ts'

/** Several seeds may have to run until one shows the bug. */
jest.setTimeout(120_000)

afterEach(() => jest.restoreAllMocks())

/** Many commands, little load, and no faults but those of the operator. */
const withManyChanges = (plan: Plan, addresses = { visitors: 0, reusesAddresses: false }): Plan => ({
  ...plan,
  alpha: 8,
  faults: {},
  citizens: plan.citizens.slice(0, 1),
  leases: null,
  gray: null,
  patient: null,
  olderReleaseShare: 0,
  safetyMs: 0,
  rollChanges: plan.rollChanges && {
    ...plan.rollChanges,
    ...addresses,
    commands: 12,
    pauseMs: 20,
    strikeShare: 0,
    safetyMs: 4_000,
  },
})

const SEEDS = Array.from({ length: 60 }, (_, i) => i + 21).filter((seed) => drawPlan(seed).rollChanges !== null)

/** @param wanted a bug may also stop a run before the checker sees it that is meant to: then the next seed is tried */
async function firstComplaint(wanted = /./): Promise<string | null> {
  for (const seed of SEEDS) {
    const { why } = await simulate({ seed, changePlan: withManyChanges })
    if (why !== null && wanted.test(why)) return why
  }
  return null
}

test('a parliament whose roll changes again and again is clean', async () => {
  let changes = 0
  for (const seed of SEEDS.slice(0, 3)) {
    const outcome = await simulate({ seed, changePlan: withManyChanges })
    if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
    changes += outcome.rollChanges
  }
  expect(changes).toBeGreaterThan(3)
})

test.each([
  ['god has met more names than a priest keeps', { visitors: 70, reusesAddresses: false }],
  ['newcomers have the addresses of priests that are gone', { visitors: 40, reusesAddresses: true }],
])('the roll changes although %s', async (_, addresses) => {
  const outcome = await simulate({ seed: 25, changePlan: (plan) => withManyChanges(plan, addresses) })
  if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
  expect(outcome.rollChanges).toBeGreaterThan(0)
})

describe('a planted bug in changes of the roll is found:', () => {
  test('the president does not wait for a majority of the new roll', async () => {
    // Few seeds draw this: of three priests one is lost for good, and another is to be removed.
    const operator = SimulatedOperator.prototype as unknown as { drawWish(): unknown }
    jest.spyOn(operator, 'drawWish').mockImplementation(function (this: object) {
      const [lost, removed] = Reflect.get(this, 'site').hosts
      if (Reflect.get(this, 'isFinished') || !lost.isInService) return null
      Reflect.get(this, 'destroy').call(this, lost)
      return { add: [], remove: [removed.name] }
    })
    const hasThree = ({ priests, lawError }: Plan) => priests.length === 3 && lawError === null
    const plans = SEEDS.map(drawPlan).filter(hasThree).slice(0, 4)
    const complaints = async () => {
      const found: string[] = []
      for (const { seed } of plans) {
        const { why } = await simulate({ seed, changePlan: withManyChanges })
        if (why !== null) found.push(why)
      }
      return found
    }
    expect(await complaints()).toEqual([])
    const ready = { state: 'ready', lag: 0, beat: Number.POSITIVE_INFINITY } as const
    jest.spyOn(ReplicaProgress.prototype, 'readinessOf').mockReturnValue(ready)
    // The bug does not show in every schedule.
    expect(await complaints()).toContainEqual(expect.stringMatching(/^no decree passed/))
  })

  test('a removed priest takes its ledger for a replaced one, and puts it aside', async () => {
    jest.spyOn(OwnSeat.prototype, 'beginsAnewReason', 'get').mockImplementation(function (this: OwnSeat) {
      return this.isRemoved ? 'planted' : null
    })
    expect(await firstComplaint()).toMatch(/doubts its ledger, though nothing harmed it: .*planted/)
  })

  test('a name that returns begins with its first incarnation again', async () => {
    const { enrol } = RollHistory.prototype
    jest.spyOn(RollHistory.prototype, 'enrol').mockImplementation(function (this: RollHistory, ...step) {
      const former = this.membership.former.map((one) => ({ ...one, incarnation: 0 }))
      Reflect.set(this, 'members', { ...this.membership, former })
      return enrol.apply(this, step)
    })
    const complaint = /but the roll has|began ballots as birth|no majority of its roll/
    expect(await firstComplaint(complaint)).toMatch(complaint)
  })
})
