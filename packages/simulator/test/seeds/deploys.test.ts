import { AgreedPast } from '../../../priest/src/law/agreed-past.js'
import { Confirmations } from '../../../priest/src/law/confirmations.js'
import { simulateDeploys } from '../../src/run.js'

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
