import { AgreedPast } from '../../../priest/src/law/agreed-past.ts'
import { Confirmations } from '../../../priest/src/law/confirmations.ts'
import { simulateDeploys } from '../../src/run.ts'

/** Several seeds have to run until one shows the bug. */
jest.setTimeout(120_000)

afterEach(() => jest.restoreAllMocks())

test.each([
  ['never halt their laws', () => jest.spyOn(AgreedPast.prototype, 'halt', 'get').mockReturnValue(null)],
  ['answer in a dispute', () => jest.spyOn(Confirmations.prototype, 'covers').mockReturnValue(true)],
])('priests that %s are found', async (_, plant) => {
  plant()
  let ending = 'clean'
  for (let seed = 1; seed <= 30 && ending === 'clean'; seed++) ({ ending } = await simulateDeploys({ seed }))
  expect(ending).not.toBe('clean')
})

// A priest that goes back to an older release just as the level rises is rightly shut out until it is upgraded.
test('the deploys of a law end with all priests on this release', async () => {
  const lines: string[] = []
  const outcome = await simulateDeploys({ seed: 2_100_000_020, onLine: (line) => lines.push(line) })
  expect(outcome).toMatchObject({ why: null })
  expect(outcome.plan.olderReleaseShare).toBeGreaterThan(0)
  expect(lines.some((line) => line.includes('to feature level 10'))).toBe(true)
})
