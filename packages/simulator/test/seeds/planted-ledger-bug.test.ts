import type { Verdict } from '../../../ledger/src/opening/torn-write.ts'
import type { Plan } from '../../src/index.ts'
import { firstFailure, small } from './first-failure.ts'

/** The bug: whatever cannot be read after the last good batch is cut off, even if its seal shows that it was synced. */
jest.mock('../../../ledger/src/opening/torn-write.ts', () => {
  const actual = jest.requireActual<typeof import('../../../ledger/src/opening/torn-write.js')>(
    '../../../ledger/src/opening/torn-write.ts',
  )
  const judgeLastPage: typeof actual.judgeLastPage = (page, walked, ...rest): Verdict => {
    const verdict = actual.judgeLastPage(page, walked, ...rest)
    return verdict.doubt === null || walked.pending === null ? verdict : { doubt: null, last: walked.pending }
  }
  return { ...actual, judgeLastPage }
})

/** Several seeds may have to run until one shows the bug. */
jest.setTimeout(120_000)

it('a planted bug is found: a priest treats damage to synced records like a write that was cut short', async () => {
  const changePlan = (plan: Plan): Plan => ({
    ...small(plan),
    faults: { damage: 200, kill: 500 },
    faultsFrom: 'founding',
    mayLoseMajority: true,
    safetyMs: 3_000,
  })
  const { ending, why } = await firstFailure({ changePlan })
  expect(ending).toBe('wrong')
  // Either something that the priest told others is missing, or even its vote for the founding is, and it doubts its
  // ledger.
  expect(why).toMatch(/said that it (promised|tried|voted)|doubts its ledger/)
})
