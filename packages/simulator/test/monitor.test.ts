import { citizenOf, settled } from '../../../testing/citizen/citizen.ts'
import { Island } from '../../../testing/priest/island.ts'
import { Monitor } from '../src/checkers/monitor.ts'
import { Verdict } from '../src/outcome.ts'
import { Trace } from '../src/world/trace.ts'

test('the checkers still know the decrees whose last copy was in a ledger that is harmed', async () => {
  const island = await Island.founded('alpha')
  const { decree } = await settled(island, citizenOf(island, ['alpha']).put('a', '1'))
  await island.pass(2_000)
  const [{ disk }, folder] = [island.president, 'island/alpha']
  const monitor = new Monitor(new Verdict(() => {}), new Trace(null), { seed: 1 }, new Set())
  monitor.recordLedger(disk, folder, 'alpha')
  disk.wipe(folder)
  expect(monitor.rolls()?.number ?? 0).toBeGreaterThanOrEqual(decree)
})
