import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { LAST, programOf } from '../../../../testing/processes/releases.js'

const OLD = { release: LAST.release }
const cluster = new Cluster({ hosts: [OLD, OLD, OLD] })

beforeAll(() => cluster.start())
afterAll(() => cluster.remove())

test('a read settles an uncertain write at priests of the last release, and their audit accepts the voiding', async () => {
  await cluster.citizen().preside('alpha')
  const citizen = cluster.citizen('beta', { learn: true })
  await citizen.put('order', 'open')
  await cluster.signal('beta', 'SIGSTOP')
  await expect(citizen.put('order', 'paid', { deadlineMs: 150 })).rejects.toMatchObject({ outcome: 'unknown' })
  const told = await citizen.get('order')
  cluster.thaw()
  await cluster.citizen('beta').put('other', 'through the thawed priest')
  expect(await citizen.get('order')).toMatchObject({ value: told.value })

  // This write passes, so an audit would object to a voiding with the same number.
  const aborting = new AbortController()
  const aborted = citizen.put('order', 'shipped', { signal: aborting.signal })
  setImmediate(() => aborting.abort())
  await aborted.catch(() => {})
  await citizen.get('order')

  await cluster.stop()
  const island = join(cluster.folder, 'audited')
  for (const name of cluster.names) cpSync(cluster.folderOf(name), join(island, name), { recursive: true })
  const audit = cluster.launch([process.execPath, programOf(LAST.release), 'audit', island])
  expect(await audit.ended).toMatchObject({ code: 0 })
})
