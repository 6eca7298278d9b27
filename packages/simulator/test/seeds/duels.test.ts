import { Writes } from '../../../priest/src/requests/writes.ts'
import { DecreeLog } from '../../../synod/src/decrees/decree-log.ts'
import { President } from '../../../synod/src/president/president.ts'
import { drawsDuels, duelKindOf, planOfDuels } from '../../src/faults/duels.ts'
import { drawPlan, simulateDuels } from '../../src/index.ts'

/** About one run in fifty shows the bug. */
jest.setTimeout(900_000)

afterEach(() => jest.restoreAllMocks())

const plans = Array.from({ length: 3_000 }, (_, seed) => drawPlan(seed)).filter(drawsDuels)

test('clocks are slow only in runs without leases', () => {
  const duels = plans.map((plan) => ({ kind: duelKindOf(plan.seed), ...planOfDuels(plan, duelKindOf(plan.seed)) }))
  const slow = duels.filter((plan) => plan.duels?.hasSlowClocks)
  expect(new Set(slow.map(({ kind }) => kind))).toEqual(new Set(['plain', 'roll']))
  expect(slow.filter(({ leases }) => leases !== null)).toEqual([])
  expect(duels.filter(({ kind, leases }) => kind === 'locks' && leases === null)).toEqual([])
})

test('duels find that a client gets the answer of another decree', async () => {
  const { applied } = Writes.prototype
  jest.spyOn(Writes.prototype, 'applied').mockImplementation(function (this: Writes, number, outcome, decree) {
    applied.call(this, number, outcome, Reflect.get(this, 'open').byNumber.get(number)?.decree ?? decree)
  })
  for (const method of ['success', 'recordVotes'] as const) {
    const original: (...given: never[]) => void = DecreeLog.prototype[method]
    jest.spyOn(DecreeLog.prototype, method).mockImplementation(function (this: DecreeLog, ...given: unknown[]) {
      const { onLearnt } = this
      this.onLearnt = () => {}
      original.apply(this, given as never[])
      this.onLearnt = onLearnt
    })
  }
  // The core's own assertion would stop the priest before it answers.
  jest.spyOn(President.prototype, 'checkInvariants').mockImplementation(() => {})
  let why: string | null = null
  for (const { seed } of plans.filter((plan) => duelKindOf(plan.seed) === 'plain')) {
    why = (await simulateDuels({ seed })).why
    jest.clearAllMocks()
    // The bug also makes reads stale, which another check may find first.
    if (why?.includes('in the ledgers it is')) break
  }
  expect(why).toMatch(/in the ledgers it is/)
})
