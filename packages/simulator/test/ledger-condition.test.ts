import { SimulatedDisk } from '@paxon/ledger'
import type { PriestStatus } from '@paxon/wire'
import { damagePage, LedgerCondition } from '../src/faults/ledger-damage.js'
import { Chance } from '../src/world/chance.js'

test('a lost snapshot counts against the tolerated faults until the law runs again', () => {
  const condition = new LedgerCondition()
  const isImpaired = (halted: string | null) =>
    condition.isImpaired({ state: 'legislator', ownLaw: { halted } } as unknown as PriestStatus)
  condition.snapshotDamaged()
  expect([isImpaired('it waits for a snapshot'), isImpaired(null)]).toEqual([true, false])
})

test.each([
  ['is a rollback while a power loss can bring back a deleted page', false],
  ['is no rollback once the deletion of the page before it is synced', true],
])('the loss of the only page %s', (_, isSynced) => {
  const disk = new SimulatedDisk({ random: () => 0, later: () => {} })
  disk.makeFolder('/priest/ledger')
  for (const page of [1, 2]) disk.create(`/priest/ledger/0000000${page}.page`)
  disk.settle()
  disk.remove('/priest/ledger/00000001.page')
  if (isSynced) disk.settle()
  const chance = new Chance('1')
  jest.spyOn(chance, 'pick').mockImplementation((choices) => choices.at(-1))
  expect(damagePage(disk, '/priest', chance)).toMatchObject({ what: '00000002.page: lost', isRollback: !isSynced })
})
