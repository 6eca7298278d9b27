import type { PriestStatus } from '@paxon/wire'
import { LedgerCondition } from '../src/faults/ledger-damage.ts'

test('a lost snapshot counts against the tolerated faults until the law runs again', () => {
  const condition = new LedgerCondition()
  const isImpaired = (halted: string | null) =>
    condition.isImpaired({ state: 'legislator', ownLaw: { halted } } as unknown as PriestStatus)
  condition.snapshotDamaged()
  expect([isImpaired('it waits for a snapshot'), isImpaired(null)]).toEqual([true, false])
})
