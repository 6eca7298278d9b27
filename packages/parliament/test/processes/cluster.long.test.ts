import { existsSync } from 'node:fs'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { haveEnded } from '../../../../testing/processes/machine.js'
import { LAST, programOf } from '../../../../testing/processes/releases.js'

/** What the other tests rely on, and would not notice if the harness failed to do it. */

let cluster: Cluster
afterEach(() => cluster.remove())

test('each priest runs its release, also after a kill, and the data outlive a stop', async () => {
  cluster = new Cluster({ hosts: [{ release: LAST.release }, {}], restart: true })
  await cluster.start()
  await cluster.citizen().put('colour', 'green')
  const killed = await cluster.signal('alpha', 'SIGKILL')
  await cluster.becomes('alpha', 'is back', ({ pid }) => pid !== killed)
  const programs = cluster.names.map((name) => cluster.processOf(name).child.spawnargs[1])
  expect(programs).toEqual([expect.stringContaining(`paxon-releases/${LAST.release}`), programOf()])
  expect(await cluster.stop()).toBe(0)
  await cluster.start()
  expect(await cluster.json('get', 'colour')).toMatchObject({ value: 'green' })
})

test('an administrative change ends only when the followers have applied it, except for a frozen one', async () => {
  cluster = new Cluster()
  await cluster.start()
  const citizen = cluster.citizen('alpha')
  await citizen.preside('alpha')
  await cluster.signal('gamma', 'SIGSTOP')
  const follower = cluster.citizen('beta')
  expect(await follower.status()).toMatchObject({ president: 'alpha' })
  const inStep = jest.spyOn(cluster, 'inStep')
  const { decree } = await citizen.limitPrefix('a/', 10_000)
  expect((await follower.status()).applied).toBeGreaterThanOrEqual(decree)
  await cluster.json('decree', 'limit', '1MiB', '--at', cluster.urlOf('alpha'))
  expect((await follower.status()).applied).toBeGreaterThan(decree)
  expect(inStep).toHaveBeenCalledTimes(2)
})

test('the keys of an aged parliament are older than its history', async () => {
  cluster = new Cluster({ count: 1 })
  await cluster.start()
  const citizen = cluster.citizen()
  const { decree } = await citizen.put('colour', 'green')
  await cluster.age()
  expect((await citizen.status()).historyFrom).toBeGreaterThan(decree)
  const entries = []
  for await (const entry of citizen.list({ prefix: '' })) entries.push(entry)
  expect(entries).toMatchObject([{ key: 'colour', version: decree }])
})

test.each(['serve', 'up'] as const)('under %s, not even a frozen priest is left behind', async (mode) => {
  cluster = new Cluster({ mode, count: 1 })
  await cluster.start()
  const pid = await cluster.signal('alpha', 'SIGSTOP')
  await cluster.remove()
  await haveEnded([pid])
  expect(existsSync(cluster.folder)).toBe(false)
})

test('no priest of another island in its folder is left behind', async () => {
  cluster = new Cluster({ mode: 'up' })
  const words = 'up --dir restored --priests 1 --port 0 --json'.split(' ')
  const up = cluster.launch([process.execPath, programOf(), ...words], { cwd: cluster.folder })
  const [{ pid }] = JSON.parse(await up.line('ready')).priests
  await cluster.remove()
  await haveEnded([pid])
})
