import { RENEWED_MAX } from '@paxon/law'
import { WINDOW_BYTES } from '@paxon/wire'
import { LIMITS, limitsInForce, withDrawnLimits } from '../src/faults/limits.ts'
import { drawPlan } from '../src/index.ts'
import { planOfDrill } from '../src/programs/drill-plan.ts'

test("a plan's limits hold for whoever imports them, and those of production return afterwards", () => {
  const now = () => [RENEWED_MAX, WINDOW_BYTES]
  const before = now()
  {
    using _limits = limitsInForce({ ...drawPlan(1), drawnLimits: { RENEWED_MAX: 1, WINDOW_BYTES: 512 } })
    expect(now()).toEqual([1, 512])
  }
  expect(now()).toEqual(before)
})

test('drills draw each limit small, middling and as in production', () => {
  const drawn = Array.from({ length: 300 }, (_, seed) => withDrawnLimits(planOfDrill(drawPlan(seed))).drawnLimits ?? {})
  for (const [name, [small, middling]] of Object.entries(LIMITS))
    expect([name, new Set(drawn.map((limits) => limits[name]))]).toEqual([name, new Set([small, middling, undefined])])
})
