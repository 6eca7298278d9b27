import { readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { NodeDisk, readLedger } from '@paxon/ledger'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { LAST, THIS_BUILD } from '../../../../testing/processes/releases.js'

/** The mark that reveals a lost page survives when two releases take turns on one ledger. */

const cluster = new Cluster({ count: 1, release: LAST.release })
afterAll(() => cluster.remove())

test('a sole priest goes back and forward without a false alarm, and then notices a lost page', async () => {
  await cluster.start('--hold-level', `${LAST.level}`)
  const large = 'x'.repeat(300_000)
  const releases = [THIS_BUILD, LAST.release, THIS_BUILD]
  for (const [round, release] of releases.entries()) {
    // Each release fills the small page of its start, and so begins another.
    const writer = cluster.citizen()
    await writer.put('large', large)
    await writer.put('round', `${round}`)
    await cluster.stopPriest('alpha', 'SIGKILL')
    cluster.startPriest('alpha', { release })
    await cluster.catchesUp('alpha')
    expect((await cluster.citizen().get('round')).value).toBe(`${round}`)
  }
  await cluster.stopPriest('alpha')
  const folder = cluster.folderOf('alpha')
  const doubt = () => readLedger(new NodeDisk(), folder)?.doubt
  expect(doubt()).toBeNull()
  const newest = `${readdirSync(join(folder, 'ledger')).findLast((name) => name.endsWith('.page'))}`
  rmSync(join(folder, 'ledger', newest))
  expect(doubt()).toContain(newest)
})
