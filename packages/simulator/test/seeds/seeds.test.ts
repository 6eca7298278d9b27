import { spawnSync } from 'node:child_process'
import { failureText, simulate } from '../../src/index.js'

/** For a busy machine. A run takes about a second on an idle one. */
jest.setTimeout(60_000)

it.each(Array.from({ length: 8 }, (_, i) => i + 1))('seed %i is clean', async (seed) => {
  const outcome = await simulate({ seed })
  if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
  const { plan, decrees } = outcome
  // If two gods race to found different rolls, there need not be any parliament.
  if (plan.rival === null) expect(decrees).toBeGreaterThan(3)
})

it('a seed behaves the same in another process', () => {
  const traces = [0, 1].map(() => {
    const script = `import { simulate } from '@paxon/simulator'; console.log((await simulate({ seed: 3 })).trace)`
    return spawnSync(process.execPath, ['--input-type=module', '-e', script], { cwd: __dirname, encoding: 'utf8' })
      .stdout
  })
  expect(traces[0]).toMatch(/^[0-9a-f]{16}\n$/)
  expect(traces[1]).toBe(traces[0])
})
