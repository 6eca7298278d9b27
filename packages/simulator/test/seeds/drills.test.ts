import { drawPlan, failureText, type Plan, replayLine, simulateDrill } from '../../src/index.ts'
import { drillKindOf, planOfDrill } from '../../src/programs/drill-plan.ts'
import type { Job } from '../../src/programs/services.ts'
import { SIMULATED } from '../simulated-calls.ts'
import { observeCalls } from './made-calls.ts'

jest.setTimeout(600_000)

const PLANS = Array.from({ length: 600 }, (_, i) => planOfDrill(drawPlan(i + 1)))
const has = (job: Job) => (plan: Plan) =>
  drillKindOf(plan.seed) === 'programs' && plan.programs?.services[0]?.jobs.includes(job)
const isOf = (kind: string) => (plan: Plan) => drillKindOf(plan.seed) === kind

/** For each group of calls and options, the drills that can make them. */
const MADE_BY: readonly (readonly [RegExp, (plan: Plan) => unknown])[] = [
  [/account|FinishRotation/i, isOf('accounts')],
  [/Roll|preside/, isOf('roll')],
  [/law|propose/i, isOf('deploys')],
  [/backup/, isOf('restore')],
  [/Range|^tx.list|^ListOptions/, has('book')],
  [/consum/i, has('consume')],
  [/runOnce/i, has('runOnce')],
  [/lead/i, has('lead')],
  [/registration.set/, has('register')],
  [/^tx.delete/, has('write')],
  [/^Condition.(held|token)/, (plan) => has('share')(plan) && has('keys')(plan)],
  [/Lock|\.lock|^held|acquire/, has('share')],
  [/./, has('keys')],
]
/** More drills than any call has needed, since each change of the protocol makes other runs of all seeds. */
const TRIES = 25

test('drills are clean, and make each call with each option that is listed as simulated', async () => {
  const made = observeCalls()
  const ran = new Set<number>()
  for (const name of SIMULATED) {
    const [, canMake = () => true] = MADE_BY.find(([names]) => names.test(name)) ?? []
    for (const { seed } of PLANS.filter(canMake).slice(0, TRIES)) {
      if (made.has(name) || ran.has(seed)) continue
      ran.add(seed)
      const outcome = await simulateDrill({ seed })
      if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
    }
  }
  expect(SIMULATED.filter((name) => !made.has(name))).toEqual([])
})

test('a seed gives the same drill again, and its replay line says that it is one', async () => {
  const [first, second] = [await simulateDrill({ seed: 1 }), await simulateDrill({ seed: 1 })]
  expect(second.trace).toBe(first.trace)
  expect(replayLine(first)).toBe('npx --no-install parliament simulate --seed 1 --drills --verbose')
})
