import { Session } from '../../../law/src/executor/sessions.ts'
import { drawPlan, simulateDrill } from '../../src/index.ts'
import { planOfDrill } from '../../src/programs/drill-plan.ts'

jest.setTimeout(600_000)

afterEach(() => jest.restoreAllMocks())

const STREAMING = Array.from({ length: 400 }, (_, i) => planOfDrill(drawPlan(i + 1)))
  .filter(({ programs }) => programs?.services[0]?.jobs.includes('stream'))
  .map(({ seed }) => seed)

async function firstComplaint(): Promise<string | null> {
  for (const seed of STREAMING) {
    const { why } = await simulateDrill({ seed })
    if (why !== null) return why
  }
  return null
}

test('drills find a session that lets a write overtake an earlier one', async () => {
  jest.spyOn(Session.prototype, 'isPast').mockReturnValue(true)
  expect(await firstComplaint()).toMatch(/it has overtaken/)
})
