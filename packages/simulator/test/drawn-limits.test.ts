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
  const raised = ['COMPARE_EVERY', 'PAGE_DECREES', 'PAGE_BYTES', 'PIECE_BYTES_MAX', 'REBUILD_BYTES', 'REPLAY_BYTES']
  for (const [name, [small, middling]] of Object.entries(LIMITS)) {
    const isRaised = (value) => raised.includes(name) && value > small && value !== middling
    const values = new Set(drawn.map((limits) => limits[name]).filter((value) => !isRaised(value)))
    expect([name, values]).toEqual([name, new Set([small, middling, undefined])])
  }
})

test("a mirror's check outlasts its wait for the checks of others, however short the client's timeout is drawn", () => {
  const drawn = Array.from({ length: 300 }, (_, seed) => withDrawnLimits(planOfDrill(drawPlan(seed))).drawnLimits ?? {})
  const short = drawn.filter((limits) => 'FIRST_TIMEOUT_MS' in limits)
  expect(short.length).toBeGreaterThan(10)
  for (const { FIRST_TIMEOUT_MS, GATHERING_MS } of short) expect(2 * GATHERING_MS).toBeLessThan(FIRST_TIMEOUT_MS)
})

test.each([
  ['its god', { alpha: 4_096 }],
  ['a rival god', { alpha: 3, rival: { names: [], alpha: 4_096 } }],
])('with the α of %s, a distant priest fetches the olive-days of a new seat in a few seconds', (_, founding) => {
  const [alpha, latencyMs] = [4_096, 50]
  const pages = Array.from({ length: 100 }, (_, seed) => drawPlan(seed)).flatMap(
    (plan) =>
      withDrawnLimits({ ...plan, ...founding, links: { ...plan.links, latencyMs } }).drawnLimits?.PAGE_DECREES ?? [],
  )
  expect(pages.length).toBeGreaterThan(10)
  expect((alpha / Math.min(...pages)) * 2 * latencyMs).toBeLessThan(5_000)
})

test('on a narrow link, the olive-days of a new seat cause few comparisons of checksums', () => {
  const alpha = 4_096
  const intervals = Array.from({ length: 100 }, (_, seed) => drawPlan(seed)).flatMap(
    (plan) =>
      withDrawnLimits({ ...plan, alpha, links: { ...plan.links, bytesPerMs: 20 } }).drawnLimits?.COMPARE_EVERY ?? [],
  )
  expect(intervals.length).toBeGreaterThan(10)
  expect(alpha / Math.min(...intervals)).toBeLessThan(100)
})

test("where a run bounds the pauses of a slow disk, a ledger's page holds several large values", () => {
  const plans = Array.from({ length: 1_500 }, (_, seed) => drawPlan(seed))
  const slow = plans.filter(({ gray }) => gray?.slowSyncMs > 0 && gray.valueBytes > 0)
  expect(slow.length).toBeGreaterThan(5)
  for (const { pageBytes, gray } of slow) expect(pageBytes).toBeGreaterThanOrEqual(8 * gray.valueBytes)
})
