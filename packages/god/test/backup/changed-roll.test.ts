import { NodeDisk } from '@paxon/ledger'
import { beginningOf, temporaryPaths } from '../../../../testing/god/backups.ts'
import { RollIsland } from '../../../../testing/priest/roll-island.ts'
import { restore } from '../../src/index.ts'

const at = temporaryPaths()

test('a backup has the present roll, also from a removed priest, and restore forgets what was wanted', async () => {
  const island = await RollIsland.of(['alpha'])
  const citizen = island.client('alpha', false)
  await island.done(citizen.put('colour', 'blue'))
  await island.start(['beta', 'gamma'])
  await island.done(citizen.changeRoll({ add: ['beta', 'gamma'], remove: ['alpha'] }))
  await expect(island.done(citizen.changeRoll({ add: ['delta'] }, { deadlineMs: 300 }))).rejects.toThrow('delta')
  const read = async () => {
    const pieces: Uint8Array[] = []
    for await (const piece of citizen.backup()) pieces.push(piece)
    return Buffer.concat(pieces)
  }
  const file = await island.done(read())
  citizen.close()
  expect((await restore({ file, dir: at('new') })).priests).toEqual(['beta', 'gamma'])
  const { executor, get } = beginningOf(new NodeDisk(), at('new/beta'))
  expect(executor.membership).toMatchObject({ wanted: ['beta', 'gamma'], former: [], changedAt: 0, isSettled: true })
  expect(get('colour')).toMatchObject({ value: 'blue' })
}, 60_000)
