import { spawnSync } from 'node:child_process'
import { failureText, type Outcome, type Plan, simulate } from '../../src/index.js'

/** For a busy machine. A run takes about a second on an idle one. */
jest.setTimeout(60_000)

async function expectClean(seed: number, changePlan?: (plan: Plan) => Plan): Promise<Outcome> {
  const outcome = await simulate({ seed, changePlan })
  if (outcome.ending !== 'clean') throw new Error(failureText(outcome))
  return outcome
}

it.each(Array.from({ length: 8 }, (_, i) => i + 1))('seed %i is clean', async (seed) => {
  const { plan, decrees } = await expectClean(seed)
  // If two gods race to found different rolls, there need not be any parliament.
  if (plan.rival === null) expect(decrees).toBeGreaterThan(3)
})

const withFixedRoll = (plan: Plan): Plan => ({ ...plan, rollChanges: null, writers: [], limiters: [], sharers: [] })

describe('seeds that found bugs of the product or of the simulator are clean', () => {
  it.each<[string, number]>([
    ['a parliament of one priest, which only asks itself, keeps a messagebook', 144],
    ['a machine went down when the ledger had a vote and the messagebook did not', 9_900_896],
    ['the messenger repeated a request that was refused', 9_204_781],
    ['damage destroyed the record of the quorum of a ballot', 9_211_653],
    ['a vote that was never synced is gone', 9_217_061],
    ['a priest left before it noticed what was done to its ledger', 23_001_847],
    ['the only priest that a second god has to found could lose its ledger', 10_400_582],
    ['a sync failed, and the page with the repeated batch was damaged', 10_407_363],
    ['a batch was cut off, and the page that says so was damaged', 10_453_253],
    ['the batch that a restart repeated was damaged, and a later page was there', 10_643_306],
    ['a machine went down, and then its last batch became zeros, which peers notice', 10_463_275],
    ['a wiped ledger came back, and was damaged before it was opened', 24_120_290],
    ['a wiped ledger came back damaged, and its priest had begun a new one by itself', 24_133_044],
    ['a president voted in its own ballot and reached nobody else', 24_133_312],
    ['a priest that learnt of its founding from a peer did not tell god, and god gave up', 24_110_243],
    ['a page that was requested over a dead link took 10 s, and the next one was awaited for as long', 21_001_317],
    ['votes that came out of order were sent one by one to a far priest that lacked them', 39_300_519],
    ['a page that took 4 s to arrive was asked for every 200 ms', 39_509_355],
  ])('%s (seed %i)', async (_, seed) => {
    await expectClean(seed, withFixedRoll)
  })

  it('a decree passed while a wrong law was rebuilt, after the ledgers were equal (seed 43002138)', async () => {
    await expectClean(43_002_138)
  })

  it('copies of 8 KB of votes and decrees filled a slow link, and no president lasted (seed 44000055)', async () => {
    await expectClean(44_000_055, (plan) => ({ ...plan, limiters: [] }))
  })

  it('small decrees were repeated at each beat, until a slow link was 7 s behind (seed 52001921)', async () => {
    await expectClean(52_001_921)
  })

  it('a lost page of 25 bytes was not sent again, so a newcomer never learnt of its seat (seed 54002792)', async () => {
    await expectClean(54_002_792)
  })

  it('a priest with a slow disk waited for a candidate that had restarted (seed 55002787, on Node 24)', async () => {
    await expectClean(55_002_787)
  })

  it('two syncs failed after all faults had ended, and each delayed a snapshot by 5 s (seed 45001618)', async () => {
    await expectClean(45_001_618)
  })

  it('the first release opened a ledger with decrees after a raise, and misread them (seed 45002690)', async () => {
    await expectClean(45_002_690)
  })

  it('the linear order of a counter with 45 unknown additions is found quickly (seed 9112380)', async () => {
    expect(await simulate({ seed: 9_112_380, changePlan: withFixedRoll })).toMatchObject({
      ending: 'clean',
      undecided: 0,
    })
  })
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
